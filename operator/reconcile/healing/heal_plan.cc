#include "operator/reconcile/healing/heal_plan.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/volumes/heal_safety.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kReportOnly =
    "spec.healing.mode is Report; set it to Auto, or perform the repair manually";

std::string NodeName(const HealNode& node) { return resources::NodeText(node.id.value()); }

// Describes a problem whose repair cannot start, for the Degraded condition.
std::string Blocked(const std::string& problem, const std::string& blocker) {
  return AsSentence(fmt::format("{}. The operator cannot repair this yet: {}", problem, blocker));
}

class Planner {
 public:
  explicit Planner(const HealingInput& input) : input_(input) {}

  HealPlan Plan() {
    for (const HealNode& broker : input_.brokers) {
      if (DiskFailure failure = FindDiskFailure(broker); broker.wanted && !failure.claims.empty())
        ReplaceVolumes(broker, std::move(failure));
      if (broker.wanted) ReportKeptVolumes(broker);
      if (IsStuck(broker)) {
        ForceDeletePod(broker);
      } else if (IsHung(broker)) {
        Restart(broker);
      }
    }
    return std::move(plan_);
  }

 private:
  const BrokerInfo* FindBrokerInfo(NodeId id) const {
    return input_.topology == nullptr ? nullptr : FindBroker(*input_.topology, id);
  }
  bool Fenced(NodeId id) const {
    const BrokerInfo* info = FindBrokerInfo(id);
    return info != nullptr && info->fenced;
  }
  HealStep& Add(HealStep::Kind kind, const HealNode& broker, std::string reason) {
    HealStep& step = plan_.steps.emplace_back();
    step.kind = kind;
    step.broker = broker.id;
    step.object = broker.pod;
    step.uid = broker.pod_uid;
    step.reason = std::move(reason);
    return step;
  }
  static void Block(HealStep& step, std::string blocker, bool waiting) {
    if (step.blocked() || blocker.empty()) return;
    step.blocked_by = std::move(blocker);
    step.waiting = waiting;
  }
  void ReportProblem(std::string reason, const HealStep& step) {
    plan_.node_problems.push_back({std::move(reason), step.blocked() ? Blocked(step.reason, step.blocked_by)
                                                                     : AsSentence(step.reason)});
  }

  static bool IsStuck(const HealNode& broker) { return broker.deleting && broker.overdue_ms >= kStuckMs; }
  bool IsHung(const HealNode& broker) const {
    return broker.wanted && broker.running && broker.started && !broker.deleting && !broker.crash_looping &&
           Fenced(broker.id) && broker.fenced_ms >= kHungMs;
  }

  // Returns true if the broker is restarting and is expected to become ready without intervention.
  static bool IsRestarting(const HealNode& broker) {
    if (!broker.wanted || broker.crash_looping || broker.stuck_pending || IsStuck(broker)) return false;
    return broker.pod.empty() || broker.deleting || !broker.started;
  }

  void Restart(const HealNode& broker) {
    std::string reason =
        fmt::format("the quorum has had no heartbeat from {} for {}, although its Pod {} is running",
                    NodeName(broker), RoughDuration(broker.fenced_ms), broker.pod);
    if (broker.hang_restarts > 0)
      reason += fmt::format(" (earlier restarts for this reason: {})", broker.hang_restarts);
    HealStep& step = Add(HealStep::Kind::kRestartPod, broker, std::move(reason));
    if (input_.mode == api::HealingMode::kReport) Block(step, std::string(kReportOnly), false);
    Block(step, RestartBlocker(*input_.topology, broker.id), true);
    for (const HealNode& other : input_.brokers) {
      if (other.id != broker.id && IsRestarting(other))
        Block(step, NodeName(other) + " is being started", true);
    }
    const bool another = std::any_of(plan_.steps.begin(), plan_.steps.end(), [&](const HealStep& before) {
      return &before != &step && before.kind == HealStep::Kind::kRestartPod && !before.blocked();
    });
    if (another) Block(step, "another hung node is restarted first", true);
    if (broker.back_off_ms > 0) {
      Block(step,
            fmt::format("the operator waits {} before it restarts the node again",
                        RoughDuration(broker.back_off_ms)),
            true);
    }
    DOHLE_CHECK(step.blocked() || (!IsServing(*input_.topology, broker.id) && broker.back_off_ms <= 0));
    ReportProblem("BrokerHung", step);
  }

  void ForceDeletePod(const HealNode& broker) {
    HealStep& step = Add(
        HealStep::Kind::kForceDeletePod, broker,
        fmt::format("Pod {} should have terminated {} ago", broker.pod, RoughDuration(broker.overdue_ms)));
    const BrokerInfo* info = FindBrokerInfo(broker.id);
    if (input_.topology == nullptr) {
      Block(step, "no broker answers, so the operator cannot check whether the node is still running", true);
    } else if (info != nullptr && !info->fenced) {
      Block(step,
            fmt::format("the quorum still gets heartbeats from {}, so Node {} has not stopped the Pod; check "
                        "the Node's kubelet",
                        NodeName(broker), broker.node),
            true);
    }
    Block(step, ForceDeleteBlocker(broker), false);
    if (input_.mode == api::HealingMode::kReport) Block(step, std::string(kReportOnly), false);
    if (broker.node_state == NodeState::kGone)
      step.reason += fmt::format(", and Node {} is gone", broker.node);
    if (broker.node_state == NodeState::kOutOfService)
      step.reason += fmt::format(", and Node {} is out of service", broker.node);
    // Two processes must never write to one volume, so the machine has to be confirmed to be off.
    DOHLE_CHECK(step.blocked() || broker.node_state == NodeState::kGone ||
                broker.node_state == NodeState::kOutOfService);
    ReportProblem("PodStuckTerminating", step);
  }

  static bool IsReplacement(const HealStep& step) {
    return step.kind == HealStep::Kind::kDeleteClaim || step.kind == HealStep::Kind::kReplacePod;
  }
  static bool IsBeingReplaced(const HealNode& broker) {
    return std::any_of(broker.claims.begin(), broker.claims.end(),
                       [](const HealClaim& claim) { return claim.deleting; });
  }

  // Returns why the broker's claims cannot be replaced now, or "" if they can. Sets `*waiting` to true if the
  // obstacle is temporary.
  std::string ReplacementBlocker(const HealNode& broker, const DiskFailure& failure, bool* waiting) const {
    *waiting = false;
    if (input_.mode == api::HealingMode::kReport) return std::string(kReportOnly);
    *waiting = true;
    if (input_.topology == nullptr)
      return "no broker answers, so the operator cannot check whether other replicas exist";
    WipeScope scope = failure.all_claims ? WipeScope::kBroker : WipeScope::kDirectory;
    if (failure.problem == "NodeLost" && !IsVoter(*input_.topology, broker.id)) scope = WipeScope::kLostNode;
    if (std::string blocker = WipeBlocker(*input_.topology, broker.id, scope); !blocker.empty()) {
      *waiting = false;
      return blocker + "; repair the disk, or delete the PersistentVolume, the claim and the Pod manually";
    }
    if (broker.unusable_ms < input_.replace_after_ms)
      return fmt::format("the volume is given {} s to recover (spec.healing.replaceAfterSeconds)",
                         input_.replace_after_ms / 1000);
    for (const HealNode& other : input_.brokers) {
      if (other.id == broker.id) continue;
      if (IsBeingReplaced(other)) return fmt::format("the disk of {} is being replaced", NodeName(other));
      if (IsRestarting(other)) return NodeName(other) + " is being started";
    }
    const bool another = std::any_of(plan_.steps.begin(), plan_.steps.end(), [&](const HealStep& step) {
      return step.broker != broker.id && IsReplacement(step) && !step.blocked();
    });
    return another ? "another disk is replaced first" : "";
  }

  // Reports the problems for which a volume is never wiped, because the disk itself works.
  void ReportKeptVolumes(const HealNode& broker) {
    if (broker.damaged && !IsBeingReplaced(broker)) {
      plan_.node_problems.push_back(
          {"DataDamaged",
           fmt::format(
               "The process of {} exited with code {}, because it cannot understand its data. The "
               "operator keeps the volumes, because the disk has not failed. See `kubectl logs {} "
               "--previous`. If a newer version wrote the data, restore that image. If the data is "
               "corrupt and other nodes have copies, run `kubectl dohle replace-volumes` for this node.",
               NodeName(broker), kDamagedDataExitCode, broker.pod)});
    }
    for (const HealClaim& claim : broker.claims) {
      if (!claim.unwritable) continue;
      plan_.node_problems.push_back(
          {"VolumeUnwritable",
           fmt::format(
               "The log directory of {} on claim {} is offline, because the volume is full or "
               "write-protected. The operator keeps the volume. Enlarge it or correct its permissions, "
               "and then restart Pod {} with `kubectl dohle restart`.",
               NodeName(broker), claim.name, broker.pod)});
    }
  }

  // Reports and returns true if a claim was replaced for the same cause last time.
  bool RefuseRepeatedWipe(const HealNode& broker, const DiskFailure& failure) {
    const auto repeated = std::ranges::find_if(failure.claims, [&](const HealClaim* claim) {
      return !claim->deleting && claim->replaced_for == failure.cause;
    });
    if (repeated == failure.claims.end()) return false;
    // The exit code of a terminating Pod may refer to the claim that has just been replaced.
    if (broker.deleting) return true;
    plan_.node_problems.push_back(
        {"RepeatedVolumeFailure",
         fmt::format(
             "The operator does not replace claim {0} of {1}, because it already replaced that claim "
             "for the same cause ({2}). Check the storage and the Node. To allow another replacement, "
             "run `kubectl delete configmap {3}`.",
             (*repeated)->name, NodeName(broker), failure.description, input_.wipe_history)});
    return true;
  }

  void ReplaceVolumes(const HealNode& broker, DiskFailure failure) {
    if (RefuseRepeatedWipe(broker, failure)) return;
    bool waiting = false;
    const std::string blocker = ReplacementBlocker(broker, failure, &waiting);
    DOHLE_CHECK(broker.wanted && !failure.cause.empty());
    DOHLE_CHECK(!blocker.empty() || broker.unusable_ms >= input_.replace_after_ms);
    const auto add = [&](HealStep::Kind kind) -> HealStep& {
      HealStep& step = Add(kind, broker, failure.description);
      step.cause = failure.cause;
      Block(step, blocker, waiting);
      return step;
    };
    for (const HealClaim* claim : failure.claims) {
      if (claim->deleting) continue;
      HealStep& step = add(HealStep::Kind::kDeleteClaim);
      step.object = claim->name;
      step.uid = claim->uid;
    }
    // An unscheduled Pod does not block the deletion of a claim, so it need not be deleted.
    if (!broker.pod.empty() && !broker.deleting && !broker.node.empty())
      add(HealStep::Kind::kReplacePod).broker_serving =
          broker.started && FindBrokerInfo(broker.id) != nullptr && !Fenced(broker.id);
    std::string message =
        blocker.empty()
            ? AsSentence(failure.description) +
                  " The operator replaces the volume, and the data is copied from the other nodes."
            : Blocked(failure.description, blocker);
    plan_.node_problems.push_back({std::move(failure.problem), std::move(message)});
  }

  static std::string ForceDeleteBlocker(const HealNode& broker) {
    switch (broker.node_state) {
      case NodeState::kGone:
      case NodeState::kOutOfService:
        return "";
      case NodeState::kNotReady:
        return fmt::format(
            "Node {0} is not responding, so the Pod may still be writing to its volume; if you are sure that "
            "the machine is off, run `kubectl taint nodes {0} "
            "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`, or delete the Node",
            broker.node);
      case NodeState::kReady:
        return fmt::format(
            "Node {} is ready but does not terminate the Pod; see `kubectl describe pod {}` and the log of "
            "the Node's kubelet",
            broker.node, broker.pod);
      case NodeState::kUnknown:
        break;
    }
    return fmt::format(
        "the operator cannot read Node {}; grant it `get` on Nodes (rbac.readNodes in the Helm chart), or, "
        "if you are sure that the machine is off, run `kubectl delete pod {} --force`",
        broker.node, broker.pod);
  }

  const HealingInput& input_;
  HealPlan plan_;
};

}  // namespace

DiskFailure FindDiskFailure(const HealNode& broker) {
  DiskFailure failure;
  const auto gone = [](const HealClaim& claim) {
    return claim.node_state == NodeState::kGone || claim.node_state == NodeState::kOutOfService;
  };
  for (const HealClaim& claim : broker.claims) {
    if (claim.uid.empty()) continue;
    if (broker.disk_failed) {
      failure.problem = "DiskFailed";
      failure.description =
          fmt::format("{} exited with code {} after an I/O error", NodeName(broker), kDiskFailureExitCode);
    } else if (claim.lost) {
      failure.problem = "VolumeLost";
      failure.description = fmt::format("claim {} has lost its PersistentVolume", claim.name);
    } else if (broker.volume_affinity_conflict && gone(claim)) {
      failure.problem = "NodeLost";
      failure.description =
          fmt::format("the volume of claim {} is on Node {}, which is {}", claim.name, claim.node,
                      claim.node_state == NodeState::kGone ? "gone" : "out of service");
    } else if (claim.failed) {
      failure.problem = "DiskFailed";
      failure.description =
          fmt::format("the log directory of {} on claim {} has failed", NodeName(broker), claim.name);
    } else {
      continue;
    }
    failure.cause = failure.problem == "NodeLost" ? "NodeLost/" + claim.node : failure.problem;
    failure.claims.push_back(&claim);
  }
  failure.all_claims = !failure.claims.empty() && failure.claims.front() == &broker.claims.front();
  if (!failure.all_claims) return failure;
  failure.claims.clear();
  for (const HealClaim& claim : broker.claims) {
    if (!claim.uid.empty()) failure.claims.push_back(&claim);
  }
  return failure;
}

HealPlan PlanHealing(const HealingInput& input) {
  HealPlan plan = Planner(input).Plan();
  std::set<NodeId> restarted, wiped;
  for (const HealStep& step : plan.steps) {
    DOHLE_CHECK(step.blocked() || !step.waiting);
    if (step.blocked()) continue;
    // The operator repairs nothing without the user's consent, or without knowing the state of the cluster.
    DOHLE_CHECK(input.mode != api::HealingMode::kReport);
    DOHLE_CHECK(input.topology != nullptr);
    // A claim is deleted only by its UID, and only for a cause that the wipe history can record.
    if (step.kind == HealStep::Kind::kDeleteClaim) DOHLE_CHECK(!step.uid.empty() && !step.cause.empty());
    if (step.kind == HealStep::Kind::kForceDeletePod) DOHLE_CHECK(!IsServing(*input.topology, step.broker));
    if (step.kind == HealStep::Kind::kRestartPod) {
      DOHLE_CHECK(RestartBlocker(*input.topology, step.broker).empty());
      restarted.insert(step.broker);
    }
    if (step.cause.empty()) continue;
    // Every wipe discards at least one log directory, so the check for that scope applies to all of them.
    const WipeScope scope = step.cause.starts_with("NodeLost") ? WipeScope::kLostNode : WipeScope::kDirectory;
    DOHLE_CHECK(WipeBlocker(*input.topology, step.broker, WipeScope::kDirectory).empty() ||
                WipeBlocker(*input.topology, step.broker, scope).empty());
    wiped.insert(step.broker);
  }
  // One node at a time is restarted, and one node at a time loses its data.
  DOHLE_CHECK(restarted.size() <= 1);
  DOHLE_CHECK(wiped.size() <= 1);
  DOHLE_CHECK(plan.steps.empty() || !plan.node_problems.empty());
  return plan;
}

}  // namespace dohle::reconcile
