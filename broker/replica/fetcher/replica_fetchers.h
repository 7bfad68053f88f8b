// Manages the replica fetchers of this broker. It creates up to num.replica.fetchers fetchers for each leader
// on demand. A fetcher without partitions does no work, and closes its connection within a minute.
//
// That number applies to each FetcherKind, so that producers with acks=all do not wait for the large responses of a
// reassignment, a recovery or a busy partition.
//
// Only the metadata publisher calls Resize() or assigns partitions with Follow(), one call at a time. All other calls,
// including the removal of an offline partition, may be made on any executor.
#pragma once

#include <map>

#include "broker/replica/fetcher/replica_fetcher.h"
#include "lib/env/env.h"

namespace dohle::replica {

// A snapshot of the fetchers for metrics. It corresponds to Kafka's ReplicaFetcherManager, FetcherStats and
// FetcherLagMetrics.
struct FetchersHealth {
  int64_t max_lag = 0;            // MaxLag, in records.
  int64_t failed_partitions = 0;  // FailedPartitionsCount
  std::vector<FetcherView> fetchers;
};

class ReplicaFetchers {
 public:
  // `env` and `quota` must outlive this object. `quota` is the follower's replication quota, and may be null.
  ReplicaFetchers(FetcherOptions options, env::Env& env, FetcherCounters counters = {},
                  ReplicationQuota* quota = nullptr);

  struct Change {
    std::shared_ptr<Partition> partition;
    // The leader to fetch from. It is kNoNode if the partition has no leader, is led by this broker, or was
    // removed.
    NodeId leader = kNoNode;
    bool copies = false;  // See LeadershipChange::copies.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
  };
  // Assigns each partition to a fetcher for its leader, or removes it from its fetcher. The caller must have
  // called Partition::SetLeadership() before. It does not wait for any fetch.
  env::Task<void> Follow(std::vector<Change> changes);
  // Spreads the partitions of each leader over `per_leader` fetchers, if that is not the current number.
  // It does not wait for the old fetchers, because ReplicaFollower refuses their late responses.
  env::Task<void> Resize(int per_leader);
  // Wakes all fetchers, because the broker is now registered or the quota has changed.
  env::Task<void> WakeAll();
  // Stops all fetchers, and waits until nothing is being fetched or appended. They cannot be started again.
  env::Task<void> Stop();
  env::Task<FetchersHealth> Health();

 private:
  using FetcherId = FetcherContext::FetcherId;

  // Moves a partition to a fetcher of another kind, unless it has already left the fetcher `from`. A replica that may
  // be in sync moves only if that fetcher is connected, so the caller repeats the call after each response.
  // Returns true if the partition has moved.
  env::Task<bool> Move(FetcherId from, std::shared_ptr<Partition> partition, FetcherKind to);
  std::shared_ptr<ReplicaFetcher> FetcherOf(const Change& change, const TopicIdPartition& key);
  std::shared_ptr<ReplicaFetcher> FetcherOf(NodeId leader, FetcherKind kind, const TopicIdPartition& key);
  env::Task<std::vector<std::shared_ptr<ReplicaFetcher>>> All();

  FetcherContext context_;
  env::Env& env_;
  env::Lane lane_;  // The lane guards all members below.
  std::map<FetcherId, std::shared_ptr<ReplicaFetcher>> fetchers_;
  struct Placement {
    std::shared_ptr<ReplicaFetcher> fetcher;
    std::weak_ptr<Partition> partition;  // It identifies the replica among others with the same name.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    FetchOwner owner = FetchOwner::kUnchecked;
  };
  absl::flat_hash_map<TopicIdPartition, Placement> placement_;
  int per_leader_ = context_.options.num_replica_fetchers;
  bool stopped_ = false;
};

}  // namespace dohle::replica
