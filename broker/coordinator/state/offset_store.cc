#include "broker/coordinator/state/offset_store.h"

#include <utility>

#include "broker/coordinator/state/shrink_table.h"

namespace dohle::coordinator {
namespace {

// The lookup comes first to avoid allocating a string, because the key usually exists.
template <typename V>
V& FindOrCreate(StringMap<V>& map, std::string_view key) {
  const auto found = map.find(key);
  if (found != map.end()) return found->second;
  return map.try_emplace(std::string(key)).first->second;
}

size_t TopicBytes(std::string_view topic) { return 48 + topic.size(); }

size_t OffsetBytes(std::string_view group, size_t metadata_size) {
  // Deleting an offset temporarily takes three copies of the group id. This matters only for unusually long
  // ids.
  constexpr size_t kOrdinaryGroupIdBytes = 256;
  const size_t excess_bytes = group.size() > kOrdinaryGroupIdBytes ? group.size() - kOrdinaryGroupIdBytes : 0;
  return 224 + metadata_size + 3 * excess_bytes;
}

size_t LatestBytes(std::string_view group, const Versioned<CommittedOffset>& slot) {
  const CommittedOffset* offset = slot.Latest();
  return offset == nullptr ? 0 : OffsetBytes(group, offset->metadata.size());
}

}  // namespace

size_t OffsetStore::BytesOf(std::string_view group) const {
  const auto found = groups_.find(group);
  return (found == groups_.end() ? 0 : found->second.bytes) + pending_.BytesOf(group);
}

size_t OffsetStore::TopicGrowthBytes(std::string_view group, std::string_view topic) const {
  const Topics* topics = Find(group);
  return topics != nullptr && topics->contains(topic) ? 0 : TopicBytes(topic);
}

size_t OffsetStore::OffsetGrowthBytes(std::string_view group, std::string_view topic, int32_t partition,
                                      size_t metadata_size) const {
  const CommittedOffset* existing = Latest(group, topic, partition);
  if (existing == nullptr) return OffsetBytes(group, metadata_size);
  return metadata_size > existing->metadata.size() ? metadata_size - existing->metadata.size() : 0;
}

void OffsetStore::Put(std::string_view group, std::string_view topic, int32_t partition,
                      CommittedOffset offset, WritePosition position) {
  StoredGroup& stored = FindOrCreate(groups_, group);
  Partitions& partitions = FindOrCreate(stored.topics, topic);
  if (partitions.empty()) stored.bytes += TopicBytes(topic);
  Versioned<CommittedOffset>& slot = partitions[partition];
  if (slot.Latest() == nullptr) ++size_;
  DOHLE_CHECK(stored.bytes >= LatestBytes(group, slot));
  stored.bytes -= LatestBytes(group, slot);
  slot.Set(std::move(offset), position);
  stored.bytes += LatestBytes(group, slot);
}

void OffsetStore::Erase(std::string_view group, std::string_view topic, int32_t partition,
                        WritePosition position) {
  const OffsetKey key{std::string(group), std::string(topic), partition};
  // The erasure needs a version even if there is no offset, because an earlier marker may still commit one.
  StoredGroup& stored = FindOrCreate(groups_, group);
  Partitions& partitions = FindOrCreate(stored.topics, topic);
  if (partitions.empty()) stored.bytes += TopicBytes(topic);
  Versioned<CommittedOffset>& slot = partitions[partition];
  if (slot.Latest() != nullptr) {
    DOHLE_CHECK(size_ > 0);
    --size_;
    stored.bytes -= LatestBytes(group, slot);
  }
  slot.Set(std::nullopt, position);
  if (position != kLoaded) return;
  DropIfVacant(key);
  pending_.Forget(key);
}

const OffsetStore::Topics* OffsetStore::Find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second.topics;
}

const Versioned<CommittedOffset>* OffsetStore::FindIn(const Topics* topics, std::string_view topic,
                                                      int32_t partition) {
  if (topics == nullptr) return nullptr;
  const auto partitions = topics->find(topic);
  if (partitions == topics->end()) return nullptr;
  const auto slot = partitions->second.find(partition);
  return slot == partitions->second.end() ? nullptr : &slot->second;
}

const CommittedOffset* OffsetStore::Latest(std::string_view group, std::string_view topic,
                                           int32_t partition) const {
  const Versioned<CommittedOffset>* slot = FindIn(Find(group), topic, partition);
  return slot == nullptr ? nullptr : slot->Latest();
}

std::optional<int64_t> OffsetStore::PositionOf(std::string_view group, std::string_view topic,
                                               const Uuid& topic_id, int32_t partition) const {
  const CommittedOffset* latest = Latest(group, topic, partition);
  if (latest == nullptr || latest->offset < 0) return std::nullopt;
  if (!latest->topic_id.is_zero() && latest->topic_id != topic_id) return std::nullopt;
  return latest->offset;
}

bool OffsetStore::HasAny(std::string_view group) const {
  const Topics* topics = Find(group);
  if (topics == nullptr) return false;
  for (const auto& [topic, partitions] : *topics) {
    for (const auto& [partition, slot] : partitions) {
      if (slot.Latest() != nullptr) return true;
    }
  }
  return false;
}

Versioned<CommittedOffset>* OffsetStore::FindSlot(const OffsetKey& key) {
  return const_cast<Versioned<CommittedOffset>*>(FindIn(Find(key.group), key.topic, key.partition));
}

void OffsetStore::DropIfVacant(const OffsetKey& key) {
  const auto group = groups_.find(key.group);
  if (group == groups_.end()) return;
  Topics& topics = group->second.topics;
  const auto partitions = topics.find(key.topic);
  if (partitions == topics.end()) return;
  const auto slot = partitions->second.find(key.partition);
  if (slot == partitions->second.end() || !slot->second.vacant()) return;
  partitions->second.erase(slot);
  ShrinkIfSparse(partitions->second);
  if (!partitions->second.empty()) return;
  DOHLE_CHECK(group->second.bytes >= TopicBytes(key.topic));
  group->second.bytes -= TopicBytes(key.topic);
  topics.erase(partitions);
  ShrinkIfSparse(topics);
  DOHLE_CHECK(topics.empty() == (group->second.bytes == 0));
  if (topics.empty()) groups_.erase(group);
}

void OffsetStore::Commit(const OffsetKey& key, WritePosition committed, int64_t record_offset) {
  Versioned<CommittedOffset>* slot = FindSlot(key);
  // The slot no longer exists if the same write has erased the key twice.
  if (slot == nullptr) return;
  slot->Commit(committed);
  if (std::optional<CommittedOffset>& offset = slot->Oldest()) {
    offset->record_offset = record_offset;
  } else {
    pending_.Forget(key);
  }
  DropIfVacant(key);
}

void OffsetStore::Revert(const OffsetKey& key, WritePosition committed) {
  Versioned<CommittedOffset>* slot = FindSlot(key);
  if (slot == nullptr) return;
  const bool was_there = slot->Latest() != nullptr;
  size_t& group_bytes = groups_.find(key.group)->second.bytes;
  DOHLE_CHECK(group_bytes >= LatestBytes(key.group, *slot));
  group_bytes -= LatestBytes(key.group, *slot);
  slot->Revert(committed, [](const CommittedOffset&) {});
  group_bytes += LatestBytes(key.group, *slot);
  const bool is_there = slot->Latest() != nullptr;
  DOHLE_CHECK(!was_there || size_ > 0);
  if (was_there && !is_there) --size_;
  if (!was_there && is_there) ++size_;
  DropIfVacant(key);
}

std::vector<std::string> OffsetStore::EndTransaction(ProducerId producer, bool commit) {
  std::vector<std::string> groups;
  for (auto& [key, offset] : pending_.Take(producer)) {
    if (groups.empty() || groups.back() != key.group) groups.push_back(key.group);
    if (!commit) continue;
    // A plain commit may lie between the transactional commit and its marker. The later record wins, because
    // that is the one that compaction keeps.
    Versioned<CommittedOffset>* slot = FindSlot(key);
    if (slot != nullptr && slot->Oldest() && slot->Oldest()->record_offset >= offset.record_offset) continue;
    if (slot != nullptr && slot->HasUncommitted(kLoaded)) {
      slot->Oldest() = std::move(offset);
    } else {
      Put(key.group, key.topic, key.partition, std::move(offset), kLoaded);
    }
  }
  return groups;
}

}  // namespace dohle::coordinator
