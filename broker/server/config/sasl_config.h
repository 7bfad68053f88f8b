// Reads the SASL settings of the listeners, and of the logins with which a node connects to other nodes.
//
// A key with the prefix "listener.name.<listener>.<mechanism>." takes precedence over one with the prefix
// "listener.name.<listener>.", which takes precedence over the plain key. The functions are pure. They return
// kInvalidArgument with a message that names the offending key and contains no password.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"
#include "lib/sasl/jaas.h"

namespace dohle::server {

inline constexpr std::string_view kPlainLoginModule =
    "org.apache.kafka.common.security.plain.PlainLoginModule";
inline constexpr std::string_view kScramLoginModule =
    "org.apache.kafka.common.security.scram.ScramLoginModule";
inline constexpr std::string_view kOauthLoginModule =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
inline constexpr std::string_view kKrb5LoginModule = "com.sun.security.auth.module.Krb5LoginModule";

// The settings of one mechanism on one listener.
struct SaslMechanismConfig {
  std::string listener;   // The name of the listener, in upper case.
  std::string mechanism;  // For example "SCRAM-SHA-512".
  sasl::JaasEntry jaas;
  std::string jaas_origin;    // The key or the section from which `jaas` comes, for messages.
  ConfigMap kerberos;         // For GSSAPI, the value of each kKerberos key. A null value is empty.
  int64_t max_reauth_ms = 0;  // The value of connections.max.reauth.ms. It limits sessions if it is positive.
  // The Java classes that the keys ending in ".class" name, by the plain key. Keys that are not set are omitted.
  ConfigMap classes;
  ConfigMap oauth;  // For OAUTHBEARER, the value of each kOauth key. A null value is empty.

  friend bool operator==(const SaslMechanismConfig&, const SaslMechanismConfig&) = default;
};

struct SaslListenerConfig {
  std::vector<SaslMechanismConfig> mechanisms;  // The enabled mechanisms. The list is not empty.
  int32_t max_receive_bytes = 0;                // The value of sasl.server.max.receive.size.
  int32_t failed_authentication_delay_ms = 0;   // The value of connection.failed.authentication.delay.ms.
};

// Returns whether `name` is a key that the functions below read, with any prefix that they support.
bool IsSaslKey(std::string_view name);
// Returns the definition of such a key without its prefix, or null if `name` is no such key.
const ConfigKey* FindSaslKey(std::string_view name);

// Returns the settings of a listener that uses SASL. `file` holds the content of dohle.sasl.jaas.file. A
// mechanism without sasl.jaas.config uses its section "<listener>.KafkaServer", or else "KafkaServer".
StatusOr<SaslListenerConfig> ReadSaslListener(const EffectiveValues& values, const sasl::JaasFile& file,
                                              std::string_view listener);

// Returns the settings with which this node logs in to `listener` of other nodes. `mechanism_key` is
// sasl.mechanism.inter.broker.protocol or sasl.mechanism.controller.protocol.
StatusOr<SaslMechanismConfig> ReadSaslLogin(const EffectiveValues& values, const sasl::JaasFile& file,
                                            std::string_view listener, std::string_view mechanism_key);

}  // namespace dohle::server
