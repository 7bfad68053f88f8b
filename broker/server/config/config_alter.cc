#include "broker/server/config/config_alter.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/server/config/broker_config.h"
#include "broker/server/config/client_selector.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/listener_changes.h"
#include "broker/server/config/setting_effect.h"
#include "broker/server/config/ssl_config.h"
#include "broker/server/config/topic_config.h"
#include "lib/base/java_text.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::server {
namespace {

ConfigError InvalidConfig(std::string message) {
  return {kafka::ErrorCode::kInvalidConfig, std::move(message)};
}
ConfigError InvalidRequest(std::string message) {
  return {kafka::ErrorCode::kInvalidRequest, std::move(message)};
}

// Returns the list that results from an APPEND or SUBTRACT operation. Lists are split like Java's
// String.split(","), and empty items are dropped.
std::string AppendedOrSubtracted(const ConfigKey& key, const ConfigChange& change,
                                 const ConfigMap& overrides) {
  const auto stored = overrides.find(change.name);
  const std::string before = stored != overrides.end() ? stored->second : DefaultOf(key).value_or("");
  const std::string items = change.value.value_or("");
  return change.op == AlterOp::kAppend ? ListWith(before, items) : ListWithout(before, items);
}

bool IsListChange(const ConfigChange& change) {
  return change.op == AlterOp::kAppend || change.op == AlterOp::kSubtract;
}

void ApplyOne(const ConfigKey* key, const ConfigChange& change, ConfigMap& overrides) {
  if (change.op == AlterOp::kDelete) {
    overrides.erase(change.name);
  } else if (change.op == AlterOp::kSet) {
    overrides[change.name] = change.value.value_or("");
  } else {
    overrides[change.name] = AppendedOrSubtracted(*key, change, overrides);
  }
}

// Checks a number in the settings of a group against the broker keys with "min" or "max" in their name. For
// example, the lower bound of consumer.session.timeout.ms is group.consumer.min.session.timeout.ms.
ConfigError CheckGroupBounds(std::string_view name, int64_t number, const EffectiveValues& broker) {
  const size_t dot = name.find('.');
  std::string_view setting = name.substr(dot + 1);
  if (setting.starts_with("num.")) setting.remove_prefix(setting.find('.') + 1);
  const auto bound = [&](std::string_view side) -> std::optional<int64_t> {
    const std::string key = fmt::format("group.{}.{}.{}", name.substr(0, dot), side, setting);
    return FindKey(ConfigResource::kBroker, key) == nullptr ? std::nullopt : broker.OptionalInt(key);
  };
  const std::optional<int64_t> low = bound("min"), high = bound("max");
  if (number >= low.value_or(number) && number <= high.value_or(number)) return {};
  if (!high) return InvalidConfig(fmt::format("{} must be greater than or equal to {}", name, *low));
  if (!low) return InvalidConfig(fmt::format("{} must be less than or equal to {}", name, *high));
  return InvalidConfig(fmt::format("{} must be in the range {} to {} inclusive.", name, *low, *high));
}

ConfigError ValidateGroup(const ConfigMap& overrides, const EffectiveValues& broker) {
  for (const auto& [name, value] : overrides) {
    if (FindKey(ConfigResource::kGroup, name) == nullptr) {
      return InvalidConfig(fmt::format("Unknown group config name: {}", name));
    }
    if (name != "streams.rack.aware.assignment.tags") continue;
    const std::vector<std::string> tags = SplitList(value);
    if (std::set(tags.begin(), tags.end()).size() != tags.size())
      return InvalidConfig(fmt::format("{} must not contain duplicate tag keys.", name));
  }
  for (const auto& [name, value] : overrides) {
    const auto text = ParseConfigValue(*FindKey(ConfigResource::kGroup, name), value);
    if (!text.ok()) return InvalidConfig(std::string(Message(text.status())));
    if (ConfigError error = CheckGroupBounds(name, ParseJavaLong(*text).value_or(0), broker); !error.ok())
      return error;
    if (name == "streams.assignor.name" && *text != "sticky") {
      return InvalidConfig(fmt::format(
          "{} '{}' is not a registered task assignor. Registered assignors are: [sticky].", name, *text));
    }
  }
  const auto effective = [&](const std::string& key) {
    const auto own = overrides.find(key);
    return own != overrides.end() ? ParseJavaLong(JavaTrim(own->second)).value_or(0)
                                  : broker.Int(fmt::format("group.{}", key));
  };
  for (const std::string protocol : {"consumer", "share", "streams"}) {
    const std::string session = protocol + ".session.timeout.ms";
    const std::string heartbeat = protocol + ".heartbeat.interval.ms";
    if (effective(session) <= effective(heartbeat)) {
      return InvalidConfig(fmt::format("{} must be greater than {}", session, heartbeat));
    }
  }
  const auto dead_letters = overrides.find("errors.deadletterqueue.topic.name");
  if (dead_letters != overrides.end() && JavaTrim(dead_letters->second).starts_with("__"))
    return InvalidConfig("errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'");
  return {};
}

// Approximates the syntax check of java.util.regex. Returns whether all brackets are closed, all escapes are
// complete, and every quantifier follows an operand. Some patterns that Java rejects pass this check.
bool IsRegularExpression(std::string_view text) {
  int open_groups = 0;
  bool in_class = false;
  bool quantifiable = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') {
      if (++i == text.size()) return false;
      quantifiable = true;
    } else if (in_class) {
      in_class = c != ']';
      quantifiable = true;
    } else if (c == '[') {
      in_class = true;
    } else if (c == '(') {
      ++open_groups;
      quantifiable = false;
      if (text.substr(i + 1).starts_with('?')) ++i;
    } else if (c == ')') {
      if (--open_groups < 0) return false;
      quantifiable = true;
    } else if (c == '*' || c == '+' || c == '?') {
      if (!quantifiable) return false;
    } else {
      quantifiable = c != '|';
    }
  }
  return open_groups == 0 && !in_class;
}

ConfigError ValidateClientMetrics(const ConfigMap& overrides) {
  for (const auto& [name, value] : overrides) {
    const ConfigKey* key = FindKey(ConfigResource::kClientMetrics, name);
    if (key == nullptr) return InvalidRequest(fmt::format("Unknown client metrics configuration: {}", name));
    const auto text = ParseConfigValue(*key, value);
    if (!text.ok()) return InvalidConfig(std::string(Message(text.status())));
    if (name == "interval.ms") {
      const int64_t interval = std::strtoll(text->c_str(), nullptr, 10);
      if (interval < 100 || interval > 3600000) {
        return InvalidRequest(fmt::format(
            "Invalid value {} for interval.ms, interval must be between 100 and 3600000 (1 hour)", interval));
      }
    }
    if (name != "match") continue;
    for (const std::string& pattern : SplitList(*text)) {
      const std::optional<ClientSelector> selector = ParseClientSelector(pattern);
      if (!selector || !IsRegularExpression(selector->expression)) {
        return InvalidConfig(fmt::format("Illegal client matching pattern: {}", pattern));
      }
    }
  }
  return {};
}

constexpr std::string_view kClusterWideListenerKeys[] = {"max.connections", "max.connection.creation.rate",
                                                         "num.network.threads"};

template <typename Predicate>
ConfigError RefuseNames(const ConfigMap& values, std::string_view message, Predicate refused) {
  std::vector<std::string> names;
  for (const auto& [name, value] : values) {
    if (refused(name)) names.push_back(name);
  }
  if (names.empty()) return {};
  return InvalidRequest(fmt::format("{}: [{}]", message, fmt::join(names, ", ")));
}

// Performs the checks of Apache Kafka's DynamicBrokerConfig.validateConfigs().
ConfigError CheckDynamicNamesAndTypes(const ConfigMap& values, bool cluster_default) {
  ConfigError error =
      RefuseNames(values, "Cannot update these configs dynamically", [](std::string_view name) {
        const ConfigKey* key = FindKey(ConfigResource::kBroker, name);
        return key != nullptr && key->read_only();
      });
  if (!error.ok()) return error;
  error = RefuseNames(
      values,
      "These security configs can be dynamically updated only per-listener using the listener "
      "prefix",
      [](std::string_view name) { return HasTrait(ConfigResource::kBroker, name, ConfigKey::kKeyStore); });
  if (!error.ok()) return error;
  for (const auto& [name, value] : values) {
    const ConfigKey* key = FindBrokerKey(name);
    if (key == nullptr) continue;
    const auto text = ParseConfigValue(*key, value);
    if (!text.ok()) return InvalidRequest(std::string(Message(text.status())));
    if (key->treatment == Treatment::kRefused && !text->empty() && DefaultOf(*key) != *text) {
      return InvalidRequest(fmt::format("{}={} cannot be honoured: {}", name, value, key->documentation));
    }
  }
  if (!cluster_default) return {};
  return RefuseNames(values,
                     "Cannot update these configs at default cluster level, broker id must be specified",
                     [](std::string_view name) {
                       if (const auto base = ListenerOverrideOf(name)) {
                         return std::ranges::count(kClusterWideListenerKeys, *base) == 0;
                       }
                       const ConfigKey* key = FindKey(ConfigResource::kBroker, name);
                       return key != nullptr && key->mode == UpdateMode::kPerBroker;
                     });
}

// Returns whether `change` would add an item to a list of the broker twice. Apache Kafka refuses that in dynamic broker
// settings without a listener prefix, although it drops such items everywhere else.
bool AddsDuplicateItem(const ConfigChange& change, const ConfigMap& overrides) {
  const ConfigKey* key = FindKey(ConfigResource::kBroker, change.name);
  if (key == nullptr || key->validator.kind != kafka::Validator::Kind::kList ||
      (change.op != AlterOp::kSet && change.op != AlterOp::kAppend))
    return false;
  std::vector<std::string> items = SplitList(change.value.value_or(""));
  if (change.op == AlterOp::kAppend) {
    const std::vector<std::string> before =
        SplitList(AppendedOrSubtracted(*key, {change.name, change.op}, overrides));
    const std::set<std::string> present(before.begin(), before.end());
    std::erase_if(items, [&present](const std::string& item) { return present.contains(item); });
  }
  return std::set(items.begin(), items.end()).size() != items.size();
}

bool NamesUnknownListener(const ListenersConfig& listeners, std::string_view key) {
  const auto is_named = [&](const std::string& listener) { return key.starts_with(SslPrefixOf(listener)); };
  return ListenerOverrideOf(key) && std::ranges::none_of(listeners.broker, is_named, &ListenerConfig::name) &&
         std::ranges::none_of(listeners.controller_listener_names, is_named);
}

}  // namespace

bool IsRestartPermit(std::span<const ConfigChange> changes) {
  return changes.size() == 1 && changes.front().name == "dohle.restart.permit.ms";
}

ConfigError CheckAlterRequest(ConfigResource resource, std::string_view resource_name, int32_t node_id,
                              std::span<const ConfigChange> changes) {
  std::set<std::string_view> names;
  std::vector<std::string> nulls;
  for (const ConfigChange& change : changes) {
    if (!names.insert(change.name).second) return InvalidRequest("Error due to duplicate config keys");
    if (change.op != AlterOp::kDelete && !change.value) nulls.push_back(change.name);
  }
  if (!nulls.empty()) {
    return InvalidRequest(fmt::format("Null value not supported for : {}", fmt::join(nulls, ", ")));
  }
  if (resource == ConfigResource::kBroker || resource == ConfigResource::kBrokerLogger) {
    // For other resource types, the controller reports unknown operations.
    for (const ConfigChange& change : changes) {
      const int op = static_cast<int>(change.op);
      if (op < 0 || op > 3) return InvalidRequest(fmt::format("Unknown operations type {}", op));
    }
  }
  const bool of_broker = resource == ConfigResource::kBrokerLogger ||
                         (resource == ConfigResource::kBroker && !resource_name.empty());
  if (!of_broker) return {};
  const auto id = ParseNumber<int32_t>(resource_name);
  if (!id) return InvalidRequest(fmt::format("Node id must be an integer, but it is: {}", resource_name));
  // Settings that are stored under another spelling of the id, such as "01", would never take effect.
  if (resource_name != std::to_string(node_id) &&
      !(resource == ConfigResource::kBroker && IsRestartPermit(changes))) {
    return InvalidRequest(
        fmt::format("Unexpected broker id, expected {}, but received {}", node_id, resource_name));
  }
  return {};
}

ConfigError ValidateOverrides(ConfigResource resource, std::string_view resource_name,
                              const ConfigMap& overrides, const LoadedConfig& broker) {
  switch (resource) {
    case ConfigResource::kTopic: {
      if (resource_name.empty()) return InvalidRequest("Default topic resources are not allowed.");
      const Status status = ValidateTopicOverrides(overrides, broker.config.topic_defaults);
      return status.ok() ? ConfigError() : InvalidConfig(std::string(Message(status)));
    }
    case ConfigResource::kBroker: {
      if (resource_name.empty()) return {};
      const auto id = ParseNumber<int32_t>(resource_name);
      if (!id) return InvalidRequest("Unable to parse broker name as a base 10 number.");
      return *id < 0 ? InvalidRequest("Invalid negative broker ID.") : ConfigError();
    }
    case ConfigResource::kGroup:
      if (resource_name.empty()) return InvalidRequest("Default group resources are not allowed.");
      return ValidateGroup(overrides, broker.values);
    case ConfigResource::kClientMetrics:
      if (resource_name.empty()) return InvalidRequest("Subscription name can't be empty");
      return ValidateClientMetrics(overrides);
    case ConfigResource::kBrokerLogger:
      break;
  }
  return InvalidRequest(fmt::format("Unknown resource type {}", static_cast<int>(resource)));
}

ConfigError CheckBrokerChange(const ConfigView& view, bool cluster_default,
                              std::span<const ConfigChange> changes, ConfigMap current,
                              std::optional<EffectiveValues>* result) {
  // Stored settings that the node ignores must not influence the result. If the request sets one of the two
  // keys that define the listeners, the node will judge it together with the other one, so that one must
  // stay.
  ConfigMap usable = WithoutRefusedSettings(view.static_values(), current, cluster_default);
  for (const ConfigChange& change : changes) {
    if (!IsListenersKey(change.name) || change.op == AlterOp::kDelete) continue;
    for (const auto& entry : current) {
      if (IsListenersKey(entry.first)) usable.insert(entry);
    }
  }
  current = std::move(usable);
  std::string_view duplicated;
  for (const ConfigChange& change : changes) {
    const ConfigKey* key = FindKey(ConfigResource::kBroker, change.name);
    if (IsListChange(change)) {
      if (key == nullptr) return InvalidConfig(fmt::format("Unknown config name: {}", change.name));
      if (key->type != ConfigType::kList) {
        return InvalidConfig(fmt::format("Config value {} is not allowed for config key: {}",
                                         change.op == AlterOp::kAppend ? "append" : "subtract", change.name));
      }
    }
    if (AddsDuplicateItem(change, current)) duplicated = change.name;
    ApplyOne(key, change, current);
  }
  const ConfigError error = CheckDynamicNamesAndTypes(current, cluster_default);
  if (!error.ok()) return error;
  if (!duplicated.empty())
    return InvalidRequest(fmt::format("Configuration '{}' values must not be duplicated.", duplicated));
  ConfigMap effective = view.static_values();
  OverlayDynamic(cluster_default ? current : view.dynamic_cluster(), effective);
  OverlayDynamic(cluster_default ? view.dynamic_broker() : current, effective);
  const auto values = EffectiveValues::Parse(effective);
  if (!values.ok()) return InvalidRequest(std::string(Message(values.status())));
  const auto config = MakeBrokerConfig(*values);
  if (!config.ok()) return InvalidRequest(std::string(Message(config.status())));
  if (result != nullptr) *result = *values;
  return {};
}

std::optional<ConfigError> CheckChangeTakesEffect(const LoadedConfig& now, bool cluster_default,
                                                  std::span<const ConfigChange> changes,
                                                  const EffectiveValues& result) {
  const StatusOr<BrokerConfig> after = MakeBrokerConfig(result);
  if (!after.ok()) return InvalidRequest(std::string(Message(after.status())));
  for (const ConfigChange& change : changes) {
    const bool deletes = change.op == AlterOp::kDelete;
    std::optional<std::string> refusal;
    if (!deletes) refusal = DynamicSettingRefusal(now.static_values, change.name);
    if (!refusal && IsListenersKey(change.name)) refusal = ListenersRefusal(now.static_values, result.set());
    if (refusal) return InvalidRequest(*std::move(refusal));
    if (deletes) continue;
    const Status provider = ConfigProviders::CheckSetting(result.set(), change.name);
    if (!provider.ok()) return InvalidRequest(std::string(Message(provider)));
    if (!cluster_default && NamesUnknownListener(after->listeners, change.name)) {
      return InvalidRequest(fmt::format(
          "{} would have no effect, because this node has no such listener. Write the name of the "
          "listener in lower case, or add the listener in the same request.",
          change.name));
    }
  }
  if (auto refusal = ProtocolChangeRefusal(now.config.listeners.broker, after->listeners.broker))
    return InvalidRequest(*std::move(refusal));
  return std::nullopt;
}

}  // namespace dohle::server
