#include "lib/oauth/jwt.h"

#include <cjose/cjose.h>
#include <jansson.h>
#include <openssl/err.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"

namespace dohle::oauth {
namespace {

constexpr size_t kMaxJwtBytes = 64 << 10;
constexpr size_t kMinRsaModulusBytes = 256;
constexpr double kMaxClaimSeconds = 1e14;  // Keeps the arithmetic on milliseconds far from an overflow.

// The accepted algorithms, with the family of their keys. HMAC is absent, because a key set is public.
constexpr std::pair<std::string_view, std::string_view> kSignatureAlgorithms[] = {
    {"RS256", "RSA"}, {"RS384", "RSA"},   {"RS512", "RSA"},   {"PS256", "RSA"},  {"PS384", "RSA"},
    {"PS512", "RSA"}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"}};

struct JoseDeleter {
  void operator()(json_t* json) const { json_decref(json); }
  void operator()(cjose_jwk_t* key) const { cjose_jwk_release(key); }
  void operator()(cjose_jws_t* signature) const { cjose_jws_release(signature); }
};
using JsonPointer = std::unique_ptr<json_t, JoseDeleter>;
using JwkPointer = std::unique_ptr<cjose_jwk_t, JoseDeleter>;

// Returns null unless `text` is a JSON object. Duplicate names could make two parsers disagree.
JsonPointer ParseJsonObject(std::string_view text) {
  JsonPointer json(
      json_loadb(text.data(), text.size(), JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL, nullptr));
  if (!json_is_object(json.get())) json.reset();
  return json;
}

std::string DumpJson(const JsonPointer& json) {
  std::string text(json_dumpb(json.get(), nullptr, 0, JSON_COMPACT), '\0');
  json_dumpb(json.get(), text.data(), text.size(), JSON_COMPACT);
  return text;
}

// Both functions return an empty string for a value that is absent or is not a string.
std::string JsonText(const json_t* value) { return json_is_string(value) ? json_string_value(value) : ""; }
std::string JsonText(const json_t* object, const char* name) {
  return JsonText(json_object_get(object, name));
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
  if (seconds < 0 || seconds > kMaxClaimSeconds) return std::nullopt;
  return static_cast<int64_t>(seconds * 1000);
}

std::string DecodeBase64Url(std::string_view text) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(std::string(text), &bytes)) bytes.clear();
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
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; };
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

std::optional<SigningKey> ReadSigningKey(const json_t* entry) {
  if (const std::string use = JsonText(entry, "use"); !use.empty() && use != "sig") return std::nullopt;
  const auto operations = JsonTexts(json_object_get(entry, "key_ops"));
  if (!operations || (!operations->empty() && std::ranges::count(*operations, "verify") == 0))
    return std::nullopt;
  SigningKey key{JsonText(entry, "kid"), JsonText(entry, "kty"), JsonText(entry, "alg"), ""};
  std::vector<const char*> parameters = {"kty", "n", "e"};
  if (key.family == "EC") {
    key.family = JsonText(entry, "crv");
    if (!key.family.starts_with("P-")) return std::nullopt;
    parameters = {"kty", "crv", "x", "y"};
  } else if (key.family != "RSA" || DecodeBase64Url(JsonText(entry, "n")).size() < kMinRsaModulusBytes) {
    return std::nullopt;
  }
  const JsonPointer jwk(json_object());
  for (const char* name : parameters) {
    if (JsonText(entry, name).empty()) return std::nullopt;
    json_object_set(jwk.get(), name, json_object_get(entry, name));
  }
  key.jwk = DumpJson(jwk);
  if (ImportJwk(key.jwk) == nullptr) return std::nullopt;
  return key;
}

bool IsSignedBy(std::string_view token, const SigningKey& key) {
  // Each check imports the key again, because cjose does not promise that threads may share one.
  const JwkPointer jwk = ImportJwk(key.jwk);
  const std::unique_ptr<cjose_jws_t, JoseDeleter> jws(cjose_jws_import(token.data(), token.size(), nullptr));
  const bool valid = jwk != nullptr && jws != nullptr && cjose_jws_verify(jws.get(), jwk.get(), nullptr);
  // An error that stays in the queue of this thread would fail its next TLS handshake.
  ERR_clear_error();
  return valid;
}

Status CheckSignature(std::string_view token, const json_t* header, const KeySet& keys) {
  const std::string algorithm = JsonText(header, "alg");
  std::string_view family;
  for (const auto& row : kSignatureAlgorithms) {
    if (row.first == algorithm) family = row.second;
  }
  if (family.empty())
    return MakeStatus(StatusCode::kUnauthenticated, "its algorithm {} is not allowed", QuoteClaim(algorithm));
  const std::string id = JsonText(header, "kid");
  bool known = false;
  for (const SigningKey& key : keys) {
    if (!id.empty() && key.id != id) continue;
    known = true;
    const bool fits = key.family == family && (key.algorithm.empty() || key.algorithm == algorithm);
    if (fits && IsSignedBy(token, key)) return OkStatus();
  }
  if (id.empty()) return absl::NotFoundError("it names no key, and no key matches its signature");
  if (!known) return MakeStatus(StatusCode::kNotFound, "its key {} is not in the key set", QuoteClaim(id));
  return absl::UnauthenticatedError("its signature is wrong");
}

// Returns the expiry time.
StatusOr<int64_t> CheckClaimTimes(const json_t* claims, const TokenRules& rules, int64_t now_ms) {
  const std::optional<int64_t> expiry_ms = ClaimTimeMs(claims, "exp");
  const std::optional<int64_t> issued_ms = ClaimTimeMs(claims, "iat");
  if (!expiry_ms || !issued_ms) return absl::UnauthenticatedError("it lacks a valid claim exp or iat");
  if (*expiry_ms + rules.clock_skew_ms <= now_ms) return absl::UnauthenticatedError("it has expired");
  if (*expiry_ms < *issued_ms) return absl::UnauthenticatedError("it expires before it was issued");
  if (json_object_get(claims, "nbf") == nullptr) return *expiry_ms;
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
  const auto audiences = JsonTexts(json_object_get(claims, "aud"));
  if (!audiences) return absl::UnauthenticatedError("its audience is malformed");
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
        "the key set has neither an EC key nor an RSA key of at least 2048 bits");
  return keys;
}

StatusOr<ValidToken> ValidateToken(std::string_view token, const KeySet& keys, const TokenRules& rules,
                                   int64_t now_ms) {
  const std::optional<JwtParts> parts = SplitJwt(token);
  const JsonPointer header = parts ? ParseJsonObject(DecodeBase64Url(parts->header)) : nullptr;
  if (header == nullptr) return absl::UnauthenticatedError("it is not a JSON Web Token of at most 64 KiB");
  if (json_object_get(header.get(), "crit") != nullptr)
    return absl::UnauthenticatedError("its header demands an extension");
  if (!rules.unsigned_tokens) {
    if (parts->signature.empty()) return absl::UnauthenticatedError("it is not signed");
    DOHLE_RETURN_IF_ERROR(CheckSignature(token, header.get(), keys));
  } else if (JsonText(header.get(), "alg") != "none" || !parts->signature.empty()) {
    return absl::UnauthenticatedError("it is signed, but the listener expects unsigned tokens");
  }
  const JsonPointer claims = ParseJsonObject(DecodeBase64Url(parts->claims));
  if (claims == nullptr) return absl::UnauthenticatedError("its claims are malformed");
  ValidToken valid;
  DOHLE_ASSIGN_OR_RETURN(valid.expiry_time_ms, CheckClaimTimes(claims.get(), rules, now_ms));
  DOHLE_RETURN_IF_ERROR(CheckAudienceAndIssuer(claims.get(), rules));
  DOHLE_RETURN_IF_ERROR(CheckScopes(json_object_get(claims.get(), rules.scope_claim.c_str())));
  valid.subject = JsonText(claims.get(), rules.subject_claim.c_str());
  absl::StripAsciiWhitespace(&valid.subject);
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
