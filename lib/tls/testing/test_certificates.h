// Creates certificates for tests. They are valid around the wall time of a simulation.
#pragma once

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/escaping.h"
#include "lib/base/check.h"
#include "lib/tls/context.h"
#include "lib/tls/openssl.h"

namespace dohle::tls {

inline constexpr int64_t kTestNowMs = 1'700'000'000'000;  // A simulation starts at this time.
inline constexpr int64_t kDayMs = 86'400'000;

struct CertificateSpec {
  std::string common_name;
  std::string alternative_names = "DNS:server";
  int64_t not_before_ms = kTestNowMs - kDayMs;
  int64_t not_after_ms = kTestNowMs + 90 * kDayMs;
  bool authority = false;
};

// Returns a new key with a certificate that `issuer` has signed. Without an issuer, it is self-signed.
inline Identity Issue(const CertificateSpec& spec, const Identity* issuer) {
  const OwnedKey key(EVP_EC_gen("P-256"));
  const OwnedCertificate certificate(X509_new());
  X509* const it = certificate.get();
  X509_set_version(it, X509_VERSION_3);
  ASN1_INTEGER_set(X509_get_serialNumber(it), 1);
  ASN1_TIME_set(X509_getm_notBefore(it), spec.not_before_ms / 1000);
  ASN1_TIME_set(X509_getm_notAfter(it), spec.not_after_ms / 1000);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(it), "CN", MBSTRING_UTF8, Unsigned(spec.common_name), -1,
                             -1, 0);
  X509_set_pubkey(it, key.get());
  const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
      spec.authority
          ? X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints, "critical,CA:TRUE")
          : X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name, spec.alternative_names.c_str()));
  X509_add_ext(it, extension.get(), -1);
  const OwnedCertificate parent(issuer == nullptr ? nullptr : FromDer(d2i_X509, issuer->chain.front()));
  const OwnedKey signer(issuer == nullptr ? nullptr : FromDer(d2i_AutoPrivateKey, issuer->private_key));
  X509_set_issuer_name(it, X509_get_subject_name(issuer == nullptr ? it : parent.get()));
  DOHLE_CHECK(X509_sign(it, issuer == nullptr ? key.get() : signer.get(), EVP_sha256()) > 0);
  return {ToDer(i2d_PrivateKey, key.get()), {ToDer(i2d_X509, it)}};
}

inline Identity NewAuthority(const std::string& name) {
  return Issue({.common_name = name, .not_after_ms = kTestNowMs + 365 * kDayMs, .authority = true}, nullptr);
}

inline std::string PemBlock(const std::string& label, const std::string& der) {
  return fmt::format("-----BEGIN {0}-----\n{1}\n-----END {0}-----\n", label, absl::Base64Escape(der));
}
inline std::string CertificatePem(const Identity& identity) {
  return PemBlock("CERTIFICATE", identity.chain.front());
}
inline std::string KeyPem(const Identity& identity) {
  return PemBlock("EC PRIVATE KEY", identity.private_key);
}

// Returns the options of a peer that presents `identity`, trusts `authority` and requires client certificates.
inline ContextOptions MutualTls(const Identity& identity, const Identity& authority) {
  return {.identity = identity, .trusted = authority.chain, .client_auth = ClientAuth::kRequired};
}

}  // namespace dohle::tls
