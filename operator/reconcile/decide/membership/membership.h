// Computes the membership of a Cluster: which nodes it has, which of them should run, and which quorum they
// form. The result follows the spec as far as the existing data and its use allow. All functions are pure.
//
// A broker exists if a claim carries its ID, unless the claim is marked as removed. A registered broker that
// holds replicas exists even without claims, if its ID is below api::kMaxBrokers. New brokers get the lowest
// free IDs. When scaling in, the brokers in the Cluster's annotation dohle.dev/remove-brokers are removed
// first, and then those with the highest IDs. zones.h refines both choices for a Cluster with racks.
//
// The progress of a removal is stored in the claims' removal annotation (resources/member.h). It therefore
// continues after a restart of the operator, and it is undone if the broker is wanted again. The transitions
// are:
// - none -> draining: The broker should be removed, and nothing forbids that.
// - draining -> stopping: The broker holds no replicas, is not a voter, and accepts no new replicas because
//   it is cordoned, fenced by the controller or unregistered. If its claims will be deleted and it has not failed, it must
//   not report a possible last copy either.
// - stopping -> done: Its Pod no longer exists, and it has been unregistered.
// - stopping -> draining: The removal was cancelled, or the broker has received a replica after all.
// - draining -> none: The removal was cancelled, and the broker accepts replicas again.
// - done -> none: The broker's ID is needed again, so its retained claims are reused.
//
// Dedicated controllers are numbered consecutively from kFirstControllerId, and those with the highest IDs
// are removed first. They hold no replicas, so they go from none to done as soon as they are no longer voters
// (see voters.h).
//
// A running Cluster can switch to dedicated controllers. The controllers start, catch up and become voters,
// and the brokers leave the quorum. Once no broker is a voter, the claims record the new mode, which triggers
// a rolling restart of the brokers without the controller role. The switch back works in the opposite order.
// The brokers first restart with the controller role, and each can then become a voter.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/volumes/storage_state.h"
#include "operator/reconcile/decide/volumes/volume_replacement.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/internal_tls.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/member.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {

using resources::Role;

struct Membership {
  Nodes nodes;  // The observed state from which the other fields follow. Every member has a record.
  // The brokers and the dedicated controllers, sorted by ID, without those removed in earlier passes.
  std::vector<resources::Member> members;
  // The brokers that are being removed. It lists no controllers, but IsLeaving() covers both roles.
  std::vector<int32_t> leaving;
  // The new brokers whose Pods cannot be scheduled in their zones. The other brokers do not wait for them.
  std::vector<int32_t> unschedulable;
  // The zones that have at least one registered broker, but none that is serving. Brokers that are being
  // removed do not count.
  std::vector<std::string> down_zones;
  // Explains why no broker may be drained yet, or is "". `leaving` then omits the brokers whose drain has not started.
  std::string drain_blocker;
  std::vector<int32_t> stopped;  // The members that the stop annotation stops.
  resources::Quorum quorum;
  int32_t wanted_controllers = 0;  // The desired number of dedicated controllers, or 0 if the brokers vote.
  // One node of each role at a time can get new volumes (see volume_replacement_steps.h).
  VolumeReplacementPlan broker_replacement, controller_replacement;
  // ComputeMembership() leaves internal TLS disabled. The observer sets this field with PlanInternalTls().
  InternalTlsPlan internal_tls;

  // These explain which requests the operator refuses. Each is "" if the request is followed.
  std::string refusal;       // The number of brokers cannot follow the spec.
  std::string zone_refusal;  // The brokers cannot leave a zone that the spec no longer lists.
  std::string stop_refusal;  // Not all controllers in the stop annotation can be stopped.

  std::span<const resources::Member> brokers() const { return WithRole(members, Role::kBroker); }
  std::span<const resources::Member> controllers() const { return WithRole(members, Role::kController); }
  const VolumeReplacementPlan& replacement(Role role) const {
    return role == Role::kBroker ? broker_replacement : controller_replacement;
  }

  // Returns the node `id`, or null if it is not a member.
  const resources::Member* Find(int32_t id) const;
  // Returns true if the member `id` is being removed.
  bool IsLeaving(int32_t id) const;
  bool IsReplacingVolumes(int32_t id) const { return replacement(resources::RoleOf(id)).node == id; }
  // Returns true if the member must give up its replicas and its vote, for its removal or to replace its
  // volumes.
  bool NeedsDrain(int32_t id) const { return IsLeaving(id) || IsReplacingVolumes(id); }
};

// Returns the membership of `cluster`. `topology` is null if the cluster could not be observed. In that case
// no removal of a running node starts or advances. If there are more brokers than the spec asks for,
// Membership::refusal is then set, and Membership::leaving omits the brokers that are still draining.
// No volume is replaced unless `storage` shows that its successor is available. Callers that plan no steps
// may pass null to skip that check.
Membership ComputeMembership(const ClusterResource& cluster, const LiveObjects& live,
                             const Topology* topology, const StorageState* storage = nullptr);

// Returns the number of voters that the metadata quorum should have. Brokers that are being removed and a
// controller whose volume is being replaced do not count.
int32_t WantedVoters(const ClusterResource& cluster, const Membership& membership);

}  // namespace dohle::reconcile
