// Adds a topic with `preserveKeyOrder` to a part of the drawn scenarios. It only inserts lines, and has its own random
// numbers, so a seed draws the same other features with and without it. The function is pure.
#pragma once

#include <cstdint>

#include "tests/product/promises/generator.h"

namespace dohle::product::promises {

void DrawKeyOrder(uint64_t seed, DrawnScenario& drawn);

}  // namespace dohle::product::promises
