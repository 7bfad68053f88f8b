// The interface through which KafkaServer uses the accepted connections of a TLS listener.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "lib/env/transport.h"
#include "lib/kafka/principal.h"
#include "lib/kafka/user_registry.h"

namespace dohle::server {

// A connection that starts with a handshake. Until that has ended, TryRead() returns kWouldBlock, and the
// caller must neither write nor wait for the connection. The stream may be destroyed during the handshake,
// unless a coroutine waits in AwaitHandshake().
class SecureStream : public env::Connection {
 public:
  // Starts the handshake in the background, unless it has already started. A handshake has a deadline.
  virtual void BeginHandshake() = 0;
  // Calls BeginHandshake(), and returns the principal of the client's certificate, or User:ANONYMOUS. It may
  // be called only once. Close() ends the wait at once. The stream logs the errors, which are:
  //   kUnauthenticated    The handshake failed or timed out, or no principal mapping rule matches.
  //   kUnimplemented      The client does not speak TLS.
  //   kResourceExhausted  There are too many unfinished handshakes.
  //   kUnavailable        The connection was closed or lost.
  virtual env::Task<StatusOr<kafka::Principal>> AwaitHandshake() = 0;
  // Returns the certificate from which the principal comes, if there is one. The handshake must have succeeded.
  virtual std::optional<kafka::ClientCertificate> client_certificate() const { return std::nullopt; }
  // Sets a function that receives each change in the memory that the stream holds for a slow reader. The
  // destructor does not call it.
  virtual void OnUnsentBytes(std::function<void(int64_t bytes)> observer) = 0;
};

// Wraps an accepted connection. It is called on the connection's executor.
using SecureStreamFactory = std::function<std::unique_ptr<SecureStream>(std::unique_ptr<env::Connection>)>;

}  // namespace dohle::server
