// Manages the replica fetchers of this broker. It creates up to num.replica.fetchers fetchers for each leader
// on demand. A fetcher without partitions does no work, and closes its connection within a minute.
//
// The limit applies separately to each FetcherKind. Reassignments, recoveries and busy partitions use their
// own fetchers, so that their large responses do not delay producers with acks=all.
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

  // Moves a partition from the fetcher `from` to a fetcher of the kind `to`, and returns true if it has
  // moved. Does nothing if the partition has already left `from`. A replica that may be in sync moves only
  // once the new fetcher is connected to the leader, so the caller should try again after each fetch
  // response.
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
    // Distinguishes this replica from an earlier or later replica of the same partition.
    std::weak_ptr<Partition> partition;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    FetchOwner owner = FetchOwner::kUnchecked;
  };
  absl::flat_hash_map<TopicIdPartition, Placement> placement_;
  int per_leader_ = context_.options.num_replica_fetchers;
  bool stopped_ = false;
};

}  // namespace dohle::replica
