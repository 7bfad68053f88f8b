// LogAdmin reads the first and last offsets of partitions, and the sizes of their logs.
//
// admin.h describes the results, the errors and the threading of all admin operations.
#pragma once

#include <string>
#include <vector>

#include "lib/kafka/client/cluster_client.h"

namespace dohle::kafka::client {

struct PartitionWithLeader {
  std::string topic;
  int32_t partition = 0;
  // The broker that receives the request. With kNoNode, the result for the partition is kUnavailable.
  NodeId leader = kNoNode;
};

struct ReplicaSize {
  std::string topic;
  int32_t partition = 0;
  int64_t bytes = 0;
};
struct LogDirDescription {
  NodeId broker = kNoNode;
  std::string path;
  // An error if the directory is offline.
  Status status;
  // The total and the usable size of the directory's file system, or -1 if unknown.
  int64_t total_bytes = -1;
  int64_t usable_bytes = -1;
  // If true, no new replicas are placed in this directory (KIP-1066).
  bool cordoned = false;
  // The replicas in this directory, excluding future replicas that are still being moved into it.
  std::vector<ReplicaSize> replicas;
  std::vector<ReplicaSize> future_replicas = {};
  // The broker's suspected losses that the metadata lacks, and its logs that may be last copies. Dohle reports them
  // with the first cordoned directory.
  int32_t unreported_losses = 0;
  // The size of the stray logs and of other records that belong to no replica. Only Dohle reports it.
  int64_t set_aside_bytes = 0;
  // The fenced brokers since whose fencing this broker has flushed all its logs. Only Dohle reports them.
  std::vector<NodeId> flushed_for_fenced = {};
};
struct LogDirs {
  std::vector<LogDirDescription> dirs;
  Status status;  // The first error. The directories of brokers that failed are missing from `dirs`.
};

class LogAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  explicit LogAdmin(ClusterClient& client) : client_(client) {}

  // Returns the high watermark of each partition, which is the offset after the last record that consumers
  // can read.
  env::Task<std::vector<StatusOr<int64_t>>> LatestOffsets(std::vector<PartitionWithLeader> partitions);
  // Returns the last stable offset of each partition, up to which consumers with read_committed can read.
  env::Task<std::vector<StatusOr<int64_t>>> LastStableOffsets(std::vector<PartitionWithLeader> partitions);
  // Returns the log start offset of each partition.
  env::Task<std::vector<StatusOr<int64_t>>> EarliestOffsets(std::vector<PartitionWithLeader> partitions);
  // Refreshes the list of brokers, and returns the log directories of all of them.
  env::Task<LogDirs> DescribeLogDirs();
  env::Task<LogDirs> DescribeLogDirsOf(NodeId broker);

 private:
  env::Task<std::vector<StatusOr<int64_t>>> ListOffsets(std::vector<PartitionWithLeader> partitions,
                                                        int64_t timestamp, bool read_committed = false);

  ClusterClient& client_;
};

}  // namespace dohle::kafka::client
