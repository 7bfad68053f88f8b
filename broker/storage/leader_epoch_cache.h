// Maps each leader epoch to its first offset (KIP-101, KIP-279). The leader uses it to respond to
// OffsetsForLeaderEpoch requests, and a follower uses it to find where its log diverges from the leader's. It
// is stored in the file `leader-epoch-checkpoint`.
#pragma once

#include <string>
#include <vector>

#include "broker/storage/checkpoint_file.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Both the epochs and the offsets of the entries are strictly ascending. Only Load() and Save() perform I/O.
// This class is not thread-safe.
class LeaderEpochCache {
 public:
  LeaderEpochCache() = default;
  // Reads the checkpoint in the partition's `directory`. Returns an empty cache if the file does not exist,
  // and kDataLoss if it is malformed. If two entries conflict, the later one wins, as in Assign().
  static StatusOr<LeaderEpochCache> Load(env::FileSystem& file_system, const std::string& directory);

  const std::vector<EpochStart>& entries() const { return entries_; }
  LeaderEpoch latest() const { return entries_.empty() ? kNoLeaderEpoch : entries_.back().epoch; }

  // Records that `epoch` starts at `start_offset`, and removes the entries that conflict with this, because
  // their records were never committed. A negative epoch or offset is ignored. This method and the next three
  // return true if they changed the cache.
  bool Assign(LeaderEpoch epoch, Offset start_offset);
  // Removes the epochs that start at or after `end_offset`.
  bool TruncateFromEnd(Offset end_offset);
  // Removes all offsets below `start_offset`. The epoch that contains this offset then starts there.
  bool TruncateFromStart(Offset start_offset);
  bool Clear();

  // Returns the epoch that contains `offset`, or kNoLeaderEpoch if the offset precedes all entries.
  LeaderEpoch EpochFor(Offset offset) const;
  // Returns the largest known epoch that is at most `epoch`, and its exclusive end offset, like Kafka's
  // LeaderEpochFileCache.endOffsetFor. If `epoch` precedes all entries, it is returned with the first start
  // offset. If it is negative or newer than all entries, the result is {kNoLeaderEpoch, kNoOffset}.
  std::pair<LeaderEpoch, Offset> EndOffsetFor(LeaderEpoch epoch, Offset log_end_offset) const;

  // Replaces the checkpoint in `directory` without syncing it, and returns the open file for the next flush
  // to sync. An earlier power failure does no harm, because recovery reads the epochs above the recovery
  // point from the batches.
  StatusOr<std::shared_ptr<env::File>> Save(env::FileSystem& file_system, const std::string& directory) const;

 private:
  std::vector<EpochStart> entries_;
};

}  // namespace dohle::storage
