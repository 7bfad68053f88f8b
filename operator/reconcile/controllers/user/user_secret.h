// Computes the content of a User's Secret, which has the same keys as that of Strimzi's KafkaUser.
//
// The functions are thread-safe. They generate keys and passwords and can take milliseconds, so they should not
// run on an event loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "lib/base/status.h"
#include "operator/reconcile/controllers/user/user_resource.h"
#include "operator/reconcile/decide/certificates/cluster_credentials.h"

namespace dohle::reconcile {

// The decoded values of a Secret by key.
using UserSecretData = std::map<std::string, std::string>;
inline constexpr char kUserPasswordKey[] = "password";

// The part of a Cluster that determines the certificates of its Users.
struct UserIssuer {
  std::shared_ptr<const ClusterCredentials> credentials;  // Null if the Cluster has no authorities.
  int64_t validity_ms = 0;
  int32_t renew_at_percent = 0;

  // Returns the revision of the credentials, or "" if there are none.
  std::string revision() const { return credentials == nullptr ? "" : credentials->revision; }
};

struct UserCertificateSecret {
  UserSecretData data;
  int64_t expiry_ms = 0;  // Both are Unix times.
  int64_t renewal_ms = 0;
};

// Returns the content of the Secret for a User of the type TLS. `present` is the Secret's current content.
// Its certificate is kept if it was issued for `credential_id` by the current authority, and is not due for
// renewal. `issuer` must have a clients CA.
StatusOr<UserCertificateSecret> CertificateSecret(const UserResource& user, const std::string& credential_id,
                                                  const UserIssuer& issuer, const UserSecretData& present,
                                                  int64_t now_ms);

// Returns true if the Secret of a User can have the entry `key`.
bool IsUserSecretKey(std::string_view key);

// Returns true if `password` is not empty or too long, and can be written in a JAAS configuration.
bool IsUsablePassword(std::string_view password);

// Returns the Secret of a User of the type SCRAM. The password is `given` if that is set, and otherwise the one
// in `present` if that is usable, and otherwise a new one.
UserSecretData PasswordSecretData(const UserResource& user, const std::optional<std::string>& given,
                                  const UserSecretData& present);

}  // namespace dohle::reconcile
