// Adds zones to a drawn scenario: the list in the spec, edits of that list, and outages of a zone. The function is
// pure.
#pragma once

#include <cstdint>

#include "tests/product/promises/generator.h"

namespace dohle::product::promises {

// Changes a part of the seeds, which then have the feature "zones". It replaces the field `rack`, and otherwise only
// inserts lines.
void DrawZones(uint64_t seed, DrawnScenario& drawn);

}  // namespace dohle::product::promises
