// The steps that surround every handler: decoding the request, charging its memory, checking its permission,
// counting the errors and encoding the response. ApiTable instantiates these templates for each of its rows.
#pragma once

#include <optional>
#include <string_view>

#include "broker/server/api/permission.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/api/throttling.h"
#include "broker/server/metrics/error_tally.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/message_codec.h"
#include "broker/server/network/request_context.h"
#include "lib/env/task.h"

namespace dohle::server {

// A handler is a function that turns a request into its response. Its further parameters are the components
// of the broker that it uses.
//
// A handler runs on the executor of the connection, or on the background executor if BelongsInBackground()
// selects the request. `context` and `request` stay valid until the response has been encoded, and `request`
// borrows from the frame. The exception is a handler that frees its request early, with context.FreeFrame()
// or context.discard_request. Such a handler must not use the request afterwards.
template <typename Request, typename Response, typename... Components>
using Handler = env::Task<Response> (*)(RequestContext& context, const Request& request, Components...);

template <typename Response>
void SetThrottleTime([[maybe_unused]] int32_t time_ms, [[maybe_unused]] Response* response) {
  if constexpr (requires { response->throttle_time_ms; }) response->throttle_time_ms = time_ms;
}

// Decodes the request, calls `handler` if `permission` allows it, and encodes the response. Returns nullopt if
// no response is sent.
template <typename Request, typename Response, typename... Components>
env::Task<std::optional<kafka::EncodedMessage>> ServeApi(RequestContext& context, std::string_view body,
                                                         RecordWorkers& workers,
                                                         const Permission<Request, Response>& permission,
                                                         Handler<Request, Response, Components...> handler,
                                                         Components... components) {
  constexpr kafka::ApiKey kKey = Request::kApiKey;
  Request request;
  // Produce and Fetch are large in ordinary traffic too, and they would only be delayed by a change of
  // thread.
  constexpr bool kMayUseWorker = kKey != kafka::ApiKey::kProduce && kKey != kafka::ApiKey::kFetch;
  const bool large_request = kMayUseWorker && body.size() >= kMinLargeRequestBytes;
  Status decoded;
  size_t decoded_bytes = 0;
  const auto decode = [&] { decoded = DecodeRequest(body, context.api_version, &request, &decoded_bytes); };
  if (large_request) {
    co_await workers.light.Run(context.connection.client_host, decode);
  } else {
    decode();
  }
  if (!decoded.ok()) RefuseMalformed(context, kKey, Message(decoded));
  if (!decoded.ok() || !context.ChargeMemory(decoded_bytes)) co_return std::nullopt;
  if constexpr (kKey == kafka::ApiKey::kJoinGroup || kKey == kafka::ApiKey::kSyncGroup) {
    // These two requests can wait many minutes for other group members, and must not hold memory for that
    // long. Their handlers pass this function to the group coordinator, which calls it after it has read the
    // request and before it waits. The argument 0 means that no bytes of the frame remain charged.
    context.discard_request = [&context, &request] {
      request = Request();
      context.FreeFrame(0);
      context.ReleaseMemory();
    };
  }
  Response response;
  if (const kafka::ErrorCode refusal = permission.Check(context, request);
      refusal != kafka::ErrorCode::kNone) {
    response = permission.Refuse(context, request, refusal);
  } else {
    response = co_await handler(context, request, components...);
  }
  if (context.quota != nullptr) SetThrottleTime(EndThrottling(context), &response);
  std::optional<kafka::EncodedMessage> encoded;
  const auto encode = [&] {
    if (context.metrics != nullptr || context.tally_errors) TallyErrors(response, context.errors);
    if (!context.response_suppressed())
      encoded = EncodeResponse(context, kKey, context.api_version, response);
  };
  if (large_request || (kMayUseWorker && context.charged_bytes() >= kMinLargeResponseBytes)) {
    const auto encode_and_free = [&] {
      encode();
      // Freeing the elements takes about as long as encoding them.
      response = Response();
      request = Request();
    };
    co_await workers.light.Run(context.connection.client_host, encode_and_free);
  } else {
    encode();
  }
  // A forwarded request may be served several times, and its charges must not add up.
  context.ReleaseMemory();
  co_return encoded;
}

// Returns whether `body` is a valid request. If it is not, the connection is closed.
template <typename Request>
bool AcceptRequest(RequestContext& context, std::string_view body) {
  Request request;
  size_t decoded_bytes = 0;
  const Status decoded = DecodeRequest(body, context.api_version, &request, &decoded_bytes);
  if (!decoded.ok()) RefuseMalformed(context, Request::kApiKey, Message(decoded));
  return decoded.ok();
}

}  // namespace dohle::server
