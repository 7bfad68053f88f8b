#include "operator/reconcile/decide/balancing/balance_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/plan_id.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"
#include "operator/reconcile/decide/balancing/balance_summary.h"
#include "operator/reconcile/decide/balancing/balance_wave.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"
#include "operator/reconcile/decide/membership/volume_replacement_steps.h"
#include "operator/reconcile/decide/volumes/volume_replacement.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

std::string PlanId(const ClusterResource& cluster, const Topology& topology, const BalanceGoals& goals) {
  std::string text = fmt::format("{} {} after {}", cluster.meta.uid, cluster.spec.balance.tolerance_percent,
                                 cluster.status.balance.finished);
  for (const BrokerInfo& broker : topology.brokers) {
    const bool used =
        (goals.brokers.empty() || Has(goals.brokers, broker.id)) && !Has(goals.drained, broker.id);
    if (used) text += fmt::format(" {}@{}", broker.id.value(), broker.rack);
  }
  return PlanIdOf(text);
}

int64_t Quantity(const std::string& text) { return api::ParseQuantity(text).value_or(0); }

// Returns the moves of `wave` that drain brokers if `drains` is true, and all other moves otherwise.
ReassignPartitions MovesOf(const BalancePlan& plan, const BalanceWave& wave, bool drains) {
  DOHLE_CHECK(wave.started.size() == wave.reassign.moves.size());
  ReassignPartitions moves;
  for (size_t i = 0; i < wave.started.size(); ++i) {
    if ((plan.moves[wave.started[i]].reason == MoveReason::kDrain) == drains)
      moves.moves.push_back(wave.reassign.moves[i]);
  }
  return moves;
}

UserFirstCount CountMoves(const ReassignPartitions& moves) {
  UserFirstCount count;
  for (const ReassignPartitions::Move& move : moves.moves) count.Add(move.topic);
  return count;
}

// Returns "2 of 5 replicas" for `moves` that drain a part of `left`. If they only move replicas of the internal topics
// while those of the user wait, it returns "2 internal replicas".
std::string DrainedPartText(const ReassignPartitions& moves, const UserFirstCount& left) {
  const UserFirstCount part = CountMoves(moves);
  if (part.only_internal() != left.only_internal()) return part.Text("replica");
  return fmt::format("{} of {}", part.shown(), left.Text("replica"));
}

// Returns the first reason why a drain cannot be completed, or null.
const BalanceBlock* DrainBlock(const BalancePlan& plan) {
  const auto block = std::ranges::find(plan.blocks, MoveReason::kDrain, &BalanceBlock::reason);
  return block == plan.blocks.end() ? nullptr : &*block;
}

class Steps {
 public:
  Steps(const ClusterResource& cluster, const Topology& topology) : cluster_(cluster), topology_(topology) {}

  void ReportBlocks(const BalancePlan& plan) {
    if (!plan.load_wait_reason.empty()) {
      Wait("the load of the brokers should be balanced", plan.load_wait_reason);
    }
    for (const BalanceBlock& block : plan.blocks) {
      if (block.reason == MoveReason::kDrain) continue;
      Wait("some replicas need to be moved or added", block.message);
    }
  }

  // Adds the step that starts the next wave of moves, or a blocked step that explains why the wave waits.
  // `id` is the ID of the approved plan, or "".
  void StartWave(const BalancePlan& plan, const BalanceWave& wave, const std::string& id) {
    std::string reason = BalanceSummary(topology_, plan);
    if (!id.empty()) reason += fmt::format("; plan {} is approved", id);
    ReassignPartitions moves = MovesOf(plan, wave, /*drains=*/false);
    if (!moves.moves.empty()) {
      if (wave.waiting > 0) reason += "; the first batch has " + CountMoves(moves).Text("partition");
      Add("ReassignPartitions", std::move(reason), std::move(moves));
    } else if (wave.waiting > 0) {
      Wait(reason, wave.wait_reason).obstacle->intended = wave.in_progress == 0;
    }
  }
  void Elect(const BalanceWave& wave) {
    if (wave.elect.partitions.empty()) return;
    Add("ElectLeaders",
        "the preferred replica takes over the leadership of " +
            CountPartitions(wave.elect.partitions).Text("partition"),
        wave.elect);
  }

  // Adds the step that is shown while all moves have started and some are still copying.
  void AwaitCopies(const BalanceWave& wave) {
    Wait("all planned moves have started",
         fmt::format("the brokers are still copying {} with a total size of {}",
                     CountRemainingMoves(topology_, {}).partitions.Text("partition"),
                     BytesText(static_cast<double>(wave.bytes_in_progress))))
        .obstacle->intended = false;
  }

  // `left` counts the replicas that remain on the drained brokers.
  void Drain(const BalancePlan& plan, const BalanceWave& wave, const std::vector<NodeId>& drained,
             const UserFirstCount& left) {
    std::vector<int32_t> ids;
    for (const NodeId id : drained) ids.push_back(id.value());
    const std::string object = fmt::format("Broker/{}", fmt::join(ids, ","));
    ReassignPartitions moves = MovesOf(plan, wave, /*drains=*/true);
    if (!moves.moves.empty()) {
      const std::string reason =
          fmt::format("the operator moves {} to the remaining brokers", DrainedPartText(moves, left));
      return steps_.push_back({{"MoveReplicas", object, reason}, KafkaAction(std::move(moves))});
    }
    const std::string reason = left.Text("replica") + " must still move to the remaining brokers";
    if (const BalanceBlock* block = DrainBlock(plan))
      return steps_.push_back(
          BlockedStep({"MoveReplicas", object, reason}, Obstacle::NeedsUser(block->message)));
    const std::string blocker = wave.waiting > 0 ? wave.wait_reason : "the replicas are being copied";
    const bool progresses = wave.waiting == 0 || wave.in_progress > 0 || wave.held;
    steps_.push_back(BlockedStep({"MoveReplicas", object, reason},
                                 progresses ? Obstacle::Brief(blocker) : Obstacle::NeedsUser(blocker)));
  }

  // Drains `broker` before its volumes are replaced, or explains why it cannot stop yet.
  void DrainTemporarily(const BalancePlan& plan, const BalanceWave& wave, NodeId broker,
                        const std::string& reason) {
    if (!wave.reassign.moves.empty()) {
      const std::string text =
          fmt::format("{}, so the operator moves {} to other brokers", reason,
                      DrainedPartText(wave.reassign, CountReplicasOn(topology_, {&broker, 1})));
      steps_.push_back(
          {{"MoveReplicas", resources::NodeObjectText(broker.value()), text}, KafkaAction(wave.reassign)});
      return;
    }
    const BalanceBlock* block = DrainBlock(plan);
    const bool stalled = wave.waiting > 0 && wave.in_progress == 0;
    std::optional<std::string> blocker = DrainBlocker(topology_, broker);
    if (block != nullptr || stalled) blocker = block != nullptr ? block->message : wave.wait_reason;
    if (blocker) steps_.push_back(WaitingReplacement(broker.value(), reason, Obstacle::Brief(*blocker)));
  }

  void RequestApproval(const BalancePlan& plan, const std::string& id) {
    Wait(fmt::format("{}; this is plan {}", BalanceSummary(topology_, plan), id),
         fmt::format("the plan has not started because it waits for approval; set the annotation {} to {}",
                     resources::kApproveAnnotation, id));
  }

  void AwaitWindow(const std::string& blocker) {
    // The message contains no figures. They would change in every pass and rewrite the status for as long as
    // the plan waits.
    Wait("the load of the brokers is uneven", blocker).obstacle->kind = Obstacle::Kind::kLong;
  }

  void Throttle(AlterConfigs changes) {
    if (changes.changes.empty()) return;
    const bool sets =
        std::ranges::any_of(changes.changes, [](const auto& one) { return one.value.has_value(); });
    Add("Throttle",
        sets ? "the replication throttle is applied to the topics that are being copied"
             : "the replication throttle is removed from the topics whose copies have finished",
        std::move(changes));
  }

  std::vector<PlannedStep> TakeSteps() { return std::move(steps_); }

 private:
  // Adds a blocked step whose wait is intended, so that it is not reported as a stall. The condition Balanced
  // already explains the wait. Callers clear `intended` while copies are running, because a copy that makes
  // no progress is a fault.
  PlannedStep& Wait(std::string reason, std::string blocker) {
    return steps_.emplace_back(BlockedStep({"ReassignPartitions", ObjectText(cluster_), std::move(reason)},
                                           Obstacle::Intended(std::move(blocker)), Priority::kBackground));
  }

  void Add(std::string action, std::string reason, KafkaAction request) {
    steps_.push_back({{std::move(action), ObjectText(cluster_), std::move(reason)},
                      std::move(request),
                      std::nullopt,
                      Priority::kBackground});
  }

  const ClusterResource& cluster_;
  const Topology& topology_;
  std::vector<PlannedStep> steps_;
};

bool MovesForLoad(const BalancePlan& plan) {
  return std::any_of(plan.moves.begin(), plan.moves.end(), [](const BalanceMove& move) {
    return move.reason == MoveReason::kTraffic || move.reason == MoveReason::kLoad ||
           move.reason == MoveReason::kLeaders;
  });
}

// The plan that may run now, and the plan that still needs approval.
struct Approved {
  BalancePlan plan;
  std::string id;                         // The ID of the approved plan, or "".
  std::optional<BalancePlan> unapproved;  // The full plan, if its moves for load are not approved yet.
  std::optional<BalancePlan> deferred;    // The full plan, if its moves for load wait for a window.
};

BalancePlan PlanWithoutLoad(const Topology& topology, BalanceGoals goals) {
  goals.load = false;
  return MakeBalancePlan(topology, goals);
}

Approved Approve(const ClusterResource& cluster, const Topology& topology, const BalanceGoals& goals,
                 api::BalanceStatus* status) {
  Approved approved;
  approved.plan = MakeBalancePlan(topology, goals);
  if (cluster.spec.balance.mode != api::BalanceMode::kApprove || !goals.load) return approved;
  const BalancePlan& plan = approved.plan;
  const std::string id = PlanId(cluster, topology, goals);
  const bool is_approved = cluster.meta.Annotation(resources::kApproveAnnotation) == id;
  const bool loads = MovesForLoad(plan);
  if (loads) status->plan = id;
  if (loads && is_approved) approved.id = id;
  if (!loads && cluster.status.balance.plan == id) {
    const bool complete = plan.load_wait_reason.empty() && plan.blocks.empty() && plan.moves.empty();
    status->plan = complete ? "" : id;
    if (complete && is_approved) status->finished = id;
  }
  if (loads && !is_approved) {
    approved.unapproved = std::move(approved.plan);
    approved.plan = PlanWithoutLoad(topology, goals);
    DOHLE_CHECK(!MovesForLoad(approved.plan));
  }
  return approved;
}

// Takes the moves for load out of `approved` while the maintenance window is closed. Copies that have already
// started continue, because a plan treats them as complete.
Approved DeferUntilWindow(const Topology& topology, const BalanceGoals& goals, Approved approved) {
  if (goals.window_blocker.empty() || !MovesForLoad(approved.plan)) return approved;
  return {.plan = PlanWithoutLoad(topology, goals), .deferred = std::move(approved.plan)};
}

// Returns the reason and the message for the condition Balanced. The messages contain no figures, because
// each change would rewrite the status.
BalanceVerdict VerdictOf(const Approved& approval, const RemainingMoves& remaining) {
  const BalancePlan& plan = approval.plan;
  if (remaining.partitions.total() > 0) return {kReasonMovingReplicas, "Partitions are being reassigned."};
  if (approval.unapproved)
    return {kReasonWaitingForApproval, "The moves that `kubectl dohle plan` lists wait for approval."};
  if (approval.deferred) return {kReasonWaitingForWindow, "The moves wait for a maintenance window."};
  if (!plan.load_wait_reason.empty()) return {kReasonPending, AsSentence(plan.load_wait_reason)};
  if (!plan.blocks.empty())
    return {kReasonStepBlocked, "Some replicas cannot be placed. Run `kubectl dohle plan` to see why."};
  return {kReasonUpToDate,
          "Every broker has its share of the replicas, counting those of the internal topics too."};
}

int64_t WantedThrottle(const api::Balance& spec, const ThrottleState& throttle) {
  if (spec.throttle == api::kNoThrottle) return 0;
  return ThrottleRate({.bytes_per_second = Quantity(spec.throttle),  // It is 0 for kAutoThrottle.
                       .broker_bytes_per_second = Quantity(spec.network_bytes_per_second),
                       .busiest_bytes_per_second = throttle.busiest_broker,
                       .copied_bytes_per_second = throttle.copied_produce_rate,
                       .set_bytes_per_second = throttle.operator_rate});
}

// Postpones a wave that copies data until the throttle is set. The moves of empty partitions wait too.
// Otherwise a new broker would be filled with empty partitions, and the next plan would consider it balanced.
void PostponeUntilThrottled(const BalancePlan& plan, BalanceWave& wave) {
  const bool copies = std::any_of(wave.started.begin(), wave.started.end(),
                                  [&](size_t move) { return plan.moves[move].bytes > 0; });
  if (!copies) return;
  wave.waiting += wave.started.size();
  wave.started.clear();
  wave.reassign.moves.clear();
  wave.wait_reason = "the replication throttle must be set first";
  wave.held = true;
}

bool IsThrottled(const Topology& topology) {
  if (!topology.throttled_topics) return true;  // Assume the worst while the state is unknown.
  return std::any_of(topology.throttled_topics->begin(), topology.throttled_topics->end(),
                     [](const auto& topic) { return topic.second == "*" || IsOperatorList(topic.second); });
}

// The variant of PlanThrottle() for the case that an administrator has set the cluster-wide throttle rate. A
// rate applies only to the replicas in a topic's list of throttled replicas, so the operator must still write
// those lists. Its copies would otherwise run at full speed.
AlterConfigs PlanUnderForeignRate(const api::Balance& spec, const Topology& topology,
                                  const ThrottleState& throttle, const BalancePlan& plan, BalanceWave& wave,
                                  BalanceSteps* planned) {
  if (spec.throttle == api::kNoThrottle) {
    planned->permitted = throttle.requested_topics;
    return ThrottleListedReplicas(topology, {}, {});
  }
  if (!topology.throttled_topics) {
    PostponeUntilThrottled(plan, wave);
    return {};
  }
  const Topology started = TopologyAfterStart(topology, plan, wave);
  std::set<std::string> copied = CopiedTopics(started);
  copied.merge(RefilledTopics(topology));
  AlterConfigs changes = ThrottleListedReplicas(started, copied, throttle.requested_topics);
  for (const std::string& topic : throttle.requested_topics) {
    if (topology.throttled_topics->contains(topic) &&
        std::ranges::count(changes.changes, topic, &AlterConfigs::Change::name) == 0)
      planned->permitted.insert(topic);
  }
  return changes;
}

// Sets the throttle rate and the permitted topics in `planned`, and postpones `wave` if the throttle is not in
// place yet. Returns the changes to the throttles of the topics.
AlterConfigs PlanThrottle(const api::Balance& spec, const Topology& topology, const ThrottleState& throttle,
                          const BalancePlan& plan, BalanceWave& wave, BalanceSteps* planned) {
  if (throttle.set_externally) return PlanUnderForeignRate(spec, topology, throttle, plan, wave, planned);
  const int64_t rate = WantedThrottle(spec, throttle);
  std::set<std::string> other_copied_topics = RefilledTopics(topology);
  other_copied_topics.insert(throttle.requested_topics.begin(), throttle.requested_topics.end());
  const bool copies =
      rate > 0 && (!CopiedTopics(topology).empty() || wave.copied > 0 || !other_copied_topics.empty());
  const bool in_place = throttle.operator_rate > 0 && topology.throttled_topics.has_value();
  for (const std::string& topic : throttle.requested_topics) {
    if (rate == 0 || (in_place && topology.throttled_topics->contains(topic)))
      planned->permitted.insert(topic);
  }
  if (copies && !in_place) PostponeUntilThrottled(plan, wave);
  if (copies) {
    planned->throttle = rate;
  } else if (throttle.operator_rate > 0 && IsThrottled(topology)) {
    // Keep the rate until the topics' lists of throttled replicas have been removed. Only the rate shows that
    // the operator wrote those lists.
    planned->throttle = throttle.operator_rate;
  }
  if (throttle.operator_rate <= 0) {
    // Remove leftover lists of throttled replicas. They have no effect without a rate, but would throttle
    // again as soon as a user sets one.
    return throttle.rate_removed && !copies ? ThrottleTopics(topology, {})
                                            : ThrottleListedReplicas(topology, {}, {});
  }
  std::set<std::string> copied;
  if (copies) copied = CopiedTopicsAfterStart(topology, plan, wave);
  if (copies) copied.merge(other_copied_topics);
  return ThrottleTopics(topology, copied);
}

}  // namespace

ThrottleState ObserveThrottle(const std::map<std::string, std::string>& defaults,
                              const std::map<std::string, std::string>& remembered) {
  ThrottleState state;
  state.rate_removed = ThrottleOf(defaults) == 0 && ThrottleOf(remembered) > 0;
  if (ThrottleOf(defaults) == 0) return state;
  state.operator_rate = ThrottleOf(remembered);
  state.set_externally = state.operator_rate == 0;
  return state;
}

BalanceGoals GoalsOf(const Membership& membership, const Topology& topology) {
  BalanceGoals goals;
  // While brokers are being removed, volumes are replaced only on a broker that is down. That broker keeps
  // its replicas, so it is not drained.
  goals.temporary_drain = membership.broker_replacement.node.has_value() && membership.leaving.empty();
  goals.load = membership.leaving.empty() && !goals.temporary_drain;
  for (const resources::Member& member : membership.brokers()) {
    const NodeId id(member.id);
    const bool drains =
        goals.temporary_drain ? membership.IsReplacingVolumes(member.id) : membership.IsLeaving(member.id);
    if (std::ranges::count(membership.unschedulable, member.id) > 0 && !drains) continue;
    if (!drains) {
      goals.brokers.push_back(id);
    } else if (RejectsNewReplicas(topology, id)) {
      goals.drained.push_back(id);
    }
  }
  // With spec.zones, wait until all leaving brokers can be drained together. If a partition has two replicas
  // in a zone that is being replaced, both must move at once. Otherwise the partition would first gain a zone
  // and then lose one, which Topology::keeps_racks forbids.
  if (topology.keeps_racks && goals.drained.size() < membership.leaving.size()) goals.drained.clear();
  // Let every registered broker take replicas, because the drained broker may stop only when none of them can
  // take another one (see DrainBlocker()).
  if (goals.temporary_drain) goals.brokers.clear();
  return goals;
}

BalanceSteps PlanBalance(const ClusterResource& cluster, const Topology& topology,
                         std::optional<BalanceGoals> goals, const ThrottleState& throttle,
                         const std::string& replacement_reason) {
  const api::Balance& spec = cluster.spec.balance;
  BalanceSteps planned;
  planned.status.finished = cluster.status.balance.finished;
  Approved approval;
  if (goals) {
    goals->tolerance = spec.tolerance_percent / 100.0;
    goals->load = goals->load && spec.mode != api::BalanceMode::kDisabled;
    approval = DeferUntilWindow(topology, *goals, Approve(cluster, topology, *goals, &planned.status));
  }
  const BalancePlan& plan = approval.plan;
  DOHLE_CHECK(spec.mode != api::BalanceMode::kDisabled || !MovesForLoad(plan));
  const int32_t copy_window = goals ? goals->copy_window : kInitialCopyWindow;
  BalanceWave wave = NextWave(topology, plan, LimitsOf(spec.max_moves_in_flight, copy_window));

  Steps steps(cluster, topology);
  steps.Throttle(PlanThrottle(spec, topology, throttle, plan, wave, &planned));
  const UserFirstCount left = goals ? CountReplicasOn(topology, goals->drained) : UserFirstCount();
  if (goals && goals->temporary_drain) {
    DOHLE_CHECK(goals->drained.size() == 1);
    DOHLE_CHECK(wave.elect.partitions.empty() && !approval.unapproved);
    steps.DrainTemporarily(plan, wave, goals->drained.front(), replacement_reason);
  } else if (left.total() > 0) {
    steps.Drain(plan, wave, goals->drained, left);
  }
  steps.ReportBlocks(approval.unapproved ? *approval.unapproved : plan);
  const bool spreads = std::any_of(plan.moves.begin(), plan.moves.end(),
                                   [](const BalanceMove& move) { return move.reason != MoveReason::kDrain; });
  if (spreads) steps.StartWave(plan, wave, approval.id);
  steps.Elect(wave);
  if (plan.moves.empty() && left.total() == 0 && wave.in_progress > 0) steps.AwaitCopies(wave);
  DOHLE_CHECK(!approval.unapproved || (approval.id.empty() && !planned.status.plan.empty()));
  if (approval.unapproved) steps.RequestApproval(*approval.unapproved, planned.status.plan);
  if (approval.deferred) steps.AwaitWindow(goals->window_blocker);
  planned.waits_for_window = approval.deferred.has_value();
  planned.steps = steps.TakeSteps();
  // The operator never sets a rate on top of that of another tool.
  DOHLE_CHECK(!throttle.set_externally || planned.throttle == 0);
  planned.foreign_throttles = FindForeignThrottles(topology, throttle.set_externally);
  if (goals && plan.load_wait_reason.empty())
    planned.pending = PendingMovesOf(topology, approval.deferred ? *approval.deferred : plan);
  planned.remaining = CountRemainingMoves(topology, plan);
  if (goals && goals->load) planned.verdict = VerdictOf(approval, planned.remaining);
  return planned;
}

BalanceSteps AwaitRestore(const Membership& membership, const Topology* topology) {
  BalanceSteps planned;
  if (topology == nullptr) return planned;
  const BalanceGoals goals = GoalsOf(membership, *topology);
  for (const NodeId id : goals.drained) {
    if (goals.temporary_drain ? !DrainBlocker(*topology, id) : ReplicasOn(*topology, id) == 0) continue;
    planned.steps.push_back(
        BlockedStep({"MoveReplicas", resources::NodeObjectText(id.value()),
                     goals.temporary_drain ? membership.broker_replacement.current.reason
                                           : "the broker is being removed"},
                    Obstacle::Brief("the restore must finish first, because no replica moves until then")));
  }
  return planned;
}

}  // namespace dohle::reconcile
