#include "operator/reconcile/decide/membership/desired_objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/upgrading/upgrade_steps.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"
#include "operator/resources/services.h"

namespace dohle::reconcile {
namespace {

resources::ServiceAddressesByName Services(const LiveObjects& live) {
  resources::ServiceAddressesByName facts;
  for (const auto& [name, service] : ObjectsOfKind(live, k8s::kServices)) {
    facts[name.name] = resources::ReadServiceAddresses(*service->body);
  }
  return facts;
}

// Keeps the ConfigMap with a Pod's server.properties for as long as that Pod exists. The history of replaced
// volumes is kept for as long as the Cluster exists.
void KeepConfigsInUse(const ClusterResource& cluster, const Nodes& nodes, const LiveObjects& live,
                      std::vector<resources::DesiredObject>* desired) {
  std::set<std::string> names = {resources::WipeHistoryName(cluster.meta.name.name)};
  for (const auto& [id, node] : nodes.by_id) names.insert(node.pod.properties_map);
  for (const resources::DesiredObject& object : *desired) {
    if (object.resource == k8s::kConfigMaps) names.erase(k8s::FindString(object.body, "metadata.name"));
  }
  const OwnedObjects& maps = ObjectsOfKind(live, k8s::kConfigMaps);
  for (const std::string& name : names) {
    const auto map = maps.find({cluster.meta.name.ns, name});
    if (map != maps.end()) desired->push_back({k8s::kConfigMaps, *map->second->body});
  }
}

// The check for drift ignores extra annotations, so it would not notice that the user has removed one from
// the spec of a ServiceAccount. This adds a digest of the desired state, which changes in that case. An
// account that has no annotations and needs none gets no digest, to avoid a needless update.
void TrackAccountAnnotations(const LiveObjects& live, std::vector<resources::DesiredObject>* desired) {
  for (resources::DesiredObject& object : *desired) {
    if (object.resource != k8s::kServiceAccounts) continue;
    const OwnedObject* account = FindLive(live, object.resource, k8s::NameOf(object.body));
    if (object.body["metadata"].contains("annotations") ||
        (account != nullptr && !account->meta.annotations.empty()))
      resources::AddDesiredStateDigest(&object.body);
  }
}

}  // namespace

int32_t BrokersForDefaults(const ClusterResource& cluster, const Membership& membership) {
  const auto brokers = static_cast<int32_t>(membership.brokers().size());
  if (brokers <= cluster.spec.brokers) return brokers;
  int32_t in_force = 0;
  for (const resources::Member& member : membership.brokers()) {
    const std::string& settings = membership.nodes[member.id].pod.settings;
    in_force = std::max(in_force, resources::RecordedDefaultReplicas(settings).value_or(0));
  }
  if (in_force == 0 || in_force >= resources::DefaultReplicasFor(brokers)) return brokers;
  return std::max(cluster.spec.brokers, in_force);
}

std::vector<resources::DesiredObject> DesiredObjects(const ClusterResource& cluster,
                                                     const Membership& membership, const LiveObjects& live,
                                                     const resources::Options& options,
                                                     resources::ObjectCache* cache) {
  const InternalTlsPlan& tls = membership.internal_tls;
  api::ClusterSpec spec = SpecInForce(cluster.spec, tls.state, tls.settings.stage);
  spec.brokers = BrokersForDefaults(cluster, membership);
  const std::vector<PodState> pods = NodePods(membership);
  spec.image = BrokerImage(cluster, WithRole(pods, Role::kBroker), options);
  std::vector<resources::Member> members = membership.members;
  if (cluster.spec.storage.scale_down_policy == api::DeletionPolicy::kDelete) {
    std::erase_if(members, [](const resources::Member& member) {
      return member.role() == Role::kBroker && member.removal == resources::Removal::kDone &&
             !member.may_have_last_copy();
    });
  }
  const resources::ClusterContext subject{
      cluster.meta,         spec, options, membership.quorum, std::move(members), tls.settings,
      cluster.restore_point};
  std::vector<resources::DesiredObject> desired = cache != nullptr
                                                      ? cache->Build(subject, Services(live))
                                                      : resources::BuildObjects(subject, Services(live));

  KeepConfigsInUse(cluster, membership.nodes, live, &desired);
  TrackAccountAnnotations(live, &desired);
  return desired;
}

void HoldEvictions(const ClusterResource& cluster, const Membership& membership, const Topology* topology,
                   NodeDecisions* decisions, bool clients_reconnect) {
  const bool has_served = membership.quorum.formed || !cluster.status.cluster_id.empty();
  if (topology == nullptr && has_served && !cluster.spec.hibernated) {
    decisions->LimitEvictions(Role::kBroker, Evictions::kNone);
    decisions->LimitEvictions(Role::kController, Evictions::kNone);
  }
  const auto is_under_replicated = [](const PartitionInfo& partition) {
    return std::ssize(partition.in_sync) < partition.replication_factor();
  };
  if (clients_reconnect ||
      (topology != nullptr && std::ranges::any_of(topology->partitions, is_under_replicated)))
    decisions->LimitEvictions(Role::kBroker, Evictions::kOnlyUnready);
}

std::vector<PodState> NodePods(const Membership& membership) {
  std::vector<PodState> pods;
  for (const resources::Member& member : membership.members) {
    if (const PodState& pod = membership.nodes[member.id].pod; pod.exists() || member.runs)
      pods.push_back(pod);
  }
  return pods;
}

std::vector<PodState> LiveBrokerPods(const ClusterResource& cluster, const LiveObjects& live) {
  std::vector<PodState> pods = LivePods(cluster, live);
  std::erase_if(pods, [](const PodState& pod) { return pod.role() != Role::kBroker; });
  return pods;
}

std::vector<api::ListenerStatus> ListenerAddresses(const ClusterResource& cluster, const LiveObjects& live,
                                                   const resources::Options& options,
                                                   const InternalTlsPlan& internal_tls) {
  std::string node_address;
  for (const PodState& pod : LiveBrokerPods(cluster, live)) {
    if (!pod.host_ip.empty()) node_address = pod.host_ip;
  }
  const api::ClusterSpec spec = SpecInForce(cluster.spec, internal_tls.state, internal_tls.settings.stage);
  return resources::ListenerAddresses({cluster.meta, spec, options}, Services(live), node_address);
}

StatusOr<KafkaAddress> ProbeAddress(const ClusterResource& cluster, const InternalTlsState& internal_tls,
                                    const PodState& pod, resources::Addressing addressing,
                                    std::shared_ptr<const ClientSecurity> security) {
  if (!internal_tls.OperatorUsesTls()) {
    const api::ClusterSpec spec = SpecInForce(cluster.spec, internal_tls, api::InternalTlsStage::kDisabled);
    return KafkaAddress{fmt::format("{}:{}", pod.pod_ip, resources::InterBrokerListener(spec).port), nullptr,
                        cluster.meta.uid, ToString(cluster.meta.name)};
  }
  if (security == nullptr) {
    return UnavailableError(
        "the operator has no certificate for this Cluster; see the condition CertificatesReady");
  }
  // This is the host that the broker advertises on the port. The operator does not check it in the certificate.
  const k8s::ObjectName& name = cluster.meta.name;
  const std::string host = addressing == resources::Addressing::kDns
                               ? resources::NodeHost(name.name, name.ns, pod.id.value())
                               : pod.pod_ip;
  return KafkaAddress{fmt::format("{}:{}", host, api::kReplicationPort), std::move(security), "",
                      ToString(name)};
}

}  // namespace dohle::reconcile
