// Drops the local copies of uploaded segments. None of the functions changes the log start offset, and none
// drops a segment beyond storage::DroppableEnd(), or without the confirmation of the log's UploadListener.
// `now_ms` is the wall time.
#pragma once

#include "broker/replica/partition/partition.h"

namespace dohle::replica {

// Drops the segments that local retention has expired, those that end at or below `at_least`, and those up to
// the last damaged one, whose intact copy the store then serves. Returns true if the active segment has
// expired too, so that the caller should roll it. It must run in the lane on an I/O thread, and the log must be
// usable.
StatusOr<bool> DropLocalCopiesInLane(LocalLog& local, Offset at_least, int64_t now_ms);

// Drops the same segments from outside the lane, and removes their files at once. Reads in progress keep their
// files open.
env::Task<Status> DropLocalCopies(Partition& partition, Offset at_least, int64_t now_ms);

}  // namespace dohle::replica
