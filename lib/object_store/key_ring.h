// KeyRing holds the user's named encryption keys, and seals and opens small values with them, such as the
// operator's Secrets. The format is that of object_cipher.h. Both headers form the library
// object_store_keys, which needs no HTTP client.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/object_store/object_cipher.h"

namespace dohle::object_store {

// The optional file that contains the name of the key for new objects. It is not a key itself.
inline constexpr std::string_view kActiveKeyFile = "active-key-name";
// If this file exists, a store refuses to read plain objects. Its content is ignored.
inline constexpr std::string_view kRequireEncryptionFile = "require-encryption";

// The class is immutable and thread-safe. A key that is missing, wrong or weak gives kUnauthenticated, with
// complete sentences that name the key. Damage gives kDataLoss. No message contains a secret.
class KeyRing {
 public:
  // The contents of the files in the keys' directory, or the decoded entries of a Secret, by name.
  using Files = std::map<std::string, std::string, std::less<>>;

  KeyRing() = default;
  // `active` names the key for new objects. If it is empty, kActiveKeyFile names that key, or else there must
  // be only one. An unusable file causes errors only when its key is needed.
  KeyRing(const Files& files, std::string_view active);

  // Returns the name of the key for new objects, or the reason why nothing can be sealed.
  StatusOr<std::string> ActiveName() const;
  bool requires_encryption() const { return requires_encryption_; }

  // Returns binary data, which differs with each call. `context` states where the value belongs, such as
  // "secrets/NAME", and Open() fails for another one.
  StatusOr<std::string> Seal(std::string_view context, std::string_view plain) const;
  // Returns the plain value. It never accepts a value that is not sealed.
  StatusOr<std::string> Open(std::string_view context, std::string_view sealed) const;

  // Returns the cipher for a new object with `plain_bytes` bytes.
  StatusOr<ObjectCipher> NewCipher(std::string_view context, uint64_t plain_bytes) const;
  // Returns the cipher for the object that begins with `sealed`. It also finds a key that was renamed.
  StatusOr<ObjectCipher> CipherOf(std::string_view context, std::string_view sealed) const;

 private:
  std::map<std::string, StatusOr<std::string>, std::less<>> keys_;
  std::string active_;
  bool requires_encryption_ = false;
};

}  // namespace dohle::object_store
