// Limits the rate at which throttled replicas are copied. A broker has three quotas, whose rates are dynamic
// broker configs:
// - leader.replication.throttled.rate limits what it sends as a leader (KIP-73).
// - follower.replication.throttled.rate limits what it fetches as a follower (KIP-73).
// - replica.alter.log.dirs.io.max.bytes.per.second limits all moves between its log directories (KIP-113).
//
// The topic configs leader.replication.throttled.replicas and follower.replication.throttled.replicas select
// the replicas to which the first two quotas apply. In-sync replicas are never delayed, and a leader does not
// count their traffic. Apache Kafka does count it, with the result that the in-sync followers of a busy
// partition can use up the whole rate and starve the replica that is being copied.
//
// Bytes are charged after they were copied. The rate therefore holds on average, but a single response may
// exceed it. Kafka measures the rate in windows instead (replication.quota.window.num). Over several minutes,
// the results are the same.
//
// Only the metadata publisher calls Update(). All other methods are thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "broker/metadata/delta.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/base/ids.h"
#include "lib/base/string_map.h"

namespace dohle::replica {

class ReplicationQuota {
 public:
  enum class Side : uint8_t { kLeader, kFollower, kDirectories };
  ReplicationQuota(Side side, NodeId node_id) : side_(side), node_id_(node_id) {}

  void Update(const metadata::MetadataUpdate& update);
  // Sets the bytes per second of a quota that does not use Update(). INT64_MAX means that there is no limit.
  void SetRate(int64_t rate);

  // Returns true if a rate is set and the topic config selects this broker's replica of `partition`.
  bool IsThrottled(const TopicPartition& partition) const;
  // Charges `bytes` to the quota. Returns the time at which copying may continue, which is at most `now_ms`
  // if no wait is needed. `now_ms` must come from a monotonic clock.
  int64_t Record(uint64_t bytes, int64_t now_ms);
  // Returns the time at which copying may continue, without charging anything.
  int64_t free_at_ms() const { return free_at_us_.load(std::memory_order_relaxed) / 1000; }
  // Returns true if the replica is throttled and the quota is exhausted. The caller exempts in-sync replicas.
  bool MustWait(const TopicPartition& partition, int64_t now_ms) const {
    return free_at_ms() > now_ms && IsThrottled(partition);
  }
  // Returns the rate, or INT64_MAX if there is no limit.
  int64_t bytes_per_second() const { return bytes_per_second_.load(std::memory_order_relaxed); }
  // Increases whenever the rate or the set of throttled replicas changes. Delays that were computed for an
  // older version no longer apply.
  uint64_t version() const { return version_.load(); }

 private:
  struct Replicas {
    bool all = false;
    std::set<PartitionIndex> partitions;
  };
  using Throttled = StringMap<Replicas>;

  Replicas Parse(std::string_view list) const;

  const Side side_;
  const NodeId node_id_;
  std::atomic<int64_t> bytes_per_second_{INT64_MAX};
  std::atomic<int64_t> free_at_us_{0};
  std::atomic<uint64_t> version_{0};
  AtomicSharedPtr<const Throttled> throttled_{std::make_shared<const Throttled>()};
};

}  // namespace dohle::replica
