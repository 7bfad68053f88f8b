// A JKS file consists of a magic number, a version, a count, the entries and a SHA-1 digest. All integers are
// big-endian. An entry has a tag, an alias and a date, followed either by a protected key with its chain or
// by one trusted certificate.
#include <openssl/pkcs12.h>
#include <openssl/sha.h>

#include <cstdint>
#include <string>
#include <utility>

#include "lib/tls/openssl.h"
#include "lib/tls/store_formats.h"

namespace dohle::tls {
namespace {

constexpr size_t kSha1Bytes = SHA_DIGEST_LENGTH;
constexpr size_t kJksKeyTag = 1;
constexpr size_t kJksCertificateTag = 2;
constexpr std::string_view kJksDigestSalt = "Mighty Aphrodite";
constexpr std::string_view kJksKeyProtectorOid = "1.3.6.1.4.1.42.2.17.1.1";

// Reads the fields of a file. After the input has ended, all reads return empty values.
class JksReader {
 public:
  explicit JksReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view Bytes(size_t size) {
    if (size > rest_.size()) failed_ = true;
    if (failed_) return {};
    return std::exchange(rest_, rest_.substr(size)).substr(0, size);
  }
  size_t Number(size_t size) {
    size_t value = 0;
    for (const char byte : Bytes(size)) value = (value << 8) | static_cast<uint8_t>(byte);
    return value;
  }
  std::string Certificate(size_t version) {
    if (version == 2) Bytes(Number(2));  // The type of the certificate is always "X.509".
    return std::string(Bytes(Number(4)));
  }
  bool failed() const { return failed_; }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

Status DamagedJks() { return absl::InvalidArgumentError("the JKS file is incomplete or damaged"); }

// Returns the SHA-1 digest of the password in UTF-16BE, followed by `data`.
std::string JksDigest(const std::string& password, std::string_view data) {
  unsigned char* utf16 = nullptr;
  int size = 0;
  std::string input;
  // OpenSSL appends a terminator of two bytes.
  if (OPENSSL_utf82uni(password.c_str(), -1, &utf16, &size) != nullptr) input = ViewOf(utf16, size - 2);
  OPENSSL_free(utf16);
  input += data;
  std::string digest(kSha1Bytes, '\0');
  SHA1(Unsigned(input), input.size(), WritableBytes(digest));
  return digest;
}

// The protected key consists of a salt, the key XORed with a chain of digests, and the digest of the key.
StatusOr<std::string> RecoverJksKey(std::string_view der, const std::string& password) {
  const Owned<X509_SIG, X509_SIG_free> info(FromDer(d2i_X509_SIG, der));
  if (info == nullptr) return DamagedJks();
  const X509_ALGOR* algorithm = nullptr;
  const ASN1_OCTET_STRING* content = nullptr;
  X509_SIG_get0(info.get(), &algorithm, &content);
  const std::string_view bytes = ViewOf(content);
  if (DottedOid(algorithm->algorithm) != kJksKeyProtectorOid || bytes.size() <= 2 * kSha1Bytes)
    return DamagedJks();
  std::string block(bytes.substr(0, kSha1Bytes));
  std::string key(bytes.substr(kSha1Bytes, bytes.size() - 2 * kSha1Bytes));
  for (size_t i = 0; i < key.size(); ++i) {
    if (i % kSha1Bytes == 0) block = JksDigest(password, block);
    key[i] = static_cast<char>(key[i] ^ block[i % kSha1Bytes]);
  }
  if (!bytes.ends_with(JksDigest(password, key))) return WrongKeyPassword();
  return key;
}

}  // namespace

StatusOr<StoreEntries> ParseJks(std::string_view bytes, const StorePasswords& passwords, StoreUse use) {
  if (bytes.size() < kSha1Bytes) return DamagedJks();
  const std::string_view body = bytes.substr(0, bytes.size() - kSha1Bytes);
  if (passwords.store &&
      !bytes.ends_with(JksDigest(*passwords.store, std::string(kJksDigestSalt).append(body)))) {
    return WrongStorePassword();
  }
  JksReader reader(body);
  reader.Bytes(4);  // The caller has checked the magic number.
  const size_t version = reader.Number(4);
  if (version != 1 && version != 2) return DamagedJks();
  StoreEntries entries;
  for (size_t remaining = reader.Number(4); remaining > 0; --remaining) {
    const size_t tag = reader.Number(4);
    reader.Bytes(reader.Number(2) + 8);  // The alias and the date are not needed.
    if (tag == kJksCertificateTag) {
      entries.trusted.push_back(reader.Certificate(version));
      continue;
    }
    if (tag != kJksKeyTag) return DamagedJks();
    const std::string_view key = reader.Bytes(reader.Number(4));
    std::vector<std::string> chain;
    for (size_t count = reader.Number(4); count > 0 && !reader.failed(); --count)
      chain.push_back(reader.Certificate(version));
    if (reader.failed() || chain.empty()) return DamagedJks();
    entries.trusted.push_back(chain.front());  // Java trusts the certificate of a key entry too.
    if (use == StoreUse::kTrustStore || !entries.identity.chain.empty()) continue;
    DOHLE_ASSIGN_OR_RETURN(entries.identity.private_key, RecoverJksKey(key, passwords.ForKey()));
    entries.identity.chain = std::move(chain);
  }
  if (reader.failed()) return DamagedJks();
  return entries;
}

}  // namespace dohle::tls
