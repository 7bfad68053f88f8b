#include "operator/reconcile/decide/volumes/replacement_stages.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

using resources::Removal;

struct TriggerRow {
  bool drains;
  bool is_failure;  // True if the Pod and the claims are deleted in one pass.
  Intent stop, release;
};

const TriggerRow& RowOf(ReplacementTrigger trigger) {
  using enum Intent;
  // clang-format off
  static constexpr TriggerRow kTable[] = {
      /*kPlanned*/         {true,  false, kStopDrained,   kReleaseVolumes},
      /*kGivenUp*/         {false, false, kStopGivenUp,   kReleaseVolumes},
      /*kFailedDirectory*/ {false, true,  kWipeDirectory, kWipeDirectory},
      /*kFailedDisk*/      {false, true,  kWipe,          kWipe},
  };
  // clang-format on
  static_assert(std::size(kTable) == static_cast<size_t>(ReplacementTrigger::kFailedDisk) + 1);
  return kTable[static_cast<size_t>(trigger)];
}

PlannedStep WithConsent(PlannedStep step, ReplacementTrigger trigger) {
  std::get<Wish>(step.action).given_up = trigger == ReplacementTrigger::kGivenUp;
  return step;
}

// Returns why `node`, which is being drained, cannot stop yet. Returns nothing while its replicas are moving,
// because the balancer reports that wait.
std::optional<Obstacle> DrainObstacle(const Node& node, const Topology& topology) {
  if (resources::IsDedicated(node.id.value()))
    return Obstacle::Brief("the controller must leave the quorum first");
  if (!RejectsNewReplicas(topology, node.id))
    return Obstacle::Brief("the broker must be cordoned first, so that it gets no new replicas");
  if (DrainBlocker(topology, node.id)) return std::nullopt;
  Obstacle obstacle = Judge(Intent::kStopDrained, node, &topology).value_or(Obstacle{});
  if (node.may_have_last_copy()) obstacle.text += "; see its log";
  return obstacle;
}

}  // namespace

Intent ReleaseIntent(ReplacementTrigger trigger) { return RowOf(trigger).release; }

Removal NextReplacementStage(ReplacementTrigger trigger, Removal recorded, const Node& broker,
                             bool others_ready, const Topology* topology) {
  const TriggerRow& row = RowOf(trigger);
  DOHLE_CHECK(!row.is_failure);
  if (!row.drains) return Removal::kStopping;
  const bool stopping = recorded == Removal::kStopping, has_pod = broker.pod.exists();
  // Without a topology, the safety rules cannot be checked, so a broker that still has a Pod is not stopped.
  // A broker that has already stopped stays stopped only if all other brokers are ready. Otherwise it starts
  // again, because the cluster may be unreachable for lack of this broker's vote.
  if (topology == nullptr)
    return stopping && others_ready && !has_pod ? Removal::kStopping : Removal::kDraining;
  if (recorded != Removal::kDraining && !stopping) return Removal::kDraining;
  // A broker that is shutting down cannot report its cordon or its logs, so it must be judged like a stopped one.
  const bool needed = stopping && (!has_pod || broker.pod.deleting)
                          ? MustStartAgain(broker, *topology)
                          : DrainBlocker(*topology, broker.id) || Judge(row.stop, broker, topology);
  return needed ? Removal::kDraining : Removal::kStopping;
}

PlannedStep StopForReplacement(const Replacement& replacement, const Node& node) {
  const TriggerRow& row = RowOf(replacement.trigger);
  const bool broker = !resources::IsDedicated(node.id.value());
  if (row.is_failure)
    return DeleteStep(row.stop, node.pod, broker ? "ReplaceBroker" : "ReplaceController", replacement.reason);
  if (!broker) {
    return DeleteStep(Intent::kStopRemoved, node.pod, "StopController",
                      replacement.reason + ", and the controller has left the quorum");
  }
  return WithConsent(DeleteStep(row.stop, node.pod, "StopBroker",
                                replacement.reason + ", and no partition depends on the broker"),
                     replacement.trigger);
}

PlannedSteps ReleaseVolumes(const Replacement& replacement, const Node& node, bool runs,
                            const std::vector<const Claim*>& claims, const Topology* topology) {
  const TriggerRow& row = RowOf(replacement.trigger);
  PlannedSteps steps;
  if (row.is_failure) {
    for (const Claim* claim : claims) {
      if (!claim->deleting)
        steps.push_back(DeleteStep(row.release, *claim, "ReplaceClaim", replacement.reason));
    }
    // Kubernetes keeps a claim for as long as a scheduled Pod uses it.
    if (node.pod.exists() && !node.pod.deleting && !node.pod.node.empty())
      steps.push_back(StopForReplacement(replacement, node));
    return steps;
  }
  const bool draining = runs && topology != nullptr;
  const std::optional<Obstacle> obstacle =
      draining ? DrainObstacle(node, *topology)
               : Judge(row.release, node, topology,
                       {.given_up = replacement.trigger == ReplacementTrigger::kGivenUp});
  if (obstacle) steps.push_back(WaitingReplacement(node.id.value(), replacement.reason, *obstacle));
  if (obstacle || draining) return steps;
  const std::string reason = replacement.reason + (resources::IsDedicated(node.id.value())
                                                       ? ", and the controller has left the quorum"
                                                       : ", and no partition depends on the old volume");
  for (const Claim* claim : claims)
    steps.push_back(WithConsent(DeleteStep(row.release, *claim, "DeleteClaim", reason), replacement.trigger));
  return steps;
}

PlannedStep WaitingReplacement(int32_t node, std::string reason, Obstacle obstacle) {
  return BlockedStep({"ReplaceVolumes", resources::NodeObjectText(node), std::move(reason)},
                     std::move(obstacle));
}

bool HasOtherDestination(const Topology& topology, const PartitionInfo& partition, NodeId id) {
  // Returns true if a replica other than the moving one is in the rack of `broker`.
  const auto shares_rack = [&](const BrokerInfo* broker) {
    return std::ranges::any_of(partition.replicas, [&](NodeId other) {
      const BrokerInfo* holder = FindBroker(topology, other);
      return other != id && holder != nullptr && broker != nullptr && holder->rack == broker->rack;
    });
  };
  const bool any_rack = !topology.keeps_racks || shares_rack(FindBroker(topology, id));
  return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerInfo& broker) {
    return broker.id != id && !broker.fenced && !broker.cordoned && !Has(partition.replicas, broker.id) &&
           (any_rack || !shares_rack(&broker));
  });
}

std::optional<std::string> DrainBlocker(const Topology& topology, NodeId id) {
  if (!RejectsNewReplicas(topology, id)) return "the broker has not been cordoned yet";
  int64_t left = 0, moving = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    if (partition.reassigned()) ++moving;
    if (HasOtherDestination(topology, partition, id)) ++left;
  }
  if (moving > 0) return fmt::format("the brokers are still copying {}", CountText(moving, "replica"));
  if (left > 0) return fmt::format("{} must still move to other brokers", CountText(left, "replica"));
  return std::nullopt;
}

}  // namespace dohle::reconcile
