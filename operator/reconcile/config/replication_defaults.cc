#include "operator/reconcile/config/replication_defaults.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "operator/reconcile/kafka/canary.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kMinInSyncReplicasKey = "min.insync.replicas";

// The Topic reconciler notices new brokers independently. It gets this long to start adding replicas.
constexpr int64_t kTopicReactionMs = 5'000;
// If the replicas of an internal topic cannot be placed, the other steps proceed after this time.
constexpr int64_t kInternalTopicTimeoutMs = 10 * 60'000;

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
  return resources::RecordedDefaultReplicas(
      object->second->meta.Annotation(resources::kPodSettingsAnnotation));
}

// Returns true while some topic is getting more replicas, or is expected to get them in a moment.
bool ReplicasAreBeingAdded(const ReplicationDefaultsInput& input) {
  if (input.topology == nullptr) return false;
  const int32_t target = resources::DefaultReplicasFor(input.brokers);
  bool below_target = false;
  for (const PartitionInfo& partition : input.topology->partitions) {
    if (partition.replication_factor() >= target) continue;
    if (partition.adding.size() > partition.removing.size()) return true;
    below_target = true;
  }
  if (!below_target) return false;
  const auto broker_arrived_within = [&](int64_t period_ms) {
    return std::ranges::any_of(input.pods, [&](const PodState& pod) {
      return !pod.ready || input.now_ms - pod.ready_since_ms < period_ms;
    });
  };
  if (input.topics_await_copies || broker_arrived_within(kTopicReactionMs)) return true;
  return broker_arrived_within(kInternalTopicTimeoutMs) &&
         !InternalReplicationFactors(input.cluster.spec, *input.topology, input.brokers).empty();
}

// Returns true if min.insync.replicas can rise to 2 without making a partition depend on all of its replicas.
bool CanRaiseMinInSyncReplicas(const ReplicationDefaultsInput& input) {
  return !input.cluster.spec.hibernated && std::ranges::all_of(input.pods, &PodState::ready) &&
         !ReplicasAreBeingAdded(input) &&
         std::ranges::none_of(input.topology->partitions, [](const PartitionInfo& partition) {
           return partition.replication_factor() == 2;
         });
}

// Returns the step that sets the cluster-wide min.insync.replicas to the default for the number of brokers.
// The controller stores that value when the cluster is created, so a restart would not change it. The value
// is raised from 1 whenever that is safe, but it is lowered from 2 only if the cluster has just `shrunk`.
std::optional<PlannedStep> ChangeMinInSyncReplicas(const ReplicationDefaultsInput& input, bool shrunk) {
  if (input.topology == nullptr || !input.topology->broker_defaults) return std::nullopt;
  if (ConfiguredInteger(input.cluster.spec, kMinInSyncReplicasKey)) return std::nullopt;
  const bool raise = resources::DefaultMinInSyncReplicasFor(input.brokers) == 2;
  const std::string old_value = raise ? "1" : "2";
  const std::string new_value = raise ? "2" : "1";
  const auto observed = input.topology->broker_defaults->find(kMinInSyncReplicasKey);
  if (observed == input.topology->broker_defaults->end() || observed->second != old_value)
    return std::nullopt;
  if (raise ? !CanRaiseMinInSyncReplicas(input) : !shrunk) return std::nullopt;
  PlannedStep step;
  step.kind = PlannedStep::Kind::kKafka;
  step.resource = k8s::kClusters;
  step.name = input.cluster.meta.name;
  step.action = std::make_shared<const KafkaAction>(
      AlterConfigs{{{AlterConfigs::Kind::kBroker, "", kMinInSyncReplicasKey, new_value}}});
  step.description = {"AlterConfig", "Cluster/" + step.name.name,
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
  for (const PartitionInfo& partition : topology.partitions) {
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
  // A cluster that is too small for three replicas has as many brokers as its default replication factor. If
  // fewer of them are outdated, the rolling restart has begun and must not be interrupted.
  const bool restart_is_ahead = old_replicas < replicas && std::ssize(outdated) >= old_replicas;
  std::string wait;
  if (restart_is_ahead && ReplicasAreBeingAdded(input)) {
    wait = "the topics get their additional replicas first, so that they stay available during the restart";
  } else if (std::optional<PlannedStep> change = ChangeMinInSyncReplicas(input, old_replicas > replicas)) {
    wait = fmt::format("{} is changed first", kMinInSyncReplicasKey);
    steps->push_back(*std::move(change));
  } else {
    return;
  }
  for (PlannedStep& step : *steps) {
    if (!Has(outdated, step.restarts)) continue;
    // The step no longer counts as part of a rolling restart, because replicas do not move during one.
    step.restarts = kNoNode;
    step.waiting = true;
    step.description.blocked_by = wait;
  }
}

}  // namespace dohle::reconcile
