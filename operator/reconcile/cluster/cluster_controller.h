// The controller for Cluster resources. It combines the informers for Clusters and their owned objects, a
// work queue and the ClusterReconciler. A change of any owned object enqueues its Cluster.
//
// ClusterController is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/balancing/copy_permits.h"
#include "operator/reconcile/cluster/broker_versions.h"
#include "operator/reconcile/cluster/cluster_reconciler.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/kafka/kafka_control.h"
#include "operator/reconcile/scraping/cluster_sample.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

class ClusterController {
 public:
  struct Dependencies {
    k8s::Client& client;
    KafkaControl& kafka;
    EventSink& events;
    env::Executor& executor;
    env::Random& random;
    resources::Options options;
    std::string ns;  // The namespace to watch, or "" for all namespaces.
    runtime::ReconcileObserver observer;
    VersionFetcher fetch_version = nullptr;  // If it is not set, the brokers' versions stay unknown.
    SampleSource samples = nullptr;          // If it is not set, all partitions count as idle.
    // Lets the Topic reconciler copy replicas once the replication throttle covers them. It may be null if
    // the copies of Topics need no permits.
    CopyPermits* copies = nullptr;
    // Returns true if this operator is the elected leader. If it is not set, acting is always allowed.
    std::function<bool()> is_leader = nullptr;
    CertificatesFetcher fetch_certificates = nullptr;  // If it is not set, all nodes count as up to date.
    QuorumReportFetcher fetch_reports = nullptr;       // If it is not set, no recovery is proposed.
  };
  // The objects that `dependencies` refers to must outlive the controller.
  explicit ClusterController(Dependencies dependencies);

  // Starts the informers, which run until `stop` is signalled. Nothing is reconciled before
  // StartReconciling() is called.
  void Watch(env::StopSignal& stop);
  // Starts to reconcile and enqueues every Cluster. Call it each time that this operator becomes the leader.
  // Wait until synced() returns true, because a pass would treat the objects that are not cached yet as
  // missing.
  void StartReconciling();
  // Stops accepting work and completes when all reconcile passes have ended. Call it after signalling the
  // StopSignal that was passed to Watch().
  env::Task<void> Stop();

  // Returns true once all informers have completed their initial list.
  bool synced() const;
  // Enqueues a Cluster even though it has not changed.
  void Wake(const k8s::ObjectName& cluster) { controller_.queue().Add(cluster); }

  // Returns the IP addresses of the Cluster's ready brokers.
  std::vector<std::string> BrokerHosts(const k8s::ObjectName& cluster) const;
  // Returns the address and the credentials with which the operator connects to a ready broker. Returns nullopt
  // if none is ready, or if the operator has no certificate yet. Certificates are renewed, so do not keep it.
  std::optional<KafkaAddress> BrokerAddress(const k8s::ObjectName& cluster) const;
  // Returns the objects that carry the Cluster's label, as the informers last saw them.
  LiveObjects LiveOf(const k8s::ObjectName& cluster) const;
  runtime::Informer<ClusterResource>& clusters() { return clusters_; }
  CredentialStore& credentials() { return credentials_; }
  ClusterReconciler& reconciler() { return reconciler_; }
  const ClusterReconciler& reconciler() const { return reconciler_; }
  const runtime::WorkQueue& queue() { return controller_.queue(); }

 private:
  using OwnedInformer = runtime::Informer<OwnedObject>;
  struct Kind {
    k8s::Resource resource;
    std::unique_ptr<OwnedInformer> informer;
  };
  void AddKind(const Dependencies& dependencies, const k8s::Resource& resource);
  void WatchNetworkPolicies(const Dependencies& dependencies);
  std::vector<PodState> ReadyBrokers(const k8s::ObjectName& cluster) const;

  env::Executor& executor_;
  const resources::Addressing addressing_;
  runtime::Informer<ClusterResource> clusters_;
  std::vector<Kind> kinds_;
  CredentialStore credentials_;
  ClusterReconciler reconciler_;
  runtime::Controller controller_;
  bool reconciling_ = false;
};

}  // namespace dohle::reconcile
