// Plays a load on a model of one topic and its consumers, and scores how a policy scales them. The model feeds the real
// verdict and the real partition decider. It uses virtual time and no randomness, so a run is reproducible.
//
// Loads are multiples of the speed of one consumer. A consumer commits every 5 seconds, and all consumers pause for 3
// seconds in a rebalance. Lag is measured every 5 seconds. A new consumer takes 20 seconds to start.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "operator/api/cluster.h"

namespace dohle::bench {

inline constexpr int32_t kTopicMaxPartitions = 192;

enum class PartitionPolicy {
  kNever,
  kHpa,  // Multiplies the count by the ratio of a metric to its target, as Kubernetes' HorizontalPodAutoscaler does.
  kDohle,
};

enum class ConsumerPolicy {
  kFixed,
  kOnLag,   // The HPA's rule on the lag in records, with at most one consumer for each partition, as in KEDA.
  kOnNeed,  // The Deployment follows GroupVerdict::consumers_needed.
};

struct TopicWorkload {
  std::string name;
  int32_t seconds = 0;
  std::function<double(int32_t second)> load;
  int32_t partitions = 0, consumers = 0;  // The numbers at the start.
  ConsumerPolicy consumer_policy = ConsumerPolicy::kOnNeed;
  double hot_share = 0;         // The share of the load that has one key.
  double database_limit = 1e9;  // The load that all consumers together can handle.
  double partition_target =
      0;  // The load that equals targetBytesPerSecondPerPartition, or 0 if that is not set.
  double lag_threshold_seconds = 10;  // For kOnLag, the lag for each consumer, in seconds of its work.
  int32_t restart_seconds = 0;        // If it is positive, the operator restarts at this interval.
  double discovery_seconds = 0;       // The producers write to new partitions only after this time.
};

struct TopicScore {
  int32_t overloaded_seconds =
      0;  // The time in which a record has waited for longer than the default target.
  int32_t partitions = 0, growths = 0;
  int32_t consumer_changes = 0;
  double consumer_hours = 0;
  // The decider's last reason, message and growth. They are set only for kDohle.
  std::string reason, note;
  std::optional<api::ScalingChange> last_change;
};

TopicScore PlayTopic(const TopicWorkload& workload, PartitionPolicy policy);

// Returns the score of an optimum that knows the future. It grows the topic before the load begins, to the smallest
// size whose overloaded time is within 1% of the run of the best size. Its consumers follow the workload's policy.
TopicScore PlayTopicOptimum(const TopicWorkload& workload);

}  // namespace dohle::bench
