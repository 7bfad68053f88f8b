// Converts between the plain values of certificate.h and OpenSSL's objects. Only the sources in this directory
// may include this header. The functions are thread-safe.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/tls/openssl.h"
#include "operator/pki/certificate.h"

namespace dohle::pki {

// Returns kInvalidArgument if `der` is not a certificate.
StatusOr<Certificate> DecodeCertificate(const std::string& der);

// Returns the value for Identity::key_pem, or "" if the key cannot be encoded.
std::string EncodeKey(const EVP_PKEY* key);
// Returns the private key of `identity`, or null if it is damaged.
tls::OwnedKey DecodeKey(const Identity& identity);

}  // namespace dohle::pki
