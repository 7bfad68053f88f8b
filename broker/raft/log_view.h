// The read-only view of the replicated log that the Raft state machine needs. Every method must reflect the
// current state of the log. The driver implements it on the metadata log, and tests implement it on a vector.
#pragma once

#include <optional>

#include "broker/raft/types.h"

namespace dohle::raft {

class LogView {
 public:
  virtual ~LogView() = default;
  // Returns the log end offset and the epoch of the last record. If the log is empty, the epoch is that of
  // the snapshot.
  virtual OffsetAndEpoch End() const = 0;
  virtual Offset StartOffset() const = 0;
  virtual std::optional<OffsetAndEpoch> LatestSnapshot() const = 0;
  // Returns the oldest snapshot that ends at or after the log start offset. The epochs of older records may
  // no longer be known.
  virtual std::optional<OffsetAndEpoch> EarliestSnapshot() const = 0;
  // Returns the largest epoch that does not exceed `epoch`, with its exclusive end offset. If all records
  // have a larger epoch, returns the log start offset and the epoch that precedes it.
  virtual OffsetAndEpoch EndOffsetForEpoch(LeaderEpoch epoch) const = 0;
};

}  // namespace dohle::raft
