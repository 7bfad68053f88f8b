// The template that turns a handler into a ServeFunction. Included by handlers/all.cc only: it is what makes
// that file slow to compile, once.
//
// A handler is a struct:
//   struct HeartbeatHandler {
//     using Request = kafka::HeartbeatRequest;
//     using Response = kafka::HeartbeatResponse;
//     static constexpr kafka::VersionRange kVersions{0, 4};
//     static env::Task<Response> Handle(RequestContext& context, const Request& request);
//   };
// `context` and `request` (which borrows from the frame) live until the response has been encoded.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "broker/server/dispatcher.h"
#include "broker/server/error_tally.h"
#include "broker/server/forwarding.h"
#include "broker/server/limits.h"
#include "broker/server/request_context.h"
#include "lib/base/log.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/response_header.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Says in the log why the bytes were no request, and closes the connection as Kafka does.
void RefuseMalformed(RequestContext& context, kafka::ApiKey key, std::string_view reason);

template <typename Response>
kafka::EncodedMessage EncodeResponse(kafka::ApiKey key, int16_t version, int32_t correlation_id,
                                     const Response& response) {
  kafka::ResponseHeader header;
  header.correlation_id = correlation_id;
  const int16_t header_version = kafka::ResponseHeaderVersion(key, version);
  const size_t size = EncodedSize(header, header_version) + EncodedSize(response, version);
  // What is spliced in counts for the size, not for the buffer.
  kafka::Writer writer(std::min(size + sizeof(int32_t), kMostReservedAnswerBytes));
  writer.Int32(static_cast<int32_t>(size));
  Encode(header, header_version, writer);
  Encode(response, version, writer);
  return writer.Finish();
}

template <typename Handler>
env::Task<std::optional<kafka::EncodedMessage>> ServeApi(RequestContext& context, std::string_view body) {
  typename Handler::Request request;
  kafka::Reader reader(body);
  // What lies behind the request is left alone, as Kafka does.
  Status decoded = Decode(reader, context.api_version, &request);
  if (!decoded.ok()) {
    RefuseMalformed(context, Handler::Request::kApiKey, Message(decoded));
    co_return std::nullopt;
  }
  typename Handler::Response response = co_await Handler::Handle(context, request);
  if (context.metrics != nullptr || context.tally_errors) TallyErrors(response, context.errors);
  if (context.unanswered()) co_return std::nullopt;
  co_return EncodeResponse(Handler::Request::kApiKey, context.api_version, context.correlation_id, response);
}

// Returns whether `body` is a valid request. If it is not, the connection is closed.
template <typename Request>
bool AcceptRequest(RequestContext& context, std::string_view body) {
  Request request;
  kafka::Reader reader(body);
  const Status decoded = Decode(reader, context.api_version, &request);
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
