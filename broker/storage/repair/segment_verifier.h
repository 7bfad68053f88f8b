// Verifies the batches of one segment, and optionally its indexes, in small steps.
//
// Start() and Finish() need the lane of the log, and Step() does not. All three block, so they run on I/O
// threads. One caller uses a verifier at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/storage/files/damage.h"
#include "broker/storage/repair/segment_view.h"

namespace dohle::storage {

class SegmentVerifier {
 public:
  struct Options {
    Offset from{0};             // The verification starts at or before the batch that contains this offset.
    bool gaps_allowed = false;  // See BatchRules.
    // Compares the offset index and the time index with the batches. This applies only to a closed segment
    // that is verified from its first offset.
    bool check_indexes = false;
  };

  // Prepares the verification of the segment that contains `options.from`.
  static StatusOr<std::unique_ptr<SegmentVerifier>> Start(Log& log, const Options& options);

  // Verifies about `max_bytes`, but at least one batch, and returns the number of bytes that were intact.
  // Damage is not an error, and errors are those of the file system. The caller must check done() first.
  StatusOr<uint64_t> Step(uint64_t max_bytes);

  // Returns true after the end of the segment or the first damage was reached.
  bool done() const { return done_; }
  Offset next_offset() const { return next_offset_; }
  Offset end_offset() const { return view_.rules.end_offset; }

  // Returns true if Finish() has anything to report or to do.
  bool found_problem() const { return damage_.has_value() || (done_ && indexes_wrong_); }

  // Rebuilds the indexes if they are wrong, and returns the damage of the batches. It returns nothing if the
  // log has replaced, truncated or deleted the segment since Start().
  StatusOr<std::optional<Damage>> Finish(Log& log);

 private:
  explicit SegmentVerifier(SegmentView view) : view_(std::move(view)) {}
  Status LoadIndexes();
  void CheckIndexEntries(const BatchHeader& header, uint64_t position);
  void CheckEnd();

  SegmentView view_;
  uint64_t position_ = 0;
  Offset next_offset_{0};
  // The time index names this offset, so the segment must reach it even if it was compacted.
  Offset last_indexed_offset_{-1};
  bool done_ = false;
  std::optional<Damage> damage_;

  bool check_indexes_ = false;
  bool indexes_wrong_ = false;
  std::string offset_index_;
  std::string time_index_;
  size_t offset_index_at_ = 0;
  size_t time_index_at_ = 0;
  int64_t max_timestamp_ms_ = -1;
  int64_t indexed_timestamp_ms_ = -1;
};

}  // namespace dohle::storage
