#include "broker/coordinator/membership/epoch_group.h"

#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// Each subscribed topic is a key in the group's counts and in its cache of topics.
size_t SubscribedTopicBytes(std::string_view topic) { return 256 + 2 * topic.size(); }

}  // namespace

std::vector<std::string_view> EpochGroup::Subscriptions(const SubscriptionParser::Filter& keep) const {
  std::vector<std::string_view> topics;
  for (const auto& [topic, count] : topic_counts_) {
    if (keep(topic)) topics.push_back(topic);
  }
  return topics;
}

void EpochGroup::Revert(WritePosition last_kept) {
  Group::Revert(last_kept);
  if (member_count() == 0 || Is(GroupState::kStable)) cache.rebalancing_since.reset();
}

size_t EpochGroup::NewTopicBytes(const std::vector<std::string>& topics) const {
  size_t bytes = 0;
  for (const std::string& topic : topics) {
    if (!topic_counts_.contains(topic)) bytes += SubscribedTopicBytes(topic);
  }
  return bytes;
}

void EpochGroup::SetEpoch(int32_t epoch, int64_t metadata_hash) {
  Remember([this, old = epoch_, old_hash = metadata_hash_] { SetEpoch(old, old_hash); });
  epoch_ = epoch;
  metadata_hash_ = metadata_hash;
}

void EpochGroup::SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms) {
  Remember([this, old = assignment_epoch_, old_ms = assignment_timestamp_ms_] {
    SetAssignmentEpoch(old, old_ms);
  });
  assignment_epoch_ = epoch;
  assignment_timestamp_ms_ = timestamp_ms;
}

void EpochGroup::AdjustCounter(size_t& counter, size_t amount, bool add) {
  DOHLE_CHECK(add || counter >= amount);
  counter = add ? counter + amount : counter - amount;
}

bool EpochGroup::AdjustCount(Counts& counts, const std::string& key, bool add) {
  if (add) return ++counts[key] == 1;
  const auto found = counts.find(key);
  DOHLE_CHECK(found != counts.end());
  if (--found->second > 0) return false;
  counts.erase(found);
  return true;
}

void EpochGroup::CountTopics(const std::vector<std::string>& topics, bool add) {
  for (const std::string& topic : topics) {
    if (!AdjustCount(topic_counts_, topic, add)) continue;
    CountBytes(SubscribedTopicBytes(topic), add);
    cache.topics_version.reset();
  }
}

}  // namespace dohle::coordinator
