#include "operator/reconcile/healing/heal_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/healing/heal_safety.h"
#include "operator/reconcile/message_text.h"
#include "operator/reconcile/rough_duration.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kReportOnly =
    "spec.healing.mode is Report; set it to Auto, or perform the repair manually";

std::string Named(const HealBroker& node) { return resources::NodeText(node.id.value()); }

// Describes a problem whose repair cannot start, for the Degraded condition.
std::string Blocked(const std::string& problem, const std::string& why) {
  return AsSentence(fmt::format("{}. The operator cannot repair this yet: {}", problem, why));
}

class Planner {
 public:
  explicit Planner(const HealSight& sight) : sight_(sight) {}

  HealPlan Plan() {
    for (const HealBroker& broker : sight_.brokers) {
      if (DiskTrouble trouble = DiskTroubleOf(broker); broker.wanted && !trouble.claims.empty())
        Refill(broker, std::move(trouble));
      if (broker.wanted) ReportKeptVolumes(broker);
      if (Stuck(broker)) {
        Bury(broker);
      } else if (Hung(broker)) {
        Restart(broker);
      }
    }
    return std::move(plan_);
  }

 private:
  const BrokerPlace* Place(NodeId id) const {
    if (sight_.topology == nullptr) return nullptr;
    const auto& brokers = sight_.topology->brokers;
    const auto it = std::find_if(brokers.begin(), brokers.end(),
                                 [&](const BrokerPlace& broker) { return broker.id == id; });
    return it == brokers.end() ? nullptr : &*it;
  }
  bool Fenced(NodeId id) const {
    const BrokerPlace* place = Place(id);
    return place != nullptr && place->fenced;
  }
  HealStep& Add(HealStep::Kind kind, const HealBroker& broker, std::string reason) {
    HealStep& step = plan_.steps.emplace_back();
    step.kind = kind;
    step.broker = broker.id;
    step.object = broker.pod;
    step.uid = broker.pod_uid;
    step.reason = std::move(reason);
    return step;
  }
  static void Block(HealStep& step, std::string why, bool awaited) {
    if (step.blocked() || why.empty()) return;
    step.blocked_by = std::move(why);
    step.awaited = awaited;
  }
  void Tell(std::string reason, const HealStep& step) {
    plan_.ailments.push_back({std::move(reason), step.blocked() ? Blocked(step.reason, step.blocked_by)
                                                                : AsSentence(step.reason)});
  }

  static bool Stuck(const HealBroker& broker) { return broker.deleting && broker.overdue_ms >= kStuckMs; }
  bool Hung(const HealBroker& broker) const {
    return broker.wanted && broker.running && broker.started && !broker.deleting && !broker.crash_looping &&
           Fenced(broker.id) && broker.fenced_ms >= kHungMs;
  }

  // Returns true if the broker is restarting and is expected to become ready without intervention.
  static bool Returning(const HealBroker& broker) {
    if (!broker.wanted || broker.crash_looping || broker.stuck_pending || Stuck(broker)) return false;
    return broker.pod.empty() || broker.deleting || !broker.started;
  }

  void Restart(const HealBroker& broker) {
    std::string reason =
        fmt::format("the quorum has not heard from {} for {}, although its Pod {} is running", Named(broker),
                    RoughDuration(broker.fenced_ms), broker.pod);
    if (broker.healed > 0) reason += fmt::format(" (earlier restarts for this reason: {})", broker.healed);
    HealStep& step = Add(HealStep::Kind::kRestartPod, broker, std::move(reason));
    if (sight_.mode == api::HealingMode::kReport) Block(step, std::string(kReportOnly), false);
    Block(step, WhyNoRestart(*sight_.topology, broker.id), true);
    for (const HealBroker& other : sight_.brokers) {
      if (other.id != broker.id && Returning(other)) Block(step, Named(other) + " is being started", true);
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
    Tell("BrokerHung", step);
  }

  void Bury(const HealBroker& broker) {
    HealStep& step = Add(
        HealStep::Kind::kForceDeletePod, broker,
        fmt::format("Pod {} should have terminated {} ago", broker.pod, RoughDuration(broker.overdue_ms)));
    const BrokerPlace* place = Place(broker.id);
    if (sight_.topology == nullptr) {
      Block(step, "no broker answers, so the operator cannot check whether the node is still running", true);
    } else if (place != nullptr && !place->fenced) {
      Block(
          step,
          fmt::format(
              "the quorum still hears from {}, so Node {} has not stopped the Pod; check the Node's kubelet",
              Named(broker), broker.node),
          true);
    }
    Block(step, WhyNotBuried(broker), false);
    if (sight_.mode == api::HealingMode::kReport) Block(step, std::string(kReportOnly), false);
    if (broker.node_state == NodeState::kGone)
      step.reason += fmt::format(", and Node {} is gone", broker.node);
    if (broker.node_state == NodeState::kOutOfService)
      step.reason += fmt::format(", and Node {} is out of service", broker.node);
    Tell("PodStuckTerminating", step);
  }

  static bool IsReplacement(const HealStep& step) {
    return step.kind == HealStep::Kind::kDeleteClaim || step.kind == HealStep::Kind::kReplacePod;
  }
  static bool IsBeingReplaced(const HealBroker& broker) {
    return std::any_of(broker.claims.begin(), broker.claims.end(),
                       [](const HealClaim& claim) { return claim.deleting; });
  }

  // Returns why the broker's claims cannot be replaced now, or "" if they can. Sets `*awaited` to true if the
  // obstacle is temporary.
  std::string WhyNotRefilled(const HealBroker& broker, const DiskTrouble& trouble, bool* awaited) const {
    *awaited = false;
    if (sight_.mode == api::HealingMode::kReport) return std::string(kReportOnly);
    *awaited = true;
    if (sight_.topology == nullptr)
      return "no broker answers, so the operator cannot check whether other replicas exist";
    const Emptied emptied = trouble.everything ? Emptied::kBroker : Emptied::kDirectory;
    if (std::string why = WhyNotEmptied(*sight_.topology, broker.id, emptied); !why.empty()) {
      *awaited = false;
      return why + "; repair the disk, or delete the claim and the Pod manually";
    }
    if (broker.unusable_ms < sight_.replace_after_ms)
      return fmt::format("the volume is given {} s to recover (spec.healing.replaceAfterSeconds)",
                         sight_.replace_after_ms / 1000);
    for (const HealBroker& other : sight_.brokers) {
      if (other.id == broker.id) continue;
      if (IsBeingReplaced(other)) return fmt::format("the disk of {} is being replaced", Named(other));
      if (Returning(other)) return Named(other) + " is being started";
    }
    const bool another = std::any_of(plan_.steps.begin(), plan_.steps.end(), [&](const HealStep& step) {
      return step.broker != broker.id && IsReplacement(step) && !step.blocked();
    });
    return another ? "another disk is replaced first" : "";
  }

  // Reports the problems for which a volume is never wiped, because the disk itself works.
  void ReportKeptVolumes(const HealBroker& broker) {
    if (broker.damaged && !IsBeingReplaced(broker)) {
      plan_.ailments.push_back(
          {"DataDamaged",
           fmt::format("The process of {} exited with code {}, because it cannot understand its data. The "
                       "operator keeps the volumes, because the disk has not failed. See `kubectl logs {} "
                       "--previous`. If a newer version wrote the data, restore that image. If the data is "
                       "corrupt and other nodes have copies, delete the node's claims and its Pod.",
                       Named(broker), kDamagedDataExitCode, broker.pod)});
    }
    for (const HealClaim& claim : broker.claims) {
      if (!claim.unwritable) continue;
      plan_.ailments.push_back(
          {"VolumeUnwritable",
           fmt::format(
               "The log directory of {} on claim {} is offline, because the volume is full or "
               "write-protected. The operator keeps the volume. Enlarge it or correct its permissions, "
               "and then delete the Pod {}.",
               Named(broker), claim.name, broker.pod)});
    }
  }

  // Reports and returns true if a claim was replaced for the same cause last time.
  bool RefuseRepeatedWipe(const HealBroker& broker, const DiskTrouble& trouble) {
    const auto repeated = std::ranges::find_if(trouble.claims, [&](const HealClaim* claim) {
      return !claim->deleting && claim->replaced_for == trouble.cause;
    });
    if (repeated == trouble.claims.end()) return false;
    // The exit code of a terminating Pod may refer to the claim that has just been replaced.
    if (broker.deleting) return true;
    plan_.ailments.push_back(
        {"RepeatedVolumeFailure",
         fmt::format(
             "The operator does not replace claim {0} of {1}, because it already replaced that claim "
             "for the same cause ({2}). Check the storage and the Node. To allow another replacement, "
             "run `kubectl delete configmap {3}`.",
             (*repeated)->name, Named(broker), trouble.sentence, sight_.wipe_history)});
    return true;
  }

  void Refill(const HealBroker& broker, DiskTrouble trouble) {
    if (RefuseRepeatedWipe(broker, trouble)) return;
    bool awaited = false;
    const std::string why = WhyNotRefilled(broker, trouble, &awaited);
    const auto add = [&](HealStep::Kind kind) -> HealStep& {
      HealStep& step = Add(kind, broker, trouble.sentence);
      step.cause = trouble.cause;
      Block(step, why, awaited);
      return step;
    };
    for (const HealClaim* claim : trouble.claims) {
      if (claim->deleting) continue;
      HealStep& step = add(HealStep::Kind::kDeleteClaim);
      step.object = claim->name;
      step.uid = claim->uid;
    }
    // An unscheduled Pod does not block the deletion of a claim, so it need not be deleted.
    if (!broker.pod.empty() && !broker.deleting && !broker.node.empty())
      add(HealStep::Kind::kReplacePod).serves =
          broker.started && Place(broker.id) != nullptr && !Fenced(broker.id);
    std::string message =
        why.empty() ? AsSentence(trouble.sentence) +
                          " The operator replaces the volume, and the data is copied from the other nodes."
                    : Blocked(trouble.sentence, why);
    plan_.ailments.push_back({std::move(trouble.ailment), std::move(message)});
  }

  static std::string WhyNotBuried(const HealBroker& broker) {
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

  const HealSight& sight_;
  HealPlan plan_;
};

}  // namespace

DiskTrouble DiskTroubleOf(const HealBroker& broker) {
  DiskTrouble trouble;
  const auto gone = [](const HealClaim& claim) {
    return claim.node_state == NodeState::kGone || claim.node_state == NodeState::kOutOfService;
  };
  for (const HealClaim& claim : broker.claims) {
    if (claim.uid.empty()) continue;
    if (broker.disk_failed) {
      trouble.ailment = "DiskFailed";
      trouble.sentence =
          fmt::format("{} exited with code {} after an I/O error", Named(broker), kDiskFailureExitCode);
    } else if (claim.lost) {
      trouble.ailment = "VolumeLost";
      trouble.sentence = fmt::format("claim {} has lost its PersistentVolume", claim.name);
    } else if (broker.no_node_for_volume && gone(claim)) {
      trouble.ailment = "NodeLost";
      trouble.sentence =
          fmt::format("the volume of claim {} is on Node {}, which is {}", claim.name, claim.node,
                      claim.node_state == NodeState::kGone ? "gone" : "out of service");
    } else if (claim.failed) {
      trouble.ailment = "DiskFailed";
      trouble.sentence =
          fmt::format("the log directory of {} on claim {} has failed", Named(broker), claim.name);
    } else {
      continue;
    }
    trouble.cause = trouble.ailment == "NodeLost" ? "NodeLost/" + claim.node : trouble.ailment;
    trouble.claims.push_back(&claim);
  }
  trouble.everything = !trouble.claims.empty() && trouble.claims.front() == &broker.claims.front();
  if (!trouble.everything) return trouble;
  trouble.claims.clear();
  for (const HealClaim& claim : broker.claims) {
    if (!claim.uid.empty()) trouble.claims.push_back(&claim);
  }
  return trouble;
}

HealPlan PlanHealing(const HealSight& sight) { return Planner(sight).Plan(); }

}  // namespace dohle::reconcile
