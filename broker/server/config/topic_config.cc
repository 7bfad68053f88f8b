#include "broker/server/config/topic_config.h"

#include "broker/server/config/setting_effect.h"

namespace dohle::server {
namespace {

// Returns the value of the first synonym that is not null, in the unit of the topic key.
std::optional<std::string> InheritedValue(const ConfigKey& key, const EffectiveValues& broker) {
  for (const std::string_view synonym : key.Synonyms()) {
    if (!broker.Text(synonym)) continue;
    // A broker takes every negative retention as unlimited, but a topic accepts only -1.
    if (key.name == "retention.ms" && broker.Int(synonym) < 0) return "-1";
    const int64_t factor = kafka::SynonymFactor(synonym);
    return factor == 1 ? broker.String(synonym) : std::to_string(broker.Int(synonym) * factor);
  }
  return DefaultOf(key);
}

}  // namespace

ConfigMap TopicDefaults(const EffectiveValues& broker) {
  ConfigMap defaults;
  for (const ConfigKey& key : KeysOf(ConfigResource::kTopic)) {
    if (auto value = InheritedValue(key, broker)) defaults.emplace(key.name, *std::move(value));
  }
  return defaults;
}

kafka::TopicSettings DefaultTopicConfig(const EffectiveValues& broker) {
  return WithOverrides(kafka::TopicSettings(), TopicDefaults(broker));
}

kafka::TopicSettings WithOverrides(kafka::TopicSettings config, const ConfigMap& overrides) {
  std::optional<std::string> internal_segment_bytes;
  for (const auto& [name, value] : overrides) {
    const ConfigKey* key = FindKey(ConfigResource::kTopic, name);
    if (key == nullptr) continue;
    const StatusOr<std::string> text = ParseConfigValue(*key, value);
    if (!text.ok()) continue;
    config.Set(name, *text);
    if (name == "internal.segment.bytes") internal_segment_bytes = *text;
  }
  if (internal_segment_bytes) config.Set("segment.bytes", *internal_segment_bytes);
  if (MustKeepAllRecords(overrides, {}, {})) config.cleanup_delete = config.cleanup_compact = false;
  return config;
}

Status ValidateTopicOverrides(const ConfigMap& overrides, kafka::TopicSettings topic) {
  for (const auto& [name, value] : overrides) {
    if (FindKey(ConfigResource::kTopic, name) == nullptr) {
      return InvalidArgumentError("Unknown topic config name: {}", name);
    }
  }
  for (const auto& [name, value] : overrides) {
    const auto text = ParseConfigValue(*FindKey(ConfigResource::kTopic, name), value);
    if (!text.ok()) return text.status();
    topic.Set(name, *text);
  }
  if (topic.min_compaction_lag_ms > topic.max_compaction_lag_ms) {
    return InvalidArgumentError(
        "conflict topic config setting min.compaction.lag.ms ({}) > max.compaction.lag.ms ({})",
        topic.min_compaction_lag_ms, topic.max_compaction_lag_ms);
  }
  return OkStatus();
}

}  // namespace dohle::server
