// SaslTransport opens connections to a Kafka listener with SASL. Connect() returns a connection that has
// logged in and is ready for ordinary requests. If the server limits the session, the connection logs in
// again when necessary, under the conditions of reauthenticating_connection.h.
//
//   auto mechanism = MakeScramClient({kafka::ScramMechanism::kSha512, "alice", "secret"}, env.blocking_pool);
//   SaslTransport transport(tls_transport, *mechanism, "my-client");
//
// The class is thread-safe.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "lib/env/transport.h"
#include "lib/sasl/mechanism.h"

namespace dohle::sasl {

class SaslTransport final : public env::Transport {
 public:
  // `inner` and `mechanism` must outlive this object and its connections. The caller starts and stops the
  // mechanism. `client_id` is used for the SASL requests.
  SaslTransport(env::Transport& inner, ClientMechanism& mechanism, std::string client_id)
      : inner_(inner), mechanism_(mechanism), client_id_(std::move(client_id)) {}
  // Shares the ownership of `mechanism` with the connections, so the caller need not wait for a
  // re-authentication in progress before it destroys this object.
  SaslTransport(env::Transport& inner, std::shared_ptr<ClientMechanism> mechanism, std::string client_id)
      : inner_(inner),
        mechanism_(*mechanism),
        client_id_(std::move(client_id)),
        shared_(std::move(mechanism)) {}

  // Listens with the inner transport, and adds no authentication.
  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }

  // `timeout` includes the login. Besides the errors of the inner transport, the function returns
  // kUnauthenticated if the server has rejected the mechanism or the credential. It also logs that error.
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override;

 private:
  env::Transport& inner_;
  ClientMechanism& mechanism_;
  const std::string client_id_;
  const std::shared_ptr<ClientMechanism> shared_;  // Null if the caller owns the mechanism.
};

}  // namespace dohle::sasl
