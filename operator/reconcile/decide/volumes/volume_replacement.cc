#include "operator/reconcile/decide/volumes/volume_replacement.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// The highest acceptable disk usage. The balancer, which refills the broker after the replacement, has the
// same limit (balancing/balance_goals.h).
constexpr double kMaxDiskUsage = 0.85;

// Returns a temporary reason not to start replacing a broker's volumes.
std::optional<std::string> BrokerStartBlocker(const Topology& topology, const VolumeReplacement& replacement,
                                              const std::vector<int32_t>& members) {
  for (const int32_t id : members) {
    const BrokerInfo* broker = FindBroker(topology, NodeId(id));
    if (broker == nullptr || broker->fenced) return fmt::format("broker {} is not serving", id);
    if (broker->cordoned) return fmt::format("broker {} is still cordoned", id);
  }
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.reassigned())
      return fmt::format("partitions are being reassigned, such as {}", NameOf(topology, partition));
    // A replica on the failed volume cannot catch up before the replacement.
    const NodeId replaced(replacement.node);
    const bool offline = replacement.replaces_failed_volume && Has(partition.replicas, replaced) &&
                         !Has(partition.in_sync, replaced);
    if (partition.in_sync.size() + (offline ? 1U : 0U) < partition.replicas.size())
      return fmt::format("partition {} has replicas that are not in sync", NameOf(topology, partition));
  }
  for (const QuorumVoter& voter : topology.quorum.voters) {
    if (!CaughtUp(voter))
      return fmt::format("voter {} has not caught up with the quorum leader", voter.id.value());
    // The previous disk of a voter still counts as caught up for some seconds after its deletion.
    for (const QuorumVoter& observer : topology.quorum.observers) {
      if (observer.id == voter.id && CaughtUpWithin(observer, voter.ms_since_caught_up))
        return fmt::format("voter {} has not joined the quorum with its new volume", voter.id.value());
    }
  }
  return std::nullopt;
}

// Returns the number of bytes that the other brokers can still accept, or -1 if unknown.
double FreeBytesOnOtherBrokers(const Topology& topology, NodeId id) {
  double room = 0;
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.id == id || broker.fenced || broker.cordoned) continue;
    if (broker.disk_bytes < 0 || broker.disk_free_bytes < 0) return -1;
    const auto total = static_cast<double>(broker.disk_bytes);
    room += std::max(static_cast<double>(broker.available_bytes()) - (1 - kMaxDiskUsage) * total, 0.0);
  }
  return room;
}

// Returns the advice to revert the spec, or "" if that would not cancel the replacement.
std::string RevertAdvice(const VolumeReplacement& replacement) {
  return replacement.discarded ? "" : ", or revert the storage change";
}

// Returns why the volumes of a broker cannot be replaced in this cluster.
std::optional<std::string> BrokerObstacle(const Topology& topology, const VolumeReplacement& replacement,
                                          size_t members) {
  const NodeId id(replacement.node);
  if (members < 2)
    return "there is no other broker to hold the replicas during the replacement; add a broker" +
           RevertAdvice(replacement);
  int64_t moving = 0, held = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    held += partition.bytes;
    if (HasOtherDestination(topology, partition, id)) {
      moving += partition.bytes;
    } else if (std::ssize(partition.replicas) >
               std::max(1, topology.topics[partition.topic].min_in_sync_replicas)) {
      continue;  // The other replicas suffice once they are in sync, for which BrokerStartBlocker() waits.
    } else if (const auto need = WhyPartitionsNeed(id, topology, {&partition, 1})) {
      const char* advice =
          topology.keeps_racks ? " without taking it out of a zone; raise spec.brokers" : "; add a broker";
      return *need + advice + RevertAdvice(replacement);
    }
  }
  if (replacement.new_bytes >= 0 &&
      static_cast<double>(held) > kMaxDiskUsage * static_cast<double>(replacement.new_bytes)) {
    return fmt::format(
        "the broker holds {}, more than {:.0f} % of the new size of {}; request a larger size, or reduce the "
        "retention of topics",
        BytesText(static_cast<double>(held)), kMaxDiskUsage * 100,
        api::FormatQuantity(replacement.new_bytes));
  }
  const double room = FreeBytesOnOtherBrokers(topology, id);
  if (room >= 0 && static_cast<double>(moving) > room) {
    return fmt::format(
        "{} must move to the other brokers, which have room for only {}; enlarge their volumes, or add a "
        "broker",
        BytesText(static_cast<double>(moving)), BytesText(room));
  }
  // A broker may stop only after it has withdrawn its report that it may hold the last copy of records. A
  // broker with a failed volume cannot withdraw that report, so its drain would never end.
  if (replacement.replaces_failed_volume && replacement.last_copy == resources::LastCopy::kPossible)
    return "a broker with a failed volume cannot rule out that it has the last copy of records; repair the "
           "disk "
           "and restart the broker, or let spec.healing.mode Auto replace the failed volume first";
  return std::nullopt;
}

// Returns an obstacle that the user must remove before the replacement can start.
std::optional<std::string> PermanentBlocker(const Topology* topology, const VolumeReplacement& replacement,
                                            size_t members) {
  if (replacement.down && members > 1) {
    const auto obstacle =
        Judge(Intent::kStopGivenUp, {.id = NodeId(replacement.node), .last_copy = replacement.last_copy},
              topology, {.given_up = true});
    return obstacle ? std::optional(obstacle->text + "; bring back the other nodes, or repair this one")
                    : std::nullopt;
  }
  if (!resources::IsDedicated(replacement.node))
    return topology == nullptr ? std::nullopt : BrokerObstacle(*topology, replacement, members);
  if (members > 1) return std::nullopt;
  return "the controller holds the only copy of the metadata; set spec.controllers.replicas to 3" +
         RevertAdvice(replacement);
}

// Returns a temporary reason not to start replacing a controller's volume.
std::optional<std::string> ControllerStartBlocker(const Topology& topology,
                                                  const std::vector<int32_t>& members,
                                                  std::optional<int32_t> departing) {
  for (const QuorumVoter& voter : topology.quorum.voters) {
    if (!resources::IsDedicated(voter.id.value()))
      return "the quorum has not moved to the dedicated controllers yet";
  }
  for (const int32_t id : members) {
    const QuorumVoter* voter = FindVoter(topology, NodeId(id));
    if (voter == nullptr) return fmt::format("controller {} has not joined the quorum yet", id);
    if (!CaughtUp(*voter)) return fmt::format("controller {} has not caught up with the quorum leader", id);
  }
  return departing ? std::optional(fmt::format("controller {} must be removed first", *departing))
                   : std::nullopt;
}

}  // namespace

std::string ReplacementReason(const api::StorageVolume& volume, const Claim& claim, const VolumeSize& size) {
  if (volume.storage_class_name && !claim.SatisfiesClass(*volume.storage_class_name)) {
    return fmt::format("volume {} must change from storage class {} to {}", volume.name,
                       claim.storage_class.empty() ? "none" : claim.storage_class,
                       *volume.storage_class_name);
  }
  if (!size.shrinks) return "";
  return fmt::format("volume {} must shrink from its size of {}", volume.name,
                     api::FormatQuantity(claim.requested));
}

VolumeReplacementPlan PlanVolumeReplacements(std::vector<VolumeReplacement> cases,
                                             const std::vector<int32_t>& members, const Topology* topology,
                                             std::optional<std::string> hold,
                                             std::optional<int32_t> departing) {
  const int32_t leader = topology == nullptr ? -1 : topology->quorum.leader.value();
  std::ranges::stable_sort(cases, {}, [&](const VolumeReplacement& one) {
    return std::tuple(!one.down, !one.in_progress, one.node == leader);
  });
  VolumeReplacementPlan plan;
  std::optional<std::string> wait = std::move(hold);
  for (const VolumeReplacement& one : cases) {
    const bool dedicated = resources::IsDedicated(one.node);
    DOHLE_CHECK(!one.reason.empty() && dedicated == resources::IsDedicated(cases.front().node));
    const bool continues = !wait && one.in_progress && !one.down;
    if (const auto blocker = continues ? std::nullopt : PermanentBlocker(topology, one, members.size())) {
      plan.waiting.push_back({one.node, one.reason, Obstacle::NeedsUser(*blocker, kReasonStepBlocked)});
      continue;
    }
    if (!wait && topology == nullptr && !continues)
      wait = "no broker answers, so the operator cannot check where the replicas are";
    if (!wait && !continues && !one.down)
      wait = dedicated ? ControllerStartBlocker(*topology, members, departing)
                       : BrokerStartBlocker(*topology, one, members);
    if (!wait && !one.checked) {
      plan.checking = one.node;
      wait = "the operator first checks that the new volumes can be provisioned";
    }
    if (wait) {
      plan.waiting.push_back({one.node, one.reason, Obstacle::Brief(*wait)});
      continue;
    }
    DOHLE_CHECK(!plan.node && (topology != nullptr || one.in_progress));
    DOHLE_CHECK(one.in_progress || members.size() > 1);
    plan.node = one.node;
    plan.current = {one.down ? ReplacementTrigger::kGivenUp : ReplacementTrigger::kPlanned, one.reason};
    wait = dedicated ? fmt::format("the volume of controller {} is replaced first", one.node)
                     : fmt::format("the volumes of broker {} are replaced first", one.node);
  }
  DOHLE_CHECK(plan.waiting.size() + (plan.node ? 1 : 0) == cases.size());
  return plan;
}

}  // namespace dohle::reconcile
