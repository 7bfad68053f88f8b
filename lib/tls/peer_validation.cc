#include "lib/tls/peer_validation.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <vector>

namespace dohle::tls {
namespace {

// The functions in this namespace that return an int return X509_V_OK or one of OpenSSL's verification errors.

// The peer chooses the intermediate certificates, so the number of signature checks needs a limit.
constexpr int kMaxIntermediatesTried = 12;

constexpr int kSupportedCriticalExtensions[] = {
    NID_basic_constraints, NID_certificate_policies, NID_ext_key_usage,      NID_inhibit_any_policy,
    NID_key_usage,         NID_name_constraints,     NID_policy_constraints, NID_policy_mappings,
    NID_subject_alt_name};

// A path begins with the peer's certificate, and each certificate is followed by its issuer.
using CertificatePath = std::vector<X509*>;

std::vector<OwnedCertificate> TrustedWithSubject(X509_STORE_CTX* request, const X509_NAME* subject) {
  STACK_OF(X509)* found = X509_STORE_CTX_get1_certs(request, subject);
  std::vector<OwnedCertificate> trusted;
  for (int i = 0; i < sk_X509_num(found); ++i) trusted.emplace_back(sk_X509_value(found, i));
  sk_X509_free(found);
  return trusted;
}

bool NamesIssuer(const X509* certificate, const X509* issuer) {
  return X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) == 0;
}

bool HasSignatureOf(X509* certificate, const X509* issuer) {
  EVP_PKEY* key = X509_get0_pubkey(issuer);
  return key != nullptr && X509_verify(certificate, key) == 1;
}

bool HasStrongKey(const X509* certificate) {
  const EVP_PKEY* key = X509_get0_pubkey(certificate);
  return key != nullptr && EVP_PKEY_get_security_bits(key) >= kMinKeySecurityBits &&
         EVP_PKEY_get_bits(key) >= (EVP_PKEY_is_a(key, "RSA") == 1 ? 1024 : 224);
}

bool MaySignCertificates(X509* certificate) {
  return (X509_get_extension_flags(certificate) & EXFLAG_CA) != 0 &&
         (X509_get_key_usage(certificate) & KU_KEY_CERT_SIGN) != 0;
}

// Checks the rules that do not depend on the position of `certificate` in the path.
int CheckSingleCertificate(X509* certificate, time_t now) {
  if ((X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0) return X509_V_ERR_INVALID_EXTENSION;
  if (X509_cmp_time(X509_get0_notBefore(certificate), &now) >= 0) return X509_V_ERR_CERT_NOT_YET_VALID;
  if (X509_cmp_time(X509_get0_notAfter(certificate), &now) <= 0) return X509_V_ERR_CERT_HAS_EXPIRED;
  int bits = 0;
  if (X509_get_signature_info(certificate, nullptr, nullptr, &bits, nullptr) != 1 ||
      bits < kMinSignatureSecurityBits)
    return X509_V_ERR_CA_MD_TOO_WEAK;
  for (int i = 0; i < X509_get_ext_count(certificate); ++i) {
    X509_EXTENSION* extension = X509_get_ext(certificate, i);
    if (X509_EXTENSION_get_critical(extension) == 1 &&
        std::ranges::count(kSupportedCriticalExtensions, OBJ_obj2nid(X509_EXTENSION_get_object(extension))) ==
            0)
      return X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
  }
  return X509_V_OK;
}

// Checks that the intermediate authority `path[position]` was allowed to issue the certificates before it.
int CheckIntermediate(const CertificatePath& path, size_t position) {
  X509* authority = path[position];
  if (!MaySignCertificates(authority)) return X509_V_ERR_INVALID_CA;
  const Owned<NAME_CONSTRAINTS, NAME_CONSTRAINTS_free> names(
      static_cast<NAME_CONSTRAINTS*>(X509_get_ext_d2i(authority, NID_name_constraints, nullptr, nullptr)));
  long authorities = 0;
  for (size_t i = 0; i < position; ++i) {
    if (i > 0 && NamesIssuer(path[i], path[i])) continue;  // Such a certificate only replaces a key.
    if (i > 0) ++authorities;
    const int error = names == nullptr ? X509_V_OK : NAME_CONSTRAINTS_check(path[i], names.get());
    if (error != X509_V_OK) return error;
  }
  const long limit = X509_get_pathlen(authority);
  if (limit >= 0 && authorities > limit) return X509_V_ERR_PATH_LENGTH_EXCEEDED;
  if (names == nullptr) return X509_V_OK;
  // The common name serves as the host name of a certificate that has no DNS name.
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> alternatives(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(path.front(), NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(alternatives.get()); ++i) {
    if (sk_GENERAL_NAME_value(alternatives.get(), i)->type == GEN_DNS) return X509_V_OK;
  }
  return NAME_CONSTRAINTS_check_CN(path.front(), names.get());
}

int CheckCertificatePolicies(const CertificatePath& path) {
  STACK_OF(X509)* chain = sk_X509_new_null();
  for (X509* certificate : path) sk_X509_push(chain, certificate);
  STACK_OF(ASN1_OBJECT)* acceptable = sk_ASN1_OBJECT_new_null();
  sk_ASN1_OBJECT_push(acceptable, OBJ_nid2obj(NID_any_policy));
  X509_POLICY_TREE* tree = nullptr;
  int is_explicit = 0;
  const int result = X509_policy_check(&tree, &is_explicit, chain, acceptable, 0);
  X509_policy_tree_free(tree);
  sk_ASN1_OBJECT_free(acceptable);
  sk_X509_free(chain);
  return result == X509_PCY_TREE_VALID ? X509_V_OK : X509_V_ERR_NO_EXPLICIT_POLICY;
}

// `path` must end with a trusted certificate, and its signatures must have been verified.
int CheckCompletePath(const CertificatePath& path, time_t now) {
  // A trusted certificate of a single client must not be able to issue certificates for other names.
  if (X509_get_version(path.back()) == X509_VERSION_3 && !MaySignCertificates(path.back()))
    return X509_V_ERR_INVALID_CA;
  if (!std::all_of(path.begin() + 1, path.end(), HasStrongKey)) return X509_V_ERR_CA_KEY_TOO_SMALL;
  for (size_t i = 0; i + 1 < path.size(); ++i) {
    int error = CheckSingleCertificate(path[i], now);
    if (error == X509_V_OK && i > 0) error = CheckIntermediate(path, i);
    if (error != X509_V_OK) return error;
  }
  return CheckCertificatePolicies(path);
}

// Searches depth-first for a valid path from the peer's certificate to a trusted one.
class PathSearch {
 public:
  explicit PathSearch(X509_STORE_CTX* request) : request_(request) {}

  int Run(X509* peer) {
    if (NamesIssuer(peer, peer)) error_ = X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
    return Extend({}, peer) ? X509_V_OK : error_;
  }

 private:
  // Returns whether a valid path begins with `path` and `last`.
  bool Extend(CertificatePath path, X509* last) {
    path.push_back(last);
    for (const OwnedCertificate& trusted : TrustedWithSubject(request_, X509_get_issuer_name(last))) {
      if (!HasSignatureOf(last, trusted.get())) continue;
      path.push_back(trusted.get());
      error_ = CheckCompletePath(path, X509_VERIFY_PARAM_get_time(X509_STORE_CTX_get0_param(request_)));
      if (error_ == X509_V_OK) return true;
      path.pop_back();
    }
    const STACK_OF(X509)* presented = X509_STORE_CTX_get0_untrusted(request_);
    for (int i = 0; i < sk_X509_num(presented); ++i) {
      X509* issuer = sk_X509_value(presented, i);
      if (!NamesIssuer(last, issuer) || std::ranges::count(path, issuer) > 0) continue;
      if (++tried_ > kMaxIntermediatesTried) return false;
      if (HasSignatureOf(last, issuer) && Extend(path, issuer)) return true;
    }
    return false;
  }

  X509_STORE_CTX* const request_;
  int tried_ = 0;
  int error_ = X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
};

// OpenSSL reports all usages for a certificate that lacks the respective extension.
bool FitsRoleOfPeer(X509* peer, const SSL* ssl) {
  const bool is_client = SSL_is_server(ssl) == 1;
  const SSL_CIPHER* cipher = SSL_get_pending_cipher(ssl);
  const bool decrypts = !is_client && cipher != nullptr && SSL_CIPHER_get_kx_nid(cipher) == NID_kx_rsa;
  const uint32_t usage = decrypts ? KU_KEY_ENCIPHERMENT : KU_DIGITAL_SIGNATURE;
  const uint32_t purposes = XKU_ANYEKU | (is_client ? XKU_SSL_CLIENT : XKU_SSL_SERVER | XKU_SGC);
  const Owned<ASN1_BIT_STRING, ASN1_BIT_STRING_free> netscape_type(
      static_cast<ASN1_BIT_STRING*>(X509_get_ext_d2i(peer, NID_netscape_cert_type, nullptr, nullptr)));
  return (X509_get_key_usage(peer) & usage) != 0 && (X509_get_extended_key_usage(peer) & purposes) != 0 &&
         (netscape_type == nullptr || ASN1_BIT_STRING_get_bit(netscape_type.get(), is_client ? 0 : 1) == 1);
}

int CheckPeerTrust(X509_STORE_CTX* request, X509* peer) {
  if (!HasStrongKey(peer)) return X509_V_ERR_EE_KEY_TOO_SMALL;
  for (const OwnedCertificate& trusted : TrustedWithSubject(request, X509_get_subject_name(peer))) {
    if (EVP_PKEY_eq(X509_get0_pubkey(trusted.get()), X509_get0_pubkey(peer)) == 1) return X509_V_OK;
  }
  if (const int error = PathSearch(request).Run(peer); error != X509_V_OK) return error;
  const auto* ssl =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(request, SSL_get_ex_data_X509_STORE_CTX_idx()));
  return FitsRoleOfPeer(peer, ssl) ? X509_V_OK : X509_V_ERR_INVALID_PURPOSE;
}

int CheckPeerHost(X509_VERIFY_PARAM* expected, X509* peer) {
  const char* host = X509_VERIFY_PARAM_get0_host(expected, 0);
  if (host != nullptr && X509_check_host(peer, host, 0, 0, nullptr) != 1) return X509_V_ERR_HOSTNAME_MISMATCH;
  char* address = X509_VERIFY_PARAM_get1_ip_asc(expected);
  const bool matches = address == nullptr || X509_check_ip_asc(peer, address, 0) == 1;
  OPENSSL_free(address);
  return matches ? X509_V_OK : X509_V_ERR_IP_ADDRESS_MISMATCH;
}

}  // namespace

int ValidatePeer(X509_STORE_CTX* request, void* /*unused*/) {
  X509* peer = X509_STORE_CTX_get0_cert(request);
  int error = CheckPeerTrust(request, peer);
  if (error == X509_V_OK) error = CheckPeerHost(X509_STORE_CTX_get0_param(request), peer);
  ERR_clear_error();  // The errors of rejected candidates would fail the handshake.
  X509_STORE_CTX_set_error(request, error);
  return error == X509_V_OK ? 1 : 0;
}

}  // namespace dohle::tls
