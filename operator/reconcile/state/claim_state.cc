#include "operator/reconcile/state/claim_state.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/ownership/finalizers.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;
using resources::UnverifiedCopies;

void Merge(Quorum recorded, std::optional<Quorum>* quorum) {
  if (!*quorum) {
    *quorum = std::move(recorded);
    return;
  }
  (*quorum)->formed = (*quorum)->formed || recorded.formed;
  (*quorum)->dedicated = (*quorum)->dedicated || recorded.dedicated;
  (*quorum)->dedicated_recorded = (*quorum)->dedicated_recorded || recorded.dedicated_recorded;
}

}  // namespace

ClaimState ReadClaims(const ClusterResource& cluster, const LiveObjects& live) {
  ClaimState claim_state;
  std::map<std::string, std::optional<Quorum>> quorums;  // The key of both maps is the cluster id.
  std::map<std::string, int> claims_in_use;
  for (const auto& [name, claim] : ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
    const bool owned = claim->meta.Label(resources::kManagedByLabel) == resources::kManagedBy &&
                       claim->meta.Label(resources::kClusterLabel) == cluster.meta.name.name;
    const int32_t id = NodeOf(claim->meta);
    if (!owned || id < 0) continue;
    // The annotations of a deleted claim stay valid for as long as the finalizer or a Pod keeps its volume.
    if (claim->meta.deleting() && !claim->meta.HasFinalizer(kClaimFinalizer)) {
      const OwnedObject* pod = FindPod(cluster, live, id);
      if (pod == nullptr || pod->meta.deleting()) continue;
    }
    Member& member = resources::IsDedicated(id) ? claim_state.controllers[id] : claim_state.brokers[id];
    member.id = id;
    member.initial_voter =
        member.initial_voter || claim->meta.Annotation(resources::kIsInitialVoterAnnotation) == "true";
    member.marked = member.marked || !claim->meta.Annotation(resources::kRemovalAnnotation).empty();
    const Removal removal = resources::ReadRemoval(claim->meta);
    member.removal = std::max(member.removal, removal);
    const std::string_view copies = claim->meta.Annotation(resources::kUnverifiedCopiesAnnotation);
    if (removal != Removal::kNone && !copies.empty() && member.copies != UnverifiedCopies::kPossible)
      member.copies = copies == "none" ? UnverifiedCopies::kNone : UnverifiedCopies::kPossible;
    std::optional<Quorum> quorum = resources::ReadQuorum(claim->meta);
    if (!quorum) continue;
    // The retained claim of a removed node is no longer updated, so this annotation may be stale.
    quorum->dedicated = quorum->dedicated && removal != Removal::kDone;
    if (removal != Removal::kDone) ++claims_in_use[quorum->cluster_id];
    Merge(*quorum, &quorums[quorum->cluster_id]);
  }
  // Claims disagree while a provisional id is being replaced, or if one comes from another cluster's backup.
  const auto rank = [&](const Quorum& quorum) {
    return std::tuple(quorum.formed, quorum.cluster_id == cluster.status.cluster_id,
                      claims_in_use[quorum.cluster_id]);
  };
  for (const auto& [id, quorum] : quorums) {
    if (!claim_state.quorum || rank(*quorum) > rank(*claim_state.quorum)) claim_state.quorum = quorum;
  }
  return claim_state;
}

UnverifiedCopies CopiesOf(const ClusterResource& cluster, const Member& recorded, const Topology* topology) {
  using enum UnverifiedCopies;
  if (!cluster.spec.object_storage || resources::IsDedicated(recorded.id)) return kNotTiered;
  const BrokerInfo* broker = topology == nullptr ? nullptr : FindBroker(*topology, NodeId(recorded.id));
  if (broker != nullptr && broker->unverified_copies)
    return *broker->unverified_copies == 0 ? kNone : kPossible;
  // A report only stays true if no replica has left the broker since.
  if (recorded.copies == kNone && recorded.removal == Removal::kDraining) return kPossible;
  return recorded.copies == kNotTiered ? kUnknown : recorded.copies;
}

void DropStaleObservers(const ClusterResource& cluster, const LiveObjects& live, int64_t now_ms,
                        QuorumInfo* quorum) {
  std::erase_if(quorum->observers, [&](const QuorumVoter& observer) {
    const int32_t id = observer.id.value();
    const std::vector<api::StorageVolume> volumes = resources::VolumesOf(cluster.spec, resources::RoleOf(id));
    const OwnedObject* claim = volumes.empty() ? nullptr : FindClaim(cluster, live, volumes.front().name, id);
    return claim != nullptr && observer.ms_since_caught_up >= 0 &&
           now_ms - observer.ms_since_caught_up < claim->meta.creation_time_ms;
  });
}

bool HasTerminatingClaim(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  return std::ranges::any_of(ObjectsOfKind(live, k8s::kPersistentVolumeClaims), [&](const auto& claim) {
    const k8s::ObjectMeta& meta = claim.second->meta;
    return meta.deleting() && NodeOf(meta) == id &&
           meta.Label(resources::kClusterLabel) == cluster.meta.name.name;
  });
}

bool IsUnbound(const OwnedObject& claim) {
  for (const char* source : {"spec.dataSource", "spec.dataSourceRef", "spec.selector"}) {
    if (k8s::Find(*claim.body, source) != nullptr) return false;
  }
  return k8s::FindString(*claim.body, "status.phase") == "Pending" &&
         k8s::FindString(*claim.body, "spec.volumeName").empty();
}

bool IsDeletedUnderPod(const ClusterResource& cluster, const LiveObjects& live, const OwnedObject& claim) {
  if (!claim.meta.deleting() || IsUnbound(claim)) return false;
  const OwnedObject* pod = FindPod(cluster, live, NodeOf(claim.meta));
  return pod != nullptr && !pod->meta.deleting() && !k8s::FindString(*pod->body, "spec.nodeName").empty();
}

DeletedClaims FindDeletedClaims(const ClusterResource& cluster, const LiveObjects& live) {
  DeletedClaims deleted;
  for (const auto& [name, claim] : ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
    if (IsDeletedUnderPod(cluster, live, *claim)) deleted[NodeOf(claim->meta)].push_back(claim.get());
  }
  return deleted;
}

}  // namespace dohle::reconcile
