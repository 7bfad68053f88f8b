// Takes samples and ranges of batches out of a leader's log.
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

// The batches that a range of offsets had at one moment. The object keeps their files open, so neither
// compaction nor retention affects it. One thread at a time may use it, without the lane.
class LogExport {
 public:
  // Exports the range of `request`, or only its first part for a very large append. The caller holds the
  // partition's lane. It fails with the errors of the log and with the following ones:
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

  // The remaining methods verify the checksum, the offsets and the leader epoch of each batch. They return an
  // extent without its place in a pack. They block, and return kDataLoss if a batch is damaged or missing.
  // The object must be discarded after an error.
  //
  // Appends all batches to `copy`.
  StatusOr<Extent> ReadAll(std::string& copy) { return Read(bytes_, bytes_, &copy); }
  // Reads the next of several similar parts, which only a single batch can make larger than `max_bytes`.
  // `content` needs memory only if the part spans segments.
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
