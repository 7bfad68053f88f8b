// Forwards client requests that only the active controller can serve. The request travels unchanged inside an
// Envelope request (KIP-590), and the controller's response is returned to the client unchanged.
//
// The functions run on the executor of the request's connection.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/kafka/messages/response_header.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// How long a forwarded request waits for an active controller, counted from its arrival. This is shorter than
// the request timeout of most clients.
inline constexpr absl::Duration kForwardTimeout = absl::Seconds(25);

// Decides whether to retry a request that has just been served locally. Returns true, after a short wait, if
// `context.errors` contains NOT_CONTROLLER, this node is not the active controller, and kForwardTimeout has
// not elapsed.
env::Task<bool> WaitForRetry(RequestContext& context);

// Calls `serve` if this node is the active controller, and otherwise forwards the request. If no controller
// becomes active within kForwardTimeout, `serve` is called and reports the error. If `serve` responds with
// NOT_CONTROLLER, the request is tried again, so `serve` can run several times.
//
// `accept` runs first, so that a malformed request is never forwarded. It must close the connection if it
// returns false. `body` must outlive the task. Returns nothing if the connection is to be closed.
env::Task<std::optional<kafka::EncodedMessage>> ServeOnActiveController(
    RequestContext& context, std::string_view body, bool (*accept)(RequestContext&, std::string_view body),
    ServeFunction serve);

// Forwards the request in `frame`, and returns the controller's response. Both consist of a header and a
// body, without the size prefix. `frame` must outlive the task.
//
// Returns kInternal if the controller rejected the envelope. Other errors come from
// ControllerChannel::Call(). In particular, kAborted means that this node is the active controller, and
// kUnavailable means that there is none.
env::Task<StatusOr<std::string>> ForwardFrame(RequestContext& context, std::string_view frame);

// Like ForwardFrame(), but forwards `request`, which the handler has built from a part of the client's
// request, and decodes the response. The response borrows from a buffer that `context` keeps alive.
template <typename Response, typename Request>
env::Task<StatusOr<Response>> ForwardPart(RequestContext& context, const Request& request) {
  kafka::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(Request::kApiKey);
  header.request_api_version = context.api_version;
  header.correlation_id = context.correlation_id;
  header.client_id = context.client_id;
  const int16_t header_version = kafka::RequestHeaderVersion(Request::kApiKey, context.api_version);
  const std::string frame =
      kafka::EncodeToBytes(header, header_version) + kafka::EncodeToBytes(request, context.api_version);
  StatusOr<std::string> received = co_await ForwardFrame(context, frame);
  if (!received.ok()) co_return received.status();
  const auto bytes = std::make_shared<const std::string>(std::move(*received));
  context.Keep(bytes);
  kafka::Reader reader(*bytes);
  kafka::ResponseHeader answer_header;
  Status decoded =
      Decode(reader, kafka::ResponseHeaderVersion(Request::kApiKey, context.api_version), &answer_header);
  Response response;
  if (decoded.ok()) decoded = Decode(reader, context.api_version, &response);
  if (!decoded.ok()) co_return decoded;
  co_return response;
}

}  // namespace dohle::server
