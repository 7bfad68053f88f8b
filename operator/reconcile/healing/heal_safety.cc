#include "operator/reconcile/healing/heal_safety.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/rolling/wave.h"

namespace dohle::reconcile {

namespace {

bool IsServing(const Topology& topology, NodeId id) {
  return std::any_of(topology.brokers.begin(), topology.brokers.end(),
                     [&](const BrokerInfo& broker) { return broker.id == id && !broker.fenced; });
}

// Returns why `partition` cannot afford to lose its replica on `broker`, or "" if it can.
std::string PartitionBlocker(const Topology& topology, const PartitionInfo& partition, NodeId broker) {
  const auto others = std::count_if(partition.in_sync.begin(), partition.in_sync.end(),
                                    [&](NodeId id) { return id != broker && IsServing(topology, id); });
  if (others == 0) {
    return fmt::format("partition {} has no other in-sync replica, so the disk may hold the last copy",
                       NameOf(topology, partition));
  }
  const auto other_replicas = static_cast<int64_t>(partition.replicas.size()) - 1;
  const int64_t min_isr =
      std::min<int64_t>(topology.topics[partition.topic].min_in_sync_replicas, other_replicas);
  if (others >= min_isr) return "";
  return fmt::format("partition {} has only {} and needs {}", NameOf(topology, partition),
                     CountText(others, "other in-sync replica"), min_isr);
}

}  // namespace

std::string WipeBlocker(const Topology& topology, NodeId broker, WipeScope scope) {
  const bool broker_serving = IsServing(topology, broker);
  for (const PartitionInfo& partition : topology.partitions) {
    const auto has = [broker](const Replicas& replicas) {
      return std::find(replicas.begin(), replicas.end(), broker) != replicas.end();
    };
    if (!has(partition.replicas)) continue;
    const bool elsewhere = scope == WipeScope::kDirectory && broker_serving && partition.leader != kNoNode &&
                           has(partition.in_sync);
    if (elsewhere) continue;
    if (std::string blocker = PartitionBlocker(topology, partition, broker); !blocker.empty()) return blocker;
  }
  if (scope == WipeScope::kDirectory) return "";
  const auto& voters = topology.quorum.voters;
  const auto voter =
      std::find_if(voters.begin(), voters.end(), [&](const QuorumVoter& one) { return one.id == broker; });
  if (voter != voters.end() && voter->directory.is_zero())
    return "the node is a voter in a static quorum, and an empty disk would make it forget its votes";
  return RestartBlocker(topology, broker);
}

std::string RestartBlocker(const Topology& topology, NodeId broker) {
  const std::vector<QuorumVoter>& voters = topology.quorum.voters;
  const bool votes =
      std::any_of(voters.begin(), voters.end(), [&](const QuorumVoter& voter) { return voter.id == broker; });
  if (!votes) return "";
  const auto caught_up_voters = std::count_if(voters.begin(), voters.end(), [&](const QuorumVoter& voter) {
    const bool caught_up = CaughtUpWithin(voter, kVoterLagLimitMs);
    return voter.id != broker && caught_up;
  });
  const size_t majority = voters.size() / 2 + 1;
  if (static_cast<size_t>(caught_up_voters) >= majority) return "";
  return fmt::format("the quorum needs {} of its {}, but would have {} caught up without this node", majority,
                     CountText(voters.size(), "voter"), caught_up_voters);
}

}  // namespace dohle::reconcile
