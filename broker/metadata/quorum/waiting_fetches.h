// WaitingFetches holds the long polls of the metadata log on its leader, and decides when each of them has
// something to report: new records, or a higher high watermark (KIP-1166).
//
// The class is not thread-safe. It must be used inside the lane of the metadata log.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/one_shot.h"

namespace dohle::metadata {

class WaitingFetches {
 public:
  using Signal = std::shared_ptr<env::OneShot<bool>>;

  // Registers a fetch at `fetch_offset` whose sender knows the high watermark `known`. The caller waits on
  // the result after it has left the lane.
  Signal Add(Offset fetch_offset, Offset known);
  // Reports that the leader has appended a batch at `offset`. `idle` is true if it has only a NoOp record.
  void RecordAppend(Offset offset, bool idle) { idle_from_ = idle ? std::min(idle_from_, offset) : kNotIdle; }
  // Returns whether a fetcher that knows the high watermark `known` must be informed of `high_watermark`
  // immediately. If only NoOp batches were committed, the next response reports them.
  bool MustReport(Offset high_watermark, Offset known) const {
    return std::min(high_watermark, idle_from_) > known;
  }

  // Wakes the fetches that have something to report.
  void WakeReady(Offset log_end, Offset high_watermark);
  void WakeAll();

 private:
  static constexpr Offset kNotIdle{INT64_MAX};
  struct Fetch {
    Offset fetch_offset;
    Offset known_high_watermark;
    Signal signal;
  };

  std::vector<Fetch> fetches_;
  Offset idle_from_ = kNotIdle;  // The offset from which the log contains only NoOp batches.
};

}  // namespace dohle::metadata
