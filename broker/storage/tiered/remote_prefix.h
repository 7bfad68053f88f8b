// Describes the records of a tiered log that precede its local segments.
//
// A log writes this description durably to the file `dohle-remote-prefix` before it drops a segment. The file
// lets the next start distinguish dropped segments from lost ones. It also repeats the leader epochs and the
// producer state, which can no longer be rebuilt from the batches. Apache Kafka ignores it. A leader sends
// the same bytes to a new follower.
//
// The functions are pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/segment/leader_epoch_cache.h"

namespace dohle::storage {

inline constexpr std::string_view kRemotePrefixFile = "dohle-remote-prefix";

struct RemotePrefix {
  bool empty() const { return start_offset >= end_offset; }

  Offset start_offset{0};  // The log start offset. In the file, it can be lower than the current one.
  Offset end_offset{0};    // The base offset of the first local segment.
  int64_t max_timestamp_ms = INT64_MAX;  // An upper bound for the timestamps of the remote records.
  std::vector<EpochStart> epochs;
  // The producer state at `end_offset` in Kafka's format, or empty if it is unknown.
  std::string producer_snapshot;
};

std::string EncodeRemotePrefix(const RemotePrefix& prefix);
// Accepts untrusted input. Returns kDataLoss if it is damaged or has an unknown version.
StatusOr<RemotePrefix> ParseRemotePrefix(std::string_view bytes);

// Returns the epochs of `remote` below `boundary`, followed by those of `local` that can continue them.
LeaderEpochCache JoinEpochs(std::span<const EpochStart> remote, Offset boundary,
                            const LeaderEpochCache& local);

}  // namespace dohle::storage
