#include "lib/object_store/key_ring.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {
namespace {

constexpr size_t kMinSecretBytes = 32;
constexpr size_t kMinDistinctSecretBytes = 16;
constexpr StatusCode kKeyErrorCode = StatusCode::kUnauthenticated;

// The tests for weakness catch passwords and placeholders. A random key fails them about once in four billion.
StatusOr<std::string> DecodeSecret(const std::string& name, const std::string& content) {
  if (name.size() > kMaxKeyNameBytes || !IsValidKey(name))
    return MakeStatus(kKeyErrorCode,
                      "Rename the encryption key '{}' to at most {} letters, digits, '-', '_' and '.'.", name,
                      kMaxKeyNameBytes);
  std::string secret;
  // The decoder skips blanks, so it would accept a sentence.
  const auto text = absl::StripAsciiWhitespace(content);
  if (std::count(text.begin(), text.end(), ' ') == 0 && absl::Base64Unescape(text, &secret) &&
      secret.size() >= kMinSecretBytes &&
      std::set<char>(secret.begin(), secret.end()).size() >= kMinDistinctSecretBytes &&
      !std::ranges::all_of(secret, absl::ascii_isascii))
    return secret;
  return MakeStatus(
      kKeyErrorCode,
      "The encryption key '{0}' is weak or malformed, because it is not at least {1} random bytes in "
      "Base64. Generate a key with `openssl rand -base64 {1}`.",
      name, kMinSecretBytes);
}

}  // namespace

KeyRing::KeyRing(const Files& files, std::string_view active) : active_(active) {
  for (const auto& [name, content] : files) {
    if (name == kRequireEncryptionFile) {
      requires_encryption_ = true;
    } else if (name != kActiveKeyFile) {
      if (!name.starts_with('.')) keys_.emplace(name, DecodeSecret(name, content));
    } else if (active_.empty()) {
      active_ = std::string(absl::StripAsciiWhitespace(content));
    }
  }
  if (active_.empty() && keys_.size() == 1) active_ = keys_.begin()->first;
}

StatusOr<std::string> KeyRing::ActiveName() const {
  if (const auto found = keys_.find(active_); found != keys_.end()) {
    DOHLE_RETURN_IF_ERROR(found->second.status());
    return active_;
  }
  if (keys_.empty() && active_.empty())
    return MakeStatus(kKeyErrorCode,
                      "There is no encryption key. Provide the archive's keys, or generate the first one "
                      "with `openssl rand -base64 32`.");
  // The user may have put a key where its name belongs, and the message must not reveal it.
  if (!IsValidKey(active_) || DecodeSecret("key", active_).ok())
    return MakeStatus(kKeyErrorCode,
                      "No encryption key is selected for new objects. Write the name of one key into '{}', "
                      "next to the keys.",
                      kActiveKeyFile);
  return MakeStatus(kKeyErrorCode,
                    "The encryption key '{}' for new objects is missing. Add it, or select another key.",
                    active_);
}

StatusOr<ObjectCipher> KeyRing::NewCipher(std::string_view context, uint64_t plain_bytes) const {
  DOHLE_ASSIGN_OR_RETURN(const std::string name, ActiveName());
  return ObjectCipher::New(name, *keys_.at(name), context, plain_bytes);
}

StatusOr<ObjectCipher> KeyRing::CipherOf(std::string_view context, std::string_view sealed) const {
  DOHLE_ASSIGN_OR_RETURN(const std::string name, KeyNameOf(sealed));
  for (const auto& [unused, secret] : keys_) {
    if (!secret.ok()) continue;
    if (auto cipher = ObjectCipher::Match(sealed, *secret, context)) return *std::move(cipher);
  }
  if (keys_.contains(name))
    return MakeStatus(kKeyErrorCode,
                      "The encryption key '{}' is wrong, because the data was encrypted with another key of "
                      "that name. Provide the original key.",
                      name);
  return MakeStatus(kKeyErrorCode,
                    "The encryption key '{}' is missing. Provide it in the directory or the Secret with the "
                    "encryption keys.",
                    name);
}

StatusOr<std::string> KeyRing::Seal(std::string_view context, std::string_view plain) const {
  DOHLE_ASSIGN_OR_RETURN(const ObjectCipher cipher, NewCipher(context, plain.size()));
  std::string sealed = cipher.header();
  cipher.Seal(0, plain, sealed);
  return sealed;
}

StatusOr<std::string> KeyRing::Open(std::string_view context, std::string_view sealed) const {
  DOHLE_ASSIGN_OR_RETURN(const ObjectCipher cipher, CipherOf(context, sealed));
  return cipher.Open(0, UINT64_MAX, sealed.substr(kSealedHeaderBytes));
}

}  // namespace dohle::object_store
