// Runs one simulation of the backup. Three clusters own one archive in turn, and each is restored from the
// backup of its predecessor. Topics are restored into them, and clones are restored from copies of the bucket.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// The seeds that have the remainder 1 end with the search for leaked objects, which takes simulated minutes.
inline constexpr uint64_t kLeakSeedCycle = 4;

// Runs the simulation for `seed`. The first cluster has `options.nodes` brokers, and the seed overrides some of
// the other options. This workload has no quiet periods.
RunResult RunBackupSeed(uint64_t seed, ClusterOptions options, QuietPeriods);

}  // namespace dohle::sim
