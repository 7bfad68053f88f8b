#include "operator/api/owned_config.h"

#include <algorithm>
#include <array>

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 3> kIdentity = {"node.id", "broker.id", "process.roles"};
constexpr std::array<std::string_view, 7> kQuorum = {
    "controller.listener.names",          "controller.quorum.voters", "controller.quorum.bootstrap.servers",
    "controller.quorum.auto.join.enable", "dohle.cluster.id",         "dohle.initial.controllers",
    "dohle.quorum.recovery.file"};
constexpr std::array<std::string_view, 6> kListeners = {"listeners",
                                                        "advertised.listeners",
                                                        "listener.security.protocol.map",
                                                        "early.start.listeners",
                                                        "inter.broker.listener.name",
                                                        "security.inter.broker.protocol"};
constexpr std::array<std::string_view, 4> kStorage = {"log.dirs", "log.dir", "metadata.log.dir",
                                                      "cordoned.log.dirs"};
constexpr std::array<std::string_view, 1> kRack = {"broker.rack"};
constexpr std::array<std::string_view, 2> kMetrics = {"metrics.port", "metrics.host"};
constexpr std::array<std::string_view, 1> kAuthorizer = {"authorizer.class.name"};
// The operator compares and validates the values of spec.config, which a placeholder would hide from it.
constexpr std::array<std::string_view, 1> kProviders = {"config.providers"};

constexpr std::array<OwnedConfig, 8> kOwned = {{
    {kIdentity, "The operator assigns the ids and roles of the brokers."},
    {kQuorum, "The operator manages the metadata quorum."},
    {kListeners, "Use spec.listeners instead."},
    {kStorage, "Use spec.storage.volumes instead."},
    {kRack, "Use spec.rack.topologyKey instead."},
    {kMetrics, "Every broker serves its metrics and probes on port 9404."},
    {kAuthorizer, "Use spec.authorization instead."},
    {kProviders, "Use authentication.custom.secretNames of a listener instead."},
}};

}  // namespace

std::span<const OwnedConfig> OwnedBrokerConfig() { return kOwned; }

const OwnedConfig* FindOwnedBrokerConfig(std::string_view key) {
  const auto found = std::find_if(kOwned.begin(), kOwned.end(), [&](const OwnedConfig& owned) {
    return std::find(owned.keys.begin(), owned.keys.end(), key) != owned.keys.end();
  });
  return found == kOwned.end() ? nullptr : &*found;
}

}  // namespace dohle::api
