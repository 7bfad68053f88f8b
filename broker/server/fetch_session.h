// Incremental fetch sessions (KIP-227): the broker remembers what a consumer or follower fetches, so that
// requests and answers carry only what changed.
//
// Of thousands of partitions that a client fetches mostly few have anything for it. The others rest: they
// cost a fetch nothing but a look at a counter each, until they have changed.
//
// A FetchSession belongs to its lane. The cache is used from any thread, through its own lane.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/fetch_waiter.h"
#include "lib/base/ids.h"
#include "lib/base/metrics.h"
#include "lib/env/clock.h"
#include "lib/env/lane.h"
#include "lib/env/random.h"
#include "lib/env/task.h"

namespace dohle::server {

inline constexpr int32_t kNoFetchSession = 0;
inline constexpr int32_t kInitialFetchEpoch = 0;  // asks for a new session
inline constexpr int32_t kFinalFetchEpoch = -1;   // wants none

// What a client asks of one partition. Below Fetch 13 the topic is named, from then on it is identified.
struct FetchPartitionKey {
  std::string topic;
  TopicId topic_id;
  PartitionIndex partition;

  friend bool operator==(const FetchPartitionKey&, const FetchPartitionKey&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const FetchPartitionKey& key) {
    return H::combine(std::move(h), key.topic, key.topic_id, key.partition);
  }
};

struct FetchPartitionRequest {
  FetchPartitionKey key;
  Offset fetch_offset{0};
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;
  int32_t max_bytes = 0;
  // Of followers.
  Offset log_start_offset{-1};
  Offset high_watermark{INT64_MAX};  // that it knows (KIP-1166); INT64_MAX: it doesn't say
};

// What the session's last answer said of a partition.
struct FetchPartitionAnswer {
  Offset high_watermark{-1};
  Offset log_start_offset{-1};
  bool has_records = false;
  bool has_error = false;
  bool diverging = false;
};

// Whose session it is, if a follower's: one fetcher of a broker in one of its lives.
struct SessionOwner {
  NodeId follower = kNoNode;
  BrokerEpoch broker_epoch{-1};
  std::string client_id;
};

// The estimated memory of all sessions of a cache, in bytes. A session may outlive its cache.
using SessionMemoryCounter = std::shared_ptr<std::atomic<int64_t>>;

class FetchSession {
 public:
  // The session adds its memory to `all_bytes`, which may be null.
  FetchSession(int32_t id, bool uses_topic_ids, SessionOwner owner = {},
               SessionMemoryCounter all_bytes = nullptr)
      : id_(id),
        uses_topic_ids_(uses_topic_ids),
        owner_(std::move(owner)),
        all_bytes_(std::move(all_bytes)) {}
  ~FetchSession() { AddBytes(-used_bytes()); }

  // Estimates the memory that a session needs for one partition of `topic`, in bytes.
  static int64_t PartitionBytes(std::string_view topic);
  // Returns the estimated memory of the session. Any thread may call it.
  int64_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }
  // Returns whether the session stays within the memory limits if Update() is called with `requests`.
  bool HasRoomFor(const std::vector<FetchPartitionRequest>& requests) const;

  int32_t id() const { return id_; }
  int32_t epoch() const { return epoch_; }  // that the next request must carry
  bool uses_topic_ids() const { return uses_topic_ids_; }
  bool privileged() const { return owner_.follower != kNoNode; }
  // Nobody will ask on: a fetcher has one session, and may have missed the answer that began it.
  bool ReplacedBy(const SessionOwner& next) const {
    return privileged() && owner_.follower == next.follower &&
           (owner_.broker_epoch != next.broker_epoch ||
            (!next.client_id.empty() && owner_.client_id == next.client_id));
  }
  size_t size() const { return by_key_.size(); }

  // Adds partitions, or changes what is asked of them: they rest no more.
  void Update(std::vector<FetchPartitionRequest> requests);
  void Forget(const FetchPartitionKey& key);
  // Everything that a fetch has to look at, in the order in which it is to be filled: all but what rests.
  std::vector<FetchPartitionRequest> Partitions() const;

  // Nothing is to be told of it until `changes`, which was `seen` when it was looked at, grows.
  using ChangeCounter = std::shared_ptr<const std::atomic<uint64_t>>;
  void Rest(const FetchPartitionKey& key, ChangeCounter changes, uint64_t seen);
  // Those that have changed rest no more. What is asked of them is added to `woken`, which may be null.
  void WakeChanged(std::vector<FetchPartitionRequest>* woken);
  void WakeAll();
  // Of the next fetch. Another one than before sees other records.
  void SetIsolationLevel(int8_t level);
  // Null until it is set, with which nothing rests any more.
  const std::shared_ptr<replica::SessionListener>& listener() const { return listener_; }
  void SetListener(std::shared_ptr<replica::SessionListener> listener);

  // Notes what is about to be answered; false if it needn't be said. A partition that gave records goes to
  // the end of the order, so that all get their turn.
  bool NoteAnswer(const FetchPartitionKey& key, const FetchPartitionAnswer& answer);
  void AdvanceEpoch();

  env::Lane lane;
  env::MonotonicTime last_used;  // the cache's

 private:
  static constexpr size_t kAwake = SIZE_MAX;
  struct Entry {
    FetchPartitionRequest request;
    FetchPartitionAnswer last;
    size_t resting = kAwake;  // where in resting_
  };
  using Entries = std::list<Entry>;
  struct Resting {
    ChangeCounter changes;
    uint64_t seen = 0;
    Entries::iterator entry;
  };
  void Wake(Entries::iterator entry);
  void AddBytes(int64_t bytes);

  const int32_t id_;
  const bool uses_topic_ids_;
  const SessionOwner owner_;
  const SessionMemoryCounter all_bytes_;
  std::atomic<int64_t> used_bytes_{0};
  int32_t epoch_ = 1;
  int8_t isolation_level_ = 0;
  Entries order_;
  Entries at_rest_;
  std::vector<Resting> resting_;  // in one piece: it is gone through with every fetch
  absl::flat_hash_map<FetchPartitionKey, Entries::iterator> by_key_;
  std::shared_ptr<replica::SessionListener> listener_;
};

class FetchSessionCache {
 public:
  // `most_sessions`: max.incremental.fetch.session.cache.slots. Both references outlive the cache.
  FetchSessionCache(size_t most_sessions, const env::Clock& clock, env::Random& random,
                    metrics::Counter evictions = {})
      : most_sessions_(most_sessions), clock_(clock), random_(random), evictions_(std::move(evictions)) {}

  // Null if there is no such session.
  env::Task<std::shared_ptr<FetchSession>> Find(int32_t id);
  // Null if the cache is full of sessions that are in use: the client then goes on without one.
  // `expected_bytes` is the memory that the session's first partitions need.
  env::Task<std::shared_ptr<FetchSession>> Create(bool uses_topic_ids, SessionOwner owner = {},
                                                  int64_t expected_bytes = 0);
  // Returns the estimated memory of all sessions.
  int64_t used_bytes() const { return used_bytes_->load(std::memory_order_relaxed); }
  env::Task<void> Remove(int32_t id);
  env::Task<size_t> size();
  // As of now, in no order.
  env::Task<std::vector<std::shared_ptr<FetchSession>>> All();

 private:
  // Makes room by dropping the session that has been unused for the longest, if for long enough, or for a
  // follower any of a consumer (KIP-227).
  bool MakeRoom(bool privileged);
  // Returns whether `bytes` more fit. If necessary, the function first evicts the largest of the sessions
  // that are long unused or more than twice that size. A consumer evicts only unused sessions of followers.
  bool MakeRoomInMemory(bool privileged, int64_t bytes);

  const size_t most_sessions_;
  const env::Clock& clock_;
  env::Random& random_;
  const metrics::Counter evictions_;
  const SessionMemoryCounter used_bytes_ = std::make_shared<std::atomic<int64_t>>(0);
  env::Lane lane_;
  absl::flat_hash_map<int32_t, std::shared_ptr<FetchSession>> sessions_;
  // Before then no session has been unused for long enough: who has none asks with every fetch.
  env::MonotonicTime full_until_;
};

}  // namespace dohle::server
