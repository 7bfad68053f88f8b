#include "operator/reconcile/controllers/topic/topic_replication.h"

#include <fmt/format.h>

#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"
#include "operator/reconcile/decide/balancing/balance_wave.h"

namespace dohle::reconcile {
namespace {

std::string DescribeReplicaProgress(const std::string& topic, ReplicaTarget target,
                                    const ObservedReplication& replication, int64_t elapsed_ms) {
  const auto meets_target = [&](int32_t replicas) {
    return target.is_minimum ? replicas >= target.replicas : replicas == target.replicas;
  };
  const int64_t done = std::count_if(replication.final_replica_counts.begin(),
                                     replication.final_replica_counts.end(), meets_target);
  std::string text =
      fmt::format("Changing topic {} to {}: {} of {}", topic, CountText(target.replicas, "replica"),
                  replication.partitions - done, CountText(replication.partitions, "partition"));
  const auto left_bytes =
      static_cast<double>(target.replicas * replication.copy_bytes - replication.stored_bytes);
  if (left_bytes <= 0) return text + " left.";
  text += fmt::format(" and {} left", BytesText(left_bytes));
  // `min_replicas` keeps its original value until the last partition has its new replicas. All bytes beyond
  // that many full copies were therefore copied by this change.
  const auto copied_bytes =
      static_cast<double>(replication.stored_bytes - replication.min_replicas * replication.copy_bytes);
  if (copied_bytes <= 0 || elapsed_ms <= 0) return text + ".";
  const double left_ms = std::clamp(static_cast<double>(elapsed_ms) * left_bytes / copied_bytes, 1e3, 1e12);
  return fmt::format("{}, about {}.", text, RoughDuration(static_cast<int64_t>(left_ms)));
}

// Removes the partitions that have more replicas than their target, if that target is only a minimum. The
// planner would otherwise drop the extra replicas.
Topology WithoutSurplusPartitions(Topology topology, const StringMap<ReplicaTarget>& wanted) {
  std::erase_if(topology.partitions, [&](const PartitionInfo& partition) {
    const auto target = wanted.find(topology.topics[partition.topic].name);
    return target != wanted.end() && target->second.is_minimum &&
           static_cast<int32_t>(partition.replicas.size() - partition.removing.size()) >
               target->second.replicas;
  });
  return topology;
}

// The balance planner indexes brokers with 16 bits, and aborts the process if there are too many. An external
// cluster can report any number of brokers, so check that first.
bool HasTooManyBrokers(const Topology& topology) {
  constexpr size_t kMaxPlannedBrokers = 30'000;
  std::set<NodeId> ids;
  for (const PartitionInfo& partition : topology.partitions)
    ids.insert(partition.replicas.begin(), partition.replicas.end());
  return std::max(ids.size(), topology.brokers.size()) > kMaxPlannedBrokers;
}

// Returns why a removal of replicas that has already started cannot complete, or "". The controller completes it
// only when all replicas that stay are in sync.
std::string WhyRemovalWaits(const Topology& topology, const StringMap<ReplicaTarget>& wanted) {
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.removing.empty() || !wanted.contains(topology.topics[partition.topic].name)) continue;
    const Replicas lagging =
        ReplicasExcept(ReplicasExcept(partition.replicas, partition.removing), partition.in_sync);
    if (lagging.empty()) continue;
    return fmt::format("partition {} keeps all its replicas until the one on broker {} is in sync",
                       NameOf(topology, partition), lagging.front().value());
  }
  return "";
}

// Returns why none of the copies in progress can complete, or "" if one of them can.
std::string WhyCopiesWait(const Topology& topology, const StringMap<ReplicaTarget>& wanted) {
  std::string cause;
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.adding.empty() || !wanted.contains(topology.topics[partition.topic].name)) continue;
    const auto down =
        std::ranges::find_if(partition.adding, [&](NodeId id) { return !IsServing(topology, id); });
    if (down == partition.adding.end()) return "";
    if (!cause.empty()) continue;
    cause = fmt::format("partition {} is being copied to broker {}, which is not serving",
                        NameOf(topology, partition), down->value());
  }
  return cause;
}

bool RepeatsABroker(const Replicas& replicas) {
  return std::set<NodeId>(replicas.begin(), replicas.end()).size() != replicas.size();
}

}  // namespace

StringMap<ObservedReplication> ObserveReplication(const Topology& topology,
                                                  const kafka::client::LogDirs& dirs) {
  const auto accepts_replicas = [](const BrokerInfo& broker) { return !broker.cordoned; };
  const auto brokers =
      static_cast<int32_t>(std::count_if(topology.brokers.begin(), topology.brokers.end(), accepts_replicas));
  StringMap<ObservedReplication> by_topic;
  for (const PartitionInfo& partition : topology.partitions) {
    const auto [it, first] = by_topic.try_emplace(topology.topics[partition.topic].name);
    ObservedReplication& replication = it->second;
    const int32_t current = partition.replication_factor();
    replication.brokers = brokers;
    ++replication.partitions;
    replication.copy_bytes += partition.bytes;
    if (first) replication.stored_bytes = -topology.topics[partition.topic].droppable_bytes;
    replication.min_replicas = first ? current : std::min(replication.min_replicas, current);
    replication.max_replicas = std::max(replication.max_replicas, current);
    const auto final_replicas = static_cast<int32_t>(partition.replicas.size() - partition.removing.size());
    if (current == final_replicas) replication.final_replica_counts.push_back(final_replicas);
  }
  for (const kafka::client::LogDirDescription& dir : dirs.dirs) {
    for (const kafka::client::ReplicaSize& replica : dir.replicas) {
      if (const auto it = by_topic.find(replica.topic); it != by_topic.end())
        it->second.stored_bytes += replica.bytes;
    }
  }
  return by_topic;
}

ReplicationDecision DecideReplication(const std::string& topic, const ReplicationRequest& request,
                                      const ObservedReplication& replication) {
  ReplicaTarget target = request.target;
  const std::string present = CountText(replication.min_replicas, "replica");
  if (target.is_minimum ? replication.min_replicas >= target.replicas
                        : replication.CountPartitionsWith(target.replicas) == replication.partitions)
    return {"", fmt::format("Topic {} now has {} of each partition.", topic, present), std::nullopt};
  if (replication.min_replicas < target.replicas && replication.brokers < target.replicas) {
    if (target.is_minimum && !request.brokers_arriving && replication.min_replicas < replication.brokers) {
      target.replicas = replication.brokers;
    } else if (target.is_minimum || request.desired_brokers >= target.replicas) {
      return {kReasonWaitingForBrokers,
              fmt::format("Topic {0} has {1}. It will get {2} when {2} brokers are available.", topic,
                          present, target.replicas),
              std::nullopt};
    } else {
      return {
          kReasonInvalidSpec,
          fmt::format("Topic {} cannot have {} replicas, because there {} {} to hold them. Add brokers, or "
                      "set spec.replicas to at most {}.",
                      topic, target.replicas, replication.brokers == 1 ? "is" : "are",
                      CountText(replication.brokers, "broker"), replication.brokers),
          std::nullopt};
    }
  }
  if (replication.min_replicas >= target.replicas && !request.reduction_requested) {
    return {
        kReasonExtraReplicas,
        fmt::format("Topic {0} keeps its {1} replicas, although spec.replicas is {2}. To remove replicas, "
                    "set spec.replicas to {1} and then lower it.",
                    topic, replication.max_replicas, target.replicas),
        std::nullopt};
  }
  DOHLE_CHECK(target.replicas <= std::max(replication.brokers, replication.min_replicas));
  DOHLE_CHECK(!target.is_minimum || replication.min_replicas < target.replicas);  // A minimum only adds.
  return {kReasonMovingReplicas, DescribeReplicaProgress(topic, target, replication, request.elapsed_ms),
          target};
}

ReplicationStep PlanReplication(const Topology& observed, const StringMap<ReplicaTarget>& wanted,
                                std::optional<int32_t> max_moves_in_flight) {
  if (HasTooManyBrokers(observed)) return {.refusal = "the cluster reports too many brokers"};
  const Topology topology = WithoutSurplusPartitions(observed, wanted);
  BalanceGoals goals;
  goals.only_factors = true;
  for (const auto& [topic, target] : wanted) goals.replication_factors[topic] = target.replicas;
  const BalancePlan plan = MakeBalancePlan(topology, goals);
  MoveLimits limits;
  limits.partitions = max_moves_in_flight.value_or(limits.partitions);
  BalanceWave wave = NextWave(topology, plan, limits);
  ReplicationStep step;
  DOHLE_CHECK(wave.started.size() == wave.reassign.moves.size());
  for (size_t i = 0; i < wave.started.size(); ++i) {
    const BalanceMove& planned = plan.moves[wave.started[i]];
    // A faulty broker can report a list that already repeats a broker.
    DOHLE_CHECK(!RepeatsABroker(planned.to) || RepeatsABroker(planned.from));
    ReassignPartitions::Move& move = wave.reassign.moves[i];
    if (planned.bytes > 0) step.copied.insert(move.topic);
    step.moves.push_back(
        {std::move(move.topic), move.partition, {move.replicas.begin(), move.replicas.end()}});
  }
  if (!step.moves.empty()) return step;
  if (wave.in_progress > 0) return {.refusal = WhyCopiesWait(topology, wanted)};
  step.refusal = WhyRemovalWaits(topology, wanted);
  if (!plan.blocks.empty()) step.refusal = plan.blocks.front().message;
  if (wave.waiting > 0) step.refusal = wave.wait_reason;
  return step;
}

ReplicationStep WithoutCopies(ReplicationStep step) {
  std::erase_if(step.moves, [&](const auto& move) { return step.copied.contains(move.topic); });
  return step;
}

}  // namespace dohle::reconcile
