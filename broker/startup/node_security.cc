#include "broker/startup/node_security.h"

#include <algorithm>
#include <utility>

#include "lib/env/limited_log.h"
#include "lib/env/run_on.h"

namespace dohle {
namespace {

env::Env WithTransport(const env::Env& env, env::Transport& transport) {
  return {env.clock,         env.random,    env.file_system,        transport,
          env.blocking_pool, env.executors, env.background_executor};
}

}  // namespace

env::Task<Status> NodeSecurity::Start(metrics::Registry& registry) {
  DOHLE_CO_RETURN_IF_ERROR(co_await tls_.Start(registry));
  // Loading reads a file at most, and the event loops have no connections yet.
  DOHLE_CO_RETURN_IF_ERROR(authentication_.Load(tls_.inter_broker_transport(), tls_.controller_transport()));
  inter_broker_env_.emplace(WithTransport(env_, authentication_.to_brokers()));
  controller_env_.emplace(WithTransport(env_, authentication_.to_controllers()));
  co_return co_await authentication_.Start();
}

env::Task<void> NodeSecurity::ReloadSasl() {
  const std::shared_ptr<const server::LoadedConfig> now = config_.Current();
  if (now == applied_) co_return;
  const Status status = co_await authentication_.Reload(now->values, /*validate_only=*/false);
  if (status.ok()) {
    applied_ = now;
  } else {
    log::LimitedError("sasl", "The dynamic SASL settings are rejected, so the previous ones stay in use. {}",
                      Message(status));
  }
}

env::Task<void> NodeSecurity::WatchSasl(env::RunningTasks::Hold /*hold*/) {
  for (;;) {
    const bool stopped = co_await stop_.SleepFor(server::kTlsReloadInterval);
    if (stopped) break;
    co_await ReloadSasl();
  }
}

env::Task<void> NodeSecurity::ApplyStoredSettings() {
  co_await tls_.ApplyStoredSettings();
  if (!authentication_.has_listeners()) co_return;
  co_await ReloadSasl();
  env::Spawn(*env_.executors.front(), WatchSasl(running_.Take()));
}

env::Task<Status> NodeSecurity::CheckChange(server::EffectiveValues values, std::vector<std::string> keys) {
  // A stored SASL setting that is invalid must not prevent other changes.
  if (std::ranges::any_of(keys, &server::IsSaslKey)) {
    auto check = authentication_.Reload(values, /*validate_only=*/true);
    const Status status = co_await env::RunOn(*env_.executors.front(), std::move(check));
    if (!status.ok()) co_return status;
  }
  co_return co_await tls_.CheckChange(std::move(values), std::move(keys));
}

env::Task<void> NodeSecurity::Stop() {
  stop_.Stop();
  co_await running_.WaitUntilIdle();
  co_await authentication_.Stop();
  co_await tls_.Stop();
}

}  // namespace dohle
