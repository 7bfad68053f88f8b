#include "operator/reconcile/decide/rolling/roll_plan.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"
#include "lib/base/rule.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/rolling/wave.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

// If a node still serves but its Pod has been unready for this long, it may be restarted before its turn.
constexpr int64_t kSettleMs = 30'000;

bool IsUnderReplicated(const PartitionInfo& partition) {
  return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                     [&](NodeId id) { return !Has(partition.in_sync, id) && !Has(partition.adding, id); });
}

class RollPlanner {
 public:
  RollPlanner(const std::vector<RollNode>& nodes, const Topology* topology, const RollLimits& limits,
              int64_t now_ms, RollPlan& plan)
      : nodes_(nodes),
        controllers_(!nodes.empty() && resources::IsDedicated(nodes.front().id.value())),
        topology_(topology),
        limits_(limits),
        now_ms_(now_ms),
        plan_(plan) {}

  void Plan(const std::string& hold, const std::string& pause) {
    if (std::ranges::none_of(nodes_, &RollNode::restart)) {
      if (!controllers_ && WaitReason().empty()) PlanPreferredElections(/*all=*/false);
      return;
    }
    if (HasOnlyOneBroker() && !nodes_.front().keep && !nodes_.front().changing && !nodes_.front().deleting) {
      return SetWave({nodes_.front().id}, Intent::kRestartAtOnce, "this is the only broker");
    }
    SelectDownNodes();
    plan_.wait_reason = WaitReason();
    plan_.halted = HaltReason();
    if (!plan_.wave.empty()) {
      if (controllers_) plan_.wait_reason = "the controllers that are not ready restart first";
      if (plan_.wait_reason.empty()) plan_.wait_reason = "the brokers that serve no clients restart first";
      return;
    }
    if (plan_.halted.empty()) plan_.halted = hold;
    if (plan_.wait_reason.empty()) plan_.wait_reason = hold.empty() ? pause : hold;
    if (!plan_.wait_reason.empty()) return SelectUnreadyNode();
    DOHLE_CHECK(topology_ != nullptr && std::ranges::all_of(nodes_, &RollNode::ready));
    if (controllers_) {
      SelectController();
    } else {
      SelectBrokers();
    }
    DOHLE_CHECK(!plan_.wait_reason.empty() && (plan_.wave.empty() || plan_.needs_permit()));
  }

 private:
  bool HasOnlyOneBroker() const {
    if (controllers_ || nodes_.size() != 1 || limits_.has_stopped_members) return false;
    // A broker that has lost its Pod and its claims is no member any more, but it can still have replicas.
    const auto is_alone = [this](const PartitionInfo& partition) {
      return partition.replicas.size() == 1 && Has(partition.replicas, nodes_.front().id);
    };
    return topology_ == nullptr || std::ranges::all_of(topology_->partitions, is_alone);
  }
  void SetWave(std::vector<NodeId> wave, Intent intent, std::string reason) {
    plan_.wave = std::move(wave);
    plan_.intent = intent;
    plan_.serves = intent != Intent::kRestartAtOnce &&
                   (intent == Intent::kRestart ||
                    std::ranges::any_of(plan_.wave, [this](NodeId id) { return IsKnownToServe(id); }));
    if (!controllers_) plan_.wave_reason = std::move(reason);
  }
  int64_t Age(const RollNode& node) const {
    return node.ready_since_ms > 0 ? now_ms_ - node.ready_since_ms : 0;
  }
  static bool IsChanging(const RollNode& node) { return node.deleting || node.changing || !node.exists(); }

  bool IsCaughtUpVoter(NodeId id) const {
    const QuorumVoter* voter = FindVoter(*topology_, id);
    return voter != nullptr && CaughtUpWithin(*voter, kVoterLagLimitMs);
  }

  // Returns true if the topology shows that a broker serves clients, or that a controller serves the quorum.
  bool IsKnownToServe(NodeId id) const {
    return topology_ != nullptr && (controllers_ ? IsCaughtUpVoter(id) : IsServing(*topology_, id));
  }

  // Selects the outdated nodes that are already down. Restarting them costs no availability, and the new
  // configuration may be what repairs them.
  void SelectDownNodes() {
    std::vector<NodeId> down;
    for (const RollNode& node : nodes_) {
      if (node.restart && !node.keep && !node.ready && !IsChanging(node) && !IsKnownToServe(node.id))
        down.push_back(node.id);
    }
    if (down.empty()) return;
    if (topology_ != nullptr) {
      if (!controllers_) down = NextWave(*topology_, down, down.size()).brokers;
      return SetWave(std::move(down), Intent::kRestartUnready, "the broker serves no clients");
    }
    // Without a topology, it is unknown whether these nodes serve. Restart all of them if no node is ready,
    // and otherwise one at a time.
    if (std::ranges::any_of(nodes_, &RollNode::ready)) {
      if (std::ranges::any_of(nodes_, IsChanging)) return;
      down.resize(1);
    }
    SetWave(std::move(down), Intent::kRestartUnready, "the Pod is not ready");
  }

  // Selects an outdated node whose Pod has been unready for a while. Its old configuration, such as a faulty
  // sidecar, may be the cause, and waiting for the node would then block the rolling restart forever.
  void SelectUnreadyNode() {
    if (topology_ == nullptr || std::ranges::any_of(nodes_, IsChanging)) return;
    for (const RollNode& node : nodes_) {
      if (!node.restart || node.keep || node.ready || Age(node) < kSettleMs) continue;
      if (Judge(Intent::kRestartUnready, {.id = node.id}, topology_)) continue;
      return SetWave({node.id}, Intent::kRestartUnready,
                     "the Pod is not ready, which the new configuration may fix");
    }
  }

  std::string WaitReason() const {
    for (const RollNode& node : nodes_) {
      const std::string name = resources::NodeText(node.id.value());
      if (node.deleting) return fmt::format("{} is being restarted", name);
      if (node.changing) return fmt::format("the Pod of {} is changing", name);
      if (!node.exists()) return fmt::format("{} has no Pod yet", name);
      if (!node.ready) return fmt::format("{} is not ready", name);
    }
    if (controllers_)
      return topology_ == nullptr ? "no broker answers, so the operator cannot check the quorum" : "";
    if (topology_ == nullptr)
      return "no broker answers, so the operator cannot check whether the replicas are in sync";
    for (const RollNode& node : nodes_) {
      if (!IsServing(*topology_, node.id))
        return fmt::format("broker {} is not registered or is fenced", node.id.value());
    }
    return PartitionWaitReason();
  }

  std::string PartitionWaitReason() const {
    const std::vector<PartitionInfo>& all = topology_->partitions;
    if (const auto offline = std::ranges::find(all, kNoNode, &PartitionInfo::leader); offline != all.end()) {
      return fmt::format("the cluster has {} without a leader, such as {}",
                         CountText(CountLeaderless(*topology_), "partition"), NameOf(*topology_, *offline));
    }
    const auto lagging = std::ranges::find_if(all, IsUnderReplicated);
    if (lagging == all.end() || !DOHLE_RULE(restart_waits_for_replicas)) return "";
    return fmt::format("the cluster has {}, such as {}",
                       CountText(CountUnderReplicated(*topology_), "under-replicated partition"),
                       NameOf(*topology_, *lagging));
  }

  std::string HaltReason() const {
    for (const RollNode& node : nodes_) {
      if (node.ready) continue;
      if (!node.problem_message.empty()) return node.problem_message;
      if (Age(node) > limits_.ready_timeout_ms)
        return fmt::format("{} has not been ready for {}", resources::NodeText(node.id.value()),
                           RoughDuration(Age(node)));
    }
    return "";
  }

  // Plans preferred leader elections for all brokers, or only for recently restarted ones if `all` is false.
  // The latter avoids undoing leadership changes that are unrelated to the rolling restart.
  void PlanPreferredElections(bool all) {
    absl::flat_hash_set<NodeId> due;
    for (const RollNode& node : nodes_) {
      if (all || (node.ready_since_ms > 0 && Age(node) < limits_.leader_restore_window_ms))
        due.insert(node.id);
    }
    for (uint32_t p = 0; p < topology_->partitions.size(); ++p) {
      const PartitionInfo& partition = topology_->partitions[p];
      if (partition.replicas.empty() || partition.reassigned()) continue;
      const NodeId preferred = partition.replicas.front();
      if (partition.leader == preferred || !due.contains(preferred) || !Has(partition.in_sync, preferred))
        continue;
      if (IsShortOfSpace(*topology_, preferred, p)) continue;
      plan_.preferred_elections.emplace_back(topology_->topics[partition.topic].name, partition.index);
    }
  }

  // The active controller goes into the last wave, because each failover briefly leaves the cluster without a
  // controller.
  void SelectBrokers() {
    PlanPreferredElections(/*all=*/true);
    if (!plan_.preferred_elections.empty()) {
      plan_.wait_reason = "the preferred replica must first take over the leadership of " +
                          CountPartitions(plan_.preferred_elections).Text("partition");
      return;
    }
    // NextWave() preserves min.insync.replicas only for partitions that have an in-sync replica to spare. All
    // replicas must therefore have caught up, so that no partition lacks a spare one just because a replica
    // lags.
    if (DOHLE_RULE(restart_waits_for_replicas)) DOHLE_CHECK(CountUnderReplicated(*topology_) == 0);
    const NodeId controller = topology_->quorum.leader;
    Wave wave = NextWave(*topology_, Outdated(), static_cast<size_t>(std::max(1, limits_.max_unavailable)),
                         controller);
    if (wave.brokers.empty()) {
      plan_.wait_reason = wave.reason;
      return;
    }
    std::string reason = std::move(wave.reason);
    if (wave.brokers.back() == controller) {
      reason = wave.brokers.size() == 1 ? "the active controller restarts last"
                                        : reason + ", and the active controller restarts last";
    }
    SetWave(std::move(wave.brokers), Intent::kRestart, std::move(reason));
    std::string ids;
    for (const NodeId id : plan_.wave) ids += fmt::format("{}{}", ids.empty() ? "" : ", ", id.value());
    plan_.wait_reason = fmt::format("{} {} must restart first (remaining batches: {})",
                                    plan_.wave.size() == 1 ? "broker" : "brokers", ids, wave.waves_after);
  }

  // Returns the nodes from which the next wave is chosen.
  std::vector<NodeId> Outdated() const {
    const bool any_first =
        std::ranges::any_of(nodes_, [](const RollNode& node) { return node.restart && node.first; });
    std::vector<NodeId> ids;
    for (const RollNode& node : nodes_) {
      if (node.restart && (node.first || !any_first)) ids.push_back(node.id);
    }
    return ids;
  }

  void SelectController() {
    const std::vector<NodeId> outdated = Outdated();
    const NodeId next =
        outdated.size() > 1 && outdated[0] == topology_->quorum.leader ? outdated[1] : outdated[0];
    if (const std::optional<Obstacle> refusal = Judge(Intent::kRestart, {.id = next}, topology_)) {
      plan_.wait_reason = refusal->text;
      return;
    }
    SetWave({next}, Intent::kRestart, "");
    plan_.wait_reason = fmt::format("controller {} must restart first (remaining controllers: {})",
                                    next.value(), outdated.size() - 1);
  }

  const std::vector<RollNode>& nodes_;
  const bool controllers_;  // True if the nodes are dedicated controllers.
  const Topology* const topology_;
  const RollLimits& limits_;
  const int64_t now_ms_;
  RollPlan& plan_;
};

}  // namespace

RollPlan PlanRoll(const std::vector<RollNode>& nodes, const Topology* topology, const RollLimits& limits,
                  int64_t now_ms, const std::string& hold, const std::string& pause) {
  RollPlan plan;
  RollPlanner(nodes, topology, limits, now_ms, plan).Plan(hold, pause);
  for (const NodeId id : plan.wave) {
    const auto node = std::ranges::find(nodes, id, &RollNode::id);
    DOHLE_CHECK(node != nodes.end() && node->restart);
    DOHLE_CHECK(!node->deleting && !node->changing);
    DOHLE_CHECK(!node->ready || !plan.needs_permit() || (hold.empty() && pause.empty()));
    // Only a cluster's sole broker restarts while it is ready without asking the active controller.
    DOHLE_CHECK(!node->ready || plan.needs_permit() || nodes.size() == 1);
  }
  DOHLE_CHECK(!plan.needs_permit() || std::ssize(plan.wave) <= std::max(1, limits.max_unavailable));
  DOHLE_CHECK(plan.wave.empty() || plan.preferred_elections.empty());
  return plan;
}

int64_t CountUnderReplicated(const Topology& topology) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(), IsUnderReplicated);
}

int32_t MaxUnavailable(const std::string& text, int32_t brokers) {
  constexpr int64_t kDefaultPercent = 33;
  const bool percent = text.ends_with('%');
  const int64_t number = ParseNumber<int32_t>(text.substr(0, text.size() - (percent ? 1 : 0))).value_or(-1);
  int64_t width = percent ? (brokers * number + 99) / 100 : number;
  if (number < 0) width = (brokers * kDefaultPercent + 99) / 100;
  return static_cast<int32_t>(std::clamp<int64_t>(width, 1, std::max(1, brokers)));
}

}  // namespace dohle::reconcile
