#include "broker/server/fetch/fetch_session.h"
#include "lib/base/check.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace dohle::server {

int64_t FetchSession::PartitionBytes(std::string_view topic) {
  // This covers the links of the list, the allocator's header and the unused slots of the hash table.
  constexpr size_t kOverheadBytes = 64;
  return static_cast<int64_t>(sizeof(Entry) + sizeof(FetchPartitionKey) + sizeof(IdleEntry) + kOverheadBytes +
                              2 * topic.size());
}

void FetchSession::AddBytes(int64_t bytes) {
  const int64_t used = used_bytes_ += bytes;
  DOHLE_CHECK(used >= 0);
  if (all_bytes_ != nullptr) *all_bytes_ += bytes;
}

bool FetchSession::HasRoomFor(const std::vector<FetchPartitionRequest>& requests) const {
  int64_t room = kMaxFetchSessionBytes - used_bytes();
  if (all_bytes_ != nullptr) room = std::min(room, MaxBytesOfAllSessions(privileged()) - all_bytes_->load());
  int64_t bytes = 0;
  for (const FetchPartitionRequest& request : requests) bytes += PartitionBytes(request.key.topic);
  // The keys are only looked up if the request would not fit in the worst case, in which all of them are new.
  if (bytes <= room) return true;
  for (const FetchPartitionRequest& request : requests) {
    if (by_key_.contains(request.key)) bytes -= PartitionBytes(request.key.topic);
  }
  return bytes <= std::max<int64_t>(room, 0);
}

void FetchSession::Update(std::vector<FetchPartitionRequest> requests) {
  for (FetchPartitionRequest& request : requests) {
    const auto found = by_key_.find(request.key);
    if (found != by_key_.end()) {
      Wake(found->second);
      // A follower discards the response to a request of an earlier leader epoch, with its high watermark.
      if (request.current_leader_epoch != found->second->request.current_leader_epoch)
        found->second->last = {};
      found->second->request = std::move(request);
      continue;
    }
    AddBytes(PartitionBytes(request.key.topic));
    order_.push_back(Entry{std::move(request), {}, kAwake});
    const auto entry = std::prev(order_.end());
    by_key_.emplace(entry->request.key, entry);
  }
  DOHLE_CHECK(by_key_.size() == order_.size() + idle_.size());
}

void FetchSession::Forget(const FetchPartitionKey& key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  Wake(found->second);
  order_.erase(found->second);
  by_key_.erase(found);
  AddBytes(-PartitionBytes(key.topic));
  // The containers would otherwise keep the capacity that the session once needed, without being charged.
  constexpr size_t kMaxCapacityPerPartition = 8;
  if (by_key_.capacity() > kMaxCapacityPerPartition * (by_key_.size() + 8)) {
    by_key_.rehash(0);
    idle_entries_.shrink_to_fit();
  }
}

std::vector<FetchPartitionKey> FetchSession::AllPartitions() const {
  std::vector<FetchPartitionKey> keys;
  for (const Entries* entries : {&order_, &idle_}) {
    for (const Entry& entry : *entries) keys.push_back(entry.request.key);
  }
  return keys;
}

void FetchSession::MarkIdle(const FetchPartitionKey& key, ChangeCounter changes, uint64_t seen) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end() || found->second->idle_index != kAwake) return;
  found->second->idle_index = idle_entries_.size();
  idle_entries_.push_back({std::move(changes), seen, found->second});
  idle_.splice(idle_.end(), order_, found->second);
  DOHLE_CHECK(idle_.size() == idle_entries_.size());
}

void FetchSession::Wake(Entries::iterator entry) {
  const size_t place = std::exchange(entry->idle_index, kAwake);
  if (place == kAwake) return;
  DOHLE_CHECK(place < idle_entries_.size() && idle_entries_[place].entry == entry);
  order_.splice(order_.end(), idle_, entry);
  if (place + 1 < idle_entries_.size()) {
    idle_entries_[place] = std::move(idle_entries_.back());
    idle_entries_[place].entry->idle_index = place;
  }
  idle_entries_.pop_back();
}

void FetchSession::WakeChanged(std::vector<FetchPartitionRequest>* woken) {
  for (size_t i = 0; i < idle_entries_.size();) {
    if (idle_entries_[i].changes->load() == idle_entries_[i].seen) {
      ++i;
      continue;
    }
    const Entries::iterator entry = idle_entries_[i].entry;
    if (woken != nullptr) woken->push_back(entry->request);
    Wake(entry);  // This moves the last element to index i, so i is not incremented.
  }
}

void FetchSession::WakeAll() {
  while (!idle_entries_.empty()) Wake(idle_entries_.back().entry);
}

void FetchSession::SetIsolationLevel(int8_t level) {
  if (std::exchange(isolation_level_, level) != level) WakeAll();
}

void FetchSession::SetAclGeneration(uint64_t generation) {
  if (std::exchange(acl_generation_, generation) != generation) WakeAll();
}

void FetchSession::SetListener(std::shared_ptr<replica::SessionListener> listener) {
  WakeAll();
  listener_ = std::move(listener);
}

std::vector<FetchPartitionRequest> FetchSession::Partitions() const {
  std::vector<FetchPartitionRequest> partitions;
  partitions.reserve(order_.size());
  for (const Entry& entry : order_) partitions.push_back(entry.request);
  return partitions;
}

bool FetchSession::RecordResponse(const FetchPartitionKey& key, const FetchPartitionSummary& response) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return true;
  Wake(found->second);
  FetchPartitionSummary& last = found->second->last;
  const bool changed = response.has_records || response.has_error || response.diverging ||
                       response.high_watermark != last.high_watermark ||
                       response.log_start_offset != last.log_start_offset;
  last = response;
  // The first successful response after an error must be sent even if the offsets have not changed.
  if (response.has_error) last.high_watermark = Offset(-1);
  if (response.has_records) order_.splice(order_.end(), order_, found->second);
  return changed;
}

void FetchSession::AdvanceEpoch() { epoch_ = epoch_ == std::numeric_limits<int32_t>::max() ? 1 : epoch_ + 1; }

}  // namespace dohle::server
