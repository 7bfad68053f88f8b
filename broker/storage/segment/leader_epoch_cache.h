// Maps each leader epoch to its first offset (KIP-101, KIP-279). The leader uses it to respond to
// OffsetsForLeaderEpoch requests, and a follower uses it to find where its log diverges from the leader's.
// LeaderEpochStore keeps it on the disk.
#pragma once

#include <vector>

#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {

// The result of an OffsetsForLeaderEpoch lookup. It contains the largest epoch that is at most the requested
// one, and the exclusive end offset of that epoch.
struct EpochEnd {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end_offset{-1};

  friend bool operator==(const EpochEnd&, const EpochEnd&) = default;
};

// Both the epochs and the offsets of the entries are strictly ascending. This class performs no I/O and is
// not thread-safe.
class LeaderEpochCache {
 public:
  const std::vector<EpochStart>& entries() const { return entries_; }
  LeaderEpoch latest() const { return entries_.empty() ? kNoLeaderEpoch : entries_.back().epoch; }

  // Records that `epoch` starts at `start_offset`, and removes the entries that conflict with this, because
  // their records were never committed. A negative epoch or offset is ignored. This method and the next two
  // return true if they changed the cache.
  bool Assign(LeaderEpoch epoch, Offset start_offset);
  // Removes the epochs that start at or after `end_offset`.
  bool TruncateFromEnd(Offset end_offset);
  // Removes all offsets below `start_offset`. The epoch that contains this offset then starts there.
  bool TruncateFromStart(Offset start_offset);

  // Returns the epoch that contains `offset`, or kNoLeaderEpoch if the offset precedes all entries.
  LeaderEpoch EpochFor(Offset offset) const;
  // Returns the largest known epoch that is at most `epoch`, and its exclusive end offset, like Kafka's
  // LeaderEpochFileCache.endOffsetFor. If `epoch` precedes all entries, it is returned with the first start
  // offset. If it is negative or newer than all entries, the result is {kNoLeaderEpoch, kNoOffset}.
  EpochEnd EndOffsetFor(LeaderEpoch epoch, Offset log_end_offset) const;
  // Returns a checksum of the entries that start below `end_offset`.
  uint32_t CrcBelow(Offset end_offset) const;

 private:
  std::vector<EpochStart> entries_;
};

}  // namespace dohle::storage
