// Decides from the load over time whether a topic needs more partitions. The logic is pure, and its state is
// plain data that belongs to one topic. Partitions cannot be removed again, so it prefers growing late to
// growing needlessly.
//
// The further the throughput exceeds the target, the sooner the topic grows. It must be 2 times the target
// for 3 seconds, 1.4 times for 15 seconds, or 1.1 times for a minute. Each third of the window must exceed
// that threshold, so a spike never causes growth. The new size is based on the median of the thirds and is at
// least 1.5 times the old size. A load that rises from A to B therefore causes at most log1.5(B/A) + 1 steps.
//
// Consumer lag causes growth only if more partitions would help. The group must have at least one consumer
// for each partition, no partition may be stuck, at least half of the partitions must lag, and the group must
// not be about to catch up.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/growth_obstacle.h"
#include "operator/api/topic.h"
#include "operator/reconcile/autoscaling/rate_history.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile::autoscaling {

// The maximum number of replicas per broker, as recommended for Apache Kafka.
inline constexpr int64_t kMaxReplicasPerBroker = 4000;

// The autoscaling settings of a Topic. A target of 0 is disabled.
struct PartitionLimits {
  int32_t max_partitions = 1;   // The maximum number of partitions.
  double bytes_per_second = 0;  // The target produce rate of each partition.
  double lag_seconds = 0;       // The target consumer lag.
  // With kStrict, the topic grows only if it is known to have no record with a key, because adding partitions
  // changes the partition of a key.
  api::KeyOrder key_order = api::KeyOrder::kStrict;
  // If true, the brokers keep the order of the keys, so `key_order` has no effect. The topic grows by whole factors.
  bool preserves_key_order = false;
  int32_t approved_partitions = 0;  // Up to this number, PartitionObservation::obstacle has no effect.
};
// `spec` must have autoscaling.
PartitionLimits LimitsOf(const api::TopicSpec& spec);

// The lag of one consumer group on the topic.
struct GroupLag {
  struct Partition {
    int32_t index = 0;
    int64_t committed = 0;
    int64_t records = 0;  // The lag in records.
    double seconds = 0;   // The lag in seconds, or a lower bound for it. It is 0 if nothing is known.
  };
  std::string group;
  std::optional<int> members;  // The number of consumers, or nullopt if unknown.
  std::vector<Partition> partitions;
};

struct PartitionObservation {
  int64_t time_ms = 0;  // The current time on any monotonic clock.
  int32_t partitions = 0;
  // The produce rate since the previous observation, or nullopt if unknown.
  std::optional<double> bytes_in_per_second;
  bool keyless = false;           // True if it is known that no record of the topic has a key.
  std::optional<bool> compacted;  // Whether cleanup.policy includes `compact`, or nullopt if unknown.
  // The largest number of partitions that the brokers can hold for this topic.
  int32_t max_partitions_that_fit = INT32_MAX;
  // The consumer groups, or nullopt if there is no new measurement. Lag is measured only every few seconds.
  std::optional<std::vector<GroupLag>> groups;
  // Set if growth could stop an application. Finding that out is expensive, so see WouldGrow().
  std::optional<kafka::GrowthObstacle> obstacle;
  // True if a broker refuses new records for lack of space. Like `obstacle`, it is only determined before a growth.
  bool has_full_volume = false;
};

// The values of PartitionDecision::reason. The first two accompany a decision to grow.
namespace partition_reason {
inline constexpr std::string_view kBytes = "BytesPerSecond";
inline constexpr std::string_view kLag = "Lag";
inline constexpr std::string_view kWithinTargets = "WithinTargets";
inline constexpr std::string_view kNoData = "NothingKnownYet";
// These explain why the topic does not grow although the load requires it.
inline constexpr std::string_view kMaxPartitions = "MaxPartitions";
inline constexpr std::string_view kClusterFull = "ClusterIsFull";
inline constexpr std::string_view kKeyOrder = "KeyOrderStrict";
inline constexpr std::string_view kVolumeFull = "VolumeFull";
inline constexpr std::string_view kCompacted = "Compacted";
inline constexpr std::string_view kUnknownPolicy = "CleanupPolicyUnknown";
inline constexpr std::string_view kCountInUse = reconcile::topic_reason::kCountInUse;
inline constexpr std::string_view kUnknownReaders = reconcile::topic_reason::kUnknownReaders;
// These explain why more partitions would not help a lagging group.
inline constexpr std::string_view kFewConsumers = "FewerConsumersThanPartitions";
inline constexpr std::string_view kUnknownConsumers = "ConsumersUnknown";
inline constexpr std::string_view kStuck = "ConsumerStuck";
inline constexpr std::string_view kUneven = "FewPartitionsBehind";
}  // namespace partition_reason

struct PartitionDecision {
  bool grow = false;
  // The number of partitions that the load requires. It is never below the current number. If `grow` is
  // true, it is within the limits.
  int32_t wanted = 0;
  std::string reason;
  std::string note;  // A sentence that explains the decision with the measured figures.
};

// The history that DecidePartitions() keeps between calls. Start with a default-constructed value.
struct PartitionScalingState {
  RateHistory bytes{60'000};
  int64_t last_ms = -1;
  std::optional<int64_t> grown_ms;
  // The last decision in which something prevented growth. It is reported for ten more minutes after the
  // cause has disappeared, so that the status does not flap.
  PartitionDecision blocked_decision;
  std::optional<int64_t> blocked_ms;

  // The state of a lagging group at the start of its current evaluation window.
  struct Group {
    int64_t since_ms = 0;
    int64_t records = 0;
    std::map<int32_t, int64_t> committed;
  };
  std::map<std::string, Group> groups;
  std::optional<PartitionDecision> lag;  // The result of the last complete evaluation window.
  int64_t lag_ms = 0;                    // The time when that window ended.
  int32_t lag_partitions = 0;            // The number of partitions at that time.
};

// Returns true if adding partitions can neither separate records that must stay in one partition nor stop an
// application.
bool IsSafeToGrow(const PartitionLimits& limits, const PartitionObservation& observed);

// Returns true if DecidePartitions() would decide to grow. Only then does PartitionObservation::obstacle matter.
bool WouldGrow(const PartitionLimits& limits, const PartitionObservation& observed,
               PartitionScalingState state);

// Turns a decision to grow into one that reports `obstacle`.
PartitionDecision BlockedBy(const kafka::GrowthObstacle& obstacle, PartitionDecision decision);

// Returns the decision for the observation `observed` and updates `state`. Call it for every observation, in
// chronological order. A decision to grow is returned only once, so the caller must remember it until the
// partitions exist. For the next 10 seconds, the result is kWithinTargets.
PartitionDecision DecidePartitions(const PartitionLimits& limits, const PartitionObservation& observed,
                                   PartitionScalingState& state);

}  // namespace dohle::reconcile::autoscaling
