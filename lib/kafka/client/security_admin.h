// SecurityAdmin provides batched admin operations for ACLs (KIP-140), quotas (KIP-546), SCRAM
// credentials (KIP-554), and Dohle's user registry and attachments. The class is not thread-safe, and must be used on the
// executor of its ClusterClient.
//
// A method that takes a list returns one status for each item, in the same order, as admin.h describes. The broker
// that serves a read may not have seen the latest writes yet.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/kafka/acl.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/scram.h"
#include "lib/kafka/user_registry.h"

namespace dohle::kafka::client {

// The quotas of one user or another owner by Kafka's key, such as "producer_byte_rate".
using UserQuotas = std::map<std::string, double>;
// Maps each type of an entity, such as "client-id", to its name. A missing name stands for the default of that type.
using QuotaOwner = std::map<std::string, std::optional<std::string>>;
using QuotasByOwner = std::map<QuotaOwner, UserQuotas>;
// The number of iterations of each SCRAM credential of one user.
using ScramIterations = std::map<ScramMechanism, int32_t>;

struct QuotaOwnerChange {
  QuotaOwner owner;
  std::map<std::string, std::optional<double>> values;  // A missing value removes the quota.
};

struct UserQuotaChange {
  std::string user;
  std::map<std::string, std::optional<double>> values;  // A missing value removes the quota.
};

struct ScramChange {
  std::string user;
  ScramMechanism mechanism = ScramMechanism::kSha512;
  int32_t iterations = 0;  // The value 0 deletes the credential.
  std::string salt = {};
  std::string salted_password = {};
};

struct AttachmentChange {
  std::string key;
  std::optional<std::string> value;  // A missing value removes the attachment.
};

struct UserRecordChange {
  std::string user;
  std::optional<UserRecord> record;  // A missing record removes the user from the registry.
};

class SecurityAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  // The reads go to `source`.
  explicit SecurityAdmin(ClusterClient& client, Route source = {})
      : client_(client), source_(std::move(source)) {}

  // Returns all ACLs. Fails with the Kafka error SECURITY_DISABLED if the broker has no authorizer.
  env::Task<StatusOr<std::vector<Acl>>> DescribeAcls();
  // Creating an ACL that exists and deleting one that does not exist both succeed.
  env::Task<std::vector<Status>> CreateAcls(std::vector<Acl> acls);
  env::Task<std::vector<Status>> DeleteAcls(std::vector<Acl> acls);

  env::Task<StatusOr<QuotasByOwner>> DescribeQuotas();
  // The owners must be distinct.
  env::Task<std::vector<Status>> AlterQuotas(std::vector<QuotaOwnerChange> changes);
  // Returns the quotas by user name. It omits the default user and the quotas that also name a client id.
  env::Task<StatusOr<std::map<std::string, UserQuotas>>> DescribeUserQuotas();
  // The users in `changes` must be distinct. The same applies to AlterScramUsers() and AlterUserRecords().
  env::Task<std::vector<Status>> AlterUserQuotas(std::vector<UserQuotaChange> changes);

  // Returns the credentials by user name.
  env::Task<StatusOr<std::map<std::string, ScramIterations>>> DescribeScramUsers();
  // Deleting a credential that does not exist succeeds.
  env::Task<std::vector<Status>> AlterScramUsers(std::vector<ScramChange> changes);

  // Returns the user registry without any malformed records, or kUnimplemented if the broker has no registry.
  env::Task<StatusOr<std::map<std::string, UserRecord>>> DescribeUserRecords();
  env::Task<std::vector<Status>> AlterUserRecords(std::vector<UserRecordChange> changes);

  // Returns the entries of a resource with the type of the user registry, or only `keys` if that is not empty.
  // Fails with INVALID_REQUEST on Apache Kafka.
  env::Task<StatusOr<std::map<std::string, std::string>>> DescribeRegistry(std::string resource,
                                                                           std::vector<std::string> keys);

  env::Task<StatusOr<Attachments>> DescribeAttachments();
  // Makes all changes in one atomic request. The caller limits their total size.
  env::Task<Status> AlterAttachments(std::vector<AttachmentChange> changes);

 private:
  ClusterClient& client_;
  Route source_;
};

}  // namespace dohle::kafka::client
