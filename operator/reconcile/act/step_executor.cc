#include "operator/reconcile/act/step_executor.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/base/status.h"
#include "lib/env/sleep.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/act/replacement_check.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/decide/adoption/adoption.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

bool NeedsQuorum(const PlannedStep& step) {
  return std::holds_alternative<KafkaAction>(step.action) ||
         (step.deletion() != nullptr && step.deletion()->permit());
}

bool IsRefusedPermit(const PlannedStep& step, const Status& result) {
  return step.deletion() != nullptr && step.deletion()->permit() &&
         kafka::client::KafkaError(result) == kafka::ErrorCode::kPolicyViolation;
}

// The quota controller releases the share of a deleted Pod asynchronously, normally within a second.
constexpr int kQuotaRetries = 12;
constexpr absl::Duration kQuotaRetryDelay = absl::Milliseconds(250);

// Returns true if `wish` deletes a Pod that the operator will create again, as in a restart.
bool ExpectsNewPod(const Wish& wish) {
  return wish.intent <= Intent::kRestartAtOnce || wish.intent == Intent::kStopDrained;
}

bool CreatesPod(const PlannedStep& step) {
  return step.apply() != nullptr && step.apply()->creates && step.apply()->key.resource == k8s::kPods;
}

// Returns true if the remaining steps of the plan should still run after `step` has failed with `failure`.
// One rejected object must not block everything else. For example, a node port that is already taken must not
// keep brokers from starting.
//
// The result is true for a rejected Pod, claim or Service, for a restart whose new Pod would be rejected, and
// for an invalid Kafka configuration. It is also true for any failure to change a PersistentVolume, a
// PodDisruptionBudget, a NetworkPolicy or a route.
bool CanContinueAfter(const PlannedStep& step, const Status& failure) {
  const bool refused = IsRejection(failure) || absl::IsFailedPrecondition(failure);
  if (step.wish() != nullptr && ExpectsNewPod(*step.wish())) return IsRejection(failure);
  if (step.request<AlterConfigs>() != nullptr)
    return kafka::client::KafkaError(failure) == kafka::ErrorCode::kInvalidConfig;
  if (step.apply() == nullptr) return false;
  const k8s::Resource& resource = step.apply()->key.resource;
  if (resource == k8s::kPods || resource == k8s::kPersistentVolumeClaims) return IsRejection(failure);
  if (resource == k8s::kPersistentVolumes) return true;
  if (resource.group == k8s::kTcpRoutes.group || resource == k8s::kNetworkPolicies) return true;
  return resource == k8s::kPodDisruptionBudgets || (refused && resource == k8s::kServices);
}

}  // namespace

env::Task<Status> StepExecutor::Execute(std::shared_ptr<const ClusterResource> cluster,
                                        KafkaAddress bootstrap, KafkaObserver* observer,
                                        RewriteTracker* rewrites, PlannedSteps* steps) {
  Pass pass{*cluster, std::move(bootstrap), *rewrites, std::nullopt};
  Status refused;
  for (;;) {
    const auto next = std::ranges::find_if(*steps, &PlannedStep::runnable);
    if (next == steps->end()) co_return refused;
    // An earlier step may have deleted the Pod of a voter, and left the quorum without a majority. Requests
    // to Kafka would then hang, so they and the deletions wait for a later pass. The planner cannot decide
    // this, because it does not know which steps will succeed.
    if (NeedsQuorum(*next) && observer->IsQuorumStopping(*cluster)) {
      for (PlannedStep& step : *steps) {
        if (step.apply() == nullptr) step.Postpone();
      }
      DOHLE_CHECK(!next->runnable());
      continue;
    }
    const Status result = co_await ExecuteStep(pass, *next);
    // A step that has failed may still have had an effect.
    if (next->apply() == nullptr) observer->OnStep();
    if (result.ok()) {
      dependencies_.reporter.StepDone(*cluster, *next);
      steps->erase(next);
      continue;
    }
    dependencies_.reporter.StepFailed(*cluster, *next, result);
    if (!IsRefusedPermit(*next, result)) {
      Status failure = MakeStatus(result.code(), CauseOf(result), "The step {} on {} failed: {}",
                                  next->description.action, next->description.object, Message(result));
      if (!CanContinueAfter(*next, result)) {
        if (CauseOf(result) != ErrorCause::kQuotaExceeded) co_return failure;
        // A ResourceQuota has rejected the object. The later steps wait, because they may depend on that
        // object. Only the creation of Pods continues, so that a quota for another kind of object does not
        // keep a node down.
        for (PlannedStep& step : *steps) {
          if (!CreatesPod(step)) step.Postpone();
        }
      }
      if (refused.ok()) refused = std::move(failure);
    }
    next->Postpone();
  }
}

env::Task<Status> StepExecutor::ExecuteStep(Pass& pass, const PlannedStep& step) {
  if (const auto* request = std::get_if<KafkaAction>(&step.action))
    co_return co_await Send(pass.bootstrap, *request);
  if (const ApplyObject* apply = step.apply()) co_return co_await ApplyOrAlternative(pass, *apply);
  DOHLE_CHECK(step.deletion() != nullptr);
  co_return co_await Delete(pass, *step.deletion());
}

env::Task<Status> StepExecutor::ApplyOrAlternative(Pass& pass, const ApplyObject& apply) {
  Status applied = co_await Apply(pass, apply);
  while (apply.has_predecessor && CauseOf(applied) == ErrorCause::kQuotaExceeded &&
         pass.quota_retries++ < kQuotaRetries) {
    co_await env::Sleep(kQuotaRetryDelay);
    applied = co_await Apply(pass, apply);
  }
  const bool refused = IsRejection(applied) || absl::IsFailedPrecondition(applied) ||
                       CauseOf(applied) == ErrorCause::kRequestBlocked;
  if (apply.alternative == nullptr || !refused) co_return applied;
  auto body = std::make_shared<k8s::Json>(*apply.alternative);
  (*body)["metadata"]["annotations"][std::string(kRejectionAnnotation)] = StatusText(Message(applied));
  const ApplyObject alternative{.key = apply.key, .body = std::move(body), .creates = true};
  co_return co_await Apply(pass, alternative);
}

env::Task<Status> StepExecutor::Apply(Pass& pass, const ApplyObject& apply) {
  if (apply.creates) {
    const Status free = co_await CheckNameIsFree(pass.cluster, apply);
    if (absl::IsAlreadyExists(free)) co_return OkStatus();
    DOHLE_CO_RETURN_IF_ERROR(free);
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckPodSecrets(&dependencies_.client, apply.body.get()));
    if (apply.exact)
      DOHLE_CO_RETURN_IF_ERROR(co_await CheckClaimIsNotRewritten(&dependencies_.client, apply.body.get()));
  }
  k8s::Client& client = dependencies_.client;
  env::Task<StatusOr<k8s::Json>> request =
      apply.patches
          ? client.MergePatch(apply.key.resource, apply.key.name, *apply.body, k8s::Subresource::kNone)
          : client.Apply(apply.key.resource, *apply.body, {std::string(k8s::kFieldManager)});
  const StatusOr<k8s::Json> applied = co_await std::move(request);
  // An entry in Expectations waits for the write to appear in an informer's cache. No informer watches
  // PersistentVolumes, so their writes are not recorded.
  if (apply.key.resource == k8s::kPersistentVolumes) co_return applied.status();
  if (!applied.ok()) co_return ExplainRejection(apply, applied.status());
  pass.rewrites.OnApplied(apply, *applied);
  // Expectations does not track the versions of an object that is being deleted.
  if (k8s::Find(*applied, "metadata.deletionTimestamp") != nullptr) co_return OkStatus();
  dependencies_.expected.Expect(apply.key.resource, apply.key.name,
                                k8s::FindString(*applied, "metadata.resourceVersion"));
  co_return OkStatus();
}

// Checks that a new object's name is not taken. The informers only see objects with the operator's label, so
// an apply could otherwise take over a foreign object.
env::Task<Status> StepExecutor::CheckNameIsFree(const ClusterResource& cluster, const ApplyObject& apply) {
  const ObjectKey& key = apply.key;
  const StatusOr<k8s::Json> existing = co_await dependencies_.client.Get(key.resource, key.name);
  if (absl::IsNotFound(existing.status())) co_return OkStatus();
  DOHLE_CO_RETURN_IF_ERROR(existing.status());
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(*existing);
  DOHLE_CO_RETURN_IF_ERROR(meta.status());
  if (IsPreparedClaim(key.resource, *meta)) {
    // The next pass compares the claim's size and class with the spec.
    DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta desired, k8s::ReadMeta(*apply.body));
    const Status adopted = co_await AdoptClaim(&dependencies_.client, &cluster, &*meta, NodeOf(desired));
    co_return adopted.ok() ? absl::AlreadyExistsError("the claim already exists") : adopted;
  }
  if (BelongsToCluster(*meta, cluster.meta)) {
    // The object exists, but the cache does not show it yet. Applying it as a new object would overwrite the
    // spec of a Pod or the annotations of a claim, so the write is skipped. The next pass detects any
    // difference.
    const bool watched_claim =
        key.resource == k8s::kPersistentVolumeClaims && !meta->Label(resources::kManagedByLabel).empty();
    if (key.resource == k8s::kPods || watched_claim)
      co_return MakeStatus(StatusCode::kAlreadyExists, "the object already exists");
    co_return OkStatus();
  }
  co_return FailedPreconditionError(
      "a {} with this name already exists and does not belong to this Cluster; delete or rename it",
      key.resource.kind);
}

env::Task<Status> StepExecutor::Delete(Pass& pass, const Deletion& deletion) {
  const Wish& wish = deletion.wish();
  // Validate the new Pod before requesting the permit, because a permit blocks the restart of other nodes.
  if (ExpectsNewPod(wish))
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckRestart(&dependencies_.client, &wish, &pass.quota_room));
  if (deletion.permit()) {
    const KafkaAction permit = *deletion.permit();
    DOHLE_CO_RETURN_IF_ERROR(co_await Send(pass.bootstrap, permit));
  }
  k8s::DeleteOptions options = deletion.options();
  Status deleted;
  // The operator's finalizer is removed before the claim is deleted. A later pass would otherwise see a
  // deleted claim with the finalizer, and treat it as a claim that a user has deleted by accident.
  if (wish.key.resource == k8s::kPersistentVolumeClaims)
    deleted = co_await ReleaseClaim(&dependencies_.client, wish.key.name, &options);
  if (deleted.ok()) deleted = co_await dependencies_.client.Delete(wish.key.resource, wish.key.name, options);
  // The object has changed or has been replaced, so the next pass decides again.
  if (absl::IsAborted(deleted)) co_return OkStatus();
  if (!deleted.ok() && !absl::IsNotFound(deleted)) co_return deleted;
  dependencies_.expected.Expect(wish.key.resource, wish.key.name, Expectations::kGone);
  co_return OkStatus();
}

env::Task<Status> StepExecutor::Send(KafkaAddress bootstrap, KafkaAction request) {
  // A process that was suspended may have lost its leadership, and its plan would be outdated.
  if (dependencies_.is_leader && !dependencies_.is_leader())
    co_return MakeStatus(StatusCode::kCancelled, "this operator is no longer the leader");
  co_return co_await dependencies_.kafka.Execute(std::move(bootstrap), std::move(request));
}

}  // namespace dohle::reconcile
