// Replaces a damaged segment with a copy that combines its intact batches with batches from other replicas.
//
// The copy is written next to the segment under a name that ends with ".cleaned", so that both Dohle and
// Apache Kafka delete it after a crash. The segment stays untouched until the copy is complete and synced,
// and a single rename then replaces it. The log is never truncated and its offsets never change.
//
// Every intact local batch is kept. Other replicas are asked only for the offsets between two intact local
// batches, because they may have lost other parts of the segment or may have compacted it differently. If
// no replica has such offsets, the caller can give them up, and batches without records take their place.
//
//   auto repair = SegmentRepair::Start(log, offset, ...);  // In the lane of the log.
//   while (!repair->done()) {
//     repair->Step(max_bytes);
//     if (repair->needed_offset()) repair->Offer(the batches of another replica at that offset);
//   }
//   repair->Install(log);                                  // In the lane of the log.
//
// All calls and the destructor block, so they run on I/O threads. One caller uses a repair at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/repair/lost_batches.h"
#include "broker/storage/repair/segment_view.h"

namespace dohle::storage {

class SegmentRepair {
 public:
  // Prepares the repair of the segment that is damaged at `offset`, and rolls the log if that is the active
  // segment. `gaps_allowed` is explained in BatchRules. `now_ms` is the wall time.
  static StatusOr<std::unique_ptr<SegmentRepair>> Start(Log& log, Offset offset, bool gaps_allowed,
                                                        int64_t now_ms);
  // Does the same as Start(), but keeps no local batch, so that the segment becomes a copy of another replica's.
  // Install() then leaves the producer state and the transaction indexes to Log::RebuildProducers().
  static StatusOr<std::unique_ptr<SegmentRepair>> StartReplacement(Log& log, Offset offset, int64_t now_ms);
  // Removes the copy unless it was installed.
  ~SegmentRepair();
  SegmentRepair(const SegmentRepair&) = delete;
  SegmentRepair& operator=(const SegmentRepair&) = delete;

  // Copies about `max_bytes`. It stops early if it needs a batch from another replica. This function and
  // Offer() return kFailedPrecondition if the repair would remove records from before Kafka 0.11.
  Status Step(uint64_t max_bytes);

  // Returns the copy that is being written, or null.
  Segment* output() const { return copy_.get(); }

  // Returns the offset that must be fetched from another replica before the next Step(), if there is one.
  std::optional<Offset> needed_offset() const;

  // Takes the batches that another replica returned for needed_offset(). Returns true if they were accepted,
  // and the caller then continues with Step(). Returns false if the first batch is damaged as well or does
  // not belong at that place. The caller should then ask another replica for the same offset. Errors are
  // those of the local file.
  //
  // If the first batch starts after needed_offset(), the repair concludes that compaction has removed the
  // offsets in between. The caller must therefore offer such a response only if no replica has these offsets.
  StatusOr<bool> Offer(std::string_view batches);
  // Works like Offer() for a log with gaps, but accepts only the batch of which the hole's bytes are a damaged copy.
  // That batch may be anywhere in `batches`. needed_offset() must be set.
  StatusOr<bool> CopyOriginalBatch(std::string_view batches);

  // Returns the offset of the next intact local batch, or the end of the segment. needed_offset() must be
  // set.
  Offset needed_end() const { return hole_->end_offset; }

  // Continues without the offsets from needed_offset() to `end`, which is at most needed_end(). The caller
  // must know that no replica has an intact copy of them, and it must hold the lane of the log. A batch whose
  // damage lies outside its CRC is restored instead. Returns kAborted if the log has changed the segment
  // since Start().
  //
  // If `committed` is false, the log also forgets that the producers have written those batches, so that
  // their retries are not acknowledged as duplicates.
  Status GiveUp(Log& log, Offset end, bool committed);

  // A range that GiveUp() has replaced, and the place of its damaged bytes in the segment.
  struct GivenUp {
    Offset first_offset{0};
    Offset end_offset{0};
    uint64_t position = 0;
    uint64_t end_position = 0;
  };
  const std::vector<GivenUp>& given_up() const { return given_up_; }
  // Durably sets aside the damaged bytes of `range`, and returns their directory. The result is empty if
  // there are no such bytes. The caller must do this for every range before Install(), without leaving the
  // lane in between.
  StatusOr<std::string> SetAside(Log& log, const GivenUp& range) const;

  // Returns true when the copy is complete and synced.
  bool done() const { return done_; }

  // Replaces the segment with the copy if they differ, and rebuilds the leader epoch checkpoint if that has
  // turned out to be wrong. Returns kAborted if the log has changed the segment since Start(). done() must be
  // true.
  Status Install(Log& log);

  // Returns true if Install() replaces the segment or rebuilds the leader epoch checkpoint. Returns false if
  // the segment turned out to be intact, for example because the other replicas have the same gap. The result
  // is final once done() returns true.
  bool changed() const { return changed_ || epochs_wrong_; }
  // Returns true if the copy follows another replica at offsets where the segment's own content is unknown. That
  // replica may have compacted them differently.
  bool mixes_versions() const { return changed_ && follows_peer_; }
  Offset base_offset() const { return view_.base_offset; }
  Offset end_offset() const { return view_.rules.end_offset; }
  // Returns the number of bytes that were taken from other replicas.
  uint64_t fetched_bytes() const { return fetched_bytes_; }

 private:
  // Describes the offsets from `next_offset_` on that the local file cannot provide.
  struct Hole {
    // These locate the next intact local batch, or the end of the segment if there is none.
    Offset end_offset{0};
    uint64_t end_position = 0;
    // True if the hole is a batch whose records are intact, so that only a copy of it may replace it.
    bool has_intact_records = false;
    bool partly_filled = false;  // True if the damaged bytes begin before `next_offset_`.
  };

  SegmentRepair(SegmentView view, Offset last_expected_offset, int32_t index_interval_bytes, int64_t now_ms);
  Status CopyLocalBatches(uint64_t max_bytes);
  StatusOr<Hole> FindEndOfHole(uint64_t position, Offset min_offset) const;
  StatusOr<uint64_t> SkipDamagedBatch() const;
  StatusOr<std::vector<LostMarker>> FindLostMarkers(Log& log, const LostBatches& lost);
  Status DropMarkersThatFollow(Log& log, size_t limit, bool any_outcome,
                               std::vector<LostMarker>& markers) const;
  void BufferAll(std::string_view batches);
  void CloseHole();
  bool AcceptGap(Offset peer_offset);
  bool FitsIntoHole(const BatchHeader& header) const;
  StatusOr<bool> CopyOfferedBatch();
  Status CopyFetchedBatch(std::string_view batch);
  StatusOr<bool> ContainsEndOfHole(std::string_view batch) const;
  StatusOr<bool> MatchesLocalBytes(std::string_view batch) const;
  void Buffer(std::string_view batch);
  Status WriteBuffer();
  Status Complete();

  SegmentView view_;
  // The segment is incomplete if its file ends at or before this offset, even if gaps are allowed.
  const Offset last_expected_offset_;
  const int32_t index_interval_bytes_;
  const int64_t now_ms_;
  std::unique_ptr<Segment> copy_;
  std::string buffer_;

  uint64_t position_ = 0;  // The place in the damaged file where the next batch is expected.
  Offset next_offset_;
  std::optional<Hole> hole_;  // It is set while batches must come from other replicas.
  std::string offered_;
  size_t offered_at_ = 0;
  TransactionTracker transactions_;
  int64_t last_timestamp_ms_ = -1;
  std::vector<GivenUp> given_up_;
  uint64_t fetched_bytes_ = 0;
  bool replaces_ = false;  // True after StartReplacement().
  bool needs_offer_ = false;
  bool changed_ = false;
  // True if a batch or a gap was accepted without evidence from the damaged bytes.
  bool follows_peer_ = false;
  // True if the producer state must be rebuilt, for example because a marker was replaced.
  bool affects_producers_ = false;
  bool epochs_wrong_ = false;
  bool done_ = false;
};

}  // namespace dohle::storage
