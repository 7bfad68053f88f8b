// Reads a leader's log for the backup. SampleLeader() takes its offsets, and LogExport reads a range of its
// batches.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "broker/archive/backup/planner.h"
#include "broker/replica/partition/partition.h"
#include "broker/storage/segment_export.h"

namespace dohle::archive {

// Returns nothing unless this broker leads. It must be called in the partition's lane, and performs no I/O.
std::optional<LogSample> SampleLeader(const replica::Partition& partition);

// A read-only view of the batches in a range of offsets, as they were when the view was opened. The object
// keeps the segment files open, so later compaction or retention does not affect it. It may be used outside
// the partition's lane, by one thread at a time.
class LogExport {
 public:
  // Opens the range of offsets in `request`. If the request is a very large append, it opens only the first
  // part of the range. The caller must be in the partition's lane. The errors are those of the log, and the
  // following ones:
  //   kAborted      This broker does not lead in `leader_epoch`, or the range is no longer local.
  //   kDataLoss     The range has known damage.
  //   kUnavailable  The call could be slow, and `may_block` is false.
  static StatusOr<LogExport> Open(replica::Partition& partition, LeaderEpoch leader_epoch,
                                  const UploadRequest& request, bool may_block);

  Offset high_watermark() const { return high_watermark_; }
  Offset end_offset() const { return end_offset_; }
  // These methods describe the batches that have not been read yet.
  uint64_t bytes() const { return bytes_; }
  bool done() const { return segments_.empty(); }
  const std::deque<storage::SegmentExport>& segments() const { return segments_; }

  // The remaining methods read batches, and verify the checksum, the offsets and the leader epoch of each
  // one. They return an Extent that describes the batches, in which the caller must still set the pack and
  // the position. They block, and return kDataLoss if a batch is damaged or missing. The object must be
  // discarded after an error.
  //
  // Appends all batches to `copy`.
  StatusOr<Extent> ReadAll(std::string& copy) { return Read(bytes_, bytes_, &copy); }
  // Splits the remaining batches into parts of similar size, and sets `content` to the first part. A part
  // exceeds `max_bytes` only if it is a single larger batch. `content` refers directly to the segment file,
  // unless the part spans segments and must be copied into memory.
  StatusOr<Extent> ReadPart(uint64_t max_bytes, env::FileSlice& content);

 private:
  // Reads until it has `target_bytes`, or the next batch would exceed `max_bytes`. `copy` may be null.
  StatusOr<Extent> Read(uint64_t target_bytes, uint64_t max_bytes, std::string* copy);

  std::deque<storage::SegmentExport> segments_;  // They have neither transactions nor producers.
  uint64_t bytes_ = 0;
  Offset end_offset_{0};
  Offset high_watermark_{0};
};

}  // namespace dohle::archive
