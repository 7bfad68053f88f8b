#include "broker/server/network/background_dispatch.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/server/network/limits.h"
#include "lib/env/one_shot.h"
#include "lib/kafka/reader.h"

namespace dohle::server {
namespace {

// The parts of the background context that the connection needs after the handler has returned.
struct BackgroundResult {
  std::optional<kafka::EncodedMessage> response;
  std::optional<CloseReason> close_reason;
  const ApiMetrics* metrics = nullptr;
  env::MonotonicTime muted_until;
  int64_t throttle_us = 0;
};

// The posted functions may refer to `outer` and its connection. They run before the connection receives the
// result, because the result is posted too, and an executor keeps the order of the work from one thread.
env::Task<void> RunInBackground(const Dispatcher& dispatcher, RequestContext& outer, env::Executor& home,
                                ConnectionInfo connection, std::span<char> frame,
                                std::shared_ptr<env::OneShot<BackgroundResult>> done) {
  RequestContext context(connection, frame, outer.received_at);
  context.OnNextAllowed([&home, &outer] { home.Post([&outer] { outer.AllowNext(); }); });
  context.suspended_at = outer.received_at;  // The change of thread was the first suspension.
  BackgroundResult result;
  result.response = co_await dispatcher.Dispatch(context, context.frame());
  result.close_reason = context.close_reason();
  result.metrics = context.metrics;
  result.muted_until = connection.muted_until;
  result.throttle_us = context.throttle_us;
  context.ReleaseMemory();
  home.Post([done, result = std::move(result)]() mutable { done->Set(std::move(result)); });
}

}  // namespace

bool BelongsInBackground(std::string_view frame) {
  if (frame.size() < kMinLargeRequestBytes) return false;
  using enum kafka::ApiKey;
  const auto key = static_cast<kafka::ApiKey>(kafka::Reader(frame).Int16());
  return key != kProduce && key != kJoinGroup && key != kSyncGroup && key != kShareFetch &&
         !IsNodeTraffic(key);
}

env::Task<std::optional<kafka::EncodedMessage>> DispatchInBackground(env::Executor& background,
                                                                     const Dispatcher& dispatcher,
                                                                     RequestContext& context,
                                                                     MemoryAccount& memory) {
  env::Executor& home = *env::Executor::Current();
  ConnectionInfo connection;
  connection.client_host = context.connection.client_host;
  connection.client_address = context.connection.client_address;
  connection.client_port = context.connection.client_port;
  connection.client_software_name = context.connection.client_software_name;
  connection.client_software_version = context.connection.client_software_version;
  connection.listener_name = context.connection.listener_name;
  connection.security_protocol = context.connection.security_protocol;
  connection.principal = context.connection.principal;
  connection.charge_memory = [&home, &memory, budget = memory.budget()](int64_t bytes) {
    home.Post([&memory, bytes] { memory.Adjust(bytes); });
    return !budget->exhausted();
  };
  const auto done = std::make_shared<env::OneShot<BackgroundResult>>();
  env::Spawn(background, RunInBackground(dispatcher, context, home, std::move(connection),
                                         context.Writable(context.frame()), done));
  std::optional<BackgroundResult> result = co_await done->WaitForever();
  if (result->close_reason) context.CloseConnection(*result->close_reason);
  context.metrics = result->metrics;
  context.connection.muted_until = std::max(context.connection.muted_until, result->muted_until);
  context.throttle_us = result->throttle_us;
  co_return std::move(result->response);
}

}  // namespace dohle::server
