// ClientSecurity turns the properties of a Java client, as Apache Kafka's tools read them with
// --command-config, into a transport with TLS and SASL. It supports the stores, the mechanisms and the config
// providers with which a Dohle node connects to other nodes. The class is not thread-safe.
#pragma once

#include <memory>
#include <string_view>

#include "broker/server/authentication/stored_accounts.h"
#include "broker/server/config/effective_values.h"
#include "broker/server/config/environment.h"
#include "lib/env/env.h"
#include "lib/kafka/security_protocol.h"
#include "lib/kerberos/gssapi_server.h"
#include "lib/sasl/mechanism.h"

namespace dohle::server {

class ClientSecurity {
 public:
  // `env` must outlive this object and its connections. This object must outlive all attempts to connect.
  explicit ClientSecurity(env::Env& env) : ClientSecurity(env, env.transport) {}
  // Connects through `tcp`, which must outlive this object, instead of the transport of `env`.
  ClientSecurity(env::Env& env, env::Transport& tcp) : env_(env), transport_(&tcp), accounts_(env, "") {}

  // Applies security.protocol and the keys ssl.* and sasl.* in the text of a properties file, and ignores the
  // other keys. As in librdkafka, sasl.username and sasl.password can replace sasl.jaas.config. Call it at most once. It blocks while it reads the stores. Returns kInvalidArgument with a
  // message that names the offending setting.
  Status Load(std::string_view properties_text, const Environment& environment);
  Status Load(ConfigMap properties, const Environment& environment);

  // Start and stop the login's background tasks. Both must run on the first executor.
  env::Task<Status> Start();
  env::Task<void> Stop();

  // Returns the transport, which only connects if Load() has not been called.
  env::Transport& transport() { return *transport_; }
  // Returns the transport that performs the TLS handshake but no login, or null without TLS.
  env::Transport* tls() { return tls_.get(); }
  // Returns an empty string without SASL.
  const std::string& sasl_mechanism() const { return sasl_mechanism_; }

 private:
  Status AddTls(kafka::SecurityProtocol protocol);
  Status AddSasl();

  env::Env& env_;
  env::Transport* transport_;
  EffectiveValues values_;
  std::string sasl_mechanism_;
  // The factory of the mechanisms requires these two, although only servers use them.
  StoredAccounts accounts_;
  kerberos::Acceptor acceptor_{env_.blocking_pool, env_.clock};
  std::unique_ptr<env::Transport> tls_;
  std::shared_ptr<sasl::ClientMechanism> mechanism_;  // The connections share it to log in again.
  std::unique_ptr<env::Transport> sasl_;
};

}  // namespace dohle::server
