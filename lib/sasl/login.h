// Login authenticates a connection as a Kafka client, with SaslHandshake and SaslAuthenticate (KIP-152). It
// requires a server with Apache Kafka 2.2 or later.
//
// The class is not thread-safe, and must be used on the executor of the connection.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "lib/kafka/client/any_message.h"
#include "lib/sasl/mechanism.h"

namespace dohle::sasl {

// The settings for all logins of one connection.
struct LoginOptions {
  ClientMechanism* mechanism = nullptr;
  env::Endpoint server;   // The address with which the connection was opened.
  std::string client_id;  // The client id of the SASL requests.
  // If it is set, it owns `mechanism`, which then lives as long as these options.
  std::shared_ptr<ClientMechanism> owner = nullptr;
};

class Login {
 public:
  // Both arguments must outlive this object.
  Login(env::Connection& connection, const LoginOptions& options)
      : connection_(connection), options_(options) {}

  // Sends the handshake. It does not read, so another coroutine may still wait for the connection to become
  // readable. No other request may be in flight.
  env::Task<Status> Begin();
  // Completes the login after Begin(), and returns the lifetime of the session, which is infinite if the
  // server sets no limit (KIP-368). Returns kUnauthenticated if the server has rejected the mechanism or the
  // credential, and kUnavailable if the connection has failed. Closing the connection is the only timeout.
  env::Task<StatusOr<absl::Duration>> Finish();

 private:
  env::Task<Status> Send(kafka::client::AnyRequest request);
  env::Task<StatusOr<kafka::client::RawResponse>> Receive();
  env::Task<Status> ReceiveHandshake();

  env::Connection& connection_;
  const LoginOptions& options_;
  int32_t correlation_id_ = 0;  // The id of the last request.
};

}  // namespace dohle::sasl
