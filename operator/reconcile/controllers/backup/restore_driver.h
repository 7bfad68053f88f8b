// Carries out spec.restore of a Cluster, in three stages:
//
// 1. While the Cluster has no claims, a temporary Pod selects the restore point and serves the copies of the
//    Kubernetes resources that the backup contains. The operator recreates those resources
//    (restored_objects.h), records the point in the status, and deletes the Pod. No broker exists yet, so the
//    controllers of Topics and Users cannot interfere.
// 2. The operator creates the claims with the restore point in an annotation, and the nodes restore that
//    point.
// 3. When the active controller reports that the restore is complete, the annotation changes to "complete".
//
// If claims exist without that annotation, spec.restore has no effect. The status and the claims hold all state,
// so another operator can continue at any time.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "lib/backup/messages.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/reconcile/report/restore_report.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// If the Cluster was created by a restore, adds kRestorePointAnnotation to the claims of `members`. The value
// is the restore point while the restore is in progress, and "complete" afterwards. The function is pure.
void MarkRestoredClaims(const ClusterResource& cluster, std::span<const resources::Member> members,
                        const RestoreReport& report, NodeDecisions* decisions);

// Updates `report`, whose restore is in progress, from the state that the active controller reports. Pure.
void ApplyRestoreProgress(const backup::BackupStatus& observed, RestoreReport* report);

// Asks the nodes for the progress of the restore. `address` is empty if no broker responds. Returns nullopt if no node
// responds. The arguments must outlive the task.
env::Task<std::optional<backup::BackupStatus>> FetchRestoreProgress(const ControllerContext* context,
                                                                    const ClusterResource* cluster,
                                                                    std::vector<PodState> pods,
                                                                    KafkaControl* kafka,
                                                                    KafkaAddress address);

// Use one object for each Cluster. It is not thread-safe, and its tasks must not overlap.
class RestoreDriver {
 public:
  // Continues from the status of `cluster`. The other arguments must outlive this object.
  RestoreDriver(const ControllerContext& context, const resources::Options& options,
                const ClusterResource& cluster);

  // Call this method before all other work of a pass. While the restore point is being selected, it plans the
  // steps for the temporary Pod. While the nodes restore that point, it sets `cluster->restore_point`. The
  // arguments must outlive the task.
  env::Task<void> Prepare(ClusterResource* cluster, const LiveObjects* live);
  // Records the result of FetchRestoreProgress() while the nodes restore the backup.
  void OnProgress(const ClusterResource& cluster, const backup::BackupStatus& observed);

  const RestoreReport& report() const { return report_; }

 private:
  env::Task<void> RunPlanPod(const ClusterResource* cluster, const LiveObjects* live);
  // Handles the `response` of the temporary Pod. Recreates the Kubernetes resources that it lists, and
  // records its restore point. If the Pod is waiting for the user's approval, only reports that.
  env::Task<Status> AcceptPlan(const ClusterResource* cluster, std::string response);

  const ControllerContext& context_;
  const resources::Options& options_;
  const k8s::ObjectName name_;
  RestoreReport report_;
  int64_t generation_ = 0;  // The generation of the Cluster that `report_` describes.
};

}  // namespace dohle::reconcile
