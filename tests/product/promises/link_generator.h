// Adds a link to a drawn scenario: a Cluster that mirrors "main", faults of that Cluster and between the two, moves of
// groups, and in the end a planned migration or a failover. The function is pure.
#pragma once

#include <cstdint>

#include "tests/product/promises/generator.h"

namespace dohle::product::promises {

// Changes a part of the seeds, which then have the feature "link". It only inserts lines, and must run last.
void DrawLink(uint64_t seed, DrawnScenario& drawn);

}  // namespace dohle::product::promises
