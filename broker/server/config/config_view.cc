#include "broker/server/config/config_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/server/config/setting_effect.h"
#include "broker/server/config/topic_config.h"
#include "lib/base/check.h"

namespace dohle::server {
namespace {

// These keys can have the prefix "listener.name.<listener>.<mechanism>.".
constexpr std::string_view kMechanismKeys[] = {"sasl.jaas.config", "sasl.login.callback.handler.class",
                                               "sasl.login.class", "sasl.server.callback.handler.class",
                                               "connections.max.reauth.ms"};

std::vector<std::string> Strings(std::initializer_list<std::string_view> names) {
  return {names.begin(), names.end()};
}

ConfigEntry Described(const ConfigKey* key, std::string_view name) {
  ConfigEntry entry;
  entry.name = std::string(name);
  if (key == nullptr) {
    entry.sensitive = true;  // An unknown key might hold a secret.
    return entry;
  }
  entry.type = key->type;
  entry.sensitive = key->sensitive();
  entry.documentation = key->documentation;
  return entry;
}

// Apache Kafka describes the keys that exist only dynamically without a default and without documentation.
bool IsDynamicOnly(const ConfigKey& key) { return key.internal && key.mode == UpdateMode::kClusterWide; }

void TakeSource(ConfigEntry& entry) {
  entry.source = entry.synonyms.empty() ? ConfigSource::kDefault : entry.synonyms.front().source;
}

// Returns the canonical form of a stored value, or the value unchanged if it is invalid.
std::string CanonicalOrRaw(const ConfigKey& key, const std::string& value) {
  auto parsed = ParseConfigValue(key, value);
  return parsed.ok() ? std::move(*parsed) : value;
}

// Returns the dynamic settings without the invalid and the refused ones.
ConfigMap Allowed(const ConfigMap& static_values, const ConfigMap& dynamic) {
  ConfigMap allowed;
  for (const auto& [name, value] : dynamic) {
    if (!StoredSettingError(ConfigResource::kBroker, name, value) &&
        !DynamicSettingRefusal(static_values, name))
      allowed.emplace(name, value);
  }
  return allowed;
}

}  // namespace

std::vector<std::string> BrokerSynonyms(std::string_view name, bool listener) {
  if (name == "log.roll.ms" || name == "log.roll.hours") return Strings({"log.roll.ms", "log.roll.hours"});
  if (name == "log.roll.jitter.ms" || name == "log.roll.jitter.hours") {
    return Strings({"log.roll.jitter.ms", "log.roll.jitter.hours"});
  }
  if (name == "log.flush.interval.ms") {
    return Strings({"log.flush.interval.ms", "log.flush.scheduler.interval.ms"});
  }
  if (name == "log.retention.ms" || name == "log.retention.minutes" || name == "log.retention.hours") {
    return Strings({"log.retention.ms", "log.retention.minutes", "log.retention.hours"});
  }
  const auto base = ListenerOverrideOf(name);
  if (!listener || !base) return Strings({name});
  for (const std::string_view mechanism : kMechanismKeys) {
    if (base->ends_with(mechanism)) return Strings({name, mechanism});
  }
  return Strings({name, *base});
}

void OverlayDynamic(const ConfigMap& dynamic, ConfigMap& base) {
  for (const auto& [name, value] : dynamic) {
    for (const std::string& synonym : BrokerSynonyms(name, false)) base.erase(synonym);
    base[name] = value;
  }
}

ConfigView::ConfigView(ConfigMap static_values, ConfigMap dynamic_broker, ConfigMap dynamic_cluster)
    : static_(std::move(static_values)),
      dynamic_broker_(Allowed(static_, dynamic_broker)),
      dynamic_cluster_(Allowed(static_, dynamic_cluster)) {
  ConfigMap effective = static_;
  OverlayDynamic(dynamic_cluster_, effective);
  OverlayDynamic(dynamic_broker_, effective);
  auto values = EffectiveValues::Parse(effective);
  // LoadBrokerConfig() has validated the static values, and Allowed() has removed invalid dynamic ones.
  DOHLE_CHECK(values.ok());
  values_ = std::move(*values);
  topic_defaults_ = TopicDefaults(values_);
}

std::vector<ConfigSynonym> ConfigView::Synonyms(std::string_view name, const std::vector<std::string>& names,
                                                bool sensitive) const {
  std::vector<ConfigSynonym> synonyms;
  const auto add = [&](const std::string& synonym, const std::string& value, ConfigSource source) {
    synonyms.push_back({synonym, sensitive ? std::nullopt : std::optional(value), source});
  };
  const auto add_all = [&](const ConfigMap& map, ConfigSource source) {
    for (const std::string& synonym : names) {
      if (const auto found = map.find(synonym); found != map.end()) add(synonym, found->second, source);
    }
  };
  add_all(dynamic_broker_, ConfigSource::kDynamicBroker);
  add_all(dynamic_cluster_, ConfigSource::kDynamicDefaultBroker);
  add_all(static_, ConfigSource::kStaticBroker);
  for (const std::string& synonym : names) {
    const ConfigKey* key = FindKey(ConfigResource::kBroker, synonym);
    if (key == nullptr || IsDynamicOnly(*key)) continue;
    if (const auto value = DefaultOf(*key)) add(synonym, *value, ConfigSource::kDefault);
  }
  const auto first = std::find_if(synonyms.begin(), synonyms.end(),
                                  [&](const ConfigSynonym& synonym) { return synonym.name == name; });
  synonyms.erase(synonyms.begin(), first);
  return synonyms;
}

ConfigEntry ConfigView::DescribeBrokerKey(std::string_view name, std::optional<std::string> value) const {
  const ConfigKey* exact = FindKey(ConfigResource::kBroker, name);
  const std::vector<std::string> names = BrokerSynonyms(name, true);
  // A key with a listener prefix has the type of the key that it overrides, but no documentation.
  ConfigEntry entry =
      Described(exact != nullptr ? exact : FindKey(ConfigResource::kBroker, names.back()), name);
  if (exact == nullptr || IsDynamicOnly(*exact)) entry.documentation = {};
  entry.read_only = exact == nullptr || exact->read_only();
  if (!entry.sensitive) entry.value = std::move(value);
  entry.synonyms = Synonyms(name, names, entry.sensitive);
  TakeSource(entry);
  return entry;
}

std::vector<ConfigEntry> ConfigView::DescribeBroker(bool with_unset_dohle_keys) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kBroker)) {
    const bool hidden = key.internal || (!with_unset_dohle_keys && IsDohleKey(key.name));
    if (hidden && values_.Set(key.name) == nullptr) continue;
    const auto text = values_.Text(key.name);
    entries.push_back(DescribeBrokerKey(key.name, text ? std::optional<std::string>(*text) : std::nullopt));
  }
  for (const auto& [name, value] : values_.set()) {
    if (FindKey(ConfigResource::kBroker, name) == nullptr) entries.push_back(DescribeBrokerKey(name, value));
  }
  std::sort(entries.begin(), entries.end(),
            [](const ConfigEntry& a, const ConfigEntry& b) { return a.name < b.name; });
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeClusterDefault() const {
  std::vector<ConfigEntry> entries;
  for (const auto& [name, value] : dynamic_cluster_) {
    ConfigEntry entry = DescribeBrokerKey(name, value);
    std::erase_if(entry.synonyms, [](const ConfigSynonym& synonym) {
      return synonym.source != ConfigSource::kDynamicDefaultBroker;
    });
    TakeSource(entry);
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeTopic(const ConfigMap& overrides) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kTopic)) {
    const auto own = overrides.find(key.name);
    if (key.internal && own == overrides.end()) continue;
    ConfigEntry entry = Described(&key, key.name);
    if (own != overrides.end()) {
      entry.value = CanonicalOrRaw(key, own->second);
    } else if (const auto found = topic_defaults_.find(key.name); found != topic_defaults_.end()) {
      entry.value = found->second;
    }
    const auto broker_keys = BrokerSynonymsOfTopicKey(key.name);
    if (!broker_keys.empty()) {
      entry.synonyms = Synonyms(broker_keys[0], BrokerSynonyms(broker_keys[0], true), false);
    }
    if (own != overrides.end()) {
      entry.synonyms.insert(entry.synonyms.begin(), {entry.name, entry.value, ConfigSource::kTopic});
    }
    TakeSource(entry);
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeGroup(const ConfigMap& overrides) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kGroup)) {
    const auto own = overrides.find(key.name);
    const std::string broker_key = fmt::format("group.{}", key.name);
    const bool has_broker_key = FindKey(ConfigResource::kBroker, broker_key) != nullptr;
    ConfigEntry entry = Described(&key, key.name);
    if (own != overrides.end()) {
      entry.value = CanonicalOrRaw(key, own->second);
    } else if (has_broker_key) {
      entry.value = values_.String(broker_key);
    } else {
      entry.value = DefaultOf(key);
    }
    if (has_broker_key) {
      entry.synonyms = Synonyms(broker_key, {broker_key}, false);
    } else {
      entry.synonyms.push_back({entry.name, DefaultOf(key), ConfigSource::kDefault});
    }
    if (own != overrides.end()) {
      entry.synonyms.insert(entry.synonyms.begin(), {entry.name, entry.value, ConfigSource::kGroup});
    }
    TakeSource(entry);
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeClientMetrics(const ConfigMap& subscription) {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kClientMetrics)) {
    ConfigEntry entry = Described(&key, key.name);
    entry.value = DefaultOf(key);
    if (const auto own = subscription.find(key.name); own != subscription.end()) {
      entry.value = CanonicalOrRaw(key, own->second);
      entry.synonyms.push_back({entry.name, entry.value, ConfigSource::kClientMetrics});
    }
    TakeSource(entry);
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeLoggers(const ConfigMap& levels) {
  std::vector<ConfigEntry> entries;
  for (const auto& [name, level] : levels) {
    ConfigEntry entry;
    entry.name = name;
    entry.value = level;
    entry.source = ConfigSource::kDynamicBrokerLogger;
    entries.push_back(std::move(entry));
  }
  return entries;
}

}  // namespace dohle::server
