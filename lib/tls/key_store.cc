#include "lib/tls/key_store.h"

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "lib/tls/distinguished_name.h"
#include "lib/tls/openssl.h"
#include "lib/tls/store_formats.h"

namespace dohle::tls {
namespace {

StatusOr<StoreEntries> ParseAnyFormat(std::string_view content, const StorePasswords& passwords,
                                      StoreUse use) {
  if (content.empty()) return InvalidArgumentError("it is empty");
  if (content.starts_with("\xFE\xED\xFE\xED")) return ParseJks(content, passwords, use);
  if (content.starts_with("\xCE\xCE\xCE\xCE")) {
    return InvalidArgumentError(
        "the JCEKS format is not supported; convert the store with keytool -importkeystore -deststoretype "
        "PKCS12");
  }
  if (content.find("-----BEGIN ") != std::string_view::npos) return ParsePem(content, passwords, use);
  return ParsePkcs12(content, passwords, use);
}

StatusOr<StoreEntries> ParseStore(std::string_view content, const StorePasswords& passwords, StoreUse use) {
  StatusOr<StoreEntries> entries = ParseAnyFormat(content, passwords, use);
  ERR_clear_error();  // A remaining error would be blamed on the next connection that uses this thread.
  return entries;
}

int64_t EpochMsOf(const ASN1_TIME* time) {
  const Owned<ASN1_TIME, ASN1_TIME_free> epoch(ASN1_TIME_set(nullptr, 0));
  int days = 0;
  int seconds = 0;
  ASN1_TIME_diff(&days, &seconds, epoch.get(), time);
  return (int64_t{days} * 86'400 + seconds) * 1000;
}

std::vector<std::string> AlternativeNamesOf(const X509* certificate) {
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> texts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const Owned<BIO, BIO_free> out(BIO_new(BIO_s_mem()));
    GENERAL_NAME_print(out.get(), sk_GENERAL_NAME_value(names.get(), i));
    char* text = nullptr;
    const long size = BIO_get_mem_data(out.get(), &text);
    if (size > 0) texts.emplace_back(text, static_cast<size_t>(size));
  }
  return texts;
}

}  // namespace

StatusOr<Identity> ParseKeyStore(std::string_view content, const StorePasswords& passwords) {
  DOHLE_ASSIGN_OR_RETURN(StoreEntries entries, ParseStore(content, passwords, StoreUse::kKeyStore));
  if (entries.identity.private_key.empty()) return InvalidArgumentError("it contains no private key");
  if (entries.identity.chain.empty())
    return InvalidArgumentError("it contains no certificate for its private key");
  return std::move(entries.identity);
}

StatusOr<std::vector<std::string>> ParseTrustStore(std::string_view content,
                                                   const std::optional<std::string>& password) {
  const StorePasswords passwords{password, std::nullopt};
  DOHLE_ASSIGN_OR_RETURN(StoreEntries entries, ParseStore(content, passwords, StoreUse::kTrustStore));
  if (entries.trusted.empty()) return InvalidArgumentError("it contains no trusted certificate");
  return std::move(entries.trusted);
}

StatusOr<CertificateInfo> DescribeCertificate(std::string_view der) {
  const OwnedCertificate certificate(FromDer(d2i_X509, der));
  if (certificate == nullptr) return InvalidArgumentError("a certificate is invalid: {}", TakeOpenSslError());
  CertificateInfo info;
  DOHLE_ASSIGN_OR_RETURN(
      info.subject, JavaDistinguishedName(ToDer(i2d_X509_NAME, X509_get_subject_name(certificate.get()))));
  info.alternative_names = AlternativeNamesOf(certificate.get());
  info.not_before_ms = EpochMsOf(X509_get0_notBefore(certificate.get()));
  info.not_after_ms = EpochMsOf(X509_get0_notAfter(certificate.get()));
  return info;
}

std::string Fingerprint(std::string_view der) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(Unsigned(der), der.size(), WritableBytes(digest));
  return absl::BytesToHexString(digest);
}

}  // namespace dohle::tls
