// Implements the `.timeindex` file, which is a sparse map from timestamps to offsets. Each entry has 12
// bytes. It contains a timestamp and the last offset of the batch that has this timestamp, relative to the
// segment's base offset. No record in the segment up to that offset has a greater timestamp.
#pragma once

#include <cstdint>

#include "broker/storage/index_file.h"
#include "lib/base/ids.h"

namespace dohle::storage {

struct TimestampOffset {
  int64_t timestamp_ms = -1;
  Offset offset{-1};

  friend bool operator==(const TimestampOffset&, const TimestampOffset&) = default;
};

// This class is not thread-safe.
class TimeIndex {
 public:
  static constexpr size_t kEntryBytes = 12;
  TimeIndex() : file_(kEntryBytes, kTimeIndexSuffix) {}

  IndexFile& file() { return file_; }
  const IndexFile& file() const { return file_; }

  // The following methods require that file() has been loaded or created.
  StatusOr<TimestampOffset> Entry(const SegmentPlace& place, uint64_t i);
  // Returns the last entry whose timestamp is at most `timestamp_ms`, or {-1, base offset} if there is none.
  StatusOr<TimestampOffset> Lookup(const SegmentPlace& place, int64_t timestamp_ms);
  StatusOr<TimestampOffset> Last(const SegmentPlace& place);
  // Returns the last entry whose offset is below `offset`, or {-1, base offset} if there is none.
  StatusOr<TimestampOffset> LastBelow(const SegmentPlace& place, Offset offset);
  // Appends `entry` only if its timestamp is greater than that of the last entry.
  Status MaybeAppend(const SegmentPlace& place, TimestampOffset entry);
  // Removes the entries whose offsets are at or above `offset`.
  Status Truncate(const SegmentPlace& place, Offset offset);

 private:
  IndexFile file_;
};

}  // namespace dohle::storage
