// The controller for User resources. It has one informer for all Users, and one UserReconciler for each Cluster.
//
// UserController is not thread-safe. It must be used on one executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/user/user_reconciler.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

class UserController : public ResourceController {
 public:
  // `kafka` must outlive the controller.
  UserController(ControllerContext context, KafkaClients& kafka, ClusterLookup locate);

  void Watch(env::StopSignal& stop) override;
  // Each pass waits for the informer itself, so that a missing CRD does not hold up the other kinds.
  bool synced() const override { return true; }
  void StartReconciling() override;
  env::Task<void> Stop() override;
  void ClusterChanged(const k8s::ObjectName& cluster) override;
  void Collect(runtime::MetricSink& sink) const override;

  // Returns the number of Users of `cluster` whose certificates have not been checked yet against the given
  // revision of the Cluster's certificate authorities. Returns nothing until all Users have been listed. This
  // method implements CredentialStore::OutdatedUsers.
  std::optional<int64_t> CountOutdated(const k8s::ObjectName& cluster, const std::string& revision) const;
  // Returns the names of the Users of `cluster` that the brokers refuse until they are restored.
  std::vector<std::string> Suspended(const k8s::ObjectName& cluster) const;
  runtime::Informer<UserResource>& users() { return users_; }

 private:
  bool CanAct() const { return !stopped_ && context_.is_leader(); }
  std::shared_ptr<UserReconciler> ReconcilerOf(const k8s::ObjectName& cluster);
  void Wake(const k8s::ObjectName& cluster, absl::Duration delay);
  env::Task<runtime::Reconciled> Reconcile(k8s::ObjectName cluster);

  const ControllerContext context_;
  KafkaClients& kafka_;
  const ClusterLookup locate_;
  runtime::Informer<UserResource> users_;
  runtime::Controller controller_;
  std::map<k8s::ObjectName, std::shared_ptr<UserReconciler>> reconcilers_;
  bool reconciling_ = false;
  bool stopped_ = false;
};

}  // namespace dohle::reconcile
