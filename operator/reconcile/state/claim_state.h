// Reads the nodes and the quorum of a Cluster from its PersistentVolumeClaims. The claims are the durable
// record, because they outlive the Pods, the operator and even the Cluster resource. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/resources/member.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {

// On claims: "true" if the claim existed before the operator needed it, so that it may hold data.
inline constexpr std::string_view kAdoptedAnnotation = "dohle.dev/adopted";

struct ClaimState {
  // The nodes that have claims, by ID. This includes nodes whose removal is complete.
  std::map<int32_t, resources::Member> brokers, controllers;
  // The quorum, merged from all claims, or nullopt if no claim describes one. It is formed if any claim
  // records that. It has dedicated controllers only if a claim that is still in use records that.
  std::optional<resources::Quorum> quorum;
};

// Returns the state that the claims in `live` record. A claim that is being deleted still counts while it has
// the operator's finalizer, or while its node has a Pod that is not being deleted.
ClaimState ReadClaims(const ClusterResource& cluster, const LiveObjects& live);

// Combines the broker's current report with `recorded`, which comes from ReadClaims(). `topology` may be null.
resources::UnverifiedCopies CopiesOf(const ClusterResource& cluster, const resources::Member& recorded,
                                     const Topology* topology);

// Removes the observers from `quorum` that were last caught up before the claim of their node's first volume
// was created. That volume holds the metadata log. The quorum leader keeps reporting a node's previous disk
// for minutes, and if that disk were added as a voter, it would never vote. `now_ms` is the wall-clock time.
void DropStaleObservers(const ClusterResource& cluster, const LiveObjects& live, int64_t now_ms,
                        QuorumInfo* quorum);

// Returns true if a claim of node `id` is being deleted. A Pod that was created now would wait for that
// claim.
bool HasTerminatingClaim(const ClusterResource& cluster, const LiveObjects& live, int32_t id);

// Returns true if `claim` cannot hold data: it has never had a volume, and it waits neither for a snapshot
// nor for a particular volume.
bool IsUnbound(const OwnedObject& claim);

// Returns true if `claim` was deleted, and its volume only still exists because the node's Pod uses it.
bool IsDeletedUnderPod(const ClusterResource& cluster, const LiveObjects& live, const OwnedObject& claim);
// Returns the claims for which IsDeletedUnderPod() is true, by node ID. They point into `live`.
using DeletedClaims = std::map<int32_t, std::vector<const OwnedObject*>>;
DeletedClaims FindDeletedClaims(const ClusterResource& cluster, const LiveObjects& live);

}  // namespace dohle::reconcile
