// Reads the ssl.* settings of one listener. A key with the prefix "listener.name.<listener>." overrides the
// key without it (KIP-103).
//
// The functions are pure and may be called on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"
#include "lib/kafka/security_protocol.h"

namespace dohle::server {

// A key store or a trust store. At most one of `location` and `pem` is not empty.
struct StoreConfig {
  std::string location;
  std::string pem;  // The content, if the configuration itself holds it (KIP-651).
  std::optional<std::string> password;
  std::optional<std::string> key_password;

  bool configured() const { return !location.empty() || !pem.empty(); }
  bool operator==(const StoreConfig&) const = default;
};

// Each field is named after its configuration key.
struct SslConfig {
  StoreConfig key_store;
  StoreConfig trust_store;
  std::string client_auth;  // The value is "none", "requested" or "required".
  std::string principal_mapping_rules;
  bool tls12 = false;  // These two fields come from ssl.enabled.protocols. At least one is true.
  bool tls13 = false;
  std::vector<std::string> cipher_suites;
  bool verify_host_name = true;  // False if ssl.endpoint.identification.algorithm is empty.
  bool allow_dn_changes = false;
  bool allow_san_changes = false;
  bool allow_authority_changes = false;
  // Sentences about the settings that are ignored, for the caller to log.
  std::vector<std::string> warnings;

  bool operator==(const SslConfig&) const = default;
};

// The value of dohle.ssl.mode, which takes effect only when the node starts.
enum class TlsMode {
  kAllow,    // The listener accepts TLS and plaintext, and the node connects in plaintext.
  kPrefer,   // The listener accepts TLS and plaintext, and the node connects with TLS.
  kRequire,  // The listener accepts only TLS.
};
TlsMode ReadTlsMode(const EffectiveValues& values, std::string_view listener);

// Returns "listener.name.<listener in lower case>.".
std::string SslPrefixOf(std::string_view listener);

// Returns the settings of `listener`, which has the security protocol `protocol`. Returns kInvalidArgument
// with a message that names the offending key, but no secret.
StatusOr<SslConfig> ReadSslConfig(const EffectiveValues& values, std::string_view listener,
                                  kafka::SecurityProtocol protocol);

}  // namespace dohle::server
