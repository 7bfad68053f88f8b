#include "broker/server/api/forwarding.h"

#include <algorithm>

#include "broker/server/api/large_requests.h"
#include "broker/server/api/services.h"
#include "broker/server/node/controller_channel.h"
#include "lib/env/address_bytes.h"
#include "lib/env/env.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/default_principal_data.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(50);

// Returns the principal that Apache Kafka serializes for clients of a PLAINTEXT listener. Dohle does not
// authenticate clients, so it is the only principal.
std::string AnonymousPrincipal() {
  kafka::DefaultPrincipalData principal;
  principal.type = "User";
  principal.name = "ANONYMOUS";
  return kafka::EncodeVersionPrefixed(principal, 0);
}

absl::Duration TimeLeft(const RequestContext& context) {
  return context.received_at + kForwardTimeout - context.services.env.clock.Now();
}

}  // namespace

env::Task<StatusOr<std::string>> ForwardFrame(RequestContext& context, std::string_view frame) {
  kafka::EnvelopeRequest envelope;
  envelope.request_data = frame;
  envelope.request_principal = kafka::Text(AnonymousPrincipal());
  envelope.client_host_address = kafka::Text(env::AddressBytes(context.connection.client_host));
  ControllerChannel& channel = context.services.controller_channel;
  auto answer = co_await channel.Call<kafka::EnvelopeResponse>(envelope, TimeLeft(context));
  if (!answer.ok()) co_return answer.status();
  const auto error = static_cast<kafka::ErrorCode>(answer->message.error_code);
  if (error != kafka::ErrorCode::kNone || !answer->message.response_data) {
    co_return MakeStatus(StatusCode::kInternal, "the active controller refused the request: {}",
                         kafka::Name(error));
  }
  co_return std::string(answer->message.response_data->view());
}

namespace {

// The result of an attempt to forward a request.
struct Forwarded {
  // True if the request must be served locally, because this node is the active controller or because no
  // active controller could be reached.
  bool serve_here = false;
  // The encoded response for the client, if `serve_here` is false. It is nullopt if the controller rejected
  // the envelope, in which case the connection is closed.
  std::optional<kafka::EncodedMessage> answer;
};

// Forwards the whole request, unless this node is the active controller. Calls RequestContext::AllowNext()
// before it waits for the controller. Sets `overloaded` if too many requests are waiting already.
env::Task<Forwarded> Forward(RequestContext& context, bool* overloaded) {
  Forwarded result;
  if (context.services.controller_channel.is_local()) {
    result.serve_here = true;
    co_return result;
  }
  context.AllowNext();
  StatusOr<std::string> answer = co_await ForwardFrame(context, context.frame());
  if (answer.ok()) {
    kafka::Writer writer(sizeof(int32_t) + answer->size());
    writer.Int32(static_cast<int32_t>(answer->size()));
    writer.Raw(*answer);
    result.answer = writer.Finish();
  } else if (answer.status().code() == StatusCode::kInternal) {
    log::LimitedWarning(
        "server",
        "Closing the connection from {}. Its request could not be forwarded to the active controller: {}",
        context.connection.client_host, Message(answer.status()));
    context.CloseConnection();
  } else {
    result.serve_here = true;
    *overloaded = absl::IsResourceExhausted(answer.status());
  }
  co_return result;
}

}  // namespace

env::Task<bool> WaitForRetry(RequestContext& context) {
  const auto& errors = context.errors.others;
  const auto not_controller = static_cast<int16_t>(kafka::ErrorCode::kNotController);
  if (std::find(errors.begin(), errors.end(), not_controller) == errors.end()) co_return false;
  ControllerChannel& channel = context.services.controller_channel;
  // If this node is the active controller and still returned NOT_CONTROLLER, its metadata log has failed.
  if (channel.is_local() || TimeLeft(context) <= absl::ZeroDuration()) co_return false;
  co_return co_await channel.WaitForChange(kPause);
}

env::Task<std::optional<kafka::EncodedMessage>> ServeOnActiveController(
    RequestContext& context, std::string_view body, bool (*accept)(RequestContext&, std::string_view body),
    ServeFunction serve) {
  bool accepted = false;
  const auto check = [&] { accepted = accept(context, body); };
  if (body.size() >= kMinLargeRequestBytes) {
    co_await RunOnWorker(context, check);
  } else {
    check();
  }
  if (!accepted) co_return std::nullopt;
  context.tally_errors = true;  // WaitForRetry() looks for NOT_CONTROLLER among the errors.
  for (;;) {
    bool overloaded = false;
    Forwarded forwarded = co_await Forward(context, &overloaded);
    if (!forwarded.serve_here) co_return std::move(forwarded.answer);
    context.errors = {};
    std::optional<kafka::EncodedMessage> response = co_await serve(context, body);
    // The response reports NOT_CONTROLLER, so the client retries and the request does not wait here.
    if (overloaded) co_return response;
    const bool again = co_await WaitForRetry(context);
    if (!again) co_return response;
  }
}

}  // namespace dohle::server
