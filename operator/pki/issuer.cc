#include "operator/pki/issuer.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "lib/env/address_bytes.h"
#include "lib/tls/context.h"
#include "lib/tls/openssl.h"
#include "lib/tls/session.h"
#include "operator/pki/encoding.h"

namespace dohle::pki {
namespace {

constexpr int kSerialNumberBits = 127;

Status IssueFailed() {
  return InvalidArgumentError("cannot issue a certificate: {}", tls::TakeOpenSslError());
}

Status SetSubject(X509* certificate, const Subject& subject) {
  // The encoding starts with the part that is printed last.
  std::vector<std::pair<const char*, std::string>> parts;
  if (!subject.organization.empty()) parts.emplace_back("O", subject.organization);
  for (size_t i = subject.units.size(); i > 0; --i) parts.emplace_back("OU", subject.units[i - 1]);
  parts.emplace_back("CN", subject.common_name);
  for (const auto& [field, value] : parts) {
    if (value.empty() || value.size() > kMaxNamePartBytes) {
      return InvalidArgumentError(
          "the name \"{}\" does not fit into a certificate, which allows 1 to {} characters", value,
          kMaxNamePartBytes);
    }
    if (X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_UTF8,
                                   tls::Unsigned(value), static_cast<int>(value.size()), -1, 0) != 1) {
      return IssueFailed();
    }
  }
  return OkStatus();
}

// A certificate with a new key, which still lacks its issuer, its extensions and its signature.
struct Draft {
  tls::OwnedKey key;
  tls::OwnedCertificate certificate;
};

StatusOr<Draft> NewDraft(const Subject& subject, int64_t now_ms, int64_t not_after_ms) {
  Draft draft{tls::OwnedKey(EVP_EC_gen("P-256")), tls::OwnedCertificate(X509_new())};
  X509* const it = draft.certificate.get();
  const tls::Owned<BIGNUM, BN_free> serial(BN_new());
  const bool ok = draft.key != nullptr && X509_set_version(it, X509_VERSION_3) == 1 &&
                  BN_rand(serial.get(), kSerialNumberBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
                  BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(it)) != nullptr &&
                  ASN1_TIME_set(X509_getm_notBefore(it), (now_ms - kBackdateMs) / 1000) != nullptr &&
                  ASN1_TIME_set(X509_getm_notAfter(it), not_after_ms / 1000) != nullptr &&
                  X509_set_pubkey(it, draft.key.get()) == 1;
  if (!ok) return IssueFailed();
  DOHLE_RETURN_IF_ERROR(SetSubject(it, subject));
  return draft;
}

// `value` has the syntax of x509v3_config(5), so it must never contain outside input.
bool AddExtension(X509* certificate, X509* issuer, int nid, const char* value) {
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const tls::Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
}

void AddName(GENERAL_NAMES* names, int type, const std::string& bytes) {
  ASN1_STRING* value = ASN1_STRING_type_new(type == GEN_IPADD ? V_ASN1_OCTET_STRING : V_ASN1_IA5STRING);
  ASN1_STRING_set(value, bytes.data(), static_cast<int>(bytes.size()));
  GENERAL_NAME* name = GENERAL_NAME_new();
  GENERAL_NAME_set0_value(name, type, value);
  sk_GENERAL_NAME_push(names, name);
}

bool AddAlternativeNames(X509* certificate, const CertificateRequest& request) {
  if (request.hosts.empty() && request.uris.empty()) return true;
  const tls::Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(GENERAL_NAMES_new());
  for (const std::string& host : request.hosts) {
    const bool address = env::IsPlainAddress(host);
    AddName(names.get(), address ? GEN_IPADD : GEN_DNS, address ? env::AddressBytes(host) : host);
  }
  for (const std::string& uri : request.uris) AddName(names.get(), GEN_URI, uri);
  return X509_add1_ext_i2d(certificate, NID_subject_alt_name, names.get(), 0, X509V3_ADD_DEFAULT) == 1;
}

StatusOr<Identity> Sign(const Draft& draft, X509* issuer, EVP_PKEY* issuer_key) {
  X509* const it = draft.certificate.get();
  // An Edwards curve key determines its own digest.
  const bool own_digest =
      EVP_PKEY_is_a(issuer_key, "ED25519") == 1 || EVP_PKEY_is_a(issuer_key, "ED448") == 1;
  const bool ok = X509_set_issuer_name(it, X509_get_subject_name(issuer)) == 1 &&
                  AddExtension(it, issuer, NID_subject_key_identifier, "hash") &&
                  (issuer == it || X509_get0_subject_key_id(issuer) == nullptr ||
                   AddExtension(it, issuer, NID_authority_key_identifier, "keyid")) &&
                  X509_sign(it, issuer_key, own_digest ? nullptr : EVP_sha256()) > 0;
  if (!ok) return IssueFailed();
  Identity identity{EncodeKey(draft.key.get()), {}};
  if (identity.key_pem.empty()) return IssueFailed();
  DOHLE_ASSIGN_OR_RETURN(identity.chain.emplace_back(), DecodeCertificate(tls::ToDer(i2d_X509, it)));
  return identity;
}

const char* ExtendedKeyUsage(Usage usage) {
  if (usage == Usage::kClientAndServer) return "serverAuth,clientAuth";
  return usage == Usage::kServer ? "serverAuth" : "clientAuth";
}

}  // namespace

StatusOr<Identity> CreateAuthority(const Subject& subject, int64_t now_ms, int64_t validity_ms) {
  DOHLE_ASSIGN_OR_RETURN(const Draft draft, NewDraft(subject, now_ms, now_ms + validity_ms));
  X509* const it = draft.certificate.get();
  if (!AddExtension(it, it, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
      !AddExtension(it, it, NID_key_usage, "critical,keyCertSign,cRLSign")) {
    return IssueFailed();
  }
  return Sign(draft, it, draft.key.get());
}

StatusOr<Identity> Issue(const Identity& authority, const CertificateRequest& request) {
  const Certificate& parent = authority.certificate();
  if (request.now_ms >= parent.not_after_ms)
    return InvalidArgumentError("the authority {} has expired", parent.subject);
  const tls::OwnedKey issuer_key = DecodeKey(authority);
  const tls::OwnedCertificate issuer(tls::FromDer(d2i_X509, parent.der));
  if (issuer_key == nullptr || issuer == nullptr) return IssueFailed();
  const int64_t not_after_ms = std::min(request.now_ms + request.validity_ms, parent.not_after_ms);
  DOHLE_ASSIGN_OR_RETURN(const Draft draft, NewDraft(request.subject, request.now_ms, not_after_ms));
  X509* const it = draft.certificate.get();
  if (!AddExtension(it, issuer.get(), NID_basic_constraints, "critical,CA:FALSE") ||
      !AddExtension(it, issuer.get(), NID_key_usage, "critical,digitalSignature") ||
      !AddExtension(it, issuer.get(), NID_ext_key_usage, ExtendedKeyUsage(request.usage)) ||
      !AddAlternativeNames(it, request)) {
    return IssueFailed();
  }
  DOHLE_ASSIGN_OR_RETURN(Identity identity, Sign(draft, issuer.get(), issuer_key.get()));
  for (const Certificate& link : authority.chain) {
    if (link.subject == link.issuer) break;
    identity.chain.push_back(link);
  }
  return identity;
}

Status CheckAuthority(const Identity& authority, int64_t now_ms) {
  if (!authority.certificate().is_authority)
    return absl::InvalidArgumentError("the certificate is not that of an authority (CA:TRUE)");
  const CertificateRequest request{
      .subject = {"probe"}, .usage = Usage::kClientAndServer, .now_ms = now_ms, .validity_ms = kBackdateMs};
  DOHLE_ASSIGN_OR_RETURN(const Identity probe, Issue(authority, request));
  tls::ContextOptions options{.trusted = {authority.certificate().der},
                              .client_auth = tls::ClientAuth::kRequired,
                              .verify_host_name = false};
  DOHLE_ASSIGN_OR_RETURN(options.identity, tls::ParseKeyStore(probe.key_pem + ToPem(probe.chain), {}));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<const tls::Context> context, tls::Context::Create(options));
  const Status accepted = tls::Session::TryHandshake(*context, *context, now_ms);
  if (accepted.ok()) return accepted;
  return InvalidArgumentError("TLS would reject the certificates that it signs: {}", Message(accepted));
}

int64_t RenewalTimeMs(const Certificate& certificate, int32_t percent) {
  const int64_t start_ms = std::min(certificate.not_before_ms + kBackdateMs, certificate.not_after_ms);
  return start_ms + (certificate.not_after_ms - start_ms) * percent / 100;
}

bool IsDueForRenewal(const Certificate& certificate, const Certificate& authority, int64_t validity_ms,
                     int32_t percent, int64_t now_ms) {
  if (now_ms < certificate.not_before_ms) return true;
  // The margin tolerates a previous operator whose clock was ahead.
  if (certificate.not_after_ms > now_ms + validity_ms + kBackdateMs) return true;
  return now_ms >= RenewalTimeMs(certificate, percent) && certificate.not_after_ms < authority.not_after_ms;
}

}  // namespace dohle::pki
