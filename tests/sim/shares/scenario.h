// Runs one simulation of a share group (KIP-932). A seed determines the cluster, the consumers and the faults.
// After the faults have ended, the group must consume every record.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the
// other options.
RunResult RunShareSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet);

}  // namespace dohle::sim
