// Describes the files of a log, so that the next start can verify them without reading the batches. The
// manifest of the log directory stores one inventory for each log (see log_manifest.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::storage {

// Tracks whether a log has records with keys. The operator adds partitions on its own only if it has none.
//
// The leader learns the answer while it validates a produced batch. Followers do not look into batches, so their
// records stay unchecked until the replica leads and reads them (see LogScrubber). The same applies to
// records that the log manifest does not cover.
//
// The default value describes an empty log. Ranges of offsets exclude their end.
struct KeyTracker {
  // Records whether any record in [from, to) has a key. `has_keys` is empty if that is unknown.
  void Add(Offset from, Offset to, std::optional<bool> has_keys) {
    if (has_keys == true) keyed_to = std::max(keyed_to, to);
    if (has_keys.has_value() || from >= to) return;
    const bool first = unchecked_from >= unchecked_to;
    unchecked_from = first ? from : std::min(unchecked_from, from);
    unchecked_to = first ? to : std::max(unchecked_to, to);
  }

  // Records that the unchecked records below `to` have been read.
  void MarkChecked(Offset to, bool has_keys) {
    Add(unchecked_from, to, has_keys);
    unchecked_from = std::max(unchecked_from, to);
  }

  // Forgets the records from `end` on.
  void Truncate(Offset end) {
    unchecked_to = std::min(unchecked_to, end);
    // Only the last key was remembered, so any earlier record may have one.
    if (keyed_to > end) *this = {Offset(0), Offset(0), end};
  }

  // Returns whether a record from `log_start` on has a key, or nothing if that is unknown.
  std::optional<bool> HasKeys(Offset log_start) const {
    if (keyed_to > log_start) return true;
    if (std::max(unchecked_from, log_start) < unchecked_to) return std::nullopt;
    return false;
  }

  Offset keyed_to{0};  // The end of the last batch that is known to have a key.
  // This range includes all records that have not been checked.
  Offset unchecked_from{0};
  Offset unchecked_to{0};
};

// The size and the CRC-32C of a file. The default value describes a file that is empty or does not exist.
struct FileDigest {
  uint64_t bytes = 0;
  uint32_t crc = 0;

  friend bool operator==(const FileDigest&, const FileDigest&) = default;
};

// Identifies a producer snapshot, whose own content does not state the offset to which it belongs.
struct SnapshotDigest {
  Offset offset = kNoOffset;
  uint32_t crc = 0;
};

struct SegmentInventory {
  // The value of `bytes` for a segment that has lost records. No file can match it.
  static constexpr uint64_t kIncomplete = UINT64_MAX;

  Offset base_offset;
  uint64_t bytes = 0;            // The size of the `.log` file.
  uint32_t first_batch_crc = 0;  // It distinguishes the log from other logs of the same name. 0 is unknown.
  std::optional<FileDigest> transaction_index;  // It is absent if the index is not known to be correct.
};

struct LogInventory {
  // Returns the segment that starts at `base_offset`, or null if there is none.
  const SegmentInventory* Find(Offset base_offset) const {
    const auto found = std::ranges::lower_bound(segments, base_offset, {}, &SegmentInventory::base_offset);
    return found != segments.end() && found->base_offset == base_offset ? &*found : nullptr;
  }

  std::vector<SegmentInventory> segments;  // In ascending order. It is empty if the files are unknown.
  uint32_t epochs_crc = 0;                 // See LeaderEpochCache::CrcBelow(). It ends at the recovery point.
  SnapshotDigest latest_snapshot;
  KeyTracker keys = {};
  std::string history = {};  // An encoded kafka::PartitionHistory.
};

}  // namespace dohle::storage
