// The controller for User resources. It has one informer for all Users, and one UserReconciler for each Cluster.
//
// UserController is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "lib/env/stop_signal.h"
#include "operator/reconcile/user/user_reconciler.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/informer.h"
#include "operator/runtime/metrics.h"

namespace dohle::reconcile {

class UserController {
 public:
  struct Dependencies {
    env::Env& env;
    env::Executor& executor;
    k8s::Client& client;
    KafkaClients& kafka;
    EventSink& events;
    std::string ns;                   // The namespace to watch, or "" for all namespaces.
    std::function<bool()> is_leader;  // Returns true if this operator is the elected leader.
    std::function<UserCluster(const k8s::ObjectName& cluster)> locate;  // Returns the state of a Cluster.
    runtime::ReconcileObserver observer;
  };
  // The objects that `dependencies` refers to must outlive the controller.
  explicit UserController(Dependencies dependencies);

  // Starts the informer, which runs until `stop` is signalled.
  void Watch(env::StopSignal& stop);
  // Starts to reconcile. Call it each time that this operator becomes the leader, and then call
  // ClusterChanged() for every Cluster, because a Cluster's last User may have been deleted in the meantime.
  void StartReconciling();
  // Stops accepting work and completes when the passes in progress have ended.
  env::Task<void> Stop();

  // Notifies the controller that a Cluster or its credentials have changed.
  void ClusterChanged(const k8s::ObjectName& cluster);

  // Returns the number of Users whose certificates have not been checked against the credentials with
  // `revision`, or nothing until all Users have been listed. It implements CredentialStore::OutdatedUsers.
  std::optional<int64_t> CountOutdated(const k8s::ObjectName& cluster, const std::string& revision) const;
  // Writes the metrics about Users.
  void Collect(runtime::MetricSink& sink) const;

 private:
  bool CanAct() const { return !stopped_ && dependencies_.is_leader(); }
  std::shared_ptr<UserReconciler> ReconcilerOf(const k8s::ObjectName& cluster);
  void Wake(const k8s::ObjectName& cluster, absl::Duration delay);
  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName cluster);

  Dependencies dependencies_;
  runtime::Informer<UserResource> users_;
  runtime::Controller controller_;
  std::map<k8s::ObjectName, std::shared_ptr<UserReconciler>> reconcilers_;
  bool reconciling_ = false;
  bool stopped_ = false;
};

}  // namespace dohle::reconcile
