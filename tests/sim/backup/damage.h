// Damages a pack of a running cluster's backup, and checks how the cluster reacts.
#pragma once

#include "tests/sim/backup/restores.h"
#include "tests/sim/faults.h"

namespace dohle::sim::backups {

// Damages a pack of the last point, and in half of the calls verifies that point through the cluster. It then
// requires that no point that needs the pack is complete, and that a later point is. Finally, it puts the pack back,
// so that all points can be restored again. The store must be healthy, and no restore may be running.
Status RunPackDamage(Site& site, Faults& faults);

}  // namespace dohle::sim::backups
