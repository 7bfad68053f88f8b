#include "broker/server/config/setting_effect.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/listener_changes.h"
#include "broker/server/config/sasl_config.h"
#include "broker/server/config/ssl_config.h"
#include "lib/base/java_text.h"

namespace dohle::server {
namespace {

// Returns the reason if `name` has no effect wherever it is set.
std::optional<std::string> IgnoredKeyReason(ConfigResource resource, std::string_view name) {
  if (resource == ConfigResource::kBroker && name == "sasl.jaas.config") {
    return "sasl.jaas.config is ignored, because a broker needs the prefix "
           "listener.name.<listener>.<mechanism>.";
  }
  if (resource == ConfigResource::kBroker && IsSaslKey(name)) return std::nullopt;
  const auto base = resource == ConfigResource::kBroker ? ListenerOverrideOf(name) : std::nullopt;
  if (base) {
    if (base->starts_with("ssl.") && FindKey(resource, *base) != nullptr &&
        !IgnoredKeyReason(resource, *base))
      return std::nullopt;
    if (HasTrait(ConfigResource::kBroker, *base, ConfigKey::kPerListener)) return std::nullopt;
    return fmt::format("{} is ignored, because Dohle does not support this setting for a single listener.",
                       name);
  }
  const ConfigKey* key = FindKey(resource, name);
  if (key == nullptr || key->treatment == Treatment::kHonoured) return std::nullopt;
  return fmt::format("{} is ignored, because this setting has no effect in Dohle.", name);
}

std::string StaticValue(const ConfigMap& static_values, std::string_view key) {
  const auto found = static_values.find(key);
  return found == static_values.end() ? std::string() : std::string(JavaTrim(found->second));
}

// `listeners` is a list of names.
bool HasPrefixOfAny(std::string_view name, std::string_view listeners) {
  return std::ranges::any_of(SplitList(listeners), [&](const std::string& listener) {
    return absl::StartsWithIgnoreCase(std::string(name), SslPrefixOf(listener));
  });
}

// Returns whether `name` decides which listeners or config providers the node has.
bool IsNodeLayoutKey(std::string_view name) {
  return HasTrait(ConfigResource::kBroker, name, ConfigKey::kStaticOnly) ||
         name.starts_with("config.providers.");
}

bool IsLockedSetting(const ConfigMap& static_values, std::string_view name) {
  if (!absl::EqualsIgnoreCase(StaticValue(static_values, "dohle.listeners.locked"), "true")) return false;
  const std::string_view base = ListenerOverrideOf(name).value_or(name);
  // This includes the keys that have no effect in Dohle, and those that follow the name of a mechanism.
  const bool is_sasl = IsSaslKey(name) || base.starts_with("sasl.") ||
                       (base != name && base.find(".sasl.") != std::string_view::npos);
  return is_sasl || base.starts_with("ssl.") || IsNodeLayoutKey(name) ||
         HasPrefixOfAny(name, StaticValue(static_values, "controller.listener.names")) ||
         HasPrefixOfAny(name, StaticValue(static_values, "dohle.operator.listener"));
}

// Returns whether the node reads `name` only at its start, although the table of keys does not mark it as read-only.
bool IsReadOnlyAtStart(std::string_view name) {
  const ConfigKey* sasl = FindSaslKey(name);
  return IsAuthorizerKey(name) || (sasl != nullptr && sasl->read_only()) ||
         ListenerOverrideOf(name) == "dohle.ssl.mode";
}

}  // namespace

std::optional<std::string> DynamicSettingRefusal(const ConfigMap& static_values, std::string_view name) {
  if (IsLockedSetting(static_values, name)) {
    return fmt::format(
        "{} cannot be set dynamically, because dohle.listeners.locked is true. Change the "
        "Cluster resource or server.properties instead.",
        name);
  }
  const ConfigKey* key = FindBrokerKey(name);
  // Nodes log in to the controllers before they can read the metadata.
  const bool logs_in_to_controller =
      IsSaslKey(name) && HasPrefixOfAny(name, StaticValue(static_values, "controller.listener.names"));
  if (logs_in_to_controller || IsReadOnlyAtStart(name) ||
      (key != nullptr && key->name == name && key->read_only())) {
    return fmt::format(
        "{} cannot be set dynamically, because Dohle reads it only when it starts. Set it in "
        "server.properties and restart the node.",
        name);
  }
  if (key == nullptr || key->name == name || key->treatment != Treatment::kHonoured ||
      !IgnoredKeyReason(ConfigResource::kBroker, name))
    return std::nullopt;
  return fmt::format("{} cannot be set dynamically, because it would have no effect in Dohle.", name);
}

ConfigMap WithoutRefusedSettings(const ConfigMap& static_values, ConfigMap dynamic, bool cluster_default) {
  const bool keeps_listeners = !cluster_default && !ListenersRefusal(static_values, dynamic);
  std::erase_if(dynamic, [&](const auto& entry) {
    return DynamicSettingRefusal(static_values, entry.first) ||
           (IsListenersKey(entry.first) && !keeps_listeners);
  });
  return dynamic;
}

std::optional<std::string> IgnoredStaticSettingReason(std::string_view name) {
  if (HasTrait(ConfigResource::kBroker, name, ConfigKey::kStoredOnly)) {
    return fmt::format("{} is ignored, because it can only be set dynamically.", name);
  }
  return IgnoredKeyReason(ConfigResource::kBroker, name);
}

std::optional<std::string> IgnoredStoredSettingReason(ConfigResource resource, std::string_view name) {
  if (auto reason = IgnoredKeyReason(resource, name)) return reason;
  const bool broker = resource == ConfigResource::kBroker;
  const bool sasl = broker && IsSaslKey(name);
  if (broker && IsProviderKey(name)) return std::nullopt;
  if (!sasl && (broker ? FindBrokerKey(name) : FindKey(resource, name)) == nullptr) {
    return fmt::format("{} is ignored, because it is not a configuration key.", name);
  }
  if (broker && IsReadOnlyAtStart(name)) {
    return fmt::format(
        "{} is ignored, because Dohle cannot change it dynamically. Set it in server.properties and restart "
        "the broker.",
        name);
  }
  return std::nullopt;
}

std::optional<std::string> StoredSettingError(ConfigResource resource, std::string_view name,
                                              std::string_view value) {
  const bool broker = resource == ConfigResource::kBroker;
  const ConfigKey* key = broker ? FindBrokerKey(name) : FindKey(resource, name);
  if (key == nullptr) return std::nullopt;
  if (key->name == name && key->read_only()) return fmt::format("{} cannot be set dynamically", name);
  const StatusOr<std::string> text = ParseConfigValue(*key, value);
  if (!text.ok()) return std::string(Message(text.status()));
  if (!broker) return std::nullopt;
  // The table of keys has no ranges for these keys, because Apache Kafka checks them separately.
  const int64_t number = ParseJavaLong(*text).value_or(0);
  const bool out_of_range = (name == "log.retention.ms" && number == 0) ||
                            (name == "log.roll.ms" && number < 1) ||
                            ((name == "log.roll.jitter.ms" || name == "log.flush.interval.ms") && number < 0);
  if (out_of_range)
    return fmt::format("Invalid value {} for configuration {}: Value is too small", number, name);
  return std::nullopt;
}

bool UsesRemoteStorage(const ConfigMap& topic) {
  const auto found = topic.find("remote.storage.enable");
  if (found == topic.end()) return false;
  // Apache Kafka stores the client's spelling, such as "TRUE".
  return ParseConfigValue(*FindKey(ConfigResource::kTopic, found->first), found->second).value_or("") !=
         "false";
}

bool MustKeepAllRecords(const ConfigMap& topic, const ConfigMap& this_broker, const ConfigMap& all_brokers) {
  return std::ranges::any_of(KeysOf(ConfigResource::kTopic), [&](const ConfigKey& key) {
    if (!key.Has(ConfigKey::kRetention)) return false;
    if (const auto found = topic.find(key.name); found != topic.end()) {
      return StoredSettingError(ConfigResource::kTopic, key.name, found->second).has_value();
    }
    for (const ConfigMap* defaults : {&this_broker, &all_brokers}) {
      if (defaults->empty()) continue;
      for (const std::string_view broker_key : key.Synonyms()) {
        const auto found = defaults->find(broker_key);
        if (found == defaults->end()) continue;
        return StoredSettingError(ConfigResource::kBroker, broker_key, found->second).has_value();
      }
    }
    return false;
  });
}

}  // namespace dohle::server
