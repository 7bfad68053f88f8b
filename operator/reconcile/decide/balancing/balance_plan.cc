#include "operator/reconcile/decide/balancing/balance_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "lib/base/check.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/decide/balancing/hard_goals.h"
#include "operator/reconcile/decide/balancing/leader_spread.h"
#include "operator/reconcile/decide/balancing/leadership.h"
#include "operator/reconcile/decide/balancing/load_bands.h"
#include "operator/reconcile/decide/balancing/load_goals.h"
#include "operator/reconcile/decide/balancing/placement.h"
#include "operator/reconcile/decide/balancing/traffic_goal.h"

namespace dohle::reconcile {
namespace {

constexpr int kMaxPlanningRounds = 12;

bool SameSet(const Replicas& a, const Replicas& b) {
  return a.size() == b.size() && std::all_of(a.begin(), a.end(), [&](NodeId id) { return Has(b, id); });
}

size_t CountBrokers(const Topology& topology) {
  absl::flat_hash_set<NodeId> ids;
  for (const BrokerInfo& broker : topology.brokers) ids.insert(broker.id);
  for (const PartitionInfo& info : topology.partitions)
    ids.insert(info.replicas.begin(), info.replicas.end());
  return ids.size();
}

// Returns why the loads of the brokers cannot be balanced at the moment, or "". For example, replicas that
// are balanced while a broker is down would have to move again when it is back.
std::string LoadWaitReason(const Topology& topology, const Placement& placement) {
  if (placement.first_unregistered() != kNoNode)
    return fmt::format("balancing waits until broker {} has registered",
                       placement.first_unregistered().value());
  for (const BrokerIndex b : placement.usable()) {
    const PlacedBroker& broker = placement.brokers()[b];
    if (broker.down) return fmt::format("balancing waits because broker {} is down", broker.id.value());
    if (broker.cordoned)
      return fmt::format("balancing waits because broker {} accepts no new replicas", broker.id.value());
  }
  // Every load goal assumes that each partition has a preferred leader.
  if (std::ranges::any_of(placement.partitions(),
                          [](const PlacedPartition& p) { return p.assignment.empty(); }))
    return "balancing waits until the brokers report the replicas of all partitions";
  // The partitions of a broker that did not answer DescribeLogDirs would seem to be empty.
  const auto has_sizes = [](const BrokerInfo& broker) { return !broker.log_dirs.empty(); };
  if (std::none_of(topology.brokers.begin(), topology.brokers.end(), has_sizes)) return "";
  for (const BrokerInfo& broker : topology.brokers) {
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

// Move replicas first. The more important goals, traffic and the spread of leaders, can then often be met
// just by choosing other leaders.
void BalanceLoad(const BalanceGoals& goals, Placement& placement) {
  const LoadBands limits(placement, goals, goals.tolerance);
  const LoadBands aims(placement, goals, goals.tolerance * kBalanceAim);
  Leadership leadership(placement, aims, goals);
  if (limits.ReplicasOutsideBands(placement)) BalanceReplicas(aims, leadership, placement);
  BalanceTraffic(leadership);
  SpreadLeaders(aims, goals, placement);
  if (limits.LeadersOutsideBands(placement)) BalanceLeaders(aims, leadership, placement);
  if (limits.LeadersOutsideBands(placement)) BalanceLeadersByMoves(aims, leadership, placement);
}

// Balances the loads if that is possible now. Otherwise returns why it has to wait.
std::string BalanceLoadOrWait(const Topology& topology, const BalanceGoals& goals, Placement& placement) {
  if (!goals.load || goals.only_factors || goals.temporary_drain || placement.usable().empty()) return "";
  std::string wait_reason = LoadWaitReason(topology, placement);
  if (!wait_reason.empty() || !AllReplicasOnUsableBrokers(placement)) return wait_reason;
  if (!topology.traffic_pending) {
    BalanceLoad(goals, placement);
    return "";
  }
  // The traffic is not measured yet. An earlier plan may have made the replicas uneven on purpose, to even
  // out the traffic, so nothing is moved now. The trial run only finds out whether there is an imbalance, and
  // thus whether the wait is worth reporting.
  Placement trial = placement;
  BalanceLoad(goals, trial);
  if (trial.changes() == placement.changes()) return "";
  return "balancing continues automatically when the traffic of all partitions has been measured";
}

// Returns the target replicas for `move` of partition `p`. They are empty if the partition has changed since
// the move was planned, or if one of its brokers can no longer take the replica.
BrokerList AssignmentOfPendingMove(const PendingMove& move, uint32_t p, const Placement& placement,
                                   const absl::flat_hash_map<NodeId, BrokerIndex>& usable) {
  const PlacedPartition& partition = placement.partition(p);
  const auto id_of = [&](BrokerIndex b) { return placement.brokers()[b].id; };
  if (move.to.size() != move.from.size() || !std::ranges::equal(partition.assignment, move.from, {}, id_of))
    return {};
  BrokerList assignment;
  for (const NodeId id : move.to) {
    const auto broker = usable.find(id);
    if (broker == usable.end()) return {};
    if (!placement.Holds(p, broker->second) && !placement.Fits(broker->second, partition.bytes)) return {};
    assignment.push_back(broker->second);
  }
  return assignment;
}

// Returns the number of pending moves that are still possible.
size_t ResumePendingMoves(const Topology& topology, const BalanceGoals& goals, Placement& placement) {
  if (goals.pending.empty() || !goals.load || !LoadWaitReason(topology, placement).empty()) return 0;
  absl::flat_hash_map<NodeId, BrokerIndex> usable;
  for (const BrokerIndex b : placement.usable()) usable[placement.brokers()[b].id] = b;
  size_t resumed = 0;
  for (uint32_t p = 0; p < topology.partitions.size(); ++p) {
    const PartitionInfo& info = topology.partitions[p];
    const auto move = goals.pending.find({topology.topics[info.topic].name, info.index});
    if (move == goals.pending.end() || info.leader == kNoNode) continue;
    const BrokerList assignment = AssignmentOfPendingMove(move->second, p, placement, usable);
    if (assignment.empty()) continue;
    placement.SetAssignment(p, assignment, move->second.reason);
    ++resumed;
  }
  placement.CommitMoves();
  return resumed;
}

BalanceMove MoveOf(const Topology& topology, const Placement& placement, uint32_t p) {
  const PartitionInfo& info = topology.partitions[p];
  BalanceMove move{.partition = p, .from = ReplicasExcept(info.replicas, info.removing)};
  move.reason = placement.partition(p).reason;
  for (const BrokerIndex b : placement.partition(p).assignment) {
    const NodeId id = placement.brokers()[b].id;
    move.to.push_back(id);
    if (!Has(info.replicas, id)) move.bytes += std::max<int64_t>(info.bytes, 0);
  }
  move.cancels = info.reassigned() && SameSet(move.to, ReplicasExcept(info.replicas, info.adding));
  return move;
}

bool WantsElection(const Topology& topology, const Placement& placement, uint32_t p) {
  const PartitionInfo& info = topology.partitions[p];
  if (info.reassigned() || info.replicas.empty() || info.leader == info.replicas[0]) return false;
  const PlacedBroker& preferred = placement.brokers()[placement.partition(p).assignment[0]];
  return preferred.usable && !preferred.down && Has(info.in_sync, preferred.id) &&
         !IsShortOfSpace(topology, preferred.id, p);
}

// A large plan is sorted in each pass, so the keys are computed only once and the moves are copied only once.
void SortMoves(std::vector<BalanceMove>& moves) {
  std::vector<std::tuple<int, MoveReason, int64_t, size_t>> keys;
  keys.reserve(moves.size());
  for (const BalanceMove& move : moves)
    keys.emplace_back(move.cancels                  ? 0
                      : SameSet(move.from, move.to) ? 2
                                                    : 1,
                      move.reason, move.bytes, keys.size());
  std::ranges::sort(keys);
  std::vector<BalanceMove> sorted;
  sorted.reserve(moves.size());
  for (const auto& key : keys) sorted.push_back(std::move(moves[std::get<size_t>(key)]));
  moves = std::move(sorted);
}

// Converts the differences between a placement and the topology into moves.
void FillPlan(const Topology& topology, const Placement& placement, BalancePlan& plan) {
  for (uint32_t p = 0; p < topology.partitions.size(); ++p) {
    // The replicas and the reassignments come from separate requests, so the replica list may not include the
    // new replicas yet. Skip such a partition. Its placement lacks those replicas too, so a move would lower
    // the replication factor.
    const PartitionInfo& info = topology.partitions[p];
    if (std::ranges::any_of(info.adding, [&](NodeId id) { return !Has(info.replicas, id); })) continue;
    BalanceMove move = MoveOf(topology, placement, p);
    if (move.from == move.to) {
      if (WantsElection(topology, placement, p)) plan.elect.push_back(p);
      continue;
    }
    plan.bytes += move.bytes;
    plan.moves.push_back(std::move(move));
  }
  SortMoves(plan.moves);
}

bool HasDuplicate(const Replicas& replicas) {
  return std::ranges::any_of(replicas, [&](NodeId id) { return std::ranges::count(replicas, id) > 1; });
}

// Checks the invariants that every move must satisfy, even if the topology is inconsistent.
void CheckMove(const Topology& topology, const BalanceGoals& goals, const Placement& placement,
               const BalanceMove& move) {
  const PartitionInfo& info = topology.partitions[move.partition];
  DOHLE_CHECK(!move.to.empty());
  DOHLE_CHECK(!move.cancels || move.bytes == 0);
  DOHLE_CHECK(!goals.temporary_drain || move.reason == MoveReason::kDrain);
  DOHLE_CHECK(!HasDuplicate(move.to) || HasDuplicate(move.from));
  DOHLE_CHECK(move.to.size() == move.from.size() ||
              goals.replication_factors.contains(topology.topics[info.topic].name));
  for (const NodeId id : move.to) {
    if (Has(move.from, id)) continue;
    const PlacedBroker& broker = placement.brokers()[placement.IndexOf(id)];
    DOHLE_CHECK(broker.usable && !broker.down && !broker.cordoned && !Has(goals.drained, id));
    // A new replica needs a leader to copy from.
    DOHLE_CHECK(info.leader != kNoNode || Has(info.replicas, id));
  }
}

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
  if (CountBrokers(topology) > Placement::kMaxBrokers) {
    return {.blocks = {{goals.drained.empty() ? MoveReason::kReplicationFactor : MoveReason::kDrain,
                        "the cluster reports too many brokers to plan moves; unregister the unused ones"}}};
  }
  Placement placement(topology, goals);
  BalancePlan plan;
  plan.before = placement.Spreads();
  const size_t resumed = ResumePendingMoves(topology, goals, placement);
  const bool searches = !goals.follow_pending || resumed < kMinFollowedMoves;
  // Plan again on top of the result until nothing changes, so that executing the plan leaves nothing to do.
  for (int round = 0; round < kMaxPlanningRounds; ++round) {
    const int64_t before = placement.changes();
    plan.blocks.clear();
    SatisfyHardGoals(topology, goals, placement, plan.blocks);
    if (searches) plan.load_wait_reason = BalanceLoadOrWait(topology, goals, placement);
    if (placement.changes() == before) break;
    placement.CommitMoves();
  }
  plan.after = placement.Spreads();
  FillPlan(topology, placement, plan);
  if (goals.temporary_drain) plan.elect.clear();
  for (const BalanceMove& move : plan.moves) CheckMove(topology, goals, placement, move);
  return plan;
}

PendingMoves PendingMovesOf(const Topology& topology, const BalancePlan& plan) {
  PendingMoves pending;
  pending.reserve(plan.moves.size());
  for (const BalanceMove& move : plan.moves) {
    const PartitionInfo& info = topology.partitions[move.partition];
    pending[{topology.topics[info.topic].name, info.index}] = {move.from, move.to, move.reason};
  }
  return pending;
}

}  // namespace dohle::reconcile
