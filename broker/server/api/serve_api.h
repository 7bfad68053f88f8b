// Templates that turn a handler into a ServeFunction. They are slow to compile, so they are instantiated for
// all handlers in a single file, handlers/all.cc.
//
// A handler is a struct of this form:
//   struct HeartbeatHandler {
//     using Request = kafka::HeartbeatRequest;
//     using Response = kafka::HeartbeatResponse;
//     static constexpr kafka::VersionRange kVersions{0, 4};
//     static env::Task<Response> Handle(RequestContext& context, const Request& request);
//   };
//
// `kVersions` is the range of versions that the handler supports. Handle() runs on the executor of the
// connection, or on the background executor if the request is large (background_dispatch.h). `context` and
// `request` stay valid until the response has been encoded, and `request` borrows from the frame.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "broker/server/api/forwarding.h"
#include "broker/server/api/large_requests.h"
#include "broker/server/metrics/error_tally.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/request_context.h"
#include "lib/base/log.h"
#include "lib/env/task.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/response_header.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Logs why a request is malformed, and closes the connection as Apache Kafka does.
void RefuseMalformed(RequestContext& context, kafka::ApiKey key, std::string_view reason);

// Logs that a response of `bytes` is too large to be sent, and closes the connection.
void RefuseLargeResponse(RequestContext& context, kafka::ApiKey key, size_t bytes);

// Encodes the size, the header and `response`. Returns nothing and closes the connection if the response is
// too large. Handlers limit their own responses, so this is only the last line of defence.
template <typename Response>
std::optional<kafka::EncodedMessage> EncodeResponse(RequestContext& context, kafka::ApiKey key,
                                                    int16_t version, const Response& response) {
  kafka::ResponseHeader header;
  header.correlation_id = context.correlation_id;
  const int16_t header_version = kafka::ResponseHeaderVersion(key, version);
  const size_t size = EncodedSize(header, header_version) + EncodedSize(response, version);
  // The records of a Fetch response count towards the size, but they are not copied into the buffer.
  const bool has_records = key == kafka::ApiKey::kFetch;
  if (size > (has_records ? size_t{INT32_MAX} : kMaxEncodedResponseBytes)) {
    RefuseLargeResponse(context, key, size);
    return std::nullopt;
  }
  const size_t framed_size = size + sizeof(int32_t);
  kafka::Writer writer(has_records ? std::min(framed_size, kMaxReservedResponseBytes) : framed_size);
  writer.Int32(static_cast<int32_t>(size));
  Encode(header, header_version, writer);
  Encode(response, version, writer);
  return writer.Finish();
}

// Decodes `body`, and sets `decoded_bytes` to the memory that the arrays of `request` take. Fails if the
// request is malformed or needs too much memory. Like Kafka, the function ignores bytes that follow the
// request.
template <typename Request>
Status DecodeRequest(std::string_view body, int16_t version, Request* request, size_t* decoded_bytes) {
  kafka::DecodeLimit limit(kMaxDecodedRequestBytes);
  kafka::Reader reader(body);
  Status decoded = Decode(reader, version, request);
  *decoded_bytes = limit.used_bytes();
  return decoded;
}

// Decodes the request, calls `Handler`, and encodes its response. Returns nullopt if no response is sent.
template <typename Handler>
env::Task<std::optional<kafka::EncodedMessage>> ServeApi(RequestContext& context, std::string_view body) {
  constexpr kafka::ApiKey kKey = Handler::Request::kApiKey;
  typename Handler::Request request;
  // Produce and Fetch are large in ordinary traffic too, and they would only be delayed by a change of
  // thread.
  constexpr bool kMayUseWorker = kKey != kafka::ApiKey::kProduce && kKey != kafka::ApiKey::kFetch;
  const bool large_request = kMayUseWorker && body.size() >= kMinLargeRequestBytes;
  Status decoded;
  size_t decoded_bytes = 0;
  const auto decode = [&] { decoded = DecodeRequest(body, context.api_version, &request, &decoded_bytes); };
  if (large_request) {
    co_await RunOnWorker(context, decode);
  } else {
    decode();
  }
  if (!decoded.ok()) RefuseMalformed(context, kKey, Message(decoded));
  if (!decoded.ok() || !context.ChargeMemory(decoded_bytes)) co_return std::nullopt;
  if constexpr (kKey == kafka::ApiKey::kJoinGroup || kKey == kafka::ApiKey::kSyncGroup) {
    context.discard_request = [&context, &request] {
      request = typename Handler::Request();
      context.FreeFrame(0);
      context.ReleaseMemory();
    };
  }
  typename Handler::Response response = co_await Handler::Handle(context, request);
  std::optional<kafka::EncodedMessage> encoded;
  const auto encode = [&] {
    if (context.metrics != nullptr || context.tally_errors) TallyErrors(response, context.errors);
    if (!context.unanswered()) encoded = EncodeResponse(context, kKey, context.api_version, response);
  };
  if (large_request || (kMayUseWorker && context.charged_bytes() >= kMinLargeResponseBytes)) {
    co_await RunOnWorker(context, [&] {
      encode();
      // Freeing the elements takes about as long as encoding them.
      response = typename Handler::Response();
      request = typename Handler::Request();
    });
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

// Serves an API of the active controller. See ServeOnActiveController().
template <typename Handler>
env::Task<std::optional<kafka::EncodedMessage>> ServeOrForward(RequestContext& context,
                                                               std::string_view body) {
  return ServeOnActiveController(context, body, &AcceptRequest<typename Handler::Request>,
                                 &ServeApi<Handler>);
}

}  // namespace dohle::server
