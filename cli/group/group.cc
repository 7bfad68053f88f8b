#include "cli/group/group.h"

#include <algorithm>

#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::cli {

int64_t PartitionLag::lag() const {
  const bool has_range = range.start >= 0 && range.end >= 0;
  const kafka::lag::LogBounds bounds{range.start, range.end};
  if (has_range && bounds.BeyondEnd(committed) > 0) return -1;
  // The coordinator of a share group also counts the records that retention has deleted.
  if (reported) return has_range ? std::min(*reported, bounds.Unread(committed)) : *reported;
  if (!has_range) return -1;
  if (committed >= 0) return bounds.Unread(committed);
  return range.start == range.end ? 0 : -1;
}

GroupLag LagOf(const Group& group, const LogRanges& ranges) {
  GroupLag result;
  if (!group.offsets) return result;
  for (const auto& [partition, offset] : *group.offsets) result.partitions[partition].committed = offset;
  for (const auto& [partition, lag] : group.reported_lags) result.partitions[partition].reported = lag;
  result.complete = group.member_count >= 0;
  for (const std::string& topic : group.topics) {
    if (ranges.unreadable_topics.contains(topic)) result.complete = false;
    for (auto it = ranges.partitions.lower_bound({topic, PartitionIndex(0)});
         it != ranges.partitions.end() && it->first.topic == topic; ++it)
      result.partitions[it->first].range = it->second;
  }
  for (const auto& [partition, position] : result.partitions) {
    if (position.lag() < 0) result.complete = false;
    result.known += std::clamp<int64_t>(position.lag(), 0, INT64_MAX - result.known);
  }
  if (result.partitions.empty()) result.complete = false;
  return result;
}

}  // namespace dohle::cli
