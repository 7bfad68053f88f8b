// Runs a short workload on three simulated nodes and stops all of them. The result is a plain value, so many
// combinations of damage can start from it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/damage/ledger.h"
#include "tests/sim/transactions/history.h"

namespace dohle::sim {

struct StoppedCluster {
  std::string description;
  ClusterOptions options;
  absl::Duration age;    // The simulated time at which the last node stopped.
  uint32_t boot_id = 1;  // The boot id of all nodes. A power loss changes it.
  DiskImages disks;
  DiskImages written;               // The disks with the unsynced writes that a power loss has discarded.
  std::vector<DiskImages> backups;  // The disks at earlier times, oldest first.
  Ledger ledger;                    // Every record has Copy::kNone.
  TransactionHistory history;
  int64_t group_offset = -1;  // The last offset that kCopierGroup has committed.
};

// Returns the cluster that `seed` determines, or an error if the workload failed.
StatusOr<StoppedCluster> RunAndStopCluster(uint64_t seed);

}  // namespace dohle::sim
