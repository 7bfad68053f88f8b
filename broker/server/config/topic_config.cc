#include "broker/server/config/topic_config.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "broker/server/config/setting_effect.h"
#include "lib/base/check.h"

namespace dohle::server {
namespace {

struct Synonym {
  std::string_view topic_key;
  std::string_view broker_key;
};

// The pairs of org.apache.kafka.server.config.ServerTopicConfigSynonyms, except for the topic keys that have
// several broker keys.
constexpr Synonym kSynonyms[] = {
    {"cleanup.policy", "log.cleanup.policy"},
    {"compression.gzip.level", "compression.gzip.level"},
    {"compression.lz4.level", "compression.lz4.level"},
    {"compression.type", "compression.type"},
    {"compression.zstd.level", "compression.zstd.level"},
    {"delete.retention.ms", "log.cleaner.delete.retention.ms"},
    {"file.delete.delay.ms", "log.segment.delete.delay.ms"},
    {"flush.messages", "log.flush.interval.messages"},
    {"index.interval.bytes", "log.index.interval.bytes"},
    {"local.retention.bytes", "log.local.retention.bytes"},
    {"local.retention.ms", "log.local.retention.ms"},
    {"max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"},
    {"max.message.bytes", "message.max.bytes"},
    {"message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms"},
    {"message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms"},
    {"message.timestamp.type", "log.message.timestamp.type"},
    {"min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio"},
    {"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"},
    {"min.insync.replicas", "min.insync.replicas"},
    {"preallocate", "log.preallocate"},
    {"retention.bytes", "log.retention.bytes"},
    {"segment.bytes", "log.segment.bytes"},
    {"segment.index.bytes", "log.index.size.max.bytes"},
    {"unclean.leader.election.enable", "unclean.leader.election.enable"},
};

constexpr int64_t kMinuteMs = 60 * 1000;
constexpr int64_t kHourMs = 60 * kMinuteMs;

int64_t RetentionMs(const EffectiveValues& broker) {
  int64_t ms = broker.Int("log.retention.hours") * kHourMs;
  if (const auto minutes = broker.OptionalInt("log.retention.minutes")) ms = *minutes * kMinuteMs;
  if (const auto exact = broker.OptionalInt("log.retention.ms")) ms = *exact;
  return ms < 0 ? -1 : ms;
}

int64_t MsOrHours(const EffectiveValues& broker, std::string_view ms, std::string_view hours) {
  const auto exact = broker.OptionalInt(ms);
  return exact ? *exact : broker.Int(hours) * kHourMs;
}

int64_t FlushMs(const EffectiveValues& broker) {
  const auto exact = broker.OptionalInt("log.flush.interval.ms");
  return exact ? *exact : broker.Int("log.flush.scheduler.interval.ms");
}

// Copies valid topic settings into typed fields. A field is unchanged if its key is missing or invalid.
class Reader {
 public:
  explicit Reader(const ConfigMap& values) {
    for (const auto& [name, value] : values) {
      const ConfigKey* key = FindKey(ConfigResource::kTopic, name);
      if (key == nullptr) continue;
      if (auto text = ParseConfigValue(*key, value); text.ok()) values_.emplace(name, std::move(*text));
    }
  }

  void Read(std::string_view name, std::string* field) const {
    if (const std::string* text = Find(name)) *field = *text;
  }
  bool Read(std::string_view name, std::vector<std::string>* field) const {
    const std::string* text = Find(name);
    if (text != nullptr) *field = SplitList(*text);
    return text != nullptr;
  }
  void Read(std::string_view name, bool* field, std::string_view yes = "true") const {
    if (const std::string* text = Find(name)) *field = *text == yes;
  }
  void Read(std::string_view name, int64_t* field) const {
    if (const std::string* text = Find(name)) *field = std::strtoll(text->c_str(), nullptr, 10);
  }
  void Read(std::string_view name, int32_t* field) const {
    if (const std::string* text = Find(name)) *field = std::atoi(text->c_str());
  }
  void Read(std::string_view name, double* field) const {
    if (const std::string* text = Find(name)) *field = std::strtod(text->c_str(), nullptr);
  }

 private:
  const std::string* Find(std::string_view name) const {
    const auto found = values_.find(name);
    return found == values_.end() ? nullptr : &found->second;
  }

  ConfigMap values_;
};

bool Has(const std::vector<std::string>& items, std::string_view item) {
  return std::find(items.begin(), items.end(), item) != items.end();
}

void ReadSegments(const Reader& reader, TopicConfig* config) {
  reader.Read("file.delete.delay.ms", &config->file_delete_delay_ms);
  reader.Read("flush.messages", &config->flush_messages);
  reader.Read("flush.ms", &config->flush_ms);
  reader.Read("index.interval.bytes", &config->index_interval_bytes);
  reader.Read("preallocate", &config->preallocate);
  reader.Read("segment.bytes", &config->segment_bytes);
  reader.Read("internal.segment.bytes", &config->segment_bytes);
  reader.Read("segment.index.bytes", &config->segment_index_bytes);
  reader.Read("segment.jitter.ms", &config->segment_jitter_ms);
  reader.Read("segment.ms", &config->segment_ms);
}

void ReadCleaning(const Reader& reader, TopicConfig* config) {
  if (std::vector<std::string> policy; reader.Read("cleanup.policy", &policy)) {
    config->cleanup_compact = Has(policy, "compact");
    config->cleanup_delete = Has(policy, "delete");
  }
  reader.Read("delete.retention.ms", &config->delete_retention_ms);
  reader.Read("max.compaction.lag.ms", &config->max_compaction_lag_ms);
  reader.Read("min.cleanable.dirty.ratio", &config->min_cleanable_dirty_ratio);
  reader.Read("min.compaction.lag.ms", &config->min_compaction_lag_ms);
  reader.Read("retention.bytes", &config->retention_bytes);
  reader.Read("retention.ms", &config->retention_ms);
}

void ReadRecords(const Reader& reader, TopicConfig* config) {
  reader.Read("compression.type", &config->compression_type);
  reader.Read("compression.gzip.level", &config->compression_gzip_level);
  reader.Read("compression.lz4.level", &config->compression_lz4_level);
  reader.Read("compression.zstd.level", &config->compression_zstd_level);
  reader.Read("max.message.bytes", &config->max_message_bytes);
  reader.Read("message.timestamp.after.max.ms", &config->message_timestamp_after_max_ms);
  reader.Read("message.timestamp.before.max.ms", &config->message_timestamp_before_max_ms);
  reader.Read("message.timestamp.type", &config->message_timestamp_log_append_time, "LogAppendTime");
}

}  // namespace

std::vector<std::string_view> BrokerSynonymsOfTopicKey(std::string_view topic_key) {
  if (topic_key == "retention.ms")
    return {"log.retention.ms", "log.retention.minutes", "log.retention.hours"};
  if (topic_key == "segment.ms") return {"log.roll.ms", "log.roll.hours"};
  if (topic_key == "segment.jitter.ms") return {"log.roll.jitter.ms", "log.roll.jitter.hours"};
  if (topic_key == "flush.ms") return {"log.flush.interval.ms", "log.flush.scheduler.interval.ms"};
  for (const Synonym& synonym : kSynonyms) {
    if (synonym.topic_key == topic_key) return {synonym.broker_key};
  }
  return {};
}

ConfigMap TopicDefaults(const EffectiveValues& broker) {
  ConfigMap defaults;
  for (const ConfigKey& key : KeysOf(ConfigResource::kTopic)) {
    const auto synonyms = BrokerSynonymsOfTopicKey(key.name);
    if (synonyms.size() == 1) {
      defaults.emplace(key.name, broker.String(synonyms[0]));
    } else if (const auto value = DefaultOf(key)) {
      defaults.emplace(key.name, *value);
    }
  }
  defaults["retention.ms"] = std::to_string(RetentionMs(broker));
  defaults["segment.ms"] = std::to_string(MsOrHours(broker, "log.roll.ms", "log.roll.hours"));
  defaults["segment.jitter.ms"] =
      std::to_string(MsOrHours(broker, "log.roll.jitter.ms", "log.roll.jitter.hours"));
  defaults["flush.ms"] = std::to_string(FlushMs(broker));
  return defaults;
}

TopicConfig DefaultTopicConfig(const EffectiveValues& broker) {
  return WithOverrides(TopicConfig(), TopicDefaults(broker));
}

TopicConfig WithOverrides(TopicConfig config, const ConfigMap& overrides) {
  const Reader reader(overrides);
  ReadSegments(reader, &config);
  ReadCleaning(reader, &config);
  if (MustKeepAllRecords(overrides, {}, {})) config.cleanup_delete = config.cleanup_compact = false;
  ReadRecords(reader, &config);
  reader.Read("follower.replication.throttled.replicas", &config.follower_replication_throttled_replicas);
  reader.Read("leader.replication.throttled.replicas", &config.leader_replication_throttled_replicas);
  reader.Read("min.insync.replicas", &config.min_insync_replicas);
  reader.Read("unclean.leader.election.enable", &config.unclean_leader_election_enable);
  return config;
}

Status ValidateTopicOverrides(const ConfigMap& overrides, const EffectiveValues& broker) {
  for (const auto& [name, value] : overrides) {
    if (FindKey(ConfigResource::kTopic, name) == nullptr) {
      return MakeStatus(StatusCode::kInvalidArgument, "Unknown topic config name: {}", name);
    }
  }
  for (const auto& [name, value] : overrides) {
    const auto text = ParseConfigValue(*FindKey(ConfigResource::kTopic, name), value);
    if (!text.ok()) return text.status();
  }
  const Reader own(overrides);
  int64_t min_lag_ms = broker.Int("log.cleaner.min.compaction.lag.ms");
  int64_t max_lag_ms = broker.Int("log.cleaner.max.compaction.lag.ms");
  own.Read("min.compaction.lag.ms", &min_lag_ms);
  own.Read("max.compaction.lag.ms", &max_lag_ms);
  if (min_lag_ms > max_lag_ms) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      "conflict topic config setting min.compaction.lag.ms ({}) > max.compaction.lag.ms ({})",
                      min_lag_ms, max_lag_ms);
  }
  bool tiered = false;
  own.Read("remote.storage.enable", &tiered);
  if (tiered) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      "Tiered Storage functionality is disabled in the broker. Topic cannot be configured "
                      "with remote log storage.");
  }
  return OkStatus();
}

}  // namespace dohle::server
