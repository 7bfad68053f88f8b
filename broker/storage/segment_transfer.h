// Takes a segment out of a log for an upload, and puts a downloaded one back.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "broker/storage/log.h"
#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/segment_export.h"

namespace dohle::storage {

// Exports the records from `from` to the end of their segment, which must be stable. The caller holds the
// lane of the log, and sets `gaps_expected`. Returns kOutOfRange if `from` is not in a closed local segment,
// and kDataLoss if records are lost or the outcome of a transaction is unknown. Blocks.
StatusOr<SegmentExport> ExportSegmentFrom(Log& log, Offset from);

// Writes the segment that directly precedes the local ones to temporary files, and then installs it. The
// caller calls Append() repeatedly, then Seal() and Install(). Only the constructor and Install() need the
// lane of the log. All methods but the constructor block. The object must be discarded after an error.
class SegmentImport {
 public:
  // Prepares a segment for the records from `base_offset` up to the local start offset of `log`.
  SegmentImport(const Log& log, Offset base_offset, bool gaps_allowed, int64_t now_ms);
  SegmentImport(const SegmentImport&) = delete;
  // Removes the temporary files.
  ~SegmentImport();

  // Appends the next bytes, which may end within a batch. It ignores the batches that the log already has.
  // Returns kDataLoss if a batch is corrupt, is out of order, or contradicts the leader epochs of the log.
  Status Append(std::string_view bytes);
  // Returns the segment that is being written, or null.
  Segment* output() const { return segment_.get(); }
  // Returns true if no further batch is needed.
  bool complete() const { return next_offset_ >= rules_.end_offset; }
  // Completes and syncs the files. `aborted` lists the aborted transactions that overlap the segment.
  // `producer_snapshot` is the state at its base offset, and may be empty. Returns kDataLoss if records are
  // missing.
  Status Seal(std::vector<AbortedTransactionEntry> aborted, std::string producer_snapshot);
  // Calls Log::Prepend(). Returns kAborted if the log has changed so that the segment no longer fits.
  Status Install(Log& log);

 private:
  Status CreateSegment();

  const std::string directory_;
  const uint64_t generation_;
  const int32_t index_interval_bytes_;
  const int64_t now_ms_;
  const BatchRules rules_;
  SegmentPlace place_;
  Offset next_offset_;
  std::string unparsed_;
  std::string producer_snapshot_;
  std::unique_ptr<Segment> segment_;  // It is null until the first batch has shown where the segment begins.
};

}  // namespace dohle::storage
