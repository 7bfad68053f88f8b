#include "broker/server/api/forwarding.h"

#include "broker/server/api/throttling.h"
#include "broker/server/network/limits.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(50);

// Prepends the size to the controller's response.
kafka::EncodedMessage WithSizePrefix(std::string_view response) {
  kafka::Writer writer(sizeof(int32_t) + response.size());
  writer.Int32(static_cast<int32_t>(response.size()));
  writer.Raw(response);
  return writer.Finish();
}

}  // namespace

absl::Duration Forwarder::TimeLeft(const RequestContext& context) const {
  return context.received_at + kForwardTimeout - clock_.Now();
}

env::Task<StatusOr<std::string>> Forwarder::ForwardFrame(RequestContext& context,
                                                         std::string_view frame) const {
  const kafka::EnvelopeRequest envelope = MakeEnvelope(OriginalClientOf(context), frame);
  auto result = co_await channel_.Call<kafka::EnvelopeResponse>(envelope, TimeLeft(context));
  if (!result.ok()) co_return result.status();
  const StatusOr<std::string_view> response = OpenEnvelope(result->message);
  if (!response.ok()) co_return response.status();
  co_return std::string(*response);
}

env::Task<std::optional<kafka::EncodedMessage>> Forwarder::ServeOnActiveController(
    RequestContext& context, std::string_view body, AcceptFunction accept, const ServeFunction& serve) const {
  bool accepted = false;
  const auto check = [&] { accepted = accept(context, body); };
  if (body.size() >= kMinLargeRequestBytes) {
    co_await workers_.light.Run(context.connection.client_host, check);
  } else {
    check();
  }
  if (!accepted) co_return std::nullopt;
  context.tally_errors = true;  // The loop looks for NOT_CONTROLLER among the errors.
  for (;;) {
    bool overloaded = false;
    if (!is_local()) {
      context.AllowNext();
      const StatusOr<std::string> forwarded = co_await ForwardFrame(context, context.frame());
      if (forwarded.ok()) {
        kafka::EncodedMessage relayed = WithSizePrefix(*forwarded);
        if (context.quota != nullptr) EndThrottlingOfForwarded(context, relayed);
        co_return relayed;
      }
      if (absl::IsInternal(forwarded.status())) {
        log::LimitedWarning(
            "server",
            "Closing the connection from {}. Its request could not be forwarded to the active controller: {}",
            context.connection.client_host, Message(forwarded.status()));
        context.CloseConnection();
        co_return std::nullopt;
      }
      overloaded = absl::IsResourceExhausted(forwarded.status());
    }
    // Either this node is the active controller, or no active controller could be reached.
    context.errors = {};
    std::optional<kafka::EncodedMessage> response = co_await serve(context, body);
    // If too many requests are waiting already, the client retries instead of the request waiting here.
    if (overloaded || !context.errors.Contains(kafka::ErrorCode::kNotController)) co_return response;
    // If this node is the active controller and still returned NOT_CONTROLLER, its metadata log has failed.
    if (is_local() || TimeLeft(context) <= absl::ZeroDuration()) co_return response;
    const bool running = co_await channel_.WaitForChange(kPause);
    if (!running) co_return response;
  }
}

}  // namespace dohle::server
