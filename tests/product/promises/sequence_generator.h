// Adds an episode with a sequence of faults that independent draws would rarely produce, such as the return of an outdated
// replica while the current ones are down. The function is pure.
#pragma once

#include <cstdint>

#include "tests/product/promises/generator.h"

namespace dohle::product::promises {

// Changes a part of the seeds with faults, which then have the feature "sequence" and one that names it. It also lets a
// part of the transactional clients abort offsets of a group, which is the feature "aborted-offsets".
void DrawSequence(uint64_t seed, DrawnScenario& drawn);

}  // namespace dohle::product::promises
