#include "operator/reconcile/cluster/replication_defaults.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "operator/reconcile/kafka/canary.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/made_of.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kMinInSyncReplicasKey = "min.insync.replicas";

// The Topic reconciler notices new brokers independently. It gets this long to start adding replicas.
constexpr int64_t kTopicReactionMs = 5'000;

struct InternalTopic {
  std::string_view name;
  std::string_view factor_key;  // The broker property that sets the replication factor, if there is one.
};
constexpr InternalTopic kInternalTopics[] = {
    {"__consumer_offsets", "offsets.topic.replication.factor"},
    {"__transaction_state", "transaction.state.log.replication.factor"},
    {"__share_group_state", "share.coordinator.state.topic.replication.factor"},
    {kCanaryTopic, ""}};

const InternalTopic* FindInternalTopic(std::string_view name) {
  const auto* found = std::ranges::find(kInternalTopics, name, &InternalTopic::name);
  return found == std::end(kInternalTopics) ? nullptr : found;
}

std::optional<int32_t> ConfiguredInteger(const api::ClusterSpec& spec, std::string_view key) {
  for (const auto& [name, text] : spec.config) {
    int32_t value = 0;
    if (name == key && absl::SimpleAtoi(text, &value)) return value;
  }
  return std::nullopt;
}

// Returns the default replication factor with which the broker of `pod` was started.
std::optional<int32_t> StartedWithReplicas(const ReplicationDefaultsInput& input, const PodState& pod) {
  const auto pods = input.live.find(k8s::kPods.plural);
  if (pods == input.live.end()) return std::nullopt;
  const auto object = pods->second.find({input.cluster.meta.name.ns, pod.name});
  if (object == pods->second.end()) return std::nullopt;
  return resources::RecordedDefaultReplicas(object->second->meta.Annotation(resources::kMadeOfAnnotation));
}

// Returns true while some topic is getting more replicas, or is expected to get them in a moment.
bool ReplicasAreBeingAdded(const ReplicationDefaultsInput& input) {
  if (input.topology == nullptr) return false;
  const int32_t target = resources::DefaultReplicasFor(input.brokers);
  bool below_target = false;
  for (const PartitionPlace& partition : input.topology->partitions) {
    if (partition.replication_factor() >= target) continue;
    if (partition.adding.size() > partition.removing.size()) return true;
    below_target = true;
  }
  if (!below_target) return false;
  const bool broker_just_arrived = std::ranges::any_of(input.pods, [&](const PodState& pod) {
    return !pod.ready || input.now_ms - pod.ready_since_ms < kTopicReactionMs;
  });
  return broker_just_arrived || input.topics_await_copies ||
         !InternalReplicationFactors(input.cluster.spec, *input.topology, input.brokers).empty();
}

// Returns the step that changes the cluster-wide min.insync.replicas from the default for `old_replicas` to
// the present default. A value that the user has chosen stays as it is.
std::optional<PlannedStep> ChangeMinInSyncReplicas(const ReplicationDefaultsInput& input,
                                                   int32_t old_replicas) {
  if (input.topology == nullptr || !input.topology->broker_defaults) return std::nullopt;
  if (ConfiguredInteger(input.cluster.spec, kMinInSyncReplicasKey)) return std::nullopt;
  const std::string old_value = std::to_string(resources::DefaultMinInSyncReplicasFor(old_replicas));
  const std::string new_value = std::to_string(resources::DefaultMinInSyncReplicasFor(input.brokers));
  const auto observed = input.topology->broker_defaults->find(kMinInSyncReplicasKey);
  const bool has_old_default =
      observed != input.topology->broker_defaults->end() && observed->second == old_value;
  if (!has_old_default || old_value == new_value) return std::nullopt;
  PlannedStep step;
  step.kind = PlannedStep::Kind::kKafka;
  step.resource = k8s::kClusters;
  step.name = input.cluster.meta.name;
  step.action = std::make_shared<const KafkaAction>(
      AlterConfigs{{{AlterConfigs::Kind::kBroker, "", kMinInSyncReplicasKey, new_value}}});
  step.shown = {"AlterConfig", "Cluster/" + step.name.name,
                fmt::format("{} changes from {} to {}, because the number of brokers is now {}",
                            kMinInSyncReplicasKey, old_value, new_value, input.brokers),
                ""};
  return step;
}

}  // namespace

bool ReplicationFollowsBrokers(const api::ClusterSpec& spec, std::string_view topic) {
  const InternalTopic* internal = FindInternalTopic(topic);
  return internal != nullptr && !ConfiguredInteger(spec, internal->factor_key);
}

absl::flat_hash_map<std::string, int32_t> InternalReplicationFactors(const api::ClusterSpec& spec,
                                                                     const Topology& topology,
                                                                     int32_t brokers) {
  // An interrupted change leaves partitions with different factors, so every partition is examined.
  std::map<uint32_t, std::pair<int32_t, int32_t>> lowest_and_highest;
  for (const PartitionPlace& partition : topology.partitions) {
    if (FindInternalTopic(topology.topics[partition.topic].name) == nullptr) continue;
    const auto factor = static_cast<int32_t>(partition.replicas.size() - partition.removing.size());
    auto& [lowest, highest] = lowest_and_highest.try_emplace(partition.topic, factor, factor).first->second;
    lowest = std::min(lowest, factor);
    highest = std::max(highest, factor);
  }
  absl::flat_hash_map<std::string, int32_t> factors;
  for (const auto& [topic, range] : lowest_and_highest) {
    const std::string& name = topology.topics[topic].name;
    const int32_t wanted = std::min(brokers, ConfiguredInteger(spec, FindInternalTopic(name)->factor_key)
                                                 .value_or(resources::DefaultReplicasFor(brokers)));
    if (range.first < wanted || range.second > brokers)
      factors[name] = std::min(std::max(wanted, range.second), brokers);
  }
  return factors;
}

void ApplyReplicationDefaults(const ReplicationDefaultsInput& input, std::vector<PlannedStep>* steps) {
  const int32_t replicas = resources::DefaultReplicasFor(input.brokers);
  Replicas outdated;
  int32_t old_replicas = replicas;
  for (const PodState& pod : input.pods) {
    const std::optional<int32_t> started_with = pod.ready ? StartedWithReplicas(input, pod) : std::nullopt;
    if (started_with.value_or(replicas) == replicas) continue;
    // After several quick changes of size, the oldest broker knows the default that is still in force.
    if (outdated.empty()) old_replicas = *started_with;
    outdated.push_back(pod.broker);
  }
  if (outdated.empty()) return;
  std::string wait;
  if (old_replicas < replicas && ReplicasAreBeingAdded(input)) {
    wait = "the topics get their additional replicas first, so that they stay available during the restart";
  } else if (std::optional<PlannedStep> change = ChangeMinInSyncReplicas(input, old_replicas)) {
    wait = fmt::format("{} is changed first", kMinInSyncReplicasKey);
    steps->push_back(*std::move(change));
  } else {
    return;
  }
  for (PlannedStep& step : *steps) {
    if (!Has(outdated, step.restarts)) continue;
    // The step no longer counts as part of a rolling restart, because replicas do not move during one.
    step.restarts = kNoNode;
    step.awaited = true;
    step.shown.blocked_by = wait;
  }
}

}  // namespace dohle::reconcile
