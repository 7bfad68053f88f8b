#include "lib/oauth/jwt.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "lib/base/java_text.h"

namespace dohle::oauth {
namespace {

constexpr size_t kMaxJwtBytes = 64 << 10;
constexpr size_t kMinRsaModulusBytes = 256;
constexpr double kMaxClaimSeconds = 1e14;  // Keeps the arithmetic on milliseconds far from an overflow.

// The accepted algorithms, with the family of their keys. HMAC is absent, because a key set is public.
constexpr std::pair<std::string_view, std::string_view> kSignatureAlgorithms[] = {
    {"RS256", "RSA"},   {"RS384", "RSA"},     {"RS512", "RSA"},   {"PS256", "RSA"},
    {"PS384", "RSA"},   {"PS512", "RSA"},     {"ES256", "P-256"}, {"ES384", "P-384"},
    {"ES512", "P-521"}, {"EdDSA", "Ed25519"}, {"EdDSA", "Ed448"}};

struct JoseDeleter {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  void operator()(json_t* json) const { json_decref(json); }
  void operator()(cjose_jwk_t* key) const { cjose_jwk_release(key); }
  void operator()(cjose_jws_t* signature) const { cjose_jws_release(signature); }
};
using JsonPointer = std::unique_ptr<json_t, JoseDeleter>;
using JwkPointer = std::unique_ptr<cjose_jwk_t, JoseDeleter>;

// Returns null unless `text` is a JSON object. Duplicate names could make two parsers disagree.
JsonPointer ParseJsonObject(std::string_view text) {
  JsonPointer json(json_loadb(text.data(), text.size(),
                              JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, nullptr));
  if (!json_is_object(json.get())) json.reset();
  return json;
}

std::string DumpJson(const JsonPointer& json) {
  std::string text(json_dumpb(json.get(), nullptr, 0, JSON_COMPACT), '\0');
  json_dumpb(json.get(), text.data(), text.size(), JSON_COMPACT);
  return text;
}

// Both functions return an empty string for a value that is absent or is not a string.
std::string JsonText(const json_t* value) {
  return json_is_string(value) ? std::string(json_string_value(value), json_string_length(value)) : "";
}
std::string JsonText(const json_t* object, const char* name) {
  return JsonText(json_object_get(object, name));
}

// Apache Kafka treats a field with the value null as absent.
bool HasJsonField(const json_t* object, const char* name) {
  const json_t* value = json_object_get(object, name);
  return value != nullptr && !json_is_null(value);
}

bool AreAbsentOrText(const json_t* object, std::initializer_list<const char*> names) {
  return std::ranges::all_of(names, [&](const char* name) {
    return !HasJsonField(object, name) || json_is_string(json_object_get(object, name));
  });
}

// Returns the strings of a claim that is absent, a string or an array of strings, and otherwise nullopt.
std::optional<std::vector<std::string>> JsonTexts(const json_t* value) {
  std::vector<std::string> texts;
  if (value == nullptr || json_is_null(value)) return texts;
  if (json_is_string(value)) return std::vector<std::string>{JsonText(value)};
  if (!json_is_array(value)) return std::nullopt;
  for (size_t i = 0; i < json_array_size(value); ++i) {
    if (!json_is_string(json_array_get(value, i))) return std::nullopt;
    texts.push_back(JsonText(json_array_get(value, i)));
  }
  return texts;
}

std::optional<int64_t> ClaimTimeMs(const json_t* claims, const char* name) {
  const json_t* value = json_object_get(claims, name);
  if (!json_is_number(value)) return std::nullopt;
  const double seconds = json_number_value(value);
  if (std::abs(seconds) > static_cast<double>(INT64_MAX / 1000)) return std::nullopt;
  return static_cast<int64_t>(std::clamp(seconds, -kMaxClaimSeconds, kMaxClaimSeconds) * 1000);
}

// Some identity providers use the standard alphabet, padding or line breaks, which Apache Kafka tolerates.
std::string DecodeBase64Url(std::string_view encoded) {
  std::string text(encoded);
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  std::erase_if(text, [](char c) { return c == '=' || absl::ascii_isspace(c); });
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(text, &bytes)) bytes.clear();
  return bytes;
}

// Makes a value from a token safe for the log.
std::string QuoteClaim(const std::string& text) { return '"' + absl::CHexEscape(text.substr(0, 100)) + '"'; }

struct JwtParts {
  std::string_view header;
  std::string_view claims;
  std::string_view signature;
};

std::optional<JwtParts> SplitJwt(std::string_view token) {
  while (token.ends_with('=')) token.remove_suffix(1);
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("-_.+/").find(c) != std::string_view::npos;
  };
  if (token.size() > kMaxJwtBytes || std::ranges::count(token, '.') != 2 ||
      !std::ranges::all_of(token, allowed))
    return std::nullopt;
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  return JwtParts{token.substr(0, first), token.substr(first + 1, last - first - 1), token.substr(last + 1)};
}

JwkPointer ImportJwk(const std::string& jwk) {
  JwkPointer key(cjose_jwk_import(jwk.data(), jwk.size(), nullptr));
  ERR_clear_error();
  return key;
}

// Returns a big-endian number with only as many leading zeros as it needs to have `min_bytes`.
std::string KeyNumber(const json_t* entry, const char* name, size_t min_bytes = 1) {
  std::string bytes = DecodeBase64Url(JsonText(entry, name));
  bytes.erase(0, bytes.find_first_not_of('\0'));
  return std::string(min_bytes - std::min(min_bytes, bytes.size()), '\0') + bytes;
}

// Returns the value for SigningKey::material, or an empty string if the key is unusable.
std::string KeyMaterial(const json_t* entry) {
  const std::string type = JsonText(entry, "kty");
  const std::string curve = JsonText(entry, "crv");
  std::string jwk;
  if (type == "OKP") {
    const std::string point = DecodeBase64Url(JsonText(entry, "x"));
    return (curve == "Ed25519" && point.size() == 32) || (curve == "Ed448" && point.size() == 57) ? point
                                                                                                  : "";
  }
  if (type == "RSA") {
    const std::string modulus = KeyNumber(entry, "n", kMinRsaModulusBytes);
    const std::string exponent = KeyNumber(entry, "e");
    if (modulus.size() == kMinRsaModulusBytes && static_cast<uint8_t>(modulus[0]) < 0x80) return "";
    if (exponent.size() == 1 && static_cast<uint8_t>(exponent[0]) < 3) return "";
    jwk = fmt::format(R"({{"kty":"RSA","n":"{}","e":"{}"}})", absl::WebSafeBase64Escape(modulus),
                      absl::WebSafeBase64Escape(exponent));
  } else if (type == "EC" && (curve == "P-256" || curve == "P-384" || curve == "P-521")) {
    const size_t bytes = curve == "P-256" ? 32 : curve == "P-384" ? 48 : 66;
    jwk = fmt::format(R"({{"kty":"EC","crv":"{}","x":"{}","y":"{}"}})", curve,
                      absl::WebSafeBase64Escape(KeyNumber(entry, "x", bytes)),
                      absl::WebSafeBase64Escape(KeyNumber(entry, "y", bytes)));
  }
  return !jwk.empty() && ImportJwk(jwk) != nullptr ? jwk : "";
}

std::optional<SigningKey> ReadSigningKey(const json_t* entry) {
  if (!AreAbsentOrText(entry, {"kid", "alg"})) return std::nullopt;
  if (HasJsonField(entry, "use") && JsonText(entry, "use") != "sig") return std::nullopt;
  if (HasJsonField(entry, "key_ops")) {
    const json_t* list = json_object_get(entry, "key_ops");
    const auto operations = JsonTexts(list);
    if (!json_is_array(list) || !operations || std::ranges::count(*operations, "verify") == 0)
      return std::nullopt;
  }
  SigningKey key{JsonText(entry, "kid"), JsonText(entry, "kty"), JsonText(entry, "alg"),
                 KeyMaterial(entry),     JsonText(entry, "x5t"), JsonText(entry, "x5t#S256")};
  if (key.material.empty()) return std::nullopt;
  if (key.family != "RSA") key.family = JsonText(entry, "crv");
  return key;
}

// cjose does not implement EdDSA.
bool IsSignedByEdwardsKey(std::string_view token, const SigningKey& key) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
  };
  const size_t dot = token.rfind('.');
  const std::string signature = DecodeBase64Url(token.substr(dot + 1));
  const std::unique_ptr<EVP_PKEY, JoseDeleter> point(
      EVP_PKEY_new_raw_public_key(key.family == "Ed448" ? EVP_PKEY_ED448 : EVP_PKEY_ED25519, nullptr,
                                  bytes(key.material), key.material.size()));
  const std::unique_ptr<EVP_MD_CTX, JoseDeleter> context(EVP_MD_CTX_new());
  const bool valid =
      point != nullptr && context != nullptr &&
      EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, point.get()) == 1 &&
      EVP_DigestVerify(context.get(), bytes(signature), signature.size(), bytes(token), dot) == 1;
  ERR_clear_error();
  return valid;
}

bool IsSignedBy(std::string_view token, const SigningKey& key) {
  if (key.family.starts_with("Ed")) return IsSignedByEdwardsKey(token, key);
  // Each check imports the key again, because cjose does not promise that threads may share one.
  const JwkPointer jwk = ImportJwk(key.material);
  const std::unique_ptr<cjose_jws_t, JoseDeleter> jws(cjose_jws_import(token.data(), token.size(), nullptr));
  const bool valid = jwk != nullptr && jws != nullptr && cjose_jws_verify(jws.get(), jwk.get(), nullptr);
  // An error that stays in the queue of this thread would fail its next TLS handshake.
  ERR_clear_error();
  return valid;
}

// Returns the one key that Apache Kafka would try for a token with `header`, or null if there is none.
const SigningKey* SelectKey(const json_t* header, const KeySet& keys) {
  const std::string algorithm = JsonText(header, "alg");
  const auto allows = [&](const char* field, const std::string& value) {
    return !HasJsonField(header, field) || JsonText(header, field) == value;
  };
  std::vector<const SigningKey*> candidates;
  for (const SigningKey& key : keys) {
    const std::pair<std::string_view, std::string_view> use(algorithm, key.family);
    if (std::ranges::count(kSignatureAlgorithms, use) > 0 && allows("kid", key.id) &&
        (key.sha1_thumbprint.empty() || allows("x5t", key.sha1_thumbprint)) &&
        (key.sha256_thumbprint.empty() || allows("x5t#S256", key.sha256_thumbprint)))
      candidates.push_back(&key);
  }
  for (const SigningKey* key : candidates) {
    if (candidates.size() == 1 || key->algorithm.empty() || key->algorithm == algorithm) return key;
  }
  return nullptr;
}

Status CheckSignature(std::string_view token, const json_t* header, const KeySet& keys) {
  const std::string algorithm = JsonText(header, "alg");
  if (std::ranges::none_of(kSignatureAlgorithms, [&](const auto& row) { return row.first == algorithm; }))
    return MakeStatus(StatusCode::kUnauthenticated, "its algorithm {} is not allowed", QuoteClaim(algorithm));
  const SigningKey* key = SelectKey(header, keys);
  if (key != nullptr && IsSignedBy(token, *key)) return OkStatus();
  const std::string id = JsonText(header, "kid");
  if (id.empty()) return absl::NotFoundError("it names no key, and the first suitable key has not signed it");
  if (std::ranges::count(keys, id, &SigningKey::id) == 0)
    return MakeStatus(StatusCode::kNotFound, "its key {} is not in the key set", QuoteClaim(id));
  return absl::UnauthenticatedError("its signature is wrong");
}

// Returns whether the header announces ordinary claims, which are neither unencoded (RFC 7797) nor nested.
bool IsOrdinaryHeader(const json_t* header) {
  const json_t* critical = json_object_get(header, "crit");
  const auto extensions = JsonTexts(critical);
  const std::string content = absl::AsciiStrToLower(JsonText(header, "cty"));
  return extensions && !json_is_string(critical) &&
         std::ranges::count(*extensions, "b64") == std::ssize(*extensions) &&
         !json_is_false(json_object_get(header, "b64")) && content != "jwt" && content != "application/jwt" &&
         AreAbsentOrText(header, {"kid", "cty", "x5t", "x5t#S256"});
}

// Returns the expiry time.
StatusOr<int64_t> CheckClaimTimes(const json_t* claims, const TokenRules& rules, int64_t now_ms) {
  const std::optional<int64_t> expiry_ms = ClaimTimeMs(claims, "exp");
  const std::optional<int64_t> issued_ms = ClaimTimeMs(claims, "iat");
  if (!expiry_ms || !issued_ms || *issued_ms < 0)
    return absl::UnauthenticatedError("it lacks a valid claim exp or iat");
  if (*expiry_ms + rules.clock_skew_ms <= now_ms) return absl::UnauthenticatedError("it has expired");
  if (*expiry_ms < *issued_ms) return absl::UnauthenticatedError("it expires before it was issued");
  if (!HasJsonField(claims, "nbf")) return *expiry_ms;
  const std::optional<int64_t> begin_ms = ClaimTimeMs(claims, "nbf");
  if (!begin_ms || *begin_ms > now_ms + rules.clock_skew_ms || *begin_ms > *expiry_ms)
    return absl::UnauthenticatedError("it is not valid yet");
  return *expiry_ms;
}

Status CheckAudienceAndIssuer(const json_t* claims, const TokenRules& rules) {
  const std::string issuer = JsonText(claims, "iss");
  if (!rules.issuer.empty() && issuer != rules.issuer)
    return MakeStatus(StatusCode::kUnauthenticated, "its issuer {} is not the expected one",
                      QuoteClaim(issuer));
  if (rules.any_audience) return OkStatus();
  const auto audiences = JsonTexts(json_object_get(claims, "aud"));
  if (!audiences || (audiences->empty() && HasJsonField(claims, "aud")))
    return absl::UnauthenticatedError("its audience is malformed");
  if (audiences->empty())
    return rules.audiences.empty() ? OkStatus() : absl::UnauthenticatedError("it names no audience");
  if (std::ranges::find_first_of(*audiences, rules.audiences) != audiences->end()) return OkStatus();
  return MakeStatus(StatusCode::kUnauthenticated, "its audience {} is not an expected one",
                    QuoteClaim(audiences->front()));
}

Status CheckScopes(const json_t* claim) {
  // Apache Kafka treats a claim of any other type as the absence of scopes.
  if (!json_is_string(claim) && !json_is_array(claim)) return OkStatus();
  auto scopes = JsonTexts(claim);
  if (!scopes) return absl::UnauthenticatedError("its scopes are malformed");
  std::set<std::string> seen;
  for (std::string& scope : *scopes) {
    absl::StripAsciiWhitespace(&scope);
    if (scope.empty() || !seen.insert(scope).second)
      return absl::UnauthenticatedError("one of its scopes is empty or repeated");
  }
  return OkStatus();
}

}  // namespace

StatusOr<KeySet> ParseKeySet(std::string_view json) {
  const JsonPointer document = ParseJsonObject(json);
  const json_t* entries = json_object_get(document.get(), "keys");
  if (!json_is_array(entries)) return absl::InvalidArgumentError("the content is not a JSON Web Key Set");
  KeySet keys;
  for (size_t i = 0; i < json_array_size(entries); ++i) {
    if (std::optional<SigningKey> key = ReadSigningKey(json_array_get(entries, i)))
      keys.push_back(*std::move(key));
  }
  if (keys.empty())
    return absl::InvalidArgumentError(
        "the key set has no EC key, no EdDSA key and no RSA key of at least 2048 bits");
  return keys;
}

StatusOr<ValidToken> ValidateToken(std::string_view token, const KeySet& keys, const TokenRules& rules,
                                   int64_t now_ms) {
  const std::optional<JwtParts> parts = SplitJwt(token);
  const JsonPointer header = parts ? ParseJsonObject(DecodeBase64Url(parts->header)) : nullptr;
  if (header == nullptr) return absl::UnauthenticatedError("it is not a JSON Web Token of at most 64 KiB");
  if (!IsOrdinaryHeader(header.get()))
    return absl::UnauthenticatedError("its header is malformed or demands an extension");
  if (!rules.unsigned_tokens) {
    const std::string signature = DecodeBase64Url(parts->signature);
    if (signature.empty()) return absl::UnauthenticatedError("it is not signed");
    // cjose needs the signature in its canonical encoding.
    const std::string canonical =
        fmt::format("{}.{}.{}", parts->header, parts->claims, absl::WebSafeBase64Escape(signature));
    DOHLE_RETURN_IF_ERROR(CheckSignature(canonical, header.get(), keys));
  } else if (JsonText(header.get(), "alg") != "none" || !parts->signature.empty()) {
    return absl::UnauthenticatedError("it is signed, but the listener expects unsigned tokens");
  }
  const JsonPointer claims = ParseJsonObject(DecodeBase64Url(parts->claims));
  if (claims == nullptr || !AreAbsentOrText(claims.get(), {"iss", "sub", "jti"}))
    return absl::UnauthenticatedError("its claims are malformed");
  ValidToken valid;
  DOHLE_ASSIGN_OR_RETURN(valid.expiry_time_ms, CheckClaimTimes(claims.get(), rules, now_ms));
  DOHLE_RETURN_IF_ERROR(CheckAudienceAndIssuer(claims.get(), rules));
  DOHLE_RETURN_IF_ERROR(CheckScopes(json_object_get(claims.get(), rules.scope_claim.c_str())));
  valid.subject = JavaTrim(JsonText(claims.get(), rules.subject_claim.c_str()));
  // Java allows this character, but code that handles C strings would see the name of another user.
  if (valid.subject.find('\0') != std::string::npos)
    return absl::UnauthenticatedError("its subject contains a null character");
  if (valid.subject.empty())
    return MakeStatus(StatusCode::kUnauthenticated, "it lacks the claim {}", rules.subject_claim);
  return valid;
}

std::optional<int64_t> ExpiryTimeOf(std::string_view token) {
  const std::optional<JwtParts> parts = SplitJwt(token);
  if (!parts) return std::nullopt;
  return ClaimTimeMs(ParseJsonObject(DecodeBase64Url(parts->claims)).get(), "exp");
}

std::optional<std::string> AccessTokenOf(std::string_view response) {
  std::string token = JsonText(ParseJsonObject(response).get(), "access_token");
  if (token.empty()) return std::nullopt;
  return token;
}

std::string MakeUnsignedToken(const std::string& subject, int64_t now_ms, int64_t expiry_time_ms) {
  const JsonPointer claims(json_object());
  json_object_set_new(claims.get(), "sub", json_string(subject.c_str()));
  json_object_set_new(claims.get(), "iat", json_integer(now_ms / 1000));
  json_object_set_new(claims.get(), "exp", json_integer(expiry_time_ms / 1000));
  return absl::WebSafeBase64Escape(R"({"alg":"none"})") + "." + absl::WebSafeBase64Escape(DumpJson(claims)) +
         ".";
}

}  // namespace dohle::oauth
