// The result of one measurement of consumer lag. These are plain values that any thread may read.
//
// A group consumes a topic if it has committed an offset for the topic, or if one of its members is
// subscribed or assigned to the topic. The group then has a lag in every partition of that topic.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::kafka::lag {

// The range of offsets that consumers can read from a partition.
struct LogBounds {
  int64_t start = 0;                // The log start offset. Retention has deleted all earlier records.
  int64_t end = 0;                  // The high watermark.
  int64_t last_stable = INT64_MAX;  // The last stable offset. A value above `end` has no effect.

  // Returns whether a group at `position` may use read_committed. Such a group never passes the last stable offset.
  bool MayReadCommitted(int64_t position) const { return position <= last_stable; }
  // Returns the offset up to which a group at `position` is expected to read.
  int64_t EndFor(int64_t position) const {
    return MayReadCommitted(position) ? std::min(last_stable, end) : end;
  }
};

// The lag of one group in one partition.
struct PartitionLag {
  int32_t partition = 0;
  // Empty if the group has not committed an offset for this partition.
  std::optional<int64_t> committed;
  // The first unread offset, which is the committed offset or the log start offset, whichever is larger.
  int64_t position = 0;
  // The number of offsets from `position` to LogBounds::EndFor(), without the transaction markers and aborted
  // records that directly follow `position`. Empty if no leader has ever responded.
  std::optional<int64_t> records;
  // The age of the oldest unread record, or 0 if there is none. If the record has not been read yet, this is
  // an estimate from the previous measurement. Empty if there is no estimate, or if the record has no
  // timestamp.
  std::optional<double> seconds;
  // True if a value could not be read in this measurement, so that it is unknown or was carried over from an
  // earlier one. A record without a timestamp leaves `seconds` empty, but does not make the lag stale.
  bool stale = false;
};

// The lag of one group in one topic.
struct TopicLag {
  std::string group;
  std::string topic;
  std::vector<PartitionLag> partitions;  // In ascending order.

  // Returns the lag of all partitions together, or nothing if the lag of any partition is unknown.
  std::optional<int64_t> Records() const {
    int64_t sum = 0;
    for (const PartitionLag& lag : partitions) {
      if (!lag.records) return std::nullopt;
      sum += *lag.records;
    }
    return sum;
  }

  // Returns the age of the oldest unread record among the partitions for which that age is known.
  double Seconds() const {
    double oldest = 0;
    for (const PartitionLag& lag : partitions) oldest = std::max(oldest, lag.seconds.value_or(0));
    return oldest;
  }
};

struct GroupSize {
  std::string group;
  int32_t members = 0;
  int32_t idle_members = 0;  // See ConsumerGroup::idle_members.
};

// The last known bounds of each partition of a topic. An entry is empty if no leader has ever responded.
struct TopicBounds {
  std::string topic;
  TopicId id;
  std::vector<std::optional<LogBounds>> partitions;
};

struct LagSnapshot {
  int64_t time_ms = 0;               // Milliseconds since the epoch.
  std::vector<TopicLag> lags;        // Sorted by group, then by topic.
  std::vector<GroupSize> groups;     // Sorted by group.
  std::vector<TopicBounds> topics;   // Sorted by topic.
  size_t unmeasured_partitions = 0;  // The pairs of group and partition that are missing from `lags`.
};

}  // namespace dohle::kafka::lag
