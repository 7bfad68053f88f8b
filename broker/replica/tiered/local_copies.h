// Deletes the local copies of segments that have been uploaded to tiered storage. The functions never change
// the log start offset. They drop a segment only if it is below storage::DroppableEnd() and the log's
// UploadListener has confirmed the drop. `now_ms` is the wall time.
#pragma once

#include "broker/replica/partition/partition.h"

namespace dohle::replica {

// Drops the following uploaded segments:
// - those that local retention has expired,
// - those that end at or below `at_least`, and
// - all up to the last damaged one, whose records are then read from the intact copy in the object store.
//
// Returns true if the active segment has expired too, so that the caller should roll it. The function must
// run in the lane on an I/O thread, and the log must be usable.
StatusOr<bool> DropLocalCopiesInLane(LocalLog& local, Offset at_least, int64_t now_ms);

// Drops the same segments from outside the lane, and removes their files at once. Reads in progress keep their
// files open.
env::Task<Status> DropLocalCopies(Partition& partition, Offset at_least, int64_t now_ms);

}  // namespace dohle::replica
