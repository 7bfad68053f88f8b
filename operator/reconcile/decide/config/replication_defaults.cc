#include "operator/reconcile/decide/config/replication_defaults.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "operator/reconcile/observe/state/internal_topics.h"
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

// Returns the step that sets the cluster-wide min.insync.replicas to the default for the current number of
// brokers. A restart would not change that value, because the Kafka controller stores it when the cluster is
// created. It is raised from 1 to 2 whenever that is safe, but lowered from 2 to 1 only if `shrunk` is true.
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
  const std::string reason = fmt::format("{} changes from {} to {}, because the number of brokers is now {}",
                                         kMinInSyncReplicasKey, old_value, new_value, input.brokers);
  const AlterConfigs change{{{AlterConfigs::Kind::kBroker, "", kMinInSyncReplicasKey, new_value}}};
  return PlannedStep{{"AlterConfig", ObjectText(input.cluster), reason}, KafkaAction(change)};
}

std::optional<PlannedStep> ChangeInternalTopic(const ReplicationDefaultsInput& input) {
  if (input.topology == nullptr) return std::nullopt;
  const std::optional<MinInSyncReplicasChange> wanted =
      InternalMinInSyncReplicas(input.cluster.spec, *input.topology);
  if (!wanted) return std::nullopt;
  const std::string reason = fmt::format("{} of {} changes to {}, because its replication factor has changed",
                                         kMinInSyncReplicasKey, wanted->topic, wanted->value);
  const AlterConfigs change{{{AlterConfigs::Kind::kTopic, std::string(wanted->topic), kMinInSyncReplicasKey,
                              fmt::format("{}", wanted->value)}}};
  return PlannedStep{{"AlterConfig", ObjectText(input.cluster), reason}, KafkaAction(change)};
}

}  // namespace

ReplicationDefaultSteps PlanReplicationDefaults(const ReplicationDefaultsInput& input,
                                                std::vector<PendingRestart> restarts) {
  const int32_t replicas = resources::DefaultReplicasFor(input.brokers);
  Replicas outdated;
  int32_t old_replicas = replicas;
  for (const PodState& pod : input.pods) {
    const std::optional<int32_t> started_with =
        pod.ready ? resources::RecordedDefaultReplicas(pod.settings) : std::nullopt;
    if (started_with.value_or(replicas) == replicas) continue;
    // After several quick changes of size, the Pod of the oldest broker records the default that is still in
    // force.
    if (outdated.empty()) old_replicas = *started_with;
    outdated.push_back(pod.id);
  }
  // Find out whether the rolling restart has already begun, in which case it must not be interrupted. Before
  // it grew, the cluster had as many brokers as its old default replication factor. If fewer brokers than
  // that are still outdated, one of them has already restarted.
  const bool restart_is_ahead = old_replicas < replicas && std::ssize(outdated) >= old_replicas;
  ReplicationDefaultSteps steps;
  std::string wait;
  if (restart_is_ahead && ReplicasAreBeingAdded(input)) {
    wait = "the topics get their additional replicas first, so that they stay available during the restart";
  } else if (std::optional<PlannedStep> change = ChangeMinInSyncReplicas(input, old_replicas > replicas)) {
    wait = fmt::format("{} is changed first", kMinInSyncReplicasKey);
    steps.change.push_back(*std::move(change));
  }
  if (std::optional<PlannedStep> change = ChangeInternalTopic(input))
    steps.change.push_back(*std::move(change));
  for (PendingRestart& restart : restarts) {
    if (wait.empty() || !Has(outdated, restart.wish.node)) {
      steps.due_restarts.push_back(std::move(restart));
      continue;
    }
    steps.delayed_restarts.push_back(
        BlockedStep(RestartStep(std::move(restart)).description, Obstacle::Brief(wait)));
  }
  return steps;
}

}  // namespace dohle::reconcile
