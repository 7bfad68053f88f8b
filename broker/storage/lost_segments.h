// Distinguishes lost segments from deleted and compacted ones while a log is loaded.
//
// Followers adopt the log start offset of their leader and skip the gaps in its log. A loss that the loader
// mistakes for a deletion would therefore spread to the other replicas.
#pragma once

#include <optional>

#include "broker/storage/segment/segment.h"

namespace dohle::storage {

// The values that the files of one replica give for its log start offset. A missing file gives 0.
struct LogStartEvidence {
  Offset checkpoint{0};     // The entry in log-start-offset-checkpoint.
  Offset first_segment{0};  // The base offset of the first segment that exists.
  Offset manifest{0};       // The log start offset in the manifest.
  Offset first_epoch{0};    // The first offset in leader-epoch-checkpoint.
  Offset marker{0};         // See PartitionDirectory::MarkFirstSegment().
  // The start offset in dohle-remote-prefix. It is absent unless the log has dropped uploaded segments.
  std::optional<Offset> remote_prefix;
};

// Returns the highest log start offset that two of these sources support: the checkpoint together with the first
// segment, the manifest, and the first epoch. The marker confirms only the first segment. No single damaged or
// missing file can raise the result. The function is pure.
//
// If segments were dropped, the first segment proves nothing, and any two of the other sources must agree.
Offset ConfirmedLogStart(const LogStartEvidence& evidence);

// Returns the offset after the batches of `segment` that precede its first invalid header. It does not use the
// indexes. Blocks.
StatusOr<Offset> ScanNextOffset(Segment& segment);

// Returns the first lost offset if the inactive `segment`, which is followed by a segment at `end`, has lost
// its last batches. Compaction removes last batches too, so a loss needs evidence. That is a torn batch, an
// index entry behind the last batch, or `gap_is_loss`, with which the caller rules out compaction. Blocks.
StatusOr<std::optional<Offset>> FindLostTail(Segment& segment, Offset end, bool gap_is_loss);

// Returns the CRC field of the first batch in the segment at `place`, or 0 if there is no such batch. Blocks.
StatusOr<uint32_t> ReadFirstBatchCrc(const SegmentPlace& place);

}  // namespace dohle::storage
