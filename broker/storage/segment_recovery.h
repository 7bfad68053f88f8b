// Makes the `.log` file and the indexes of one segment consistent. This is needed after a crash, after a
// truncation, and when an index is missing or wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "broker/storage/batch_header.h"
#include "broker/storage/segment.h"
#include "lib/base/status.h"

namespace dohle::storage {

// All methods block. `segment` must outlive this object.
class SegmentRecovery {
 public:
  explicit SegmentRecovery(Segment& segment) : segment_(segment) {}

  struct Result {
    Offset next_offset;  // The offset after the last batch that was kept.
    uint64_t truncated_bytes = 0;
    uint64_t scanned_bytes = 0;
    std::optional<Offset> damaged_offset;  // The first damage that was skipped and not cut off.
  };
  using OnBatch = std::function<void(const BatchHeader&)>;

  // Checks every batch from the last index entry below the offset `trusted` onwards. Earlier batches were
  // synced and are not read. It truncates the file at the first incomplete or invalid batch, and completes
  // the indexes. `on_batch` may be null, and is called for each valid batch that was checked.
  //
  // The records of this segment below `synced` are known to have reached the disk. An invalid batch among
  // them is damage and not the result of a crash, so the intact batches behind it are kept.
  StatusOr<Result> Recover(Offset trusted, Offset synced, int32_t index_interval_bytes,
                           const OnBatch& on_batch);

  // Rebuilds both indexes from the batch headers. It does not change the log file.
  Status RebuildIndexes();

  // Recomputes the segment's greatest timestamp and its distance from the last index entry after a
  // truncation.
  Status ReadTailState();

 private:
  Status LoadOrCreateIndexes();
  Status CutTail(uint64_t position);
  Status RestoreBaseOffset(env::File& file, uint64_t position, Offset expected, Offset synced,
                           BatchHeader& header);
  StatusOr<bool> SkipDamage(env::File& file, Offset synced, uint64_t& position, Offset& next_offset);
  StatusOr<OffsetPosition> TrustedStart(Offset trusted);
  StatusOr<bool> EntryFits(const OffsetPosition& entry);
  StatusOr<uint64_t> AscendingEntries(Offset trusted);
  StatusOr<uint64_t> AscendingTimes(Offset last);
  StatusOr<std::string> ReadEntries(IndexFile& index, size_t entry_bytes);

  Segment& segment_;
};

}  // namespace dohle::storage
