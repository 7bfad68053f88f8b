// Turns the ssl.* settings and the stores of a listener into the objects with which it makes connections, and
// decides whether new ones may replace the current ones (KIP-226, KIP-978).
//
// The functions are thread-safe. They read files or take milliseconds, so call them on I/O threads. Their
// errors are kInvalidArgument, and contain no secrets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/config/ssl_config.h"
#include "lib/env/file_system.h"
#include "lib/tls/context.h"
#include "lib/tls/principal_mapper.h"

namespace dohle::server {

// Describes how a node uses the settings of a TLS listener.
struct TlsUse {
  std::string listener;
  kafka::SecurityProtocol protocol = kafka::SecurityProtocol::kSsl;
  bool accepts = false;   // The node listens on this listener.
  bool connects = false;  // The node connects to this listener of other nodes.
  bool kernel_offload = false;
};

// Everything from which credentials are made. If two sources are equal, so are their credentials.
struct CredentialSource {
  SslConfig config;
  // The content of each store, or the error from reading it. It is empty if the store is not configured.
  StatusOr<std::string> key_store;
  StatusOr<std::string> trust_store;

  bool operator==(const CredentialSource&) const = default;
};

struct Credentials {
  CredentialSource source;
  std::shared_ptr<const tls::Context> context;
  tls::PrincipalMapper principal_mapper;
  std::optional<tls::CertificateInfo> certificate;  // The node's own certificate, if it has a key store.
  // The earliest expiry among the certificates of each store, in milliseconds since the Unix epoch. It is 0
  // if the store is not configured.
  int64_t key_store_expiry_ms = 0;
  int64_t trust_store_expiry_ms = 0;
  // The results of tls::Fingerprint() for the certificates of each store, in their order.
  std::vector<std::string> key_store_fingerprints, trust_store_fingerprints;
};

// Reads the stores that `config` names. An error is kept in the result, and MakeCredentials() reports it.
CredentialSource ReadCredentialSource(env::FileSystem& file_system, SslConfig config);

// Parses the stores and the principal mapping rules. It does not check whether a certificate has expired.
StatusOr<std::shared_ptr<const Credentials>> MakeCredentials(CredentialSource source, const TlsUse& use);

// Returns an error if the node's certificate has expired or is not valid yet at `now_ms`.
Status CheckValidityPeriod(const Credentials& credentials, int64_t now_ms);

// Returns an error if the node's certificate is not valid at `now_ms`, or if nodes that connect to each other
// with these credentials would reject each other.
Status CheckUsable(const Credentials& credentials, const TlsUse& use, int64_t now_ms);

// Returns an error if replacing `current` with `next` at `now_ms` would probably cut off clients or nodes:
//  - No store may be added or removed.
//  - A new certificate must be valid, and must keep the subject and the alternative names unless the settings
//    allow changes.
//  - If nodes connect to each other with these credentials, the old and the new ones must accept each other.
//    This is not required if the old ones no longer work, for example because they have expired, or if
//    the settings allow changes of the authority.
Status CheckReplacement(const Credentials& current, const Credentials& next, const TlsUse& use,
                        int64_t now_ms);

// Returns the lines of the page /certificates for one listener. Each store has a line with the listener, the
// word "keystore" or "truststore", the comma-separated fingerprints, and the name of the file or "-".
std::string ListCertificates(const Credentials& credentials, const TlsUse& use);

// Formats a time in milliseconds since the Unix epoch for messages.
std::string FormatCertificateTime(int64_t time_ms);

}  // namespace dohle::server
