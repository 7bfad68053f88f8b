// The format of an encrypted object, which is a header followed by at least one block. Numbers are big-endian.
//
//   Bytes  Field of the header
//       8  The magic number, whose last byte is the version.
//      64  The name of the user's key, padded with zeros.
//      32  A random salt.
//       8  The size of the plain content.
//      16  The start of HMAC-SHA-256(user's key, "check" + the fields above), which recognizes the key.
//       4  The CRC-32C of the fields above, which distinguishes damage from a wrong key.
//
// A block is up to 64 KiB of content in AES-256-GCM, followed by its tag. The nonce is the block's index, and
// the key is HMAC-SHA-256(user's key, "block" + header + context). The context is the object's key in the
// store. An object that was renamed, reordered or truncated therefore fails the authentication.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::object_store {

inline constexpr uint64_t kSealedMagicBytes = 8;
inline constexpr uint64_t kMaxKeyNameBytes = 64;
inline constexpr uint64_t kSealedHeaderBytes = 132;
inline constexpr uint64_t kPlainBlockBytes = 64 << 10;
inline constexpr uint64_t kBlockTagBytes = 16;
inline constexpr uint64_t kSealedBlockBytes = kPlainBlockBytes + kBlockTagBytes;

constexpr uint64_t BlockCount(uint64_t plain_bytes) {
  return (std::max<uint64_t>(plain_bytes, 1) - 1) / kPlainBlockBytes + 1;
}
// Returns the size that List() reports for an encrypted object.
constexpr uint64_t SealedSize(uint64_t plain_bytes) {
  return kSealedHeaderBytes + plain_bytes + BlockCount(plain_bytes) * kBlockTagBytes;
}

// Returns whether `bytes` begins with the magic number of any version. No record batch does.
bool IsSealed(std::string_view bytes);
// Returns the name of the key in the header at the start of `sealed`. Returns kDataLoss if the header is
// damaged, and kFailedPrecondition if its version is unknown.
StatusOr<std::string> KeyNameOf(std::string_view sealed);

// Encrypts or decrypts the blocks of one object. The class is immutable and thread-safe.
class ObjectCipher {
 public:
  // Returns the cipher for a new object, with a new salt. `secret` is the user's key.
  static ObjectCipher New(std::string_view key_name, std::string_view secret, std::string_view context,
                          uint64_t plain_bytes);
  // Returns nothing unless the object was sealed with `secret`. KeyNameOf(sealed) must have succeeded.
  static std::optional<ObjectCipher> Match(std::string_view sealed, std::string_view secret,
                                           std::string_view context);

  const std::string& header() const { return header_; }
  uint64_t plain_bytes() const;

  // Appends the blocks for `plain` to `out`. `plain` begins with the block `first`, and ends with a block or
  // with the object. The caller must never reveal the results for two different contents of a block.
  void Seal(uint64_t first, std::string_view plain, std::string& out) const;
  // Returns the content of `count` blocks from `first` on, or of fewer if the object has fewer. `sealed` is
  // what the store has in their place. Returns kDataLoss unless it is authentic and complete.
  StatusOr<std::string> Open(uint64_t first, uint64_t count, std::string_view sealed) const;

 private:
  ObjectCipher(std::string_view header, std::string_view secret, std::string_view context);

  std::string header_;
  std::string key_;
};

}  // namespace dohle::object_store
