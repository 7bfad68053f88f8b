// Reads and writes the `.txnindex` file, which lists the aborted transactions whose markers are in a segment
// (KIP-98). Each entry has 34 bytes. It contains the version 0, the producer id, the transaction's first
// offset, the offset of its marker, and the last stable offset at the time of the abort.
//
// The file exists only if the segment has such a transaction. It is small, so it is read on demand and not
// cached. The functions that access it block.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/storage/segment_place.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::storage {

struct AbortedTransactionEntry {
  ProducerId producer_id;
  Offset first_offset;
  Offset last_offset;  // The offset of the marker.
  // The first offset of the oldest other open transaction, or the offset after the marker if there is none.
  Offset last_stable_offset;

  friend bool operator==(const AbortedTransactionEntry&, const AbortedTransactionEntry&) = default;
};

// Returns all entries, or none if the file does not exist. Returns kDataLoss if an entry is incomplete or has
// an unknown version.
StatusOr<std::vector<AbortedTransactionEntry>> ReadTransactionIndex(const SegmentPlace& place);
// Appends `entry` through `file`, which is opened first if it is null. The caller must sync `file`.
Status AppendToTransactionIndex(const SegmentPlace& place, const AbortedTransactionEntry& entry,
                                std::shared_ptr<env::File>& file);
// Removes the entries whose markers are at or above `offset`, and deletes the file if no entry remains.
Status TruncateTransactionIndex(const SegmentPlace& place, Offset offset);

}  // namespace dohle::storage
