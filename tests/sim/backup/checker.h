// Compares the result of a restore with the clients' history. These functions are pure, and they use neither
// the broker's code nor its catalog.
#pragma once

#include "tests/sim/backup/history.h"

namespace dohle::sim::backups {

// A point must hold everything that was acknowledged this long before its time, because the controller
// discards a slower round. It must also hold everything that was acknowledged before the previous point.
inline constexpr int64_t kCutMarginMs = 5000;

// Returns a sentence for each guarantee that `restored` violates.
Violations CheckRestore(const Timeline& timeline, const Restored& restored);

// Adds the offsets and the aborts that the clients have not learned, but that the original cluster shows.
void LearnOutcomes(const Restored& original, Timeline& timeline);

// Returns the history of a cluster that continues from `restored`, which must be a correct restore of a
// complete point. Its content must be in all later points, and the remainder must never return.
Timeline ContinueFrom(const Timeline& timeline, const Restored& restored);

}  // namespace dohle::sim::backups
