// Collects everything that one reconcile pass needs to know about a Cluster, from Kubernetes and from Kafka.
//
// ClusterObserver is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/patience.h"
#include "lib/env/one_shot.h"
#include "operator/reconcile/balancing/broker_traffic.h"
#include "operator/reconcile/balancing/copy_permits.h"
#include "operator/reconcile/certificates/load_monitor.h"
#include "operator/reconcile/cluster/broker_versions.h"
#include "operator/reconcile/cluster/expectations.h"
#include "operator/reconcile/cluster/repair_tracker.h"
#include "operator/reconcile/controller/resource_controller.h"
#include "operator/reconcile/healing/node_states.h"
#include "operator/reconcile/kafka/kafka_control.h"
#include "operator/reconcile/membership/voters.h"
#include "operator/reconcile/recovery/recovery_tracker.h"
#include "operator/reconcile/rolling/roll_monitor.h"
#include "operator/reconcile/spreading/spread_finder.h"
#include "operator/reconcile/state/cluster_resource.h"
#include "operator/reconcile/state/live_objects.h"
#include "operator/reconcile/state/pod_state.h"
#include "operator/reconcile/status/cluster_observation.h"
#include "operator/reconcile/tiering/object_storage_observer.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// The state of a Cluster before anything is planned.
struct ClusterSnapshot {
  ClusterObservation observation;  // The fields that the planner and the status reporter set are still empty.
  LiveObjects live;                // The objects that `observation` is based on.
  StorageState storage;            // It is only observed while a claim or a retained volume needs attention.
  std::optional<ObservedRoutes> routes;  // Set if the Cluster may have routes. `live` then contains them too.
  // The nodes are asked for these only while the quorum has no known leader or is being recovered.
  std::vector<recovery::Report> quorum_reports;
};

// The dependencies of the controller of Clusters and of its parts, besides the ControllerContext. The
// referenced objects must outlive the controller.
struct ClusterDependencies {
  KafkaControl& kafka;
  resources::Options options;
  VersionFetcher fetch_version;            // If it is not set, the brokers' versions stay unknown.
  CertificatesFetcher fetch_certificates;  // If it is not set, all nodes count as up to date.
  QuorumReportFetcher fetch_reports;       // If it is not set, no recovery is proposed.
  SampleSource samples;                    // If it is not set, all partitions count as idle.
  CopyPermits* copies = nullptr;           // It may be null if the copies of Topics need no permits.
  // Returns the names of the suspended Users of a Cluster. If it is not set, there are none.
  std::function<std::vector<std::string>(const k8s::ObjectName& cluster)> suspended_users;
};

// Returns the objects that carry the label of a Cluster.
using LiveLookup = std::function<LiveObjects(const k8s::ObjectName& cluster)>;

class ClusterObserver {
 public:
  // The referenced objects must outlive the observer.
  ClusterObserver(const ControllerContext& context, const ClusterDependencies& dependencies,
                  RollMonitor& rolls, const Expectations& expected, LiveLookup live);

  // Observes `cluster`, which must outlive the result. It never fails, because a Kafka cluster that does not
  // answer is a valid observation. It also runs the canary when a probe is due, which writes to the Kafka
  // cluster. Calls for one Cluster must not overlap.
  // `security` holds the operator's credentials for the Cluster, and it is null if there are none.
  env::Task<ClusterSnapshot> Observe(std::shared_ptr<const ClusterResource> cluster,
                                     std::shared_ptr<const ClientSecurity> security);

  // Returns true if other brokers serve than in the last observation, or if none responds any more. Kubernetes needs
  // half a minute to notice a frozen broker, so the controller calls this between passes. It may overlap Observe().
  env::Task<bool> HaveBrokersChanged(k8s::ObjectName cluster);

  // Returns true if the voters of the last observation have no majority without those whose Pods are now deleted or
  // terminating, as in the restart of the only voter. Returns false if that observation has failed. A request to such a
  // quorum can wait for half a minute, during which the operator would not recreate the Pods.
  bool IsQuorumStopping(const ClusterResource& cluster) const;

  // Must be called when a Pod of `cluster` has disappeared from the cache. If the last known voters have no majority
  // without it, a running Observe() stops waiting for the topology, so that the Pod can be recreated at once.
  void OnPodDeleted(const ClusterResource& cluster);

  // Discards the history of a Cluster that no longer exists. It must not be called while Observe() is in
  // progress for that Cluster.
  void Forget(const k8s::ObjectName& cluster);

 private:
  struct History {
    BrokerTraffic traffic;
    RepairTracker repairs;
    ObjectStorageObserver object_storage;
    UnreachableVoterTracker unreachable_voters;
    SpreadFinder spreading;
    std::string last_responder;  // The broker that responded last. It is tried first, to avoid a hung one.
    // The addresses of the ready brokers. The list is empty if the last observation has failed.
    std::vector<KafkaAddress> addresses;
    std::vector<NodeId> serving;      // The brokers that were not fenced in that observation.
    std::vector<QuorumVoter> voters;  // The voters in the last successful observation.
    absl::Duration duration;          // The time that this observation took.
    bool unresponsive = false;        // True if the last request of HaveBrokersChanged() has failed.
    // The results that ObserveKafka() waits for. OnPodDeleted() sets them, and `interrupted` ends the attempts.
    std::weak_ptr<env::OneShot<StatusOr<Topology>>> awaited_topology;
    std::weak_ptr<env::OneShot<Status>> awaited_survey;
    bool interrupted = false;
    // The delays of observations and of HaveBrokersChanged(). A request that has timed out still records its delay.
    std::shared_ptr<Patience> observations = std::make_shared<Patience>();
    std::shared_ptr<Patience> broker_lists = std::make_shared<Patience>();
    bool quorum_was_lost = false;  // True from a loss of the quorum until the next fast observation.
    // Identifies the last process of each broker that was seen to serve.
    std::map<NodeId, std::string> served;
    bool pods_observed = false;  // True after the first observation by this operator process.
    std::vector<kafka::health::HangingTransaction> hanging_transactions;
    env::MonotonicTime next_transaction_search;
    int64_t failed_transaction_searches = 0;
    // True if the previous pass set the condition RoutesReady, which the cached status may not show yet.
    bool had_routes = false;
    bool may_retain_volumes = true;  // False once no retained PersistentVolume is known to be left.
  };

  // Asks the ready brokers among `pods` in turn, until one of them describes the Kafka cluster.
  env::Task<void> ObserveKafka(std::shared_ptr<const ClusterResource> cluster, std::vector<PodState> pods,
                               std::shared_ptr<const ClientSecurity> security,
                               ClusterObservation* observation);

  // Returns true if `voters` have no majority without those whose Pods are deleted or terminating.
  bool LosesMajority(const ClusterResource& cluster, const std::vector<QuorumVoter>& voters) const;

  // Sets `observation->hanging_transactions`, and searches for them again if that is due.
  env::Task<void> ObserveTransactions(ClusterObservation* observation);

  // Sets `observation->dropped_out`. `before` holds the brokers' Pods from before the topology was read.
  void FindDroppedBrokers(const std::vector<PodState>& before, ClusterObservation* observation);

  // Sets `observation->object_storage`, and discounts the uploaded bytes in its topology.
  env::Task<void> ObserveObjectStorage(std::vector<PodState> brokers, ClusterObservation* observation);

  // Calls ObserveStorage() if the planners need its result.
  env::Task<StorageState> ObserveStorageIfNeeded(const ClusterObservation* observation);

  // Returns true if the Cluster needs routes or may still have some.
  bool MayHaveRoutes(const ClusterResource& cluster);

  const ControllerContext& context_;
  const ClusterDependencies& dependencies_;
  RollMonitor& rolls_;
  const Expectations& expected_;
  const LiveLookup live_;
  BrokerVersions versions_;
  std::map<k8s::ObjectName, History> histories_;
};

}  // namespace dohle::reconcile
