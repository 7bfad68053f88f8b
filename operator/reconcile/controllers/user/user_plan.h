// Assigns the principals to Users, and plans the changes in Kafka. The functions are pure.
//
// The user registry in the cluster's metadata (lib/kafka/user_registry.h) has a record for each principal
// that the operator manages. The operator writes that record before it changes the principal's credentials,
// ACLs or quotas, and keeps it until all of those are removed. It therefore never touches a principal that no
// User has declared. The records also reveal a User that was deleted while no operator was running, so Users
// need no finalizer.
//
// If a User was deleted on purpose, its principal is revoked. If it disappeared with its Cluster, its
// namespace or its CRD, it may still be restored, so its principal is only suspended. A later User of the
// same name takes over the old credentials if that User or its Secret has their CredentialMark. Otherwise it
// gets new credentials.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/client/security_admin.h"
#include "operator/reconcile/controllers/user/user_resource.h"

namespace dohle::reconcile {

// After a principal is revoked, its DENY ACLs stay for this long. A connection that the brokers have not
// closed yet could otherwise briefly use the permissions that are granted to `User:*`.
inline constexpr int64_t kDenialGraceMs = 3000;

// The security state of one Kafka cluster. All maps are keyed by user name.
struct UserSnapshot {
  std::map<std::string, kafka::UserRecord> records;
  bool has_authorizer = false;
  std::map<std::string, std::vector<kafka::Acl>> acls;
  std::map<std::string, kafka::client::UserQuotas> quotas;
  std::map<std::string, kafka::client::ScramIterations> scram;
};

enum class UserDeletion {
  kDeliberate,
  kSideEffect,  // The namespace or the CRD was deleted.
};

// The facts from Kubernetes that distinguish a restore from a deletion.
struct UserOrigins {
  std::string cluster_uid;
  std::string cluster_id;                         // Kafka's id of the cluster.
  std::map<std::string, UserDeletion> deletions;  // The key is the uid of a User that has disappeared.
  // The CredentialMark::owner of a User's Secret, or "" if it has none. The key is the uid of the User.
  std::map<std::string, std::string> secret_owners;
};

// The changes to one principal, in the order in which they are applied. An error skips the later ones, except
// that permissions are always removed.
struct PrincipalChange {
  std::string username;
  // The User that owns the principal. It is null if the principal is being revoked.
  UserRef user;
  kafka::UserRecord record;   // The record that is in effect during the other changes.
  bool write_record = false;  // True if the registry does not have `record` yet.
  std::vector<kafka::ScramMechanism> delete_scram;
  std::vector<kafka::Acl> create_acls, delete_acls;
  kafka::client::UserQuotaChange quotas;
  // It is set if these changes complete a revocation.
  std::optional<kafka::client::UserRecordChange> last_record;
  Status failure;  // The first error of the changes. The planner leaves it OK.

  bool changes_kafka() const {
    return write_record || !delete_scram.empty() || !create_acls.empty() || !delete_acls.empty() ||
           !quotas.values.empty() || last_record.has_value();
  }
};

struct UserPlan {
  // These lists name the facts that are missing from UserOrigins. `unexplained` has the records of Users that
  // have disappeared for an unknown cause. `unidentified` has the existing Users whose Secrets must be read.
  // Their principals stay suspended until the caller supplies those facts.
  std::vector<kafka::UserRecord> unexplained;
  std::vector<UserRef> unidentified;
  std::vector<PrincipalChange> suspensions;
  std::vector<PrincipalChange> revocations;
  std::vector<PrincipalChange> owners;  // Has an entry for each owner, even if nothing changes.
  // The Users that are invalid, or whose principal belongs to another User. A User is neither here nor in
  // `owners` if it is being deleted, or if it waits for a revocation of its principal.
  std::vector<std::pair<UserRef, UserProblem>> refused;
};

// `users` must be all Users of the cluster. `now_ms` is a Unix time.
UserPlan PlanUsers(const std::vector<UserRef>& users, const UserSnapshot& snapshot,
                   const UserOrigins& origins, int64_t now_ms);

}  // namespace dohle::reconcile
