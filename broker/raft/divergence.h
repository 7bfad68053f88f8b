// Pure functions that find where a replica's log diverges from the leader's log (KIP-595, KIP-630). The
// leader uses them to respond to a fetch, and a follower uses them to truncate its log.
#pragma once

#include <optional>

#include "broker/raft/log_view.h"
#include "broker/raft/types.h"

namespace dohle::raft {

// The result of validating a fetch position. At most one field is set. If neither is set, the replica's log
// is a prefix of the leader's log.
struct FetchPosition {
  // The leader's largest epoch that does not exceed the replica's epoch, and the end offset of that epoch.
  std::optional<OffsetAndEpoch> diverging;
  // The snapshot that the replica must fetch, because the leader's log cannot serve the fetch position.
  std::optional<OffsetAndEpoch> snapshot;
};

// Compares the end of a replica's log with the leader's `log`. `offset` is the replica's log end offset, and
// `epoch` is the epoch of its last record. Neither may be negative.
FetchPosition CheckFetchPosition(const LogView& log, Offset offset, LeaderEpoch epoch);

// Returns the offset to which a follower must truncate its `log` when the leader has reported `diverging`.
Offset TruncationOffset(const LogView& log, const OffsetAndEpoch& diverging);

}  // namespace dohle::raft
