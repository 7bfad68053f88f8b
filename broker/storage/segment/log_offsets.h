// Tracks the offsets that delimit a log and its unflushed tail.
#pragma once

#include <algorithm>
#include <cstdint>

#include "lib/base/check.h"
#include "lib/base/ids.h"

namespace dohle::storage {

// The offsets satisfy start() <= local_start() <= end(). The recovery point never exceeds the end, but may be below
// both start offsets. This class performs no I/O and is not thread-safe.
class LogOffsets {
 public:
  // Describes an empty log that starts and ends at `offset`.
  explicit LogOffsets(Offset offset) : LogOffsets(offset, offset, offset, 0) {}
  LogOffsets(Offset start, Offset end, Offset recovery_point, uint64_t unflushed_bytes)
      : start_(start),
        local_start_(start),
        end_(end),
        recovery_point_(recovery_point),
        unflushed_bytes_(unflushed_bytes) {
    DOHLE_CHECK(start <= end && recovery_point <= end);
  }

  // See Log::log_start_offset() and Log::local_start_offset().
  Offset start() const { return start_; }
  Offset local_start() const { return local_start_; }
  Offset end() const { return end_; }
  // Returns the offset below which all records are known to be on the disk.
  Offset recovery_point() const { return recovery_point_; }
  // Returns an upper bound for the size of the records above the recovery point.
  uint64_t unflushed_bytes() const { return recovery_point_ < end_ ? unflushed_bytes_ : 0; }

  // Records an append of `bytes` after which the log ends at `end`.
  void OnAppend(Offset end, uint64_t bytes) {
    DOHLE_CHECK(end > end_);
    unflushed_bytes_ = unflushed_bytes() + bytes;
    end_ = end;
  }
  // Records that `bytes` were flushed, and that all records below `offset` are on the disk.
  void OnFlush(Offset offset, uint64_t bytes) {
    DOHLE_CHECK(recovery_point_ <= end_);
    recovery_point_ = std::clamp(offset, recovery_point_, end_);
    unflushed_bytes_ -= std::min(unflushed_bytes_, bytes);
  }
  // Records a truncation to `offset` that has kept the batches below `kept_to`.
  //
  // Only whole batches can be removed, so the log may end below `offset`. Kafka sets its log end to `offset`
  // anyway, and so claims records that it does not have. As a leader it would then append after a gap, and as
  // a follower it could not append the batches of a leader that has no such gap.
  void OnTruncation(Offset offset, Offset kept_to) {
    DOHLE_CHECK(kept_to <= offset && offset < end_);
    start_ = std::min(start_, offset);
    local_start_ = std::min(local_start_, offset);
    end_ = std::max(kept_to, local_start_);
    recovery_point_ = std::min(recovery_point_, end_);
  }
  void SetStarts(Offset start, Offset local_start) {
    DOHLE_CHECK(start <= local_start && local_start <= end_);
    start_ = start;
    local_start_ = local_start;
  }

 private:
  Offset start_;
  Offset local_start_;
  Offset end_;
  Offset recovery_point_;
  uint64_t unflushed_bytes_;  // It is meaningless if the recovery point is at the log end.
};

}  // namespace dohle::storage
