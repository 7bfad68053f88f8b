#include "operator/reconcile/balancing/balance_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "operator/reconcile/balancing/hard_goals.h"
#include "operator/reconcile/balancing/leader_spread.h"
#include "operator/reconcile/balancing/load_bands.h"
#include "operator/reconcile/balancing/load_goals.h"
#include "operator/reconcile/balancing/placement.h"
#include "operator/reconcile/balancing/traffic_goal.h"

namespace dohle::reconcile {
namespace {

constexpr int kMaxPlanningRounds = 12;

bool SameSet(const Replicas& a, const Replicas& b) {
  return a.size() == b.size() && std::all_of(a.begin(), a.end(), [&](NodeId id) { return Has(b, id); });
}

// Returns why loads cannot be compared at the moment, or "". Replicas that were moved while a broker is away
// would be moved again when it is back.
std::string WhyLoadsWait(const Topology& topology, const Placement& placement) {
  if (placement.awaited() != kNoNode)
    return fmt::format("balancing waits until broker {} has registered", placement.awaited().value());
  for (const BrokerIndex b : placement.usable()) {
    const PlacedBroker& broker = placement.brokers()[b];
    if (broker.down) return fmt::format("balancing waits because broker {} is down", broker.id.value());
    if (broker.cordoned)
      return fmt::format("balancing waits because broker {} accepts no new replicas", broker.id.value());
  }
  // The partitions of a broker that did not answer DescribeLogDirs would seem to be empty.
  const auto has_sizes = [](const BrokerPlace& broker) { return !broker.log_dirs.empty(); };
  if (std::none_of(topology.brokers.begin(), topology.brokers.end(), has_sizes)) return "";
  for (const BrokerPlace& broker : topology.brokers) {
    if (!has_sizes(broker) && placement.brokers()[placement.IndexOf(broker.id)].usable)
      return fmt::format("balancing waits until broker {} reports the sizes of its replicas",
                         broker.id.value());
  }
  return "";
}

bool AllReplicasOnUsableBrokers(const Placement& placement) {
  return std::none_of(placement.brokers().begin(), placement.brokers().end(),
                      [](const PlacedBroker& b) { return !b.usable && b.load[Of(Load::kReplicas)] > 0; });
}

// Replicas move first, because the goals of higher rank can then often be met by choosing leaders alone.
void BalanceLoad(const BalanceGoals& goals, Placement& placement) {
  const LoadBands limits(placement, goals, goals.tolerance);
  const LoadBands aims(placement, goals, goals.tolerance * kBalanceAim);
  Leadership leadership(placement, aims, goals);
  if (limits.ReplicasOut(placement)) BalanceReplicas(aims, leadership, placement);
  BalanceTraffic(leadership);
  SpreadLeaders(aims, goals, placement);
  if (limits.LeadersOut(placement)) BalanceLeaders(aims, leadership, placement);
  if (limits.LeadersOut(placement)) BalanceLeadersByMoves(aims, leadership, placement);
}

// Balances the loads if that is possible now. Otherwise returns why it has to wait.
std::string BalanceLoadOrWait(const Topology& topology, const BalanceGoals& goals, Placement& placement) {
  if (!goals.load || goals.only_factors || placement.usable().empty()) return "";
  std::string waits = WhyLoadsWait(topology, placement);
  if (!waits.empty() || !AllReplicasOnUsableBrokers(placement)) return waits;
  if (!topology.traffic_pending) {
    BalanceLoad(goals, placement);
    return "";
  }
  // An imbalance that is seen without the traffic may be the result of an earlier balance. The trial only
  // finds out whether the wait is worth reporting.
  Placement trial = placement;
  BalanceLoad(goals, trial);
  if (trial.changes() == placement.changes()) return "";
  return "balancing waits until the traffic of all partitions has been measured";
}

// Returns the target replicas for `move` of partition `p`. They are empty if the partition has changed since
// the move was planned, or if one of its brokers can no longer take the replica.
Seats SeatsOfPendingMove(const PendingMove& move, uint32_t p, const Placement& placement) {
  const PlacedPartition& partition = placement.partition(p);
  const auto id_of = [&](BrokerIndex b) { return placement.brokers()[b].id; };
  if (move.to.size() != move.from.size() || !std::ranges::equal(partition.seats, move.from, {}, id_of))
    return {};
  Seats seats;
  for (const NodeId id : move.to) {
    const auto broker = std::ranges::find(placement.usable(), id, id_of);
    if (broker == placement.usable().end()) return {};
    if (!placement.Holds(p, *broker) && !placement.Fits(*broker, partition.bytes)) return {};
    seats.push_back(*broker);
  }
  return seats;
}

void ResumePendingMoves(const Topology& topology, const BalanceGoals& goals, Placement& placement) {
  if (goals.pending.empty() || !goals.load || !WhyLoadsWait(topology, placement).empty()) return;
  for (uint32_t p = 0; p < topology.partitions.size(); ++p) {
    const PartitionPlace& place = topology.partitions[p];
    const auto move = goals.pending.find({topology.topics[place.topic].name, place.index});
    if (move == goals.pending.end() || place.leader == kNoNode) continue;
    const Seats seats = SeatsOfPendingMove(move->second, p, placement);
    if (!seats.empty()) placement.SetSeats(p, seats, move->second.reason);
  }
  placement.Settle();
}

// Converts the differences between a placement and the topology into moves.
class Differences {
 public:
  Differences(const Topology& topology, const Placement& placement)
      : topology_(topology), placement_(placement) {}

  void Tell(BalancePlan& plan) const {
    for (uint32_t p = 0; p < topology_.partitions.size(); ++p) {
      BalanceMove move = MoveOf(p);
      if (move.from == move.to) {
        if (WantsElection(p)) plan.elect.push_back(p);
        continue;
      }
      plan.bytes += move.bytes;
      plan.moves.push_back(std::move(move));
    }
    const auto order = [](const BalanceMove& move) {
      return std::tuple(move.cancels ? 0 : SameSet(move.from, move.to) ? 2 : 1, move.reason, move.bytes);
    };
    std::stable_sort(plan.moves.begin(), plan.moves.end(),
                     [&](const BalanceMove& a, const BalanceMove& b) { return order(a) < order(b); });
  }

 private:
  BalanceMove MoveOf(uint32_t p) const {
    const PartitionPlace& place = topology_.partitions[p];
    BalanceMove move;
    move.partition = p;
    move.reason = placement_.partition(p).reason;
    Replicas original;
    for (const NodeId id : place.replicas) {
      if (!Has(place.removing, id)) move.from.push_back(id);
      if (!Has(place.adding, id)) original.push_back(id);
    }
    for (const BrokerIndex b : placement_.partition(p).seats) {
      const NodeId id = placement_.brokers()[b].id;
      move.to.push_back(id);
      if (!Has(place.replicas, id)) move.bytes += std::max<int64_t>(place.bytes, 0);
    }
    move.cancels = place.reassigned() && SameSet(move.to, original);
    return move;
  }

  bool WantsElection(uint32_t p) const {
    const PartitionPlace& place = topology_.partitions[p];
    if (place.reassigned() || place.replicas.empty() || place.leader == place.replicas[0]) return false;
    const PlacedBroker& preferred = placement_.brokers()[placement_.partition(p).seats[0]];
    return preferred.usable && !preferred.down && Has(place.in_sync, preferred.id);
  }

  const Topology& topology_;
  const Placement& placement_;
};

}  // namespace

std::string_view Name(MoveReason reason) {
  constexpr std::string_view kNames[] = {
      "none", "replication factor", "racks", "emptied broker", "disk space", "traffic", "load", "leaders"};
  return kNames[static_cast<size_t>(reason)];
}

std::string_view Name(Load load) {
  constexpr std::string_view kNames[] = {"replicas",   "bytes",       "bytes written/s",
                                         "bytes in/s", "bytes out/s", "leaders"};
  return kNames[static_cast<size_t>(load)];
}

BalancePlan MakeBalancePlan(const Topology& topology, const BalanceGoals& goals) {
  Placement placement(topology, goals);
  BalancePlan plan;
  plan.before = placement.Spreads();
  ResumePendingMoves(topology, goals, placement);
  // Plan again on top of the result until nothing changes, so that executing the plan leaves nothing to do.
  for (int round = 0; round < kMaxPlanningRounds; ++round) {
    const int64_t before = placement.changes();
    plan.blocks.clear();
    ReachHardGoals(topology, goals, placement, plan.blocks);
    plan.load_waits = BalanceLoadOrWait(topology, goals, placement);
    if (placement.changes() == before) break;
    placement.Settle();
  }
  plan.after = placement.Spreads();
  Differences(topology, placement).Tell(plan);
  return plan;
}

PendingMoves PendingMovesOf(const Topology& topology, const BalancePlan& plan) {
  PendingMoves pending;
  for (const BalanceMove& move : plan.moves) {
    const PartitionPlace& place = topology.partitions[move.partition];
    pending[{topology.topics[place.topic].name, place.index}] = {move.from, move.to, move.reason};
  }
  return pending;
}

}  // namespace dohle::reconcile
