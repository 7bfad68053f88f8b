// Turns a LagSnapshot into Prometheus samples. The names and labels that start with kafka_ are those of
// kafka_exporter. The function is pure, and any thread may call it.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::kafka::lag {

// A snapshot yields series for at most this many pairs of group and partition. A group's topic that does not
// fit has no series for single partitions, but its sums are still complete.
inline constexpr size_t kMaxPartitionSeries = 100'000;

enum class LagSeries {
  kCurrentOffset,     // The committed offset, for each group and partition that has one.
  kCurrentOffsetSum,  // The sum of the committed offsets, for each group and topic.
  kLag,               // The number of unread records, for each group and partition.
  kLagSeconds,        // The time since the oldest unread record arrived, for each group and partition.
  kRecordAge,         // The age of that record by its timestamp, for each group and partition that has one.
  kStartOffset,       // The position, for each group and partition without a committed offset.
  kWithheld,  // The partition that the group must finish first, for each group and withheld partition.
  kReleasedWithoutOffset,  // The value 1 for each group and partition that was released without an offset.
  kLagSum,                 // The number of unread records, for each group and topic.
  kMembers,                // The number of members, for each group.
  kIdleMembers,            // The number of members without partitions, for each group.
  kGroupInfo,              // The value 1 for each group, with the group's type as the label "type".
  kVerdict,                // The value 1 for each group, with the labels "verdict" and "bottleneck".
  kConsumersNeeded,        // GroupVerdict::consumers_needed, for each group.
  kCatchUpSeconds,         // The time until the backlog has been read, for each group.
  kStalePartitions,        // The number of partitions whose lag is stale, for each group and topic.
  kBeyondEnd,  // The number of partitions whose offset is beyond the log end, for each group and topic.
  kLeftOut,    // One sample with the number of pairs of group and partition that have no series.
};

// A metric family. All of these families are gauges.
struct LagFamily {
  LagSeries series;
  std::string_view name;
  std::string_view help;
};

std::span<const LagFamily> LagFamilies();

// The labels that a SampleVisitor receives are valid only until it returns.
using SampleLabels = std::vector<std::pair<std::string_view, std::string_view>>;
using SampleVisitor = std::function<void(const SampleLabels& labels, double value)>;

// Calls `visit` for each sample of `series`. The labels of each sample start with `common_labels`, followed
// by "consumergroup", "topic" and "partition" as far as the series has them. An unknown lag is NaN, so that a
// sum which includes it is NaN as well and is not silently too small. A group has no samples at all if its id
// is longer than 512 bytes or is not valid UTF-8. Samples are also omitted once the labels of the family
// reach about 16 MiB. Each owner of groups gets a fair share of the limits.
void VisitSamples(const LagSnapshot& snapshot, LagSeries series, SampleLabels common_labels,
                  const SampleVisitor& visit);

}  // namespace dohle::kafka::lag
