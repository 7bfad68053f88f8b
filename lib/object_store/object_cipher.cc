#include "lib/object_store/object_cipher.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <memory>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {
namespace {

// With the first byte, the base offset of a batch would be negative.
constexpr std::string_view kSealedMagic = "\x89SEALED1";
constexpr size_t kSaltBytes = 32;
constexpr size_t kKeyCheckBytes = 16;
constexpr size_t kSaltPosition = kSealedMagicBytes + kMaxKeyNameBytes;
constexpr size_t kSizePosition = kSaltPosition + kSaltBytes;
constexpr size_t kKeyCheckPosition = kSizePosition + sizeof(uint64_t);
constexpr size_t kHeaderCrcPosition = kKeyCheckPosition + kKeyCheckBytes;
static_assert(kHeaderCrcPosition + sizeof(uint32_t) == kSealedHeaderBytes);

unsigned char* Octets(char* data) { return reinterpret_cast<unsigned char*>(data); }
const unsigned char* Octets(std::string_view data) {
  return reinterpret_cast<const unsigned char*>(data.data());
}

std::string BigEndianBytes(uint64_t value, size_t size) {
  std::string bytes(size, '\0');
  for (; size > 0; value >>= 8) bytes[--size] = static_cast<char>(value);
  return bytes;
}

std::string DeriveKey(std::string_view secret, std::string_view input) {
  std::string key(32, '\0');
  const bool done = HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()), Octets(input),
                         input.size(), Octets(key.data()), nullptr) != nullptr;
  DOHLE_CHECK(done);
  return key;
}

std::string KeyCheckOf(std::string_view secret, std::string_view header) {
  return DeriveKey(secret, std::string("check").append(header, 0, kKeyCheckPosition))
      .substr(0, kKeyCheckBytes);
}

std::string HeaderCrcOf(std::string_view header) {
  return BigEndianBytes(Crc32c(header.substr(0, kHeaderCrcPosition)), sizeof(uint32_t));
}

// Appends the encrypted or decrypted `input` to `out`. Encryption fills `tag`, and decryption returns whether
// `tag` is right.
bool RunGcm(bool encrypt, std::string_view key, uint64_t block, std::string_view input, std::string& tag,
            std::string& out) {
  const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(EVP_CIPHER_CTX_new(),
                                                                         EVP_CIPHER_CTX_free);
  EVP_CIPHER_CTX* const gcm = owner.get();
  const std::string nonce = BigEndianBytes(block, 12);
  out.resize(out.size() + input.size());
  unsigned char* const end = Octets(out.data() + out.size());
  int written = 0;
  // A failure of the library must not look like damage.
  const bool ran =
      gcm != nullptr &&
      EVP_CipherInit_ex(gcm, EVP_aes_256_gcm(), nullptr, Octets(key), Octets(nonce), encrypt) == 1 &&
      (input.empty() || EVP_CipherUpdate(gcm, end - input.size(), &written, Octets(input),
                                         static_cast<int>(input.size())) == 1) &&
      (encrypt || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_SET_TAG, kBlockTagBytes, tag.data()) == 1);
  DOHLE_CHECK(ran);
  return EVP_CipherFinal_ex(gcm, end, &written) == 1 &&
         (!encrypt || EVP_CIPHER_CTX_ctrl(gcm, EVP_CTRL_GCM_GET_TAG, kBlockTagBytes, tag.data()) == 1);
}

}  // namespace

bool IsSealed(std::string_view bytes) {
  return bytes.starts_with(kSealedMagic.substr(0, kSealedMagicBytes - 1));
}

StatusOr<std::string> KeyNameOf(std::string_view sealed) {
  if (!IsSealed(sealed) || sealed.size() < kSealedHeaderBytes ||
      !sealed.substr(kHeaderCrcPosition).starts_with(HeaderCrcOf(sealed)))
    return DataLossError("The encryption header is damaged.");
  const std::string_view padded = sealed.substr(kSealedMagicBytes, kMaxKeyNameBytes);
  const std::string_view name = padded.substr(0, padded.find('\0'));
  if (!sealed.starts_with(kSealedMagic) || !IsValidKey(name))
    return FailedPreconditionError("The encryption has an unknown format. Use a newer version of Dohle.");
  return std::string(name);
}

ObjectCipher::ObjectCipher(std::string_view header, std::string_view secret, std::string_view context)
    : header_(header), key_(DeriveKey(secret, ("block" + header_).append(context))) {}

ObjectCipher ObjectCipher::New(std::string_view key_name, std::string_view secret, std::string_view context,
                               uint64_t plain_bytes) {
  DOHLE_CHECK(key_name.size() <= kMaxKeyNameBytes);
  std::string header = std::string(kSealedMagic).append(key_name);
  header.resize(kSizePosition);
  // env::Random is not suitable for cryptography.
  const int salted = RAND_bytes(Octets(header.data() + kSaltPosition), kSaltBytes);
  DOHLE_CHECK(salted == 1);
  header += BigEndianBytes(plain_bytes, sizeof(uint64_t));
  header += KeyCheckOf(secret, header);
  header += HeaderCrcOf(header);
  return ObjectCipher(header, secret, context);
}

std::optional<ObjectCipher> ObjectCipher::Match(std::string_view sealed, std::string_view secret,
                                                std::string_view context) {
  if (CRYPTO_memcmp(KeyCheckOf(secret, sealed).data(), &sealed[kKeyCheckPosition], kKeyCheckBytes) != 0)
    return std::nullopt;
  return ObjectCipher(sealed.substr(0, kSealedHeaderBytes), secret, context);
}

uint64_t ObjectCipher::plain_bytes() const {
  uint64_t size = 0;
  for (size_t i = kSizePosition; i < kKeyCheckPosition; ++i)
    size = size << 8 | static_cast<uint8_t>(header_[i]);
  return size;
}

void ObjectCipher::Seal(uint64_t first, std::string_view plain, std::string& out) const {
  out.reserve(out.size() + SealedSize(plain.size()));
  std::string tag(kBlockTagBytes, '\0');
  for (uint64_t i = 0; i < BlockCount(plain.size()); ++i) {
    const bool sealed =
        RunGcm(true, key_, first + i, plain.substr(i * kPlainBlockBytes, kPlainBlockBytes), tag, out);
    DOHLE_CHECK(sealed);
    out += tag;
  }
}

StatusOr<std::string> ObjectCipher::Open(uint64_t first, uint64_t count, std::string_view sealed) const {
  const uint64_t total = plain_bytes();
  std::string plain;
  plain.reserve(sealed.size());
  for (uint64_t block = first; block - first < count && block < BlockCount(total); ++block) {
    const uint64_t size = std::min(kPlainBlockBytes, total - block * kPlainBlockBytes);
    if (sealed.size() < size + kBlockTagBytes) return DataLossError("The encrypted content is truncated.");
    std::string tag(sealed.substr(size, kBlockTagBytes));
    if (!RunGcm(false, key_, block, sealed.substr(0, size), tag, plain))
      return DataLossError("The encrypted block {} is damaged, or belongs to another object.", block);
    sealed.remove_prefix(size + kBlockTagBytes);
  }
  if (!sealed.empty()) return DataLossError("The encrypted content has additional bytes at its end.");
  return plain;
}

}  // namespace dohle::object_store
