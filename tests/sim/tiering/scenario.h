// Runs one simulation of tiered storage, in which the object store has faults too. Most seeds use the topics of
// workload.h. The others run the workloads of replication and of transactions with tiering by default.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// A seed selects one of the other workloads if it has one of these remainders.
inline constexpr uint64_t kTieredSeedCycle = 5;
inline constexpr uint64_t kTieredTransactionsSeed = 0;
inline constexpr uint64_t kTieredReplicationSeed = 4;

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the other options.
RunResult RunTieringSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet);

}  // namespace dohle::sim
