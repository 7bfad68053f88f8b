// The user registry lists the principals that the operator manages for User resources. It lets the brokers
// refuse a deleted User although its certificate or token is still valid, and it shows the operator which
// ACLs, quotas and passwords are its own. Apache Kafka has no equivalent.
//
// The registry is stored in the metadata log as the settings of one configuration resource, and it is read and
// written with DescribeConfigs and IncrementalAlterConfigs. Each key is a user name without "User:", and each
// value is a formatted UserRecord. It contains no secrets. Every client with AlterConfigs on the cluster may
// change it, unless the broker setting dohle.operator.listener restricts that. The free functions are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::kafka {

// Apache Kafka uses only powers of two as resource types.
inline constexpr int8_t kUserRegistryResourceType = 100;
inline constexpr std::string_view kUserRegistryResourceName = "users";
inline constexpr size_t kMaxUserRecords = 100'000;
inline constexpr size_t kMaxUserRecordBytes = 2048;  // The limit for the key and the value together.

// A certificate that the operator issues has a URI in its alternative names that consists of this prefix and
// of UserRecord::CredentialId().
inline constexpr std::string_view kUserCertificateUriPrefix = "urn:dohle:user:";

struct UserRecord {
  enum class State {
    kActive,
    kRevoking,   // Brokers refuse the principal. Its ACLs, quotas and password may still exist.
    kRevoked,    // Brokers refuse the principal, and the operator no longer manages anything of it.
    kSuspended,  // Brokers refuse the principal, but its credentials work again if its User is restored.
  };
  enum class Login { kIssuedCertificate, kExternalCertificate, kScram, kOAuth };

  State state = State::kActive;
  Login login = Login::kScram;
  std::string owner;       // The uid that the User had when it took the principal. A restore keeps it.
  int64_t generation = 0;  // The generation of that resource when it took the principal.
  // Identifies the version of the Secret from which the SCRAM credential was derived.
  std::string password_version;
  int64_t revoked_ms = 0;  // The Unix time of the revocation, or 0 in the state kActive.
  // External certificates whose validity starts before this Unix time belong to a deleted User.
  int64_t certificates_after_ms = 0;
  // Only the operator reads the remaining fields. They describe the User as the operator last saw it: its
  // name, its uid, the uid of its Cluster, and the name of its Secret if it has one.
  std::string name = {}, user_uid = {}, cluster_uid = {}, secret = {};

  // Returns a text that differs each time that a User takes the principal.
  std::string CredentialId() const { return owner + "." + std::to_string(generation); }
  bool operator==(const UserRecord&) const = default;
};

// Returns a text such as "state=active login=scram owner=UID generation=1". The texts in `record` must not
// contain spaces.
std::string FormatUserRecord(const UserRecord& record);
// Returns nothing if `text` is malformed. Unknown fields are ignored, so that later versions can add some.
std::optional<UserRecord> ParseUserRecord(std::string_view text);

// The parts of a client's verified certificate that decide whether it is revoked.
struct ClientCertificate {
  std::string subject;
  std::optional<std::string> credential_id;  // It is unset unless the operator has issued the certificate.
  int64_t not_before_ms = 0;
};

// Decides whether one connection may continue. The class is not thread-safe.
class UserSession {
 public:
  // `certificate` is set if the connection's principal comes from a certificate.
  explicit UserSession(std::optional<ClientCertificate> certificate);

  // Returns the key of the record that applies to the connection. The result may refer to `user_name`.
  std::string_view RecordKey(std::string_view user_name) const;
  // Returns true if the connection must be closed. `stored` is the registry's current value for RecordKey().
  // The session remembers the first User that it sees, so it also ends if that User is replaced between calls.
  bool IsRevoked(std::optional<std::string_view> stored);

 private:
  bool AcceptsCertificate(const UserRecord& record) const;

  const std::optional<ClientCertificate> certificate_;
  std::optional<std::string> credential_id_;
};

}  // namespace dohle::kafka
