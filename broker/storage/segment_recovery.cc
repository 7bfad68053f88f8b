#include "broker/storage/segment_recovery.h"

#include <bit>

#include "broker/storage/old_messages.h"
#include "broker/storage/segment/batch_checks.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Returns the index entry at which the scan starts, and drops all later entries.
StatusOr<OffsetPosition> FindScanStart(Segment& segment, const env::File& file, Offset trusted) {
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start,
                           segment.index().RewindBelow(trusted, file, segment.size()));
    if (start.position == 0) return start;
    DOHLE_CHECK(start.position < segment.size());
    // The first scanned batch determines the offsets of all later ones, so it must be intact itself.
    WholeBatchReader first(file, start.position, segment.size());
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, first.Next());
    if (!batch.empty() && BatchCrcMatches(batch)) return start;
    trusted = start.offset;
  }
}

// The CRC does not cover the base offset, but the neighbours of a batch determine it: if the batch exactly
// fills the offsets between them, it must start where the previous one ends.
// Returns false if the base offset is damaged and cannot be restored.
StatusOr<bool> CheckBaseOffset(const Segment& segment, env::File& file, uint64_t position, Offset expected,
                               const RecoveryEvidence& evidence, BatchHeader& header) {
  const Offset restored_end = expected + header.last_offset_delta + 1;
  const uint64_t end = position + static_cast<uint64_t>(header.size());
  DOHLE_ASSIGN_OR_RETURN(const auto following, ReadBatchHeader(file, end, segment.size()));
  const bool one_bit_differs =
      std::has_single_bit(static_cast<uint64_t>(header.base_offset.value() ^ expected.value()));
  const bool fits_segment = header.next_offset() <= evidence.known_end;
  // The recovery point may be outdated, and lie within a gap that compaction has left. In such a log, it is no
  // evidence against a last batch whose offsets fit between the previous batch and the next segment.
  const bool may_follow_gap = evidence.may_have_gaps && header.base_offset > expected && fits_segment;
  const bool fills_gap =
      following ? restored_end == following->base_offset : restored_end == evidence.synced && !may_follow_gap;
  if (!fills_gap || (restored_end > evidence.synced && !one_bit_differs)) {
    if (following)
      return following->base_offset < restored_end || following->base_offset >= header.next_offset();
    return fits_segment || (!one_bit_differs && expected >= evidence.synced);
  }
  log::Warning("storage",
               "The batch at position {} of {} has the damaged base offset {}. Restoring offset {}.",
               position, segment.place().Path(kLogSuffix), header.base_offset.value(), expected.value());
  char bytes[sizeof(int64_t)];
  kafka::StoreBigEndian(bytes, expected.value());
  DOHLE_RETURN_IF_ERROR(file.WriteAt(position, std::string_view(bytes, sizeof(bytes))));
  header.base_offset = expected;
  DOHLE_RETURN_IF_ERROR(file.Sync());
  return true;
}

// Advances `position` and `next_offset` past the invalid bytes at `position`. Returns false if that is not
// possible without skipping offsets that a crash may have torn.
StatusOr<bool> SkipDamage(const env::File& file, uint64_t size, Offset synced, uint64_t& position,
                          Offset& next_offset) {
  if (next_offset >= synced) return false;
  DOHLE_ASSIGN_OR_RETURN(const auto intact,
                         FindIntactBatch(file, position + 1, size, next_offset + 1, synced));
  DOHLE_ASSIGN_OR_RETURN(const auto header, ReadBatchHeader(file, intact.value_or(position), size));
  if (!header) return false;
  if (intact) {
    position = *intact;
    next_offset = header->base_offset;
    return true;
  }
  // The last synced batch is kept if its header is consistent, so that its offsets are not assigned again.
  if (header->base_offset != next_offset || header->next_offset() != synced) return false;
  position += static_cast<uint64_t>(header->size());
  next_offset = synced;
  return true;
}

// Succeeds if the bytes from `position` on may be cut off. `set_aside` may be null.
Status SetTailAside(Segment& segment, env::File& file, uint64_t position, RecoverySetAside* set_aside) {
  DOHLE_RETURN_IF_ERROR(CheckNoOldMessages(file, segment.place(), position, segment.size()));
  if (set_aside == nullptr) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const auto intact,
                         FindIntactBatch(file, position, segment.size(), segment.base_offset(),
                                         segment.base_offset() + INT32_MAX));
  return intact ? set_aside->CopyTail(segment, *intact) : OkStatus();
}

}  // namespace

StatusOr<RecoveredSegment> RecoverSegment(Segment& segment, const RecoveryEvidence& evidence,
                                          int32_t index_interval_bytes,
                                          absl::FunctionRef<void(const BatchHeader&)> on_batch,
                                          RecoverySetAside* set_aside) {
  SegmentIndex& index = segment.index();
  const Status loaded = index.Load();
  DOHLE_RETURN_IF_ERROR(absl::IsNotFound(loaded) ? index.Create() : loaded);
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.file());
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start, FindScanStart(segment, *file, evidence.trusted));
  const uint64_t size = segment.size();
  RecoveredSegment result{segment.base_offset()};
  uint64_t valid = start.position;
  std::optional<WholeBatchReader> reader(std::in_place, *file, valid, size);
  while (valid < size) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader->Next());
    bool whole = !batch.empty() && BatchCrcMatches(batch);
    BatchHeader header = whole ? DecodeBatchHeader(batch.data()) : BatchHeader();
    const bool offset_is_known = valid == 0 || valid > start.position;
    if (whole && offset_is_known && header.base_offset != result.next_offset) {
      DOHLE_ASSIGN_OR_RETURN(whole,
                             CheckBaseOffset(segment, *file, valid, result.next_offset, evidence, header));
    }
    if (!whole || header.base_offset < result.next_offset || !segment.place().CanHold(header.last_offset())) {
      const Offset damaged = result.next_offset;
      DOHLE_ASSIGN_OR_RETURN(bool skipped,
                             SkipDamage(*file, size, evidence.synced, valid, result.next_offset));
      if (!skipped) {
        const Status kept = SetTailAside(segment, *file, valid, set_aside);
        if (kept.ok()) break;
        if (!absl::IsResourceExhausted(kept)) return kept;
        // A full disk must neither cost those batches nor keep the log offline, because retention could then free no
        // space. They stay in the log, and the gap before them is repaired or given up like any other damage.
        const Offset highest = segment.base_offset() + INT32_MAX;
        DOHLE_ASSIGN_OR_RETURN(skipped, SkipDamage(*file, size, highest, valid, result.next_offset));
        if (!skipped) return kept;
      }
      result.damaged_offset = result.damaged_offset.value_or(damaged);
      reader.emplace(*file, valid, size);
      index.ForceNextEntry();
      continue;
    }
    DOHLE_RETURN_IF_ERROR(index.Add({&header, 1}, valid, index_interval_bytes));
    on_batch(header);
    valid = reader->position();
    result.next_offset = header.next_offset();
  }
  DOHLE_CHECK(start.position <= valid && valid <= size);
  result.scanned_bytes = valid - start.position;
  result.truncated_bytes = size - valid;
  if (result.truncated_bytes > 0) DOHLE_RETURN_IF_ERROR(segment.CutTail(valid));
  // A full disk must not keep the log offline, because retention could then free no space. The index entries stay
  // buffered, as they do after an append.
  if (Status sealed = segment.Seal(); !sealed.ok() && !absl::IsResourceExhausted(sealed)) return sealed;
  if (result.truncated_bytes > 0) DOHLE_RETURN_IF_ERROR(index.Sync());
  // A recovery writes the indexes of every log. Keeping thousands of them open until the first flush could
  // exhaust the descriptors, and the next recovery or the scrubber would rebuild a lost index anyway.
  index.TakeUnsynced();
  segment.CloseFiles();
  return result;
}

}  // namespace dohle::storage
