#include "broker/startup/node_security.h"

#include <algorithm>
#include <utility>

#include "broker/server/config/listener_changes.h"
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

std::vector<std::string> NodeSecurity::AddedSaslAmong(
    const std::vector<server::ListenerConfig>& listeners) const {
  std::vector<std::string> names;
  for (const std::string& name : added_sasl_) {
    if (server::FindListener(listeners, name) != nullptr) names.push_back(name);
  }
  return names;
}

env::Task<void> NodeSecurity::ReloadSasl() {
  const std::shared_ptr<const server::LoadedConfig> now = config_.Current();
  if (now == applied_) co_return;
  auto reload = authentication_.Reload(now->values, AddedSaslAmong(now->config.listeners.broker),
                                       /*validate_only=*/false);
  const Status status = co_await std::move(reload);
  if (status.ok()) {
    applied_ = now;
  } else if (!watches_sasl_) {
    const bool lacks_listener = now->config.controller_role && now->config.listeners.controller.empty();
    const char* preparation =
        lacks_listener
            ? " That command needs a controller listener, so first add CONTROLLER://localhost:9093 to "
              "listeners, set controller.listener.names=CONTROLLER, give it a protocol in "
              "listener.security.protocol.map, and restart the broker."
            : "";
    log::LimitedError(
        "sasl",
        "The broker waits, because its dynamic SASL settings are invalid. {} Remove them with `dohle "
        "cluster config unset KEY --broker {} --controllers -b CONTROLLER`, or correct the file "
        "that they name and restart the broker.{}",
        Message(status), ToString(now->config.node_id), preparation);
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
  // The static settings are no substitute, because they may admit a user whom the stored ones have removed.
  while (applied_ == nullptr) {
    waits_for_sasl_ = true;
    const bool stopped = co_await stop_.SleepFor(server::kTlsReloadInterval);
    if (stopped) co_return;
    co_await ReloadSasl();
  }
  waits_for_sasl_ = false;
  watches_sasl_ = true;
  env::Spawn(*env_.executors.front(), WatchSasl(running_.Take()));
}

env::Task<Status> NodeSecurity::AddListener(server::ListenerConfig listener) {
  const std::shared_ptr<const server::LoadedConfig> now = config_.Current();
  DOHLE_CHECK(server::HasListener(now->config.listeners.broker, listener));
  if (server::HasListener(config_.startup_config().config.listeners.broker, listener)) co_return OkStatus();
  Status status;
  if (kafka::UsesSasl(listener.protocol)) {
    if (!std::exchange(watches_sasl_, true)) env::Spawn(*env_.executors.front(), WatchSasl(running_.Take()));
    added_sasl_.push_back(listener.name);
    auto reload = authentication_.Reload(now->values, AddedSaslAmong(now->config.listeners.broker),
                                         /*validate_only=*/false);
    status = co_await std::move(reload);
  }
  if (status.ok()) status = co_await tls_.AddListener(listener, now->values);
  co_return status;
}

env::Task<void> NodeSecurity::RemoveListener(std::string name) {
  tls_.RemoveListener(name);
  if (std::erase(added_sasl_, name) == 0) co_return;
  applied_ = nullptr;
  co_await ReloadSasl();
}

env::Task<Status> NodeSecurity::CheckSasl(server::EffectiveValues values,
                                          std::vector<server::ListenerConfig> listeners, bool has_sasl_key) {
  std::vector<std::string> added = AddedSaslAmong(listeners);
  const size_t open = added.size();
  for (const server::ListenerConfig& listener : listeners) {
    if (kafka::UsesSasl(listener.protocol) && std::ranges::count(added, listener.name) == 0 &&
        !server::HasListener(config_.Current()->config.listeners.broker, listener) &&
        !server::HasListener(config_.startup_config().config.listeners.broker, listener))
      added.push_back(listener.name);
  }
  // A stored SASL setting that is invalid must not prevent other changes.
  if (!has_sasl_key && added.size() == open) co_return OkStatus();
  co_return co_await authentication_.Reload(std::move(values), std::move(added), /*validate_only=*/true);
}

env::Task<Status> NodeSecurity::CheckChange(server::EffectiveValues values, std::vector<std::string> keys) {
  DOHLE_CO_ASSIGN_OR_RETURN(const server::BrokerConfig after, server::MakeBrokerConfig(values));
  // A JAAS entry can be a placeholder, which a change of the providers may leave unresolved.
  const bool has_sasl_key = std::ranges::any_of(keys, [](const std::string& key) {
    return server::IsSaslKey(key) || key.starts_with("config.providers");
  });
  if (has_sasl_key || std::ranges::any_of(keys, &server::IsListenersKey)) {
    auto check = CheckSasl(values, after.listeners.broker, has_sasl_key);
    const Status status = co_await env::RunOn(*env_.executors.front(), std::move(check));
    if (!status.ok()) co_return status;
  }
  co_return co_await tls_.CheckChange(std::move(values), after.listeners.broker, std::move(keys));
}

env::Task<void> NodeSecurity::Stop() {
  stop_.Stop();
  co_await running_.WaitUntilIdle();
  co_await authentication_.Stop();
  co_await tls_.Stop();
}

}  // namespace dohle
