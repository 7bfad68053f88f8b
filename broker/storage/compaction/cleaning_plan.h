// Computes which part of a log needs compaction, and which segments are merged. The functions are pure. They
// correspond to Kafka's LogCleanerManager and Cleaner.groupSegmentsBySize.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/storage/log_config.h"
#include "lib/base/ids.h"

namespace dohle::storage {

// The properties of an inactive segment that matter for compaction.
struct SegmentToClean {
  Offset base_offset;
  Offset end_offset;  // The base offset of the next segment.
  uint64_t bytes = 0;
  uint64_t offset_index_bytes = 0;
  uint64_t time_index_bytes = 0;
  // The greatest timestamp in the segment. It is set only if min.compaction.lag.ms is positive.
  int64_t largest_timestamp_ms = -1;
  // The maximum timestamp of the first batch. It is set only if max.compaction.lag.ms is configured.
  int64_t earliest_timestamp_ms = -1;
};

// Describes how much of a log is compacted and how much could be compacted now.
struct Cleanliness {
  Offset first_dirty{0};        // All records below this offset have already been compacted.
  Offset first_uncleanable{0};  // The base offset of the first segment that must not be compacted.
  uint64_t clean_bytes = 0;
  uint64_t cleanable_bytes = 0;
  bool overdue = false;  // True if a dirty record is older than max.compaction.lag.ms.

  // Returns the dirty ratio, between 0 and 1.
  double ratio() const {
    const uint64_t total = clean_bytes + cleanable_bytes;
    return total == 0 ? 0 : static_cast<double>(cleanable_bytes) / static_cast<double>(total);
  }
  // Returns true if the log should be compacted now, which implies first_dirty < first_uncleanable.
  // `min_ratio` is min.cleanable.dirty.ratio.
  bool due(double min_ratio) const { return cleanable_bytes > 0 && (overdue || ratio() > min_ratio); }
};

// Computes the cleanliness of a log. `segments` are its inactive segments in offset order. `cleaned_to` is
// its entry in the cleaner checkpoint, if it has one. Segments that reach beyond `last_stable` are excluded,
// because they contain open transactions or records above the high watermark.
Cleanliness ComputeCleanliness(std::span<const SegmentToClean> segments, const LogConfig& config,
                               std::optional<Offset> cleaned_to, Offset log_start, Offset last_stable,
                               int64_t now_ms);

// A run of adjacent segments that compaction merges into one. `first` is an index into the list of segments.
struct SegmentGroup {
  size_t first = 0;
  size_t count = 0;
};
// Divides `segments` into groups whose combined sizes before compaction fit into segment.bytes and
// segment.index.bytes. Each group contains at least one segment.
std::vector<SegmentGroup> GroupSegments(std::span<const SegmentToClean> segments, const LogConfig& config);

}  // namespace dohle::storage
