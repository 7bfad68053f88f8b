#include "broker/controller/decision.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "lib/base/java_text.h"
#include "lib/base/rule.h"

namespace dohle::controller {
namespace {

using metadata::ConfigMap;
using metadata::ConfigResourceType;

// Returns the value of the property `name` for `topic`. It looks at the topic's overrides, then at the
// dynamic configuration of this node, and then at the cluster-wide defaults. If none is set, it returns
// `fallback`, which the caller takes from the static configuration.
std::string EffectiveTopicConfig(const DecisionContext& context, std::string_view topic,
                                 std::string_view name, std::string fallback) {
  const auto& configs = context.image.configs;
  const std::string node = std::to_string(context.config.node_id.value());
  for (const ConfigMap* map : {&configs.Topic(topic), &configs.Find(ConfigResourceType::kBroker, node),
                               &configs.Find(ConfigResourceType::kBroker, "")}) {
    if (const auto found = map->find(name); found != map->end()) return found->second;
  }
  return fallback;
}

}  // namespace

void AppendAll(RecordList source, RecordList* records) {
  std::ranges::move(source, std::back_inserter(*records));
}

VersionedRecord ConfigChange(const metadata::ConfigResource& resource, std::string_view name,
                             std::optional<std::string> value) {
  kafka::ConfigRecord record;
  record.resource_type = static_cast<int8_t>(resource.type);
  record.resource_name = std::string(resource.name);
  record.name = std::string(name);
  record.value.reset();
  if (value.has_value()) record.value = kafka::Text(std::move(*value));
  return {std::move(record), 0};
}

ApiError CheckBrokerEpoch(const DecisionContext& context, NodeId id, BrokerEpoch epoch) {
  const metadata::BrokerRegistration* broker = context.image.cluster.Broker(id);
  if (broker == nullptr) {
    return MakeApiError(ErrorCode::kStaleBrokerEpoch, "No broker registration found for broker id {}",
                        id.value());
  }
  if (broker->epoch == epoch || !DOHLE_RULE(check_broker_epochs)) return ApiError();
  return MakeApiError(ErrorCode::kStaleBrokerEpoch, "Expected broker epoch {}, but got broker epoch {}",
                      broker->epoch.value(), epoch.value());
}

ElectionSettings ElectionSettingsOf(const DecisionContext& context, const TopicImage& topic) {
  const std::string value =
      EffectiveTopicConfig(context, topic.name, kMinIsrProperty,
                           std::to_string(context.config.topic_defaults.min_insync_replicas));
  // The value is stored as it was typed, for example " +2". Brokers use the default if it is invalid.
  const int32_t min_isr =
      ParseJavaInt(JavaTrim(value)).value_or(context.config.topic_defaults.min_insync_replicas);
  const std::string unclean =
      EffectiveTopicConfig(context, topic.name, kUncleanElectionProperty,
                           context.config.topic_defaults.unclean_leader_election_enable ? "true" : "false");
  return {std::max(min_isr, 1),
          absl::EqualsIgnoreCase(std::string(JavaTrim(unclean)), "true") || !DOHLE_RULE(elect_in_sync)};
}

bool VisitPartitions(const DecisionContext& context,
                     absl::FunctionRef<bool(const PartitionRegistration&)> select,
                     absl::FunctionRef<bool(const PartitionView&)> visit) {
  for (const auto& [id, topic] : context.image.topics.by_id) {
    std::optional<ElectionSettings> settings;  // Most topics have no selected partition and need no lookup.
    for (const auto& [index, partition] : topic.partitions) {
      if (!select(partition)) continue;
      if (!settings.has_value()) settings = ElectionSettingsOf(context, topic);
      if (!visit({topic, index, partition, *settings})) return false;
    }
  }
  return true;
}

DirectoryId DefaultDirectory(const MetadataImage& image, NodeId broker) {
  const metadata::BrokerRegistration* registration = image.cluster.Broker(broker);
  if (registration == nullptr) return kUnassignedDirectory;
  if (registration->log_dirs.empty()) return kMigratingDirectory;
  return registration->log_dirs.size() == 1 ? registration->log_dirs.front() : kUnassignedDirectory;
}

}  // namespace dohle::controller
