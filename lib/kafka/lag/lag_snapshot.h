// The result of one measurement of consumer lag. These are plain values that any thread may read.
//
// A group consumes a topic if it has committed an offset for the topic, or if one of its members is
// subscribed or assigned to the topic. The group then has a lag in every partition of that topic.
//
// The start offset of a share group (KIP-932) takes the place of the committed offset. Such a group may have
// finished records after that offset, and these records do not count as lag.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/kafka/lag/group_type.h"
#include "lib/kafka/lag/group_verdict.h"

namespace dohle::kafka::lag {

// The range of offsets that consumers can read from a partition.
struct LogBounds {
  int64_t start = 0;                // The log start offset. Retention has deleted all earlier records.
  int64_t end = 0;                  // The high watermark.
  int64_t last_stable = INT64_MAX;  // The last stable offset. A value above `end` has no effect.

  // Returns by how much the offset `committed` exceeds the high watermark, or 0. Such an offset is invalid, so the lag
  // is unknown. The group will skip records or reset its position.
  int64_t BeyondEnd(int64_t committed) const { return committed > end ? committed - end : 0; }
  // Returns the first offset that a group with the offset `committed` can still read.
  int64_t FirstUnread(int64_t committed) const { return std::max(committed, start); }
  // Returns the number of offsets from there to the high watermark.
  int64_t Unread(int64_t committed) const { return std::max<int64_t>(end - FirstUnread(committed), 0); }
  // Returns whether a group at `position` may use read_committed. Such a group never passes the last stable offset.
  bool MayReadCommitted(int64_t position) const { return position <= last_stable; }
  // Returns the offset up to which a group at `position` is expected to read.
  int64_t EndFor(int64_t position) const {
    return MayReadCommitted(position) ? std::min(last_stable, end) : end;
  }
};

// States how the position of a group in a partition was determined.
enum class PositionSource : uint8_t {
  kCommit,    // The group has committed an offset. All other values mean that it has not.
  kUnknown,   // The leader has not responded yet, or the group is still joining.
  kLogStart,  // The group has committed offsets only in other partitions, so all records count as unread.
  kJoin,      // The records that arrived after the group joined count as unread.
  kObserved,  // A member has looked up the position, or the partition was added after the group joined.
};

// The lag of one group in one partition.
struct PartitionLag {
  int32_t partition = 0;
  // Empty if the group has not committed an offset for this partition.
  std::optional<int64_t> committed;
  // The first unread offset, which is at least the log start offset.
  int64_t position = 0;
  // The number of offsets from `position` to LogBounds::EndFor(), without the transaction markers and aborted
  // records that directly follow `position`. Empty if the position or the bounds are unknown.
  std::optional<int64_t> records;
  // The time since the oldest unread record arrived. It is 0 only if there is no such record, and empty if it is
  // unknown. It never depends on a timestamp that a producer has set.
  std::optional<double> seconds;
  // True if a value is unknown, was carried over from an earlier measurement, or is only a lower bound.
  bool stale = false;
  PositionSource source = PositionSource::kCommit;
  // The age of the oldest unread record according to its timestamp, which retention goes by. It equals `seconds`
  // for a record without a timestamp. It is empty if there is no such record or if it has not been read yet.
  std::optional<double> record_age_seconds = std::nullopt;
  // The result of LogBounds::BeyondEnd() for `committed`. If it is positive, `records` and `seconds` are empty.
  int64_t beyond_end = 0;
  bool carried_over = false;  // True if the bounds or the committed offset come from an earlier measurement.
  // It is certain that the group has no record to read below this offset. It is 0 if nothing is known.
  int64_t next_record = 0;
  // These two repeat ConsumerGroup::withheld and ConsumerGroup::released_without_offset.
  std::optional<int32_t> waits_for = std::nullopt;
  bool released_without_offset = false;
};

// The lag of one group in one topic.
struct TopicLag {
  std::string group;
  std::string topic;
  std::vector<PartitionLag> partitions;  // In ascending order.
  uint64_t owner = 0;                    // See ConsumerGroup::owner().
  bool unassigned = false;               // See ConsumerGroup::unassigned_topics.

  // Returns the lag of all partitions together, or nothing if the lag of any partition is unknown.
  std::optional<int64_t> Records() const {
    int64_t sum = 0;
    for (const PartitionLag& lag : partitions) {
      if (!lag.records) return std::nullopt;
      sum += *lag.records;
    }
    return sum;
  }

  // Returns the largest lag in seconds among the partitions for which it is known.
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
  GroupType type = GroupType::kClassic;
  uint64_t owner = 0;       // See ConsumerGroup::owner().
  bool incomplete = false;  // True if the group may consume topics that LagSnapshot::lags omits.
  GroupVerdict verdict = {};
};

// The last known bounds of each partition of a topic. An entry is empty if no leader has ever responded.
struct TopicBounds {
  std::string topic;
  TopicId id;
  std::vector<std::optional<LogBounds>> partitions;
  bool carried_over = false;  // True if some of the bounds come from an earlier measurement.
};

struct LagSnapshot {
  int64_t time_ms = 0;               // Milliseconds since the epoch.
  std::vector<TopicLag> lags;        // Sorted by group, then by topic.
  std::vector<GroupSize> groups;     // Sorted by group.
  std::vector<TopicBounds> topics;   // Sorted by topic.
  size_t unmeasured_partitions = 0;  // The pairs of group and partition that are missing from `lags`.

  // Returns the entry of `groups` with this id, or null if there is none.
  const GroupSize* FindGroup(std::string_view id) const {
    const auto found = std::ranges::lower_bound(groups, id, {}, &GroupSize::group);
    return found != groups.end() && found->group == id ? &*found : nullptr;
  }

  // Returns the number of partitions of `topic` without the last ones, if those are known to have never had a record.
  // After a growth, it keeps its value until the producers have found the new partitions. It is INT32_MAX if the
  // snapshot lacks the topic.
  int32_t CountWrittenPartitions(std::string_view topic) const {
    const auto found = std::ranges::lower_bound(topics, topic, {}, &TopicBounds::topic);
    if (found == topics.end() || found->topic != topic) return INT32_MAX;
    size_t count = found->partitions.size();
    while (count > 0 && found->partitions[count - 1] && found->partitions[count - 1]->end == 0) --count;
    return static_cast<int32_t>(count);
  }
};

}  // namespace dohle::kafka::lag
