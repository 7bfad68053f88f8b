// The faults and the final check of a cluster's object storage, which all workloads share.
#pragma once

#include <string>

#include "tests/sim/client.h"
#include "tests/sim/cluster.h"

namespace dohle::sim {

// Adds a random fault to a bucket that `cluster` uses. Returns a phrase such as "is down".
std::string DrawStoreFault(object_store::SimBucket& bucket, const Cluster& cluster, Xoshiro& random);

// Deletes the object `key`, cuts it off before `position`, or flips a bit there. Returns a phrase such as "is deleted".
std::string DamageObject(object_store::SimBucket& bucket, const std::string& key, size_t position,
                         Xoshiro& random);

// The special timestamps of ListOffsets.
inline constexpr int64_t kLogEnd = -1;
inline constexpr int64_t kLogStart = -2;
inline constexpr int64_t kLocalStart = -4;

// Returns the offset that ListOffsets finds for `timestamp`. With `any_replica`, a follower responds too.
env::Task<StatusOr<int64_t>> ListOffset(Client* client, TopicPartition partition, int64_t timestamp,
                                        bool any_replica = false);

// Advances the simulation until the bucket has exactly the chunks that the catalog names, the catalog has no deleted
// records, and the journal is short. Returns the remaining difference if that takes too long. The clients and the faults
// must have stopped. It does nothing if the cluster has no bucket.
Status AwaitCleanBucket(Cluster& cluster, Client& client);

}  // namespace dohle::sim
