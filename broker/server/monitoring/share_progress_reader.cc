#include "broker/server/monitoring/share_progress_reader.h"

#include <algorithm>
#include <utility>

#include "lib/env/with_timeout.h"
#include "lib/kafka/lag/lag_series.h"

namespace dohle::server {
namespace {

// Each key repeats the group id, which a client chooses.
constexpr size_t kMaxSummaryKeyBytes = size_t{16} << 20;

// The entry of one share partition in the argument of Fill().
struct ProgressEntry {
  kafka::lag::ConsumerGroup* group;
  const std::string* topic;
  TopicId topic_id;
  int32_t partition;
  kafka::lag::ShareProgress* progress;

  share::SharePartitionKey Key() const { return {group->id, topic_id, PartitionIndex(partition)}; }
};

std::vector<ProgressEntry> ProgressEntries(const metadata::MetadataImage& image,
                                           std::vector<kafka::lag::ConsumerGroup>& groups) {
  std::vector<ProgressEntry> entries;
  for (kafka::lag::ConsumerGroup& group : groups) {
    for (auto& [name, partitions] : group.share_progress) {
      const metadata::TopicImage* topic = image.topics.Find(name);
      if (topic == nullptr) continue;
      for (auto& [index, progress] : partitions)
        entries.push_back({&group, &name, topic->id, index, &progress});
    }
  }
  return entries;
}

}  // namespace

env::Task<void> ShareProgressReader::Fill(metadata::ImagePtr image,
                                          std::vector<kafka::lag::ConsumerGroup>* groups,
                                          absl::Duration timeout) {
  const std::vector<ProgressEntry> entries = ProgressEntries(*image, *groups);
  std::vector<share::SharePartitionKey> keys;
  size_t key_bytes = 0;
  for (const ProgressEntry& entry : entries) {
    key_bytes += entry.group->id.size();
    if (keys.size() == kafka::lag::kMaxPartitionSeries || key_bytes > kMaxSummaryKeyBytes) break;
    keys.push_back(entry.Key());
  }
  bool current = false;
  if (keys.empty()) {
    states_.clear();
  } else if (!std::exchange(reading_, true)) {
    const StatusOr<bool> finished = co_await env::WithTimeout(timeout, Read(std::move(keys)));
    current = finished.ok();
  }
  for (const ProgressEntry& entry : entries) {
    if (!current) entry.group->stale = true;
    const auto found = states_.find(entry.Key());
    if (found == states_.end()) {
      entry.progress->known = false;
      entry.group->topics.try_emplace(*entry.topic);
    } else if (const share::ShareState& state = found->second; state.start_offset != kNoOffset) {
      entry.progress->delivery_complete_count = std::max(state.delivery_complete_count, 0);
      entry.group->topics[*entry.topic][entry.partition] = state.start_offset.value();
    }
  }
}

env::Task<StatusOr<bool>> ShareProgressReader::Read(std::vector<share::SharePartitionKey> keys) {
  std::vector<share::PersisterResult> results = co_await persister_.ReadSummary(keys);
  DOHLE_CHECK(results.size() == keys.size());
  states_.clear();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (results[i].error == kafka::ErrorCode::kNone)
      states_.emplace(std::move(keys[i]), std::move(results[i].state));
  }
  reading_ = false;
  co_return true;
}

}  // namespace dohle::server
