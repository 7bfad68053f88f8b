// Assigns the principals to Users, and plans the changes in Kafka. The functions are pure.
//
// The user registry (lib/kafka/user_registry.h) is the only source of ownership. A principal gets a record
// before anything else of it changes, and it keeps the record until everything of it has been removed. The
// operator therefore never touches a principal that no User has declared. It also notices a User that was
// deleted while no operator was running, so Users need no finalizer.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/client/security_admin.h"
#include "operator/reconcile/user/user_resource.h"

namespace dohle::reconcile {

// The ACLs that deny something outlive a revocation by this time. Otherwise a session that the brokers have not
// closed yet could briefly use the permissions of `User:*`.
inline constexpr int64_t kDenialGraceMs = 3000;

// The security state of one Kafka cluster. All maps are keyed by user name.
struct UserSnapshot {
  std::map<std::string, kafka::UserRecord> records;
  bool has_authorizer = false;
  std::map<std::string, std::vector<kafka::Acl>> acls;
  std::map<std::string, kafka::client::UserQuotas> quotas;
  std::map<std::string, kafka::client::ScramIterations> scram;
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
  std::vector<PrincipalChange> revocations;
  std::vector<PrincipalChange> owners;  // Has an entry for each owner, even if nothing changes.
  // The Users that are invalid, or whose principal belongs to another User. A User is in neither list if it is
  // being deleted, or if it waits for a revocation of its principal.
  std::vector<std::pair<UserRef, UserProblem>> refused;
};

// `users` must be all Users of the cluster. `now_ms` is a Unix time.
UserPlan PlanUsers(const std::vector<UserRef>& users, const UserSnapshot& snapshot, int64_t now_ms);

}  // namespace dohle::reconcile
