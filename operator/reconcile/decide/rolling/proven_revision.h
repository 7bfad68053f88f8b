// Keeps a faulty change of the Pods from spreading to nodes that the rolling restart has not reached yet.
// Without this class, any Pod that is recreated during a rolling restart, for example after an eviction,
// would get the untested spec.
//
// A ConfigMap, called the record, stores the "proven" spec, which is the last one with which all nodes were
// ready. It also lists the Pods that the rolling restart is replacing. Any other Pod that is recreated is
// built from the proven spec, including its server.properties. The record holds a spec instead of whole Pods,
// because the quorum and the addresses in a Pod must always be current.
//
// If Kubernetes rejects a new Pod of the rolling restart or cannot schedule it, that node also returns to the
// proven spec. The record notes the refusal, and the rolling restart halts until refused_revision.h allows
// another attempt.
//
// The proven spec may itself have stopped working. A node therefore still gets the new revision if Kubernetes
// rejects the Pod with the proven one, or if that Pod does not become ready (see KeepsProvenRevision()).
//
// ProvenRevision performs no I/O and is not thread-safe. Create one for each reconcile pass.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/rolling/refused_revision.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Normally, a rolling restart updates a Pod that is not ready at once, because the change may repair it.
// Returns true if `pod`, which has the proven revision, should keep that revision instead, because the change
// is more likely the cause of the trouble than its cure.
//
// `updated` are the Pods with the new revision. `recreated` is true if `pod` was created after the change.
// `now_ms` is the wall-clock time.
bool KeepsProvenRevision(const PodState& pod, bool recreated, std::span<const PodState> updated,
                         int64_t now_ms);

class ProvenRevision {
 public:
  // The arguments must outlive this object. A record that is missing or invalid restricts nothing. `now_ms` is the
  // wall-clock time.
  ProvenRevision(const ClusterResource& cluster, const Membership& membership, const LiveObjects& live,
                 const resources::Options& options, int64_t now_ms);

  // Returns the ConfigMap that holds the record.
  ObjectKey key() const;

  // Changes the Pods in `desired` that do not exist to the proven revision, unless the rolling restart is
  // replacing them. It also adds the trial Pods that test whether the new revision can be scheduled. Call it
  // before the following methods.
  void RestorePods(std::vector<DesiredObject>* desired);

  // Returns the nodes for which KeepsProvenRevision() is true, and those that may not try the new revision again yet.
  std::set<int32_t> KeptNodes() const;
  // Returns why the rolling restart must halt after a refusal, or "".
  const std::string& hold() const { return hold_; }
  // Returns true if a node had to give up the new revision.
  bool was_refused() const { return !refusals_.empty(); }
  // Returns the steps that delete the new Pods for which no Node has room.
  const PlannedSteps& returns() const { return returns_; }

  // Adds the step that updates the record to `plan`, ahead of the restarts, so that a Pod is listed in the
  // record before it is restarted. `healthy` is true if the cluster responds. `stale` is true while the cache
  // does not show an earlier update of the record. No Pod is created or restarted then.
  void Record(bool healthy, bool stale, PlannedSteps* plan) const;

 private:
  // Returns the objects that node `id` would have with the proven spec. With `current_listeners`, the
  // listeners come from the current spec instead.
  std::vector<DesiredObject> ProvenObjects(int32_t id, bool current_listeners) const;
  // Returns `pod` as the proven spec would build it, or nothing if that Pod is identical or cannot work. Adds
  // the ConfigMap that the result mounts to `needed`.
  std::optional<DesiredObject> ProvenPod(const DesiredObject& pod, std::vector<DesiredObject>* needed) const;
  bool IsProvenNode(int32_t id) const;
  // Returns true if the node has had a Pod before.
  bool HasRun(int32_t id) const;
  // These three methods handle a node whose Pod is missing, has the new revision, or has an older one. `next`
  // is the desired Pod with the new revision. They add any further objects that must exist to `needed`.
  void PlanMissingPod(DesiredObject* next, std::vector<DesiredObject>* needed);
  void PlanUpdatedPod(const PodState& pod, const DesiredObject& next, std::vector<DesiredObject>* needed);
  void PlanOutdatedPod(const PodState& pod, const DesiredObject& next, std::vector<DesiredObject>* needed);
  std::map<std::string, std::string> NextRecord(bool healthy, const PlannedSteps& plan) const;

  const ClusterResource& cluster_;
  const Membership& membership_;
  const LiveObjects& live_;
  const resources::Options& options_;
  const int64_t now_ms_;
  std::string wanted_;                         // The current spec as JSON.
  std::map<std::string, std::string> record_;  // The data of the ConfigMap.
  std::optional<api::ClusterSpec> proven_;     // It is set only if it differs from the current spec.
  std::vector<PodState> updated_, outdated_;
  std::map<std::string, RevisionRefusal> refusals_;  // The key is the name of the Pod.
  std::set<int32_t> held_;                           // The nodes that may not try the new revision again yet.
  std::string hold_;
  PlannedSteps returns_;
  // The other revision of each missing Pod, which is created if Kubernetes rejects the desired one.
  std::map<k8s::ObjectName, std::shared_ptr<const k8s::Json>> alternatives_;
};

}  // namespace dohle::reconcile
