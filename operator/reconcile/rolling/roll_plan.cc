#include "operator/reconcile/rolling/roll_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <optional>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/rolling/wave.h"

namespace dohle::reconcile {
namespace {

// The time for which a Pod may be unready while its broker still serves, before it is restarted out of turn.
constexpr int64_t kSettleMs = 30'000;

bool IsUnderReplicated(const PartitionInfo& partition) {
  return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                     [&](NodeId id) { return !Has(partition.in_sync, id) && !Has(partition.adding, id); });
}

class Planner {
 public:
  Planner(const std::vector<RollBroker>& brokers, const Topology* topology, const RollLimits& limits,
          int64_t now_ms)
      : brokers_(brokers), topology_(topology), limits_(limits), now_ms_(now_ms) {
    if (topology == nullptr) return;
    for (const BrokerInfo& info : topology->brokers) {
      if (!info.fenced) unfenced_.insert(info.id);
    }
  }

  RollPlan Plan(const std::string& hold) {
    const bool any = std::any_of(brokers_.begin(), brokers_.end(), [](const auto& b) { return b.restart; });
    if (!any) {
      if (WaitReason().empty()) PlanPreferredElections(/*all=*/false);
      return std::move(plan_);
    }
    if (brokers_.size() == 1 && !brokers_.front().changing && !brokers_.front().deleting) {
      SetWave({brokers_.front().id}, false, "this is the only broker");
      return std::move(plan_);
    }
    SelectDownBrokers();
    plan_.wait_reason = WaitReason();
    plan_.halted = HaltReason();
    if (!plan_.wave.empty()) {
      if (plan_.wait_reason.empty()) plan_.wait_reason = "the brokers that serve no clients restart first";
      return std::move(plan_);
    }
    if (!hold.empty()) {
      if (plan_.wait_reason.empty()) plan_.wait_reason = hold;
      if (plan_.halted.empty()) plan_.halted = hold;
    }
    if (!plan_.wait_reason.empty()) {
      SelectUnreadyBroker();
      return std::move(plan_);
    }
    PlanPreferredElections(/*all=*/true);
    if (!plan_.preferred_elections.empty()) {
      plan_.wait_reason = fmt::format("the preferred replica must first take over the leadership of {}",
                                      CountText(plan_.preferred_elections.size(), "partition"));
      return std::move(plan_);
    }
    SelectWave();
    return std::move(plan_);
  }

 private:
  void SetWave(std::vector<NodeId> wave, bool needs_permit, std::string reason) {
    plan_.wave = std::move(wave);
    plan_.needs_permit = needs_permit;
    plan_.wave_reason = std::move(reason);
  }
  int64_t Age(const RollBroker& broker) const { return broker.since_ms > 0 ? now_ms_ - broker.since_ms : 0; }
  // Returns true if the broker is known not to serve any client.
  bool IsDown(const RollBroker& broker) const {
    return topology_ != nullptr && !broker.ready && !unfenced_.contains(broker.id);
  }

  // Selects the outdated brokers that are already down. Restarting them costs no availability, and the new
  // configuration may be what repairs them.
  void SelectDownBrokers() {
    std::vector<NodeId> dead;
    bool any_ready = false;
    for (const RollBroker& broker : brokers_) {
      any_ready |= broker.ready;
      if (!broker.restart || broker.deleting || broker.changing || !broker.pod || broker.ready) continue;
      if (topology_ == nullptr || IsDown(broker)) dead.push_back(broker.id);
    }
    if (dead.empty()) return;
    if (topology_ != nullptr) {
      Wave wave = NextWave(*topology_, dead, dead.size());
      SetWave(std::move(wave.brokers), false, "the broker serves no clients");
      return;
    }
    // Without a topology, it is unknown whether these brokers serve. Restart all of them if no broker is
    // ready, and otherwise one at a time.
    const bool any_restarting = std::any_of(brokers_.begin(), brokers_.end(), [](const RollBroker& b) {
      return b.deleting || b.changing || !b.pod;
    });
    if (any_ready && any_restarting) return;
    if (any_ready) dead.resize(1);
    SetWave(std::move(dead), false, "the Pod is not ready");
  }

  // Selects an outdated broker whose Pod has been unready for a while. Its old configuration may be the
  // cause, and waiting for it would then block the rolling restart forever.
  void SelectUnreadyBroker() {
    if (topology_ == nullptr) return;
    for (const RollBroker& broker : brokers_) {
      if (broker.deleting || broker.changing || !broker.pod) return;
    }
    for (const RollBroker& broker : brokers_) {
      if (!broker.restart || broker.ready || Age(broker) < kSettleMs) continue;
      return SetWave({broker.id}, true, "the Pod is not ready, which the new configuration may fix");
    }
  }

  std::string WaitReason() const {
    for (const RollBroker& broker : brokers_) {
      const int32_t id = broker.id.value();
      if (broker.deleting) return fmt::format("broker {} is being restarted", id);
      if (broker.changing) return fmt::format("the Pod of broker {} is changing", id);
      if (!broker.pod) return fmt::format("broker {} has no Pod yet", id);
      if (!broker.ready) return fmt::format("broker {} is not ready", id);
    }
    if (topology_ == nullptr)
      return "no broker answers, so the operator cannot check whether the replicas are in sync";
    for (const RollBroker& broker : brokers_) {
      if (!unfenced_.contains(broker.id))
        return fmt::format("broker {} is not registered or is fenced", broker.id.value());
    }
    return PartitionWaitReason();
  }

  std::string PartitionWaitReason() const {
    size_t offline = 0, under_replicated = 0;
    const PartitionInfo *first_offline = nullptr, *first_under_replicated = nullptr;
    for (const PartitionInfo& partition : topology_->partitions) {
      const bool leaderless = partition.leader == kNoNode;
      const bool lags = IsUnderReplicated(partition);
      offline += leaderless ? 1 : 0;
      under_replicated += lags ? 1 : 0;
      if (first_offline == nullptr && leaderless) first_offline = &partition;
      if (first_under_replicated == nullptr && lags) first_under_replicated = &partition;
    }
    if (offline > 0) {
      return fmt::format("the cluster has {} without a leader, such as {}", CountText(offline, "partition"),
                         NameOf(*topology_, *first_offline));
    }
    if (under_replicated == 0) return "";
    return fmt::format("the cluster has {}, such as {}",
                       CountText(under_replicated, "under-replicated partition"),
                       NameOf(*topology_, *first_under_replicated));
  }

  std::string HaltReason() const {
    for (const RollBroker& broker : brokers_) {
      if (broker.ready) continue;
      if (!broker.problem.empty()) return broker.problem;
      if (Age(broker) > limits_.ready_timeout_ms)
        return fmt::format("broker {} has not been ready for {}", broker.id.value(),
                           RoughDuration(Age(broker)));
    }
    return "";
  }

  // Plans preferred leader elections for all brokers, or only for recently restarted ones if `all` is false.
  // The latter avoids undoing leadership changes that are unrelated to the rolling restart.
  void PlanPreferredElections(bool all) {
    absl::flat_hash_set<NodeId> due;
    for (const RollBroker& broker : brokers_) {
      if (all || (broker.since_ms > 0 && Age(broker) < limits_.leader_restore_window_ms))
        due.insert(broker.id);
    }
    for (const PartitionInfo& partition : topology_->partitions) {
      if (partition.replicas.empty() || partition.reassigned()) continue;
      const NodeId preferred = partition.replicas.front();
      if (partition.leader == preferred || !due.contains(preferred) || !Has(partition.in_sync, preferred))
        continue;
      plan_.preferred_elections.emplace_back(topology_->topics[partition.topic].name, partition.index);
    }
  }

  // The active controller goes into the last wave, because each failover briefly leaves the cluster without a
  // controller.
  void SelectWave() {
    std::vector<NodeId> candidates;
    for (const RollBroker& broker : brokers_) {
      if (broker.restart) candidates.push_back(broker.id);
    }
    const NodeId controller = topology_->quorum.leader;
    Wave wave = NextWave(*topology_, candidates, static_cast<size_t>(std::max(1, limits_.max_unavailable)),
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
    SetWave(std::move(wave.brokers), true, std::move(reason));
    std::string ids;
    for (const NodeId id : plan_.wave) ids += fmt::format("{}{}", ids.empty() ? "" : ", ", id.value());
    plan_.wait_reason = fmt::format("{} {} must restart first (remaining batches: {})",
                                    plan_.wave.size() == 1 ? "broker" : "brokers", ids, wave.waves_after);
  }

  const std::vector<RollBroker>& brokers_;
  const Topology* const topology_;
  const RollLimits& limits_;
  const int64_t now_ms_;
  absl::flat_hash_set<NodeId> unfenced_;
  RollPlan plan_;
};

}  // namespace

RollPlan PlanRoll(const std::vector<RollBroker>& brokers, const Topology* topology, const RollLimits& limits,
                  int64_t now_ms, const std::string& hold) {
  return Planner(brokers, topology, limits, now_ms).Plan(hold);
}

int64_t CountUnderReplicated(const Topology& topology) {
  return std::count_if(topology.partitions.begin(), topology.partitions.end(), IsUnderReplicated);
}

int32_t MaxUnavailable(const std::string& text, int32_t brokers) {
  constexpr int64_t kDefaultPercent = 33;
  int32_t number = -1;
  const char* end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, number);
  const bool valid = error == std::errc() && number >= 0;
  int64_t width = (brokers * kDefaultPercent + 99) / 100;
  if (valid && at == end) width = number;
  if (valid && at + 1 == end && *at == '%') width = (int64_t{brokers} * number + 99) / 100;
  return static_cast<int32_t>(std::clamp<int64_t>(width, 1, std::max(1, brokers)));
}

}  // namespace dohle::reconcile
