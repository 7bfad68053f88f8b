// Runs one simulation of a consumer group whose members use both protocols. A seed determines the cluster, the
// members and the faults. After the faults have ended, the group must settle and consume every record.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the
// other options.
RunResult RunGroupSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet);

}  // namespace dohle::sim
