// Covers the offsets that compaction has removed with batches without records. A log that is copied from a backup or
// from another cluster needs them, because recovery and repair would take a gap for damage. The functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/segment/leader_epoch_cache.h"

namespace dohle::storage {

struct LogTail {
  Offset end{0};
  LeaderEpoch epoch = kNoLeaderEpoch;
};

// Returns a batch without records that begins at `base_offset`. It ends at `end_offset`, which must be higher,
// unless the leader epoch ends earlier or the range is too long for one batch.
std::string EmptyBatch(Offset base_offset, Offset end_offset, const std::vector<EpochStart>& epochs);

// Removes the batches of one append from `batches`, returns them with their gaps filled, and advances `tail`. If
// `batches` is empty, it fills the gap below `until`. Only a single batch can exceed `max_bytes`. The result may point
// into `buffer`.
std::string_view TakeFilledAppend(std::string_view& batches, const std::vector<EpochStart>& epochs,
                                  Offset until, size_t max_bytes, LogTail& tail, std::string& buffer);

}  // namespace dohle::storage
