#include "operator/reconcile/controllers/cluster/cluster_controller.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <array>
#include <utility>

#include "operator/reconcile/controllers/cluster/cluster_metrics.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/networking/network_policies.h"
#include "operator/reconcile/report/cluster_status.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

constexpr int kWorkers = 4;  // The number of Clusters of one namespace that are reconciled concurrently.

constexpr std::array<const k8s::Resource*, 6> kOwnedKinds = {
    &k8s::kPods,       &k8s::kPersistentVolumeClaims, &k8s::kServices,
    &k8s::kConfigMaps, &k8s::kServiceAccounts,        &k8s::kPodDisruptionBudgets};

// Returns the key of the Cluster that owns `object`, or "" if it has no cluster label.
std::string ClusterOf(const TimedObject& object) {
  const std::string_view cluster = object.meta.Label(resources::kClusterLabel);
  return cluster.empty() ? std::string() : fmt::format("{}/{}", object.meta.name.ns, cluster);
}

bool SameDesiredState(const k8s::ObjectMeta& a, const k8s::ObjectMeta& b) {
  return a.uid == b.uid && a.generation == b.generation && a.annotations == b.annotations &&
         a.deleting() == b.deleting();
}

}  // namespace

ClusterController::ClusterController(ControllerContext context, const ClusterDependencies& dependencies)
    : context_(std::move(context)),
      addressing_(dependencies.options.addressing),
      samples_(dependencies.samples),
      clusters_(context_.client, context_.env.random, context_.ScopeOf(k8s::kClusters), &ReadCluster),
      reconciler_(context_, dependencies, clusters_, std::bind_front(&ClusterController::LiveOf, this),
                  credentials_, std::bind_front(&ClusterController::Wake, this)),
      controller_(
          "cluster", context_.executor, context_.env.random,
          [this](k8s::ObjectName name) { return Reconcile(std::move(name)); }, context_.observer) {
  clusters_.AddHandler([this](const auto& before, const auto& after) {
    // Ignore changes of the status, which the operator writes itself.
    if (before != nullptr && after != nullptr && SameDesiredState(before->meta, after->meta)) return;
    controller_.queue().Add(after != nullptr ? after->meta.name : before->meta.name);
  });
  for (const k8s::Resource* resource : kOwnedKinds) AddKind(*resource);
  WatchNetworkPolicies();
}

env::Task<runtime::Reconciled> ClusterController::Reconcile(k8s::ObjectName name) {
  runtime::Reconciled result = co_await reconciler_.Reconcile(name);
  // A step that keeps failing must not slow down the other changes, so this limits the back-off.
  if (!result.ok()) controller_.queue().AddAfter(name, kClusterPoll);
  // The status must also report an observation that takes too long.
  if (result.ok() && *result == runtime::kUnfinished) controller_.queue().AddAfter(name, kClusterResync);
  co_return result;
}

ClusterController::OwnedInformer::Decode ClusterController::DecoderOfNextKind(
    StatusOr<OwnedObject> (*read)(const k8s::Json&)) {
  return [this, read, index = kinds_.size()](const k8s::Json& json) -> StatusOr<TimedObject> {
    DOHLE_ASSIGN_OR_RETURN(OwnedObject object, read(json));
    const OwnedInformer& informer = *kinds_[index].informer;
    const OwnedInformer::Ref previous = informer.Get(object.meta.name);
    return TimedObject(std::move(object), previous.get(), !informer.synced(), context_.env.clock);
  };
}

// The NetworkPolicies that the operator creates for a Cluster depend on all other policies in the namespace.
// This informer therefore has no label selector.
void ClusterController::WatchNetworkPolicies() {
  auto informer = std::make_unique<OwnedInformer>(context_.client, context_.env.random,
                                                  context_.ScopeOf(k8s::kNetworkPolicies),
                                                  DecoderOfNextKind(&ReadNetworkPolicy));
  informer->SetIndex([](const TimedObject& policy) { return policy.meta.name.ns; });
  informer->AddHandler([this](const auto& before, const auto& after) {
    const k8s::ObjectName& name = (after != nullptr ? after : before)->meta.name;
    reconciler_.OnObjectChanged(k8s::kNetworkPolicies, name, after != nullptr ? &after->meta : nullptr);
    const auto& all = clusters_.all();
    for (auto it = all.lower_bound({name.ns, ""}); it != all.end() && it->first.ns == name.ns; ++it)
      controller_.queue().Add(it->first);
  });
  kinds_.push_back({k8s::kNetworkPolicies, std::move(informer)});
}

void ClusterController::AddKind(const k8s::Resource& resource) {
  k8s::Selector owned;
  owned.labels = fmt::format("{}={}", resources::kManagedByLabel, resources::kManagedBy);
  auto informer = std::make_unique<OwnedInformer>(context_.client, context_.env.random,
                                                  context_.ScopeOf(resource, std::move(owned)),
                                                  DecoderOfNextKind(&ReadOwnedObject));
  informer->SetIndex(&ClusterOf);
  informer->AddHandler([this, resource](const auto& before, const auto& after) {
    const TimedObject& object = after != nullptr ? *after : *before;
    reconciler_.OnObjectChanged(resource, object.meta.name, after != nullptr ? &after->meta : nullptr);
    const std::string_view cluster = object.meta.Label(resources::kClusterLabel);
    if (cluster.empty()) return;
    controller_.queue().Add({object.meta.name.ns, std::string(cluster)});
  });
  kinds_.push_back({resource, std::move(informer)});
}

LiveObjects ClusterController::LiveOf(const k8s::ObjectName& cluster) const {
  LiveObjects live;
  for (const Kind& kind : kinds_) {
    const bool by_namespace = kind.resource == k8s::kNetworkPolicies;
    OwnedObjects& objects = live[kind.resource.plural];
    for (const auto& [name, object] : kind.informer->Under(by_namespace ? cluster.ns : ToString(cluster)))
      objects.emplace_hint(objects.end(), name, object->Get(context_.env.clock));
  }
  return live;
}

void ClusterController::Watch(env::StopSignal& stop) {
  env::Spawn(context_.executor, clusters_.Run(stop));
  for (const Kind& kind : kinds_) env::Spawn(context_.executor, kind.informer->Run(stop));
  env::Spawn(context_.executor, WatchBrokers(&stop));
}

env::Task<void> ClusterController::WatchBrokers(env::StopSignal* stop) {
  for (;;) {
    const bool stopped = co_await stop->SleepFor(kClusterPoll);
    if (stopped) co_return;
    reconciler_.PollBrokers();
  }
}

void ClusterController::StartReconciling() {
  for (const auto& [name, cluster] : clusters_.all()) controller_.queue().Add(name);
  if (!std::exchange(reconciling_, true)) controller_.Start(kWorkers);
}

env::Task<void> ClusterController::Stop() {
  clusters_.Interrupt();
  for (const Kind& kind : kinds_) kind.informer->Interrupt();
  co_await controller_.Stop();
  co_await reconciler_.Stop();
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

LocatedCluster ClusterController::Locate(const k8s::ObjectName& name) const {
  const std::shared_ptr<const ClusterResource> cluster = clusters_.Get(name);
  LocatedCluster located{.resource = cluster, .outage = context_.WhyIgnored(name.ns)};
  located.ignored = !located.outage.empty();
  if (cluster == nullptr) return located;
  if (!located.ignored) located.outage = OutageMessage(cluster->status);
  located.unwritable_topics = reconciler_.reporter().UnwritableTopics(name);
  // The store may still hold the credentials of a deleted Cluster of the same name.
  const auto credentials = credentials_.Get(name);
  if (credentials != nullptr && credentials->cluster_uid == cluster->meta.uid)
    located.credentials = credentials;
  const std::vector<PodState> pods = ReadyBrokers(name);
  located.tiering = TieringReportsOf(cluster->spec, samples_ ? samples_(ToString(name)) : nullptr,
                                     context_.env.clock.Now(), pods);
  // Other controllers get no address until the status has the cluster id. They must create nothing in Kafka
  // before then, because the manager marks (lib/kafka/manager_mark.h) and the records of the backup refer to
  // that id.
  if (pods.empty() || cluster->status.cluster_id.empty()) return located;
  StatusOr<KafkaAddress> address =
      ProbeAddress(*cluster, ReadInternalTls(*cluster, LiveOf(name)), pods.front(), addressing_,
                   OperatorSecurity(credentials_, cluster->meta));
  if (address.ok()) located.address = *std::move(address);
  return located;
}

void ClusterController::Collect(runtime::MetricSink& sink) const {
  sink.Gauge("dohle_operator_queue_depth", "The number of resources that are waiting to be reconciled.");
  sink.Sample({{"controller", "cluster"}}, static_cast<double>(controller_.queue().depth()));
  CollectClusterState(clusters_, reconciler_, sink);
  if (!context_.is_leader()) return;
  CollectClusterWork(clusters_, reconciler_.reporter(), std::bind_front(&ClusterController::LiveOf, this),
                     context_.env.clock.Now().nanoseconds() / 1'000'000, sink);
}

bool ClusterController::synced() const {
  bool all = clusters_.synced();
  for (const Kind& kind : kinds_) all = all && kind.informer->synced();
  return all;
}

}  // namespace dohle::reconcile
