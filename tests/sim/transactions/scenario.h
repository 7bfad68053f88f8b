// Runs one simulation of transactions. A seed determines the cluster, the workload and the faults. After the
// faults have ended, the scenario checks all guarantees of transactions.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the
// other options.
RunResult RunTransactionSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet);

}  // namespace dohle::sim
