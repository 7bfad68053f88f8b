// Finds out for a partition's leader whether any other replica can have an intact copy of an offset.
//
// A replica counts as having no copy only if it responds, and its log ends before the offset, has a gap
// there, or is corrupt there too. It does not matter whether the replica is in sync.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/replica/repair/peer_reader.h"

namespace dohle::replica {

// The object is used on the executor of its reader.
class PeerSurvey {
 public:
  // `reader` must outlive the object. `epochs` are the leader epochs of the leader's log.
  PeerSurvey(PeerReader& reader, TopicIdPartition partition, storage::LeaderEpochCache epochs)
      : reader_(reader), partition_(partition), epochs_(std::move(epochs)) {}

  // Works like PeerReader::Read(), but also finds a copy above the peer's high watermark. That matters
  // because the high watermark cannot advance while the damage blocks replication. Returns kOutOfRange if the
  // peer's log does not reach `offset`. Returns kNotFound if the log reaches the offset but the peer returns
  // no usable batch for it.
  env::Task<StatusOr<std::string>> Read(NodeId peer, Offset offset);

  // Returns the first offset in [from, end) of which one of `peers` has an intact copy, or `end` if there is
  // none. Returns kUnavailable if that is unknown, and kCancelled once `stopped` returns true.
  env::Task<StatusOr<Offset>> FindFirstCopy(std::vector<NodeId> peers, Offset from, Offset end,
                                            std::function<bool()> stopped);

 private:
  PeerReader& reader_;
  const TopicIdPartition partition_;
  const storage::LeaderEpochCache epochs_;
};

}  // namespace dohle::replica
