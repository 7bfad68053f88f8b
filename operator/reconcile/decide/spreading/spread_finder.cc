#include "operator/reconcile/decide/spreading/spread_finder.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <tuple>
#include <utility>
#include <vector>

#include "operator/k8s/requests.h"
#include "operator/reconcile/common/kafka/canary.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/resources/node_fit.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr absl::Duration kMinSearchInterval = absl::Seconds(5);
// The interval between two searches grows with the number of Nodes. Nodes are large, so each counts as this
// many objects for ResyncInterval().
constexpr size_t kObjectsPerNode = 50;
// Nodes and the Pods of other applications can be large, so only a few are in memory at a time.
constexpr int kPageSize = 25;

std::vector<PodState> CrowdedPods(const std::vector<PodState>& pods) {
  std::vector<PodState> crowded;
  for (const PodState& pod : pods) {
    if (!pod.node.empty() && CountPeersOn(pod.node, pod, pods) > 1) crowded.push_back(pod);
  }
  // The newest Pod is the one that has caused the crowding, and it is least likely to lead the quorum.
  std::ranges::sort(crowded, std::greater(), [&](const PodState& pod) {
    return std::tuple(CountPeersOn(pod.node, pod, pods), pod.created_ms, pod.id);
  });
  return crowded;
}

// Keeps only the fields that node_fit.h reads.
Json Reduced(const Json& node) {
  Json reduced;
  reduced["metadata"]["name"] = k8s::NameOf(node).name;
  for (const auto& [part, field] :
       {std::pair("metadata", "labels"), std::pair("spec", "taints"), std::pair("spec", "unschedulable"),
        std::pair("status", "allocatable"), std::pair("status", "conditions")}) {
    if (const Json* value = k8s::Find(node, fmt::format("{}.{}", part, field))) reduced[part][field] = *value;
  }
  return reduced;
}

std::string UnreadableText(std::string_view what, const Status& error) {
  if (!absl::IsPermissionDenied(error))
    return fmt::format("The operator cannot read {}, so it moves no Pod for now.", what);
  return fmt::format(
      "The operator moves no Pod, because it may not read {} (rbac.readNodes in the Helm chart). If another "
      "Node is free, delete one of the Pods.",
      what);
}

// One search. All Pods must be ready, and the references must outlive the object.
class Search {
 public:
  Search(k8s::Client& client, const ClusterResource& cluster, const LiveObjects& live, const Nodes& nodes,
         const std::vector<PodState>& pods, const Topology& topology)
      : client_(client), cluster_(cluster), live_(live), nodes_(nodes), pods_(pods), topology_(topology) {}

  env::Task<Spreading> Run() {
    const k8s::ListOptions options{.limit = kPageSize};
    const std::function<void(Json&)> keep = [this](Json& node) {
      hosts_[k8s::NameOf(node).name] = Reduced(node);
    };
    const StatusOr<std::string> listed = co_await k8s::ListEach(&client_, k8s::kNodes, options, keep);
    Spreading found;
    const std::vector<PodState> crowded = CrowdedPods(pods_);
    for (const PodState& pod : crowded) {
      std::string obstacle;
      if (listed.ok()) {
        obstacle = co_await FindMove(pod, &found.move);
      } else {
        obstacle = UnreadableText("Nodes", listed.status());
      }
      if (found.move) co_return Spreading{found.move};
      found.obstacles.try_emplace(pod.node, std::move(obstacle));
    }
    co_return found;
  }

  size_t nodes_read() const { return hosts_.size(); }

 private:
  const OwnedObject& ObjectOf(const PodState& pod) const {
    return *FindLive(live_, k8s::kPods, {pod.ns, pod.name});
  }

  // Sets `move` if `pod` can move, and otherwise returns the obstacle.
  env::Task<std::string> FindMove(const PodState& pod, std::optional<PodMove>* move) {
    std::vector<std::string> free = FreeNodes(pod);
    if (free.empty()) co_return "No other Node is free and accepts one of these Pods.";
    for (const Claim& claim : nodes_[pod.id.value()].claims) {
      if (claim.index < 0) continue;
      const k8s::ObjectName name{"", claim.volume_name};
      const StatusOr<Json> volume = co_await client_.Get(k8s::kPersistentVolumes, name);
      if (!volume.ok()) co_return UnreadableText("PersistentVolumes", volume.status());
      std::erase_if(free,
                    [&](const std::string& node) { return !resources::CanAttach(*volume, hosts_.at(node)); });
      if (free.empty()) {
        co_return fmt::format(
            "The volume of claim {} cannot move to a free Node. To give the node new volumes elsewhere, run "
            "`kubectl dohle replace-volumes {} {}`.",
            claim.name, cluster_.meta.name.name, pod.id.value());
      }
    }
    if (std::string obstacle = RestartObstacle(pod, free); !obstacle.empty()) co_return obstacle;
    for (const std::string& node : free) {
      if (!requests_.contains(node)) {
        const Status read = co_await ReadRequests(node);
        // An operator that watches only some namespaces may not list all Pods of a Node. It then assumes that
        // the Node has room, and lets the scheduler decide.
        if (!read.ok() && !absl::IsPermissionDenied(read)) co_return UnreadableText("Pods", read);
      }
      if (!requests_[node].LeaveRoomFor(*ObjectOf(pod).body, hosts_.at(node))) continue;
      *move = PodMove{pod, node};
      co_return "";
    }
    co_return fmt::format("No free Node has room for the resources that Pod {} requests.", pod.name);
  }

  env::Task<Status> ReadRequests(const std::string& node) {
    k8s::ListOptions options{.limit = kPageSize};
    options.selector.fields = "spec.nodeName=" + node;
    const std::function<void(Json&)> add = [&](Json& pod) { requests_[node].Add(pod); };
    const StatusOr<std::string> listed = co_await k8s::ListEach(&client_, k8s::kPods, options, add);
    co_return listed.status();
  }

  // Returns the free Nodes that accept `pod`, with the emptiest first.
  std::vector<std::string> FreeNodes(const PodState& pod) const {
    const Json& body = *ObjectOf(pod).body;
    std::vector<std::string> free;
    for (const auto& [name, node] : hosts_) {
      if (IsFreeFor(pod, name, pods_) && resources::Accepts(node, body) &&
          resources::ToleratesTaints(body, node, "PreferNoSchedule") && KeepsRacksEven(pod, node))
        free.push_back(name);
    }
    std::ranges::stable_sort(free, {},
                             [&](const std::string& node) { return CountPeersOn(node, pod, pods_); });
    return free;
  }

  // Returns true if `pod` may move to `node` as far as racks are concerned. The replicas were placed by rack,
  // so a Pod changes its rack only if that also evens out the number of Pods in the racks.
  bool KeepsRacksEven(const PodState& pod, const Json& node) const {
    if (!cluster_.spec.rack_topology_key) return true;
    const auto count_in = [&](std::string_view rack) {
      return std::ranges::count_if(pods_, [&](const PodState& other) {
        return other.role() == pod.role() && nodes_[other.id.value()].zone == rack;
      });
    };
    const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(node);
    const std::string_view rack = meta.ok() ? meta->Label(*cluster_.spec.rack_topology_key) : "";
    const std::string& own = nodes_[pod.id.value()].zone;
    return rack == own || (!rack.empty() && count_in(rack) + 2 <= count_in(own));
  }

  // Returns why `pod` must not restart although the Nodes `free` could take it, or "".
  std::string RestartObstacle(const PodState& pod, const std::vector<std::string>& free) const {
    for (const PodState& other : pods_) {
      // Move no Pod while one of the Cluster's Nodes may be being drained. Evictions are blocked during a
      // move, which would delay the drain. The moved Pod must also be able to return to its own Node.
      if (!hosts_.contains(other.node) || !resources::Accepts(hosts_.at(other.node), *ObjectOf(other).body)) {
        return fmt::format(
            "The operator moves no Pod while Node {} is cordoned or rejects its Pod {}, because a drain may "
            "be "
            "in progress.",
            other.node, other.name);
      }
      const std::string_view rejected = ObjectOf(other).meta.Annotation(kFreeNodeAnnotation);
      if (other.node == pod.node && other.role() == pod.role() && std::ranges::count(free, rejected) > 0) {
        return fmt::format(
            "The scheduler has placed Pod {} there although Node {} was free, so the operator does not try "
            "again. Check the affinities and the resources, and then delete that Pod.",
            other.name, rejected);
      }
    }
    // The user has not requested this restart, so no client may notice it.
    std::vector<PartitionInfo> partitions = topology_.partitions;
    std::erase_if(partitions,
                  [&](const PartitionInfo& one) { return topology_.topics[one.topic].name == kCanaryTopic; });
    const std::optional<std::string> need = WhyClientsNeed(pod.id, topology_, partitions);
    return need ? fmt::format("The operator does not restart Pod {}, because {}.", pod.name, *need) : "";
  }

  k8s::Client& client_;
  const ClusterResource& cluster_;
  const LiveObjects& live_;
  const Nodes& nodes_;
  const std::vector<PodState>& pods_;
  const Topology& topology_;
  std::map<std::string, Json> hosts_;                            // The Kubernetes Nodes, by name.
  std::map<std::string, resources::ResourceRequests> requests_;  // The requests of the Pods on some of them.
};

}  // namespace

env::Task<Spreading> SpreadFinder::Find(k8s::Client* client, const ClusterResource* cluster, LiveObjects live,
                                        const Topology* topology, env::MonotonicTime now) {
  if (!found_.move && CrowdedPods(LivePods(*cluster, live)).empty()) {
    *this = SpreadFinder();
    co_return found_;
  }
  const Membership membership = ComputeMembership(*cluster, live, topology);
  const std::vector<PodState> pods = NodePods(membership);
  if (topology == nullptr || !std::ranges::all_of(pods, &PodState::ready)) {
    next_search_ = now;
    const auto moved = found_.move ? std::ranges::find(pods, found_.move->pod.id, &PodState::id) : pods.end();
    if (moved == pods.end() || (moved->exists() && !moved->deleting)) {
      found_.move.reset();
    } else if (!moved->exists()) {
      // If the free Node was cordoned after the search, forget the move. The new Pod would otherwise record
      // that Node as free, and the operator would conclude that the scheduler had refused it.
      const k8s::ObjectName name{"", found_.move->free_node};
      const StatusOr<Json> node = co_await client->Get(k8s::kNodes, name);
      if (node.ok() && !resources::IsSchedulable(*node)) found_.move.reset();
    }
    co_return found_;
  }
  if (now < next_search_) co_return found_;
  Search search(*client, *cluster, live, membership.nodes, pods, *topology);
  Spreading found = co_await search.Run();
  if (found.move && found_.move) found.move->confirmed = found.move->pod.uid == found_.move->pod.uid;
  found_ = std::move(found);
  next_search_ = now + ResyncInterval(kMinSearchInterval, search.nodes_read() * kObjectsPerNode);
  co_return found_;
}

}  // namespace dohle::reconcile
