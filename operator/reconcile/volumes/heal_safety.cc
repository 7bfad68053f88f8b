#include "operator/reconcile/volumes/heal_safety.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/kafka/topology_queries.h"

namespace dohle::reconcile {

namespace {

// Returns why `partition` cannot afford to lose its replica on `broker`, or "" if it can.
std::string PartitionBlocker(const Topology& topology, const PartitionInfo& partition, NodeId broker,
                             WipeScope scope) {
  const auto others = std::count_if(partition.in_sync.begin(), partition.in_sync.end(),
                                    [&](NodeId id) { return id != broker && IsServing(topology, id); });
  if (others == 0) {
    return fmt::format("partition {} has no other in-sync replica, so the disk may hold the last copy",
                       NameOf(topology, partition));
  }
  if (scope == WipeScope::kLostNode) return "";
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
    if (!Has(partition.replicas, broker)) continue;
    const bool elsewhere = scope == WipeScope::kDirectory && broker_serving && partition.leader != kNoNode &&
                           Has(partition.in_sync, broker);
    if (elsewhere) continue;
    if (std::string blocker = PartitionBlocker(topology, partition, broker, scope); !blocker.empty())
      return blocker;
  }
  if (scope == WipeScope::kDirectory) return "";
  const QuorumVoter* voter = FindVoter(topology, broker);
  if (voter != nullptr && voter->directory.is_zero())
    return "the node is a voter in a static quorum, and an empty disk would make it forget its votes";
  return RestartBlocker(topology, broker);
}

}  // namespace dohle::reconcile
