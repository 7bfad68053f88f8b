#include "operator/reconcile/controllers/user/user_secret.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "lib/base/check.h"
#include "lib/kafka/scram.h"
#include "lib/kafka/user_registry.h"
#include "operator/pki/issuer.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr char kUserCertificateKey[] = "user.crt";
constexpr char kUserPrivateKey[] = "user.key";
constexpr char kUserStoreKey[] = "user.p12";
constexpr char kUserStorePasswordKey[] = "user.password";
constexpr char kUserJaasKey[] = "sasl.jaas.config";
constexpr size_t kMaxUserPasswordBytes = 1024;

// Returns 128 random bits as letters and digits, which need no quoting in any client's configuration.
std::string GeneratePassword() { return absl::BytesToHexString(kafka::SecureRandomBytes(16)); }

std::string SecretValue(const UserSecretData& data, const char* key) {
  const auto found = data.find(key);
  return found == data.end() ? "" : found->second;
}

}  // namespace

StatusOr<UserCertificateSecret> CertificateSecret(const UserResource& user, const std::string& credential_id,
                                                  const UserIssuer& issuer, const UserSecretData& present,
                                                  int64_t now_ms) {
  DOHLE_CHECK(issuer.credentials != nullptr && issuer.credentials->clients_ca.has_value());
  const pki::Identity& authority = *issuer.credentials->clients_ca;
  const std::vector<std::string> uris = {std::string(kafka::kUserCertificateUriPrefix) + credential_id};
  UserCertificateSecret secret;
  for (const char* key : {kUserCertificateKey, kUserPrivateKey, kUserStoreKey, kUserStorePasswordKey})
    secret.data[key] = SecretValue(present, key);
  StatusOr<pki::Identity> identity =
      pki::ParseIdentity(secret.data[kUserCertificateKey], secret.data[kUserPrivateKey]);
  const bool keep =
      identity.ok() &&
      std::ranges::none_of(secret.data, [](const auto& entry) { return entry.second.empty(); }) &&
      identity->certificate().uris == uris &&
      pki::IsIssuedBy(identity->certificate(), authority.certificate()) &&
      !pki::IsDueForRenewal(identity->certificate(), authority.certificate(), issuer.validity_ms,
                            issuer.renew_at_percent, now_ms);
  if (!keep) {
    pki::CertificateRequest request;
    request.subject.common_name = user.meta.name.name;
    request.uris = uris;
    request.now_ms = now_ms;
    request.validity_ms = issuer.validity_ms;
    identity = pki::Issue(authority, request);
    DOHLE_RETURN_IF_ERROR(identity.status());
    // Keep the key store's password when the certificate is renewed. Applications often reload the key store,
    // but read its password only once.
    std::string& password = secret.data[kUserStorePasswordKey];
    if (!IsUsablePassword(password)) password = GeneratePassword();
    DOHLE_ASSIGN_OR_RETURN(secret.data[kUserStoreKey],
                           pki::ToPkcs12(*identity, user.meta.name.name, password));
    secret.data[kUserCertificateKey] = pki::ToPem(identity->chain);
    secret.data[kUserPrivateKey] = identity->key_pem;
  }
  secret.data[std::string(resources::kCaKey)] = issuer.credentials->ca_bundle;
  secret.expiry_ms = identity->certificate().not_after_ms;
  secret.renewal_ms = pki::RenewalTimeMs(identity->certificate(), issuer.renew_at_percent);
  return secret;
}

bool IsUserSecretKey(std::string_view key) {
  constexpr std::string_view kKeys[] = {kUserCertificateKey,   kUserPrivateKey,  kUserStoreKey,
                                        kUserStorePasswordKey, kUserPasswordKey, kUserJaasKey,
                                        resources::kCaKey};
  return std::ranges::count(kKeys, key) > 0;
}

bool IsUsablePassword(std::string_view password) {
  return !password.empty() && password.size() <= kMaxUserPasswordBytes &&
         std::ranges::none_of(password, absl::ascii_iscntrl);
}

UserSecretData PasswordSecretData(const UserResource& user, const std::optional<std::string>& given,
                                  const UserSecretData& present) {
  std::string password = given.value_or(SecretValue(present, kUserPasswordKey));
  if (!IsUsablePassword(password)) password = GeneratePassword();
  std::string jaas = fmt::format(
      R"(org.apache.kafka.common.security.scram.ScramLoginModule required username="{}" password="{}";)",
      user.Username(), absl::StrReplaceAll(password, {{"\\", "\\\\"}, {"\"", "\\\""}}));
  return {{kUserPasswordKey, std::move(password)}, {kUserJaasKey, std::move(jaas)}};
}

}  // namespace dohle::reconcile
