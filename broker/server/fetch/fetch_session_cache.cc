#include "broker/server/fetch/fetch_session_cache.h"

#include <algorithm>
#include <limits>

#include "lib/base/check.h"

namespace dohle::server {
namespace {

// The value of MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS in Apache Kafka.
constexpr absl::Duration kEvictableAfter = absl::Minutes(2);

}  // namespace

env::Task<std::shared_ptr<FetchSession>> FetchSessionCache::Find(int32_t id, SessionClient client) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const auto found = sessions_.find(id);
  if (found == sessions_.end() || !found->second->BelongsTo(client)) co_return nullptr;
  found->second->last_used = clock_.Now();
  co_return found->second;
}

std::optional<std::string> FetchSessionCache::FindDominantAddress() const {
  absl::flat_hash_map<std::string_view, size_t> counts;
  for (const auto& [id, session] : sessions_) {
    if (!session->privileged() && ++counts[session->address()] > (max_sessions_ + 1) / 2)
      return session->address();
  }
  return std::nullopt;
}

bool FetchSessionCache::MakeRoom(bool privileged, const std::string& address) {
  if (sessions_.size() < max_sessions_) return true;
  const env::MonotonicTime now = clock_.Now();
  if (!privileged && now < full_until_ && dominant_address_.value_or(address) == address) return false;
  dominant_address_ = FindDominantAddress();
  const auto evictable = [&](const FetchSession& session) {
    const bool exceeds_share = session.address() == dominant_address_ && session.address() != address;
    return ((privileged || exceeds_share) && !session.privileged()) ||
           now - session.last_used >= kEvictableAfter;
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
  if (missing_bytes <= 0) return true;
  // The sizes are copied, because other threads can change them during the sort.
  std::vector<std::pair<int64_t, int32_t>> evictable;
  int64_t evictable_bytes = 0;
  for (const auto& [id, session] : sessions_) {
    const int64_t session_bytes = session->used_bytes();
    const bool unused = now - session->last_used >= kEvictableAfter;
    const bool outranked = privileged == session->privileged() ? session_bytes > 2 * bytes : privileged;
    if (!unused && !outranked) continue;
    evictable.emplace_back(session_bytes, id);
    evictable_bytes += session_bytes;
  }
  if (evictable_bytes < missing_bytes) return false;
  std::sort(evictable.rbegin(), evictable.rend());
  for (const auto& [session_bytes, id] : evictable) {
    if (missing_bytes <= 0) break;
    missing_bytes -= session_bytes;
    sessions_.erase(id);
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
  if (!MakeRoomInMemory(privileged, expected_bytes) || !MakeRoom(privileged, owner.address))
    co_return nullptr;
  int32_t id = kNoFetchSession;
  while (id == kNoFetchSession || sessions_.contains(id)) {
    id = static_cast<int32_t>(random_.Below(std::numeric_limits<int32_t>::max()));
  }
  auto session = std::make_shared<FetchSession>(id, uses_topic_ids, std::move(owner), used_bytes_);
  session->last_used = clock_.Now();
  sessions_.emplace(id, session);
  DOHLE_CHECK(sessions_.size() <= max_sessions_);
  co_return session;
}

env::Task<void> FetchSessionCache::Remove(int32_t id, SessionClient client) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const auto found = sessions_.find(id);
  if (found != sessions_.end() && found->second->BelongsTo(client)) sessions_.erase(found);
}

env::Task<std::vector<std::shared_ptr<FetchSession>>> FetchSessionCache::All() {
  std::vector<std::shared_ptr<FetchSession>> all;
  env::LaneGuard in_lane = co_await lane_.Enter();
  all.reserve(sessions_.size());
  for (const auto& [id, session] : sessions_) all.push_back(session);
  co_return all;
}

}  // namespace dohle::server
