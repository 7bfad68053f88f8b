// Reads key stores and trust stores in the formats PEM, PKCS12 and JKS. The format is recognized from the
// content, because Java also reads a PKCS12 file under the type JKS and the reverse.
//
// Deriving a key from a password takes milliseconds, so do not call these functions on an event loop. They
// are thread-safe. Their errors are kInvalidArgument, and never contain a password or key material.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::tls {

// A private key with its certificate chain. All values are DER-encoded.
struct Identity {
  std::string private_key;
  std::vector<std::string> chain;  // The certificate of the key comes first, followed by its issuers.

  bool operator==(const Identity&) const = default;
};

struct StorePasswords {
  // The password of the store. Without it, the integrity of the store is not checked.
  std::optional<std::string> store;
  // The password of the private key. It defaults to the password of the store.
  std::optional<std::string> key;

  std::string ForKey() const { return key.value_or(store.value_or("")); }
  bool operator==(const StorePasswords&) const = default;
};

// The content of a store, as the parser of one format returns it.
struct StoreEntries {
  Identity identity;                 // The first key of the store. Either field may be empty.
  std::vector<std::string> trusted;  // The certificates that count if the store is used as a trust store.
};

// Tells the parser of a format whether it must decrypt the private key.
enum class StoreUse { kKeyStore, kTrustStore };

// Returns the first private key in `content`, with its chain. PEM text with more than one key is an error.
StatusOr<Identity> ParseKeyStore(std::string_view content, const StorePasswords& passwords);

// Returns the DER-encoded trusted certificates in `content`. There is at least one.
StatusOr<std::vector<std::string>> ParseTrustStore(std::string_view content,
                                                   const std::optional<std::string>& password);

struct CertificateInfo {
  std::string subject;                         // The name in Java's form, such as "CN=broker,O=Example".
  std::vector<std::string> alternative_names;  // The entries have forms such as "DNS:broker.example".
  int64_t not_before_ms = 0;                   // Both times are milliseconds since the Unix epoch.
  int64_t not_after_ms = 0;
};

// Describes a DER-encoded certificate.
StatusOr<CertificateInfo> DescribeCertificate(std::string_view der);

// Returns the SHA-256 digest of `der` in lower-case hexadecimal.
std::string Fingerprint(std::string_view der);

}  // namespace dohle::tls
