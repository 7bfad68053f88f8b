// Decides whether a node may stop or lose its data. One table in safety.cc holds the rules for replicas, voters and
// last copies. The concerns only decide what they want, and when. The functions are pure.
//
// The topology can be outdated by the time that a Pod is deleted. A serving node therefore also needs a restart permit,
// with which the active controller checks the partitions and the quorum again.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/plan/planned_step.h"
#include "operator/reconcile/state/node.h"

namespace dohle::reconcile {

// The termination grace period of a broken node. It is short, because the node may not even handle the signal.
inline constexpr int64_t kHungGraceSeconds = 5;

inline constexpr char kMayHaveLastCopy[] =
    "the broker may have the last copy of records, or has yet to report a suspected loss of records "
    "(acknowledge the listed losses once you have saved their records)";

struct JudgeScope {
  std::span<const NodeId> stopping;  // The nodes that stop at the same time.
  // If it is set, the other partitions are ignored.
  std::optional<std::span<const PartitionInfo>> partitions;
  // The nodes with a failed disk, whose replicas cannot catch up until the disk is replaced.
  std::span<const NodeId> failed;
};

// Returns why the rules forbid `intent` for `node`, or nothing if they allow it. `topology` is null if the cluster
// could not be observed. A concern calls this to choose its wishes and to explain why it waits.
std::optional<Obstacle> Judge(Intent intent, const Node& node, const Topology* topology,
                              const JudgeScope& scope = {});

// Returns an obstacle if `node` has stopped, and only its volumes may have flushed some records. The other replicas flush
// when it is fenced. Its volumes must not be given up until they have confirmed that.
std::optional<Obstacle> FlushObstacle(const Node& node, const Topology& topology);

// Returns true if `node` must keep its Pod, because that Pod uses a deleted claim whose volume is not retained.
bool HasEndangeredClaim(const Node& node);

// The referenced objects must outlive this struct.
struct SafetyInput {
  const api::ClusterSpec& spec;
  const Nodes& nodes;
  const Topology* topology = nullptr;
};

// Judges the wishes in `steps` together and in their order, so that each one counts the nodes of the earlier ones as
// stopped. Afterwards, each of these steps has either an obstacle or a Deletion.
void GrantWishes(const SafetyInput& input, PlannedSteps* steps);

}  // namespace dohle::reconcile
