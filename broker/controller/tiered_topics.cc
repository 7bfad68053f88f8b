#include "broker/controller/tiered_topics.h"

#include <string>

#include "broker/metadata/object_storage_feature.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/kafka/settings/local_retention.h"

namespace dohle::controller {
namespace {

using kafka::TopicSettings;
using metadata::ConfigMap;
using metadata::ConfigResource;
using metadata::ConfigResourceType;

constexpr std::string_view kOnlyDeletePolicy =
    "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty "
    "list.";

// Applies the valid values in `stored` that concern tiering. `type` is the kind of resource that stores them.
TopicSettings WithTieringValues(TopicSettings settings, ConfigResourceType type, const ConfigMap& stored) {
  if (stored.empty()) return settings;
  for (const std::string_view name :
       {"cleanup.policy", "retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes",
        "remote.storage.enable", "remote.log.copy.disable", "remote.log.delete.on.disable",
        "remote.copy.lag.ms", "remote.copy.lag.bytes", "dohle.remote.log.recall"}) {
    const kafka::ConfigKey* key = kafka::FindKey(kafka::ConfigResource::kTopic, name);
    if (type == ConfigResourceType::kBroker) {
      if (key->synonyms.empty()) continue;
      key = kafka::FindBrokerKey(key->Synonyms().front());  // The other synonyms cannot be stored.
    }
    const auto found = stored.find(key->name);
    if (found == stored.end()) continue;
    if (const auto value = kafka::ParseConfigValue(*key, found->second); value.ok())
      settings.Set(name, *value);
  }
  return settings;
}

TopicSettings BrokerDefaults(const DecisionContext& context, const TopicSettings& inherited,
                             std::string_view broker) {
  return WithTieringValues(inherited, ConfigResourceType::kBroker,
                           context.image.configs.Find(ConfigResourceType::kBroker, broker));
}

// Returns the settings that topics inherit. They count as compacted if the default of any broker compacts.
TopicSettings TieringDefaults(const DecisionContext& context) {
  TopicSettings defaults = BrokerDefaults(context, context.config.topic_defaults, "");
  for (const auto& [id, broker] : context.image.cluster.brokers)
    defaults.cleanup_compact |= BrokerDefaults(context, defaults, ToString(id)).cleanup_compact;
  return defaults;
}

TopicSettings TieringOf(const TopicSettings& defaults, const ConfigMap& configs) {
  TopicSettings topic = WithTieringValues(defaults, ConfigResourceType::kTopic, configs);
  // An inherited local retention never conflicts, because the brokers clamp it to the total retention.
  if (!configs.contains("local.retention.ms")) topic.local_retention_ms = kafka::kSameAsTotalRetention;
  if (!configs.contains("local.retention.bytes")) topic.local_retention_bytes = kafka::kSameAsTotalRetention;
  // The brokers also clamp an inherited lag to the local retention.
  if (!configs.contains("remote.copy.lag.ms")) topic.remote_copy_lag_ms = 0;
  if (!configs.contains("remote.copy.lag.bytes")) topic.remote_copy_lag_bytes = 0;
  return topic;
}

// Returns Apache Kafka's message if a tiered topic cannot have these settings.
std::optional<std::string> TieringConflict(const TopicSettings& topic) {
  if (topic.cleanup_compact) return std::string(kOnlyDeletePolicy);
  const struct {
    std::string_view key;
    int64_t local;
    int64_t total;
    int64_t lag;
  } limits[] = {
      {"retention.bytes", topic.local_retention_bytes, topic.retention_bytes, topic.remote_copy_lag_bytes},
      {"retention.ms", topic.local_retention_ms, topic.retention_ms, topic.remote_copy_lag_ms}};
  for (const auto& [key, local, total, lag] : limits) {
    if (kafka::ClampLocalRetention(local, total) == local) continue;
    return fmt::format("Invalid value {} for configuration local.{}: Value must not be {}", local, key,
                       local < 0 ? fmt::format("-1 as {} value is set as {}.", key, total)
                                 : fmt::format("more than {} property value: {}", key, total));
  }
  for (const auto& [key, local, total, lag] : limits) {
    const int64_t effective = local == kafka::kSameAsTotalRetention ? total : local;
    if (effective < 0 || lag <= effective) continue;
    return fmt::format(
        "Invalid value {} for configuration remote.copy.lag{}: Value must not exceed local.{} (effective "
        "value: {})",
        lag, key.substr(key.find('.')), key, effective);
  }
  for (const auto& [key, local, total, lag] : limits) {
    if (!topic.remote_log_copy_disable || local == kafka::kSameAsTotalRetention || local == total) continue;
    return fmt::format(
        "When `remote.log.copy.disable` is set to true, the `local.{0}` and `{0}` must be set to the "
        "identical value because there will be no more logs copied to the remote storage.",
        key);
  }
  return std::nullopt;
}

ApiError CheckTieringStarts(const DecisionContext& context, std::string_view name,
                            const TopicSettings& topic) {
  if (context.config.dohle_object_storage_url.empty()) {
    return ApiError(ErrorCode::kInvalidConfig,
                    "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with "
                    "remote log storage.");
  }
  if (auto conflict = TieringConflict(topic)) return ApiError(ErrorCode::kInvalidConfig, std::move(conflict));
  if (kafka::IsInternalTopic(name)) {
    return MakeApiError(ErrorCode::kInvalidConfig,
                        "The internal topic {} cannot be tiered, because its coordinator reads it from disk.",
                        name);
  }
  if (const std::optional<NodeId> broker = BrokerWithoutObjectStorage(context.image)) {
    return MakeApiError(
        ErrorCode::kInvalidConfig,
        "The topic cannot be tiered yet, because broker {} has no object storage. Run Dohle with "
        "dohle.object.storage.url on that broker, or unregister it if it no longer exists.",
        broker->value());
  }
  return ApiError();
}

ApiError CheckTieringEnds(const TopicImage* topic, const TopicSettings& before, const TopicSettings& after) {
  if (!after.remote_log_delete_on_disable) {
    return ApiError(
        ErrorCode::kInvalidConfig,
        "It is invalid to disable remote storage without deleting remote data. If you want to keep "
        "the remote data and turn to read only, please set "
        "`remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote "
        "storage and delete all remote data, please set "
        "`remote.storage.enable=false,remote.log.delete.on.disable=true`.");
  }
  if (topic == nullptr || !before.dohle_remote_log_recall) return ApiError();
  // A reassignment can start after `dohle topic recall` has checked the replicas.
  for (const auto& [index, partition] : topic->partitions) {
    if (partition.adding_replicas.empty() && partition.removing_replicas.empty()) continue;
    return MakeApiError(ErrorCode::kInvalidConfig,
                        "The recall cannot end while partition {} is being reassigned. Repeat it afterwards.",
                        index.value());
  }
  return ApiError();
}

ApiError CheckTopicTiering(const DecisionContext& context, std::string_view name, const ConfigMap& configs) {
  const ConfigMap& existing = context.image.configs.Topic(name);
  if (!configs.contains(kRemoteStorageProperty) && !existing.contains(kRemoteStorageProperty))
    return ApiError();
  const TopicSettings defaults = TieringDefaults(context);
  const TopicSettings before = TieringOf(defaults, existing);
  const TopicSettings after = TieringOf(defaults, configs);
  if (!before.remote_storage_enable)
    return after.remote_storage_enable ? CheckTieringStarts(context, name, after) : ApiError();
  if (!after.remote_storage_enable) return CheckTieringEnds(context.image.topics.Find(name), before, after);
  // A conflict that a broker default has caused must not block other changes, such as replication throttles.
  std::optional<std::string> conflict = TieringConflict(after);
  if (!conflict || conflict == TieringConflict(before)) return ApiError();
  if (after.cleanup_compact && context.config.dohle_object_storage_tier_by_default)
    *conflict +=
        fmt::format(" This cluster tiers topics by default. Run `dohle topic recall {}` first.", name);
  return ApiError(ErrorCode::kInvalidConfig, std::move(conflict));
}

// An empty `broker` stands for the defaults of all brokers.
ApiError CheckDefaultPolicy(const DecisionContext& context, std::string_view broker,
                            const ConfigMap& configs) {
  TopicSettings inherited = context.config.topic_defaults;
  if (!broker.empty()) inherited = BrokerDefaults(context, inherited, "");
  if (!WithTieringValues(inherited, ConfigResourceType::kBroker, configs).cleanup_compact ||
      BrokerDefaults(context, inherited, broker).cleanup_compact) {
    return ApiError();
  }
  for (const auto& [name, id] : context.image.topics.ids) {
    const ConfigMap& own = context.image.configs.Topic(name);
    if (own.contains("cleanup.policy") || !TieringOf(inherited, own).remote_storage_enable) continue;
    return MakeApiError(ErrorCode::kInvalidConfig,
                        "{} The tiered topic {} inherits log.cleanup.policy. Set its cleanup.policy first.",
                        kOnlyDeletePolicy, name);
  }
  return ApiError();
}

bool TiersByDefault(const DecisionContext& context) {
  return context.config.dohle_object_storage_tier_by_default && !BrokerWithoutObjectStorage(context.image);
}

void TierIfEligible(const TopicSettings& defaults, std::string_view topic, const ConfigMap& configs,
                    RecordList* records) {
  // By convention, two underscores also mark the internal topics of tools, such as the operator's canary.
  if (topic.starts_with("__") || configs.contains(kRemoteStorageProperty)) return;
  if (TieringConflict(TieringOf(defaults, configs))) return;
  records->push_back(
      ConfigChange({ConfigResourceType::kTopic, std::string(topic)}, kRemoteStorageProperty, "true"));
}

}  // namespace

bool IsTiered(const MetadataImage& image, std::string_view topic) {
  return TieringOf(TopicSettings(), image.configs.Topic(topic)).remote_storage_enable;
}

bool IsCompacted(const DecisionContext& context, std::string_view topic) {
  return TieringOf(TieringDefaults(context), context.image.configs.Topic(topic)).cleanup_compact;
}

int64_t RetentionMsOf(const DecisionContext& context, std::string_view topic) {
  return TieringOf(TieringDefaults(context), context.image.configs.Topic(topic)).retention_ms;
}

std::optional<NodeId> BrokerWithoutObjectStorage(const MetadataImage& image) {
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (!broker.features.contains(metadata::kObjectStorageFeature)) return id;
  }
  return std::nullopt;
}

ApiError CheckTiering(const DecisionContext& context, const ConfigResource& resource,
                      const ConfigMap& configs) {
  if (resource.type == ConfigResourceType::kTopic) return CheckTopicTiering(context, resource.name, configs);
  if (resource.type == ConfigResourceType::kBroker)
    return CheckDefaultPolicy(context, resource.name, configs);
  return ApiError();
}

bool StaysTiered(const DecisionContext& context, const ConfigResource& resource, std::string_view name) {
  return context.config.dohle_object_storage_tier_by_default && resource.type == ConfigResourceType::kTopic &&
         name == kRemoteStorageProperty && IsTiered(context.image, resource.name);
}

void AppendDefaultTiering(const DecisionContext& context, std::string_view topic, const ConfigMap& configs,
                          RecordList* records) {
  if (TiersByDefault(context)) TierIfEligible(TieringDefaults(context), topic, configs, records);
}

RecordList TierExistingTopics(const DecisionContext& context) {
  RecordList records;
  if (!TiersByDefault(context)) return records;
  const TopicSettings defaults = TieringDefaults(context);
  for (const auto& [name, id] : context.image.topics.ids) {
    if (records.size() == kMaxRecordsPerBatch) break;
    TierIfEligible(defaults, name, context.image.configs.Topic(name), &records);
  }
  return records;
}

}  // namespace dohle::controller
