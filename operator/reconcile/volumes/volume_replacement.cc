#include "operator/reconcile/volumes/volume_replacement.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/volumes/heal_safety.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// The highest acceptable disk usage. The balancer, which refills the broker after the replacement, has the
// same limit (balancing/balance_goals.h).
constexpr double kMaxDiskUsage = 0.85;

// Returns true if another broker could take over the replica that broker `id` has of `partition`.
bool HasOtherDestination(const Topology& topology, const PartitionInfo& partition, NodeId id) {
  return std::any_of(topology.brokers.begin(), topology.brokers.end(), [&](const BrokerInfo& broker) {
    return broker.id != id && !broker.fenced && !broker.cordoned && !Has(partition.replicas, broker.id);
  });
}

// Returns the number of in-sync replicas on brokers other than `id`.
int32_t OthersInSync(const PartitionInfo& partition, NodeId id) {
  return static_cast<int32_t>(std::count_if(partition.in_sync.begin(), partition.in_sync.end(),
                                            [&](NodeId replica) { return replica != id; }));
}

// Returns why `partition` cannot tolerate the temporary loss of its replica on broker `id`, or "" if it can.
std::string PartitionWipeBlocker(const Topology& topology, const PartitionInfo& partition, NodeId id) {
  const int32_t others = OthersInSync(partition, id);
  if (others == 0) {
    return fmt::format("partition {} has no other in-sync replica, and no other broker can take its replica",
                       NameOf(topology, partition));
  }
  const int32_t min_isr = topology.topics[partition.topic].min_in_sync_replicas;
  // A partition that already rejects writes is not made worse.
  if (others >= min_isr || static_cast<int32_t>(partition.in_sync.size()) < min_isr) return "";
  return fmt::format(
      "partition {} would have {} while the broker is down, fewer than its min.insync.replicas of {}, and no "
      "other broker can take its replica",
      NameOf(topology, partition), CountText(others, "in-sync replica"), min_isr);
}

// Returns true if another broker could replace broker `id` as a voter.
bool HasSubstitute(const Topology& topology, NodeId id) {
  return std::ranges::any_of(topology.quorum.observers, [&](const QuorumVoter& observer) {
    return observer.id != id && !IsVoter(topology, observer.id) && IsServing(topology, observer.id);
  });
}

std::string QuorumBlocker(const Topology& topology, NodeId id) {
  const std::vector<QuorumVoter>& voters = topology.quorum.voters;
  if (!IsVoter(topology, id)) return "";
  if (HasSubstitute(topology, id)) return "another broker must first replace this one as a voter";
  const size_t others = OtherVotersCaughtUp(topology, id, kCaughtUpMs);
  if (others >= voters.size() / 2 + 1) return "";
  return fmt::format(
      "the quorum would lose its majority without this broker, with only {} of {} voters caught up", others,
      voters.size());
}

// Returns a temporary reason not to start replacing a broker's volumes, or "" if there is none.
std::string BrokerStartBlocker(const Topology& topology, const std::vector<int32_t>& members) {
  for (const int32_t id : members) {
    const BrokerInfo* broker = FindBroker(topology, NodeId(id));
    if (broker == nullptr || broker->fenced) return fmt::format("broker {} is not serving", id);
    if (broker->cordoned) return fmt::format("broker {} is still cordoned", id);
  }
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.reassigned())
      return fmt::format("partitions are being reassigned, such as {}", NameOf(topology, partition));
    if (partition.in_sync.size() < partition.replicas.size())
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
  return "";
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

// Returns why the volumes of a broker cannot be replaced in this cluster, or "" if they can.
std::string BrokerObstacle(const Topology& topology, const VolumeReplacement& replacement, size_t members) {
  const NodeId id(replacement.node);
  if (members < 2)
    return "there is no other broker to hold the replicas during the replacement; add a broker, or revert "
           "the storage change";
  // Without directory IDs, the quorum cannot detect that a voter has lost its disk and forgotten its votes.
  if (const QuorumVoter* voter = FindVoter(topology, id); voter != nullptr && voter->directory.is_zero())
    return "the broker is a voter in a static quorum and cannot lose its disk; revert the storage change";
  int64_t moving = 0, held = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    held += partition.bytes;
    if (HasOtherDestination(topology, partition, id)) {
      moving += partition.bytes;
    } else if (std::string blocker = PartitionWipeBlocker(topology, partition, id); !blocker.empty()) {
      return blocker + "; add a broker, or revert the storage change";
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
  return "";
}

// Returns an obstacle that the user must remove before the replacement can start, or "" if none is known.
std::string PermanentBlocker(const Topology* topology, const VolumeReplacement& replacement, size_t members) {
  if (replacement.down && members > 1) {
    if (replacement.copies == resources::UnverifiedCopies::kPossible) {
      return fmt::format("{}; repair the node, or remove the annotation {} from its claims to give them up",
                         kCopiesNotVerified, resources::kUnverifiedCopiesAnnotation);
    }
    const NodeId id(replacement.node);
    const std::string blocker =
        WipeBlocker(*topology, id, IsVoter(*topology, id) ? WipeScope::kBroker : WipeScope::kLostNode);
    return blocker.empty() ? "" : blocker + "; bring back the other nodes, or repair this one";
  }
  if (!resources::IsDedicated(replacement.node))
    return topology == nullptr ? "" : BrokerObstacle(*topology, replacement, members);
  if (members > 1) return "";
  return "the controller holds the only copy of the metadata; set spec.controllers.replicas to 3, "
         "or revert the storage change";
}

// Returns a temporary reason not to start replacing a controller's volume, or "" if there is none.
std::string ControllerStartBlocker(const Topology& topology, const std::vector<int32_t>& members,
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
  return departing ? fmt::format("controller {} must be removed first", *departing) : "";
}

}  // namespace

std::string ReplacementReason(const api::StorageVolume& volume, const Claim& claim, const VolumeSize& size) {
  if (volume.storage_class_name && *volume.storage_class_name != claim.storage_class) {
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
                                             const std::string& hold, std::optional<int32_t> departing) {
  const int32_t leader = topology == nullptr ? -1 : topology->quorum.leader.value();
  std::ranges::stable_sort(cases, {}, [&](const VolumeReplacement& one) {
    return std::tuple(!one.down, !one.in_progress, one.node == leader);
  });
  VolumeReplacementPlan plan;
  std::string wait = hold;
  for (const VolumeReplacement& one : cases) {
    const bool dedicated = resources::IsDedicated(one.node);
    DOHLE_CHECK(!one.reason.empty() && dedicated == resources::IsDedicated(cases.front().node));
    const bool continues = wait.empty() && one.in_progress && !one.down;
    if (std::string obstacle = continues ? "" : PermanentBlocker(topology, one, members.size());
        !obstacle.empty()) {
      plan.waiting.push_back({one.node, one.reason, std::move(obstacle), /*transient=*/false});
      continue;
    }
    if (wait.empty() && !continues && !one.down) {
      wait = topology == nullptr ? "no broker answers, so the operator cannot check where the replicas are"
             : dedicated         ? ControllerStartBlocker(*topology, members, departing)
                                 : BrokerStartBlocker(*topology, members);
    }
    if (wait.empty() && !one.checked) {
      plan.checking = one.node;
      wait = "the operator first checks that the new volumes can be provisioned";
    }
    if (!wait.empty()) {
      plan.waiting.push_back({one.node, one.reason, wait, /*transient=*/true});
      continue;
    }
    DOHLE_CHECK(!plan.node && hold.empty() && (topology != nullptr || one.in_progress));
    DOHLE_CHECK(one.in_progress || members.size() > 1);
    plan.node = one.node;
    plan.reason = one.reason;
    plan.down = one.down;
    wait = dedicated ? fmt::format("the volume of controller {} is replaced first", one.node)
                     : fmt::format("the volumes of broker {} are replaced first", one.node);
  }
  DOHLE_CHECK(plan.waiting.size() + (plan.node ? 1 : 0) == cases.size());
  return plan;
}

std::string StopBlocker(const Topology& topology, NodeId id, resources::UnverifiedCopies copies) {
  if (!RejectsNewReplicas(topology, id)) return "the broker has not been cordoned yet";
  int64_t left = 0, moving = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    if (partition.reassigned()) ++moving;
    if (HasOtherDestination(topology, partition, id)) ++left;
  }
  if (moving > 0) return fmt::format("the brokers are still copying {}", CountText(moving, "replica"));
  if (left > 0) return fmt::format("{} must still move to other brokers", CountText(left, "replica"));
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    if (std::string blocker = PartitionWipeBlocker(topology, partition, id); !blocker.empty()) return blocker;
  }
  DOHLE_CHECK(!HoldsLastInSyncReplica(topology, id));
  return MayExist(copies) ? std::string(kCopiesNotVerified) : QuorumBlocker(topology, id);
}

std::string DeletionBlocker(const Topology& topology, NodeId id) {
  if (IsServing(topology, id)) return "the controller has not fenced the broker yet";
  for (const PartitionInfo& partition : topology.partitions) {
    if (!Has(partition.replicas, id)) continue;
    if (Has(partition.in_sync, id) || OthersInSync(partition, id) == 0)
      return fmt::format("partition {} still depends on the broker's replica", NameOf(topology, partition));
  }
  DOHLE_CHECK(!HoldsLastInSyncReplica(topology, id));
  // While the quorum leader lists the old disk as a caught-up observer, that disk could be added as a voter.
  // After its deletion, such a voter would never respond.
  const auto& observers = topology.quorum.observers;
  const bool remembered = std::any_of(observers.begin(), observers.end(), [&](const QuorumVoter& observer) {
    return observer.id == id && CaughtUp(observer);
  });
  return remembered ? "the quorum leader has not yet noticed that the node has stopped"
                    : QuorumBlocker(topology, id);
}

bool HoldsLastInSyncReplica(const Topology& topology, NodeId id) {
  return std::ranges::any_of(topology.partitions, [&](const PartitionInfo& partition) {
    return Has(partition.replicas, id) && OthersInSync(partition, id) == 0;
  });
}

}  // namespace dohle::reconcile
