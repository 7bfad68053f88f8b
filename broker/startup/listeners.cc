#include "broker/startup/listeners.h"

#include <utility>

#include "broker/format/auto_format.h"
#include "broker/server/authentication/user_revocation.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/startup/component_options.h"
#include "broker/startup/descriptor_shares.h"

namespace dohle {

Listeners::Listeners(server::ListenerRole role, env::Env& env, const server::LiveConfig& config,
                     std::string host_name)
    : role_(role),
      env_(env),
      live_config_(config),
      config_(config.startup_config()),
      host_name_(std::move(host_name)) {}

Status Listeners::Bind(const server::ServerMetrics& metrics, NodeSecurity& security,
                       server::ClientQuotas& quotas, const metadata::MetadataCache* users) {
  const std::vector<server::ListenerConfig>& listeners =
      for_controller() ? config_.config.listeners.controller : config_.config.listeners.broker;
  if (listeners.empty()) return OkStatus();
  server::KafkaServerOptions options = ToServerOptions(config_.config, listeners);
  for (server::ListenerOptions& listener : options.listeners) {
    listener.authentication = security.authentication().FindListener(listener.name);
    listener.secure = security.tls().AcceptorFor(listener.name);
    // No record may lock the nodes or the operator out, because they could not repair it.
    if (users != nullptr && listener.protocol != kafka::SecurityProtocol::kPlaintext &&
        listener.name != options.inter_broker_listener) {
      listener.new_revocation_check = server::CheckUserRegistry(*users);
    }
  }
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
    return ToConnectionLimits(now->config, listeners);
  };
  server_ = std::make_unique<server::KafkaServer>(env_, std::move(options));
  return server_->Start();
}

void Listeners::Serve(const server::ApiTable& apis, server::RequestMetricsTable& request_metrics) {
  if (server_ == nullptr) return;
  const bool metrics_enabled = config_.config.metrics_port >= 0;
  dispatcher_ = apis.MakeDispatcher(role_, metrics_enabled ? &request_metrics : nullptr);
  server_->Serve(*dispatcher_);
}

env::Task<void> Listeners::Stop() {
  if (server_ != nullptr) co_await server_->Stop();
}

std::vector<metadata::ListenerEndpoint> Listeners::AdvertisedEndpoints() const {
  std::vector<metadata::ListenerEndpoint> endpoints =
      ToEndpoints(for_controller() ? ControllerEndpoints(config_.config, host_name_)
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
