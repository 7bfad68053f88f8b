#include "operator/reconcile/observe/state/node.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/base/parse_number.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"

namespace dohle::reconcile {
namespace {

using resources::LastCopy;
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

void ReadRecordedState(const k8s::ObjectMeta& claim, Member* member) {
  member->initial_voter =
      member->initial_voter || claim.Annotation(resources::kIsInitialVoterAnnotation) == "true";
  member->marked = member->marked || !claim.Annotation(resources::kRemovalAnnotation).empty();
  member->removal = std::max(member->removal, resources::ReadRemoval(claim));
  const std::string_view last_copy = claim.Annotation(resources::kLastCopyAnnotation);
  if (!last_copy.empty() && !member->may_have_last_copy())
    member->last_copy = last_copy == "none" ? LastCopy::kNone : LastCopy::kPossible;
}

// Reads a claim and finds its node and its volume. For a volume that the spec lists, the node is taken from
// the claim's name, so that the claim is recognised even if its labels were changed.
Claim ReadClaimOf(const ClusterResource& cluster, const OwnedObject& object) {
  Claim claim = ReadClaim(object.meta, *object.body);
  claim.node = NodeOf(object.meta);
  const int32_t id = IdInName(claim.name);
  const std::string suffix = resources::ClaimName("", cluster.meta.name.name, id);
  if (id < 0 || !claim.name.ends_with(suffix)) return claim;
  claim.volume = claim.name.substr(0, claim.name.size() - suffix.size());
  const std::vector<api::StorageVolume> volumes = resources::VolumesOf(cluster.spec, resources::RoleOf(id));
  const auto listed = std::ranges::find(volumes, claim.volume, &api::StorageVolume::name);
  if (listed == volumes.end()) return claim;
  claim.node = id;
  claim.index = static_cast<int32_t>(listed - volumes.begin());
  return claim;
}

void AddClaims(const ClusterResource& cluster, const LiveObjects& live, Nodes* nodes) {
  std::map<std::string, std::optional<Quorum>> quorums;  // The key of both maps is the cluster id.
  std::map<std::string, int> claims_in_use;
  for (const auto& [name, object] : ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
    Claim read = ReadClaimOf(cluster, *object);
    if (read.node < 0) {
      nodes->other_claims.push_back(std::move(read));
      continue;
    }
    Node& node = nodes->by_id[read.node];
    Claim& claim = node.claims.emplace_back(std::move(read));
    const bool has_pod = node.pod.exists() && !node.pod.deleting;
    claim.deleted_under_pod = claim.deleting && !claim.unbound && has_pod && !node.pod.node.empty();
    if (NodeOf(object->meta) != claim.node || (claim.deleting && !claim.has_finalizer && !has_pod)) continue;
    if (!node.recorded) node.recorded = Member{.id = claim.node};
    ReadRecordedState(object->meta, &*node.recorded);
    std::optional<Quorum> quorum = resources::ReadQuorum(object->meta);
    if (!quorum) continue;
    // The retained claim of a removed node is no longer updated, so this annotation may be stale.
    quorum->dedicated = quorum->dedicated && claim.removal != Removal::kDone;
    if (claim.removal != Removal::kDone) ++claims_in_use[quorum->cluster_id];
    Merge(*quorum, &quorums[quorum->cluster_id]);
  }
  // The claims can record different cluster ids. That happens while the operator replaces a provisional id
  // with the real one, or if a claim was restored from another cluster's backup. Prefer a quorum that has
  // formed, then the id in the status, and then the id with the most claims in use.
  const auto rank = [&](const Quorum& quorum) {
    return std::tuple(quorum.formed, quorum.cluster_id == cluster.status.cluster_id,
                      claims_in_use[quorum.cluster_id]);
  };
  for (const auto& [id, quorum] : quorums) {
    if (!nodes->quorum || rank(*quorum) > rank(*nodes->quorum)) nodes->quorum = quorum;
  }
}

// Marks `claim` as failed or unwritable if `broker` reports its log directory as offline. The directory is
// recognised by the name of its parent (see resources::LogDirs). That is the name of the volume, or the name
// of the claim in local mode.
void ReadOfflineState(const BrokerInfo& broker, Claim* claim) {
  for (const std::string& path : broker.failed_directories) {
    const std::string parent = path.substr(0, path.rfind('/'));
    if (!parent.ends_with("/" + claim->volume) && !parent.ends_with("/" + claim->name)) continue;
    // A broker reports the size of an offline directory only if the disk itself has not failed.
    claim->unwritable = std::ranges::any_of(
        broker.log_dirs, [&](const LogDirInfo& dir) { return dir.path == path && dir.total_bytes >= 0; });
    claim->failed = !claim->unwritable;
  }
}

// Decides whether a broker may hold the last copy of records, given that it does not report one now. If its
// claims record an earlier report, that report stays valid until the broker gives a complete answer without
// one.
LastCopy RecordedLastCopy(const Member& recorded, const BrokerInfo* broker) {
  // The answer is incomplete if a log directory has failed, because the last copy may be in that directory. A
  // broker that is being drained must also be cordoned, because only then does it report its last copies.
  const bool responds = broker != nullptr && !broker->log_dirs.empty() &&
                        broker->failed_directories.empty() &&
                        (broker->cordoned || recorded.removal == resources::Removal::kNone);
  return recorded.may_have_last_copy() && responds ? LastCopy::kNone : recorded.last_copy;
}

// Returns true if `node` is a drained broker that is down and whose claims will be deleted, while some
// partition has no leader. The broker may have the last copy of that partition, and cannot report it.
bool MayHideLastCopy(const api::ClusterSpec& spec, const Topology& topology, const Node& node) {
  return spec.storage.scale_down_policy == api::DeletionPolicy::kDelete && node.fenced && node.recorded &&
         node.recorded->removal == Removal::kDraining && ReplicasOn(topology, node.id) == 0 &&
         CountLeaderless(topology) > 0;
}

// Returns the zone of `node`, or "" if it is unknown. A scheduled Pod is the best evidence. While the node
// has no such Pod, the zone comes from the annotations of its claims.
std::string ObservedZone(const api::ClusterSpec& spec, const Node& node, const BrokerInfo* broker) {
  if (!spec.rack_topology_key) return "";
  const std::string of_pod = node.pod.zone_label == spec.rack_topology_key ? node.pod.zone : "";
  if (!of_pod.empty() && !node.pod.node.empty()) return of_pod;
  for (const Claim& claim : node.claims) {
    if (!claim.zone.empty() && claim.zone_label == spec.rack_topology_key) return claim.zone;
  }
  // The replicas of a broker that has lost its claims were placed by its rack, so it returns to that zone.
  const bool returns = of_pod.empty() && node.claims.empty() && !spec.zones.empty() && broker != nullptr;
  return returns ? broker->rack : of_pod;
}

// A broker that has lost its claims must return to its previous zone. ObservedZone() takes that zone from the
// broker's registration, which is only available while the Kafka cluster can be observed. This function takes
// it from the Cluster's status instead.
void RecallZones(const ClusterResource& cluster, Nodes* nodes) {
  if (cluster.spec.zones.empty()) return;
  for (const api::ZoneStatus& zone : cluster.status.fault_tolerance.zones) {
    for (const int32_t id : zone.nodes) {
      if (id < 0 || id >= api::kMaxBrokers) continue;
      Node& node = nodes->by_id[id];
      node.id = node.pod.id = NodeId(id);
      if (node.zone.empty() && node.claims.empty()) node.zone = zone.name;
    }
  }
}

}  // namespace

const Node& Nodes::operator[](int32_t id) const {
  static const Node* const kEmpty = new Node;
  const auto found = by_id.find(id);
  return found == by_id.end() ? *kEmpty : found->second;
}

std::vector<const Claim*> Nodes::AllClaims() const {
  std::vector<const Claim*> all;
  for (const auto& [id, node] : by_id) {
    for (const Claim& claim : node.claims) all.push_back(&claim);
  }
  for (const Claim& claim : other_claims) all.push_back(&claim);
  return all;
}

const Claim* Nodes::FindClaim(std::string_view name) const {
  for (const Claim* claim : AllClaims()) {
    if (claim->name == name) return claim;
  }
  return nullptr;
}

int32_t IdInName(std::string_view name) {
  return ParseNumber<int32_t>(name.substr(name.rfind('-') + 1)).value_or(-1);
}

std::vector<PodState> LivePods(const ClusterResource& cluster, const LiveObjects& live) {
  std::vector<PodState> pods;
  for (const auto& [name, object] : ObjectsOfKind(live, k8s::kPods)) {
    const int32_t id = IdInName(name.name);
    if (id < 0 || name.name != resources::PodName(cluster.meta.name.name, id)) continue;
    PodState& pod = pods.emplace_back(ReadPodState(*object));
    pod.id = NodeId(id);
    pod.owned = BelongsToCluster(object->meta, cluster.meta);
    pod.controlled = object->meta.ControlledBy(cluster.meta.uid);
  }
  std::ranges::sort(pods, {}, &PodState::id);
  return pods;
}

Nodes ObserveNodes(const ClusterResource& cluster, const LiveObjects& live, const Topology* topology) {
  Nodes nodes;
  for (const PodState& pod : LivePods(cluster, live)) nodes.by_id[pod.id.value()].pod = pod;
  AddClaims(cluster, live, &nodes);
  if (topology != nullptr) {
    for (const BrokerInfo& broker : topology->brokers) {
      Node& node = nodes.by_id[broker.id.value()];
      (broker.fenced ? node.fenced : node.serving) = true;
      for (Claim& claim : node.claims) ReadOfflineState(broker, &claim);
    }
    for (const QuorumVoter& voter : topology->quorum.voters) nodes.by_id[voter.id.value()].votes = true;
  }
  for (auto& [id, node] : nodes.by_id) {
    node.id = node.pod.id = NodeId(id);
    std::ranges::sort(node.claims, {},
                      [](const Claim& claim) { return std::pair(claim.index < 0, claim.index); });
    const BrokerInfo* broker = topology == nullptr ? nullptr : FindBroker(*topology, node.id);
    if (broker != nullptr &&
        (broker->has_unreported_losses || MayHideLastCopy(cluster.spec, *topology, node))) {
      node.last_copy = LastCopy::kPossible;
    } else if (!resources::IsDedicated(id) && node.recorded) {
      node.last_copy = RecordedLastCopy(*node.recorded, broker);
    }
    node.zone = ObservedZone(cluster.spec, node, broker);
  }
  RecallZones(cluster, &nodes);
  // The zones come from annotations, in which a tenant can put very long values. Such a value is discarded,
  // because the status and the metrics repeat each zone several times.
  constexpr size_t kMaxZoneBytes = 63;  // This is the limit for the value of a label.
  for (auto& [id, node] : nodes.by_id) {
    if (node.zone.size() > kMaxZoneBytes) node.zone = std::string();
  }
  return nodes;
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

}  // namespace dohle::reconcile
