// Runs one simulation of a compacted topic whose tombstones and transaction markers expire within a second.
// Brokers stay away for much longer than that. In the end, every replica must serve the committed state of each key.
#pragma once

#include <cstdint>

#include "tests/sim/scenario.h"

namespace dohle::sim {

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers, which must be at least three. The seed
// overrides some of the other options. There are no quiet periods.
RunResult RunCompactionSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet);

}  // namespace dohle::sim
