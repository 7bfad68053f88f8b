// The cryptography of SCRAM (RFC 5802, section 3), with the mechanisms that Kafka supports (KIP-84), and of
// delegation tokens (KIP-48). All keys and results are raw bytes.
//
// The functions may be called on any thread. They abort if the system's OpenSSL offers neither SHA-2 nor
// random numbers, which no input can cause.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::kafka {

// The values are those of the protocol and of the metadata records.
enum class ScramMechanism : int8_t { kSha256 = 1, kSha512 = 2 };

// The range of iterations that Apache Kafka accepts for a credential. The minimum is also the default.
inline constexpr int32_t kMinScramIterations = 4096;
inline constexpr int32_t kMaxScramIterations = 16384;

// Convert between a mechanism and its SASL name, such as "SCRAM-SHA-256". Names are case-sensitive.
std::string_view ScramMechanismName(ScramMechanism mechanism);
std::optional<ScramMechanism> ScramMechanismNamed(std::string_view name);

// The functions HMAC() and H() of RFC 5802.
std::string ScramHmac(ScramMechanism mechanism, std::string_view key, std::string_view text);
std::string ScramHash(ScramMechanism mechanism, std::string_view text);

// Returns the salted password, which is Hi() of RFC 5802. `iterations` must be positive. The function takes
// milliseconds, so it must not run on an event loop.
std::string SaltPassword(ScramMechanism mechanism, std::string_view password, std::string_view salt,
                         int32_t iterations);

// The keys that a server stores instead of the password.
struct ScramKeys {
  std::string stored_key;
  std::string server_key;
};

// Derives the keys from the salted password that a client has computed. Returns nothing if it is empty.
std::optional<ScramKeys> DeriveScramKeys(ScramMechanism mechanism, std::string_view salted_password);

// Returns the secret of the delegation token `token_id`. `secret_key` is delegation.token.secret.key.
std::string DelegationTokenHmac(std::string_view secret_key, std::string_view token_id);

// Compares two strings in a time that depends only on their sizes.
bool EqualInConstantTime(std::string_view a, std::string_view b);

// Returns unpredictable bytes for nonces and salts. Unlike env::Random, they are suitable for cryptography,
// and a simulation cannot reproduce them.
std::string SecureRandomBytes(size_t count);

}  // namespace dohle::kafka
