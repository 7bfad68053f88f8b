// Chooses the damage to a stopped cluster and the way in which its nodes start again.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/damage/stopped_cluster.h"

namespace dohle::sim {

struct Combination {
  struct NodeStart {
    size_t node = 0;
    absl::Duration at;  // The time since the first start.
  };

  std::string description;
  DiskImages disks;  // The disks after the damage.
  std::set<size_t> damaged;
  std::set<size_t> without_identity;  // The nodes with a changed meta.properties and no intact copy of it.
  std::vector<NodeStart> starts;      // They are ordered by time.
  bool early_writes = false;          // Whether clients write before the last node has started.
  bool initial_controllers = false;   // See ClusterOptions.
  // Whether two nodes with a consistent older state run for a long time before the third node starts. They
  // cannot distinguish that from an ordinary restart with one failed node.
  bool outdated_majority = false;
};

// Returns the combination that `seed` determines. The function is pure.
Combination DrawCombination(const StoppedCluster& cluster, uint64_t seed);

}  // namespace dohle::sim
