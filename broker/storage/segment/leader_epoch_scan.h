// Derives the leader epochs of a log from its batches, and verifies a checkpoint against them.
#pragma once

#include <vector>

#include "broker/storage/segment/leader_epoch_cache.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

// Collects the leader epochs of consecutive batches. The CRC of a batch does not cover its epoch, so an epoch
// is ignored if the neighbouring batches contradict it. This class performs no I/O and is not thread-safe.
class EpochCollector {
 public:
  void Add(const BatchHeader& header);
  // Adds the collected epochs to `epochs`, which describes the preceding batches. Returns the offsets of the
  // batches whose epochs were ignored.
  std::vector<Offset> AppendTo(LeaderEpochCache& epochs) const;

 private:
  // Consecutive batches with the same epoch.
  struct Run {
    LeaderEpoch epoch;
    Offset start_offset;
    bool single_batch = true;
  };
  // Returns true if the epoch of run `i`, which follows the epoch `previous`, is probably damaged.
  bool IsOutlier(size_t i, LeaderEpoch previous) const;

  std::vector<Run> runs_;
};

// Reads the leader epochs from the headers of all batches in `segments`, and skips damaged headers. Blocks.
StatusOr<LeaderEpochCache> ScanLeaderEpochs(const SegmentList& segments);

// Returns true if `epochs` describes the batches in [start, end). Epochs never decrease within a log, so it
// reads only the first and the last batch of each epoch. Blocks.
StatusOr<bool> EpochsMatchBatches(const LeaderEpochCache& epochs, const SegmentList& segments, Offset start,
                                  Offset end);

// Returns true if a single readable batch holds all offsets from `offset` to the log's end offset `end`. If an epoch
// begins at `offset`, no other batch confirms it, so it may be damaged. Blocks.
bool IsLastBatch(const SegmentList& segments, Offset offset, Offset end);

// Corrects the epoch of the batch at `offset` if the batches on both sides have the same epoch, which leaves only
// one possible value. Followers refuse a batch with a wrong epoch, and no other replica may have it. `epochs`
// describes the log up to its end offset `end`. Blocks.
Status RestoreBatchEpoch(const SegmentList& segments, const LeaderEpochCache& epochs, Offset offset,
                         Offset end);

}  // namespace dohle::storage
