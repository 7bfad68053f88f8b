// Parses and validates listeners, advertised.listeners, listener.security.protocol.map and the related
// settings.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"
#include "lib/env/transport.h"
#include "lib/kafka/security_protocol.h"

namespace dohle::server {

using kafka::SecurityProtocol;
std::string_view Name(SecurityProtocol protocol);

struct ListenerConfig {
  // The name, normalized to upper case as in Apache Kafka.
  std::string name;
  // An empty host means all interfaces, and port 0 lets the system choose a port.
  env::Endpoint endpoint;
  SecurityProtocol protocol = SecurityProtocol::kPlaintext;
  // The value of listener.name.<name>.max.connections, or of max.connections if that is not set.
  int32_t max_connections = INT32_MAX;
  // The connections per second. Like `max_connections`, this falls back to the key without a prefix.
  int32_t max_connection_creation_rate = INT32_MAX;
};

struct ListenersConfig {
  std::vector<ListenerConfig> broker;      // The listeners for clients and replica fetchers.
  std::vector<ListenerConfig> controller;  // The controller listeners, for quorum members and brokers.
  // The endpoints that clients learn from the metadata, at most one for each entry of `broker`. The caller
  // must replace an empty host with the name of this machine, and port 0 with the bound port.
  std::vector<ListenerConfig> advertised;
  // The advertised endpoints of the controller listeners, which follow the same rules.
  std::vector<ListenerConfig> advertised_controller;
  // The name of one of the `broker` listeners. On a controller-only node, it names the listener on which
  // brokers are probed, and it is empty unless inter.broker.listener.name is set.
  std::string inter_broker_listener;
  std::vector<std::string> controller_listener_names;
  // The protocol of the first of `controller_listener_names`, on which this node connects to the controllers.
  SecurityProtocol controller_protocol = SecurityProtocol::kPlaintext;
};

// The roles of a node (process.roles).
struct NodeRoles {
  bool broker = true;
  bool controller = true;
  // True if the node forms a quorum on its own. If it is also a broker, it needs no controller listener.
  bool standalone = false;
};

// Parses all listener settings and checks that they are consistent. Returns kInvalidArgument with a message
// that names the offending key.
StatusOr<ListenersConfig> ParseListeners(const EffectiveValues& values, const NodeRoles& roles);

}  // namespace dohle::server
