#include "operator/reconcile/topic/topic_replication.h"

#include <fmt/format.h>

#include <utility>

#include "operator/reconcile/balancing/balance_plan.h"
#include "operator/reconcile/balancing/balance_wave.h"
#include "operator/reconcile/byte_size_text.h"
#include "operator/reconcile/message_text.h"
#include "operator/reconcile/rough_duration.h"

namespace dohle::reconcile {
namespace {

std::string DescribeReplicaProgress(const std::string& topic, ReplicaTarget target,
                                    const ReplicationSight& sight, int64_t elapsed_ms) {
  const auto meets_target = [&](int32_t replicas) {
    return target.is_minimum ? replicas >= target.replicas : replicas == target.replicas;
  };
  const int64_t done = std::count_if(sight.ends_with.begin(), sight.ends_with.end(), meets_target);
  std::string text =
      fmt::format("Changing topic {} to {}: {} of {}", topic, CountText(target.replicas, "replica"),
                  sight.partitions - done, CountText(sight.partitions, "partition"));
  const auto left_bytes = static_cast<double>(target.replicas * sight.copy_bytes - sight.stored_bytes);
  if (left_bytes <= 0) return text + " left.";
  text += fmt::format(" and {} left", BytesText(left_bytes));
  // `fewest` keeps its original value until the last partition is done, so anything beyond it was copied.
  const auto copied_bytes = static_cast<double>(sight.stored_bytes - sight.fewest * sight.copy_bytes);
  if (copied_bytes <= 0 || elapsed_ms <= 0) return text + ".";
  const double left_ms = std::clamp(static_cast<double>(elapsed_ms) * left_bytes / copied_bytes, 1e3, 1e12);
  return fmt::format("{}, about {}.", text, RoughDuration(static_cast<int64_t>(left_ms)));
}

// Removes the partitions that exceed a minimum, so that the planner does not drop their replicas.
Topology WithoutSurplusPartitions(Topology topology, const StringMap<ReplicaTarget>& wanted) {
  std::erase_if(topology.partitions, [&](const PartitionPlace& place) {
    const auto target = wanted.find(topology.topics[place.topic].name);
    return target != wanted.end() && target->second.is_minimum &&
           static_cast<int32_t>(place.replicas.size() - place.removing.size()) > target->second.replicas;
  });
  return topology;
}

}  // namespace

StringMap<ReplicationSight> SeeReplication(const Topology& topology, const kafka::client::LogDirs& dirs) {
  const auto takes = [](const BrokerPlace& broker) { return !broker.cordoned; };
  const auto brokers =
      static_cast<int32_t>(std::count_if(topology.brokers.begin(), topology.brokers.end(), takes));
  StringMap<ReplicationSight> sights;
  for (const PartitionPlace& place : topology.partitions) {
    const auto [it, first] = sights.try_emplace(topology.topics[place.topic].name);
    ReplicationSight& sight = it->second;
    const auto there = static_cast<int32_t>(place.replicas.size() - place.adding.size());
    sight.brokers = brokers;
    ++sight.partitions;
    sight.copy_bytes += place.bytes;
    sight.fewest = first ? there : std::min(sight.fewest, there);
    sight.most = std::max(sight.most, there);
    const auto in_the_end = static_cast<int32_t>(place.replicas.size() - place.removing.size());
    if (there >= in_the_end) sight.ends_with.push_back(in_the_end);
  }
  for (const kafka::client::LogDirDescription& dir : dirs.dirs) {
    for (const kafka::client::ReplicaSize& replica : dir.replicas) {
      if (const auto it = sights.find(replica.topic); it != sights.end())
        it->second.stored_bytes += replica.bytes;
    }
  }
  return sights;
}

ReplicationVerdict JudgeReplication(const std::string& topic, const ReplicationRequest& request,
                                    const ReplicationSight& sight) {
  ReplicaTarget target = request.target;
  const std::string present = CountText(sight.fewest, "replica");
  if (target.is_minimum ? sight.fewest >= target.replicas : sight.Having(target.replicas) == sight.partitions)
    return {"", fmt::format("Topic {} now has {} of each partition.", topic, present), std::nullopt};
  if (sight.fewest < target.replicas && sight.brokers < target.replicas) {
    if (target.is_minimum && !request.brokers_arriving && sight.fewest < sight.brokers) {
      target.replicas = sight.brokers;
    } else if (target.is_minimum || request.desired_brokers >= target.replicas) {
      return {topic_reason::kWaitingForBrokers,
              fmt::format("Topic {0} has {1}. It will get {2} when {2} brokers are available.", topic,
                          present, target.replicas),
              std::nullopt};
    } else {
      return {
          topic_reason::kTooFewBrokers,
          fmt::format("Topic {} cannot have {} replicas, because there {} {} to hold them. Add brokers, or "
                      "set spec.replicas to at most {}.",
                      topic, target.replicas, sight.brokers == 1 ? "is" : "are",
                      CountText(sight.brokers, "broker"), sight.brokers),
          std::nullopt};
    }
  }
  if (sight.fewest >= target.replicas && !request.reduction_requested) {
    return {
        topic_reason::kMoreReplicas,
        fmt::format("Topic {0} keeps its {1} replicas, although spec.replicas is {2}. To remove replicas, "
                    "set spec.replicas to {1} and then lower it.",
                    topic, sight.most, target.replicas),
        std::nullopt};
  }
  return {topic_reason::kReplicasChanging, DescribeReplicaProgress(topic, target, sight, request.elapsed_ms),
          target};
}

ReplicationStep PlanReplication(const Topology& observed, const StringMap<ReplicaTarget>& wanted,
                                std::optional<int32_t> max_moves_in_flight) {
  const Topology topology = WithoutSurplusPartitions(observed, wanted);
  BalanceGoals goals;
  goals.only_factors = true;
  for (const auto& [topic, target] : wanted) goals.replication_factors[topic] = target.replicas;
  const BalancePlan plan = MakeBalancePlan(topology, goals);
  MoveLimits limits;
  limits.partitions = max_moves_in_flight.value_or(limits.partitions);
  BalanceWave wave = NextWave(topology, plan, limits);
  ReplicationStep step;
  for (size_t i = 0; i < wave.begun.size(); ++i) {
    ReassignPartitions::Move& move = wave.reassign.moves[i];
    if (plan.moves[wave.begun[i]].bytes > 0) step.copied.insert(move.topic);
    step.moves.push_back(
        {std::move(move.topic), move.partition, {move.replicas.begin(), move.replicas.end()}});
  }
  if (!step.moves.empty() || wave.under_way > 0) return step;
  if (!plan.blocks.empty()) step.refusal = plan.blocks.front().why;
  if (wave.waiting > 0) step.refusal = wave.waits_for;
  return step;
}

ReplicationStep WithoutCopies(ReplicationStep step) {
  std::erase_if(step.moves, [&](const auto& move) { return step.copied.contains(move.topic); });
  return step;
}

}  // namespace dohle::reconcile
