#include "broker/server/network/message_codec.h"

#include <algorithm>

#include "lib/env/limited_log.h"
#include "lib/kafka/messages/response_header.h"

namespace dohle::server {

void RefuseMalformed(RequestContext& context, kafka::ApiKey key, std::string_view reason) {
  log::LimitedWarning("server", "Closing the connection from {}. Its {} request (version {}) is invalid: {}",
                      context.connection.client_host, kafka::ApiName(key), context.api_version, reason);
  context.CloseConnection(CloseReason::kInvalidRequest);
}

std::optional<kafka::Writer> BeginResponse(RequestContext& context, kafka::ApiKey key, int16_t version,
                                           size_t body_bytes) {
  kafka::ResponseHeader header;
  header.correlation_id = context.correlation_id;
  const int16_t header_version = kafka::ResponseHeaderVersion(key, version);
  const size_t size = EncodedSize(header, header_version) + body_bytes;
  // The records of a Fetch response count towards the size, but they are not copied into the buffer.
  const bool has_records = key == kafka::ApiKey::kFetch || key == kafka::ApiKey::kShareFetch;
  std::optional<kafka::Writer> writer;
  if (size > (has_records ? size_t{INT32_MAX} : kMaxEncodedResponseBytes)) {
    log::LimitedWarning("server",
                        "Closing the connection from {}. The response to its {} request would have {} bytes, "
                        "which is too large. The client should ask for less in one request.",
                        context.connection.client_host, kafka::ApiName(key), size);
    context.CloseConnection(CloseReason::kResponseTooLarge);
    return writer;
  }
  const size_t framed_size = size + sizeof(int32_t);
  writer.emplace(has_records ? std::min(framed_size, kMaxReservedResponseBytes) : framed_size);
  writer->Int32(static_cast<int32_t>(size));
  Encode(header, header_version, *writer);
  return writer;
}

}  // namespace dohle::server
