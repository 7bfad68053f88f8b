// Tracks whether a log has records with keys. The operator adds partitions on its own only if it has none.
//
// The leader learns the answer while it validates a produced batch. Followers do not look into batches, so their
// records stay unchecked until the replica leads and reads them (see LogScrubber). The same applies to
// records that the log manifest does not cover.
#pragma once

#include <algorithm>
#include <optional>

#include "lib/base/ids.h"

namespace dohle::storage {

// A plain value. The default describes an empty log. Ranges of offsets exclude their end.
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

}  // namespace dohle::storage
