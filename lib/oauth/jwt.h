// Validates JSON Web Tokens (RFC 7519) against a JSON Web Key Set (RFC 7517), with the rules of KIP-768.
// This is the adapter of cjose and Jansson.
//
// The functions are pure and thread-safe. Checking a signature takes up to milliseconds, so do not validate
// on an event loop. Error messages never contain a token. Times are milliseconds since the Unix epoch.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::oauth {

struct SigningKey {
  std::string id;         // Empty if the key has none.
  std::string family;     // "RSA", or the name of a curve, such as "P-256".
  std::string algorithm;  // It only serves to choose among several keys that fit a token. It may be empty.
  // The raw public key on an Edwards curve, and otherwise the public parameters as JSON.
  std::string material;
  std::string sha1_thumbprint, sha256_thumbprint;  // The fields x5t and x5t#S256. They may be empty.
};
using KeySet = std::vector<SigningKey>;

// Returns the keys that can verify signatures: RSA keys of at least 2048 bits, and keys on P-256, P-384,
// P-521, Ed25519 and Ed448 (RFC 8037). Other keys are skipped. Returns kInvalidArgument if `json` is not a key
// set or has no such key.
StatusOr<KeySet> ParseKeySet(std::string_view json);

struct TokenRules {
  // If true, only tokens with the algorithm "none" are accepted, and the keys are not used.
  bool unsigned_tokens = false;
  // A token must name one of these audiences. If the list is empty, it must name none.
  std::vector<std::string> audiences;
  bool any_audience = false;  // If it is true, the audience is not checked.
  std::string issuer;         // If it is empty, every issuer is accepted.
  int64_t clock_skew_ms = 30'000;
  std::string subject_claim = "sub";
  std::string scope_claim = "scope";
};

struct ValidToken {
  std::string subject;
  int64_t expiry_time_ms = 0;
};

// Returns kNotFound if newer keys might verify the token, and kUnauthenticated for every other defect.
StatusOr<ValidToken> ValidateToken(std::string_view token, const KeySet& keys, const TokenRules& rules,
                                   int64_t now_ms);

// Returns the time at which a token expires, without validating it, or nullopt if it is not a JWT with "exp".
std::optional<int64_t> ExpiryTimeOf(std::string_view token);

// Returns the access token in the response of a token endpoint (RFC 6749, section 5.1).
std::optional<std::string> AccessTokenOf(std::string_view response);

// Returns a token with the algorithm "none". It has no subject if `subject` is not valid UTF-8.
std::string MakeUnsignedToken(const std::string& subject, int64_t now_ms, int64_t expiry_time_ms);

}  // namespace dohle::oauth
