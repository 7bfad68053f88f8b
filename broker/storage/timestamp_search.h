// Finds records by their timestamps, for ListOffsets.
#pragma once

#include <optional>

#include "broker/storage/deferred_record_search.h"
#include "broker/storage/segment/batch_scanner.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

struct TimestampedOffset {
  int64_t timestamp_ms = -1;
  Offset offset{-1};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;

  friend bool operator==(const TimestampedOffset&, const TimestampedOffset&) = default;
};

// One search among the records from the log start offset up to an exclusive upper bound. The methods return
// nothing if there is no such record, and kDataLoss if a batch is corrupt. They block, and the caller holds
// the lane of the log.
class TimestampSearch {
 public:
  using Result = StatusOr<std::optional<TimestampedOffset>>;

  // If `deferred` is not null, a search fails with kUnavailable when it reaches a batch that is expensive to
  // decompress. The caller then searches that batch outside the lane and repeats the search (see
  // DeferredRecordSearch). `deferred` and `segments` must outlive the search.
  TimestampSearch(const SegmentList& segments, Offset start, Offset upper_bound,
                  DeferredRecordSearch* deferred)
      : segments_(segments), start_(start), upper_bound_(upper_bound), deferred_(deferred) {}

  // Returns the first record whose timestamp is at least `timestamp_ms`.
  Result FirstAtOrAfter(int64_t timestamp_ms) const;
  // Returns the first record with the greatest timestamp (KIP-734).
  Result Newest() const;

 private:
  StatusOr<std::optional<TimestampOffset>> SearchCurrentBatch(const std::shared_ptr<env::File>& file,
                                                              const BatchScanner& scanner,
                                                              const RecordQuery& query) const;
  Result FirstIn(Segment& segment, int64_t timestamp_ms) const;
  StatusOr<int64_t> ScanMaxTimestamp(Segment& segment, Offset from) const;
  Result NewestIn(Segment& segment) const;

  const SegmentList& segments_;
  const Offset start_;
  const Offset upper_bound_;
  DeferredRecordSearch* const deferred_;
};

}  // namespace dohle::storage
