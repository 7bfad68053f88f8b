// Stores marks in the Kafka metadata of each Cluster, and updates them when the resources change. A mark
// tells clients which resource manages a topic, a user or the cluster (see manager_marks.h). Brokers do not
// enforce the marks, so a failed update is retried but appears in no status.
//
// The class is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/marks/manager_marks.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

// The class is not thread-safe. It must be used on one executor.
class MarkController : public ResourceController {
 public:
  // The referenced objects must outlive the controller, and the informers must not be running yet.
  struct Dependencies {
    KafkaClients& clients;
    runtime::Informer<TopicResource>& topics;
    runtime::Informer<UserResource>& users;
    ClusterLookup locate;
    std::function<LiveObjects(const k8s::ObjectName& cluster)> live;
    bool local_mode = false;
  };
  MarkController(ControllerContext context, Dependencies dependencies);

  void Watch(env::StopSignal&) override {}
  bool synced() const override { return true; }
  void StartReconciling() override;
  env::Task<void> Stop() override { return controller_.Stop(); }
  void ClusterChanged(const k8s::ObjectName& cluster) override;
  void Collect(runtime::MetricSink&) const override {}

 private:
  struct State {
    std::string cluster_id;
    kafka::Attachments stored;
    env::MonotonicTime reread_at;                       // `stored` is trusted until this time.
    std::map<std::string, std::string> topic_ids = {};  // See MarkInput.
  };

  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  env::Task<Status> Sync(const LocatedCluster* located, State* state);
  MarkInput InputOf(const ClusterResource& cluster, const State& state) const;

  const ControllerContext context_;
  const Dependencies dependencies_;
  runtime::Controller controller_;
  std::map<k8s::ObjectName, std::shared_ptr<State>> states_;
  bool reconciling_ = false;
};

}  // namespace dohle::reconcile
