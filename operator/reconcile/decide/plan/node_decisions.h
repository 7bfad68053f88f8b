// Several planners, such as those for racks and volumes, need to change the Pods, claims and
// PodDisruptionBudgets of a Cluster. They do not edit the JSON of those objects. Each planner records its
// decisions in the structs below, and RenderObjects() applies all decisions at once. The functions are pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

struct ObjectDecisions {
  void Annotate(std::string_view key, std::string_view value) { annotations[std::string(key)] = value; }

  std::map<std::string, std::string> annotations;
  std::string uid;  // If it is set, only this instance of the object may be updated, and none is created.
  std::optional<std::string>
      blocked_by;  // The reason why the object can be neither created nor recreated yet.
};

struct PodDecisions : ObjectDecisions {
  bool needs_rack = false;  // True if the broker started without its rack, and must restart to get it.
};

// An unset field keeps the value that follows from the spec.
struct ClaimDecisions : ObjectDecisions {
  bool omitted = false;  // True if the claim is being replaced, so that it must not be updated.
  bool has_finalizer = false;
  std::optional<int64_t> bytes;
  std::string volume_name;
  bool keeps_class =
      false;  // True if `storage_class` applies instead of the spec's class, even if it is unset.
  std::optional<std::string> storage_class;
  std::vector<std::string> access_modes;
};

// States which Pods of a role Kubernetes may evict. The values are ordered from the least strict to the
// strictest.
enum class Evictions { kUsual, kOnlyUnready, kNone };

struct NodeDecisions {
  void LimitEvictions(resources::Role role, Evictions limit) {
    evictions[role] = std::max(evictions[role], limit);
  }

  std::map<int32_t, PodDecisions> pods;          // The key is the ID of the node.
  std::map<std::string, ClaimDecisions> claims;  // The key is the name of the claim.
  std::map<resources::Role, Evictions> evictions;
  std::vector<resources::DesiredObject> further_objects;  // These are created after all others.
};

// A claim that a node should have, whether it exists or not.
struct WantedClaim {
  std::string name;
  int32_t node = 0;
  api::StorageVolume volume;
};
std::vector<WantedClaim> WantedClaims(const ClusterResource& cluster,
                                      std::span<const resources::Member> members);

// Returns `templates` with the `decisions`. The templates follow from the spec and the `members` alone (see
// membership/desired_objects.h). A decision about an object that is not among them has no effect.
std::vector<resources::DesiredObject> RenderObjects(std::vector<resources::DesiredObject> templates,
                                                    std::span<const resources::Member> members,
                                                    const NodeDecisions& decisions);

}  // namespace dohle::reconcile
