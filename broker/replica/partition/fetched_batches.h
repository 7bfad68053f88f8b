// Decides which of the batches in a fetch response a follower may append.
//
// The CRC does not cover the base offset and the leader epoch, so a follower would copy damage in these
// fields. The leader checks them for the first batch of every response. The follower therefore stops before a
// later batch that looks irregular, and the next response then starts with that batch.
#pragma once

#include <span>

#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::replica {

struct FollowerLogState {
  Offset log_end_offset{0};
  LeaderEpoch leader_epoch{0};  // The current epoch of the partition, which no batch can exceed.
  bool gaps_expected = false;   // True if the topic is or was compacted.
};

// Returns the contiguous part of `batches` that should be appended. It leaves out leading batches that the
// log already contains, and it ends before a later batch that looks irregular. The result may therefore be
// empty or may omit new batches. Neither is an error: the caller appends the result and fetches again from
// its log end.
//
// Returns kDataLoss if the first new batch is implausible. The log itself checks the CRCs. The function is
// pure, and the result points into `batches`.
StatusOr<std::span<const char>> SelectBatchesToAppend(std::span<const char> batches,
                                                      const FollowerLogState& log);

}  // namespace dohle::replica
