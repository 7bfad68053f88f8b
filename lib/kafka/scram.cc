#include "lib/kafka/scram.h"

#include <openssl/evp.h>

#include <utility>

namespace dohle::kafka {
namespace {

std::optional<std::string> Hmac(const char* hash_name, std::string_view key, std::string_view text) {
  unsigned char result[EVP_MAX_MD_SIZE];
  size_t size = 0;
  if (EVP_Q_mac(nullptr, "HMAC", nullptr, hash_name, nullptr, key.data(), key.size(),
                reinterpret_cast<const unsigned char*>(text.data()), text.size(), result, sizeof(result),
                &size) == nullptr) {
    return std::nullopt;
  }
  return std::string(result, result + size);
}

std::optional<std::string> Digest(const char* hash_name, std::string_view text) {
  unsigned char result[EVP_MAX_MD_SIZE];
  size_t size = 0;
  if (EVP_Q_digest(nullptr, hash_name, nullptr, text.data(), text.size(), result, &size) == 0)
    return std::nullopt;
  return std::string(result, result + size);
}

}  // namespace

std::optional<ScramKeys> DeriveScramKeys(ScramMechanism mechanism, std::string_view salted_password) {
  if (salted_password.empty()) return std::nullopt;
  const char* hash_name = mechanism == ScramMechanism::kSha256 ? "SHA256" : "SHA512";
  const std::optional<std::string> client_key = Hmac(hash_name, salted_password, "Client Key");
  std::optional<std::string> server_key = Hmac(hash_name, salted_password, "Server Key");
  std::optional<std::string> stored_key = client_key ? Digest(hash_name, *client_key) : std::nullopt;
  if (!stored_key || !server_key) return std::nullopt;
  return ScramKeys{*std::move(stored_key), *std::move(server_key)};
}

}  // namespace dohle::kafka
