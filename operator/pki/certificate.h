// X.509 certificates and private keys as plain values, and their PEM form (RFC 5280, RFC 7468).
//
// The functions are thread-safe and take up to a millisecond for each certificate or key. Their errors are
// kInvalidArgument, and never contain key material.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::pki {

struct Certificate {
  std::string der;
  std::string fingerprint;  // The SHA-256 digest of `der` in lower-case hexadecimal.
  // Both names have the form that Kafka uses for principals, such as "CN=alice".
  std::string subject, issuer;
  std::vector<std::string> hosts;  // The DNS names and IP addresses in canonical form (see CanonicalHost()).
  std::vector<std::string> uris;   // The URIs among the alternative names.
  int64_t not_before_ms = 0;       // Both times are milliseconds since the Unix epoch.
  int64_t not_after_ms = 0;
  bool is_authority = false;  // True if the certificate may sign other certificates.

  bool ValidAt(int64_t now_ms) const { return not_before_ms <= now_ms && now_ms < not_after_ms; }
  bool operator==(const Certificate& other) const { return der == other.der; }
};

// A private key with the certificate that belongs to it.
struct Identity {
  std::string key_pem;             // The unencrypted key in the PKCS #8 format, which Java requires.
  std::vector<Certificate> chain;  // The certificate of the key, followed by its issuers. It is not empty.

  const Certificate& certificate() const { return chain.front(); }
  bool operator==(const Identity&) const = default;
};

// Returns the certificates in `pem`, of which there must be at least one. Keys in the text are ignored.
StatusOr<std::vector<Certificate>> ParseCertificates(std::string_view pem);
// Parses a chain and its unencrypted key, and checks that the key belongs to the first certificate. If one
// text holds both, pass it as `certificates_pem` and leave `key_pem` empty.
StatusOr<Identity> ParseIdentity(std::string_view certificates_pem, std::string_view key_pem);

std::string ToPem(std::span<const Certificate> certificates);
// Returns a PKCS #12 key store with the key and the chain under the name `alias`. Each call uses a new salt.
// `password` must be long and random, because the key derivation is kept cheap.
StatusOr<std::string> ToPkcs12(const Identity& identity, const std::string& alias,
                               const std::string& password);

// Returns true if `authority` is the issuer of `certificate` and has signed it. Times are not checked.
bool IsIssuedBy(const Certificate& certificate, const Certificate& authority);

// Returns `host` as a certificate names it: a DNS name in lower case, which may start with "*.", or an IP
// address as Java prints it, without brackets. Returns "" if `host` is neither.
std::string CanonicalHost(std::string_view host);
// Returns true if a client that dials the canonical `host` accepts the names in `certificate` (RFC 6125).
bool NamesHost(const Certificate& certificate, std::string_view host);

}  // namespace dohle::pki
