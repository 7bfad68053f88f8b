// The syntax of the messages of SCRAM (RFC 5802, section 7) as Apache Kafka uses it, without channel binding
// and without SASLprep.
//
// The functions may be called on any thread. A parser returns nothing if its message is malformed or longer
// than kMaxScramMessageBytes. The views in its result point into the message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::sasl {

// This leaves room for the longest user name that the controller stores, even if every character is escaped.
inline constexpr size_t kMaxScramMessageBytes = 4096;

struct ScramClientFirst {
  std::string user;
  std::string authorization_id;  // Empty if the client has sent none.
  std::string_view nonce;
  bool token_authentication = false;  // The value of the extension `tokenauth` (KIP-48).
  std::string_view bare;              // The message without its GS2 header.
};
std::optional<ScramClientFirst> ParseScramClientFirst(std::string_view message);

struct ScramServerFirst {
  std::string_view nonce;
  std::string salt;
  int32_t iterations = 0;
};
std::optional<ScramServerFirst> ParseScramServerFirst(std::string_view message);

struct ScramClientFinal {
  std::string_view nonce;
  std::string proof;
  std::string_view without_proof;  // The part of the message that the proof signs.
};
std::optional<ScramClientFinal> ParseScramClientFinal(std::string_view message);

// Returns the server's signature, or nothing if the server reports an error.
std::optional<std::string> ParseScramServerFinal(std::string_view message);

// Escapes the commas and equals signs of a user name.
std::string EscapeScramName(std::string_view user);

// Convert to and from the standard base64 alphabet with padding.
std::string EncodeBase64(std::string_view bytes);
std::optional<std::string> DecodeBase64(std::string_view text);

// Returns the bytewise exclusive or of two strings, which must have the same size.
std::string ExclusiveOr(std::string a, std::string_view b);

// Returns 130 bits of `entropy` as a number in base 36, which is the form of Apache Kafka's salts and nonces.
// `entropy` must have at least 17 bytes.
std::string ScramRandomText(std::string_view entropy);
// Returns a new, unpredictable salt or nonce in that form.
std::string NewScramRandomText();

}  // namespace dohle::sasl
