// One typed record for each node of a Cluster. The planners decide from these records, and never read the JSON of a
// Pod or a claim. All functions are pure.
//
// The claims are the durable record of the nodes and their quorum, because they outlive the Pods, the operator and
// even the Cluster resource.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/observe/state/claim.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/member.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {

struct Node {
  NodeId id = kNoNode;
  PodState pod;               // It is empty if the node has no Pod.
  std::vector<Claim> claims;  // The existing claims. Those that the spec lists come first, in its order.
  // The membership state that the annotations of the claims record. It is unset if no claim counts. A claim
  // that is being deleted still counts while it has the operator's finalizer, or while the node has a Pod
  // that is not being deleted.
  std::optional<resources::Member> recorded;
  // These are false if the Kafka cluster could not be observed. A dedicated controller is never registered.
  bool serving = false, fenced = false, votes = false;
  // States whether the broker's volumes may hold the last copy of some records. The value comes from the
  // broker's current report. If there is none, it is the last report that the claims record.
  resources::LastCopy last_copy = resources::LastCopy::kNeverReported;
  // `zone` is the value of the Node label that spec.rack.topologyKey names, or "" if it is unknown. For a new
  // node, ComputeMembership() chooses the zone. It also sets `next_zone` if the node is a dedicated
  // controller that must move to another zone.
  std::string zone = {}, next_zone = {};

  // Returns true if `claim`, which must be one of `claims`, is known to have lost its volume or its disk.
  bool HasLost(const Claim& claim) const { return claim.lost || claim.failed || HasLostHost(claim); }
  // Returns true if the volume of `claim` is local to a Kubernetes Node that was deleted or is out of service.
  bool HasLostHost(const Claim& claim) const {
    return pod.volume_affinity_conflict && IsOff(claim.host_state);
  }
  bool may_have_last_copy() const { return last_copy == resources::LastCopy::kPossible; }
  bool has_failed_disk() const {
    return pod.ExitedWith(kDiskFailureExitCode) ||
           std::ranges::any_of(claims, [this](const Claim& claim) { return HasLost(claim); });
  }
  // Returns true if one of the claims is being deleted. A Pod that was created now could not start until that
  // claim has been replaced.
  bool has_terminating_claim() const { return std::ranges::any_of(claims, &Claim::deleting); }
  bool has_claim_deleted_under_pod() const { return std::ranges::any_of(claims, &Claim::deleted_under_pod); }
};

struct Nodes {
  std::map<int32_t, Node> by_id;    // Every node that has a Pod, a claim, a registration, a vote or a zone.
  std::vector<Claim> other_claims;  // The claims that belong to no node.
  // The metadata quorum as the annotations of the claims describe it, or nullopt if no claim does. The quorum
  // counts as formed if any claim says so. It counts as having dedicated controllers only if a claim says so
  // whose node has not been removed.
  std::optional<resources::Quorum> quorum;

  // Returns an empty record without an ID if `by_id` lacks the node.
  const Node& operator[](int32_t id) const;
  std::vector<const Claim*> AllClaims() const;
  // Returns null if the claim does not exist.
  const Claim* FindClaim(std::string_view name) const;
};

// `topology` is null if the Kafka cluster could not be observed.
Nodes ObserveNodes(const ClusterResource& cluster, const LiveObjects& live,
                   const Topology* topology = nullptr);

// Returns the Pods of the brokers and the dedicated controllers, sorted by ID.
std::vector<PodState> LivePods(const ClusterResource& cluster, const LiveObjects& live);

// Returns the ID at the end of the name of a Pod or a claim, or -1.
int32_t IdInName(std::string_view name);

// After a node has got a new disk, the quorum leader keeps listing the previous disk as an observer for
// minutes. If the operator added that observer as a voter, it would never vote. This function therefore
// removes each observer from `quorum` that was last caught up before its node's first claim was created. The
// volume of that claim holds the metadata log. `now_ms` is the wall-clock time.
void DropStaleObservers(const ClusterResource& cluster, const LiveObjects& live, int64_t now_ms,
                        QuorumInfo* quorum);

}  // namespace dohle::reconcile
