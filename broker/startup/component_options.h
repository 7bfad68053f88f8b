// Pure functions that convert a node's configuration to the options of its components.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/controller/controller.h"
#include "broker/coordinator/state/group_config.h"
#include "broker/metadata/metadata_log.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/network/kafka_server.h"
#include "broker/server/node/controller_channel.h"

namespace dohle {

std::vector<metadata::ListenerEndpoint> ToEndpoints(const std::vector<server::ListenerConfig>& listeners);

// The caller must add the environment, the cluster id, the directory id and the metrics.
metadata::MetadataLogOptions ToMetadataLogOptions(const server::BrokerConfig& config,
                                                  const std::vector<metadata::ListenerEndpoint>& endpoints);
// The caller must add the cluster id and the incarnation id.
controller::ControllerConfig ToControllerConfig(const server::BrokerConfig& config,
                                                std::vector<metadata::ListenerEndpoint> endpoints);
server::ControllerChannelOptions ToChannelOptions(const server::BrokerConfig& config);
coordinator::GroupConfig ToGroupConfig(const server::BrokerConfig& config);
// The caller must add the metrics and the limits.
server::KafkaServerOptions ToServerOptions(const server::BrokerConfig& config,
                                           const std::vector<server::ListenerConfig>& listeners);
// Returns the limits that the current `config` sets for a server with these listeners.
server::ConnectionLimits ToConnectionLimits(const server::BrokerConfig& config,
                                            const std::vector<server::ListenerConfig>& listeners);

}  // namespace dohle
