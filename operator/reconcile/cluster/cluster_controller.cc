#include "operator/reconcile/cluster/cluster_controller.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <array>
#include <utility>

#include "operator/reconcile/membership/desired_objects.h"
#include "operator/reconcile/networking/network_policies.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

constexpr int kWorkers = 4;  // The number of Clusters that are reconciled concurrently.

constexpr std::array<const k8s::Resource*, 6> kOwnedKinds = {
    &k8s::kPods,       &k8s::kPersistentVolumeClaims, &k8s::kServices,
    &k8s::kConfigMaps, &k8s::kServiceAccounts,        &k8s::kPodDisruptionBudgets};

// Returns the key of the Cluster that owns `object`, or "" if it has no cluster label.
std::string ClusterOf(const OwnedObject& object) {
  const std::string_view cluster = object.meta.Label(resources::kClusterLabel);
  return cluster.empty() ? std::string() : fmt::format("{}/{}", object.meta.name.ns, cluster);
}

bool SameDesiredState(const k8s::ObjectMeta& a, const k8s::ObjectMeta& b) {
  return a.uid == b.uid && a.generation == b.generation && a.annotations == b.annotations &&
         a.deleting() == b.deleting();
}

}  // namespace

ClusterController::ClusterController(Dependencies dependencies)
    : executor_(dependencies.executor),
      addressing_(dependencies.options.addressing),
      clusters_(dependencies.client, dependencies.random, {k8s::kClusters, dependencies.ns, {}},
                &ReadCluster),
      reconciler_(
          {dependencies.client, dependencies.kafka, dependencies.events, dependencies.executor.clock(),
           clusters_, [this](const k8s::ObjectName& cluster) { return LiveOf(cluster); },
           dependencies.options, credentials_, dependencies.fetch_certificates, dependencies.fetch_version,
           dependencies.samples, dependencies.copies, dependencies.is_leader, dependencies.fetch_reports}),
      controller_(
          "cluster", dependencies.executor, dependencies.random,
          [this](k8s::ObjectName name) { return reconciler_.Reconcile(std::move(name)); },
          dependencies.observer) {
  clusters_.AddHandler([this](const auto& before, const auto& after) {
    // Ignore changes of the status, which the operator writes itself.
    if (before != nullptr && after != nullptr && SameDesiredState(before->meta, after->meta)) return;
    controller_.queue().Add(after != nullptr ? after->meta.name : before->meta.name);
  });
  for (const k8s::Resource* resource : kOwnedKinds) AddKind(dependencies, *resource);
  WatchNetworkPolicies(dependencies);
}

// A Cluster's policies depend on all other policies in its namespace, so this informer has no selector.
void ClusterController::WatchNetworkPolicies(const Dependencies& dependencies) {
  auto informer = std::make_unique<OwnedInformer>(
      dependencies.client, dependencies.random,
      runtime::Reflector::Scope{k8s::kNetworkPolicies, dependencies.ns, {}}, &ReadNetworkPolicy);
  informer->SetIndex([](const OwnedObject& policy) { return policy.meta.name.ns; });
  informer->AddHandler([this](const auto& before, const auto& after) {
    const k8s::ObjectName& name = (after != nullptr ? after : before)->meta.name;
    reconciler_.OnObjectChanged(k8s::kNetworkPolicies, name, after != nullptr ? &after->meta : nullptr);
    const auto& all = clusters_.all();
    for (auto it = all.lower_bound({name.ns, ""}); it != all.end() && it->first.ns == name.ns; ++it)
      controller_.queue().Add(it->first);
  });
  kinds_.push_back({k8s::kNetworkPolicies, std::move(informer)});
}

void ClusterController::AddKind(const Dependencies& dependencies, const k8s::Resource& resource) {
  k8s::Selector owned;
  owned.labels = fmt::format("{}={}", resources::kManagedByLabel, resources::kManagedBy);
  auto informer = std::make_unique<OwnedInformer>(
      dependencies.client, dependencies.random,
      runtime::Reflector::Scope{resource, dependencies.ns, std::move(owned)}, &ReadOwnedObject);
  informer->SetIndex(&ClusterOf);
  informer->AddHandler([this, resource](const auto& before, const auto& after) {
    const OwnedObject& object = after != nullptr ? *after : *before;
    reconciler_.OnObjectChanged(resource, object.meta.name, after != nullptr ? &after->meta : nullptr);
    const std::string_view cluster = object.meta.Label(resources::kClusterLabel);
    if (!cluster.empty()) controller_.queue().Add({object.meta.name.ns, std::string(cluster)});
  });
  kinds_.push_back({resource, std::move(informer)});
}

LiveObjects ClusterController::LiveOf(const k8s::ObjectName& cluster) const {
  LiveObjects live;
  for (const Kind& kind : kinds_) {
    const bool by_namespace = kind.resource == k8s::kNetworkPolicies;
    live[kind.resource.plural] = kind.informer->Under(by_namespace ? cluster.ns : ToString(cluster));
  }
  return live;
}

void ClusterController::Watch(env::StopSignal& stop) {
  env::Spawn(executor_, clusters_.Run(stop));
  for (const Kind& kind : kinds_) env::Spawn(executor_, kind.informer->Run(stop));
}

void ClusterController::StartReconciling() {
  for (const auto& [name, cluster] : clusters_.all()) controller_.queue().Add(name);
  if (!std::exchange(reconciling_, true)) controller_.Start(kWorkers);
}

env::Task<void> ClusterController::Stop() {
  clusters_.Interrupt();
  for (const Kind& kind : kinds_) kind.informer->Interrupt();
  co_await controller_.Stop();
}

std::vector<PodState> ClusterController::ReadyBrokers(const k8s::ObjectName& name) const {
  const auto cluster = clusters_.Get(name);
  if (cluster == nullptr) return {};
  std::vector<PodState> pods = LiveBrokerPods(*cluster, LiveOf(name));
  std::erase_if(pods, [](const PodState& pod) { return !pod.ready; });
  return pods;
}

std::vector<std::string> ClusterController::BrokerHosts(const k8s::ObjectName& name) const {
  std::vector<std::string> hosts;
  for (const PodState& pod : ReadyBrokers(name)) hosts.push_back(pod.pod_ip);
  return hosts;
}

std::optional<KafkaAddress> ClusterController::BrokerAddress(const k8s::ObjectName& name) const {
  const std::vector<PodState> pods = ReadyBrokers(name);
  if (pods.empty()) return std::nullopt;
  const std::shared_ptr<const ClusterResource> cluster = clusters_.Get(name);
  StatusOr<KafkaAddress> address =
      ProbeAddress(*cluster, ReadInternalTls(*cluster, LiveOf(name)), pods.front(), addressing_,
                   OperatorSecurity(credentials_, cluster->meta));
  if (!address.ok()) return std::nullopt;
  return *std::move(address);
}

bool ClusterController::synced() const {
  bool all = clusters_.synced();
  for (const Kind& kind : kinds_) all = all && kind.informer->synced();
  return all;
}

}  // namespace dohle::reconcile
