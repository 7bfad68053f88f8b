#include "broker/server/config/listener_changes.h"

#include <fmt/format.h>

#include "absl/strings/match.h"
#include "broker/server/config/broker_config.h"

namespace dohle::server {
namespace {

// The sockets of listeners are not part of the share of file descriptors that connections may use.
constexpr size_t kMaxAddedListeners = 32;

StatusOr<BrokerConfig> ParseNodeConfig(const ConfigMap& settings) {
  DOHLE_ASSIGN_OR_RETURN(const EffectiveValues values, EffectiveValues::Parse(settings));
  return MakeBrokerConfig(values);
}

std::vector<ListenerConfig> ListenersOfBothRoles(const BrokerConfig& config) {
  std::vector<ListenerConfig> all = config.listeners.broker;
  all.insert(all.end(), config.listeners.controller.begin(), config.listeners.controller.end());
  return all;
}

// As in Apache Kafka, only an IPv4 address and an IPv6 address may share a port.
bool PortsCollide(const env::Endpoint& a, const env::Endpoint& b) {
  return a.port != 0 && a.port == b.port && absl::StrContains(a.host, ':') == absl::StrContains(b.host, ':');
}

// Checks one listener that only one of the two configurations has, or whose address differs between them.
std::optional<std::string> RefusalOfListener(const BrokerConfig& before, const BrokerConfig& after,
                                             const std::string& name) {
  const ListenerConfig* const changed = FindListener(after.listeners.broker, name);
  const bool of_controller = changed == nullptr && FindListener(before.listeners.broker, name) == nullptr;
  if (of_controller || name == before.listeners.inter_broker_listener ||
      absl::EqualsIgnoreCase(name, before.dohle_operator_listener)) {
    return fmt::format(
        "Listener {} cannot be added, moved or removed dynamically, because other nodes or the operator "
        "connect to it. Change it in server.properties and restart the node.",
        name);
  }
  if (changed == nullptr) {
    if (FindListener(before.listeners.advertised, name) == nullptr) return std::nullopt;
    return fmt::format(
        "Listener {} cannot be removed dynamically, because it is advertised. Remove it from "
        "server.properties and restart the node.",
        name);
  }
  for (const ListenerConfig& other : ListenersOfBothRoles(after)) {
    if (other.name != name && PortsCollide(other.endpoint, changed->endpoint))
      return fmt::format("Each listener must have a different port, but {} has that of {}.", name,
                         other.name);
  }
  return std::nullopt;
}

}  // namespace

bool IsListenersKey(std::string_view name) {
  return name == "listeners" || name == "listener.security.protocol.map";
}

const ListenerConfig* FindListener(const std::vector<ListenerConfig>& listeners, std::string_view name) {
  for (const ListenerConfig& listener : listeners) {
    if (listener.name == name) return &listener;
  }
  return nullptr;
}

bool HasListener(const std::vector<ListenerConfig>& listeners, const ListenerConfig& listener) {
  const ListenerConfig* const found = FindListener(listeners, listener.name);
  return found != nullptr && found->protocol == listener.protocol;
}

std::optional<std::string> ProtocolChangeRefusal(const std::vector<ListenerConfig>& before,
                                                 const std::vector<ListenerConfig>& after) {
  for (const ListenerConfig& listener : before) {
    if (FindListener(after, listener.name) == nullptr || HasListener(after, listener)) continue;
    return fmt::format(
        "Security protocol cannot be updated for existing listener {}. Add a listener with another name.",
        listener.name);
  }
  return std::nullopt;
}

std::optional<std::string> ListenersRefusal(const ConfigMap& static_values, const ConfigMap& dynamic) {
  ConfigMap changed = static_values;
  for (const auto& [name, value] : dynamic) {
    if (IsListenersKey(name)) changed[name] = value;
  }
  if (changed == static_values) return std::nullopt;
  const StatusOr<BrokerConfig> before = ParseNodeConfig(static_values);
  const StatusOr<BrokerConfig> after = before.ok() ? ParseNodeConfig(changed) : before;
  if (!after.ok()) return std::string(Message(after.status()));
  if (after->listeners.controller_protocol != before->listeners.controller_protocol)
    return "Security protocol cannot be updated for the controller listener. Change it in server.properties.";
  if (after->listeners.broker.size() > before->listeners.broker.size() + kMaxAddedListeners)
    return fmt::format("At most {} listeners can be added dynamically.", kMaxAddedListeners);
  const std::vector<ListenerConfig> old_ones = ListenersOfBothRoles(*before);
  const std::vector<ListenerConfig> new_ones = ListenersOfBothRoles(*after);
  if (auto refusal = ProtocolChangeRefusal(old_ones, new_ones)) return refusal;
  for (const auto* listeners : {&old_ones, &new_ones}) {
    for (const ListenerConfig& listener : *listeners) {
      const ListenerConfig* const other =
          FindListener(listeners == &old_ones ? new_ones : old_ones, listener.name);
      if (other != nullptr && other->endpoint == listener.endpoint) continue;
      if (auto refusal = RefusalOfListener(*before, *after, listener.name)) return refusal;
    }
  }
  return std::nullopt;
}

}  // namespace dohle::server
