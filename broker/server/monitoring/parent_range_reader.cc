#include "broker/server/monitoring/parent_range_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "lib/env/sleep.h"

namespace dohle::server {
namespace {

// The requests of this time share one measurement.
constexpr absl::Duration kParentRangeBatchDelay = absl::Milliseconds(250);
// A member looks up its first offsets directly after it has fetched the committed ones, but may have to connect first.
constexpr absl::Duration kLookupDelay = absl::Seconds(2);

}  // namespace

env::Task<void> ParentRangeReader::Search(std::shared_ptr<coordinator::GroupStart> search) {
  co_await env::Sleep(kLookupDelay);
  const std::vector<kafka::LogHistory> logs = co_await monitor_.ReadHistories(search->topic_id);
  if (search->joined_ms)
    search->offsets = kafka::StartOfLatestGroup(logs, search->clients, *search->joined_ms);
  for (const kafka::LogHistory& log : logs) {
    search->lowest_lookups.push_back(
        log.history.lookups.LowestOf(search->clients, search->running_since_ms).value_or(0));
  }
  search->done = true;
}

bool ParentRangeReader::HoldsNoRecord(const coordinator::ParentRange& range) {
  const Barrier barrier{range.topic_id, range.partition, range.barrier};
  {
    const std::lock_guard lock(mutex_);
    const auto known = empty_from_.find(barrier);
    if (known != empty_from_.end() && known->second <= range.position) return true;
    // A record in the shortest range is also in all longer ones.
    int64_t& position = requested_.try_emplace(barrier, range).first->second.position;
    position = std::max(position, range.position);
    if (std::exchange(reading_, true)) return false;
  }
  env::Spawn(executor_, ReadRequested());
  return false;
}

env::Task<void> ParentRangeReader::ReadRequested() {
  co_await env::Sleep(kParentRangeBatchDelay);
  std::vector<coordinator::ParentRange> ranges;
  {
    const std::lock_guard lock(mutex_);
    for (auto& entry : std::exchange(requested_, {})) ranges.push_back(std::move(entry.second));
  }
  // Each range becomes the position of an invented group. Only the barriers of one partition need different groups.
  std::vector<kafka::lag::ConsumerGroup> groups;
  std::vector<std::string> group_of_range;
  for (const coordinator::ParentRange& range : ranges) {
    size_t index = 0;
    while (index < groups.size() && groups[index].topics[range.topic].contains(range.partition)) ++index;
    if (index == groups.size()) {
      kafka::lag::ConsumerGroup& added = groups.emplace_back();
      added.id = std::to_string(index);
      // These two values keep the meter from reading the other partitions.
      added.members = 1;
      added.estimate_start = false;
    }
    groups[index].topics[range.topic][range.partition] = range.position;
    group_of_range.push_back(groups[index].id);
  }
  const GroupLagMonitor::Snapshot lag = co_await monitor_.Measure(metadata_.Current(), std::move(groups));
  StoreFindings(ranges, group_of_range, *lag);
}

void ParentRangeReader::StoreFindings(const std::vector<coordinator::ParentRange>& ranges,
                                      const std::vector<std::string>& groups,
                                      const kafka::lag::LagSnapshot& lag) {
  const metadata::ImagePtr image = metadata_.Current();
  const std::lock_guard lock(mutex_);
  for (size_t i = 0; i < ranges.size(); ++i) {
    const coordinator::ParentRange& range = ranges[i];
    const auto measured = std::ranges::find_if(lag.lags, [&](const kafka::lag::TopicLag& one) {
      return one.group == groups[i] && one.topic == range.topic;
    });
    if (measured == lag.lags.end() || range.partition >= std::ssize(measured->partitions)) continue;
    if (measured->partitions[static_cast<size_t>(range.partition)].next_record < range.barrier) continue;
    int64_t& from = empty_from_.try_emplace({range.topic_id, range.partition, range.barrier}, range.position)
                        .first->second;
    from = std::min(from, range.position);
  }
  // This also drops a finding that came from a successor with the same name.
  std::erase_if(empty_from_,
                [&](const auto& entry) { return image->topics.Find(std::get<0>(entry.first)) == nullptr; });
  reading_ = false;
}

}  // namespace dohle::server
