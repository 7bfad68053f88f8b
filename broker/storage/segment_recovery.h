// Makes the `.log` file and the indexes of one segment consistent after a crash.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "broker/storage/segment/segment.h"
#include "broker/storage/set_aside.h"

namespace dohle::storage {

struct RecoveredSegment {
  Offset next_offset;  // The offset after the last batch that was kept.
  uint64_t truncated_bytes = 0;
  uint64_t scanned_bytes = 0;
  std::optional<Offset> damaged_offset;  // The first damage that was skipped and not cut off.
};

// Holds the facts about the offsets of a segment that come from other files, such as the checkpoints.
struct RecoveryEvidence {
  // The check starts at the last index entry below this offset. Earlier batches were synced and are not read.
  Offset trusted;
  // The records of this segment below this offset are known to have reached the disk. An invalid batch among them
  // is damage and not the result of a crash, so the intact batches behind it are kept.
  Offset synced;
  // A last batch that follows a gap and ends above this offset has no successor that confirms its base offset. It
  // counts as invalid if damage can explain the gap.
  Offset known_end = Offset(INT64_MAX);
  // True if the log is or was compacted, so that a gap between two batches need not be damage.
  bool may_have_gaps = false;
};

// Checks the batches of `segment`, truncates the file at the first incomplete or invalid one, completes the
// indexes, and closes the files. `on_batch` is called for each valid batch that was checked. `set_aside`, unless
// it is null, receives the intact batches that the truncation removes. Blocks.
//
// Returns kFailedPrecondition if the truncation would remove records from before Kafka 0.11.
StatusOr<RecoveredSegment> RecoverSegment(Segment& segment, const RecoveryEvidence& evidence,
                                          int32_t index_interval_bytes,
                                          absl::FunctionRef<void(const BatchHeader&)> on_batch,
                                          RecoverySetAside* set_aside = nullptr);

}  // namespace dohle::storage
