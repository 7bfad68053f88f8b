// Rebuilds the producer state of a log when the log is loaded or truncated.
#pragma once

#include <vector>

#include "broker/storage/log_offsets.h"
#include "broker/storage/producer_snapshot_files.h"

namespace dohle::storage {

// Replaces `states` with the latest valid snapshot, and applies the batches from there to the log end. The
// producers of the snapshot that have been idle for `expiration_ms` at `now_ms` are dropped. It also rebuilds
// the transaction indexes for the replayed batches, and deletes the snapshots that are not needed. Damaged
// batches are skipped, and their offsets are added to `suspects`. Blocks.
Status ReplayProducers(const SegmentList& segments, const LogOffsets& offsets, int64_t now_ms,
                       int64_t expiration_ms, ProducerSnapshotFiles& snapshots, ProducerStates& states,
                       std::vector<Offset>& suspects);

}  // namespace dohle::storage
