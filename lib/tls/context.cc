#include "lib/tls/context.h"

#include <openssl/err.h>

#include <string_view>

#include "lib/base/check.h"
#include "lib/tls/openssl.h"
#include "lib/tls/peer_validation.h"
#include "lib/tls/session.h"

namespace dohle::tls {
namespace {

constexpr char kDefaultTls12Ciphers[] = "ECDHE+AESGCM:ECDHE+CHACHA20";
constexpr char kDefaultTls13Ciphers[] =
    "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";
// The images have this file, but not the links in OpenSSL's own directory that lead to it.
constexpr char kSystemCertificates[] = "/etc/ssl/certs/ca-certificates.crt";
// This is also the default limit of Java for a handshake message.
constexpr long kMaxPeerChainBytes = 32 * 1024;
// A longer list of authorities could exceed a client's limit. An empty list lets the client choose freely.
constexpr size_t kMaxAnnouncedAuthorities = 100;

Status OpenSslRejected(std::string_view what) {
  return InvalidArgumentError("{} cannot be used: {}", what, TakeOpenSslError());
}

Status SetVersionsAndCiphers(SSL_CTX* context, const ContextOptions& options) {
  std::string tls12 = options.cipher_suites.empty() ? kDefaultTls12Ciphers : "";
  std::string tls13 = options.cipher_suites.empty() ? kDefaultTls13Ciphers : "";
  for (const std::string& suite : options.cipher_suites) {
    if (suite == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") continue;  // Java lists this signal as a suite.
    const std::string_view name = OPENSSL_cipher_name(suite.c_str());
    if (name == "(NONE)") return InvalidArgumentError("the cipher suite {} is not supported", suite);
    std::string& list = suite.find("_WITH_") == std::string::npos ? tls13 : tls12;
    list.append(list.empty() ? "" : ":").append(name);
  }
  const bool use_tls12 = options.tls12 && !tls12.empty();
  const bool use_tls13 = options.tls13 && !tls13.empty();
  if (!use_tls12 && !use_tls13)
    return InvalidArgumentError("none of the cipher suites belongs to an enabled protocol version");
  SSL_CTX_set_min_proto_version(context, use_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, use_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  if ((use_tls12 && SSL_CTX_set_cipher_list(context, (tls12 + ":!aNULL:!eNULL").c_str()) != 1) ||
      (use_tls13 && SSL_CTX_set_ciphersuites(context, tls13.c_str()) != 1)) {
    return OpenSslRejected("the cipher suites");
  }
  SSL_CTX_set_dh_auto(context, 1);
  return OkStatus();
}

Status SetIdentity(SSL_CTX* context, const Identity& identity) {
  const OwnedKey key(FromDer(d2i_AutoPrivateKey, identity.private_key));
  if (key == nullptr) return OpenSslRejected("the private key");
  ERR_clear_error();  // OpenSSL has tried several formats.
  for (const std::string& der : identity.chain) {
    const OwnedCertificate certificate(FromDer(d2i_X509, der));
    if (certificate == nullptr) return OpenSslRejected("a certificate of the key store");
    if (&der != &identity.chain.front()) {
      if (SSL_CTX_add1_chain_cert(context, certificate.get()) != 1) return OpenSslRejected("the chain");
    } else if (X509_check_private_key(certificate.get(), key.get()) != 1) {
      return InvalidArgumentError("the private key does not belong to the first certificate");
    } else if (SSL_CTX_use_certificate(context, certificate.get()) != 1 ||
               SSL_CTX_use_PrivateKey(context, key.get()) != 1) {
      return OpenSslRejected("the certificate");
    }
  }
  return OkStatus();
}

Status SetTrust(SSL_CTX* context, const ContextOptions& options) {
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  const bool announce = !options.trust_system && options.trusted.size() <= kMaxAnnouncedAuthorities;
  for (const std::string& der : options.trusted) {
    const OwnedCertificate certificate(FromDer(d2i_X509, der));
    if (certificate == nullptr || X509_STORE_add_cert(store, certificate.get()) != 1)
      return OpenSslRejected("a trusted certificate");
    if (announce) SSL_CTX_add_client_CA(context, certificate.get());
  }
  if (options.trust_system) {
    SSL_CTX_set_default_verify_paths(context);
    if (sk_X509_OBJECT_num(X509_STORE_get0_objects(store)) <= static_cast<int>(options.trusted.size()))
      SSL_CTX_load_verify_file(context, kSystemCertificates);
  } else {
    // Public authorities keep OpenSSL's stricter rules, because any party can get a certificate from them.
    SSL_CTX_set_cert_verify_callback(context, &ValidatePeer, nullptr);
  }
  return OkStatus();
}

// Lets the key store hold the certificates that ValidatePeer() accepts. The security level still applies to
// cipher suites, key exchanges and the signatures of a handshake.
void AllowWeakerOwnCertificates(SSL_CTX* context) {
  static const auto kDefaultCheck = SSL_CTX_get_security_callback(context);
  SSL_CTX_set_security_callback(context,
                                [](const SSL* ssl, const SSL_CTX* owner, int operation, int bits,
                                   int algorithm, void* object, void* data) -> int {
                                  if (operation == SSL_SECOP_EE_KEY || operation == SSL_SECOP_CA_KEY)
                                    return bits >= kMinKeySecurityBits;
                                  if (operation == SSL_SECOP_CA_MD) return bits >= kMinSignatureSecurityBits;
                                  return kDefaultCheck(ssl, owner, operation, bits, algorithm, object, data);
                                });
}

}  // namespace

Context::Context(const ContextOptions& options)
    : native_(SSL_CTX_new(TLS_method())),
      client_auth_(options.client_auth),
      verify_host_name_(options.verify_host_name) {
  DOHLE_CHECK(native_ != nullptr);
  SSL_CTX_set_options(native_, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE);
  // Level 2 requires 112 bits of security in a handshake. Not every build of OpenSSL defaults to it.
  if (SSL_CTX_get_security_level(native_) < 2) SSL_CTX_set_security_level(native_, 2);
  AllowWeakerOwnCertificates(native_);
  // An idle connection holds no buffers, and the chain is sent as it is instead of being built each time.
  SSL_CTX_set_mode(native_, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_session_cache_mode(native_, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(native_, 0);
  SSL_CTX_set_max_cert_list(native_, kMaxPeerChainBytes);
  if (options.kernel_offload) Session::RecordSendSecrets(native_);
}

Context::~Context() { SSL_CTX_free(native_); }

StatusOr<std::shared_ptr<const Context>> Context::Create(const ContextOptions& options) {
  const std::shared_ptr<const Context> context(new Context(options));
  Status status = SetVersionsAndCiphers(context->native_, options);
  if (status.ok() && options.identity) status = SetIdentity(context->native_, *options.identity);
  if (status.ok()) status = SetTrust(context->native_, options);
  ERR_clear_error();
  if (!status.ok()) return status;
  return context;
}

}  // namespace dohle::tls
