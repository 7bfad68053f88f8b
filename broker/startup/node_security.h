// NodeSecurity owns the components that encrypt and authenticate a node's connections.
//
// The components that connect to other nodes know nothing about security. They receive an Env whose transport
// returns connections that are already encrypted and authenticated, as the listener's protocol demands.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/authentication/node_authentication.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/tls/node_tls.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle {

class NodeSecurity {
 public:
  // The arguments must outlive this object.
  NodeSecurity(env::Env& env, const server::LiveConfig& config)
      : env_(env), tls_(env, config), config_(config), authentication_(env, config.startup_config()) {}

  // Loads the settings and starts the components. Returns kInvalidArgument if a setting is invalid. Both
  // functions must run on the first executor. Stop() may be called even if Start() has not succeeded.
  env::Task<Status> Start(metrics::Registry& registry);
  env::Task<void> Stop();

  // Applies the dynamic settings to the broker listeners, and follows them from now on. Call it once on the first
  // executor, when the metadata has been loaded and before these listeners accept connections. It waits until the
  // stored SASL settings are valid, or until Interrupt() is called. The listeners must not be opened after Interrupt().
  env::Task<void> ApplyStoredSettings();
  void Interrupt() { stop_.Stop(); }
  // The flag is true during that wait. Any thread may read it.
  const std::atomic<bool>& waits_for_sasl() const { return waits_for_sasl_; }
  // Prepares TLS and SASL for a broker listener of the current configuration that is about to be opened. Call
  // RemoveListener() after an error too. This function and the next one must follow ApplyStoredSettings() on
  // the first executor, and their calls must not overlap.
  env::Task<Status> AddListener(server::ListenerConfig listener);
  // Releases the stores and the mechanisms of a closed listener, unless the static configuration has it.
  env::Task<void> RemoveListener(std::string name);
  // Returns the reason if a listener would reject the configuration `values`, in which the settings `keys` have
  // changed. It may be awaited on any executor.
  env::Task<Status> CheckChange(server::EffectiveValues values, std::vector<std::string> keys);

  server::NodeTls& tls() { return tls_; }
  server::NodeAuthentication& authentication() { return authentication_; }

  // Returns the environment for connections to the inter-broker listener of other brokers. This function and
  // the next one require that Start() has succeeded.
  env::Env& inter_broker_env() { return *inter_broker_env_; }
  // Returns the environment for connections to the listener of the controllers.
  env::Env& controller_env() { return *controller_env_; }

 private:
  // Returns the names in `added_sasl_` that are still among `listeners`.
  std::vector<std::string> AddedSaslAmong(const std::vector<server::ListenerConfig>& listeners) const;
  env::Task<Status> CheckSasl(server::EffectiveValues values, std::vector<server::ListenerConfig> listeners,
                              bool has_sasl_key);
  env::Task<void> ReloadSasl();
  env::Task<void> WatchSasl(env::RunningTasks::Hold hold);

  env::Env& env_;
  server::NodeTls tls_;
  const server::LiveConfig& config_;
  server::NodeAuthentication authentication_;
  std::optional<env::Env> inter_broker_env_;
  std::optional<env::Env> controller_env_;
  std::shared_ptr<const server::LoadedConfig> applied_;  // The last configuration that SASL has accepted.
  // The SASL listeners of AddListener() that the static configuration lacks.
  std::vector<std::string> added_sasl_;
  bool watches_sasl_ = false;
  std::atomic<bool> waits_for_sasl_{false};
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle
