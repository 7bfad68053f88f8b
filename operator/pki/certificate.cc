#include "operator/pki/certificate.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "lib/env/address_bytes.h"
#include "lib/tls/distinguished_name.h"
#include "lib/tls/key_store.h"
#include "lib/tls/openssl.h"
#include "operator/pki/encoding.h"

namespace dohle::pki {
namespace {

constexpr size_t kMaxHostBytes = 253;
constexpr size_t kMaxHostLabelBytes = 63;

void ReadAlternativeNames(const X509* native, Certificate* certificate) {
  const tls::Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(native, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    std::string host;
    if (name->type == GEN_DNS) host = CanonicalHost(tls::ViewOf(name->d.dNSName));
    if (name->type == GEN_IPADD) host = env::HostOfAddressBytes(tls::ViewOf(name->d.iPAddress));
    if (!host.empty()) certificate->hosts.push_back(std::move(host));
    if (name->type == GEN_URI) certificate->uris.emplace_back(tls::ViewOf(name->d.uniformResourceIdentifier));
  }
}

StatusOr<std::vector<Certificate>> DecodeCertificates(const std::vector<std::string>& ders) {
  std::vector<Certificate> certificates;
  for (const std::string& der : ders) {
    DOHLE_ASSIGN_OR_RETURN(certificates.emplace_back(), DecodeCertificate(der));
  }
  return certificates;
}

std::string EncodePem(std::string_view label, std::string_view der) {
  constexpr size_t kLineLength = 64;
  const std::string base64 = absl::Base64Escape(std::string(der));
  std::string text = fmt::format("-----BEGIN {}-----\n", label);
  for (size_t at = 0; at < base64.size(); at += kLineLength) text.append(base64, at, kLineLength) += '\n';
  return text + fmt::format("-----END {}-----\n", label);
}

Status RequirePem(std::string_view text) {
  if (text.find("-----BEGIN ") != std::string_view::npos) return OkStatus();
  return absl::InvalidArgumentError(text.empty() ? "it is missing or empty" : "it is not in the PEM format");
}

void FreeCertificateStack(STACK_OF(X509) * certificates) { sk_X509_pop_free(certificates, X509_free); }

}  // namespace

StatusOr<Certificate> DecodeCertificate(const std::string& der) {
  DOHLE_ASSIGN_OR_RETURN(const tls::CertificateInfo info, tls::DescribeCertificate(der));
  const tls::OwnedCertificate native(tls::FromDer(d2i_X509, der));
  DOHLE_ASSIGN_OR_RETURN(std::string issuer, tls::JavaDistinguishedName(tls::ToDer(
                                                 i2d_X509_NAME, X509_get_issuer_name(native.get()))));
  Certificate certificate{.der = der,
                          .fingerprint = tls::Fingerprint(der),
                          .subject = info.subject,
                          .issuer = std::move(issuer),
                          .not_before_ms = info.not_before_ms,
                          .not_after_ms = info.not_after_ms,
                          .is_authority = X509_check_ca(native.get()) == 1};
  ReadAlternativeNames(native.get(), &certificate);
  ERR_clear_error();
  return certificate;
}

std::string EncodeKey(const EVP_PKEY* key) {
  const tls::Owned<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> info(EVP_PKEY2PKCS8(key));
  return info == nullptr ? "" : EncodePem("PRIVATE KEY", tls::ToDer(i2d_PKCS8_PRIV_KEY_INFO, info.get()));
}

tls::OwnedKey DecodeKey(const Identity& identity) {
  const StatusOr<tls::Identity> parsed = tls::ParseKeyStore(identity.key_pem + ToPem(identity.chain), {});
  tls::OwnedKey key(parsed.ok() ? tls::FromDer(d2i_AutoPrivateKey, parsed->private_key) : nullptr);
  ERR_clear_error();
  return key;
}

StatusOr<std::vector<Certificate>> ParseCertificates(std::string_view pem) {
  DOHLE_RETURN_IF_ERROR(RequirePem(pem));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<std::string> ders, tls::ParseTrustStore(pem, std::nullopt));
  return DecodeCertificates(ders);
}

StatusOr<Identity> ParseIdentity(std::string_view certificates_pem, std::string_view key_pem) {
  DOHLE_RETURN_IF_ERROR(RequirePem(certificates_pem));
  DOHLE_ASSIGN_OR_RETURN(const tls::Identity parsed,
                         tls::ParseKeyStore(fmt::format("{}\n{}", certificates_pem, key_pem), {}));
  Identity identity;
  DOHLE_ASSIGN_OR_RETURN(identity.chain, DecodeCertificates(parsed.chain));
  const tls::OwnedKey key(tls::FromDer(d2i_AutoPrivateKey, parsed.private_key));
  const tls::OwnedCertificate first(tls::FromDer(d2i_X509, parsed.chain.front()));
  if (key != nullptr && X509_check_private_key(first.get(), key.get()) == 1)
    identity.key_pem = EncodeKey(key.get());
  ERR_clear_error();
  if (key == nullptr) return absl::InvalidArgumentError("the private key is damaged");
  if (identity.key_pem.empty())
    return absl::InvalidArgumentError("the private key does not belong to the first certificate");
  return identity;
}

std::string ToPem(std::span<const Certificate> certificates) {
  std::string text;
  for (const Certificate& certificate : certificates) text += EncodePem("CERTIFICATE", certificate.der);
  return text;
}

StatusOr<std::string> ToPkcs12(const Identity& identity, const std::string& alias,
                               const std::string& password) {
  constexpr int kIterations = 16;
  const tls::OwnedKey key = DecodeKey(identity);
  const tls::OwnedCertificate first(tls::FromDer(d2i_X509, identity.certificate().der));
  const tls::Owned<STACK_OF(X509), FreeCertificateStack> issuers(sk_X509_new_null());
  for (size_t i = 1; i < identity.chain.size(); ++i)
    sk_X509_push(issuers.get(), tls::FromDer(d2i_X509, identity.chain[i].der));
  const tls::Owned<PKCS12, PKCS12_free> store(
      key == nullptr ? nullptr
                     : PKCS12_create(password.c_str(), alias.c_str(), key.get(), first.get(), issuers.get(),
                                     NID_aes_256_cbc, NID_aes_256_cbc, kIterations, kIterations, 0));
  if (store == nullptr) return InvalidArgumentError("cannot create a key store: {}", tls::TakeOpenSslError());
  return tls::ToDer(i2d_PKCS12, store.get());
}

bool IsIssuedBy(const Certificate& certificate, const Certificate& authority) {
  if (certificate.issuer != authority.subject) return false;
  const tls::OwnedCertificate child(tls::FromDer(d2i_X509, certificate.der));
  const tls::OwnedCertificate parent(tls::FromDer(d2i_X509, authority.der));
  const bool issued = child != nullptr && parent != nullptr &&
                      X509_check_issued(parent.get(), child.get()) == X509_V_OK &&
                      X509_verify(child.get(), X509_get0_pubkey(parent.get())) == 1;
  ERR_clear_error();
  return issued;
}

std::string CanonicalHost(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (host.ends_with('.')) host.remove_suffix(1);
  if (host.empty() || host.size() > kMaxHostBytes) return "";
  const std::string lower = absl::AsciiStrToLower(std::string(host));
  if (env::IsPlainAddress(lower)) return env::HostOfAddressBytes(env::AddressBytes(lower));
  const std::vector<std::string> labels = absl::StrSplit(lower.substr(lower.starts_with("*.") ? 2 : 0), '.');
  // Java rejects a whole certificate if one of its names has other characters.
  const bool valid = std::ranges::all_of(labels, [](const std::string& label) {
    return !label.empty() && label.size() <= kMaxHostLabelBytes && label.front() != '-' &&
           label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  });
  return valid ? lower : "";
}

bool NamesHost(const Certificate& certificate, std::string_view host) {
  const size_t dot = host.find('.');
  return std::ranges::any_of(certificate.hosts, [&](std::string_view name) {
    return name == host ||
           (name.starts_with("*.") && dot != std::string_view::npos && name.substr(1) == host.substr(dot));
  });
}

}  // namespace dohle::pki
