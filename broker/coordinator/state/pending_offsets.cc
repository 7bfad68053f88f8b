#include "broker/coordinator/state/pending_offsets.h"

#include "broker/coordinator/state/shrink_table.h"
#include "lib/base/check.h"

namespace dohle::coordinator {

void PendingOffsets::Charge(const OffsetKey& key, const CommittedOffset& offset) {
  bytes_by_group_[key.group] += EntryBytes(key.group, key.topic, offset.metadata.size());
  by_key_[key].topic_id = offset.topic_id;
}

void PendingOffsets::Release(const OffsetKey& key, const CommittedOffset& offset) {
  const size_t bytes = EntryBytes(key.group, key.topic, offset.metadata.size());
  const auto group = bytes_by_group_.find(key.group);
  DOHLE_CHECK(group != bytes_by_group_.end() && group->second >= bytes);
  group->second -= bytes;
  if (group->second == 0) {
    bytes_by_group_.erase(group);
    ShrinkIfSparse(bytes_by_group_);
  }
  const auto users = by_key_.find(key);
  DOHLE_CHECK(users != by_key_.end());
  if (users->second.producers.empty() && users->second.writes == 0) by_key_.erase(users);
}

void PendingOffsets::BeginWrite(const OffsetKey& key, const CommittedOffset& offset) {
  Charge(key, offset);
  ++by_key_[key].writes;
}

void PendingOffsets::EndWrite(const OffsetKey& key, const CommittedOffset& offset) {
  size_t& writes = by_key_[key].writes;
  DOHLE_CHECK(writes > 0);
  --writes;
  Release(key, offset);
}

void PendingOffsets::Put(ProducerId producer, const OffsetKey& key, CommittedOffset offset) {
  Charge(key, offset);
  by_key_[key].producers.insert(producer);
  const auto [stored, is_new] = by_producer_[producer].try_emplace(key);
  if (!is_new) Release(key, stored->second);
  stored->second = std::move(offset);
}

PendingOffsets::Offsets PendingOffsets::Take(ProducerId producer) {
  auto taken = by_producer_.extract(producer);
  if (taken.empty()) return {};
  for (const auto& [key, offset] : taken.mapped()) {
    by_key_[key].producers.erase(producer);
    Release(key, offset);
  }
  return std::move(taken.mapped());
}

void PendingOffsets::Forget(const OffsetKey& key) {
  const auto users = by_key_.find(key);
  if (users == by_key_.end()) return;
  // The set is copied, because the last Release() may destroy it.
  const std::set<ProducerId> producers = users->second.producers;
  for (const ProducerId producer : producers) {
    const auto offsets = by_producer_.find(producer);
    DOHLE_CHECK(offsets != by_producer_.end());
    const auto removed = offsets->second.extract(key);
    if (offsets->second.empty()) by_producer_.erase(offsets);
    users->second.producers.erase(producer);
    Release(key, removed.mapped());
  }
}

bool PendingOffsets::Has(std::string_view group, std::string_view topic, int32_t partition) const {
  return !by_key_.empty() && by_key_.contains(OffsetKey{std::string(group), std::string(topic), partition});
}

std::vector<OffsetKey> PendingOffsets::KeysOf(std::string_view group) const {
  std::vector<OffsetKey> keys;
  for (auto it = by_key_.lower_bound(OffsetKey{std::string(group), "", INT32_MIN});
       it != by_key_.end() && it->first.group == group; ++it) {
    keys.push_back(it->first);
  }
  return keys;
}

std::vector<std::pair<OffsetKey, Uuid>> PendingOffsets::AllKeys() const {
  std::vector<std::pair<OffsetKey, Uuid>> keys;
  for (const auto& [key, users] : by_key_) keys.emplace_back(key, users.topic_id);
  return keys;
}

size_t PendingOffsets::BytesOf(std::string_view group) const {
  if (bytes_by_group_.empty()) return 0;
  const auto found = bytes_by_group_.find(group);
  return found == bytes_by_group_.end() ? 0 : found->second;
}

}  // namespace dohle::coordinator
