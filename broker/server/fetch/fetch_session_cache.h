// Holds the fetch sessions of a broker (KIP-227), and evicts sessions when it runs out of slots or memory.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/server/fetch/fetch_session.h"
#include "lib/base/metrics.h"
#include "lib/env/lane.h"
#include "lib/env/random.h"

namespace dohle::server {

// This class is thread-safe. Its coroutines must be called outside of any lane.
class FetchSessionCache {
 public:
  // `max_sessions` is the value of max.incremental.fetch.session.cache.slots. `clock` and `random` must
  // outlive this object.
  FetchSessionCache(size_t max_sessions, const env::Clock& clock, env::Random& random,
                    metrics::Counter evictions = {})
      : max_sessions_(max_sessions), clock_(clock), random_(random), evictions_(std::move(evictions)) {}

  // Returns the session and marks it as used, or returns null if it does not exist or belongs to another
  // client. The strings of `client` must outlive the task, here and in Remove().
  env::Task<std::shared_ptr<FetchSession>> Find(int32_t id, SessionClient client);
  // Creates an empty session, and removes the sessions that it makes obsolete. `expected_bytes` is the memory
  // that the session's first partitions need. The cache evicts sessions to make room for that amount, but
  // does not reserve it. The memory is counted when FetchSession::Update() adds the partitions.
  //
  // Returns null if `expected_bytes` exceeds kMaxFetchSessionBytes, or if the cache is full and too few
  // sessions can be evicted. No session is evicted in that case. The client continues with full Fetch
  // requests.
  env::Task<std::shared_ptr<FetchSession>> Create(bool uses_topic_ids, SessionOwner owner = {},
                                                  int64_t expected_bytes = 0);
  // Returns the estimated memory of all sessions.
  int64_t used_bytes() const { return used_bytes_->load(std::memory_order_relaxed); }
  // Removes the session if it exists and belongs to `client`. Its memory is counted until the last reference
  // to it is released.
  env::Task<void> Remove(int32_t id, SessionClient client);
  // Returns a snapshot of all sessions, in no particular order.
  env::Task<std::vector<std::shared_ptr<FetchSession>>> All();

 private:
  // Returns whether a slot is free, after evicting the least recently used evictable session if necessary. A
  // session is evictable if it has been unused for two minutes. A follower (`privileged`) may also evict any
  // consumer's session (KIP-227). If the consumers at one address hold more than half of the slots, the consumers at
  // any other `address` may evict their sessions.
  bool MakeRoom(bool privileged, const std::string& address);
  // Returns the address whose consumers hold more than half of the slots, if there is one.
  std::optional<std::string> FindDominantAddress() const;
  // Returns whether `bytes` more fit. If necessary, the function evicts sessions, starting with the largest.
  // Any client may evict a session that has been unused for two minutes. A follower (`privileged`) may also
  // evict any consumer's session. Among followers, and among consumers, a session in use is evictable only if
  // it is more than twice as large as `bytes`.
  bool MakeRoomInMemory(bool privileged, int64_t bytes);

  const size_t max_sessions_;
  const env::Clock& clock_;
  env::Random& random_;
  const metrics::Counter evictions_;
  const SessionMemoryCounter used_bytes_ = std::make_shared<std::atomic<int64_t>>(0);
  env::Lane lane_;
  absl::flat_hash_map<int32_t, std::shared_ptr<FetchSession>> sessions_;
  // No session becomes evictable by age before this time. Clients without a session ask for one in every
  // fetch, so the cache avoids repeating the scan until then.
  env::MonotonicTime full_until_;
  std::optional<std::string> dominant_address_;  // The result of FindDominantAddress() at the last scan.
};

}  // namespace dohle::server
