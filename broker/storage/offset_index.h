// Implements the `.index` file, which is a sparse map from offsets to byte positions in a segment. Each entry
// has 8 bytes. It contains the last offset of a batch, relative to the segment's base offset, and the
// position at which that batch starts.
#pragma once

#include <cstdint>

#include "broker/storage/index_file.h"
#include "lib/base/ids.h"

namespace dohle::storage {

struct OffsetPosition {
  Offset offset;
  uint32_t position = 0;

  friend bool operator==(const OffsetPosition&, const OffsetPosition&) = default;
};

// This class is not thread-safe.
class OffsetIndex {
 public:
  static constexpr size_t kEntryBytes = 8;
  OffsetIndex() : file_(kEntryBytes, kIndexSuffix) {}

  IndexFile& file() { return file_; }
  const IndexFile& file() const { return file_; }

  // The following methods require that file() has been loaded or created.
  StatusOr<OffsetPosition> Entry(const SegmentPlace& place, uint64_t i);
  // Returns the last entry whose offset is at most `offset`, or {base offset, 0} if there is none.
  StatusOr<OffsetPosition> Lookup(const SegmentPlace& place, Offset offset);
  // Returns the last entry whose position is at most `position`, or {base offset, 0} if there is none.
  StatusOr<OffsetPosition> LookupPosition(const SegmentPlace& place, uint64_t position);
  StatusOr<OffsetPosition> Last(const SegmentPlace& place);
  void Append(const SegmentPlace& place, OffsetPosition entry);
  // Removes the entries whose offsets are at or above `offset`.
  Status Truncate(const SegmentPlace& place, Offset offset);

 private:
  IndexFile file_;
};

}  // namespace dohle::storage
