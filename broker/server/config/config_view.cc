#include "broker/server/config/config_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/server/config/setting_effect.h"
#include "broker/server/config/topic_config.h"
#include "lib/base/check.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::server {
namespace {

// These keys can have the prefix "listener.name.<listener>.<mechanism>.".
constexpr std::string_view kMechanismKeys[] = {"sasl.jaas.config", "sasl.login.callback.handler.class",
                                               "sasl.login.class", "sasl.server.callback.handler.class",
                                               "connections.max.reauth.ms"};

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
bool IsDynamicOnly(const ConfigKey& key) {
  return key.Has(ConfigKey::kStoredOnly) && key.mode == UpdateMode::kClusterWide;
}

void TakeSource(ConfigEntry& entry) {
  entry.source = entry.synonyms.empty() ? ConfigSource::kDefault : entry.synonyms.front().source;
}

// Replaces the inherited value in `entry` if `stored` sets `key`. An invalid value is shown as it is stored.
ConfigEntry WithStoredValue(ConfigEntry entry, const ConfigKey& key, const ConfigMap& stored,
                            ConfigSource source) {
  if (const auto own = stored.find(key.name); own != stored.end()) {
    entry.value = ParseConfigValue(key, own->second).value_or(own->second);
    entry.synonyms.insert(entry.synonyms.begin(), {entry.name, entry.value, source});
  }
  TakeSource(entry);
  return entry;
}

// Returns the dynamic settings without the invalid and the refused ones, and without the state of a restore.
ConfigMap Allowed(const ConfigMap& static_values, const ConfigMap& dynamic, bool cluster_default) {
  ConfigMap allowed;
  for (const auto& [name, value] : WithoutRefusedSettings(static_values, dynamic, cluster_default)) {
    if (!kafka::IsRestoreRecord(name) && !StoredSettingError(ConfigResource::kBroker, name, value))
      allowed.emplace(name, value);
  }
  return allowed;
}

// Returns the broker keys that are synonyms of `name`, including `name`, in order of decreasing precedence.
// If `listener` is true and `name` has a listener prefix, the key without the prefix is the second element.
std::vector<std::string_view> BrokerSynonyms(std::string_view name, bool listener) {
  const ConfigKey* key = FindKey(ConfigResource::kBroker, name);
  // In Apache Kafka, the scheduler's interval is a synonym of log.flush.interval.ms, but not the reverse.
  if (key != nullptr && !key->synonyms.empty() && name != "log.flush.scheduler.interval.ms")
    return key->Synonyms();
  const auto base = ListenerOverrideOf(name);
  if (!listener || !base) return {name};
  for (const std::string_view mechanism : kMechanismKeys) {
    if (base->ends_with(mechanism)) return {name, mechanism};
  }
  return {name, *base};
}

}  // namespace

void OverlayDynamic(const ConfigMap& dynamic, ConfigMap& base) {
  for (const auto& [name, value] : dynamic) {
    for (const std::string_view synonym : BrokerSynonyms(name, false)) base.erase(std::string(synonym));
    base[name] = value;
  }
}

ConfigView::ConfigView(ConfigMap static_values, ConfigMap dynamic_broker, ConfigMap dynamic_cluster)
    : static_(std::move(static_values)),
      dynamic_broker_(Allowed(static_, dynamic_broker, /*cluster_default=*/false)),
      dynamic_cluster_(Allowed(static_, dynamic_cluster, /*cluster_default=*/true)) {
  ConfigMap effective = static_;
  OverlayDynamic(dynamic_cluster_, effective);
  OverlayDynamic(dynamic_broker_, effective);
  auto values = EffectiveValues::Parse(effective);
  // LoadBrokerConfig() has validated the static values, and Allowed() has removed invalid dynamic ones.
  DOHLE_CHECK(values.ok());
  values_ = std::move(*values);
  topic_defaults_ = TopicDefaults(values_);
}

std::vector<ConfigSynonym> ConfigView::Synonyms(std::string_view name, bool sensitive) const {
  const std::vector<std::string_view> names = BrokerSynonyms(name, true);
  std::vector<ConfigSynonym> synonyms;
  const auto add = [&](std::string_view synonym, const std::string& value, ConfigSource source) {
    synonyms.push_back({std::string(synonym), sensitive ? std::nullopt : std::optional(value), source});
  };
  const auto add_all = [&](const ConfigMap& map, ConfigSource source) {
    for (const std::string_view synonym : names) {
      if (const auto found = map.find(synonym); found != map.end()) add(synonym, found->second, source);
    }
  };
  add_all(dynamic_broker_, ConfigSource::kDynamicBroker);
  add_all(dynamic_cluster_, ConfigSource::kDynamicDefaultBroker);
  add_all(static_, ConfigSource::kStaticBroker);
  for (const std::string_view synonym : names) {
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
  const std::vector<std::string_view> names = BrokerSynonyms(name, true);
  // A key with a listener prefix has the type of the key that it overrides, but no documentation.
  ConfigEntry entry =
      Described(exact != nullptr ? exact : FindKey(ConfigResource::kBroker, names.back()), name);
  if (exact == nullptr || IsDynamicOnly(*exact)) entry.documentation = {};
  entry.read_only = exact == nullptr || exact->read_only();
  if (!entry.sensitive) entry.value = std::move(value);
  entry.synonyms = Synonyms(name, entry.sensitive);
  TakeSource(entry);
  return entry;
}

std::vector<ConfigEntry> ConfigView::DescribeBroker(bool with_unset_dohle_keys) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kBroker)) {
    const bool hidden =
        key.Has(ConfigKey::kInternal) || (!with_unset_dohle_keys && key.Has(ConfigKey::kDohleOnly));
    if (hidden && values_.Set(key.name) == nullptr) continue;
    entries.push_back(DescribeBrokerKey(key.name, values_.OptionalString(key.name)));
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

std::vector<ConfigEntry> ConfigView::DescribeTopic(const ConfigMap& overrides, std::string_view only) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kTopic)) {
    if (!only.empty() && key.name != only) continue;
    // Tools copy or delete the settings that they see, which the controller would refuse for its own records.
    if (key.Has(ConfigKey::kStoredOnly)) continue;
    if (key.Has(ConfigKey::kInternal) && !overrides.contains(key.name)) continue;
    ConfigEntry entry = Described(&key, key.name);
    // MirrorMaker copies all other settings, and its target would refuse these or take its backlog as late.
    if (key.name.starts_with("dohle.key.order.")) entry.read_only = true;
    if (const auto found = topic_defaults_.find(key.name); found != topic_defaults_.end())
      entry.value = found->second;
    if (!key.synonyms.empty()) entry.synonyms = Synonyms(key.Synonyms().front(), false);
    entries.push_back(WithStoredValue(std::move(entry), key, overrides, ConfigSource::kTopic));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeGroup(const ConfigMap& overrides) const {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kGroup)) {
    const bool is_assignor = key.name == "streams.assignor.name";
    const std::string broker_key =
        is_assignor ? "group.streams.assignors" : fmt::format("group.{}", key.name);
    if (key.Has(ConfigKey::kInternal) && !overrides.contains(key.name) && values_.Set(broker_key) == nullptr)
      continue;
    ConfigEntry entry = Described(&key, key.name);
    if (FindKey(ConfigResource::kBroker, broker_key) != nullptr) {
      entry.value = is_assignor ? "sticky" : values_.String(broker_key);
      entry.synonyms = Synonyms(broker_key, false);
    } else {
      entry.value = DefaultOf(key);
      entry.synonyms.push_back({entry.name, entry.value, ConfigSource::kDefault});
    }
    entries.push_back(WithStoredValue(std::move(entry), key, overrides, ConfigSource::kGroup));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeClientMetrics(const ConfigMap& subscription) {
  std::vector<ConfigEntry> entries;
  for (const ConfigKey& key : KeysOf(ConfigResource::kClientMetrics)) {
    ConfigEntry entry = Described(&key, key.name);
    entry.value = DefaultOf(key);
    entries.push_back(WithStoredValue(std::move(entry), key, subscription, ConfigSource::kClientMetrics));
  }
  return entries;
}

std::vector<ConfigEntry> ConfigView::DescribeLoggers(const ConfigMap& levels) {
  std::vector<ConfigEntry> entries;
  for (const auto& [name, level] : levels)
    entries.push_back({name, level, ConfigSource::kDynamicBrokerLogger});
  return entries;
}

}  // namespace dohle::server
