#include "broker/storage/repair/segment_verifier.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// Apache Kafka preallocates indexes with zeros, which are not entries.
bool OnlyZerosFrom(const std::string& index, size_t at) {
  return index.find_first_not_of('\0', at) == std::string::npos;
}

}  // namespace

StatusOr<std::unique_ptr<SegmentVerifier>> SegmentVerifier::Start(Log& log, const Options& options) {
  DOHLE_ASSIGN_OR_RETURN(SegmentView view, SegmentView::Open(log, options.from, options.gaps_allowed));
  std::unique_ptr<SegmentVerifier> verifier(new SegmentVerifier(std::move(view)));
  const SegmentView& own = verifier->view_;
  DOHLE_CHECK(own.FindIn(log) != nullptr);
  Segment& segment = *own.FindIn(log);
  verifier->next_offset_ = own.base_offset;
  // This call comes before the search, because it may rebuild the indexes.
  const StatusOr<TimestampOffset> newest = segment.MaxTimestamp();
  if (own.file != nullptr && options.from > own.base_offset) {
    // The previous batch is verified too, because it shows where the wanted one must start. Without a
    // trustworthy starting point, the verification begins at the start of the segment.
    const auto found = segment.Find(options.from - 1);
    if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
    if (found.ok() && found->has_value() && ((*found)->base_offset < options.from || options.gaps_allowed)) {
      verifier->position_ = (*found)->position;
      verifier->next_offset_ = std::min((*found)->base_offset, options.from);
    }
  }
  if (own.active) return verifier;
  if (newest.ok() && newest->timestamp_ms >= 0 && newest->offset < own.rules.end_offset)
    verifier->last_indexed_offset_ = newest->offset;
  verifier->check_indexes_ = options.check_indexes && own.file != nullptr && verifier->position_ == 0;
  // A scrubber visits thousands of segments, which must not all stay open.
  segment.CloseFiles();
  return verifier;
}

Status SegmentVerifier::LoadIndexes() {
  for (const auto& [suffix, content] :
       {std::pair(kIndexSuffix, &offset_index_), std::pair(kTimeIndexSuffix, &time_index_)}) {
    StatusOr<std::string> read = view_.file_system->ReadFileToString(view_.Place().Path(suffix));
    if (read.ok()) {
      *content = *std::move(read);
    } else if (absl::IsNotFound(read.status())) {
      indexes_wrong_ = true;
    } else if (absl::IsOutOfRange(read.status())) {
      check_indexes_ = false;  // The index is too large to be held in memory.
    } else {
      return read.status();
    }
  }
  return OkStatus();
}

// Consumes the index entries that refer to this batch. An entry that fits no batch is never consumed, and
// CheckEnd() finds it.
void SegmentVerifier::CheckIndexEntries(const BatchHeader& header, uint64_t position) {
  max_timestamp_ms_ = std::max(max_timestamp_ms_, header.max_timestamp);
  if (offset_index_at_ + OffsetPosition::kBytes <= offset_index_.size()) {
    const auto entry = OffsetPosition::Decode(view_.base_offset, offset_index_.data() + offset_index_at_);
    // Apache Kafka may index several batches that it appended together with the last of their offsets.
    if (entry.position == position && entry.offset >= header.base_offset && entry.offset < end_offset())
      offset_index_at_ += OffsetPosition::kBytes;
  }
  if (time_index_at_ + TimestampOffset::kBytes <= time_index_.size()) {
    const auto entry = TimestampOffset::Decode(view_.base_offset, time_index_.data() + time_index_at_);
    const bool in_batch = entry.offset >= header.base_offset && entry.offset <= header.last_offset();
    if (in_batch && entry.timestamp_ms == max_timestamp_ms_) {
      indexed_timestamp_ms_ = max_timestamp_ms_;
      time_index_at_ += TimestampOffset::kBytes;
    }
  }
}

void SegmentVerifier::CheckEnd() {
  done_ = true;
  const bool file_is_missing = view_.file == nullptr && view_.size_bytes > 0;
  const bool must_be_complete =
      !view_.rules.gaps_allowed || file_is_missing || last_indexed_offset_ >= next_offset_;
  if (must_be_complete && std::max(next_offset_, view_.rules.local_start_offset) < end_offset())
    damage_ = Damage{Damage::Kind::kMissing, next_offset_, end_offset()};
  if (!check_indexes_) return;
  indexes_wrong_ = indexes_wrong_ || indexed_timestamp_ms_ != max_timestamp_ms_ ||
                   !OnlyZerosFrom(offset_index_, offset_index_at_) ||
                   !OnlyZerosFrom(time_index_, time_index_at_);
}

StatusOr<uint64_t> SegmentVerifier::Step(uint64_t max_bytes) {
  DOHLE_CHECK(!done_ && position_ <= view_.size_bytes);
  if (view_.file == nullptr) {
    CheckEnd();
    return 0;
  }
  if (check_indexes_ && position_ == 0) DOHLE_RETURN_IF_ERROR(LoadIndexes());
  const uint64_t start = position_;
  const auto read_bytes = static_cast<size_t>(std::min<uint64_t>(max_bytes, WholeBatchReader::kReadBytes));
  CheckedBatchReader reader(*view_.file, position_, view_.size_bytes, next_offset_, view_.rules, read_bytes);
  do {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (batch.empty()) break;
    if (check_indexes_) CheckIndexEntries(DecodeBatchHeader(batch.data()), position_);
    position_ = reader.position();
    next_offset_ = reader.next_offset();
  } while (position_ - start < max_bytes);
  damage_ = reader.damage();
  done_ = damage_.has_value();
  if (!done_ && position_ >= view_.size_bytes) CheckEnd();
  return position_ - start;
}

StatusOr<std::optional<Damage>> SegmentVerifier::Finish(Log& log) {
  Segment* segment = view_.FindIn(log);
  if (segment == nullptr || !found_problem()) return std::nullopt;
  if (damage_) {
    // Bytes after the last batch affect no offset, so no reader ever reaches them.
    if (damage_->first_offset >= end_offset()) return std::nullopt;
    // Deleted records cannot be restored, but the repair makes the records behind them reachable again.
    damage_->first_offset = std::max(damage_->first_offset, log.local_start_offset());
    damage_->end_offset = std::max(damage_->end_offset, damage_->first_offset + 1);
    return damage_->first_offset < end_offset() ? damage_ : std::nullopt;
  }
  log::Warning("storage", "The indexes of {} do not match its batches. Rebuilding them.",
               view_.Place().Path(kLogSuffix));
  DOHLE_RETURN_IF_ERROR(segment->RebuildIndexes());
  segment->CloseFiles();
  return std::nullopt;
}

}  // namespace dohle::storage
