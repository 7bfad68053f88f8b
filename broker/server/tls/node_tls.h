// Provides TLS for all listeners and outgoing connections of a node, and keeps their certificates up to date.
// If no listener uses TLS, the class starts no task and does not initialize OpenSSL.
//
// Start(), ApplyStoredSettings(), AddListener(), RemoveListener() and Stop() must run on the first executor,
// one at a time. The other methods are thread-safe once Start() has succeeded.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/secure_stream.h"
#include "broker/server/tls/listener_tls.h"
#include "lib/env/lane.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::server {

// A changed file or dynamic setting takes effect within this time, plus the time to load it.
inline constexpr absl::Duration kTlsReloadInterval = absl::Seconds(2);

class FairWorkerPool;

class NodeTls {
 public:
  // The arguments must outlive this object.
  NodeTls(env::Env& env, const LiveConfig& config);

  // Return the transports for the inter-broker listener and for the controller listener of other nodes. They
  // are the plain transport if that listener does not use TLS, or if its mode is TlsMode::kAllow. They must not
  // connect before Start() has succeeded.
  env::Transport& inter_broker_transport() { return inter_broker_ ? *inter_broker_ : env_.transport; }
  env::Transport& controller_transport() { return controller_ ? *controller_ : env_.transport; }

  // Loads the stores of the static configuration, and starts to watch them. `registry` must outlive this
  // object. Returns kInvalidArgument with a message for the administrator if a listener cannot work.
  env::Task<Status> Start(metrics::Registry& registry);
  // Applies the dynamic settings to the broker listeners. Call it when the metadata has been loaded, and
  // before these listeners accept connections.
  env::Task<void> ApplyStoredSettings();
  // Load and drop the stores of a listener that was added dynamically. Both functions do nothing for a
  // listener of the static configuration, or for one without TLS. The errors are those of Start().
  env::Task<Status> AddListener(ListenerConfig listener, EffectiveValues values);
  void RemoveListener(const std::string& name);
  // Stops watching the stores. The current certificates stay usable.
  env::Task<void> Stop();

  // Returns the function that secures the accepted connections of `listener`, or an empty function if the
  // listener does not use TLS.
  SecureStreamFactory AcceptorFor(const std::string& listener) const;

  // Returns the reason if a listener would reject the configuration `values`. A listener is only checked if
  // its settings change, or if `keys` names one of them. Setting a location again therefore checks its file.
  // `listeners` are the broker listeners that `values` define.
  env::Task<Status> CheckChange(EffectiveValues values, std::vector<ListenerConfig> listeners,
                                std::vector<std::string> keys) const;

  // Returns the first error of CheckUsable() for the current credentials. Start() only logs these errors,
  // because a replaced file can repair them. The call takes milliseconds.
  Status CheckListeners() const;

  // Returns the page /certificates, which lists the certificates that all listeners use for new connections.
  std::string CertificatesPage() const;

 private:
  using ByName = std::map<std::string, std::shared_ptr<ListenerTls>>;

  // Returns whether the listener `name` was added dynamically and is not among `listeners`.
  bool IsRemoved(const std::string& name, const std::vector<ListenerConfig>& listeners) const;
  Status OpenListener(TlsUse use, const EffectiveValues& values);
  std::unique_ptr<env::Transport> MakeTransport(const std::string& listener);
  env::Task<void> Reload(ListenerTls::State broker_listeners);
  env::Task<void> Watch(env::RunningTasks::Hold hold);

  env::Env& env_;
  const LiveConfig& live_config_;
  const BrokerConfig& config_;
  const std::shared_ptr<FairWorkerPool> workers_;
  std::map<std::string, TlsUse> uses_;  // The listeners of the static configuration.
  metadata::Published<ByName> listeners_;
  metrics::Registry* registry_ = nullptr;
  bool watching_ = false;
  std::unique_ptr<env::Transport> inter_broker_;
  std::unique_ptr<env::Transport> controller_;
  env::Lane reload_lane_;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle::server
