// The fetchers of this broker: one for each leader and num.replica.fetchers, made when first needed. One that
// has nothing to fetch keeps no connection and costs nothing.
//
// Replicas that are copied as a whole (a reassignment, a lost disk) have fetchers of their own until they
// have caught up: producers would wait for megabytes of them before a record of theirs is fetched.
//
// Follow is called by the metadata publisher, one call after the other; the rest by anybody.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/replica_fetcher.h"
#include "lib/env/env.h"
#include "lib/env/lane.h"

namespace dohle::replica {

// For metrics, as of now (Kafka's ReplicaFetcherManager, FetcherStats and FetcherLagMetrics).
struct FetchersHealth {
  int64_t max_lag = 0;            // MaxLag, in records
  int64_t failed_partitions = 0;  // FailedPartitionsCount
  int64_t dead_fetchers = 0;      // DeadThreadCount: there is nothing here that could die alone
  std::vector<FetcherView> fetchers;
};

class ReplicaFetchers {
 public:
  // The environment outlives the fetchers. `quota` (follower's side) may be null.
  ReplicaFetchers(FetcherOptions options, env::Env& env, FetcherCounters counters = {},
                  ReplicationQuota* quota = nullptr);

  struct Change {
    std::shared_ptr<Partition> partition;
    NodeId leader = kNoNode;  // whom it follows from now on; kNoNode: nobody, it leads itself or is gone
    bool copies = false;      // LeadershipChange::copies
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
  };
  // The partitions' leadership is set. Doesn't wait for anything to be fetched.
  env::Task<void> Follow(std::vector<Change> changes);
  // Wakes all fetchers, because the broker is now registered or the quota has changed.
  env::Task<void> LookAgain();
  // Ends when nothing is fetched or appended any more. Nothing may follow.
  env::Task<void> Stop();
  env::Task<FetchersHealth> Health();

 private:
  using FetcherId = FetcherCommons::FetcherId;

  // The partition is followed as all others from now on, unless it has left `from` meanwhile.
  env::Task<void> EndCopy(FetcherId from, std::shared_ptr<Partition> partition);
  std::shared_ptr<ReplicaFetcher> FetcherOf(const Change& change, const TopicIdPartition& key);
  env::Task<std::vector<std::shared_ptr<ReplicaFetcher>>> All();

  FetcherCommons commons_;
  env::Env& env_;
  env::Lane lane_;  // guards all below
  std::map<FetcherId, std::shared_ptr<ReplicaFetcher>> fetchers_;
  struct Placement {
    std::shared_ptr<ReplicaFetcher> fetcher;
    const Partition* partition = nullptr;  // to tell it from others of its name; may be gone
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
  };
  absl::flat_hash_map<TopicIdPartition, Placement> placement_;
  bool stopped_ = false;
};

}  // namespace dohle::replica
