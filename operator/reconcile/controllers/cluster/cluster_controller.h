// The controller for Cluster resources. It combines the informers for Clusters and their owned objects, a
// work queue and the ClusterReconciler. A change of any owned object enqueues its Cluster.
//
// ClusterController is not thread-safe. It must be used on one executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/cluster/cluster_reconciler.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/reconcile/observe/state/timed_object.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

class ClusterController : public ResourceController {
 public:
  ClusterController(ControllerContext context, const ClusterDependencies& dependencies);

  void Watch(env::StopSignal& stop) override;
  bool synced() const override;
  void StartReconciling() override;
  env::Task<void> Stop() override;
  void Collect(runtime::MetricSink& sink) const override;

  // Enqueues a Cluster even though it has not changed.
  void Wake(const k8s::ObjectName& cluster) { controller_.queue().Add(cluster); }

  // Returns the IP addresses of the Cluster's ready brokers.
  std::vector<std::string> BrokerHosts(const k8s::ObjectName& cluster) const;
  // Implements ClusterLookup.
  LocatedCluster Locate(const k8s::ObjectName& cluster) const;
  // Returns the objects that carry the Cluster's label, as the informers last saw them. Their times are on
  // the operator's clock (see timed_object.h).
  LiveObjects LiveOf(const k8s::ObjectName& cluster) const;
  runtime::Informer<ClusterResource>& clusters() { return clusters_; }
  CredentialStore& credentials() { return credentials_; }
  ClusterReconciler& reconciler() { return reconciler_; }
  const ClusterReconciler& reconciler() const { return reconciler_; }

 private:
  using OwnedInformer = runtime::Informer<TimedObject>;
  struct Kind {
    k8s::Resource resource;
    std::unique_ptr<OwnedInformer> informer;
  };
  // Returns the decoder for a new informer. The decoder finds its informer by the index in `kinds_`, so the
  // caller must append that informer to `kinds_` next.
  OwnedInformer::Decode DecoderOfNextKind(StatusOr<OwnedObject> (*read)(const k8s::Json&));
  // Runs one reconcile pass. After a failure, the next pass starts within kClusterResync, however long the
  // queue's back-off has become. The status could otherwise not report a lasting failure in time.
  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName name);
  void AddKind(const k8s::Resource& resource);
  void WatchNetworkPolicies();
  // No Kubernetes object changes when a broker is fenced or unfenced, so no informer reports that. This task
  // polls the brokers instead, and a Cluster is enqueued when its set of serving brokers changes.
  env::Task<void> WatchBrokers(env::StopSignal* stop);
  std::vector<PodState> ReadyBrokers(const k8s::ObjectName& cluster) const;

  const ControllerContext context_;
  const resources::Addressing addressing_;
  const SampleSource samples_;  // It may be empty.
  runtime::Informer<ClusterResource> clusters_;
  std::vector<Kind> kinds_;
  CredentialStore credentials_;
  ClusterReconciler reconciler_;
  runtime::Controller controller_;
  bool reconciling_ = false;
};

}  // namespace dohle::reconcile
