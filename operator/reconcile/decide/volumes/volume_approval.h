// Decides whether a change of the spec may erase volumes. A smaller size or another StorageClass requires new
// volumes. A user can request that by accident, for example by rolling back to an older manifest. The volumes
// therefore stay as they are until the user copies status.volumePlanId into the annotation dohle.dev/approve.
// The functions are pure.
#pragma once

#include <span>
#include <string>

#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/member.h"

namespace dohle::reconcile {

// Returns the id with which the user approves the volumes in the current spec. The id stays the same during a
// replacement, even if other fields of the spec change. It includes the Cluster's generation at the time of
// the request, so an old approval never matches a later request.
std::string VolumePlanId(const ClusterResource& cluster);

// Returns true if the user has approved that id.
bool IsVolumePlanApproved(const ClusterResource& cluster);

struct VolumeApproval {
  std::string plan;  // The value of status.volumePlanId. It is empty if all volumes match the spec.
  std::string kept;  // Sentences that explain which volumes stay and how to approve the plan, or "".
};

// Compares the claims of `members` with the spec. If the spec is invalid, the plan stays as it is.
VolumeApproval ReviewVolumes(const ClusterResource& cluster, std::span<const resources::Member> members,
                             const Nodes& nodes);

}  // namespace dohle::reconcile
