// Describes where a simulated Cluster keeps its replicas. The checkers read it from the brokers' memory, so that
// reading it takes no time and changes no schedule.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "lib/base/ids.h"

namespace dohle::product {

struct Placement {
  struct Partition {
    std::set<NodeId> replicas, in_sync;
    int32_t established = 0;  // The number of replicas without those that a reassignment is still adding.
    int32_t min_in_sync = 1;  // The effective min.insync.replicas.
  };

  // Returns whether the quorum or a partition needs `node` even while all other nodes are healthy.
  bool NeverSpares(NodeId node) const {
    if (voters.contains(node) && voters.size() <= 2) return true;
    for (const auto& [name, partition] : partitions) {
      if (partition.replicas.contains(node) && partition.min_in_sync >= partition.established) return true;
    }
    return false;
  }

  int64_t metadata_offset = -1;                 // It is -1 if no node has any metadata.
  std::map<std::string, Partition> partitions;  // The keys are the names of the logs, such as "orders-0".
  std::set<NodeId> voters;
};

}  // namespace dohle::product
