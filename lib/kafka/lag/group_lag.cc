#include "lib/kafka/lag/group_lag.h"

#include <algorithm>
#include <utility>

namespace dohle::kafka::lag {
namespace {

std::pair<double, int64_t> Severity(const PartitionLag& lag) {
  return {lag.seconds.value_or(0), lag.records.value_or(0)};
}

void AddUp(GroupLag& sum) {
  bool has_records = !sum.topics.empty() && !sum.group->incomplete, has_seconds = true;
  double seconds = 0;
  for (const TopicLag& topic : sum.topics) {
    for (const PartitionLag& lag : topic.partitions) {
      const std::optional<int64_t> records = CurrentRecords(lag);
      has_records = has_records && records.has_value();
      if (records.value_or(0) == 0) continue;
      has_seconds = has_seconds && lag.seconds.has_value() && !lag.stale;
      seconds = std::max(seconds, lag.seconds.value_or(0));
      sum.minimum_records += std::min(*records, INT64_MAX - sum.minimum_records);
      if (sum.worst_partition != nullptr && Severity(lag) <= Severity(*sum.worst_partition)) continue;
      sum.worst_topic = &topic;
      sum.worst_partition = &lag;
    }
  }
  if (has_records) sum.records = sum.minimum_records;
  if (has_records && has_seconds) sum.seconds = seconds;
}

}  // namespace

std::vector<GroupLag> LagByGroup(const LagSnapshot& snapshot) {
  std::vector<GroupLag> sums;
  for (const GroupSize& group : snapshot.groups) {
    const auto topics = std::ranges::equal_range(snapshot.lags, group.group, {}, &TopicLag::group);
    sums.push_back({&group, std::span<const TopicLag>(topics.begin(), topics.end())});
    AddUp(sums.back());
  }
  return sums;
}

}  // namespace dohle::kafka::lag
