#include "broker/storage/tiered/archived_range.h"

#include <algorithm>

namespace dohle::storage {

Offset AgreedEnd(const ArchivedRange& archived, std::span<const EpochStart> epochs, Offset log_start,
                 Offset log_end) {
  const Offset from = std::max(archived.start_offset, log_start);
  const Offset end = std::min(archived.end_offset, log_end);
  const std::vector<EpochStart> theirs = EpochsBetween(archived.epochs, from, end);
  const std::vector<EpochStart> ours = EpochsBetween(epochs, from, end);
  if (theirs == ours) return end;
  // Each round compares the last remaining epochs, and discards the newer one.
  Offset their_end = end;
  Offset our_end = end;
  for (auto their = theirs.rbegin(), our = ours.rbegin(); their != theirs.rend() && our != ours.rend();) {
    const Offset common_end = std::min(their_end, our_end);
    if (their->epoch == our->epoch && std::max(their->start_offset, our->start_offset) < common_end)
      return common_end;
    if (their->epoch > our->epoch) {
      their_end = (their++)->start_offset;
    } else {
      our_end = (our++)->start_offset;
    }
  }
  return from;
}

std::vector<EpochStart> EpochsBetween(std::span<const EpochStart> epochs, Offset from, Offset end) {
  std::vector<EpochStart> between;
  for (const EpochStart& entry : epochs) {
    const Offset start = std::max(entry.start_offset, from);
    if (start >= end) break;
    if (!between.empty() && between.back().start_offset == start) between.pop_back();
    if (between.empty() || between.back().epoch != entry.epoch) between.push_back({entry.epoch, start});
  }
  return between;
}

}  // namespace dohle::storage
