// Forwards client requests that only the active controller can serve. The request travels unchanged inside an
// Envelope request (KIP-590), and the controller's response is returned to the client. Only its throttle time may change.
//
// The methods run on the executor of the request's connection.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/server/api/record_workers.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/envelope.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// The time for which a forwarded request waits for an active controller, counted from its arrival. This is shorter than
// the request timeout of most clients. The timeout does not interrupt an attempt in progress, so a controller
// that hangs can delay the request for longer (see ControllerChannel::Call()).
inline constexpr absl::Duration kForwardTimeout = absl::Seconds(25);

// Returns whether `body` is a valid request. If it is not, the function must close the connection.
using AcceptFunction = bool (*)(RequestContext& context, std::string_view body);

// Describes the client of a request for an envelope. The result borrows from `context`.
inline OriginalClient OriginalClientOf(const RequestContext& context) {
  return {context.connection.principal, context.connection.client_host, context.client_id,
          context.correlation_id};
}

// This class is immutable and cheap to copy. The object and all arguments of a method must outlive its task.
class Forwarder {
 public:
  // All arguments must outlive this object and its copies.
  Forwarder(ControllerChannel& channel, RecordWorkers& workers, const env::Clock& clock)
      : channel_(channel), workers_(workers), clock_(clock) {}

  // Returns whether this node is the active controller, so that nothing needs to be forwarded.
  bool is_local() const { return channel_.is_local(); }

  // Calls `serve` if this node is the active controller, and otherwise forwards the request. If no controller
  // becomes active within kForwardTimeout, `serve` is called and reports the error. If `serve` responds with
  // NOT_CONTROLLER, the request is retried until that timeout, so `serve` can run several times. `serve` must
  // record its error codes in `context.errors`, as ServeApi() does.
  //
  // A NOT_CONTROLLER response is final if this node is still the active controller after `serve` has
  // returned. The error then means that the node's metadata log has failed, so a retry would not help. The
  // response is also final if too many requests are already waiting for the controller. In that case, `serve`
  // is called without waiting.
  //
  // The function calls context.AllowNext() before it forwards the request, so later requests of the same
  // connection may take effect first.
  //
  // `accept` runs first, so that a malformed request is never forwarded. Returns nothing if the connection is
  // to be closed, which also happens if the controller rejects the envelope.
  env::Task<std::optional<kafka::EncodedMessage>> ServeOnActiveController(RequestContext& context,
                                                                          std::string_view body,
                                                                          AcceptFunction accept,
                                                                          const ServeFunction& serve) const;

  // Forwards `request`, which the handler has built from a part of the client's request, and decodes the
  // response. `request` must belong to the same API as the client's request, because it is encoded in
  // `context.api_version`. The response borrows from a buffer that `context` keeps alive. The function does
  // not call context.AllowNext().
  //
  // Returns kInternal if the controller rejected the envelope, and the decoder's error if the response is
  // malformed. Other errors come from ControllerChannel::Call(). In particular, kAborted means that this node
  // is the active controller, and kUnavailable or kDeadlineExceeded means that no controller responded.
  template <typename Response, typename Request>
  env::Task<StatusOr<Response>> ForwardPart(RequestContext& context, const Request& request) const;

 private:
  // Forwards the request in `frame`, and returns the controller's response. Both consist of a header and a
  // body, without the size prefix. The errors are those of ForwardPart(), except that nothing is decoded.
  env::Task<StatusOr<std::string>> ForwardFrame(RequestContext& context, std::string_view frame) const;
  absl::Duration TimeLeft(const RequestContext& context) const;

  ControllerChannel& channel_;
  RecordWorkers& workers_;
  const env::Clock& clock_;
};

template <typename Response, typename Request>
env::Task<StatusOr<Response>> Forwarder::ForwardPart(RequestContext& context, const Request& request) const {
  const std::string frame = EncodeRequestFrame(OriginalClientOf(context), request, context.api_version);
  StatusOr<std::string> received = co_await ForwardFrame(context, frame);
  if (!received.ok()) co_return received.status();
  const auto bytes = std::make_shared<const std::string>(std::move(*received));
  context.Keep(bytes);
  co_return DecodeResponseFrame<Response>(*bytes, Request::kApiKey, context.api_version);
}

}  // namespace dohle::server
