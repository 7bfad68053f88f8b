#include "operator/api/owned_config.h"

#include <algorithm>

namespace dohle::api {

std::span<const OwnedConfig> OwnedBrokerConfig() {
  static const OwnedConfig kOwned[] = {
      {{"node.id", "broker.id", "process.roles"}, "The operator assigns the ids and roles of the brokers."},
      {{"controller.listener.names", "controller.quorum.voters", "controller.quorum.bootstrap.servers",
        "controller.quorum.auto.join.enable", "dohle.cluster.id", "dohle.initial.controllers",
        "dohle.quorum.recovery.file"},
       "The operator manages the metadata quorum."},
      {{"listeners", "advertised.listeners", "listener.security.protocol.map", "early.start.listeners",
        "inter.broker.listener.name", "security.inter.broker.protocol"},
       "Use spec.listeners instead."},
      {{"log.dirs", "log.dir", "metadata.log.dir", "cordoned.log.dirs"}, "Use spec.storage.volumes instead."},
      {{"dohle.object.storage.url", "dohle.object.storage.endpoint", "dohle.object.storage.region",
        "dohle.object.storage.credentials.dir", "dohle.object.storage.ca.file",
        "dohle.object.storage.kms.key", "dohle.object.storage.owner", "dohle.object.storage.previous.owner",
        "dohle.object.storage.tier.by.default", "dohle.object.storage.encryption.keys.dir",
        "dohle.object.storage.encryption.key", "dohle.backup.enable", "dohle.backup.interval.ms",
        "dohle.backup.retention.ms"},
       "Use spec.objectStorage instead.",
       /*in_crd=*/false},
      {{"dohle.restore.url", "dohle.restore.endpoint", "dohle.restore.region",
        "dohle.restore.credentials.dir", "dohle.restore.ca.file", "dohle.restore.encryption.keys.dir",
        "dohle.restore.time", "dohle.restore.point", "dohle.restore.brokers", "dohle.restore.allow.partial",
        "dohle.restore.take.over.from", "dohle.restore.state"},
       "Use spec.restore instead.",
       /*in_crd=*/false},
      {{"dohle.object.storage.archive.id", "dohle.object.storage.archive.writer"},
       "The active controller stores this setting.",
       /*in_crd=*/false},
      {{"dohle.link.bootstrap.servers", "dohle.link.client.config", "dohle.link.topics",
        "dohle.link.exclude.topics", "dohle.link.groups", "dohle.link.throttled.rate"},
       "Use spec.link instead.",
       /*in_crd=*/false},
      {{"broker.rack"}, "Use spec.rack.topologyKey instead."},
      {{"metrics.port", "metrics.host"}, "Every broker serves its metrics and probes on port 9404."},
      {{"authorizer.class.name"}, "Use spec.authorization instead."},
      // The operator compares and validates the values of spec.config, which a placeholder would hide from
      // it.
      {{"config.providers"}, "Use authentication.custom.secretNames of a listener instead."},
  };
  return kOwned;
}

const OwnedConfig* FindOwnedBrokerConfig(std::string_view key) {
  for (const OwnedConfig& owned : OwnedBrokerConfig()) {
    if (std::ranges::count(owned.keys, key) > 0) return &owned;
  }
  return nullptr;
}

}  // namespace dohle::api
