#include "operator/reconcile/cluster/balance_steps.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/balancing/balance_plan.h"
#include "operator/reconcile/balancing/balance_summary.h"
#include "operator/reconcile/balancing/balance_wave.h"
#include "operator/reconcile/balancing/replication_throttle.h"
#include "operator/reconcile/byte_size_text.h"
#include "operator/reconcile/cluster/cluster_objects.h"
#include "operator/reconcile/cluster/occupancy.h"
#include "operator/reconcile/message_text.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// Hashes `text` with FNV-1a. The ID only has to be short enough to type, and it is not a secret.
std::string Digest(std::string_view text) {
  uint64_t hash = 14695981039346656037U;
  for (const char c : text) {
    hash ^= static_cast<unsigned char>(c);
    hash *= 1099511628211U;
  }
  return fmt::format("{:08x}", static_cast<uint32_t>(hash ^ (hash >> 32)));
}

std::string PlanId(const ClusterResource& cluster, const Topology& topology, const BalanceGoals& goals) {
  std::string text = fmt::format("{} {} after {}", cluster.meta.uid, cluster.spec.balance.tolerance_percent,
                                 cluster.status.balance.finished);
  for (const BrokerPlace& broker : topology.brokers) {
    const auto has = [&](const std::vector<NodeId>& ids) {
      return std::find(ids.begin(), ids.end(), broker.id) != ids.end();
    };
    const bool used = (goals.brokers.empty() || has(goals.brokers)) && !has(goals.drained);
    if (used) text += fmt::format(" {}@{}", broker.id.value(), broker.rack);
  }
  return Digest(text);
}

int64_t Quantity(const std::string& text) { return api::ParseQuantity(text).value_or(0); }

// Returns the moves of `wave` that drain brokers if `empties` is true, and all other moves otherwise.
ReassignPartitions MovesOf(const BalancePlan& plan, const BalanceWave& wave, bool empties) {
  ReassignPartitions moves;
  for (size_t i = 0; i < wave.begun.size(); ++i) {
    if ((plan.moves[wave.begun[i]].reason == MoveReason::kEmptied) == empties)
      moves.moves.push_back(wave.reassign.moves[i]);
  }
  return moves;
}

class Steps {
 public:
  explicit Steps(const ClusterResource& cluster) : cluster_(cluster) {}

  void Blocks(const BalancePlan& plan) {
    if (!plan.load_waits.empty()) {
      PlannedStep& step =
          Add("ReassignPartitions", "the load of the brokers should be balanced", std::nullopt);
      step.shown.blocked_by = plan.load_waits;
      step.awaited = true;
    }
    for (const BalanceBlock& block : plan.blocks) {
      if (block.reason == MoveReason::kEmptied) continue;
      Add("ReassignPartitions", "some replicas need to be moved or added", std::nullopt).shown.blocked_by =
          block.why;
    }
  }

  // Adds the step that starts the next wave, or one that explains why it waits. `id` is the approved plan, or
  // "".
  void Go(const BalancePlan& plan, const BalanceWave& wave, const std::string& id) {
    std::string reason = BalanceSummary(plan);
    if (!id.empty()) reason += fmt::format("; plan {} is approved", id);
    ReassignPartitions moves = MovesOf(plan, wave, /*empties=*/false);
    if (!moves.moves.empty()) {
      if (wave.waiting > 0)
        reason += fmt::format("; the first batch has {}", CountText(moves.moves.size(), "partition"));
      Add("ReassignPartitions", std::move(reason), std::move(moves));
    } else if (wave.waiting > 0) {
      PlannedStep& step = Add("ReassignPartitions", reason, std::nullopt);
      step.shown.blocked_by = wave.waits_for;
      step.awaited = true;
    }
  }
  void Elect(const BalanceWave& wave) {
    if (wave.elect.partitions.empty()) return;
    Add("ElectLeaders",
        fmt::format("the preferred replica takes over the leadership of {}",
                    CountText(wave.elect.partitions.size(), "partition")),
        wave.elect);
  }

  // Adds the step that is shown while all moves have started and some are still copying.
  void Await(const BalanceWave& wave) {
    PlannedStep& step = Add("ReassignPartitions", "all planned moves have started", std::nullopt);
    step.shown.blocked_by = fmt::format("the brokers are still copying {} with a total size of {}",
                                        CountText(wave.under_way, "partition"),
                                        BytesText(static_cast<double>(wave.bytes_under_way)));
    step.awaited = true;
  }

  // `left` is the number of replicas that remain on the drained brokers.
  void Drain(const BalancePlan& plan, const BalanceWave& wave, const std::vector<NodeId>& drained,
             int64_t left) {
    std::vector<int32_t> ids;
    for (const NodeId id : drained) ids.push_back(id.value());
    const std::string object = fmt::format("Broker/{}", fmt::join(ids, ","));
    ReassignPartitions moves = MovesOf(plan, wave, /*empties=*/true);
    if (!moves.moves.empty()) {
      std::string reason = fmt::format("the operator moves {} of {} to the remaining brokers",
                                       moves.moves.size(), CountText(left, "replica"));
      PlannedStep& step = Add("MoveReplicas", std::move(reason), std::move(moves));
      step.shown.object = object;
      step.background = false;
      return;
    }
    PlannedStep& wait = Add(
        "MoveReplicas",
        fmt::format("{} must still move to the remaining brokers", CountText(left, "replica")), std::nullopt);
    wait.shown.object = object;
    wait.background = false;
    const auto block = std::find_if(plan.blocks.begin(), plan.blocks.end(),
                                    [](const BalanceBlock& b) { return b.reason == MoveReason::kEmptied; });
    if (block != plan.blocks.end()) {
      wait.shown.blocked_by = block->why;
      return;
    }
    wait.shown.blocked_by = wave.waiting > 0 ? wave.waits_for : "the replicas are being copied";
    wait.awaited = wave.waiting == 0 || wave.under_way > 0 || wave.held;
  }

  void AskApproval(const BalancePlan& plan, const std::string& id) {
    PlannedStep& step =
        Add("ReassignPartitions", fmt::format("{}; this is plan {}", BalanceSummary(plan), id), std::nullopt);
    step.shown.blocked_by =
        fmt::format("the plan has not started because it waits for approval; set the annotation {} to {}",
                    resources::kApproveAnnotation, id);
  }

  void Throttle(AlterConfigs changes) {
    if (changes.changes.empty()) return;
    const bool sets =
        std::any_of(changes.changes.begin(), changes.changes.end(),
                    [](const AlterConfigs::Change& change) { return change.value.has_value(); });
    Add("AlterConfigs",
        sets ? "the replication throttle from spec.balance.throttle is applied to the topics that are being "
               "copied"
             : "the replication throttle is removed from the topics whose copies have finished",
        std::move(changes));
  }

  std::vector<PlannedStep> Take() { return std::move(steps_); }

 private:
  PlannedStep& Add(std::string action, std::string reason, std::optional<KafkaAction> done) {
    PlannedStep step;
    step.kind = PlannedStep::Kind::kKafka;
    step.resource = k8s::kClusters;
    step.name = cluster_.meta.name;
    step.background = true;
    if (done) step.action = std::make_shared<const KafkaAction>(*std::move(done));
    step.shown.action = std::move(action);
    step.shown.object = fmt::format("Cluster/{}", cluster_.meta.name.name);
    step.shown.reason = std::move(reason);
    return steps_.emplace_back(std::move(step));
  }

  const ClusterResource& cluster_;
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
  std::string id;                   // The ID of the approved plan, or "".
  std::optional<BalancePlan> asks;  // The full plan, if its moves for load are not approved yet.
};

Approved Approve(const ClusterResource& cluster, const Topology& topology, BalanceGoals goals,
                 api::BalanceStatus* status) {
  Approved approved;
  approved.plan = MakeBalancePlan(topology, goals);
  if (cluster.spec.balance.mode != api::BalanceMode::kApprove || !goals.load) return approved;
  const BalancePlan& plan = approved.plan;
  const std::string id = PlanId(cluster, topology, goals);
  const auto& annotations = cluster.meta.annotations;
  const bool is_approved = std::any_of(annotations.begin(), annotations.end(), [&](const auto& annotation) {
    return annotation.first == resources::kApproveAnnotation && annotation.second == id;
  });
  const bool loads = MovesForLoad(plan);
  if (loads) status->plan = id;
  if (loads && is_approved) approved.id = id;
  if (!loads && cluster.status.balance.plan == id) {
    const bool looked = plan.load_waits.empty() && plan.blocks.empty() && plan.moves.empty();
    status->plan = looked ? "" : id;
    if (looked && is_approved) status->finished = id;
  }
  if (loads && !is_approved) {
    approved.asks = std::move(approved.plan);
    goals.load = false;
    approved.plan = MakeBalancePlan(topology, goals);
  }
  return approved;
}

int64_t WantedThrottle(const api::Balance& spec, const ThrottleSight& throttle) {
  if (spec.throttle == api::kNoThrottle || throttle.others) return 0;
  ThrottleGoals goals;
  goals.bytes_per_second = Quantity(spec.throttle);  // It is 0 for kAutoThrottle.
  goals.broker_bytes_per_second = Quantity(spec.network_bytes_per_second);
  goals.busiest_bytes_per_second = throttle.busiest_broker;
  goals.copied_bytes_per_second = throttle.to_keep_up;
  goals.set_bytes_per_second = throttle.ours;
  return ThrottleRate(goals);
}

// Postpones a wave that copies data until the throttle is set. The moves of empty partitions wait too.
// Otherwise a new broker would be filled with empty partitions, and the next plan would consider it balanced.
void Hold(const BalancePlan& plan, BalanceWave& wave) {
  const bool copies = std::any_of(wave.begun.begin(), wave.begun.end(),
                                  [&](size_t move) { return plan.moves[move].bytes > 0; });
  if (!copies) return;
  wave.waiting += wave.begun.size();
  wave.begun.clear();
  wave.reassign.moves.clear();
  wave.waits_for = "the replication throttle must be set first";
  wave.held = true;
}

bool IsThrottled(const Topology& topology) {
  if (!topology.throttled_topics) return true;  // Assume the worst while the state is unknown.
  return std::any_of(topology.throttled_topics->begin(), topology.throttled_topics->end(),
                     [](const auto& topic) { return topic.second == "*"; });
}

}  // namespace

ThrottleSight SeeThrottle(const std::map<std::string, std::string>& defaults,
                          const std::map<std::string, std::string>& remembered) {
  ThrottleSight sight;
  if (ThrottleOf(defaults) == 0) return sight;
  sight.ours = ThrottleOf(remembered);
  sight.others = sight.ours == 0;
  return sight;
}

BalanceGoals GoalsOf(const Formation& formation, const Topology& topology) {
  BalanceGoals goals;
  goals.load = formation.leaving.empty();
  for (const resources::Member& member : formation.members) {
    const NodeId id(member.id);
    if (!formation.Leaves(member.id)) {
      goals.brokers.push_back(id);
    } else if (IsClosed(topology, id)) {
      goals.drained.push_back(id);
    }
  }
  return goals;
}

BalanceSteps PlanBalance(const ClusterResource& cluster, const Topology& topology,
                         std::optional<BalanceGoals> goals, const ThrottleSight& throttle) {
  const api::Balance& spec = cluster.spec.balance;
  BalanceSteps planned;
  planned.status.finished = cluster.status.balance.finished;
  Approved go;
  if (goals) {
    goals->tolerance = spec.tolerance_percent / 100.0;
    goals->load = goals->load && spec.mode != api::BalanceMode::kOff;
    go = Approve(cluster, topology, *goals, &planned.status);
  }
  const BalancePlan& plan = go.plan;
  MoveLimits limits;
  limits.partitions = spec.max_moves_in_flight;
  BalanceWave wave = NextWave(topology, plan, limits);

  const int64_t rate = WantedThrottle(spec, throttle);
  std::set<std::string> by_others = RefilledTopics(topology);
  by_others.insert(throttle.awaited_by.begin(), throttle.awaited_by.end());
  const bool copies = rate > 0 && (Copies(topology) || wave.copied > 0 || !by_others.empty());
  const bool in_place = throttle.ours > 0 && topology.throttled_topics.has_value();
  for (const std::string& topic : throttle.awaited_by) {
    if (rate == 0 || (in_place && topology.throttled_topics->contains(topic)))
      planned.permitted.insert(topic);
  }
  if (copies && !in_place) Hold(plan, wave);
  if (copies) {
    planned.throttle = rate;
  } else if (throttle.ours > 0 && IsThrottled(topology)) {
    // Remove the topics' throttles first, because only the brokers' rate shows that the operator set them.
    planned.throttle = throttle.ours;
  }
  Steps steps(cluster);
  if (throttle.ours > 0) {
    std::set<std::string> copied;
    if (copies) copied = CopiedTopics(Begun(topology, plan, wave));
    if (copies) copied.merge(by_others);
    steps.Throttle(ThrottleTopics(topology, copied));
  }
  int64_t left = 0;
  if (goals) {
    for (const NodeId id : goals->drained) left += ReplicasOn(topology, id);
  }
  if (left > 0) steps.Drain(plan, wave, goals->drained, left);
  steps.Blocks(go.asks ? *go.asks : plan);
  const bool spreads = std::any_of(plan.moves.begin(), plan.moves.end(), [](const BalanceMove& move) {
    return move.reason != MoveReason::kEmptied;
  });
  if (spreads) steps.Go(plan, wave, go.id);
  steps.Elect(wave);
  if (plan.moves.empty() && left == 0 && wave.under_way > 0) steps.Await(wave);
  if (go.asks) steps.AskApproval(*go.asks, planned.status.plan);
  planned.steps = steps.Take();
  if (goals && plan.load_waits.empty()) planned.pending = PendingMovesOf(topology, plan);
  planned.remaining = CountRemainingMoves(topology, plan);
  return planned;
}

}  // namespace dohle::reconcile
