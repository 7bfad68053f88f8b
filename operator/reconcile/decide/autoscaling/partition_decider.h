// Decides from the load over time whether a topic needs more partitions. The logic is pure, and its state is
// plain data that belongs to one topic. Partitions cannot be removed again, so it prefers growing late to
// growing needlessly.
//
// A topic grows for one of two causes. Either producers have exceeded the target rate for a sustained time,
// or a consumer group falls behind because it has too few partitions. The decider then predicts the load of
// the busiest partition and of the busiest consumers (partition_load.h), and adds partitions only if that
// would improve. It does not add more for the same cause until it has seen that the last growth helped
// (growth_effect.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/growth_obstacle.h"
#include "operator/api/topic.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/autoscaling/partition_load.h"
#include "operator/reconcile/decide/autoscaling/rate_history.h"

namespace dohle::reconcile::autoscaling {

// The maximum number of replicas per broker, as recommended for Apache Kafka.
inline constexpr int64_t kMaxReplicasPerBroker = 4000;

// The autoscaling settings of a Topic.
struct PartitionLimits {
  int32_t max_partitions = 1;   // The maximum number of partitions.
  double bytes_per_second = 0;  // The target produce rate of each partition, or 0 if there is none.
  double lag_seconds = api::kDefaultTargetLagSeconds;  // The target consumer lag.
  // With kStrict, the topic grows only if it is known to have no record with a key, because adding partitions
  // changes the partition of a key.
  api::KeyOrder key_order = api::KeyOrder::kStrict;
  // If true, the Topic has spec.preserveKeyOrder, so the brokers keep the order of the keys and `key_order`
  // has no effect. The new partition count must then be a multiple of the old one.
  bool preserves_key_order = false;
  int32_t approved_partitions = 0;  // Up to this number, PartitionObservation::obstacle has no effect.
  bool dry_run = false;             // If true, a growth is only described in the decision's note.
};
// `spec` must have autoscaling.
PartitionLimits LimitsOf(const api::TopicSpec& spec);

struct PartitionObservation {
  int64_t time_ms = 0;     // The current time on any monotonic clock.
  int32_t partitions = 0;  // It must be positive.
  // The produce rate since the previous observation, or nullopt if unknown.
  std::optional<double> bytes_in_per_second;
  std::vector<double> partition_bytes_per_second;  // That rate for each partition. It is empty if unknown.
  bool keyless = false;           // True if it is known that no record of the topic has a key.
  std::optional<bool> compacted;  // Whether cleanup.policy includes `compact`, or nullopt if unknown.
  // The largest number of partitions that the brokers can hold for this topic.
  int32_t max_partitions_that_fit = INT32_MAX;
  // The consumer groups according to the latest measurement of lag, or nullopt if there is no recent one.
  std::optional<std::vector<GroupLag>> groups;
  // Set if adding partitions could stop an application. Finding that out is expensive, so the caller should
  // do it only if WouldGrow() returns true.
  std::optional<kafka::GrowthObstacle> obstacle;
  // True if a broker refuses new records for lack of space. Like `obstacle`, it is only determined before a growth.
  bool has_full_volume = false;
};

// The values of PartitionDecision::reason.
namespace partition_reason {
// The topic grows for this cause, has just grown for it, or would grow without dryRun.
inline constexpr std::string_view kBytes = "BytesPerSecond";
inline constexpr std::string_view kLag = "Lag";
// The topic needs no more partitions.
inline constexpr std::string_view kWithinTargets = "WithinTargets";
inline constexpr std::string_view kNoData = "NothingKnownYet";
// More partitions would help, but a limit forbids them.
inline constexpr std::string_view kMaxPartitions = "MaxPartitions";
inline constexpr std::string_view kClusterFull = "ClusterIsFull";
// More partitions would help, but they could do harm.
inline constexpr std::string_view kKeyOrder = "KeyOrderStrict";
inline constexpr std::string_view kVolumeFull = "VolumeFull";
inline constexpr std::string_view kCompacted = "Compacted";
inline constexpr std::string_view kCountInUse = "PartitionCountInUse";
inline constexpr std::string_view kUnknownReaders = "ReadersUnknown";
// A target is exceeded, but more partitions would not help.
inline constexpr std::string_view kFewConsumers = "FewerConsumersThanPartitions";
inline constexpr std::string_view kStuck = "ConsumerStuck";
inline constexpr std::string_view kHotPartition = "HotPartition";
inline constexpr std::string_view kNoGain = "GrowthWouldNotHelp";
}  // namespace partition_reason

struct PartitionDecision {
  // The number of partitions that the load needs, regardless of the limits. It is never below the current number.
  int32_t wanted = 0;
  std::string reason;
  // Explains the decision with the measured figures. It stays the same while the decision does.
  std::string note;
  // Set if the topic should grow now. `to` is within the limits, and the caller must set `time_ms`.
  std::optional<api::ScalingChange> growth = {};
  // Identifies what `note` is about, such as a partition or an obstacle, without the measured figures. A
  // different subject means that the note must be replaced.
  std::string subject = {};
  std::string group = {};  // The consumer group whose lag causes the decision, if there is one.
};

// The history that DecidePartitions() keeps between calls. Start with a default-constructed value.
struct PartitionScalingState {
  // The last growth, whose outcome DecidePartitions() updates. The caller sets it once the partitions exist, and
  // restores it after a restart.
  std::optional<api::ScalingChange> last_change;

  RateHistory bytes{60'000};
  PartitionRates partition_bytes;
  int64_t last_ms = -1;
  struct Group {
    int32_t members = 0;
    bool lacks_members = false;  // True if the group needs more consumers than `members`.
    bool gets_members = false;   // True if it has ever got further members when it needed them.
    // The time since which the group has been falling behind for lack of partitions.
    std::optional<int64_t> short_since_ms;
  };
  std::map<std::string, Group> groups;
  // A growth that the produce rate calls for, but that is postponed until a consumer group has caught up,
  // because it would slow that group down.
  struct Postponed {
    PartitionDecision decision;
    TopicLoad load;
    int64_t time_ms = 0;  // The last time at which the rate called for it.
  };
  std::optional<Postponed> postponed;
  // The current evidence about `last_change`. The first element is the outcome that the measurements suggest,
  // and the second is true if the new partitions are still unused. Both have stayed the same since
  // `evidence_since_ms`.
  std::pair<api::ScalingOutcome, bool> evidence = {api::ScalingOutcome::kPending, false};
  int64_t evidence_since_ms = 0;
  // The last decision that found a target exceeded. It is still reported for a short time after the load has
  // dropped, so that the status does not flap.
  std::optional<PartitionDecision> held;
  int64_t held_ms = 0;
};

// Returns true if adding partitions can neither separate records that must stay in one partition nor stop an
// application.
bool IsSafeToGrow(const PartitionLimits& limits, const PartitionObservation& observed);

// Returns true if DecidePartitions() would decide to add partitions, ignoring PartitionLimits::dry_run. The
// caller needs to determine PartitionObservation::obstacle only in that case.
bool WouldGrow(PartitionLimits limits, const PartitionObservation& observed, PartitionScalingState state);

// Turns a decision to grow into one that reports `obstacle`.
PartitionDecision BlockedBy(const kafka::GrowthObstacle& obstacle, PartitionDecision decision);

// Returns the decision for the observation `observed` and updates `state`. Call it for every observation, in
// chronological order. A decision to grow is repeated until the topic has grown or the cause has ended.
PartitionDecision DecidePartitions(const PartitionLimits& limits, const PartitionObservation& observed,
                                   PartitionScalingState& state);

}  // namespace dohle::reconcile::autoscaling
