#include "broker/startup/component_options.h"

#include <algorithm>
#include <utility>

namespace dohle {

std::vector<metadata::ListenerEndpoint> ToEndpoints(const std::vector<server::ListenerConfig>& listeners) {
  std::vector<metadata::ListenerEndpoint> endpoints;
  for (const server::ListenerConfig& listener : listeners) {
    endpoints.push_back({listener.name, listener.endpoint.host, listener.endpoint.port,
                         static_cast<int16_t>(listener.protocol)});
  }
  return endpoints;
}

metadata::MetadataLogOptions ToMetadataLogOptions(const server::BrokerConfig& config,
                                                  const std::vector<metadata::ListenerEndpoint>& endpoints) {
  metadata::MetadataLogOptions options;
  options.log_dir = config.metadata_log_dir;
  options.node_id = config.node_id;
  options.is_controller = config.controller_role;
  options.auto_join = config.controller_quorum_auto_join_enable;
  for (const metadata::ListenerEndpoint& endpoint : endpoints) {
    options.controller_endpoints.push_back({endpoint.name, endpoint.host, endpoint.port});
  }
  const auto& names = config.listeners.controller_listener_names;
  options.bootstrap_servers = config.quorum.bootstrap_servers;
  for (const server::QuorumVoter& voter : config.quorum.voters) {
    raft::Voter one;
    one.key.id = voter.id;
    one.endpoints.push_back(
        {names.empty() ? "CONTROLLER" : names.front(), voter.endpoint.host, voter.endpoint.port});
    options.static_voters.voters.push_back(std::move(one));
    if (config.quorum.bootstrap_servers.empty()) options.bootstrap_servers.push_back(voter.endpoint);
  }
  options.static_voters.Sort();
  options.timeouts.election_timeout_ms = config.controller_quorum_election_timeout_ms;
  options.timeouts.election_backoff_max_ms = config.controller_quorum_election_backoff_max_ms;
  options.timeouts.fetch_timeout_ms = config.controller_quorum_fetch_timeout_ms;
  options.timeouts.request_timeout_ms = config.controller_quorum_request_timeout_ms;
  options.timeouts.retry_backoff_ms = config.controller_quorum_retry_backoff_ms;
  // Pings detect a failure long before these timeouts do.
  options.timeouts.patient = config.pings_enabled;
  options.config = config;
  return options;
}

controller::ControllerConfig ToControllerConfig(const server::BrokerConfig& config,
                                                std::vector<metadata::ListenerEndpoint> endpoints) {
  controller::ControllerConfig options{config};
  options.patient_sessions = config.pings_enabled;
  options.node_id = config.node_id;
  options.max_format_level = config.max_format_level;
  options.log_dir = config.metadata_log_dir;
  options.endpoints = std::move(endpoints);
  return options;
}

server::ControllerChannelOptions ToChannelOptions(const server::BrokerConfig& config) {
  server::ControllerChannelOptions options;
  options.client_id = fmt::format("{}", config.node_id.value());
  options.listener_names = config.listeners.controller_listener_names;
  options.request_timeout = absl::Milliseconds(config.controller_socket_timeout_ms);
  return options;
}

coordinator::GroupConfig ToGroupConfig(const server::BrokerConfig& config) {
  coordinator::GroupConfig groups{config};
  groups.max_bytes = std::min(groups.max_bytes, static_cast<size_t>(config.max_state_budget_bytes()));
  groups.max_bytes_per_address = groups.max_bytes / 2;
  const server::GroupProtocolsConfig& consumer = config.group_protocols;
  groups.consumer_assignors = consumer.assignors;
  using enum coordinator::MigrationPolicy;
  if (consumer.may_upgrade) {
    groups.consumer_migration_policy = consumer.may_downgrade ? kBidirectional : kUpgrade;
  } else {
    groups.consumer_migration_policy = consumer.may_downgrade ? kDowngrade : kDisabled;
  }
  return groups;
}

server::KafkaServerOptions ToServerOptions(const server::BrokerConfig& config,
                                           const std::vector<server::ListenerConfig>& listeners) {
  server::KafkaServerOptions options;
  for (const server::ListenerConfig& listener : listeners) {
    options.listeners.push_back({listener.name, listener.endpoint, listener.protocol});
  }
  options.max_frame_bytes = static_cast<size_t>(config.socket_request_max_bytes);
  options.send_buffer_bytes = config.socket_send_buffer_bytes;
  options.receive_buffer_bytes = config.socket_receive_buffer_bytes;
  options.max_idle_time = absl::Milliseconds(config.connections_max_idle_ms);
  options.inter_broker_listener = config.listeners.inter_broker_listener;
  return options;
}

server::ConnectionLimits ToConnectionLimits(const server::BrokerConfig& config,
                                            const std::vector<server::ListenerConfig>& listeners) {
  server::ConnectionLimits limits;
  limits.all = config.max_connections;
  limits.per_address = config.max_connections_per_ip;
  limits.per_address_overrides = config.max_connections_per_ip_overrides;
  limits.creation_rate = config.max_connection_creation_rate;
  limits.windows = {config.quota_window_num, absl::Seconds(config.quota_window_size_seconds)};
  for (const server::ListenerConfig& listener : listeners) {
    const server::ListenerConfig* now = &listener;
    for (const auto* all : {&config.listeners.broker, &config.listeners.controller}) {
      for (const server::ListenerConfig& same : *all) {
        if (same.name == listener.name) now = &same;
      }
    }
    limits.by_listener.push_back(now->max_connections);
    limits.creation_rate_by_listener.push_back(now->max_connection_creation_rate);
  }
  return limits;
}

}  // namespace dohle
