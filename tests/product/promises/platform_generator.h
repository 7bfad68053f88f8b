// Adds the ordinary behaviour of a real Kubernetes to a drawn scenario, such as drains, quotas and clocks that differ.
// None of it counts as a fault. The function is pure.
#pragma once

#include <cstdint>

#include "tests/product/promises/generator.h"

namespace dohle::product::promises {

// Inserts lines into the scenarios of some seeds, and adds the names of the drawn features to `drawn`.
void DrawPlatform(uint64_t seed, DrawnScenario& drawn);

}  // namespace dohle::product::promises
