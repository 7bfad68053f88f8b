// The interface through which a connection of a SASL listener is authenticated. It is implemented in
// broker/server/authentication. Connections of other listeners have no authenticator.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>

#include "broker/server/metrics/close_reason.h"
#include "broker/server/metrics/server_metrics.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// The authentication state of one connection. It must be used on the executor of that connection.
class Authenticator {
 public:
  struct FrameLimit {
    size_t max_bytes = 0;
    bool allow_empty = false;
  };

  virtual ~Authenticator() = default;

  // Returns true if Serve() must get the frame of `context`, and false if the frame is an ordinary request of
  // an authenticated client. The connection calls this function for every frame.
  virtual bool Intercepts(const RequestContext& context) const = 0;
  // Serves the frame of `context`, and returns the bytes to send, if any. On success, it sets the principal of
  // the connection. On failure, it marks the connection for closing and intercepts all later frames. It does
  // not call AllowNext(), so the next frame is read only after it has finished.
  virtual env::Task<std::optional<kafka::EncodedMessage>> Serve(RequestContext& context,
                                                                const Dispatcher& dispatcher) = 0;
  // Returns the limit for the next frame, or nothing if the client is authenticated. Only Serve() changes it.
  virtual std::optional<FrameLimit> frame_limit() const = 0;
  // Returns a reason if the connection must be closed, because its authentication takes too long or its
  // credential has been deleted. The connection calls this function once per kSessionCheckInterval.
  virtual std::optional<CloseReason> CheckSession(const ConnectionInfo& connection) = 0;
};

// The SASL settings and mechanisms of one listener. Implementations are thread-safe.
class ListenerAuthentication {
 public:
  virtual ~ListenerAuthentication() = default;
  // Returns the authenticator of a new connection. This object and both arguments must outlive the result.
  virtual std::unique_ptr<Authenticator> NewAuthenticator(const env::Clock& clock,
                                                          const ListenerMetrics& metrics) = 0;
};

}  // namespace dohle::server
