// Compares the archived records of a partition with those of one replica. The functions are pure.
#pragma once

#include <span>
#include <vector>

#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {

// The records in [start_offset, end_offset) that the catalog names. The default value describes an empty
// archive.
struct ArchivedRange {
  Offset start_offset{0};
  Offset end_offset{0};
  std::vector<EpochStart> epochs;
  // An upper bound for the timestamps that retention uses for these records. While the store is down, total
  // retention deletes local segments only after this time has expired too.
  int64_t max_timestamp_ms = INT64_MAX;
};

// Returns the offset after the last record that `archived` has in common with a log that covers [log_start,
// log_end) and has the leader epochs `epochs`. One record with the same offset and epoch proves a common
// history (KIP-101), although earlier epochs can begin at other offsets if the topic was once compacted.
//
// The result is the higher start offset if no record is common, and the lower end offset if the ranges do not
// overlap. The caller must check separately that the archive starts early enough.
Offset AgreedEnd(const ArchivedRange& archived, std::span<const EpochStart> epochs, Offset log_start,
                 Offset log_end);

// Returns the epochs of the records in [from, end). An epoch that began earlier starts at `from` in the
// result.
std::vector<EpochStart> EpochsBetween(std::span<const EpochStart> epochs, Offset from, Offset end);

}  // namespace dohle::storage
