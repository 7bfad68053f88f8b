// Incremental fetch sessions (KIP-227). The broker remembers the partitions that a consumer or follower
// fetches, so that requests and responses carry only the changes.
//
// A client may fetch thousands of partitions, of which usually few have new data. The session marks the
// others as idle. An idle partition costs a fetch only one read of its change counter, until that counter
// changes.
//
// A FetchSession may only be used inside its `lane`, except for its immutable properties and used_bytes().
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
#include "broker/replica/isr/fetch_waiter.h"
#include "lib/base/ids.h"
#include "lib/env/clock.h"
#include "lib/env/lane.h"

namespace dohle::server {

inline constexpr int32_t kNoFetchSession = 0;
inline constexpr int32_t kInitialFetchEpoch = 0;  // The request creates a new session.
inline constexpr int32_t kFinalFetchEpoch = -1;   // The request uses no session, and closes an existing one.

// These limits apply to one fetch session, to all sessions if a consumer asks for more memory, and to all
// sessions if a follower asks for more. A client whose session does not fit sends full Fetch requests.
inline constexpr int64_t kMaxFetchSessionBytes = int64_t{32} << 20;
inline constexpr int64_t kMaxConsumerFetchSessionsBytes = int64_t{64} << 20;
inline constexpr int64_t kMaxFetchSessionsBytes = int64_t{96} << 20;

// Returns the limit for all sessions that applies to a follower (`privileged`) or to a consumer.
inline int64_t MaxBytesOfAllSessions(bool privileged) {
  return privileged ? kMaxFetchSessionsBytes : kMaxConsumerFetchSessionsBytes;
}

// Identifies a partition in a Fetch request. Versions below 13 set `topic`, and later ones set `topic_id`.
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

// The parameters with which a client fetches one partition.
struct FetchPartitionRequest {
  FetchPartitionKey key;
  Offset fetch_offset{0};
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;
  int32_t max_bytes = 0;
  // Only followers set the following fields.
  Offset log_start_offset{-1};
  // The high watermark that the follower knows (KIP-1166), or INT64_MAX if the follower does not report it.
  Offset high_watermark{INT64_MAX};
};

// A summary of the response for one partition. The session compares it with the previous summary to decide
// whether an incremental response must include the partition.
struct FetchPartitionSummary {
  Offset high_watermark{-1};
  Offset log_start_offset{-1};
  bool has_records = false;
  bool has_error = false;
  bool diverging = false;
};

// The identity of a client, as far as ACLs can distinguish it. The strings are borrowed. Both are empty on a
// broker without an authorizer, where every client may use every session.
struct SessionClient {
  std::string_view principal_name;
  std::string_view host;
};

// Identifies the client that has created a session. `follower` is kNoNode for a consumer's session.
struct SessionOwner {
  NodeId follower = kNoNode;
  BrokerEpoch broker_epoch{-1};
  std::string client_id;
  // These are copies of the fields of SessionClient.
  std::string principal_name = "";
  std::string host = "";
  std::string address = "";  // The client's IP address. Unlike `host`, it is also set without an authorizer.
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
  // Returns the session epoch that the next request must carry.
  int32_t epoch() const { return epoch_; }
  bool uses_topic_ids() const { return uses_topic_ids_; }
  // Returns whether the session belongs to a follower, which gives it priority in the cache.
  bool privileged() const { return owner_.follower != kNoNode; }
  const std::string& address() const { return owner_.address; }
  // Returns whether `client` may use or close the session. A client that has guessed the id of a follower's
  // session could otherwise change its fetch offsets, and so acknowledge records in the follower's name.
  bool BelongsTo(SessionClient client) const {
    return owner_.principal_name == client.principal_name && owner_.host == client.host;
  }
  // Returns whether a new session of `next` makes this one obsolete. That is the case if the follower has a
  // new broker epoch, or if the same fetcher opens another session. A fetcher uses only one session, but it
  // may have missed the response that created this one.
  bool ReplacedBy(const SessionOwner& next) const {
    return privileged() && owner_.follower == next.follower &&
           (owner_.broker_epoch != next.broker_epoch ||
            (!next.client_id.empty() && owner_.client_id == next.client_id));
  }
  size_t size() const { return by_key_.size(); }

  // Adds partitions to the session or updates their parameters. These partitions become active.
  void Update(std::vector<FetchPartitionRequest> requests);
  // Removes a partition from the session, if it is present.
  void Forget(const FetchPartitionKey& key);
  // Returns the active partitions, in the order in which a fetch must read them. Idle partitions are omitted.
  std::vector<FetchPartitionRequest> Partitions() const;
  // Returns the active and the idle partitions, in no particular order.
  std::vector<FetchPartitionKey> AllPartitions() const;

  // A counter that a partition increments whenever its state changes.
  using ChangeCounter = std::shared_ptr<const std::atomic<uint64_t>>;
  // Marks a partition as idle until `changes` differs from `seen`, which is the counter's value at the time
  // when the partition was last read. Does nothing if the partition is not in the session or is already idle.
  // Call it after RecordResponse(), which makes the partition active.
  void MarkIdle(const FetchPartitionKey& key, ChangeCounter changes, uint64_t seen);
  // Reactivates the idle partitions whose change counter has advanced, and appends their parameters to
  // `woken` unless it is null.
  void WakeChanged(std::vector<FetchPartitionRequest>* woken);
  // Reactivates all idle partitions.
  void WakeAll();
  // Sets the isolation level of the next fetch. If the level changes, all idle partitions are read again.
  void SetIsolationLevel(int8_t level);
  // Sets the generation of the ACLs for the next fetch. If it changes, all idle partitions are read again, so
  // that a client learns at once that it has lost a permission.
  void SetAclGeneration(uint64_t generation);
  // Returns the listener through which the partitions notify this session, or null if none has been set.
  const std::shared_ptr<replica::SessionListener>& listener() const { return listener_; }
  // Replaces the listener. All idle partitions become active, so that the next fetch registers the new
  // listener with them.
  void SetListener(std::shared_ptr<replica::SessionListener> listener);

  // Records the response for a partition, and returns whether an incremental response must include it. A
  // partition that returned records moves to the end of the read order, so that it cannot starve the others.
  // Returns true if the partition is not in the session.
  bool RecordResponse(const FetchPartitionKey& key, const FetchPartitionSummary& response);
  // Increments the session epoch, which wraps around to 1.
  void AdvanceEpoch();

  env::Lane lane;
  env::MonotonicTime last_used;  // The cache maintains this field inside its own lane.

 private:
  static constexpr size_t kAwake = SIZE_MAX;
  struct Entry {
    FetchPartitionRequest request;
    FetchPartitionSummary last;
    size_t idle_index = kAwake;  // The index in `idle_entries_`, or kAwake if the partition is active.
  };
  using Entries = std::list<Entry>;
  struct IdleEntry {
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
  uint64_t acl_generation_ = 0;
  // The active partitions, in read order.
  Entries order_;
  // The idle partitions.
  Entries idle_;
  // The change counters of the idle partitions. They are contiguous, because every fetch scans them.
  std::vector<IdleEntry> idle_entries_;
  absl::flat_hash_map<FetchPartitionKey, Entries::iterator> by_key_;
  std::shared_ptr<replica::SessionListener> listener_;
};

}  // namespace dohle::server
