#include "broker/startup/listeners.h"

#include <utility>

#include "broker/format/auto_format.h"
#include "broker/server/authentication/user_revocation.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/listener_changes.h"
#include "broker/startup/component_options.h"
#include "broker/startup/descriptor_shares.h"
#include "lib/base/log.h"

namespace dohle {

Listeners::Listeners(server::ListenerRole role, env::Env& env, const server::LiveConfig& config,
                     std::string host_name)
    : role_(role),
      env_(env),
      live_config_(config),
      config_(config.startup_config()),
      host_name_(std::move(host_name)) {}

server::ListenerOptions Listeners::OptionsOf(const server::ListenerConfig& listener) const {
  server::ListenerOptions options{listener.name, listener.endpoint, listener.protocol};
  // An earlier listener of the same name may have had another protocol.
  if (kafka::UsesSasl(listener.protocol))
    options.authentication = security_->authentication().FindListener(listener.name);
  options.secure = security_->tls().AcceptorFor(listener.name);
  // No record may lock the nodes or the operator out, because they could not repair it.
  if (users_ != nullptr && listener.protocol != kafka::SecurityProtocol::kPlaintext &&
      listener.name != config_.config.listeners.inter_broker_listener) {
    options.new_revocation_check = server::CheckUserRegistry(*users_);
  }
  return options;
}

Status Listeners::Bind(const server::ServerMetrics& metrics, NodeSecurity& security,
                       server::ClientQuotas& quotas, const metadata::MetadataCache* users) {
  const std::vector<server::ListenerConfig>& listeners =
      for_controller() ? config_.config.listeners.controller : config_.config.listeners.broker;
  if (listeners.empty()) return OkStatus();
  server::KafkaServerOptions options = ToServerOptions(config_.config, listeners);
  security_ = &security;
  users_ = users;
  const std::shared_ptr<const server::LoadedConfig> current = live_config_.Current();
  for (size_t i = 0; i < listeners.size(); ++i) {
    const server::ListenerConfig* const wanted =
        for_controller() ? &listeners[i]
                         : server::FindListener(current->config.listeners.broker, listeners[i].name);
    if (wanted == nullptr || wanted->endpoint != listeners[i].endpoint) {
      options.listeners[i].closed = true;
    } else {
      options.listeners[i] = OptionsOf(listeners[i]);
      open_.push_back(listeners[i]);
    }
  }
  indexed_.Set(std::make_shared<const std::vector<server::ListenerConfig>>(listeners));
  options.metrics = &metrics;
  options.role = role_;
  options.trust_follower_greeting = !server::ReadAuthorizerConfig(config_).has_value();
  const DescriptorShares shares = ShareDescriptors(env_.file_system);
  if (for_controller()) {
    options.max_descriptors = shares.controller_listeners;
    options.memory_budget_bytes = server::kNodeMemoryBudgetBytes;
  } else {
    options.max_descriptors = shares.broker_listeners;
    options.throttle_address = [&quotas](std::string_view host) { return quotas.AdmitConnection(host); };
    const int64_t configured_bytes = config_.config.queued_max_request_bytes;
    if (configured_bytes > 0) options.memory_budget_bytes = configured_bytes;
  }
  // A dynamic limit could otherwise close the controller listener, which is needed to remove that limit.
  const bool locked = for_controller() && config_.config.dohle_listeners_locked;
  options.connection_limits = [this, &listeners, locked] {
    if (locked) return ToConnectionLimits(config_.config, listeners);
    const std::shared_ptr<const server::LoadedConfig> now = live_config_.Current();
    return ToConnectionLimits(now->config, *indexed_.Current());
  };
  server_ = std::make_unique<server::KafkaServer>(env_, std::move(options));
  return server_->Start();
}

env::Task<void> Listeners::BindDynamic() {
  DOHLE_CHECK(server_ != nullptr && !for_controller());
  follows_ = true;
  if (QueueCurrentConfig()) co_await Follow(running_.Take());
}

env::Task<void> Listeners::Publish(const metadata::MetadataUpdate& /*update*/) {
  // Opening a listener reads files and may ask an identity provider, which must not delay the metadata.
  if (follows_ && QueueCurrentConfig()) env::Spawn(*env_.executors.front(), Follow(running_.Take()));
  co_return;
}

bool Listeners::QueueCurrentConfig() {
  const std::shared_ptr<const server::LoadedConfig> previous = std::exchange(seen_, live_config_.Current());
  if (previous == seen_) return false;
  const std::vector<server::ListenerConfig>& wanted = seen_->config.listeners.broker;
  bool is_applied = pending_.empty() && wanted.size() == open_.size();
  for (const server::ListenerConfig& listener : wanted) is_applied &= server::HasListener(open_, listener);
  if (is_applied) return false;
  pending_.push_back(seen_);
  return pending_.size() == 1;
}

env::Task<void> Listeners::Follow(env::RunningTasks::Hold /*hold*/) {
  for (; follows_ && !pending_.empty(); pending_.pop_front()) {
    const std::vector<server::ListenerConfig>& wanted = pending_.front()->config.listeners.broker;
    for (size_t i = open_.size(); i-- > 0;) {
      if (server::HasListener(wanted, open_[i])) continue;
      const std::string name = open_[i].name;
      DOHLE_CHECK(name != config_.config.listeners.inter_broker_listener);
      open_.erase(open_.begin() + static_cast<std::ptrdiff_t>(i));
      co_await server_->CloseListener(name);
      co_await security_->RemoveListener(name);
      log::Info("server", "Closed listener {}, because the dynamic settings have removed it.", name);
    }
    for (const server::ListenerConfig& listener : wanted) {
      // A listener that a later configuration removes may have lost its security settings with it.
      if (server::HasListener(open_, listener) ||
          !server::HasListener(live_config_.Current()->config.listeners.broker, listener))
        continue;
      const bool opened = co_await Open(listener);
      // Without an advertised listener, its clients could not reach the partitions that this broker leads.
      if (opened || !server::HasListener(config_.config.listeners.advertised, listener)) continue;
      co_await Open(*server::FindListener(config_.config.listeners.broker, listener.name));
    }
  }
}

env::Task<bool> Listeners::Open(server::ListenerConfig listener) {
  Status status = co_await security_->AddListener(listener);
  if (status.ok()) {
    auto indexed = std::make_shared<std::vector<server::ListenerConfig>>(*indexed_.Current());
    if (server::FindListener(*indexed, listener.name) == nullptr) indexed->push_back(listener);
    indexed_.Set(std::move(indexed));
    status = co_await server_->OpenListener(OptionsOf(listener));
  }
  if (!status.ok()) {
    log::Error("server", "Listener {} cannot be opened. Correct the dynamic settings of this broker. {}",
               listener.name, Message(status));
    co_await security_->RemoveListener(listener.name);
    co_return false;
  }
  log::Info("server", "Opened listener {} on {}.", listener.name, ToString(listener.endpoint));
  open_.push_back(std::move(listener));
  co_return true;
}

void Listeners::Serve(const server::ApiTable& apis, server::RequestMetricsTable& request_metrics) {
  if (server_ == nullptr) return;
  const bool metrics_enabled = config_.config.metrics_port >= 0;
  dispatcher_ = apis.MakeDispatcher(role_, metrics_enabled ? &request_metrics : nullptr);
  server_->Serve(*dispatcher_);
}

env::Task<void> Listeners::Stop() {
  follows_ = false;
  co_await running_.WaitUntilIdle();
  if (server_ != nullptr) co_await server_->Stop();
}

std::vector<metadata::ListenerEndpoint> Listeners::AdvertisedEndpoints() const {
  const bool advertises_open = server_ != nullptr && config_.values.Set("advertised.listeners") == nullptr;
  std::vector<metadata::ListenerEndpoint> endpoints =
      ToEndpoints(for_controller()  ? ControllerEndpoints(config_.config, host_name_)
                  : advertises_open ? open_
                                    : config_.config.listeners.advertised);
  for (metadata::ListenerEndpoint& endpoint : endpoints) {
    if (endpoint.host.empty()) endpoint.host = host_name_;
    if (endpoint.port != 0 || server_ == nullptr) continue;
    for (const server::ListenerOptions& local : server_->local_listeners()) {
      if (local.name == endpoint.name) endpoint.port = local.endpoint.port;
    }
  }
  return endpoints;
}

}  // namespace dohle
