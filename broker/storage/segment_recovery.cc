#include "broker/storage/segment_recovery.h"

#include <algorithm>
#include <string>

#include "broker/storage/batch_checks.h"
#include "broker/storage/batch_scanner.h"
#include "broker/storage/big_endian.h"
#include "broker/storage/whole_batch_reader.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

constexpr int32_t kDefaultIndexIntervalBytes = 4096;

// Returns the position of the first intact batch behind the invalid header at `position`, if there is one.
// `previous` is the position of the last plausible header, and `next_offset` is the offset after its batch.
StatusOr<std::optional<uint64_t>> FindBatchAfter(const env::File& file, const Segment& segment,
                                                 uint64_t previous, uint64_t position, Offset next_offset) {
  // If the previous batch is damaged, its length may have led past intact batches.
  WholeBatchReader reader(file, previous, position);
  reader.ConfirmLargeLengths();
  DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
  const uint64_t damaged = !batch.empty() && BatchCrcMatches(batch) ? position : previous;
  return FindIntactBatch(file, damaged + 1, segment.size(), next_offset, segment.base_offset() + INT32_MAX);
}

}  // namespace

Status SegmentRecovery::LoadOrCreateIndexes() {
  const SegmentPlace& place = segment_.place_;
  Status loaded = segment_.offset_index_.file().Load(place);
  if (loaded.ok()) loaded = segment_.time_index_.file().Load(place);
  if (loaded.code() != StatusCode::kNotFound) return loaded;
  DOHLE_RETURN_IF_ERROR(segment_.offset_index_.file().Create(place));
  return segment_.time_index_.file().Create(place);
}

StatusOr<bool> SegmentRecovery::EntryFits(const OffsetPosition& entry) {
  if (entry.position >= segment_.size_) return false;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment_.file());
  BatchScanner scanner(*file, entry.position, segment_.size_);
  auto next = scanner.Next();
  if (!next.ok()) {
    if (next.status().code() == StatusCode::kDataLoss) return false;
    return next.status();
  }
  return *next && scanner.header().last_offset() == entry.offset;
}

// Returns the number of leading index entries that are ascending and below `trusted`. A power failure can
// leave holes in the unsynced part of the file, so a valid entry does not prove that the entries before it
// are valid.
StatusOr<uint64_t> SegmentRecovery::AscendingEntries(Offset trusted) {
  OffsetIndex& index = segment_.offset_index_;
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, ReadEntries(index.file(), OffsetIndex::kEntryBytes));
  int64_t offset = -1;
  int64_t position = 0;
  uint64_t good = 0;
  for (size_t at = 0; at + OffsetIndex::kEntryBytes <= bytes.size(); at += OffsetIndex::kEntryBytes, ++good) {
    const int64_t next_offset = LoadBig<int32_t>(bytes.data() + at);
    const int64_t next_position = LoadBig<uint32_t>(bytes.data() + at + 4);
    if (next_offset <= offset || next_position <= position) break;
    if (segment_.place_.base_offset + next_offset >= trusted) break;
    offset = next_offset;
    position = next_position;
  }
  return good;
}

// Does the same for the time index, up to the batch that ends at the offset `last`.
StatusOr<uint64_t> SegmentRecovery::AscendingTimes(Offset last) {
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes,
                         ReadEntries(segment_.time_index_.file(), TimeIndex::kEntryBytes));
  int64_t timestamp = -1;
  int64_t offset = -1;
  uint64_t good = 0;
  for (size_t at = 0; at + TimeIndex::kEntryBytes <= bytes.size(); at += TimeIndex::kEntryBytes, ++good) {
    const auto next_timestamp = LoadBig<int64_t>(bytes.data() + at);
    const int64_t next_offset = LoadBig<int32_t>(bytes.data() + at + 8);
    if (next_timestamp <= timestamp || next_offset <= offset) break;
    if (segment_.place_.base_offset + next_offset > last) break;
    timestamp = next_timestamp;
    offset = next_offset;
  }
  return good;
}

StatusOr<std::string> SegmentRecovery::ReadEntries(IndexFile& index, size_t entry_bytes) {
  std::string bytes(index.count() * entry_bytes, '\0');
  if (bytes.empty()) return bytes;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, index.Open(segment_.place_));
  DOHLE_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, bytes.data(), bytes.size()));
  bytes.resize(read);
  return bytes;
}

// Returns the last index entry below `trusted` that matches the log file, and drops all later entries.
StatusOr<OffsetPosition> SegmentRecovery::TrustedStart(Offset trusted) {
  const SegmentPlace& place = segment_.place_;
  OffsetIndex& index = segment_.offset_index_;
  TimeIndex& times = segment_.time_index_;
  DOHLE_ASSIGN_OR_RETURN(uint64_t count, AscendingEntries(trusted));
  OffsetPosition start{place.base_offset, 0};
  for (; count > 0; --count) {
    DOHLE_ASSIGN_OR_RETURN(const OffsetPosition last, index.Entry(place, count - 1));
    DOHLE_ASSIGN_OR_RETURN(const bool fits, EntryFits(last));
    if (!fits) continue;
    start = last;
    break;
  }
  // The scan recreates most of the dropped entries, so the files are not truncated until Seal().
  index.file().Rewind(count);
  DOHLE_ASSIGN_OR_RETURN(const uint64_t time_count,
                         AscendingTimes(count == 0 ? place.base_offset - 1 : start.offset));
  times.file().Rewind(time_count);
  DOHLE_ASSIGN_OR_RETURN(segment_.max_timestamp_, times.Last(place));
  segment_.bytes_since_index_entry_ = 0;
  return start;
}

// The CRC does not cover the base offset, but the neighbours of a batch determine it: if the batch exactly
// fills the offsets between them, it must start where the previous one ends.
Status SegmentRecovery::RestoreBaseOffset(env::File& file, uint64_t position, Offset expected, Offset synced,
                                          BatchHeader& header) {
  const Offset restored_end = expected + header.last_offset_delta + 1;
  if (restored_end > synced) return OkStatus();
  const uint64_t end = position + static_cast<uint64_t>(header.size());
  DOHLE_ASSIGN_OR_RETURN(const auto following, ReadBatchHeader(file, end, segment_.size_));
  if (restored_end != (following ? following->base_offset : synced)) return OkStatus();
  log::Warning("storage",
               "The batch at position {} of {} has the damaged base offset {}. Restoring offset {}.",
               position, segment_.place_.Path(kLogSuffix), header.base_offset.value(), expected.value());
  char bytes[sizeof(int64_t)];
  StoreBig<int64_t>(bytes, expected.value());
  DOHLE_RETURN_IF_ERROR(file.WriteAt(position, std::string_view(bytes, sizeof(bytes))));
  header.base_offset = expected;
  return file.Sync();
}

// Advances `position` and `next_offset` past the invalid bytes at `position`. Returns false if that is not
// possible without skipping offsets that a crash may have torn.
StatusOr<bool> SegmentRecovery::SkipDamage(env::File& file, Offset synced, uint64_t& position,
                                           Offset& next_offset) {
  if (next_offset >= synced) return false;
  const uint64_t size = segment_.size_;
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

Status SegmentRecovery::CutTail(uint64_t position) {
  log::Warning("storage",
               "The segment {} has an incomplete or corrupt batch at position {}. Truncating {} bytes.",
               segment_.place_.Path(kLogSuffix), position, segment_.size_ - position);
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment_.file());
  DOHLE_RETURN_IF_ERROR(file->Truncate(position));
  // Otherwise, a power failure could bring the tail back behind the next appends.
  DOHLE_RETURN_IF_ERROR(file->Sync());
  segment_.size_ = position;
  return OkStatus();
}

StatusOr<SegmentRecovery::Result> SegmentRecovery::Recover(Offset trusted, Offset synced,
                                                           int32_t index_interval_bytes,
                                                           const OnBatch& on_batch) {
  DOHLE_RETURN_IF_ERROR(LoadOrCreateIndexes());
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment_.file());
  DOHLE_ASSIGN_OR_RETURN(OffsetPosition start, TrustedStart(trusted));
  // The first scanned batch determines the offsets of all later ones, so it must be intact itself.
  while (start.position > 0) {
    WholeBatchReader first(*file, start.position, segment_.size_);
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, first.Next());
    if (!batch.empty() && BatchCrcMatches(batch)) break;
    DOHLE_ASSIGN_OR_RETURN(start, TrustedStart(start.offset));
  }
  Result result;
  result.next_offset = segment_.place_.base_offset;
  uint64_t valid = start.position;
  std::optional<WholeBatchReader> reader(std::in_place, *file, valid, segment_.size_);
  while (valid < segment_.size_) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader->Next());
    const bool whole = !batch.empty() && BatchCrcMatches(batch);
    BatchHeader header = whole ? DecodeBatchHeader(batch.data()) : BatchHeader();
    const bool offset_is_known = valid == 0 || valid > start.position;
    if (whole && offset_is_known && header.base_offset != result.next_offset)
      DOHLE_RETURN_IF_ERROR(RestoreBaseOffset(*file, valid, result.next_offset, synced, header));
    if (!whole || header.base_offset < result.next_offset || !segment_.CanHold(header.last_offset())) {
      const Offset damaged = result.next_offset;
      DOHLE_ASSIGN_OR_RETURN(const bool skipped, SkipDamage(*file, synced, valid, result.next_offset));
      if (!skipped) break;
      result.damaged_offset = result.damaged_offset.value_or(damaged);
      reader.emplace(*file, valid, segment_.size_);
      // Readers can reach the next batch only through an index entry.
      segment_.bytes_since_index_entry_ = static_cast<uint64_t>(index_interval_bytes) + 1;
      continue;
    }
    DOHLE_RETURN_IF_ERROR(segment_.IndexBatches({&header, 1}, valid, index_interval_bytes));
    if (on_batch) on_batch(header);
    valid = reader->position();
    result.next_offset = header.next_offset();
  }
  result.scanned_bytes = valid - start.position;
  result.truncated_bytes = segment_.size_ - valid;
  if (result.truncated_bytes > 0) DOHLE_RETURN_IF_ERROR(CutTail(valid));
  DOHLE_RETURN_IF_ERROR(segment_.Seal());
  if (result.truncated_bytes > 0) DOHLE_RETURN_IF_ERROR(segment_.SyncIndexes());
  return result;
}

Status SegmentRecovery::RebuildIndexes() {
  const SegmentPlace& place = segment_.place_;
  DOHLE_RETURN_IF_ERROR(segment_.offset_index_.file().Create(place));
  DOHLE_RETURN_IF_ERROR(segment_.time_index_.file().Create(place));
  segment_.max_timestamp_ = TimestampOffset{-1, place.base_offset};
  segment_.bytes_since_index_entry_ = 0;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment_.file());
  std::optional<BatchScanner> scanner(std::in_place, *file, 0, segment_.size_);
  uint64_t previous = 0;
  Offset next_offset = place.base_offset;
  while (true) {
    const StatusOr<bool> more = scanner->Next();
    if (IndicatesDamage(more.status())) {
      // The batches behind the damage must stay readable, and retention must see their timestamps.
      DOHLE_ASSIGN_OR_RETURN(const std::optional<uint64_t> intact,
                             FindBatchAfter(*file, segment_, previous, scanner->position(), next_offset));
      if (!intact) break;
      previous = *intact;
      scanner.emplace(*file, *intact, segment_.size_);
      segment_.bytes_since_index_entry_ = kDefaultIndexIntervalBytes + 1;
      continue;
    }
    if (!more.ok()) return more.status();
    if (!*more) break;
    const BatchHeader& header = scanner->header();
    previous = scanner->position();
    if (segment_.CanHold(header.base_offset)) next_offset = header.next_offset();
    DOHLE_RETURN_IF_ERROR(segment_.IndexBatches({&header, 1}, previous, kDefaultIndexIntervalBytes));
  }
  DOHLE_RETURN_IF_ERROR(segment_.Seal());
  // A flush covers only the newest segments, so it would never sync these files.
  return segment_.SyncIndexes();
}

Status SegmentRecovery::ReadTailState() {
  const SegmentPlace& place = segment_.place_;
  segment_.first_timestamp_ms_.reset();
  DOHLE_ASSIGN_OR_RETURN(segment_.max_timestamp_, segment_.time_index_.Last(place));
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition timed,
                         segment_.offset_index_.Lookup(place, segment_.max_timestamp_->offset));
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition last, segment_.offset_index_.Last(place));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment_.file());
  BatchScanner scanner(*file, std::min<uint64_t>(timed.position, segment_.size_), segment_.size_);
  while (true) {
    auto more = scanner.Next();
    // The index entry does not point to a batch, probably because a power failure tore it.
    if (more.status().code() == StatusCode::kDataLoss && scanner.position() == timed.position)
      return RebuildIndexes();
    if (!more.ok()) return more.status();
    if (!*more) break;
    const BatchHeader& header = scanner.header();
    if (header.max_timestamp > segment_.max_timestamp_->timestamp_ms)
      segment_.max_timestamp_ = TimestampOffset{header.max_timestamp, header.last_offset()};
  }
  segment_.bytes_since_index_entry_ = segment_.size_ - std::min<uint64_t>(last.position, segment_.size_);
  return OkStatus();
}

}  // namespace dohle::storage
