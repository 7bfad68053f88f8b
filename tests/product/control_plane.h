// The controllers of the simulated Kubernetes, with their default timeouts: the scheduler, the node controller, the
// garbage collector for Pods, and the volume controller of local mode. The constructor creates the Nodes and the
// StorageClasses.
#pragma once

#include <string>
#include <vector>

#include "operator/local/claim_directories.h"
#include "tests/product/machines.h"

namespace dohle::product {

class ControlPlane {
 public:
  // The references must outlive this object.
  ControlPlane(const Surroundings& surroundings, Machines& machines);
  ~ControlPlane();

 private:
  void ReconcilePeriodically();
  void Reconcile();
  void UpdateNode(const Machine& machine);
  void WatchOver(const k8s::Json& pod, const Machine* machine);
  void Schedule(const k8s::Json& pod);
  void Bind(const k8s::Json& pod, const std::vector<std::shared_ptr<Volume>>& volumes,
            const Machine& machine);
  void ReportUnschedulable(const k8s::Json& pod, const std::string& reason);
  absl::Duration SilenceOf(const Machine& machine) const;
  bool IsInUse(const k8s::ObjectName& claim) const;

  env::SimWorld& sim_;
  ApiServer& api_;
  Machines& machines_;
  local::ClaimDirectories claims_;
  bool due_ = false;  // True if a call of Reconcile() is scheduled because of a change.
};

}  // namespace dohle::product
