#include "operator/reconcile/state/claim_state.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::Member;
using resources::Quorum;
using resources::Removal;

void Merge(Quorum recorded, std::optional<Quorum>* quorum) {
  if (!*quorum) {
    *quorum = std::move(recorded);
    return;
  }
  (*quorum)->formed = (*quorum)->formed || recorded.formed;
  (*quorum)->dedicated = (*quorum)->dedicated || recorded.dedicated;
  (*quorum)->dedicated_recorded = (*quorum)->dedicated_recorded || recorded.dedicated_recorded;
}

const OwnedObject* FindPod(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  const auto pods = live.find(k8s::kPods.plural);
  if (pods == live.end()) return nullptr;
  const auto pod =
      pods->second.find({cluster.meta.name.ns, resources::NodePodName(cluster.meta.name.name, id)});
  return pod == pods->second.end() ? nullptr : pod->second.get();
}

}  // namespace

int32_t NodeOfClaim(const k8s::ObjectMeta& claim) {
  const std::string_view broker = claim.Label(resources::kBrokerIdLabel);
  const std::vector<int32_t> ids =
      resources::ParseIds(broker.empty() ? claim.Label(resources::kControllerIdLabel) : broker);
  return ids.size() == 1 && resources::IsDedicated(ids.front()) == broker.empty() ? ids.front() : -1;
}

ClaimState ReadClaims(const ClusterResource& cluster, const LiveObjects& live) {
  ClaimState claim_state;
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return claim_state;
  for (const auto& [name, claim] : claims->second) {
    const bool owned = claim->meta.Label(resources::kManagedByLabel) == resources::kManagedBy &&
                       claim->meta.Label(resources::kClusterLabel) == cluster.meta.name.name;
    const int32_t id = NodeOfClaim(claim->meta);
    if (!owned || id < 0) continue;
    // Kubernetes keeps a deleted claim while a Pod uses it, so its annotations stay valid until the Pod goes
    // too.
    const OwnedObject* pod = claim->meta.deleting() ? FindPod(cluster, live, id) : nullptr;
    if (claim->meta.deleting() && (pod == nullptr || pod->meta.deleting())) continue;
    Member& member = resources::IsDedicated(id) ? claim_state.controllers[id] : claim_state.brokers[id];
    member.id = id;
    member.initial_voter =
        member.initial_voter || claim->meta.Annotation(resources::kIsInitialVoterAnnotation) == "true";
    member.marked = member.marked || !claim->meta.Annotation(resources::kRemovalAnnotation).empty();
    const Removal removal = resources::ReadRemoval(claim->meta);
    member.removal = std::max(member.removal, removal);
    std::optional<Quorum> quorum = resources::ReadQuorum(claim->meta);
    if (!quorum) continue;
    // The retained claim of a removed node is no longer updated, so this annotation may be stale.
    quorum->dedicated = quorum->dedicated && removal != Removal::kDone;
    Merge(*std::move(quorum), &claim_state.quorum);
  }
  return claim_state;
}

void DropStaleObservers(const ClusterResource& cluster, const LiveObjects& live, int64_t now_ms,
                        QuorumInfo* quorum) {
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end() || cluster.spec.storage.volumes.empty()) return;
  const std::string& cluster_name = cluster.meta.name.name;
  std::erase_if(quorum->observers, [&](const QuorumVoter& observer) {
    const int32_t id = observer.id.value();
    const std::string name =
        resources::IsDedicated(id)
            ? resources::ControllerClaimName(cluster_name, id)
            : resources::ClaimName(cluster.spec.storage.volumes.front().name, cluster_name, id);
    const auto claim = claims->second.find({cluster.meta.name.ns, name});
    return claim != claims->second.end() && observer.ms_since_caught_up >= 0 &&
           now_ms - observer.ms_since_caught_up < claim->second->meta.creation_time_ms;
  });
}

bool HasPod(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  return FindPod(cluster, live, id) != nullptr;
}

bool HasTerminatingClaim(const ClusterResource& cluster, const LiveObjects& live, int32_t id) {
  const auto claims = live.find(k8s::kPersistentVolumeClaims.plural);
  if (claims == live.end()) return false;
  return std::any_of(claims->second.begin(), claims->second.end(), [&](const auto& claim) {
    const k8s::ObjectMeta& meta = claim.second->meta;
    return meta.deleting() && NodeOfClaim(meta) == id &&
           meta.Label(resources::kClusterLabel) == cluster.meta.name.name;
  });
}

}  // namespace dohle::reconcile
