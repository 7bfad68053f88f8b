// The key derivation of SCRAM (RFC 5802, section 3), with the mechanisms that Kafka supports (KIP-84).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::kafka {

// The values are those of the protocol and of the metadata records.
enum class ScramMechanism : int8_t { kSha256 = 1, kSha512 = 2 };

// The keys that a server stores instead of the password. Both are raw bytes.
struct ScramKeys {
  std::string stored_key;
  std::string server_key;
};

// Derives the keys from the salted password that a client has computed. Returns nothing if the password is
// empty or if the system's OpenSSL does not offer the hash function. May be called on any thread.
std::optional<ScramKeys> DeriveScramKeys(ScramMechanism mechanism, std::string_view salted_password);

}  // namespace dohle::kafka
