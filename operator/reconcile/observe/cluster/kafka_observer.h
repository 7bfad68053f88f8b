// Asks the nodes of one Cluster for their state in the background, so that a frozen broker never blocks a reconcile.
//
// A reconcile pass calls Take() to get an observation. If none is ready, Take() starts one and the pass ends.
// The observer requests another pass when the nodes have responded. If they do not respond in time, a pass
// continues with an unknown topology, so that it can still create Pods and report the problem.
//
// Each observation is used by only one pass. An observation is discarded if it began before the last change
// of the spec or before the operator's last step. The safety rules depend on that, because an older topology
// could show a replica as in sync although the operator has just stopped its broker.
//
// The class is not thread-safe. It must be used on one executor, and owned by a shared_ptr.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "lib/env/running_tasks.h"
#include "operator/reconcile/decide/membership/voters.h"
#include "operator/reconcile/decide/rolling/roll_monitor.h"
#include "operator/reconcile/decide/tiering/object_storage_observer.h"
#include "operator/reconcile/observe/cluster/broker_versions.h"
#include "operator/reconcile/observe/cluster/cluster_dependencies.h"
#include "operator/reconcile/observe/cluster/expectations.h"
#include "operator/reconcile/observe/cluster/transaction_search.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

class KafkaObserver : public std::enable_shared_from_this<KafkaObserver> {
 public:
  // The referenced objects must outlive the tasks that `tasks` counts.
  struct Dependencies {
    const ControllerContext& context;
    const ClusterDependencies& cluster;
    RollMonitor& rolls;  // An observation includes the canary's probe if that is due.
    const Expectations& expected;
    const LiveLookup& live;
    env::RunningTasks& tasks;
    std::function<void()> request_pass;
  };
  explicit KafkaObserver(Dependencies dependencies);

  // Returns the observation for a pass over `cluster`, or nullopt if the pass should end and be repeated later.
  // `security` holds the operator's credentials for the Cluster, and it is null if there are none.
  // `pass_began` is the time from which the age of an observation is judged.
  std::optional<KafkaObservation> Take(std::shared_ptr<const ClusterResource> cluster,
                                       std::shared_ptr<const ClientSecurity> security,
                                       env::MonotonicTime pass_began);

  // Must be called after a pass has sent a request to Kafka, or has deleted an object.
  void OnStep() { ++version_; }

  // Asks a broker which brokers are serving. Requests a reconcile pass if the answer differs from the last
  // observation, or if no broker responds. Call this every second, because Kubernetes needs half a minute to
  // notice a frozen broker. A poll is far cheaper than a full observation.
  void PollBrokers();

  // Returns true if so many voters have a deleted or terminating Pod that the others are not a majority. That
  // happens, for example, while the only voter restarts. A request to such a quorum can hang for half a
  // minute. The voters are those of the last successful observation.
  bool IsQuorumStopping(const ClusterResource& cluster) const;

 private:
  // The input of one observation.
  struct Request {
    std::shared_ptr<const ClusterResource> cluster;
    std::vector<PodState> pods;           // The Pods of all nodes.
    std::vector<KafkaAddress> addresses;  // The ready brokers. The one that has responded last comes first.
    Status no_address;                    // Explains why `addresses` is empty.
  };

  Request NewRequest(std::shared_ptr<const ClusterResource> cluster,
                     const std::shared_ptr<const ClientSecurity>& security) const;
  env::Task<void> Observe(Request request, std::shared_ptr<KafkaObserver>, env::RunningTasks::Hold);
  // The arguments of these methods must outlive their tasks.
  env::Task<void> ObserveBrokers(const Request& request, KafkaObservation* result);
  env::Task<StatusOr<Topology>> FindTopology(const Request& request, KafkaObservation* result);
  env::Task<void> ObserveQuorumReports(const Request& request, KafkaObservation* result);
  env::Task<StatusOr<Topology>> TimeTopology(KafkaAddress address, std::shared_ptr<KafkaObserver>,
                                             env::RunningTasks::Hold);
  env::Task<void> CompareBrokers(std::shared_ptr<KafkaObserver>, env::RunningTasks::Hold);

  // Returns `timeout`, extended by twice the time that the last request for the topology took. An overloaded
  // cluster responds slowly, and fixed timeouts would cause retries that add to its load.
  absl::Duration Stretched(absl::Duration timeout) const { return timeout + 2 * topology_duration_; }
  env::MonotonicTime Now() const { return dependencies_.context.env.clock.Now(); }
  KafkaControl& kafka() const { return dependencies_.cluster.kafka; }

  const Dependencies dependencies_;
  BrokerVersions versions_;
  TransactionSearch transactions_;
  TieredTopicSearch tiered_topics_;
  UnreachableVoterTracker unreachable_voters_;

  k8s::ObjectMeta meta_;           // The Cluster of the last call of Take().
  bool has_ready_broker_ = false;  // True if a broker was ready in that call.
  int64_t version_ = 0;  // It is incremented to invalidate all observations that have already started.
  std::optional<env::MonotonicTime> observing_since_;  // It is set while an observation is in progress.
  bool pass_waits_ = false;                            // True if the last pass had no observation.
  bool polling_ = false;
  std::optional<KafkaObservation> result_;  // The observation that no pass has taken yet.
  int64_t result_version_ = 0;
  KafkaObservation without_topology_;  // The parts of the last observation that need no quorum.

  // These describe the last successful observation. `addresses_` is empty if a later one has failed.
  std::vector<KafkaAddress> addresses_;
  std::vector<NodeId> serving_;
  std::vector<QuorumVoter> voters_;
  absl::Duration topology_duration_;
  std::string preferred_broker_;  // The broker that is asked first.
  bool poll_failed_ = false;      // True if no broker has answered the last poll.
};

}  // namespace dohle::reconcile
