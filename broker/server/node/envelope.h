// Wraps requests that a broker sends to the active controller on behalf of a client (KIP-590). The controller
// authorizes the wrapped request with the client's principal and address. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/kafka/messages/response_header.h"
#include "lib/kafka/principal.h"

namespace dohle::server {

// The client on whose behalf a request is sent. All fields are borrowed.
struct OriginalClient {
  const kafka::Principal& principal;
  std::string_view host;  // The IP address.
  std::string_view client_id;
  int32_t correlation_id = 0;
};

// Returns the envelope for `frame`, which consists of a header and a body. The result borrows `frame`.
kafka::EnvelopeRequest MakeEnvelope(const OriginalClient& client, std::string_view frame);

// Returns the principal of the original client, or nullopt if it is missing or malformed.
std::optional<kafka::Principal> PrincipalOfEnvelope(const kafka::EnvelopeRequest& envelope);

// Returns the header and the body of the wrapped response, which borrow from `envelope`. Returns kInternal if
// the controller has rejected the envelope itself.
StatusOr<std::string_view> OpenEnvelope(const kafka::EnvelopeResponse& envelope);

// Encodes a request that the broker has built for `client`, as a frame for MakeEnvelope().
template <typename Request>
std::string EncodeRequestFrame(const OriginalClient& client, const Request& request, int16_t version) {
  kafka::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(Request::kApiKey);
  header.request_api_version = version;
  header.correlation_id = client.correlation_id;
  header.client_id = client.client_id;
  return kafka::EncodeToBytes(header, kafka::RequestHeaderVersion(Request::kApiKey, version)) +
         kafka::EncodeToBytes(request, version);
}

// Decodes a result of OpenEnvelope(). The response borrows from `frame`.
template <typename Response>
StatusOr<Response> DecodeResponseFrame(std::string_view frame, kafka::ApiKey key, int16_t version) {
  kafka::Reader reader(frame);
  kafka::ResponseHeader header;
  DOHLE_RETURN_IF_ERROR(Decode(reader, kafka::ResponseHeaderVersion(key, version), &header));
  Response response;
  DOHLE_RETURN_IF_ERROR(Decode(reader, version, &response));
  return response;
}

}  // namespace dohle::server
