#include "operator/reconcile/healing/heal_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/healing/heal_safety.h"
#include "operator/reconcile/rough_duration.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kReportOnly = "spec.healing.mode is Report: set it to Auto, or do it yourself";

std::string Named(const HealBroker& node) { return resources::NodeText(node.id.value()); }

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
    plan_.ailments.push_back({std::move(reason), step.blocked()
                                                     ? fmt::format("{}: {}", step.reason, step.blocked_by)
                                                     : step.reason});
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
    std::string reason = fmt::format("the quorum hasn't heard {} for {}, while its Pod {} runs",
                                     Named(broker), RoughDuration(broker.fenced_ms), broker.pod);
    if (broker.healed > 0) reason += fmt::format("; restarts for that so far: {}", broker.healed);
    HealStep& step = Add(HealStep::Kind::kRestartPod, broker, std::move(reason));
    if (sight_.mode == api::HealingMode::kReport) Block(step, std::string(kReportOnly), false);
    Block(step, WhyNoRestart(*sight_.topology, broker.id), true);
    for (const HealBroker& other : sight_.brokers) {
      if (other.id != broker.id && Returning(other)) Block(step, Named(other) + " is being started", true);
    }
    const bool another = std::any_of(plan_.steps.begin(), plan_.steps.end(), [&](const HealStep& before) {
      return &before != &step && before.kind == HealStep::Kind::kRestartPod && !before.blocked();
    });
    if (another) Block(step, "another one is restarted first", true);
    if (broker.back_off_ms > 0) {
      Block(step, fmt::format("it isn't restarted again within {}", RoughDuration(broker.back_off_ms)), true);
    }
    Tell("BrokerHung", step);
  }

  void Bury(const HealBroker& broker) {
    HealStep& step =
        Add(HealStep::Kind::kForceDeletePod, broker,
            fmt::format("Pod {} should have been gone {} ago", broker.pod, RoughDuration(broker.overdue_ms)));
    const BrokerPlace* place = Place(broker.id);
    if (sight_.topology == nullptr) {
      Block(step, "nobody tells whether it still serves", true);
    } else if (place != nullptr && !place->fenced) {
      Block(step,
            fmt::format(
                "the quorum still hears {}: Node {} doesn't do what the API server says; see its kubelet",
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
    if (sight_.topology == nullptr) return "nobody tells what is on the other brokers";
    const Emptied emptied = trouble.everything ? Emptied::kBroker : Emptied::kDirectory;
    if (std::string why = WhyNotEmptied(*sight_.topology, broker.id, emptied); !why.empty()) {
      *awaited = false;
      return why + "; mend the disk, or delete the claim and the Pod yourself";
    }
    if (broker.unusable_ms < sight_.replace_after_ms)
      return fmt::format("it has {} s to come back", sight_.replace_after_ms / 1000);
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
    std::string message = why.empty() ? "it gets a new volume and is filled from the others" : why;
    plan_.ailments.push_back({std::move(trouble.ailment), fmt::format("{}: {}", trouble.sentence, message)});
  }

  static std::string WhyNotBuried(const HealBroker& broker) {
    switch (broker.node_state) {
      case NodeState::kGone:
      case NodeState::kOutOfService:
        return "";
      case NodeState::kNotReady:
        return fmt::format(
            "Node {0} doesn't answer, and its process may still write: if the machine is off for sure, "
            "`kubectl "
            "taint nodes {0} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`, or delete the Node",
            broker.node);
      case NodeState::kReady:
        return fmt::format(
            "Node {} is ready, yet doesn't end it: see `kubectl describe pod {}` and its kubelet",
            broker.node, broker.pod);
      case NodeState::kUnknown:
        break;
    }
    return fmt::format(
        "the operator can't read Node {}: grant it `get` on Nodes (rbac.readNodes of the chart), or, if the "
        "machine is off for sure, `kubectl delete pod {} --force`",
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
