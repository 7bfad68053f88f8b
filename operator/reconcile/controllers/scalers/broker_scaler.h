// The autoscaler for Clusters that have spec.autoscaling. It evaluates the load of their brokers every few
// seconds and writes the result of DecideBrokers() to the scale subresource, as a HorizontalPodAutoscaler
// would. The ClusterReconciler then adds or removes the brokers. The autoscaler also writes
// status.autoscaling, with its own field manager.
//
// After a restart of the operator, the stabilization windows start again. The last change and a
// recurring peak are recovered from the status.
//
// BrokerScaler is not thread-safe. It must be used on one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/decide/autoscaling/broker_decider.h"
#include "operator/reconcile/decide/autoscaling/scaler_report.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile::autoscaling {

inline constexpr std::string_view kAutoscalerFieldManager = "dohle-autoscaler";
inline constexpr absl::Duration kBrokerEvaluationInterval = absl::Seconds(5);

class BrokerScaler {
 public:
  // The dependencies of the autoscaler. All referenced objects must outlive it.
  struct Dependencies {
    env::Executor& executor;
    k8s::Client& client;
    EventSink& events;
    KafkaClients& kafka;
    const runtime::Informer<ClusterResource>& clusters;
    SampleSource samples;
    ClusterLookup locate;
    // Returns true if this operator is the elected leader.
    std::function<bool()> is_leader;
    // Returns the objects that belong to a Cluster. The scaler reads the sizes of the claims.
    std::function<LiveObjects(const k8s::ObjectName& cluster)> live;
  };
  explicit BrokerScaler(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Runs the autoscaler until `stop` is signalled. Clusters that are paused, invalid or being deleted are
  // skipped, and only the elected leader scales a Cluster.
  //
  // Evaluations in progress continue to use this object after the task has completed, and there is no way to
  // wait for them. The caller must therefore stop the executor before it destroys this object.
  env::Task<void> Run(env::StopSignal* stop);

  // Returns the latest evaluation of each Cluster that is being autoscaled, for metrics.
  ScalerReports Reports() const;
  // Returns how often the autoscaler needs a sample of the cluster `key`. It is infinite if it needs none.
  absl::Duration SampleInterval(const std::string& key) const;

 private:
  using Ref = std::shared_ptr<const ClusterResource>;
  struct Cluster {
    std::string uid;
    BrokerScalingState state;
    ScalerReport report;
    SampleWindow window;
    // These fields are refreshed together. The topology is empty until it has been read.
    Topology topology;
    std::vector<BrokerReading> disks;
    int32_t max_replication_factor = 1;
    std::map<int32_t, std::optional<double>> predictions;  // The key is the number of brokers.
    std::optional<int64_t> disks_ms;
    bool was_moving = false;                       // The value of IsMoving() at the previous evaluation.
    std::optional<api::AutoscalingStatus> status;  // The status that was last written.
    int64_t written_ms = 0;
    int64_t retry_ms = 0;
    bool busy = false;  // True while this cluster is being evaluated.
  };

  env::Task<void> Evaluate(Ref resource);
  Cluster& ClusterOf(const ClusterResource& resource);
  // Returns the input for DecideBrokers(). Its callbacks refer to `resource` and `cluster`, so both must
  // outlive it.
  BrokerObservation Observe(const ClusterResource& resource, Cluster& cluster) const;
  env::Task<void> ReadTopology(Ref resource, Cluster* cluster);
  env::Task<void> ApplyDecision(Ref resource, Cluster* cluster, BrokerDecision decision);
  env::Task<void> Scale(Ref resource, Cluster* cluster, BrokerDecision* decision);
  // Returns the part of the status that a restarted operator needs.
  api::AutoscalingStatus MemoryOf(const Cluster& cluster) const;
  env::Task<void> WriteStatus(Ref resource, std::optional<api::AutoscalingStatus> status);
  int64_t NowMs() const { return dependencies_.executor.clock().Now().nanoseconds() / 1'000'000; }

  const Dependencies dependencies_;
  std::map<k8s::ObjectName, Cluster> clusters_;
};

// Returns why the status of `cluster` forbids removing a broker now, or "" if it does not.
std::string ScaleInBlocker(const ClusterResource& cluster);

}  // namespace dohle::reconcile::autoscaling
