#include "operator/reconcile/membership/desired_objects.h"

#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "operator/reconcile/healing/wipe_history.h"
#include "operator/reconcile/membership/controller_membership.h"
#include "operator/reconcile/membership/controller_volume_replacement.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/upgrading/upgrade_steps.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"
#include "operator/resources/pod_parts.h"

namespace dohle::reconcile {
namespace {

const OwnedObjects& ObjectsOfKind(const LiveObjects& live, const k8s::Resource& resource) {
  static const OwnedObjects* const kNone = new OwnedObjects;
  const auto it = live.find(resource.plural);
  return it == live.end() ? *kNone : it->second;
}

resources::ServiceAddressesByName Services(const LiveObjects& live) {
  resources::ServiceAddressesByName facts;
  for (const auto& [name, service] : ObjectsOfKind(live, k8s::kServices)) {
    facts[name.name] = resources::ReadServiceAddresses(*service->body);
  }
  return facts;
}

// Keeps the ConfigMap with a Pod's server.properties for as long as that Pod exists. The history of replaced
// volumes is kept for as long as the Cluster exists.
void KeepConfigsInUse(const ClusterResource& cluster, const LiveObjects& live,
                      std::vector<resources::DesiredObject>* desired) {
  std::set<std::string> names = {WipeHistoryName(cluster)};
  for (const auto& [name, pod] : ObjectsOfKind(live, k8s::kPods))
    names.insert(resources::PropertiesMapOf(*pod->body));
  for (const resources::DesiredObject& object : *desired) {
    if (object.resource == k8s::kConfigMaps) names.erase(k8s::FindString(object.body, "metadata.name"));
  }
  const OwnedObjects& maps = ObjectsOfKind(live, k8s::kConfigMaps);
  for (const std::string& name : names) {
    const auto map = maps.find({cluster.meta.name.ns, name});
    if (map != maps.end()) desired->push_back({k8s::kConfigMaps, *map->second->body, ""});
  }
}

}  // namespace

std::vector<resources::DesiredObject> DesiredObjects(const ClusterResource& cluster,
                                                     const Membership& membership, const LiveObjects& live,
                                                     const resources::Options& options) {
  api::ClusterSpec spec = cluster.spec;
  spec.brokers = static_cast<int32_t>(membership.members.size());
  spec.image = BrokerImage(cluster, BrokerPods(cluster, membership, live), options);
  std::vector<resources::Member> members = membership.members;
  if (cluster.spec.storage.scale_down_policy == api::DeletionPolicy::kDelete)
    std::erase_if(members, [](const auto& member) { return member.removal == resources::Removal::kDone; });
  std::vector<resources::DesiredObject> desired = resources::BuildObjects(
      {cluster.meta, spec, options, membership.quorum, std::move(members), membership.controllers},
      Services(live));
  SizeControllerClaims(cluster, live, &desired);
  KeepConfigsInUse(cluster, live, &desired);
  return desired;
}

void HoldEvictions(const ClusterResource& cluster, const Topology& topology,
                   std::vector<resources::DesiredObject>* desired) {
  const bool under_replicated =
      std::any_of(topology.partitions.begin(), topology.partitions.end(),
                  [](const auto& p) { return p.in_sync.size() + p.adding.size() < p.replicas.size(); });
  if (!under_replicated) return;
  const std::string name = resources::DisruptionBudgetName(cluster.meta.name.name);
  for (resources::DesiredObject& object : *desired) {
    if (object.resource != k8s::kPodDisruptionBudgets) continue;
    if (k8s::FindString(object.body, "metadata.name") != name) continue;
    k8s::Json& min_available = object.body["spec"]["minAvailable"];
    if (min_available > 0) min_available = min_available.get<int64_t>() + 1;
  }
}

std::vector<PodState> BrokerPods(const ClusterResource& cluster, const Membership& membership,
                                 const LiveObjects& live) {
  std::vector<PodState> pods;
  const OwnedObjects& existing = ObjectsOfKind(live, k8s::kPods);
  for (const resources::Member& member : membership.members) {
    PodState pod;
    const auto it =
        existing.find({cluster.meta.name.ns, resources::PodName(cluster.meta.name.name, member.id)});
    if (it != existing.end()) pod = ReadPodState(*it->second);
    pod.broker = NodeId(member.id);
    if (member.runs || !pod.name.empty()) pods.push_back(std::move(pod));
  }
  return pods;
}

std::vector<PodState> LiveBrokerPods(const ClusterResource& cluster, const LiveObjects& live) {
  std::vector<PodState> pods = BrokerPods(cluster, ComputeMembership(cluster, live, nullptr), live);
  std::erase_if(pods, [](const PodState& pod) { return pod.name.empty(); });
  return pods;
}

std::vector<PodState> LivePods(const ClusterResource& cluster, const LiveObjects& live) {
  const Membership membership = ComputeMembership(cluster, live, nullptr);
  std::vector<PodState> pods = BrokerPods(cluster, membership, live);
  for (PodState& pod : ControllerPods(cluster, membership, live)) pods.push_back(std::move(pod));
  std::erase_if(pods, [](const PodState& pod) { return pod.name.empty(); });
  return pods;
}

std::vector<api::ListenerStatus> ListenerAddresses(const ClusterResource& cluster, const LiveObjects& live,
                                                   const resources::Options& options) {
  std::string node_address;
  for (const PodState& pod : LiveBrokerPods(cluster, live)) {
    if (!pod.host_ip.empty()) node_address = pod.host_ip;
  }
  return resources::ListenerAddresses({cluster.meta, cluster.spec, options}, Services(live), node_address);
}

std::string ProbeAddress(const ClusterResource& cluster, const PodState& pod) {
  return fmt::format("{}:{}", pod.pod_ip, resources::InterBrokerListener(cluster.spec).port);
}

}  // namespace dohle::reconcile
