// Reads the logs from the disks of the simulated brokers, and checks that the replicas of a partition are
// identical byte for byte below the high watermark.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace dohle::sim {

// The stored batches of one replica, by base offset.
struct ReplicaLog {
  std::string host;
  std::map<int64_t, std::string> batches;
  int64_t start_offset = 0;            // The base offset of the first segment, which may be empty.
  std::map<int64_t, size_t> segments;  // The size of each segment, by base offset.

  int64_t end_offset() const;
};

// Returns the base offset of the first segment for each running node that has a replica of `partition`.
std::map<size_t, int64_t> LocalStarts(Cluster& cluster, const TopicPartition& partition);

// Returns the log of `partition` from each running node that has a replica of it.
std::vector<ReplicaLog> ReadReplicas(Cluster& cluster, const TopicPartition& partition);

// Returns whether the log end offset of every replica is at least `offset`.
bool AllReach(const std::vector<ReplicaLog>& replicas, int64_t offset);

// Returns a description of the first difference below `high_watermark`, or an empty string if there is none.
std::string Difference(const std::vector<ReplicaLog>& replicas, int64_t high_watermark);

}  // namespace dohle::sim
