#include "lib/kafka/scram.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "lib/base/check.h"

namespace dohle::kafka {
namespace {

const char* HashName(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? "SHA256" : "SHA512";
}

const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.empty() ? "" : text.data());
}

}  // namespace

std::string_view ScramMechanismName(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> ScramMechanismNamed(std::string_view name) {
  for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    if (name == ScramMechanismName(mechanism)) return mechanism;
  }
  return std::nullopt;
}

std::string ScramHmac(ScramMechanism mechanism, std::string_view key, std::string_view text) {
  // OpenSSL takes an empty key for a missing one. HMAC pads its key with zeros, so one zero is equivalent.
  if (key.empty()) key = std::string_view("\0", 1);
  unsigned char result[EVP_MAX_MD_SIZE];
  size_t size = 0;
  const unsigned char* done = EVP_Q_mac(nullptr, "HMAC", nullptr, HashName(mechanism), nullptr, key.data(),
                                        key.size(), Bytes(text), text.size(), result, sizeof(result), &size);
  DOHLE_CHECK(done != nullptr);
  return std::string(result, result + size);
}

std::string ScramHash(ScramMechanism mechanism, std::string_view text) {
  unsigned char result[EVP_MAX_MD_SIZE];
  size_t size = 0;
  const int done =
      EVP_Q_digest(nullptr, HashName(mechanism), nullptr, Bytes(text), text.size(), result, &size);
  DOHLE_CHECK(done == 1);
  return std::string(result, result + size);
}

std::string SaltPassword(ScramMechanism mechanism, std::string_view password, std::string_view salt,
                         int32_t iterations) {
  const EVP_MD* hash = mechanism == ScramMechanism::kSha256 ? EVP_sha256() : EVP_sha512();
  unsigned char result[EVP_MAX_MD_SIZE];
  const int size = EVP_MD_get_size(hash);
  const int done = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), Bytes(salt),
                                     static_cast<int>(salt.size()), iterations, hash, size, result);
  DOHLE_CHECK(done == 1);
  return std::string(result, result + size);
}

std::optional<ScramKeys> DeriveScramKeys(ScramMechanism mechanism, std::string_view salted_password) {
  if (salted_password.empty()) return std::nullopt;
  return ScramKeys{ScramHash(mechanism, ScramHmac(mechanism, salted_password, "Client Key")),
                   ScramHmac(mechanism, salted_password, "Server Key")};
}

std::string DelegationTokenHmac(std::string_view secret_key, std::string_view token_id) {
  return ScramHmac(ScramMechanism::kSha512, secret_key, token_id);
}

bool EqualInConstantTime(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(Bytes(a), Bytes(b), a.size()) == 0;
}

std::string SecureRandomBytes(size_t count) {
  std::string bytes(count, '\0');
  const int done = RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(count));
  DOHLE_CHECK(done == 1);
  return bytes;
}

}  // namespace dohle::kafka
