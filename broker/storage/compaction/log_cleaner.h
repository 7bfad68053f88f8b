// Compacts one log, which keeps only the last record for each key (KIP-58, KIP-354, KIP-534). Each LogCleaner
// object performs one round of compaction, and is used by one caller at a time.
//
// As in Kafka, a cleaned segment is written to *.cleaned files, synced, renamed to *.swap, and finally
// renamed to replace the old segments. After a crash, LoadLog() completes or discards the interrupted
// replacement.
//
// A round consists of the following calls:
// - MeasureCleanliness() and Plan() run in the lane of the log.
// - BuildOffsetMap() runs on an I/O thread, without the lane.
// - Until done() is true, CleanGroup() runs on an I/O thread without the lane, and is followed by Install(),
//   which runs in the lane and blocks.
//
// A round needs a few hundred KiB of memory and the offset map, which grows with the number of keys up to its
// limit.
//
// The methods fail like those of Log, and in two more ways:
// - kAborted means that deletion, truncation or retention has changed the log during the round. The caller
//   should start a new round later.
// - kDataLoss is also returned for a corrupt batch. The log then cannot be compacted, but remains usable.
//
// The destructor removes the temporary files of a failed or abandoned round.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/storage/compaction/batch_cleaner.h"
#include "broker/storage/compaction/cleaning_plan.h"
#include "broker/storage/log.h"

namespace dohle::storage {

struct CleaningLimits {
  // The memory limit of the offset map, which is log.cleaner.dedupe.buffer.size / log.cleaner.threads.
  uint64_t offset_map_bytes = uint64_t{128} << 20;
  // The time for which tombstones and transaction markers are kept beyond their delete horizon.
  int64_t extra_retention_ms = 0;
};

// The sizes and numbers of the segments that a round has replaced and produced.
struct CleaningResult {
  uint64_t bytes_before = 0;
  uint64_t bytes_after = 0;
  size_t segments_before = 0;
  size_t segments_after = 0;
};

class LogCleaner {
 public:
  // Determines how much of `log` can be compacted. `cleaned_to` is its entry in the cleaner checkpoint. If
  // the topic has a compaction lag, this reads timestamps from the segments and may block.
  static StatusOr<Cleanliness> MeasureCleanliness(Log& log, std::optional<Offset> cleaned_to,
                                                  Offset high_watermark, int64_t now_ms);
  // Creates a round that compacts the range in `cleanliness`. It reads indexes, so it may block. `hash_key`
  // should be random (see OffsetMap).
  static StatusOr<std::unique_ptr<LogCleaner>> Plan(Log& log, const Cleanliness& cleanliness,
                                                    const CleaningLimits& limits, const HashKey& hash_key,
                                                    int64_t now_ms);
  ~LogCleaner();
  LogCleaner(const LogCleaner&) = delete;

  // BuildOffsetMap() and CleanGroup() return after they have read and written about `max_bytes`, so that the
  // caller can throttle them. The caller repeats each until step_complete() is true. `stop` ends them early,
  // with kCancelled.
  Status BuildOffsetMap(const std::atomic<bool>& stop, uint64_t max_bytes = UINT64_MAX);
  bool step_complete() const { return !cursor_.has_value(); }
  // Returns the number of bytes that the last call of either function has read and written.
  uint64_t step_bytes() const { return step_bytes_; }
  // Returns the segment that CleanGroup() is still writing, or null.
  Segment* output() const { return output_.get(); }
  // Returns true if all groups of segments are installed. It is meaningful only after the offset map is
  // complete.
  bool done() const { return next_group_ >= groups_.size(); }
  // Compacts the next group of segments into *.cleaned files, and syncs them.
  Status CleanGroup(const std::atomic<bool>& stop, uint64_t max_bytes = UINT64_MAX);
  // Returns true if the cleaned segment of that group lacks an expired tombstone or transaction marker.
  bool removes_expired() const { return expired_.end > Offset(0); }
  // Updates Log::compaction(), and replaces the segments of that group with the cleaned segment. If
  // env::IsDeviceFailure() is true for the result, the log may lack segments, and the caller must take it offline
  // before it leaves the lane.
  Status Install(Log& log);

  // Returns the new entry for cleaner-offset-checkpoint. It is valid once done() is true.
  Offset cleaned_to() const { return latest_offset_ + 1; }
  const CleaningResult& result() const { return result_; }
  uint64_t offset_map_bytes() const { return map_.bytes(); }

 private:
  LogCleaner(Log& log, const Cleanliness& cleanliness, const CleaningLimits& limits, const HashKey& hash_key,
             int64_t now_ms);
  // Passes the batches from the cursor up to the segment `end_segment` to `visit`, which returns false to
  // stop. Returns true if no batches remain or `visit` has stopped, and false if the step has used up
  // `max_bytes`.
  StatusOr<bool> VisitBatches(size_t end_segment, uint64_t max_bytes, const std::atomic<bool>& stop,
                              absl::FunctionRef<StatusOr<bool>(std::string_view batch)> visit);
  Status StartGroup();
  // Appends the complete batches in `buffer` to the cleaned segment, and clears `buffer`.
  Status WriteOutput(std::string& buffer);
  Status FinishGroup();
  Status RecordRemovals(Log& log) const;
  StatusOr<bool> MapBatch(std::string_view batch);
  SegmentPlace PlaceOf(Offset base_offset, std::string_view state) const {
    return {&file_system_, &directory_, base_offset, state};
  }
  StatusOr<std::unique_ptr<env::File>> OpenSegment(const SegmentToClean& segment) const;

  env::FileSystem& file_system_;
  const std::string directory_;
  const std::string name_;
  const std::shared_ptr<const LogConfig> config_;
  const Cleanliness cleanliness_;
  const int64_t now_ms_;
  const int64_t expired_ms_;
  const uint64_t log_generation_;
  OffsetMap map_;
  Offset latest_offset_;
  std::vector<SegmentToClean> segments_;
  std::vector<SegmentGroup> groups_;
  size_t next_group_ = 0;
  LastRecords last_records_;
  std::vector<AbortedTransactionEntry> aborted_;
  std::optional<CleanedTransactions> transactions_;
  std::optional<CleanedSegment> cleaned_;  // Describes the existing *.cleaned files, if any.
  ExpiredRecords expired_;                 // Describes what those files lack.
  CleaningResult result_;
  // The place at which an incomplete step continues.
  struct Cursor {
    size_t segment = 0;
    uint64_t position = 0;
    Offset next_offset{0};
  };
  std::optional<Cursor> cursor_;
  uint64_t step_bytes_ = 0;
  std::unique_ptr<Segment> output_;  // The cleaned segment while it is being written.
};

}  // namespace dohle::storage
