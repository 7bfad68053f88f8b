// Reads and writes the `.txnindex` file, which lists the aborted transactions whose markers are in a segment
// (KIP-98). Each entry has 34 bytes. It contains the version 0, the producer id, the transaction's first
// offset, the offset of its marker, and the last stable offset at the time of the abort.
//
// The file exists only if the segment has such a transaction. It is read on demand and not
// cached. The functions that access it block.
#pragma once

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "broker/storage/files/segment_place.h"
#include "broker/storage/segment/log_inventory.h"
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

// Receives one entry, and returns false to end the visit.
using AbortedVisitor = absl::FunctionRef<bool(const AbortedTransactionEntry&)>;

// Visits the entries whose markers are at or above `from` in the order of the file, and finds the first one with
// a binary search. Returns the offset of the file's last marker, or -1 if the file is empty or missing. Returns
// kDataLoss if an entry has an unknown version, or if the last one is incomplete and `allow_partial` is false.
StatusOr<Offset> VisitTransactionIndex(const SegmentPlace& place, Offset from, bool allow_partial,
                                       AbortedVisitor visit);
// Appends `entry` through `file`, which is opened first if it is null. The caller must sync `file`.
Status AppendToTransactionIndex(const SegmentPlace& place, const AbortedTransactionEntry& entry,
                                std::shared_ptr<env::File>& file);
// Removes the entries whose markers are at or above `offset`, and whatever a crash has left behind the last
// valid entry. Deletes the file if no entry remains.
Status TruncateTransactionIndex(const SegmentPlace& place, Offset offset);

// Returns the digest that a file with `digest` has after `entry` is appended. The function is pure.
FileDigest ExtendDigest(const FileDigest& digest, const AbortedTransactionEntry& entry);
// Reads the file, which need not exist, and returns its digest.
StatusOr<FileDigest> ReadTransactionIndexDigest(const SegmentPlace& place);
// Shortens the file to `bytes` if it is longer. The change is not synced.
Status ShortenTransactionIndex(const SegmentPlace& place, uint64_t bytes);

}  // namespace dohle::storage
