// The rules by which Kubernetes' scheduler decides whether a Pod can run on a Node. They omit everything that depends
// on the labels of other Pods. The functions are pure, and they accept any JSON.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "operator/k8s/json.h"

namespace dohle::resources {

// Returns true if `node` is ready and is not cordoned.
bool IsSchedulable(const k8s::Json& node);

// Returns true if `pod` tolerates all taints of `node` that have `effect`, such as "NoSchedule".
bool ToleratesTaints(const k8s::Json& pod, const k8s::Json& node, std::string_view effect);

// Returns true if the labels of `object` have all entries of the map `labels`, which may be null.
bool HasLabels(const k8s::Json& object, const k8s::Json* labels);

// Returns true if `object` meets all `matchExpressions` and `matchFields` of `term`.
bool MatchesTerm(const k8s::Json& object, const k8s::Json& term);

// Returns true if `node` matches the node selector and the required node affinity of `pod`.
bool IsSelectedBy(const k8s::Json& node, const k8s::Json& pod);

// Returns true if `node` is schedulable and selected by `pod`, and has no taint that excludes it.
bool Accepts(const k8s::Json& node, const k8s::Json& pod);

// Returns true if the node affinity of the PersistentVolume `volume` allows `node`.
bool CanAttach(const k8s::Json& volume, const k8s::Json& node);

// The sum of the requests of several Pods.
class ResourceRequests {
 public:
  // Adds the requests of `pod`, unless it has terminated.
  void Add(const k8s::Json& pod);
  // Returns true if the allocatable resources of `node` suffice for `pod` in addition to the added Pods.
  bool LeaveRoomFor(const k8s::Json& pod, const k8s::Json& node) const;

 private:
  std::map<std::string, double> amounts_;  // In thousandths of each resource's unit.
};

}  // namespace dohle::resources
