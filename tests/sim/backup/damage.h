// Damages a pack of a running cluster's backup, and checks how the cluster reacts.
#pragma once

#include "tests/sim/backup/restores.h"
#include "tests/sim/faults.h"

namespace dohle::sim::backups {

// Damages a pack of the last point, and in half of the calls verifies that point through the cluster. It then
// requires that no point that needs the pack is complete, and that a later point is. Finally, it puts the pack back,
// so that all points can be restored again. The store must be healthy. It sets `audit.last_damage`.
Status RunPackDamage(Site& site, Faults& faults, Audit& audit);

// Returns whether all offsets of `omission` are in extents of `stored` that `damage` has made unreadable.
bool ExplainsOmission(const DamagedPack& damage, const archive::BackupLog& stored,
                      const backup::Omission& omission);

// Returns an error unless `damage` explains all omissions of `origin`, and with `lost_group_offsets` also that
// loss. `bucket` must have the point of `origin`.
env::Task<Status> CheckCauseOfOmissions(object_store::SimBucket* bucket, DamagedPack damage,
                                        backup::TopicRestore origin, bool lost_group_offsets);

}  // namespace dohle::sim::backups
