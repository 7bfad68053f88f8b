#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>

#include <string>
#include <utility>
#include <vector>

#include "lib/tls/openssl.h"
#include "lib/tls/store_formats.h"

namespace dohle::tls {
namespace {

// Java marks the trusted certificates of a store with this attribute.
constexpr char kJavaTrustAttribute[] = "2.16.840.1.113894.746875.1.1";

void FreeSafes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }
void FreeBags(STACK_OF(PKCS12_SAFEBAG) * bags) { sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free); }
using OwnedBags = Owned<STACK_OF(PKCS12_SAFEBAG), FreeBags>;

// Makes RC2 and DES available, which old stores use. No TLS cipher suite that Context enables uses them.
bool LoadLegacyProvider() {
  static OSSL_PROVIDER* const provider = OSSL_PROVIDER_try_load(nullptr, "legacy", /*retain_fallbacks=*/1);
  return provider != nullptr;
}

StatusOr<OwnedBags> UnpackSafe(PKCS7* safe, const std::optional<std::string>& password) {
  if (PKCS7_type_is_data(safe)) {
    OwnedBags bags(PKCS12_unpack_p7data(safe));
    if (bags == nullptr) return absl::InvalidArgumentError("the PKCS12 file is damaged");
    return bags;
  }
  const auto decrypt = [&] {
    return OwnedBags(PKCS12_unpack_p7encdata(safe, password.value_or("").c_str(), -1));
  };
  OwnedBags bags = decrypt();
  if (bags == nullptr && LoadLegacyProvider()) bags = decrypt();
  if (bags != nullptr) return bags;
  if (!password) return absl::InvalidArgumentError("its certificates are encrypted, but no password is set");
  if (LoadLegacyProvider()) return WrongStorePassword();
  return absl::InvalidArgumentError(
      "it uses an old cipher, and OpenSSL's legacy provider was not found; set OPENSSL_MODULES to the "
      "directory of legacy.so, or write the store again with a current keytool");
}

// Collects the key and the certificates from the bags of a file.
class BagReader {
 public:
  BagReader(const StorePasswords& passwords, StoreUse use) : passwords_(passwords), use_(use) {}

  Status Read(const PKCS12_SAFEBAG* bag) {
    const int type = PKCS12_SAFEBAG_get_nid(bag);
    if (type == NID_certBag) return ReadCertificate(bag);
    if (type != NID_keyBag && type != NID_pkcs8ShroudedKeyBag) return OkStatus();
    if (std::exchange(has_key_, true) || use_ == StoreUse::kTrustStore) return OkStatus();
    std::string& key = entries_.identity.private_key;
    if (type == NID_keyBag) {
      key = ToDer(i2d_PKCS8_PRIV_KEY_INFO, PKCS12_SAFEBAG_get0_p8inf(bag));
      return OkStatus();
    }
    DOHLE_ASSIGN_OR_RETURN(key, DecryptPkcs8(PKCS12_SAFEBAG_get0_pkcs8(bag), passwords_.ForKey()));
    return OkStatus();
  }

  StoreEntries Finish() {
    // A file with nothing but unmarked certificates, as openssl writes it, can only be meant as a trust store.
    if (!has_key_ && entries_.trusted.empty()) {
      for (const OwnedCertificate& one : certificates_)
        entries_.trusted.push_back(ToDer(i2d_X509, one.get()));
    }
    const OwnedKey key(FromDer(d2i_AutoPrivateKey, entries_.identity.private_key));
    if (key == nullptr) return std::move(entries_);
    // The bags have no defined order, and they may include the certificates of other entries.
    OwnedCertificate next = Take([&](X509* one) { return X509_check_private_key(one, key.get()) == 1; });
    while (next != nullptr) {
      entries_.identity.chain.push_back(ToDer(i2d_X509, next.get()));
      if (X509_self_signed(next.get(), /*verify_signature=*/0) == 1) break;
      next = Take([&](X509* one) { return X509_check_issued(one, next.get()) == X509_V_OK; });
    }
    return std::move(entries_);
  }

 private:
  Status ReadCertificate(const PKCS12_SAFEBAG* bag) {
    OwnedCertificate certificate(PKCS12_SAFEBAG_get1_cert(bag));
    if (certificate == nullptr) return absl::InvalidArgumentError("a certificate is damaged");
    // Like Java, trust the certificate of a key entry, but not the rest of its chain.
    const Owned<ASN1_OBJECT, ASN1_OBJECT_free> mark(OBJ_txt2obj(kJavaTrustAttribute, /*no_name=*/1));
    if (X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark.get(), -1) >= 0 ||
        PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr) {
      entries_.trusted.push_back(ToDer(i2d_X509, certificate.get()));
    }
    certificates_.push_back(std::move(certificate));
    return OkStatus();
  }

  template <typename Predicate>
  OwnedCertificate Take(Predicate matches) {
    for (OwnedCertificate& one : certificates_) {
      if (one != nullptr && matches(one.get())) return std::move(one);
    }
    return nullptr;
  }

  const StorePasswords& passwords_;
  const StoreUse use_;
  bool has_key_ = false;
  std::vector<OwnedCertificate> certificates_;
  StoreEntries entries_;
};

}  // namespace

StatusOr<std::string> DecryptPkcs8(const X509_SIG* encrypted, const std::string& password) {
  Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> key(PKCS8_decrypt(encrypted, password.c_str(), -1));
  if (key == nullptr && LoadLegacyProvider()) key.reset(PKCS8_decrypt(encrypted, password.c_str(), -1));
  if (key == nullptr) return WrongKeyPassword();
  return ToDer(i2d_PKCS8_PRIV_KEY_INFO, key.get());
}

StatusOr<StoreEntries> ParsePkcs12(std::string_view bytes, const StorePasswords& passwords, StoreUse use) {
  const Owned<PKCS12, PKCS12_free> file(FromDer(d2i_PKCS12, bytes));
  if (file == nullptr) return absl::InvalidArgumentError("it is not a complete PEM, PKCS12 or JKS file");
  if (passwords.store && PKCS12_mac_present(file.get()) == 1 &&
      PKCS12_verify_mac(file.get(), passwords.store->c_str(), -1) != 1) {
    return WrongStorePassword();
  }
  const Owned<STACK_OF(PKCS7), FreeSafes> safes(PKCS12_unpack_authsafes(file.get()));
  if (safes == nullptr) return absl::InvalidArgumentError("the PKCS12 file is damaged");
  BagReader reader(passwords, use);
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {
    DOHLE_ASSIGN_OR_RETURN(const OwnedBags bags, UnpackSafe(sk_PKCS7_value(safes.get(), i), passwords.store));
    for (int j = 0; j < sk_PKCS12_SAFEBAG_num(bags.get()); ++j)
      DOHLE_RETURN_IF_ERROR(reader.Read(sk_PKCS12_SAFEBAG_value(bags.get(), j)));
  }
  return reader.Finish();
}

}  // namespace dohle::tls
