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

#include "operator/k8s/client.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"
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
  // The object to create instead if Kubernetes rejects `body`, or null. It gets kRejectionAnnotation.
  std::shared_ptr<const k8s::Json> alternative;
  // True for the Pod of a node that has run before. A quota may still count the previous Pod for a moment.
  bool has_predecessor = false;
  bool exact = false;  // See DesiredObject::exact.
};

// The reason why a planner wants to delete an object. It selects the safety rules that the deletion must
// meet, which are a row of the table in safety.cc.
enum class Intent : uint8_t {
  // These delete a Pod, and its node keeps its volumes. The first four count as restarts.
  kRestart,         // Restarts a node whose Pod is ready.
  kRestartUnready,  // Restarts a node whose Pod is not ready. It may still serve.
  kRestartAtOnce,   // Restarts the only broker, or a node that is down if the user requests it.
  kStopController,  // Stops a dedicated controller at the user's request.
  kRestartHung,
  kForceDelete,
  // These stop a node that will lose its volumes. kReleaseVolumes deletes its claims afterwards.
  kStopDrained,  // Stops a broker that has been drained for new volumes.
  kStopGivenUp,  // Stops a broker that is down, because the user has given up its volumes.
  kStopRemoved,  // Stops a node that has neither replicas nor a vote any more.
  kReleaseVolumes,
  // These delete claims and their Pod in one pass, because the evidence of a failure disappears with the Pod.
  kWipeDirectory,  // Replaces a failed volume that does not hold the metadata log.
  kWipe,           // Replaces all volumes after the failure of the first one or of their Node.
  // Gives up the intact volume of a claim that a user has deleted.
  kDiscard,
  // These do not depend on the state of Kafka.
  kDeleteClaim,  // The claim is unbound, or its Cluster has been deleted, or it is already being deleted.
  // Stops a node at the user's request, replaces a Pod that cannot work, or deletes an object without data.
  kDelete,
};

// A planner's request to delete an object. It has no effect until GrantWishes() in safety.h has checked it
// against the safety rules and has turned it into a Deletion.
struct Wish {
  Intent intent = Intent::kRestart;
  NodeId node = kNoNode;  // The node of the Pod or claim, if it has one.
  ObjectKey key;
  std::string uid;  // The UID that the object must have.
  // The Pod that will replace the deleted one, or null. The step only validates it in a dry run, and a later
  // pass creates it. The old Pod stays if Kubernetes rejects the new one.
  std::shared_ptr<const k8s::Json> replacement;
  // True if a Pod with this change was refused although it had passed the dry run. The executor then tests
  // `replacement` by really creating a copy of it.
  bool distrusts_dry_run = false;
  bool given_up = false;  // See JudgeScope::given_up.
};

struct PlannedStep;
struct SafetyInput;

// The only action that deletes an object. Only GrantWishes() in safety.h can construct it.
class Deletion {
 public:
  const Wish& wish() const { return wish_; }
  const k8s::DeleteOptions& options() const { return options_; }
  // The request for a restart permit. It is sent after the dry run, and the Pod is not deleted if it fails.
  const std::optional<AlterConfigs>& permit() const { return permit_; }

 private:
  friend void GrantWishes(const SafetyInput& input, std::vector<PlannedStep>* steps);
  explicit Deletion(Wish wish) : wish_(std::move(wish)) { options_.uid = wish_.uid; }

  Wish wish_;
  k8s::DeleteOptions options_;
  std::optional<AlterConfigs> permit_;
};

// The reason why a step is not taken in this pass.
struct Obstacle {
  enum class Kind : uint8_t {
    kInProgress,  // The step, or a write that it depends on, has been sent. The status shows no obstacle.
    kBrief,  // The operator checks again in a second. The Cluster is degraded if it lasts (see stall_tracker.h).
    kLong,       // The wait is intended, and the Cluster need not be reconciled more often than an idle one.
    kNeedsUser,  // The Cluster is degraded until the user acts.
  };
  static Obstacle Brief(std::string text) { return {Kind::kBrief, std::move(text)}; }
  static Obstacle Intended(std::string text) { return {Kind::kBrief, std::move(text), std::nullopt, true}; }
  static Obstacle Long(std::string text) { return {Kind::kLong, std::move(text)}; }
  static Obstacle NeedsUser(std::string text, std::optional<std::string_view> reason = std::nullopt) {
    return {Kind::kNeedsUser, std::move(text), reason};
  }

  Kind kind = Kind::kInProgress;
  std::string text;  // A lower-case clause. Advice follows after a semicolon.
  // The reason of the Degraded condition. An obstacle without one ranks last, with the reason kReasonStepBlocked.
  std::optional<std::string_view> reason;
  // True if a wait of the kind kBrief may last for more than a minute without being reported as a stall. Such
  // a wait in a foreground step also suspends the detection of other stalls, so the planner must end it with
  // a timer of its own.
  bool intended = false;
};

// A step in the background may take long, and does not keep the Cluster from being Ready.
enum class Priority : uint8_t { kForeground, kBackground };

struct StepDescription {
  std::string action, object, reason;  // See api::PlanStep.
};

struct PlannedStep {
  StepDescription description;
  // A step without an action only reports an obstacle, and must have one.
  std::variant<std::monostate, ApplyObject, Wish, Deletion, KafkaAction> action;
  std::optional<Obstacle> obstacle;
  Priority priority = Priority::kForeground;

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

  // These return the action if it is of the given kind, and otherwise null. wish() also returns the Wish
  // inside a Deletion.
  const ApplyObject* apply() const { return std::get_if<ApplyObject>(&action); }
  const Deletion* deletion() const { return std::get_if<Deletion>(&action); }
  const Wish* wish() const {
    return deletion() != nullptr ? &deletion()->wish() : std::get_if<Wish>(&action);
  }
  const Wish* restart() const {
    return wish() != nullptr && wish()->intent <= Intent::kStopController ? wish() : nullptr;
  }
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
// Returns true if one of `steps` is a restart, even if that step is not runnable.
bool HasRestart(const PlannedSteps& steps);

// These return a text such as "Pod/quickstart-broker-0" or "Cluster/quickstart" for api::PlanStep::object.
std::string ObjectText(const ObjectKey& key);
std::string ObjectText(const ClusterResource& cluster);

// These return a step with the wish to delete an existing object. `action` and `reason` describe the step.
PlannedStep DeleteStep(Intent intent, const PodState& pod, std::string action, std::string reason);
PlannedStep DeleteStep(Intent intent, const Claim& claim, std::string action, std::string reason);
PlannedStep PruneStep(const k8s::Resource& resource, const k8s::ObjectMeta& meta, std::string reason);

// A restart that a node needs. The rolling restart decides when it happens (see rolling/roll_steps.h).
struct PendingRestart {
  Wish wish;
  std::string reason;
  bool repairs_listener = false;  // True if a listener of the node may not work until the restart.
};

PlannedStep RestartStep(PendingRestart restart);

}  // namespace dohle::reconcile
