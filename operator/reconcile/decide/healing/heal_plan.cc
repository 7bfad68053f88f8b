#include "operator/reconcile/decide/healing/heal_plan.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/volumes/replacement_stages.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

std::string NodeName(const Node& node) { return resources::NodeText(node.id.value()); }

// Describes a problem for the Degraded condition, with the reason why its repair cannot start.
std::string ProblemText(const std::string& problem, const std::optional<Obstacle>& obstacle) {
  return AsSentence(obstacle
                        ? fmt::format("{}. The operator cannot repair this yet: {}", problem, obstacle->text)
                        : problem);
}

class HealPlanner {
 public:
  explicit HealPlanner(const HealingInput& input) : input_(input), plan_{.wipes = input.wipes} {}

  HealPlan Plan() {
    // A serving broker comes last, because it may get no restart permit until the other nodes are repaired.
    for (const bool serving : {false, true}) {
      for (const HealNode& broker : input_.brokers) {
        if (broker.serving == serving) PlanNode(broker);
      }
    }
    return std::move(plan_);
  }

 private:
  void PlanNode(const HealNode& broker) {
    if (const DiskFailure failure = FindDiskFailure(broker); broker.wanted && !failure.claims.empty())
      ReplaceVolumes(broker, failure);
    if (broker.wanted) ReportKeptVolumes(broker);
    if (IsStuck(broker.pod)) {
      ForceDeletePod(broker);
    } else if (IsHung(broker)) {
      Restart(broker);
    }
  }

  std::optional<Obstacle> ReportOnly() const {
    if (input_.cluster.spec.healing.mode != api::HealingMode::kReport) return std::nullopt;
    return Obstacle::NeedsUser("spec.healing.mode is Report; set it to Auto, or perform the repair manually");
  }
  void Add(PlannedStep step, std::optional<Obstacle> obstacle) {
    // The operator repairs nothing without the user's consent, or without knowing the state of the cluster.
    DOHLE_CHECK(obstacle || (!ReportOnly() && input_.topology != nullptr));
    step.obstacle = std::move(obstacle);
    plan_.steps.push_back(std::move(step));
  }

  bool IsStuck(const PodState& pod) const {
    return pod.deleting && input_.now_ms - pod.deletion_time_ms >= kStuckMs;
  }
  static bool IsHung(const HealNode& broker) {
    const PodState& pod = broker.pod;
    // The Pod's status is outdated if its Node does not report, and no kubelet would carry out a restart.
    const bool reports =
        pod.node_state == NodeState::kUnknown ? !pod.kubelet_silent : pod.node_state == NodeState::kReady;
    return broker.wanted && reports && pod.phase == "Running" && pod.started && !pod.deleting &&
           !pod.crash_looping && broker.fenced && broker.fenced_ms >= kHungMs;
  }
  // Returns true if the broker is restarting and is expected to become ready without intervention.
  bool IsRestarting(const HealNode& broker) const {
    const PodState& pod = broker.pod;
    return broker.wanted && pod.problem_reason.empty() && !IsStuck(pod) && (pod.deleting || !pod.started);
  }

  std::optional<Obstacle> RestartObstacle(const HealNode& broker) const {
    if (auto report = ReportOnly()) return report;
    if (auto refusal = Judge(Intent::kRestartHung, broker, input_.topology)) return refusal;
    for (const HealNode& other : input_.brokers) {
      if (other.id != broker.id && IsRestarting(other))
        return Obstacle::Brief(NodeName(other) + " is being started");
    }
    if (plan_.restarted != kNoNode) return Obstacle::Brief("another hung node is restarted first");
    if (broker.back_off_ms <= 0) return std::nullopt;
    return Obstacle::Intended(fmt::format("the operator waits {} before it restarts the node again",
                                          RoughDuration(broker.back_off_ms)));
  }

  void Restart(const HealNode& broker) {
    std::string reason = fmt::format(
        "the quorum has had no heartbeat from {} for {}, so its process hangs or its Node has failed",
        NodeName(broker), RoughDuration(broker.fenced_ms));
    if (broker.hang_restarts > 0)
      reason += fmt::format(" (earlier restarts for this reason: {})", broker.hang_restarts);
    const std::optional<Obstacle> obstacle = RestartObstacle(broker);
    if (!obstacle) plan_.restarted = broker.id;
    Add(DeleteStep(Intent::kRestartHung, broker.pod, "RestartHungBroker", reason), obstacle);
    plan_.node_problems.push_back({kReasonBrokerUnreachable, ProblemText(reason, obstacle)});
  }

  void ForceDeletePod(const HealNode& broker) {
    const PodState& pod = broker.pod;
    std::string reason = fmt::format("Pod {} should have terminated {} ago", pod.name,
                                     RoughDuration(input_.now_ms - pod.deletion_time_ms));
    if (IsOff(pod.node_state))
      reason += fmt::format(", and Node {} is {}", pod.node,
                            pod.node_state == NodeState::kGone ? "gone" : "out of service");
    std::optional<Obstacle> obstacle = Judge(Intent::kForceDelete, broker, input_.topology);
    if (!obstacle) obstacle = ReportOnly();
    Add(DeleteStep(Intent::kForceDelete, pod, "ForceDeletePod", reason), obstacle);
    plan_.node_problems.push_back({kReasonPodFailing, ProblemText(reason, obstacle)});
  }

  // Returns true if the zone of `broker` has several brokers, and none of them is serving. A zone with only
  // one broker does not count, because its failure cannot be told apart from that of a single Node.
  bool IsWholeZoneDown(const HealNode& broker) const {
    int brokers = 0;
    for (const HealNode& other : input_.brokers) {
      if (other.zone != broker.zone || resources::IsDedicated(other.id.value())) continue;
      if (other.serving) return false;
      ++brokers;
    }
    return !broker.zone.empty() && !resources::IsDedicated(broker.id.value()) && brokers > 1;
  }

  // Adds what the user can do if the safety rules forbid a replacement.
  Obstacle WithAdvice(Obstacle refusal, const HealNode& broker, Intent intent, bool may_recover) const {
    // No broker answers, so the safety rules cannot be checked. That never changes if the failed broker is
    // the only one, so the message explains the manual repair once the volume has had its time to recover.
    if (input_.topology == nullptr && !may_recover)
      refusal.text +=
          "; repair the disk, or start the other nodes. If neither is possible, delete the "
          "PersistentVolume, the claim and the Pod manually, which gives up their records";
    if (input_.topology == nullptr) return refusal;
    // Only the user's consent is missing.
    if (refusal.kind == Obstacle::Kind::kNeedsUser) {
      refusal.text += fmt::format(
          "; repair the disk, or give up all volumes of the broker with `kubectl dohle replace-volumes {} "
          "{}`",
          input_.cluster.meta.name.name, broker.id.value());
      return refusal;
    }
    // A broker that keeps running does not use a failed log directory again, so the user must restart it
    // after repairing the disk. A broker that has exited needs no such advice, because the kubelet restarts
    // it.
    const bool needs_restart =
        intent == Intent::kWipeDirectory || std::ranges::any_of(broker.claims, &Claim::failed);
    const std::string restart = needs_restart ? fmt::format(" and then run `kubectl dohle restart {} {}`",
                                                            input_.cluster.meta.name.name, broker.id.value())
                                              : "";
    return Obstacle::NeedsUser(
        fmt::format("{}; repair the disk{}, or delete the PersistentVolume, the claim and the Pod manually",
                    refusal.text, restart));
  }

  std::optional<Obstacle> ReplacementObstacle(const HealNode& broker, Intent intent,
                                              bool has_lost_node) const {
    if (auto report = ReportOnly()) return report;
    const int64_t seconds = input_.cluster.spec.healing.replace_after_seconds;
    const bool may_recover = broker.unusable_ms < seconds * 1000;
    std::vector<NodeId> failed;
    for (const HealNode& other : input_.brokers) {
      if (other.has_failed_disk()) failed.push_back(other.id);
    }
    if (auto refusal = Judge(intent, broker, input_.topology, {.failed = failed, .after_flush = true})) {
      return WithAdvice(*std::move(refusal), broker, intent, may_recover);
    }
    if (has_lost_node && IsWholeZoneDown(broker)) {
      return Obstacle::NeedsUser(
          fmt::format("all brokers in zone {} are down, so a new volume may end up in another zone or in "
                      "none; if the Node will not return, run `kubectl dohle replace-volumes {} {}`",
                      broker.zone, input_.cluster.meta.name.name, broker.id.value()));
    }
    if (may_recover)
      return Obstacle::Intended(
          fmt::format("the volume is given {} s to recover (spec.healing.replaceAfterSeconds)", seconds));
    if (auto flush = Judge(intent, broker, input_.topology, {.failed = failed})) return flush;
    // The replicas on another broker cannot be relied on if one of its claims is deleted and unprotected.
    // Unless that claim has the finalizer or its volume is retained, Kubernetes may erase the volume as soon
    // as the Pod ends. A failed volume serves no replicas, so its claim matters only if it is the broker's
    // first one.
    const auto is_unprotected = [](const Claim& claim) {
      return claim.deleting && !claim.has_finalizer && !claim.retained && (!claim.failed || claim.index == 0);
    };
    std::vector<NodeId> unprotected;
    for (const HealNode& other : input_.brokers) {
      if (other.id == broker.id) continue;
      if (std::ranges::any_of(other.claims, is_unprotected)) unprotected.push_back(other.id);
      // Wait while another node's volumes are being replaced, but not if that node's Pod still uses its
      // deleted claim. Such a Pod may be unable to stop until this broker is repaired, so the two would wait
      // for each other.
      if (other.has_terminating_claim() && !other.has_claim_deleted_under_pod())
        return Obstacle::Brief(fmt::format("the disk of {} is being replaced", NodeName(other)));
      if (IsRestarting(other)) return Obstacle::Brief(NodeName(other) + " is being started");
      // If this broker still serves while another node is down with a failed disk, the other node is repaired
      // first, even if its disk failed later. The controller may refuse to permit this broker's restart while
      // the other node is down. This broker keeps its claim in the meantime, in case its disk recovers.
      const bool is_due_later = other.wanted && !other.serving && other.unusable_ms < seconds * 1000 &&
                                !FindDiskFailure(other).claims.empty();
      if (is_due_later && broker.serving && !broker.has_terminating_claim())
        return Obstacle::Brief(
            fmt::format("the disk of {} must recover or be replaced first", NodeName(other)));
    }
    if (auto refusal = Judge(intent, broker, input_.topology, {.stopping = unprotected, .failed = failed})) {
      DOHLE_CHECK(!unprotected.empty());
      return Obstacle::NeedsUser(fmt::format(
          "{} does not count, because its deleted claim lacks the operator's finalizer, and {}; repair the "
          "disk, or reattach the volume of that claim, as docs/how-to/recover.md describes",
          resources::NodeText(unprotected.front().value()), refusal->text));
    }
    if (wiping_) return Obstacle::Brief("another disk is replaced first");
    return std::nullopt;
  }

  // Reports the problems for which a volume is never wiped, because the disk itself works.
  void ReportKeptVolumes(const HealNode& broker) {
    if (broker.pod.ExitedWith(kDamagedDataExitCode) && !broker.has_terminating_claim()) {
      plan_.node_problems.push_back(
          {kReasonDataDamaged,
           fmt::format(
               "The process of {} exited with code {}, because it cannot understand its data. The "
               "operator keeps the volumes, because the disk has not failed. See `kubectl logs {} "
               "--previous`. If a newer version wrote the data, restore that image. If the data is "
               "corrupt and other nodes have copies, run `kubectl dohle replace-volumes` for this node.",
               NodeName(broker), kDamagedDataExitCode, broker.pod.name)});
    }
    for (const Claim& claim : broker.claims) {
      if (!claim.unwritable) continue;
      plan_.node_problems.push_back(
          {kReasonVolumeFull,
           fmt::format(
               "The log directory of {} on claim {} is offline, because the volume is full or "
               "write-protected. The operator keeps the volume. Enlarge it or correct its permissions, "
               "and then restart Pod {} with `kubectl dohle restart`.",
               NodeName(broker), claim.name, broker.pod.name)});
    }
  }

  // If one of the failed claims was already replaced for the same cause last time, reports that problem and
  // returns true. The caller must then not replace the claim again.
  bool RefuseRepeatedWipe(const HealNode& broker, const DiskFailure& failure) {
    const auto repeated = std::ranges::find_if(failure.claims, [&](const Claim* claim) {
      // A replacement is recorded before it happens. An entry with the UID of the present claim is therefore
      // about the pending replacement, and not about an earlier one.
      const auto entry = input_.wipes.find(claim->name);
      return !claim->deleting && entry != input_.wipes.end() &&
             entry->second.starts_with(failure.cause + " ") &&
             entry->second != failure.cause + " " + claim->uid;
    });
    if (repeated == failure.claims.end()) return false;
    // The exit code of a terminating Pod may refer to the claim that has just been replaced.
    if (broker.pod.deleting) return true;
    plan_.node_problems.push_back(
        {kReasonVolumeFailed,
         fmt::format(
             "The operator does not replace claim {0} of {1}, because it already replaced that claim "
             "for the same cause ({2}). Check the storage and the Node. To allow another replacement, "
             "run `kubectl delete configmap {3}`.",
             (*repeated)->name, NodeName(broker), failure.description,
             resources::WipeHistoryName(input_.cluster.meta.name.name))});
    return true;
  }

  void ReplaceVolumes(const HealNode& broker, const DiskFailure& failure) {
    if (RefuseRepeatedWipe(broker, failure)) return;
    const Replacement replacement{failure.all_claims || failure.has_lost_node
                                      ? ReplacementTrigger::kFailedDisk
                                      : ReplacementTrigger::kFailedDirectory,
                                  failure.description};
    std::optional<Obstacle> obstacle =
        ReplacementObstacle(broker, ReleaseIntent(replacement.trigger), failure.has_lost_node);
    const char* outlook =
        obstacle ? "" : " The operator replaces the volume, and the data is copied from the other nodes.";
    plan_.node_problems.push_back(
        {kReasonVolumeFailed, ProblemText(failure.description, obstacle) + outlook});
    for (const Claim* claim : failure.claims) {
      if (!obstacle && !claim->deleting) plan_.wipes[claim->name] = failure.cause + " " + claim->uid;
    }
    const bool permitted = !obstacle;
    if (permitted && plan_.wipes != input_.wipes)
      obstacle = Obstacle::Brief("the operator must record the replacement first");
    for (PlannedStep& step :
         ReleaseVolumes(replacement, broker, /*runs=*/false, failure.claims, input_.topology)) {
      Add(std::move(step), obstacle);
      wiping_ = wiping_ || permitted;
    }
  }

  const HealingInput& input_;
  HealPlan plan_;
  bool wiping_ = false;  // True once the plan replaces the volumes of a node.
};

}  // namespace

std::vector<HealNode> NodesToHeal(const Membership& membership) {
  std::vector<HealNode> nodes;
  for (const resources::Member& member : membership.members) {
    const Node& node = membership.nodes[member.id];
    if (!node.pod.exists() && !member.runs) continue;
    nodes.push_back({node, member.runs});
    std::erase_if(nodes.back().claims, [](const Claim& claim) { return claim.index < 0; });
  }
  return nodes;
}

DiskFailure FindDiskFailure(const Node& broker) {
  DiskFailure failure;
  for (const Claim& claim : broker.claims) {
    if (broker.pod.ExitedWith(kDiskFailureExitCode)) {
      failure.cause = "DiskFailed";
      failure.description =
          fmt::format("{} exited with code {} after an I/O error", NodeName(broker), kDiskFailureExitCode);
    } else if (claim.lost) {
      failure.cause = "VolumeLost";
      failure.description = fmt::format("claim {} has lost its PersistentVolume", claim.name);
    } else if (broker.HasLostHost(claim)) {
      failure.cause = "NodeLost/" + claim.host;
      failure.description =
          fmt::format("the volume of claim {} is on Node {}, which is {}", claim.name, claim.host,
                      claim.host_state == NodeState::kGone ? "gone" : "out of service");
    } else if (claim.failed) {
      failure.cause = "DiskFailed";
      failure.description =
          fmt::format("the log directory of {} on claim {} has failed", NodeName(broker), claim.name);
    } else {
      continue;
    }
    failure.has_lost_node = failure.has_lost_node || broker.HasLostHost(claim);
    failure.claims.push_back(&claim);
  }
  failure.all_claims = !failure.claims.empty() && failure.claims.front()->index == 0;
  if (!failure.all_claims) return failure;
  failure.claims.clear();
  for (const Claim& claim : broker.claims) failure.claims.push_back(&claim);
  return failure;
}

HealPlan PlanHealing(const HealingInput& input) {
  HealPlan plan = HealPlanner(input).Plan();
  DOHLE_CHECK(plan.steps.empty() || !plan.node_problems.empty());
  return plan;
}

}  // namespace dohle::reconcile
