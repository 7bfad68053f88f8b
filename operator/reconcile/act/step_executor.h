// Executes the steps of a plan against Kubernetes and Kafka.
//
// StepExecutor is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/plan/quota.h"
#include "operator/reconcile/decide/plan/rewrites.h"
#include "operator/reconcile/observe/cluster/expectations.h"
#include "operator/reconcile/observe/cluster/kafka_observer.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/report/status_reporter.h"

namespace dohle::reconcile {

class StepExecutor {
 public:
  // The referenced objects must outlive the executor.
  struct Dependencies {
    k8s::Client& client;
    KafkaControl& kafka;
    Expectations& expected;    // The executor records each write to Kubernetes in it.
    StatusReporter& reporter;  // The executor reports the result of each step to it.
    // Returns true if this operator is the elected leader. If it is not set, acting is always allowed.
    std::function<bool()> is_leader;
  };
  explicit StepExecutor(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Executes the runnable `steps` in order, and removes those that succeed. Kafka requests go to the broker
  // at `bootstrap`. A failure normally stops the execution and is returned. In these cases, the step stays in
  // `steps` as a waiting step, and the execution continues:
  // - The active controller refuses to permit a restart. That is not an error.
  // - CanContinueAfter() tolerates the failure. The first such failure is returned, unless another failure
  //   stops the execution.
  // - A ResourceQuota rejects an object, and CanContinueAfter() does not tolerate that. The failure is
  //   returned in the same way, but only the steps that create Pods still run.
  // - The step needs the metadata quorum, and a majority of voters is no longer running because Pods are
  //   being deleted. All later Kafka requests and deletions wait too, because they may depend on this step.
  //
  // The method notifies `observer` of each step that can change the topology, and passes the result of each
  // write to `rewrites`. Both objects and `steps` must outlive the task.
  env::Task<Status> Execute(std::shared_ptr<const ClusterResource> cluster, KafkaAddress bootstrap,
                            KafkaObserver* observer, RewriteTracker* rewrites, PlannedSteps* steps);

 private:
  // The state of one call of Execute().
  struct Pass {
    const ClusterResource& cluster;
    KafkaAddress bootstrap;
    RewriteTracker& rewrites;
    std::optional<QuotaRoom> quota_room;
    int quota_retries = 0;
  };

  // The arguments of these methods must outlive their tasks.
  env::Task<Status> ExecuteStep(Pass& pass, const PlannedStep& step);
  env::Task<Status> ApplyOrAlternative(Pass& pass, const ApplyObject& apply);
  env::Task<Status> Apply(Pass& pass, const ApplyObject& apply);
  // Returns OK if the object may be applied, and kFailedPrecondition if a foreign object has its name.
  // Returns kAlreadyExists for a Pod or a claim of this Cluster, which must not be applied again.
  env::Task<Status> CheckNameIsFree(const ClusterResource& cluster, const ApplyObject& apply);
  // Deletes an object. If the object is a Pod that will be recreated, the method first checks that Kubernetes
  // would accept the new Pod. If `deletion` needs a restart permit, the method then requests that permit from
  // the active controller.
  env::Task<Status> Delete(Pass& pass, const Deletion& deletion);
  env::Task<Status> Send(KafkaAddress bootstrap, KafkaAction request);

  const Dependencies dependencies_;
};

}  // namespace dohle::reconcile
