// Validates the certificate of a peer with the rules of Java's PKIX trust manager, so that a trust store admits
// the same peers as in Apache Kafka. These rules differ from OpenSSL's as follows:
//  - Every certificate with the issuer's name is tried, and the signature decides which one is the issuer.
//  - A trusted certificate contributes only its name and its key (RFC 5280, section 6.1.1). Its validity
//    period and its constraints are ignored.
//  - Only the peer's own extended key usage counts, and anyExtendedKeyUsage allows every purpose.
//  - RSA keys with 1,024 bits and signatures with SHA-1 are accepted.
//
// tests/interop/test_java_validation.py compares the verdicts with Java's. The functions are thread-safe.
#pragma once

#include "lib/tls/openssl.h"

namespace dohle::tls {

// The minimum strengths of a certificate's key and signature, in OpenSSL's bits of security.
inline constexpr int kMinKeySecurityBits = 80;
inline constexpr int kMinSignatureSecurityBits = 63;

// The callback for SSL_CTX_set_cert_verify_callback(). Returns 1 if the peer is trusted and has the expected
// host name. Otherwise it stores the reason in `request` and returns 0.
int ValidatePeer(X509_STORE_CTX* request, void* unused);

}  // namespace dohle::tls
