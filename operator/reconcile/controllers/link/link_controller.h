// The controller for Clusters that have spec.link, or that had it and still have mirror topics. It requests
// and cancels promotions, and reports the state of the link (see link_plan.h). The brokers copy the records
// themselves, so the operator never connects to the source cluster.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/link/link_plan.h"

namespace dohle::reconcile {

// The class is not thread-safe. It must be used on one executor.
class LinkController : public ResourceController {
 public:
  struct Dependencies {
    KafkaClients& clients;  // It must outlive the controller.
    ClusterLookup locate;
    std::function<void(const k8s::ObjectName& cluster)> on_report_changed;
  };
  LinkController(ControllerContext context, Dependencies dependencies);

  void Watch(env::StopSignal&) override {}
  bool synced() const override { return true; }
  void StartReconciling() override;
  env::Task<void> Stop() override { return controller_.Stop(); }
  void ClusterChanged(const k8s::ObjectName& cluster) override;
  void Collect(runtime::MetricSink&) const override {}

  // Sets status.link and the condition in the next status of `cluster`.
  void Report(const ClusterResource& cluster, api::ClusterStatus& status) const;

 private:
  struct Published {
    std::string uid;
    int64_t generation = 0;
    LinkReport report;
    env::MonotonicTime time;
  };

  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  // Requests or cancels the promotions that the spec calls for, and returns the resulting state of the link.
  env::Task<StatusOr<link::LinkStatus>> Sync(const LocatedCluster* located);
  void Publish(const ClusterResource& cluster, LinkReport report);

  const ControllerContext context_;
  const Dependencies dependencies_;
  runtime::Controller controller_;
  std::map<k8s::ObjectName, Published> published_;
  bool reconciling_ = false;
};

}  // namespace dohle::reconcile
