#include "lib/sasl/login.h"

#include <fmt/format.h>

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "lib/base/error_cause.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/sasl_authenticate_request.h"
#include "lib/kafka/messages/sasl_authenticate_response.h"
#include "lib/kafka/messages/sasl_handshake_request.h"
#include "lib/kafka/messages/sasl_handshake_response.h"

namespace dohle::sasl {
namespace {

using kafka::client::AnyRequest;
using kafka::client::AwaitResponse;
using kafka::client::RawResponse;

// In this version of both APIs, a response header is a correlation id.
constexpr int16_t kLoginVersion = 1;
constexpr int32_t kMaxLoginResponseBytes = 64 << 10;
constexpr int kMaxLoginSteps = 16;

}  // namespace

env::Task<Status> Login::Send(AnyRequest request) {
  DOHLE_CO_ASSIGN_OR_RETURN(
      const std::string bytes,
      EncodeRequestFrame(request, kLoginVersion, ++correlation_id_, options_.client_id));
  co_return co_await env::WriteAll(connection_, bytes);
}

env::Task<StatusOr<RawResponse>> Login::Receive() {
  std::array<char, 2 * sizeof(int32_t)> prefix{};
  DOHLE_CO_RETURN_IF_ERROR(co_await env::ReadExactly(connection_, prefix.data(), prefix.size()));
  const auto size = kafka::LoadBigEndian<int32_t>(prefix.data());
  const auto correlation_id = kafka::LoadBigEndian<int32_t>(prefix.data() + sizeof(int32_t));
  if (size < 4 || size > kMaxLoginResponseBytes || correlation_id != correlation_id_)
    co_return absl::UnavailableError(
        "the server's response is not a SASL response; check the security protocol");
  auto bytes = std::make_unique<std::string>(static_cast<size_t>(size) - sizeof(int32_t), '\0');
  DOHLE_CO_RETURN_IF_ERROR(co_await env::ReadExactly(connection_, bytes->data(), bytes->size()));
  RawResponse response;
  response.body = *bytes;
  response.bytes = std::move(bytes);
  response.version = kLoginVersion;
  co_return response;
}

env::Task<Status> Login::Begin() {
  kafka::SaslHandshakeRequest request;
  request.mechanism = options_.mechanism->name();
  return Send(AnyRequest(std::move(request)));
}

env::Task<Status> Login::ReceiveHandshake() {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto response,
                            co_await AwaitResponse<kafka::SaslHandshakeResponse>(Receive()));
  const auto error = static_cast<kafka::ErrorCode>(response.message.error_code);
  if (error == kafka::ErrorCode::kNone) co_return OkStatus();
  if (error != kafka::ErrorCode::kUnsupportedSaslMechanism) {
    co_return MakeStatus(StatusCode::kUnauthenticated, ErrorCause::kListenerWithoutSasl,
                         "the server responded to the handshake with {}; check that its listener uses SASL",
                         kafka::Name(error));
  }
  const std::vector<std::string_view> enabled(response.message.mechanisms.begin(),
                                              response.message.mechanisms.end());
  co_return MakeStatus(StatusCode::kUnauthenticated, ErrorCause::kMechanismDisabled,
                       "the server has enabled only these mechanisms: {}", fmt::join(enabled, ", "));
}

env::Task<StatusOr<absl::Duration>> Login::Finish() {
  DOHLE_CO_RETURN_IF_ERROR(co_await ReceiveHandshake());
  const std::unique_ptr<ClientExchange> exchange = options_.mechanism->NewExchange(options_.server);
  std::string challenge;
  absl::Duration lifetime = absl::InfiniteDuration();
  for (int i = 0; i < kMaxLoginSteps; ++i) {
    DOHLE_CO_ASSIGN_OR_RETURN(const ClientStep step, co_await exchange->Respond(challenge));
    if (!step.token) {
      DOHLE_CHECK(step.complete);
      co_return lifetime;
    }
    kafka::SaslAuthenticateRequest request;
    request.auth_bytes = *step.token;
    env::Task<Status> send = Send(AnyRequest(std::move(request)));
    DOHLE_CO_RETURN_IF_ERROR(co_await std::move(send));
    DOHLE_CO_ASSIGN_OR_RETURN(const auto received,
                              co_await AwaitResponse<kafka::SaslAuthenticateResponse>(Receive()));
    const kafka::SaslAuthenticateResponse& response = received.message;
    if (response.error_code != 0) {
      co_return MakeStatus(StatusCode::kUnauthenticated, "the server responded with {}: {}",
                           kafka::Name(static_cast<kafka::ErrorCode>(response.error_code)),
                           response.error_message.value_or(kafka::Text()).view());
    }
    if (response.session_lifetime_ms > 0) lifetime = absl::Milliseconds(response.session_lifetime_ms);
    if (step.complete) co_return lifetime;
    challenge = response.auth_bytes.view();
  }
  co_return absl::UnauthenticatedError("the server sends too many challenges");
}

}  // namespace dohle::sasl
