// Describes the files of a log, so that the next start can verify them without reading the batches. The
// manifest of the log directory stores one inventory for each log (see log_manifest.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/storage/segment/key_tracker.h"
#include "lib/base/ids.h"

namespace dohle::storage {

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
