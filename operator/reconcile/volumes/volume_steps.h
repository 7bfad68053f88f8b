// Pure functions that connect the decisions in reconcile/volumes to the plan of a Cluster. They grow the
// brokers' claims and track each resize until it completes.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/volumes/claim.h"
#include "operator/reconcile/volumes/resize.h"
#include "operator/reconcile/volumes/volume_replacement.h"
#include "operator/reconcile/volumes/volume_size.h"

namespace dohle::reconcile {

// The state of one existing claim, and the decisions about it.
struct VolumeState {
  int32_t broker = 0;
  std::string volume;
  Claim claim;  // The claim, which is not being deleted.
  VolumeSize size;
  ResizeProgress progress;
  std::string
      replacement_reason;  // The reason why the volume must be replaced (volumes/volume_replacement.h), or "".
};
using VolumeStates = std::vector<VolumeState>;

// Examines the existing claims of the members of `membership`. `topology` is null if the cluster could not be
// observed, and no volume grows automatically in that case. `now_ms` is the wall-clock time.
VolumeStates FindVolumes(const ClusterResource& cluster, const Membership& membership,
                         const LiveObjects& live, const Topology* topology, int64_t now_ms);

// Sets the requested sizes and the size annotations of the claims in `desired`. A claim that is about to be
// replaced keeps its size, unless it has to grow because it is full. A new claim is as large as the same
// volume of other brokers has grown.
void SizeClaims(const api::Storage& storage, const VolumeStates& volume_states,
                std::vector<DesiredObject>* desired);

// Removes the steps that grow claims from `steps` and returns them with their reasons, followed by steps that
// report resizes in progress, failed resizes and full volumes. All are background steps. The caller should
// run them last, because storage that cannot be expanded rejects them.
std::vector<PlannedStep> ExtractGrowthSteps(const ClusterResource& cluster, const VolumeStates& volume_states,
                                            std::vector<PlannedStep>* steps);

// Adds a restart step for each broker whose file system only grows when it is remounted. The rolling restart
// decides when the step runs.
void PlanRemounts(const ClusterResource& cluster, const VolumeStates& volume_states, const LiveObjects& live,
                  std::vector<PlannedStep>* steps);

// Adds a remedy to the error `refused` if the API server has rejected the growth of a claim. Returns any
// other error unchanged.
Status ExplainRejection(const PlannedStep& step, Status refused);

}  // namespace dohle::reconcile
