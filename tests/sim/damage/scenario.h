// Starts a damaged cluster, moves the leaderships to the damaged nodes, and checks these rules:
//  - Every committed record that had an intact copy after the damage is still on a disk.
//  - No successful response omits or replaces such a record, if one log had it and all earlier records.
//  - A consumer with read_committed receives no aborted record.
//  - If only one node was damaged, reads, writes and transactions resume, and that node can lead again.
//
// The outcomes that begin with "limit" are the known exceptions, which tests/sim/README.md explains.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/damage/combination.h"

namespace dohle::sim {

struct Verdict {
  bool failed = false;
  std::string kind;  // The outcome or the most serious violation, in words that are the same for all seeds.
  std::string details;
};

// Runs `combination` in a new simulated world, whose timing `seed` determines.
Verdict RunCombination(const StoppedCluster& stopped, const Combination& combination, uint64_t seed);

}  // namespace dohle::sim
