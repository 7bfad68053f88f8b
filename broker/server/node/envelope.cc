#include "broker/server/node/envelope.h"

#include "lib/env/address_bytes.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/default_principal_data.h"

namespace dohle::server {

kafka::EnvelopeRequest MakeEnvelope(const OriginalClient& client, std::string_view frame) {
  kafka::DefaultPrincipalData principal;
  principal.type = client.principal.type;
  principal.name = client.principal.name;
  principal.token_authenticated = client.principal.token_authenticated;
  kafka::EnvelopeRequest envelope;
  envelope.request_data = frame;
  // The controller refuses an envelope whose principal is empty.
  envelope.request_principal = kafka::Text(kafka::TryEncodeVersionPrefixed(principal, 0).value_or(""));
  envelope.client_host_address = kafka::Text(env::AddressBytes(client.host));
  return envelope;
}

std::optional<kafka::Principal> PrincipalOfEnvelope(const kafka::EnvelopeRequest& envelope) {
  kafka::DefaultPrincipalData data;
  if (!envelope.request_principal) return std::nullopt;
  if (!kafka::DecodeVersionPrefixed(envelope.request_principal->view(), &data).ok()) return std::nullopt;
  return kafka::Principal{std::string(data.type.view()), std::string(data.name.view()),
                          data.token_authenticated};
}

StatusOr<std::string_view> OpenEnvelope(const kafka::EnvelopeResponse& envelope) {
  const auto error = static_cast<kafka::ErrorCode>(envelope.error_code);
  if (error == kafka::ErrorCode::kNone && envelope.response_data) return envelope.response_data->view();
  return MakeStatus(StatusCode::kInternal, "the active controller refused the request: {}",
                    kafka::Name(error));
}

}  // namespace dohle::server
