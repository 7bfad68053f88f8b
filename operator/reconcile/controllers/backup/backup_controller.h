// The controller for Clusters with spec.objectStorage.backup. The brokers make the backup themselves. This
// controller only stores copies of the Kubernetes resources in their metadata (attachment_keeper.h), and
// computes status.backup and the condition BackupReady.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "lib/backup/messages.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/controllers/backup/attachment_keeper.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

// Returns the condition BackupReady. `attached` is the result of AttachmentKeeper::Sync(). `now_ms` is the
// current time on the clock of the Kafka controller that wrote the last complete restore point. Pure.
api::Condition BackupCondition(const StatusOr<backup::BackupStatus>& observed, const Status& attached,
                               int64_t now_ms);

// The class is not thread-safe. It must be used on one executor.
class BackupController : public ResourceController {
 public:
  // The referenced objects must outlive the controller, and the informers must not be running yet.
  struct Dependencies {
    KafkaClients& clients;
    KafkaControl& kafka;
    runtime::Informer<TopicResource>& topics;
    runtime::Informer<UserResource>& users;
    ClusterLookup locate;
    std::function<void(const k8s::ObjectName& cluster)> on_condition_changed;
  };
  BackupController(ControllerContext context, Dependencies dependencies);

  void Watch(env::StopSignal&) override {}
  bool synced() const override { return true; }
  void StartReconciling() override;
  env::Task<void> Stop() override { return controller_.Stop(); }
  void ClusterChanged(const k8s::ObjectName& cluster) override;
  void Collect(runtime::MetricSink&) const override {}

  // Sets status.backup and the condition in the next status of `cluster`.
  void Report(const ClusterResource& cluster, api::ClusterStatus& status) const;

 private:
  struct State {
    std::string uid;
    AttachmentKeeper keeper;
    api::Condition condition;  // Its type is empty until the first pass has ended.
    std::optional<api::BackupStatus> status;
    // The number of consecutive passes in which a request for the attachments timed out.
    int delayed_syncs = 0;
    // The time of the last complete restore point, on the clock of the Kafka controller.
    int64_t point_ms = 0;
    env::MonotonicTime point_seen;  // The time at which the operator first saw that point.
  };

  // Returns how long ago the operator first saw the restore point with the timestamp `point_ms`.
  int64_t PointAgeMs(const ClusterResource& cluster, int64_t point_ms, State* state) const;

  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  env::Task<Status> Attach(const LocatedCluster* located, State* state);

  const ControllerContext context_;
  const Dependencies dependencies_;
  runtime::Controller controller_;
  std::map<k8s::ObjectName, std::shared_ptr<State>> states_;
  bool reconciling_ = false;
};

}  // namespace dohle::reconcile
