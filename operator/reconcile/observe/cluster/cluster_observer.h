// Collects everything that one reconcile pass needs to know about a Cluster. It reads Kubernetes and the latest metrics,
// and combines them with the result of kafka_observer.h. It sends no request to a broker.
//
// Use one object for each Cluster. It is not thread-safe, and its tasks must not overlap.
#pragma once

#include <memory>
#include <optional>

#include "operator/reconcile/decide/balancing/broker_traffic.h"
#include "operator/reconcile/decide/healing/node_states.h"
#include "operator/reconcile/decide/spreading/spread_finder.h"
#include "operator/reconcile/decide/tiering/object_storage_observer.h"
#include "operator/reconcile/observe/cluster/cluster_dependencies.h"
#include "operator/reconcile/observe/cluster/dropped_brokers.h"
#include "operator/reconcile/observe/cluster/repair_tracker.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

// The state of a Cluster before anything is planned.
struct ClusterSnapshot {
  ClusterObservation observation;  // The fields that the planner and the status reporter set are still empty.
  LiveObjects live;                // The objects that `observation` is based on.
  // The StorageClasses and PersistentVolumes. They are only read while a claim is missing, unbound, deleted
  // or due for a replacement, or while a retained volume may exist.
  StorageState storage;
  // The Gateway API routes. This is set if the Cluster needs routes or may still have some, and `live` then
  // contains the routes too.
  std::optional<ObservedRoutes> routes;
};

class ClusterObserver {
 public:
  // The referenced objects must outlive the observer.
  ClusterObserver(const ControllerContext& context, const ClusterDependencies& dependencies,
                  const LiveLookup& live)
      : context_(context), dependencies_(dependencies), live_(live) {}

  // Observes `cluster`, which must outlive the result. It never fails, because whatever it cannot read stays unknown.
  env::Task<ClusterSnapshot> Observe(std::shared_ptr<const ClusterResource> cluster, KafkaObservation kafka);

 private:
  // Adds the findings from the brokers' latest metrics to `observation` and its topology.
  env::Task<void> ObserveMetrics(ClusterObservation* observation);
  // Calls ObserveStorage() if the planners need its result.
  env::Task<StorageState> ObserveStorageIfNeeded(const ClusterObservation* observation);
  // Reads the Cluster's objects from the cache, and derives the state of its nodes.
  void ReadObjects(const NodeStates& node_states, ClusterSnapshot* observed);
  // Returns true if the Cluster needs routes or may still have some.
  bool MayHaveRoutes(const ClusterResource& cluster) const;
  bool local_mode() const { return dependencies_.options.addressing != resources::Addressing::kDns; }

  const ControllerContext& context_;
  const ClusterDependencies& dependencies_;
  const LiveLookup& live_;
  BrokerTraffic traffic_;
  RepairTracker repairs_;
  ObjectStorageObserver object_storage_;
  SpreadFinder spreading_;
  DroppedBrokerFinder dropped_brokers_;
  bool had_routes_ = true;          // False once no route is known to be left.
  bool may_retain_volumes_ = true;  // False once no retained PersistentVolume is known to be left.
};

}  // namespace dohle::reconcile
