#include "broker/server/fetch/fetch_session.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/server/network/limits.h"

namespace dohle::server {
namespace {

// The value of MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS in Apache Kafka.
constexpr absl::Duration kEvictableAfter = absl::Minutes(2);

int64_t MaxBytesOfAllSessions(bool privileged) {
  return privileged ? kMaxFetchSessionsBytes : kMaxConsumerFetchSessionsBytes;
}

}  // namespace

int64_t FetchSession::PartitionBytes(std::string_view topic) {
  // This covers the links of the list, the allocator's header and the unused slots of the hash table.
  constexpr size_t kOverheadBytes = 64;
  return static_cast<int64_t>(sizeof(Entry) + sizeof(FetchPartitionKey) + sizeof(IdleEntry) + kOverheadBytes +
                              2 * topic.size());
}

void FetchSession::AddBytes(int64_t bytes) {
  used_bytes_ += bytes;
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
      found->second->request = std::move(request);
      continue;
    }
    AddBytes(PartitionBytes(request.key.topic));
    order_.push_back(Entry{std::move(request), {}, kAwake});
    const auto entry = std::prev(order_.end());
    by_key_.emplace(entry->request.key, entry);
  }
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

void FetchSession::MarkIdle(const FetchPartitionKey& key, ChangeCounter changes, uint64_t seen) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end() || found->second->resting != kAwake) return;
  found->second->resting = idle_entries_.size();
  idle_entries_.push_back({std::move(changes), seen, found->second});
  idle_.splice(idle_.end(), order_, found->second);
}

void FetchSession::Wake(Entries::iterator entry) {
  const size_t place = std::exchange(entry->resting, kAwake);
  if (place == kAwake) return;
  order_.splice(order_.end(), idle_, entry);
  if (place + 1 < idle_entries_.size()) {
    idle_entries_[place] = std::move(idle_entries_.back());
    idle_entries_[place].entry->resting = place;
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

env::Task<std::shared_ptr<FetchSession>> FetchSessionCache::Find(int32_t id) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) co_return nullptr;
  found->second->last_used = clock_.Now();
  co_return found->second;
}

bool FetchSessionCache::MakeRoom(bool privileged) {
  if (sessions_.size() < max_sessions_) return true;
  const env::MonotonicTime now = clock_.Now();
  if (!privileged && now < full_until_) return false;
  const auto evictable = [&](const FetchSession& session) {
    return (privileged && !session.privileged()) || now - session.last_used >= kEvictableAfter;
  };
  auto oldest = sessions_.end();
  env::MonotonicTime next = now + kEvictableAfter;
  for (auto one = sessions_.begin(); one != sessions_.end(); ++one) {
    next = std::min(next, one->second->last_used + kEvictableAfter);
    if (!evictable(*one->second)) continue;
    if (oldest == sessions_.end() || one->second->last_used < oldest->second->last_used) oldest = one;
  }
  if (oldest == sessions_.end()) {
    full_until_ = next;
    return false;
  }
  sessions_.erase(oldest);
  evictions_.Increment();
  return true;
}

bool FetchSessionCache::MakeRoomInMemory(bool privileged, int64_t bytes) {
  if (bytes > kMaxFetchSessionBytes) return false;
  const env::MonotonicTime now = clock_.Now();
  // An evicted session keeps its memory until its current request has been answered.
  int64_t missing_bytes = used_bytes() + bytes - MaxBytesOfAllSessions(privileged);
  while (missing_bytes > 0) {
    const FetchSession* largest = nullptr;
    for (const auto& [id, session] : sessions_) {
      const bool unused = now - session->last_used >= kEvictableAfter;
      const bool outranked =
          privileged == session->privileged() ? session->used_bytes() > 2 * bytes : privileged;
      if (!unused && !outranked) continue;
      if (largest == nullptr ||
          std::pair(session->used_bytes(), id) > std::pair(largest->used_bytes(), largest->id())) {
        largest = session.get();
      }
    }
    if (largest == nullptr) return false;
    missing_bytes -= largest->used_bytes();
    sessions_.erase(largest->id());
    evictions_.Increment();
  }
  return true;
}

env::Task<std::shared_ptr<FetchSession>> FetchSessionCache::Create(bool uses_topic_ids, SessionOwner owner,
                                                                   int64_t expected_bytes) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const bool privileged = owner.follower != kNoNode;
  if (privileged)
    absl::erase_if(sessions_, [&](const auto& session) { return session.second->ReplacedBy(owner); });
  if (!MakeRoomInMemory(privileged, expected_bytes) || !MakeRoom(privileged)) co_return nullptr;
  int32_t id = kNoFetchSession;
  while (id == kNoFetchSession || sessions_.contains(id)) {
    id = static_cast<int32_t>(random_.Below(std::numeric_limits<int32_t>::max()));
  }
  auto session = std::make_shared<FetchSession>(id, uses_topic_ids, std::move(owner), used_bytes_);
  session->last_used = clock_.Now();
  sessions_.emplace(id, session);
  co_return session;
}

env::Task<void> FetchSessionCache::Remove(int32_t id) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  sessions_.erase(id);
}

env::Task<size_t> FetchSessionCache::size() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  co_return sessions_.size();
}

env::Task<std::vector<std::shared_ptr<FetchSession>>> FetchSessionCache::All() {
  std::vector<std::shared_ptr<FetchSession>> all;
  env::LaneGuard in_lane = co_await lane_.Enter();
  all.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) all.push_back(session);
  co_return all;
}

}  // namespace dohle::server
