// Finds records by their timestamps, for ListOffsets, and moves expensive searches out of the partition's lane.
#pragma once

#include <optional>

#include "broker/storage/segment/batch_scanner.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

// Selects one of the records in [start_offset, end_offset).
struct RecordQuery {
  // The query selects the first record whose timestamp is at least this one. If this is not set, it selects
  // the first record with the greatest timestamp.
  std::optional<int64_t> timestamp_ms;
  Offset start_offset;
  Offset end_offset{INT64_MAX};

  friend bool operator==(const RecordQuery&, const RecordQuery&) = default;
};

// Returns the record of the complete batch `batch` that `query` selects, if there is one. The caller must
// have checked that the batch's offsets and greatest timestamp can match. Fails with kResourceExhausted if it
// would decompress more than `max_decompressed_bytes`, and with kDataLoss if the batch is malformed. It does
// not hold decompressed records in memory.
StatusOr<std::optional<TimestampOffset>> SearchBatch(std::string_view batch, const RecordQuery& query,
                                                     size_t max_decompressed_bytes = INT32_MAX);

// The caller passes this object to Log::OffsetForTimestamp() or Log::MaxTimestamp(). If the log comes to a
// batch that is expensive to decompress, the search fails and pending() becomes true. The caller then leaves
// the lane, calls RunPending(), and repeats the search, which finds the result for that batch here.
//
// One object serves one search. It may move between threads, but is not thread-safe.
class DeferredRecordSearch {
 public:
  // Does the same as SearchBatch(), but fails with kUnavailable if that is expensive. `batch` is the content
  // of `location`.
  StatusOr<std::optional<TimestampOffset>> Search(std::string_view batch, env::FileSlice location,
                                                  const RecordQuery& query);

  bool pending() const { return pending_.has_value(); }

  // Reads and searches the pending batch, which must exist. Blocks. The batch stays pending if the search
  // would decompress more than `max_decompressed_bytes`.
  void RunPending(size_t max_decompressed_bytes);

 private:
  // The checksum shows whether the batch was replaced while the caller was outside the lane.
  struct Key {
    Offset base_offset;
    uint32_t crc = 0;
    RecordQuery query;

    friend bool operator==(const Key&, const Key&) = default;
  };
  struct Completed {
    Key key;
    StatusOr<std::optional<TimestampOffset>> result;
  };

  std::optional<Key> pending_;
  env::FileSlice pending_location_;
  std::vector<Completed> completed_;
};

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
