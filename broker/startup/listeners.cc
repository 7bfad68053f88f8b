#include "broker/startup/listeners.h"

#include <algorithm>
#include <utility>

#include "broker/format/auto_format.h"
#include "broker/server/handlers/all.h"
#include "broker/startup/component_options.h"
#include "broker/startup/descriptor_shares.h"

namespace dohle {

using server::ListenerRole;

namespace {

// Returns null if metrics are disabled, so that requests are not counted.
server::RequestMetricsTable* Counted(const server::LoadedConfig& config,
                                     server::RequestMetricsTable& requests) {
  return config.config.dohle.metrics_port < 0 ? nullptr : &requests;
}

}  // namespace

Listeners::Listeners(env::Env& env, const server::LiveConfig& config, const server::ServerMetrics& metrics,
                     server::RequestMetricsTable& requests, std::string host_name)
    : env_(env),
      live_config_(config),
      config_(config.startup_config()),
      metrics_(metrics),
      host_name_(std::move(host_name)),
      controller_apis_(server::ServedApis(ListenerRole::kController), Counted(config_, requests),
                       ListenerRole::kController),
      broker_apis_(server::ServedApis(ListenerRole::kBroker), Counted(config_, requests),
                   ListenerRole::kBroker) {}

Listeners::~Listeners() = default;

Status Listeners::Bind(const std::vector<server::ListenerConfig>& listeners, ListenerRole role,
                       std::unique_ptr<server::KafkaServer>* server) {
  if (listeners.empty()) return OkStatus();
  server::KafkaServerOptions options = ToServerOptions(config_, listeners);
  options.metrics = &metrics_;
  options.role = role;
  const DescriptorShares shares = ShareDescriptors(env_.file_system);
  if (role == ListenerRole::kController) {
    options.max_descriptors = shares.controller_listeners;
    options.memory_budget_bytes = server::kNodeMemoryBudgetBytes;
  } else {
    options.max_descriptors = shares.broker_listeners;
    const int64_t configured_bytes = config_.values.Int("queued.max.request.bytes");
    if (configured_bytes > 0) options.memory_budget_bytes = configured_bytes;
  }
  options.connection_limits = [this, &listeners] {
    const std::shared_ptr<const server::LoadedConfig> now = live_config_.Current();
    return ToConnectionLimits(now->config, listeners);
  };
  *server = std::make_unique<server::KafkaServer>(env_, std::move(options));
  return (*server)->Start();
}

Status Listeners::BindControllers() {
  return Bind(config_.config.listeners.controller, ListenerRole::kController, &controllers_);
}
Status Listeners::BindBrokers() {
  return Bind(config_.config.listeners.broker, ListenerRole::kBroker, &brokers_);
}

void Listeners::ServeControllers(server::Services& services) {
  if (controllers_ != nullptr) controllers_->Serve(services, controller_apis_);
}
void Listeners::ServeBrokers(server::Services& services) {
  if (brokers_ != nullptr) brokers_->Serve(services, broker_apis_);
}

env::Task<void> Listeners::StopControllers() {
  if (controllers_ != nullptr) co_await controllers_->Stop();
}
env::Task<void> Listeners::StopBrokers() {
  if (brokers_ != nullptr) co_await brokers_->Stop();
}

std::vector<metadata::ListenerEndpoint> Listeners::Advertised(
    const std::vector<server::ListenerConfig>& listeners, const server::KafkaServer* server) const {
  std::vector<metadata::ListenerEndpoint> endpoints = ToEndpoints(listeners);
  for (metadata::ListenerEndpoint& endpoint : endpoints) {
    if (endpoint.host.empty()) endpoint.host = host_name_;
    if (endpoint.port != 0 || server == nullptr) continue;
    for (const server::ListenerOptions& local : server->local_listeners()) {
      if (local.name == endpoint.name) endpoint.port = local.endpoint.port;
    }
  }
  return endpoints;
}

std::vector<metadata::ListenerEndpoint> Listeners::ControllerEndpoints() const {
  return Advertised(dohle::ControllerEndpoints(config_.config, host_name_), controllers_.get());
}

std::vector<metadata::ListenerEndpoint> Listeners::BrokerEndpoints() const {
  return Advertised(config_.config.listeners.advertised, brokers_.get());
}

std::vector<const server::KafkaServer*> Listeners::servers() const {
  std::vector<const server::KafkaServer*> servers;
  if (brokers_ != nullptr) servers.push_back(brokers_.get());
  if (controllers_ != nullptr) servers.push_back(controllers_.get());
  return servers;
}

std::vector<std::string> Listeners::Urls() const {
  std::vector<std::string> texts;
  for (const server::KafkaServer* server : servers()) {
    for (const server::ListenerOptions& listener : server->local_listeners()) {
      texts.push_back(fmt::format("{}://{}", listener.name, ToString(listener.endpoint)));
    }
  }
  return texts;
}

}  // namespace dohle
