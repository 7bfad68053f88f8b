// Computes the membership of a Cluster: which brokers it has, which of them should run, and which quorum they
// form. The result follows the spec as far as the existing data and its use allow. All functions are pure.
// Dedicated controllers are covered by controller_membership.h.
//
// A broker exists if a claim carries its ID, unless the claim is marked as removed. New brokers get the
// lowest free IDs. When scaling in, the brokers in the Cluster's annotation dohle.dev/remove-brokers are
// removed first, and then those with the highest IDs.
//
// The progress of a removal is stored in the claims' removal annotation (resources/member.h). It therefore
// continues after a restart of the operator, and it is undone if the broker is wanted again. The transitions
// are:
// - none -> draining: The broker should be removed, and nothing forbids that.
// - draining -> stopping: The broker is cordoned, holds no replicas and is not a voter.
// - stopping -> done: Its Pod is gone, and it has been unregistered.
// - stopping -> draining: The removal was cancelled, or the broker has received a replica after all.
// - draining -> none: The removal was cancelled, and the broker accepts replicas again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/plan/object_steps.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/volumes/volume_replacement.h"
#include "operator/resources/member.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {

struct Membership {
  // The brokers, sorted by ID, without those removed in earlier passes.
  std::vector<resources::Member> members;
  std::vector<int32_t> leaving;  // The members that are being removed.
  std::vector<int32_t> fenced;   // The members that the fence annotation stops.
  resources::Quorum quorum;
  // The dedicated controllers, sorted by ID, including those that are being removed.
  std::vector<resources::Member> controllers;
  int32_t wanted_controllers = 0;           // The desired number of them, or 0 if the brokers vote.
  std::string controllers_refusal;          // The reason why dedicated controllers are refused, or "".
  std::vector<int32_t> fenced_controllers;  // The controllers that the fence annotation stops.
  std::string fence_refusal;  // The reason why not all controllers in that annotation are stopped, or "".
  VolumeReplacementPlan
      controller_volume_replacements;  // The volume replacements of controllers (controller_volume_replacement.h).
  VolumeReplacementPlan
      volume_replacements;  // The volume replacements of brokers (volume_replacement_steps.h).
  std::string refusal;      // The reason why the number of brokers cannot follow the spec, or "" if it can.

  // Returns the broker `id`, or null if it is not a member.
  const resources::Member* Find(int32_t id) const;
  // Returns true if the broker must be drained, either for its removal or to replace its volumes.
  bool NeedsDrain(int32_t id) const;
  // Returns true if `id` is one of the desired dedicated controllers.
  bool IsDesiredController(int32_t id) const;
  // Returns true if the volumes of broker `id` are being replaced.
  bool IsReplacingVolumes(int32_t id) const { return volume_replacements.broker == id; }
};

// Returns the membership of `cluster`. `topology` is null if the cluster could not be observed. In that case
// no removal of a running node starts or advances.
Membership ComputeMembership(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology);

// Returns the number of voters that the metadata quorum should have. Brokers that are being removed and a
// controller whose volume is being replaced do not count.
int32_t WantedVoters(const ClusterResource& cluster, const Membership& membership);

// Returns the blocked step that reports Membership::refusal in status.plan.
PlannedStep RefusedScaling(const ClusterResource& cluster, const Membership& membership);

}  // namespace dohle::reconcile
