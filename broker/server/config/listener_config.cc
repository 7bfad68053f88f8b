#include "broker/server/config/listener_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "broker/server/config/listener_changes.h"
#include "broker/server/config/ssl_config.h"
#include "lib/base/java_text.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/settings/host_port.h"

namespace dohle::server {
namespace {

using ProtocolMap = std::map<std::string, SecurityProtocol, std::less<>>;

std::string Upper(std::string_view text) { return absl::AsciiStrToUpper(std::string(text)); }

// The index is the value of the SecurityProtocol.
constexpr std::string_view kProtocolNames[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

std::optional<SecurityProtocol> ProtocolNamed(std::string_view name) {
  const auto* found = std::ranges::find(kProtocolNames, name);
  if (found == std::end(kProtocolNames)) return std::nullopt;
  return static_cast<SecurityProtocol>(found - kProtocolNames);
}

StatusOr<ProtocolMap> ParseProtocolMap(const EffectiveValues& values,
                                       const std::vector<std::string>& controller_names) {
  constexpr std::string_view kKey = "listener.security.protocol.map";
  ProtocolMap map;
  for (const std::string& entry : SplitList(values.String(kKey))) {
    if (entry.empty()) continue;
    const size_t colon = entry.rfind(':');
    const std::string protocol = colon == std::string::npos ? "" : Upper(JavaTrim(entry.substr(colon + 1)));
    const auto known = ProtocolNamed(protocol);
    if (!known) {
      return InvalidArgumentError(
          "Invalid value {} for configuration {}: each entry must have the form NAME:PROTOCOL, "
          "where PROTOCOL is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
          entry, kKey);
    }
    map[Upper(JavaTrim(entry.substr(0, colon)))] = *known;
  }
  // As in Apache Kafka, controller listeners default to PLAINTEXT if the map is not set.
  if (values.Set(kKey) == nullptr) {
    for (const std::string& name : controller_names) map.emplace(name, SecurityProtocol::kPlaintext);
  }
  return map;
}

SecurityProtocol ControllerProtocol(const ProtocolMap& map, const std::vector<std::string>& names) {
  const auto found = names.empty() ? map.end() : map.find(names.front());
  return found == map.end() ? SecurityProtocol::kPlaintext : found->second;
}

// Parses a listener of the form "NAME://host:port", "NAME://[::1]:port" or "NAME://:port".
StatusOr<ListenerConfig> ParseListener(std::string_view key, std::string_view text, const ProtocolMap& map) {
  const auto refuse = [&](std::string_view reason) {
    return InvalidArgumentError("Invalid value {} for configuration {}: {}", text, key, reason);
  };
  const size_t scheme = text.find("://");
  const size_t colon = text.rfind(':');
  if (scheme == std::string_view::npos || scheme == 0 || colon <= scheme) {
    return refuse("a listener must have the form NAME://host:port");
  }
  ListenerConfig listener;
  listener.name = Upper(text.substr(0, scheme));
  std::string_view host = text.substr(scheme + 3, colon - scheme - 3);
  if (host.starts_with('[')) host.remove_prefix(1);
  if (host.ends_with(']')) host.remove_suffix(1);
  listener.endpoint.host = std::string(host);
  const std::optional<uint16_t> port = ParseNumber<uint16_t>(text.substr(colon + 1));
  if (!port) return refuse("the port must be between 0 and 65535");
  listener.endpoint.port = *port;
  const auto protocol = map.find(listener.name);
  if (protocol == map.end()) {
    return refuse(
        fmt::format("no security protocol is defined for listener {}; add it to "
                    "listener.security.protocol.map",
                    listener.name));
  }
  listener.protocol = protocol->second;
  return listener;
}

StatusOr<std::vector<ListenerConfig>> ParseListenerList(const EffectiveValues& values, std::string_view key,
                                                        const ProtocolMap& map) {
  std::vector<ListenerConfig> listeners;
  for (const std::string& text : values.List(key)) {
    DOHLE_ASSIGN_OR_RETURN(ListenerConfig listener, ParseListener(key, text, map));
    for (const ListenerConfig& other : listeners) {
      if (other.name == listener.name) {
        return InvalidArgumentError(
            "Invalid value for configuration {}: each listener must have a different name, but "
            "{} is listed more than once",
            key, listener.name);
      }
    }
    listeners.push_back(std::move(listener));
  }
  return listeners;
}

// Returns the value of "listener.name.<listener>.<key>", or the value of `key` if that is not set.
int64_t OverriddenInt(const EffectiveValues& values, const std::string& listener, std::string_view key) {
  const std::string* own = values.Set(SslPrefixOf(listener) + std::string(key));
  if (own == nullptr) return values.Int(key);
  const auto text = ParseConfigValue(*FindKey(ConfigResource::kBroker, key), *own);
  return text.ok() ? std::strtoll(text->c_str(), nullptr, 10) : values.Int(key);
}

Status ReadAdvertised(const EffectiveValues& values, const ProtocolMap& map, ListenersConfig& config) {
  constexpr std::string_view kKey = "advertised.listeners";
  if (values.Set(kKey) == nullptr) {
    config.advertised = config.broker;
    config.advertised_controller = config.controller;
  } else {
    DOHLE_ASSIGN_OR_RETURN(const auto advertised, ParseListenerList(values, kKey, map));
    for (const ListenerConfig& listener : advertised) {
      if (absl::c_linear_search(config.controller_listener_names, listener.name)) {
        config.advertised_controller.push_back(listener);
      } else if (config.broker.empty()) {
        continue;  // Apache Kafka lets a dedicated controller share its file with the brokers.
      } else if (FindListener(config.broker, listener.name) == nullptr) {
        return InvalidArgumentError("advertised.listeners names {}, which is not among the listeners",
                                    listener.name);
      } else {
        config.advertised.push_back(listener);
      }
    }
    for (const ListenerConfig& listener : config.controller) {
      if (FindListener(config.advertised_controller, listener.name) == nullptr) {
        config.advertised_controller.push_back(listener);
      }
    }
  }
  for (const ListenerConfig& listener : config.advertised) {
    if (listener.endpoint.host == "0.0.0.0") {
      return InvalidArgumentError(
          "advertised.listeners cannot use the address {}, to which no client can connect; set "
          "advertised.listeners to the name by which clients reach this broker",
          listener.endpoint.host);
    }
  }
  return OkStatus();
}

// No node can connect to 0.0.0.0. Like Apache Kafka, a controller that listens there advertises its address
// in controller.quorum.voters, or else the name of its machine.
void ReplaceControllerWildcards(const EffectiveValues& values, ListenersConfig& config) {
  for (ListenerConfig& listener : config.advertised_controller) {
    if (listener.endpoint.host != "0.0.0.0") continue;
    listener.endpoint.host.clear();
    if (listener.name != config.controller_listener_names.front()) continue;
    for (const std::string& voter : values.List("controller.quorum.voters")) {
      const size_t at = voter.find('@');
      if (ParseJavaInt(voter.substr(0, at)) == values.Int32("node.id"))
        listener.endpoint = *kafka::ParseHostPort(voter.substr(at + 1));
    }
  }
}

Status ChooseInterBroker(const EffectiveValues& values, ListenersConfig& config) {
  if (const auto name = values.OptionalString("inter.broker.listener.name")) {
    if (values.Set("security.inter.broker.protocol") != nullptr) {
      return InvalidArgumentError(
          "Only one of inter.broker.listener.name and security.inter.broker.protocol should be "
          "set");
    }
    config.inter_broker_listener = Upper(*name);
  } else {
    config.inter_broker_listener = values.String("security.inter.broker.protocol");
  }
  if (FindListener(config.advertised, config.inter_broker_listener) == nullptr) {
    std::vector<std::string> names;
    for (const ListenerConfig& listener : config.advertised) names.push_back(listener.name);
    return InvalidArgumentError(
        "inter.broker.listener.name must be a listener name defined in advertised.listeners. "
        "The valid options based on currently configured listeners are {}, and {} is not one",
        fmt::join(names, ","), config.inter_broker_listener);
  }
  return OkStatus();
}

}  // namespace

std::string_view Name(SecurityProtocol protocol) { return kProtocolNames[static_cast<size_t>(protocol)]; }

StatusOr<ListenersConfig> ParseListeners(const EffectiveValues& values, const NodeRoles& roles) {
  ListenersConfig config;
  for (const std::string& name : values.List("controller.listener.names")) {
    config.controller_listener_names.push_back(Upper(name));
  }
  const bool alone = roles.standalone && roles.broker;
  if (config.controller_listener_names.empty() && !alone) {
    return InvalidArgumentError(
        "controller.listener.names must contain at least one value, because the quorum includes other nodes");
  }
  DOHLE_ASSIGN_OR_RETURN(const ProtocolMap map, ParseProtocolMap(values, config.controller_listener_names));
  config.controller_protocol = ControllerProtocol(map, config.controller_listener_names);
  DOHLE_ASSIGN_OR_RETURN(auto listeners, ParseListenerList(values, "listeners", map));
  for (ListenerConfig& listener : listeners) {
    listener.max_connections = static_cast<int32_t>(OverriddenInt(values, listener.name, "max.connections"));
    listener.max_connection_creation_rate =
        static_cast<int32_t>(OverriddenInt(values, listener.name, "max.connection.creation.rate"));
    const bool controller = absl::c_linear_search(config.controller_listener_names, listener.name);
    if (controller && !roles.controller) {
      return InvalidArgumentError(
          "listeners must not include the controller listener {}, because process.roles does "
          "not include controller",
          listener.name);
    }
    if (!controller && !roles.broker) {
      return InvalidArgumentError(
          "The listeners config must only contain KRaft controller listeners from controller.listener.names "
          "when process.roles=controller; {} is not a controller listener",
          listener.name);
    }
    (controller ? config.controller : config.broker).push_back(std::move(listener));
  }
  if (roles.controller && !alone && config.controller.empty()) {
    return InvalidArgumentError(
        "controller.listener.names must contain at least one value appearing in the 'listeners' "
        "configuration when running the KRaft controller role");
  }
  if (roles.broker && config.broker.empty()) {
    return InvalidArgumentError(
        "listeners must include at least one listener that is not a controller listener");
  }
  DOHLE_RETURN_IF_ERROR(ReadAdvertised(values, map, config));
  ReplaceControllerWildcards(values, config);
  if (roles.broker) DOHLE_RETURN_IF_ERROR(ChooseInterBroker(values, config));
  // A controller-only node has no inter-broker listener, but FailureDetector probes brokers on this one.
  if (const auto name = values.OptionalString("inter.broker.listener.name"); name && !roles.broker)
    config.inter_broker_listener = Upper(*name);
  return config;
}

}  // namespace dohle::server
