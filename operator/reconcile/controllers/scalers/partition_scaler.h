// The autoscaler for Topics that have spec.autoscaling. It evaluates each sample of their load and stores the
// latest decision for each topic. It notifies the TopicController of new decisions, and the TopicReconciler
// then adds the partitions.
//
// The last growth and its outcome are stored in the Topic's status. All other state is only in memory, because it is
// rebuilt soon after a restart of the operator.
//
// PartitionScaler is not thread-safe. It must be used on one executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/client/topic_readers.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "operator/reconcile/controllers/topic/topic_controller.h"
#include "operator/reconcile/controllers/topic/topic_scaling.h"
#include "operator/reconcile/decide/autoscaling/scaler_report.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"

namespace dohle::reconcile::autoscaling {

class PartitionScaler {
 public:
  // The dependencies of the autoscaler, which must outlive it. `key` is the KafkaKey() of a Kafka cluster.
  struct Dependencies {
    env::Executor& executor;
    // The samples of an external cluster have no brokers, so its topics can only scale on lag.
    SampleSource samples;
    // Returns the latest consumer lag, or null if it has not been measured yet.
    std::function<std::shared_ptr<const kafka::lag::LagSnapshot>(const std::string& key)> lag;
  };
  explicit PartitionScaler(Dependencies dependencies) : dependencies_(std::move(dependencies)) {}

  // Runs the autoscaler until `stop` is signalled. `topics` must outlive the returned task.
  //
  // Evaluations in progress continue to use this object and `stop` after the task has completed, and there is
  // no way to wait for them. The caller must therefore stop the executor before it destroys either object.
  env::Task<void> Run(TopicController* topics, env::StopSignal* stop);

  // Returns the latest decision for a topic, or nullopt if it has no autoscaling or was not evaluated yet.
  std::optional<TopicScaling> Of(const std::string& key, const std::string& topic) const;
  // Returns the latest evaluation of each topic that is being autoscaled, for metrics.
  ScalerReports Reports() const;
  // Returns how often the autoscaler needs a sample of the cluster `key`. It is infinite if it needs none.
  absl::Duration SampleInterval(const std::string& key) const;

 private:
  struct Topic {
    PartitionScalingState state;
    TopicScaling scaling;
    ScalerReport report;
    std::optional<std::vector<GroupLag>> groups;  // They come from Cluster::lag.
    int64_t requested_ms = 0;                     // The time when scaling.partitions was last set.
  };
  struct Cluster {
    SampleWindow window;
    std::map<std::string, Topic, std::less<>> topics;
    std::shared_ptr<const kafka::lag::LagSnapshot> lag;  // The snapshot that was last evaluated.
    env::MonotonicTime lag_expires;
    // The groups that read each topic. They are fetched only while the load of some topic demands more
    // partitions.
    kafka::client::TopicReaders readers;
    bool has_full_volume = false;  // It expires together with `readers`.
    env::MonotonicTime readers_expire;
    int64_t brokers = 0;
    bool busy = false;  // True while this cluster is being evaluated.
  };

  // The input of one evaluation of a Kafka cluster.
  struct EvaluationInput {
    std::vector<TopicRef> resources;  // The Topics that have autoscaling.
    std::shared_ptr<KafkaClient> client;
    int64_t replicas = 0;  // The number of replicas of all topics.
  };
  void FindAutoscaledTopics(const TopicController& topics);
  // Evaluates the topics of one cluster, and notifies `topics` of new decisions.
  env::Task<void> Evaluate(std::string key, EvaluationInput input, TopicController* topics,
                           env::StopSignal* stop);
  // Makes `cluster.lag` the latest measurement. Returns true if it is a new one.
  bool RefreshLag(const std::string& key, Cluster& cluster) const;
  // Sets `observed->obstacle` and `observed->has_full_volume` if the topic `name` is about to grow.
  env::Task<void> CheckObstacles(KafkaClient* kafka, Cluster* cluster, std::string name,
                                 PartitionLimits limits, PartitionObservation* observed);
  // Returns true if the Topic must be reconciled.
  bool Decide(Topic& topic, const PartitionLimits& limits, const PartitionObservation& observed);

  const Dependencies dependencies_;
  std::map<std::string, Cluster> clusters_;
  std::map<std::string, std::vector<TopicRef>> scaled_;  // The Topics that have autoscaling, by key.
  // The informer's change count and the number of Kafka clusters when `scaled_` was built.
  std::optional<std::pair<uint64_t, size_t>> scaled_version_;
};

}  // namespace dohle::reconcile::autoscaling
