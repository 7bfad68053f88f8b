// The steps that planners return and the reconciler executes. Each step has a reason and, if it cannot be
// taken now, an explanation of its obstacle. status.plan shows the steps before they are taken.
//
// The plan is recomputed in each reconcile pass, so it need not reach the final state. For example, a Pod
// that is deleted now is recreated in a later pass, when the deletion has finished.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "operator/reconcile/kafka/kafka_action.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/node.h"
#include "operator/resources/desired_object.h"

namespace dohle::reconcile {

// Identifies a Kubernetes object.
struct ObjectKey {
  k8s::Resource resource;
  k8s::ObjectName name;
  bool operator==(const ObjectKey&) const = default;
};

ObjectKey KeyOf(const resources::DesiredObject& object);
inline ObjectKey PodKey(const PodState& pod) { return {k8s::kPods, {pod.ns, pod.name}}; }
inline ObjectKey ClaimKey(const Claim& claim) {
  return {k8s::kPersistentVolumeClaims, {claim.ns, claim.name}};
}

// Creates or updates an object with server-side apply.
struct ApplyObject {
  ObjectKey key;
  std::shared_ptr<const k8s::Json> body;
  // True if the object does not exist yet. The executor then checks first that no foreign object has its
  // name. Without that check, the apply would take over such an object.
  bool creates = false;
  // True if `body` is a JSON merge patch instead, which leaves all other fields of the object alone.
  bool patches = false;
  // The object to create instead if Kubernetes rejects `body`, or null.
  std::shared_ptr<const k8s::Json> alternative;
};

struct DeleteObject {
  ObjectKey key;
  std::string uid;  // The UID that the object must have.
  // A grace period in seconds that overrides the Pod's own. A value of 0 forces the deletion.
  std::optional<int64_t> grace_s;
  std::optional<std::string> resource_version;  // If it is set, an object that has changed is not deleted.
};

// Deletes the Pod of a node that clients or the quorum may depend on. It also stops a node that needs a
// permit to stop, such as a fenced controller. The Pod is not recreated in that case.
struct RestartNode {
  NodeId node = kNoNode;
  DeleteObject pod;
  // The Pod that will replace the deleted one, or null. This step only validates it in a dry run, and a later
  // pass creates it. The old Pod stays if Kubernetes rejects the new one.
  std::shared_ptr<const k8s::Json> replacement;
  // The request for a restart permit. It is sent after the dry run, and the Pod is not deleted if the request
  // fails.
  std::optional<AlterConfigs> permit;
};

// The reasons of the Degraded condition that steps can cause. Scripts and alerts depend on these values.
inline constexpr std::string_view kReasonBlocked = "StepBlocked";
inline constexpr std::string_view kReasonVolumeFull = "VolumeFull";
inline constexpr std::string_view kReasonResizeFailed = "VolumeResizeFailed";

// The reason why a step is not taken in this pass.
struct Obstacle {
  enum class Kind : uint8_t {
    kInProgress,  // The step, or a write that it depends on, has been sent. The status shows no obstacle.
    kBrief,       // The operator checks again in a second, and the Cluster is not degraded.
    kLong,        // The same, but the Cluster need not be reconciled more often than an idle one.
    kNeedsUser,   // The Cluster is degraded until the user acts.
  };
  static Obstacle Brief(std::string text) { return {Kind::kBrief, std::move(text)}; }
  static Obstacle Long(std::string text) { return {Kind::kLong, std::move(text)}; }
  static Obstacle NeedsUser(std::string text, std::optional<std::string_view> reason = std::nullopt) {
    return {Kind::kNeedsUser, std::move(text), reason};
  }

  Kind kind = Kind::kInProgress;
  std::string text;  // A lower-case clause. Advice follows after a semicolon.
  // The reason of the Degraded condition. An obstacle without one ranks last, with the reason kReasonBlocked.
  std::optional<std::string_view> reason;
};

// A step in the background may take long, and does not keep the Cluster from being Ready.
enum class Priority : uint8_t { kForeground, kBackground };

struct StepDescription {
  std::string action, object, reason;  // See api::PlanStep.
};

struct PlannedStep {
  StepDescription description;
  // A step without an action only reports an obstacle, and must have one.
  std::variant<std::monostate, ApplyObject, DeleteObject, RestartNode, KafkaAction> action;
  std::optional<Obstacle> obstacle;
  Priority priority = Priority::kForeground;
  // True if the step deletes a Pod after its planner has checked that the data of the node is not needed.
  bool discards_data = false;

  bool runnable() const { return !obstacle; }
  bool blocked() const { return obstacle && obstacle->kind != Obstacle::Kind::kInProgress; }
  bool needs_user() const { return obstacle && obstacle->kind == Obstacle::Kind::kNeedsUser; }
  bool background() const { return priority == Priority::kBackground; }
  bool long_wait() const {
    return (obstacle && obstacle->kind == Obstacle::Kind::kLong) || (background() && needs_user());
  }
  // Leaves a runnable step for a later pass.
  void Postpone() {
    if (!obstacle) obstacle = Obstacle{};
  }
  // Returns the entry for status.plan.
  api::PlanStep Published() const {
    return {description.action, description.object, description.reason, obstacle ? obstacle->text : ""};
  }

  // These return the action if it is of the given kind, and otherwise null. A restart is also a deletion.
  const ApplyObject* apply() const { return std::get_if<ApplyObject>(&action); }
  const RestartNode* restart() const { return std::get_if<RestartNode>(&action); }
  const DeleteObject* deletion() const;
  template <typename Request>
  const Request* request() const {
    return std::get_if<Request>(std::get_if<KafkaAction>(&action));
  }

  // Returns the Kubernetes object that the step changes, or null if it changes none.
  const ObjectKey* object() const;
};

using PlannedSteps = std::vector<PlannedStep>;

// Returns a step without an action, which only shows in status.plan.
inline PlannedStep BlockedStep(StepDescription description, Obstacle obstacle,
                               Priority priority = Priority::kForeground) {
  return {std::move(description), std::monostate(), std::move(obstacle), priority};
}

// Returns the steps of `first`, followed by those of `second`.
PlannedSteps Concatenate(PlannedSteps first, PlannedSteps second);

// Returns true if one of `steps` changes the object `key`.
bool ChangesObject(const PlannedSteps& steps, const ObjectKey& key);
// Returns true if the action of one of `steps` is a RestartNode, even if that step is not runnable.
bool HasRestart(const PlannedSteps& steps);

// These return a text such as "Pod/quickstart-broker-0" or "Cluster/quickstart" for api::PlanStep::object.
std::string ObjectText(const ObjectKey& key);
std::string ObjectText(const ClusterResource& cluster);

// Returns a step that deletes the existing object `meta`. `action` and `reason` describe the step.
PlannedStep DeleteStep(const k8s::Resource& resource, const k8s::ObjectMeta& meta, std::string action,
                       std::string reason);
PlannedStep DeleteStep(const PodState& pod, std::string action, std::string reason);
PlannedStep DeleteStep(const Claim& claim, std::string action, std::string reason);

// A restart that a node needs. The rolling restart decides when it happens (see rolling/roll_steps.h).
struct PendingRestart {
  RestartNode action;  // It has no permit yet.
  std::string reason;
  bool repairs_listener = false;  // True if a listener of the node may not work until the restart.
};

// Returns the runnable step for `restart`.
PlannedStep RestartStep(PendingRestart restart);

// Returns the request for a restart permit, with which the active controller confirms that `node` may stop
// (see dohle.restart.permit.until.ms). `now_ms` is the wall-clock time. The permit lasts for the termination
// grace period plus one minute, but for at most 14 minutes.
AlterConfigs RestartPermit(NodeId node, const api::ClusterSpec& spec, int64_t now_ms);

}  // namespace dohle::reconcile
