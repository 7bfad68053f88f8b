// Decodes request bodies and encodes responses, within the server's size limits. The functions may run on
// any thread, as long as no other thread uses `context` at the same time.
#pragma once

#include <optional>
#include <string_view>

#include "broker/server/network/limits.h"
#include "broker/server/network/request_context.h"
#include "lib/base/status.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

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

// Logs why a request is malformed, and closes the connection as Apache Kafka does.
void RefuseMalformed(RequestContext& context, kafka::ApiKey key, std::string_view reason);

// Returns a writer that holds the size and the header of a response whose body has `body_bytes`. Returns
// nothing and closes the connection if the response is too large. Handlers limit their own responses, so this
// is only the last line of defence.
std::optional<kafka::Writer> BeginResponse(RequestContext& context, kafka::ApiKey key, int16_t version,
                                           size_t body_bytes);

// Encodes the size, the header and `response`. Returns nothing if BeginResponse() does.
template <typename Response>
std::optional<kafka::EncodedMessage> EncodeResponse(RequestContext& context, kafka::ApiKey key,
                                                    int16_t version, const Response& response) {
  std::optional<kafka::Writer> writer = BeginResponse(context, key, version, EncodedSize(response, version));
  if (!writer) return std::nullopt;
  Encode(response, version, *writer);
  return writer->Finish();
}

// Encodes a response that has default values in all fields except its top-level error code.
template <typename Response>
std::optional<kafka::EncodedMessage> EncodeErrorResponse(RequestContext& context, int16_t error) {
  Response response;
  response.error_code = error;
  return EncodeResponse(context, Response::kApiKey, context.api_version, response);
}

}  // namespace dohle::server
