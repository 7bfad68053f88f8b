// Measures how a topic's load is spread over its partitions, and predicts the load of the busiest partition
// and of the busiest consumer after partitions are added. The logic is pure and not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/kafka/lag/group_verdict.h"

namespace dohle::reconcile::autoscaling {

// The load of a topic, in bytes or in records per second.
struct TopicLoad {
  int32_t partitions = 1;
  double total = 0, busiest = 0;  // The loads of all partitions and of the busiest one.
  int32_t busiest_partition = 0;

  // Returns the amount by which the busiest partition's load exceeds the mean of the other partitions. That
  // excess is assumed to come from a single key, so adding partitions does not divide it.
  double Indivisible() const;
  // Returns the load that the topic would have with `count` partitions.
  TopicLoad With(int32_t count) const;
  // Assumes that a group with `consumers` members divides the partitions as evenly as possible, and returns
  // the estimated load of its busiest member. `consumers` must be positive.
  double BusiestConsumer(int32_t consumers) const;
};

// The mean rate of each partition over about the last half minute.
class PartitionRates {
 public:
  // Records a sample. `per_second` holds the rate of each partition during the last `elapsed_ms`. If the
  // number of partitions has changed, the earlier samples are discarded.
  void Add(std::span<const double> per_second, int64_t elapsed_ms);
  // Returns nothing unless the topic has been measured for 15 seconds with `partitions` partitions.
  std::optional<TopicLoad> Load(int32_t partitions) const;
  // Returns true if the partition `first` exists, and the measured rate is zero for it and for all later
  // partitions.
  bool AreUnusedFrom(int32_t first) const;

 private:
  std::vector<double> rates_;
  double weight_ms_ = 0;
  int64_t measured_ms_ = 0;
};

// A consumer group that reads the topic, and that needs a partition for each member.
struct GroupLag {
  std::string group;
  int32_t members = 0;
  int32_t partitions = 0;  // The number of the topic's partitions that the measurement covers.
  std::optional<double>
      seconds;  // The group's largest lag in the topic, or a lower bound for it, if it is known.
  kafka::lag::GroupVerdict verdict = {};
  // True if the group's verdict results from this topic, and not from another one that the group reads.
  bool is_about_topic = true;
  // True if the group does not use all partitions yet, because some are withheld to keep the order of keys.
  bool waits = false;
  // The number of leading partitions that have had records. All partitions from this index on have always
  // been empty.
  int32_t written_partitions = INT32_MAX;
};

// Returns the number of partitions to grow to, or nothing if no number up to `most` would help. The result
// meets these conditions:
// - It is a multiple of `step`, and at most twice the current number.
// - It relieves the busiest partition.
// - It gives the busiest consumer of a group no more load than now, unless that consumer can handle more.
//
// Among such numbers, the function prefers those that every group can divide evenly among its members. It
// then chooses the one closest to `needed`, but aims to add at least half of the current number.
std::optional<int32_t> ChoosePartitionCount(const TopicLoad& load, int32_t needed, int32_t most, int32_t step,
                                            std::span<const GroupLag> groups);

}  // namespace dohle::reconcile::autoscaling
