// Creates certificate authorities and issues certificates (RFC 5280). All new keys are ECDSA keys on the curve
// P-256, which are fast to create and make handshakes cheap.
//
// The functions are thread-safe and take about a millisecond. Keys and serial numbers come from OpenSSL's
// random number generator. Errors are kInvalidArgument, and never contain key material.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "operator/pki/certificate.h"

namespace dohle::pki {

// A new certificate is valid from this long before its creation, because the clocks of its users may be slow.
inline constexpr int64_t kBackdateMs = 3'600'000;
// X.509 limits each part of a Subject to this length.
inline constexpr size_t kMaxNamePartBytes = 64;

// A distinguished name. Kafka prints it as "CN=common_name,OU=units[0],OU=units[1],O=organization".
struct Subject {
  std::string common_name;
  std::vector<std::string> units = {};
  std::string organization = {};  // It is omitted if it is empty.
};

// The sides of a TLS connection on which a certificate is accepted.
enum class Usage { kClient, kServer, kClientAndServer };

struct CertificateRequest {
  Subject subject;
  Usage usage = Usage::kClient;
  std::vector<std::string> hosts = {};  // Results of CanonicalHost(), none of which may be empty.
  int64_t now_ms = 0;                   // The time since the Unix epoch.
  int64_t validity_ms = 0;              // The lifetime from `now_ms`. It is rounded down to whole seconds.
  std::vector<std::string> uris = {};   // Further alternative names, such as "urn:example:1".
};

// Returns a new key with a self-signed certificate that can sign certificates, but no further authorities.
StatusOr<Identity> CreateAuthority(const Subject& subject, int64_t now_ms, int64_t validity_ms);

// Returns a new key with a certificate that `authority` has signed. The certificate expires no later than the
// authority, and the chain includes the authority's chain without its root. Fails if the authority has expired.
StatusOr<Identity> Issue(const Identity& authority, const CertificateRequest& request);

// Returns an error unless TLS peers would accept the certificates that `authority` issues at `now_ms`. It
// performs a handshake, which takes several milliseconds.
Status CheckAuthority(const Identity& authority, int64_t now_ms);

// Returns the time at which `percent` of the lifetime of a certificate from this file has passed. The
// backdated part does not count.
int64_t RenewalTimeMs(const Certificate& certificate, int32_t percent);

// Returns true if `certificate`, which `authority` has issued, should be replaced at `now_ms` by one that is
// valid for `validity_ms`. That is the case if its renewal time has come and a new one would expire later, if
// it is not valid yet, or if it would last much longer than a new one.
bool IsDueForRenewal(const Certificate& certificate, const Certificate& authority, int64_t validity_ms,
                     int32_t percent, int64_t now_ms);

}  // namespace dohle::pki
