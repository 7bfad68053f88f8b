// The interfaces that a SASL mechanism implements (RFC 4422), as a server and as a client.
//
// A mechanism sees only tokens. The Kafka protocol around them, the size limits, the timeouts and
// re-authentication (KIP-368) are the same for all mechanisms, and their callers implement them.
//
// A ServerMechanism or ClientMechanism is shared by many connections, and must be thread-safe. It holds the
// state that outlives a connection, such as a key set or a Kerberos ticket. An exchange is one authentication
// of one connection. It is used only on that connection's executor, and its mechanism must outlive it.
//
// A step runs on an event loop. If it waits or needs more than a few microseconds, it must suspend, for
// example with env::RunBlocking(). The caller keeps the exchange and the token alive until the step has
// finished, even if the connection is closed in the meantime.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/kafka/principal.h"

namespace dohle::sasl {

// A handle to the credential with which a client has logged in. The server asks it whether the credential is
// still valid, at the end of the login and then periodically. It closes the connection otherwise.
class SessionCredential {
 public:
  virtual ~SessionCredential() = default;
  // Returns true if the credential is no longer valid. Must be cheap, and must not block.
  virtual bool IsRevoked() const = 0;
};

// The result of a successful authentication.
struct Identity {
  kafka::Principal principal;
  // The wall time at which the credential expires, in milliseconds since the Unix epoch. The client must
  // authenticate again before that time. A credential without this value does not expire.
  std::optional<int64_t> expiry_time_ms;
  std::unique_ptr<const SessionCredential> credential;  // Null if the credential cannot be revoked.
};

// The server's reaction to one token of the client.
struct ServerStep {
  enum class Kind {
    // The server sends `token`, and waits for the next token of the client. OAUTHBEARER also sends its error
    // challenge (RFC 7628, section 3.2.2) in this way, and fails in the following step.
    kChallenge,
    // The client has authenticated as `identity`. The server sends `token`, which may be empty.
    kSuccess,
    // The server responds with SASL_AUTHENTICATION_FAILED and closes the connection. Clients do not retry.
    // After version 0 of SaslHandshake, the server closes the connection without a response.
    kFailure,
    // The server closes the connection without a response, so that the client retries. This is meant for
    // transient errors, such as Kerberos' replay detection or credentials that have not been loaded yet.
    kRetriableFailure,
  };

  static ServerStep Challenge(std::string token) { return {Kind::kChallenge, std::move(token), {}, "", ""}; }
  static ServerStep Success(Identity identity, std::string token = "") {
    return {Kind::kSuccess, std::move(token), std::move(identity), "", ""};
  }
  static ServerStep Failure(std::string reason, std::string client_message = "") {
    return {Kind::kFailure, "", {}, std::move(reason), std::move(client_message)};
  }
  static ServerStep RetriableFailure(std::string reason) {
    return {Kind::kRetriableFailure, "", {}, std::move(reason), ""};
  }

  Kind kind = Kind::kFailure;
  std::string token;
  Identity identity;
  // A sentence for the server's log that explains a failure. It must not contain secrets.
  std::string reason;
  // The error message that the client receives with kFailure. If it is empty, the client receives Apache
  // Kafka's general message about invalid credentials. It must not reveal whether a user exists.
  std::string client_message;
};

class ServerExchange {
 public:
  virtual ~ServerExchange() = default;
  // Evaluates the next token of the client, which may be empty or hostile. The function is called again only
  // after it has returned kChallenge.
  virtual env::Task<ServerStep> Evaluate(std::string_view token) = 0;
};

// The lifecycle that server and client mechanisms share.
class Mechanism {
 public:
  virtual ~Mechanism() = default;
  // Returns the name that SaslHandshake carries, for example "SCRAM-SHA-256".
  virtual std::string_view name() const = 0;
  // Loads what the mechanism needs, and starts its background tasks on `executor`, on which the caller runs.
  // It is called once, before the first exchange. An error stops the start of the process.
  virtual env::Task<Status> Start(env::Executor& /*executor*/) { co_return OkStatus(); }
  // Ends the background tasks and waits for them. It is called on the executor of Start(), and also if
  // Start() has failed or has not been called. Exchanges may still be in progress.
  virtual env::Task<void> Stop() { co_return; }
};

// One mechanism of one listener.
class ServerMechanism : public Mechanism {
 public:
  // Begins an authentication. Must be cheap, because any client can cause this call.
  virtual std::unique_ptr<ServerExchange> NewExchange() = 0;
};

// The client's next move.
struct ClientStep {
  // The token to send, which may be empty. Nothing is sent if there is no value, and `complete` must then be
  // true.
  std::optional<std::string> token;
  // True if the mechanism needs no further challenge. The authentication has succeeded once the server has
  // accepted `token`.
  bool complete = false;
};

class ClientExchange {
 public:
  virtual ~ClientExchange() = default;
  // Returns the response to the server's `challenge`, which is empty in the first call. Returns
  // kUnauthenticated if the server could not prove its identity or violated the mechanism, and kUnavailable
  // if a later attempt may succeed.
  virtual env::Task<StatusOr<ClientStep>> Respond(std::string_view challenge) = 0;
};

// One login of a client, with its credential.
class ClientMechanism : public Mechanism {
 public:
  // Begins an authentication to `server`, whose host is the name that the client has connected to.
  virtual std::unique_ptr<ClientExchange> NewExchange(const env::Endpoint& server) = 0;
};

}  // namespace dohle::sasl
