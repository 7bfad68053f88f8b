#include "broker/storage/segment/segment_index.h"

#include <algorithm>

#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/segment/batch_scanner.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

constexpr int32_t kDefaultIndexIntervalBytes = 4096;

// Returns the position of the first intact batch behind the invalid header at `position`, if there is one.
// `previous` is the position of the last plausible header, and `next_offset` is the offset after its batch.
StatusOr<std::optional<uint64_t>> FindBatchAfter(const env::File& file, uint64_t size, uint64_t previous,
                                                 uint64_t position, Offset next_offset, Offset max_offset) {
  DOHLE_CHECK(previous <= position && position < size);
  // If the previous batch is damaged, its length may have led past intact batches.
  WholeBatchReader reader(file, previous, position);
  reader.ConfirmLargeLengths();
  DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
  const uint64_t damaged = !batch.empty() && BatchCrcMatches(batch) ? position : previous;
  return FindIntactBatch(file, damaged + 1, size, next_offset, max_offset);
}

StatusOr<bool> PointsToItsBatch(const OffsetPosition& entry, const env::File& file, uint64_t size) {
  BatchScanner scanner(file, entry.position, size);
  const StatusOr<bool> found = scanner.Next();
  if (absl::IsDataLoss(found.status())) return false;
  if (!found.ok()) return found.status();
  return *found && scanner.header().last_offset() == entry.offset;
}

}  // namespace

void SegmentIndex::Begin() {
  for (IndexFile* index : both()) index->Begin();
  progress_.max_timestamp = TimestampOffset::SegmentStart(place_.base_offset);
  progress_.indexed_timestamp_ms.reset();
  progress_.bytes_since_entry = 0;
}

Status SegmentIndex::Create() {
  progress_.indexed_timestamp_ms.reset();  // Even a failed call discards the buffered entries.
  for (IndexFile* index : both()) DOHLE_RETURN_IF_ERROR(index->Create(place_));
  Begin();
  return OkStatus();
}

Status SegmentIndex::Load() {
  DOHLE_RETURN_IF_ERROR(offsets_.Load(place_));
  return times_.Load(place_);
}

void SegmentIndex::Unload() {
  offsets_ = {};
  times_ = {};
  progress_ = {};
}

StatusOr<OffsetPosition> SegmentIndex::LookupOffset(Offset offset, bool may_block) {
  return offsets_.LastWhere(place_.WithBlocking(may_block),
                            [offset](const OffsetPosition& entry) { return entry.offset <= offset; });
}

StatusOr<OffsetPosition> SegmentIndex::LookupPosition(uint64_t position, bool may_block) {
  return offsets_.LastWhere(place_.WithBlocking(may_block),
                            [position](const OffsetPosition& entry) { return entry.position <= position; });
}

StatusOr<TimestampOffset> SegmentIndex::LookupTimestamp(int64_t timestamp_ms) {
  return times_.LastWhere(place_,
                          [=](const TimestampOffset& entry) { return entry.timestamp_ms <= timestamp_ms; });
}

StatusOr<TimestampOffset> SegmentIndex::LastTimestampBelow(Offset offset) {
  return times_.LastWhere(place_, [offset](const TimestampOffset& entry) { return entry.offset < offset; });
}

Status SegmentIndex::LoadMaxTimestamp() {
  DOHLE_ASSIGN_OR_RETURN(progress_.max_timestamp, times_.Last(place_));
  return OkStatus();
}

// Retention deletes a segment according to this entry, so a value that is too low would lose records.
StatusOr<bool> SegmentIndex::LastTimestampIsPlausible(bool has_batches) {
  DOHLE_CHECK(loaded());  // An index that is not loaded appears to be empty.
  const uint64_t count = times_.count();
  if (count == 0) return !has_batches;
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset last, times_.Last(place_));
  if (count == 1) return last.timestamp_ms >= 0;
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset previous, times_.At(place_, count - 2));
  return last.timestamp_ms > previous.timestamp_ms;
}

Status SegmentIndex::IndexMaxTimestamp() {
  if (!progress_.indexed_timestamp_ms.has_value()) {
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset last, times_.Last(place_));
    progress_.indexed_timestamp_ms = last.timestamp_ms;
  }
  if (progress_.max_timestamp->timestamp_ms <= *progress_.indexed_timestamp_ms) return OkStatus();
  times_.Add(place_, *progress_.max_timestamp);
  progress_.indexed_timestamp_ms = progress_.max_timestamp->timestamp_ms;
  return OkStatus();
}

Status SegmentIndex::Add(std::span<const BatchHeader> headers, uint64_t position, int32_t interval_bytes) {
  DOHLE_CHECK(loaded() && progress_.max_timestamp.has_value());
  const uint64_t offset_entries = offsets_.count();
  const uint64_t time_entries = times_.count();
  const Progress before = progress_;
  for (const BatchHeader& header : headers) {
    if (position == 0) progress_.first_timestamp_ms = header.max_timestamp;
    progress_.ObserveTimestamp(header);
    if (progress_.bytes_since_entry > static_cast<uint64_t>(interval_bytes)) {
      offsets_.Add(place_, {header.last_offset(), static_cast<uint32_t>(position)});
      if (Status indexed = IndexMaxTimestamp(); !indexed.ok()) {
        offsets_.DropPending(offset_entries);
        times_.DropPending(time_entries);
        progress_ = before;
        return indexed;
      }
      progress_.bytes_since_entry = 0;
    }
    position += static_cast<uint64_t>(header.size());
    progress_.bytes_since_entry += static_cast<uint64_t>(header.size());
  }
  return OkStatus();
}

Status SegmentIndex::AddAll(const env::File& file, uint64_t size) {
  DOHLE_CHECK(loaded() && offsets_.count() == 0 && times_.count() == 0);
  std::optional<BatchScanner> scanner(std::in_place, file, 0, size);
  uint64_t previous = 0;
  Offset next_offset = place_.base_offset;
  while (true) {
    const StatusOr<bool> more = scanner->Next();
    if (IndicatesDamage(more.status())) {
      // The batches behind the damage must stay readable, and retention must see their timestamps.
      DOHLE_ASSIGN_OR_RETURN(const std::optional<uint64_t> intact,
                             FindBatchAfter(file, size, previous, scanner->position(), next_offset,
                                            place_.base_offset + INT32_MAX));
      if (!intact) return OkStatus();
      previous = *intact;
      scanner.emplace(file, *intact, size);
      ForceNextEntry();
      continue;
    }
    if (!more.ok() || !*more) return more.status();
    const BatchHeader& header = scanner->header();
    previous = scanner->position();
    if (place_.CanHold(header.base_offset)) next_offset = header.next_offset();
    DOHLE_RETURN_IF_ERROR(Add({&header, 1}, previous, kDefaultIndexIntervalBytes));
  }
}

Status SegmentIndex::TruncateTo(Offset offset) {
  DOHLE_CHECK(loaded());  // Otherwise, the entries would stay in the files.
  progress_.indexed_timestamp_ms.reset();
  DOHLE_RETURN_IF_ERROR(offsets_.TruncateTo(place_, offset));
  DOHLE_RETURN_IF_ERROR(times_.TruncateTo(place_, offset));
  progress_.first_timestamp_ms.reset();
  return OkStatus();
}

StatusOr<bool> SegmentIndex::ScanTail(const env::File& file, uint64_t size) {
  DOHLE_RETURN_IF_ERROR(LoadMaxTimestamp());
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start, LookupOffset(progress_.max_timestamp->offset));
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition last, LastPosition());
  BatchScanner scanner(file, start.position, size);
  while (true) {
    const StatusOr<bool> more = scanner.Next();
    // A power failure has torn the index entry, or a batch is damaged. A rebuild copes with both.
    if (IndicatesDamage(more.status())) return false;
    if (!more.ok()) return more.status();
    if (!*more) break;
    progress_.ObserveTimestamp(scanner.header());
  }
  progress_.bytes_since_entry = size - std::min<uint64_t>(last.position, size);
  return true;
}

StatusOr<OffsetPosition> SegmentIndex::RewindBelow(Offset trusted, const env::File& file, uint64_t size) {
  DOHLE_CHECK(loaded());
  DOHLE_ASSIGN_OR_RETURN(uint64_t count, offsets_.CountAscending(place_, trusted));
  // The time index has lost its entries, so the timestamps of all batches must be read.
  if (times_.count() == 0) count = 0;
  OffsetPosition start = OffsetPosition::SegmentStart(place_.base_offset);
  for (; count > 0; --count) {
    DOHLE_ASSIGN_OR_RETURN(const OffsetPosition last, offsets_.At(place_, count - 1));
    DOHLE_ASSIGN_OR_RETURN(const bool valid, PointsToItsBatch(last, file, size));
    if (!valid) continue;
    start = last;
    break;
  }
  // The recovery recreates most of the dropped entries, so the files are not truncated until Seal().
  offsets_.Rewind(count);
  DOHLE_ASSIGN_OR_RETURN(const uint64_t time_count,
                         times_.CountAscending(place_, count == 0 ? place_.base_offset : start.offset + 1));
  times_.Rewind(time_count);
  progress_.indexed_timestamp_ms.reset();
  DOHLE_RETURN_IF_ERROR(LoadMaxTimestamp());
  progress_.bytes_since_entry = 0;
  return start;
}

Status SegmentIndex::Write() {
  DOHLE_RETURN_IF_ERROR(offsets_.Write(place_));
  return times_.Write(place_);
}

Status SegmentIndex::Seal() {
  DOHLE_CHECK(progress_.max_timestamp.has_value());
  if (progress_.max_timestamp->timestamp_ms >= 0) DOHLE_RETURN_IF_ERROR(IndexMaxTimestamp());
  DOHLE_RETURN_IF_ERROR(offsets_.Trim(place_));
  return times_.Trim(place_);
}

Status SegmentIndex::Sync() {
  for (IndexFile* index : both()) {
    DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, index->Open(place_));
    DOHLE_RETURN_IF_ERROR(file->Sync());
    index->TakeUnsynced();
    index->CloseFile();
  }
  return OkStatus();
}

Status SegmentIndex::OpenFiles(std::vector<std::shared_ptr<env::File>>& files) {
  for (IndexFile* index : both()) {
    DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, index->Open(place_));
    files.push_back(std::move(file));
  }
  return OkStatus();
}

std::array<std::shared_ptr<env::File>, 2> SegmentIndex::TakeUnsynced() {
  std::array<std::shared_ptr<env::File>, 2> written = {offsets_.TakeUnsynced(), times_.TakeUnsynced()};
  CloseFiles();
  return written;
}

}  // namespace dohle::storage
