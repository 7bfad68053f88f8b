// The parsers of the individual store formats. Use them through key_store.h, whose rules for errors and
// threads apply here too.
#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

#include "lib/tls/key_store.h"

namespace dohle::tls {

// Parses PEM text (RFC 7468). Line breaks are optional, because a properties file replaces them with spaces.
// The key may have the format PKCS #8, with or without encryption, or an unencrypted traditional format.
StatusOr<StoreEntries> ParsePem(std::string_view text, const StorePasswords& passwords, StoreUse use);

// Parses a PKCS #12 file (RFC 7292). Loads OpenSSL's legacy provider if the file needs an old cipher.
StatusOr<StoreEntries> ParsePkcs12(std::string_view bytes, const StorePasswords& passwords, StoreUse use);

// Parses Java's proprietary JKS format, versions 1 and 2.
StatusOr<StoreEntries> ParseJks(std::string_view bytes, const StorePasswords& passwords, StoreUse use);

// Decrypts a PKCS #8 key (RFC 5958) and returns its DER encoding.
StatusOr<std::string> DecryptPkcs8(const X509_SIG* encrypted, const std::string& password);

// These functions return the errors that all formats share.
inline Status WrongStorePassword() {
  return absl::InvalidArgumentError("the password of the store is wrong, or the file is damaged");
}
inline Status WrongKeyPassword() {
  return absl::InvalidArgumentError("the private key cannot be decrypted; check ssl.key.password");
}

}  // namespace dohle::tls
