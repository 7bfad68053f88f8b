#include "operator/reconcile/observe/cluster/cluster_observer.h"

#include <fmt/format.h>

#include <utility>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/adoption/volume_identity.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/membership/node_racks.h"
#include "operator/reconcile/decide/volumes/unbound_claims.h"
#include "operator/reconcile/observe/state/node.h"

namespace dohle::reconcile {

env::Task<ClusterSnapshot> ClusterObserver::Observe(std::shared_ptr<const ClusterResource> cluster,
                                                    KafkaObservation kafka) {
  const k8s::ObjectName& name = cluster->meta.name;
  ClusterSnapshot observed;
  ClusterObservation& observation = observed.observation;
  static_cast<KafkaObservation&>(observation) = std::move(kafka);
  observation.cluster = cluster.get();
  observation.local_mode = local_mode();
  observation.topology.keeps_racks = !cluster->spec.zones.empty();
  co_await ObserveMetrics(&observation);
  if (!local_mode()) {
    const LiveObjects before = live_(name);
    observation.racks = co_await FindRacks(&context_.client, cluster, before);
    if (MayHaveRoutes(*cluster)) observed.routes = co_await ListRoutes(&context_.client, name);
  }
  const Nodes nodes = ObserveNodes(*cluster, live_(name));
  const NodeStates node_states =
      co_await FindNodeStates(&context_.client, nodes, context_.env.clock.WallTimeMs());
  observed.storage = co_await ObserveStorageIfNeeded(&observation);
  observed.storage.fits_every_zone = local_mode();
  if (!local_mode()) {
    env::Task<Spreading> search = spreading_.Find(&context_.client, cluster.get(), live_(name),
                                                  observation.observed_topology(), context_.env.clock.Now());
    observation.spreading = co_await std::move(search);
  }
  // Read the objects after all requests, so that the plan is based on the latest state.
  ReadObjects(node_states, &observed);
  co_return observed;
}

void ClusterObserver::ReadObjects(const NodeStates& node_states, ClusterSnapshot* observed) {
  ClusterObservation& observation = observed->observation;
  const ClusterResource& cluster = *observation.cluster;
  const int64_t now_ms = context_.env.clock.WallTimeMs();
  LiveObjects& live = observed->live = live_(cluster.meta.name);
  DropStaleObservers(cluster, live, now_ms, &observation.topology.quorum);
  Membership& membership = observation.membership;
  membership = ComputeMembership(cluster, live, observation.observed_topology(), &observed->storage);
  LearnClusterId(now_ms, &membership);
  membership.internal_tls = PlanInternalTls(ReadInternalTls(cluster, live));
  node_states.AddTo(&membership.nodes);
  observation.node_states = node_states.by_name;
  observation.pods = NodePods(membership);
  observation.listeners = ListenerAddresses(cluster, live, dependencies_.options, membership.internal_tls);
  observation.dropped_out = dropped_brokers_.Find(observation);
  if (observed->routes) {
    for (const RoutesOfKind* kind : observed->routes->kinds()) live[kind->resource.plural] = kind->routes;
    observation.routes_condition = RoutesConditionOf(cluster, membership, *observed->routes);
    had_routes_ = observation.routes_condition.has_value();
  }
  if (dependencies_.suspended_users)
    observation.suspended_users = dependencies_.suspended_users(cluster.meta.name);
}

env::Task<void> ClusterObserver::ObserveMetrics(ClusterObservation* observation) {
  const ClusterResource& cluster = *observation->cluster;
  const k8s::ObjectName& name = cluster.meta.name;
  const env::MonotonicTime now = context_.env.clock.Now();
  const std::vector<PodState> brokers = LiveBrokerPods(cluster, live_(name));
  const SampleRef sample = dependencies_.samples ? dependencies_.samples(ToString(name)) : nullptr;
  if (observation->observe_status.ok() && dependencies_.samples)
    traffic_.Update(sample, now, brokers, &observation->topology);
  // Even an expired sample is used here. A broker that has reported damaged replicas must count as damaged
  // until newer metrics show that the repair has finished.
  if (sample != nullptr) {
    RepairTracker::Findings repairs = repairs_.Update(*sample, brokers);
    observation->awaiting_repair = std::move(repairs.damaged);
    observation->without_metrics = std::move(repairs.unknown);
  }
  ObjectStorageFacts facts{TieringReportsOf(cluster.spec, sample, now, brokers)};
  DiscountUploadedBytes(facts.reports, &observation->topology);
  facts.secrets = co_await object_storage_.CheckSecrets(&context_.client, &cluster, now);
  facts.tiered_topics = observation->tiered_topics;
  observation->object_storage = ReportObjectStorage(cluster, dependencies_.options, live_(name),
                                                    observation->observed_topology(), facts);
}

env::Task<StorageState> ClusterObserver::ObserveStorageIfNeeded(const ClusterObservation* observation) {
  const ClusterResource& cluster = *observation->cluster;
  const Membership membership =
      ComputeMembership(cluster, live_(cluster.meta.name), observation->observed_topology());
  // A new Cluster may have the name of a deleted one whose volumes are still retained. The user may have
  // deleted the Cluster and its claims to start without data, so the new Cluster starts. It gets a warning,
  // because the deletion may also have been an accident.
  const bool starts_empty = !membership.quorum.formed && membership.nodes.AllClaims().empty();
  if (starts_empty && cluster.errors.empty() && !cluster.spec.paused) {
    const std::vector<std::string> left = co_await FindVolumesOfPredecessor(&context_.client, &cluster);
    if (!left.empty()) {
      context_.events.Warning(
          k8s::kClusters, cluster.meta, "DataLeftBehind", "StartCluster",
          fmt::format("The Cluster starts without the data of its deleted predecessor, which is retained in "
                      "PersistentVolume {}{}. To use that data instead, delete this Cluster and its claims "
                      "before clients write to it, and follow \"Apply a Cluster over retained volumes\" in "
                      "docs/how-to/restore.md.",
                      left.front(), left.size() == 1 ? "" : fmt::format(" and {} more", left.size() - 1)));
    }
  }
  if (!may_retain_volumes_ && !HasUnsettledClaim(cluster, membership.members, membership.nodes))
    co_return StorageState();
  StorageState storage = co_await ObserveStorage(&context_.client, &cluster, &membership.nodes);
  may_retain_volumes_ = !storage.observed || !storage.retained.empty();
  co_return storage;
}

bool ClusterObserver::MayHaveRoutes(const ClusterResource& cluster) const {
  if (!cluster.errors.empty()) return false;
  return HasGatewayListener(cluster.spec) || had_routes_;
}

}  // namespace dohle::reconcile
