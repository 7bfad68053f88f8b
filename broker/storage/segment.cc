#include "broker/storage/segment.h"

#include <algorithm>

#include "broker/storage/batch_scanner.h"
#include "broker/storage/damage.h"
#include "broker/storage/segment_recovery.h"
#include "lib/base/log.h"

namespace dohle::storage {

StatusOr<std::unique_ptr<Segment>> Segment::Open(const SegmentPlace& place, int64_t created_ms) {
  auto segment = std::unique_ptr<Segment>(new Segment(place, created_ms));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment->file());
  DOHLE_ASSIGN_OR_RETURN(segment->size_, file->Size());
  segment->file_.Close();
  return segment;
}

StatusOr<std::unique_ptr<Segment>> Segment::Create(const SegmentPlace& place, int64_t created_ms) {
  std::unique_ptr<Segment> segment = Begin(place, created_ms);
  DOHLE_RETURN_IF_ERROR(segment->CreateFiles());
  return segment;
}

std::unique_ptr<Segment> Segment::Begin(const SegmentPlace& place, int64_t created_ms) {
  auto segment = std::unique_ptr<Segment>(new Segment(place, created_ms));
  segment->has_files_ = false;
  segment->offset_index_.file().Begin();
  segment->time_index_.file().Begin();
  segment->max_timestamp_ = TimestampOffset{-1, place.base_offset};
  segment->maybe_transaction_index_ = false;
  return segment;
}

Status Segment::CreateFiles() {
  // The log file is created first, because the next start can rebuild a missing index but not a missing log
  // file. If any file cannot be created, all of them are removed. A leftover empty segment would otherwise
  // hide the records that are later appended to the previous segment.
  Status created = place_.CreateEmptyFile(kLogSuffix);
  if (created.ok()) created = offset_index_.file().Create(place_);
  if (created.ok()) created = time_index_.file().Create(place_);
  has_files_ = created.ok();
  if (created.ok()) return created;
  for (const std::string_view suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
    (void)place_.file_system->Remove(place_.Path(suffix));
  offset_index_.file().Begin();
  time_index_.file().Begin();
  return created;
}

StatusOr<std::shared_ptr<env::File>> Segment::file() {
  used_ = true;
  return file_.OpenForWriting(place_, kLogSuffix);
}

StatusOr<std::shared_ptr<env::File>> Segment::FileToRead() {
  used_ = true;
  return file_.OpenForReading(place_, kLogSuffix);
}

void Segment::CloseFiles() {
  file_.Close();
  offset_index_.file().CloseFile();
  time_index_.file().CloseFile();
}

Status Segment::EnsureIndexesLoaded() {
  if (offset_index_.file().loaded() && time_index_.file().loaded()) return OkStatus();
  Status loaded = offset_index_.file().Load(place_);
  if (loaded.ok()) loaded = time_index_.file().Load(place_);
  if (loaded.code() != StatusCode::kNotFound) return loaded;
  log::Warning("storage", "The segment {} has no index. Rebuilding it.", place_.Path(kLogSuffix));
  return RebuildIndexes();
}

Status Segment::RebuildIndexes() {
  SegmentRecovery recovery(*this);
  return recovery.RebuildIndexes();
}

Status Segment::Append(std::string_view bytes, std::span<const BatchHeader> headers,
                       int32_t index_interval_bytes) {
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_RETURN_IF_ERROR(MaxTimestamp().status());
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
  // The remains of a failed append are removed first. Otherwise, a recovery could find its batches behind a
  // shorter append that succeeded.
  if (has_partial_write_) DOHLE_RETURN_IF_ERROR(RemovePartialWrite());
  file_.MarkWritten();
  Status done = file->WriteAt(size_, bytes);
  if (done.ok()) done = IndexAppended(headers, index_interval_bytes);
  if (done.ok()) {
    size_ += bytes.size();
    return done;
  }
  // The offsets of the failed append will be assigned again, so its bytes must not stay in the file.
  has_partial_write_ = true;
  if (Status cut = RemovePartialWrite(); !cut.ok()) {
    log::Error("storage",
               "Cannot truncate {} to {} bytes after a failed append. The next append will try again: {}",
               place_.Path(kLogSuffix), size_, Message(cut));
  }
  return done;
}

Status Segment::RemovePartialWrite() {
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
  DOHLE_RETURN_IF_ERROR(file->Truncate(size_));
  has_partial_write_ = false;
  return OkStatus();
}

Status Segment::IndexAppended(std::span<const BatchHeader> headers, int32_t index_interval_bytes) {
  const uint64_t offset_entries = offset_index_.file().count();
  const uint64_t time_entries = time_index_.file().count();
  const std::optional<TimestampOffset> max_timestamp = max_timestamp_;
  const std::optional<int64_t> first_timestamp_ms = first_timestamp_ms_;
  const uint64_t bytes_since_index_entry = bytes_since_index_entry_;
  Status indexed = IndexBatches(headers, size_, index_interval_bytes);
  if (indexed.ok()) {
    // The records are already written, so a failure is ignored. If the disk is full, the index entries stay
    // buffered and are written later.
    if (offset_index_.file().write_due() || time_index_.file().write_due()) (void)WriteIndexes();
    return indexed;
  }
  offset_index_.file().DropPending(offset_entries);
  time_index_.file().DropPending(time_entries);
  max_timestamp_ = max_timestamp;
  first_timestamp_ms_ = first_timestamp_ms;
  bytes_since_index_entry_ = bytes_since_index_entry;
  return indexed;
}

Status Segment::IndexBatches(std::span<const BatchHeader> headers, uint64_t position,
                             int32_t index_interval_bytes) {
  for (const BatchHeader& header : headers) {
    if (position == 0) first_timestamp_ms_ = header.max_timestamp;
    if (header.max_timestamp > max_timestamp_->timestamp_ms)
      max_timestamp_ = TimestampOffset{header.max_timestamp, header.last_offset()};
    if (bytes_since_index_entry_ > static_cast<uint64_t>(index_interval_bytes)) {
      offset_index_.Append(place_, {header.last_offset(), static_cast<uint32_t>(position)});
      DOHLE_RETURN_IF_ERROR(time_index_.MaybeAppend(place_, *max_timestamp_));
      bytes_since_index_entry_ = 0;
    }
    position += static_cast<uint64_t>(header.size());
    bytes_since_index_entry_ += static_cast<uint64_t>(header.size());
  }
  return OkStatus();
}

Status Segment::WriteIndexes() {
  DOHLE_RETURN_IF_ERROR(offset_index_.file().Write(place_));
  return time_index_.file().Write(place_);
}

Status Segment::SyncIndexes() {
  for (IndexFile* index : {&offset_index_.file(), &time_index_.file()}) {
    DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, index->Open(place_));
    DOHLE_RETURN_IF_ERROR(file->Sync());
    index->TakeUnsynced();
    index->CloseFile();
  }
  return OkStatus();
}

Status Segment::Sync() {
  DOHLE_RETURN_IF_ERROR(file().status());
  file_.MarkWritten();
  DOHLE_RETURN_IF_ERROR(SyncIndexes());
  return SyncWrittenFiles();
}

Status Segment::SyncWrittenFiles() {
  std::vector<std::shared_ptr<env::File>> files;
  TakeUnsyncedFiles(files);
  for (const std::shared_ptr<env::File>& written : files) DOHLE_RETURN_IF_ERROR(written->Sync());
  return OkStatus();
}

bool Segment::has_unsynced_files() const {
  return file_.unsynced() || offset_index_.file().unsynced() || time_index_.file().unsynced() ||
         transaction_index_ != nullptr;
}

void Segment::TakeUnsyncedFiles(std::vector<std::shared_ptr<env::File>>& files) {
  for (const std::shared_ptr<env::File>& written :
       {file_.TakeUnsynced(), offset_index_.file().TakeUnsynced(), time_index_.file().TakeUnsynced(),
        std::exchange(transaction_index_, nullptr)}) {
    if (written != nullptr && std::ranges::find(files, written) == files.end()) files.push_back(written);
  }
  offset_index_.file().CloseFile();
  time_index_.file().CloseFile();
}

void Segment::Reload(uint64_t size) {
  file_ = SegmentFile();
  offset_index_ = OffsetIndex();
  time_index_ = TimeIndex();
  max_timestamp_.reset();
  first_timestamp_ms_.reset();
  size_ = size;
}

Status Segment::AddAbortedTransaction(const AbortedTransactionEntry& entry) {
  maybe_transaction_index_ = true;
  return AppendToTransactionIndex(place_, entry, transaction_index_);
}

Status Segment::TruncateAbortedTransactions(Offset offset) {
  if (!maybe_transaction_index_) return OkStatus();
  // The truncation may remove the file, so the descriptor must not be used afterwards.
  if (const auto written = std::exchange(transaction_index_, nullptr)) DOHLE_RETURN_IF_ERROR(written->Sync());
  return TruncateTransactionIndex(place_, offset);
}

Status Segment::LoadFirstTimestamp() {
  if (first_timestamp_ms_.has_value() || size_ == 0) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  BatchScanner scanner(*file, 0, size_);
  const StatusOr<bool> found = scanner.Next();
  // A damaged first batch must not stop appends. The segment is then rolled by its age.
  if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
  first_timestamp_ms_ = found.ok() && *found ? scanner.header().max_timestamp : -1;
  return OkStatus();
}

StatusOr<bool> Segment::ShouldRoll(const RollLimits& limits, uint64_t bytes, Offset last_offset,
                                   int64_t max_timestamp_ms, int64_t now_ms) {
  if (size_ > 0 && size_ + bytes > limits.segment_bytes) return true;
  if (!CanHold(last_offset)) return true;
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  if (offset_index_.file().count() >= limits.index_bytes / OffsetIndex::kEntryBytes) return true;
  if (time_index_.file().count() + 1 >= limits.index_bytes / TimeIndex::kEntryBytes) return true;
  if (size_ == 0) return false;
  DOHLE_RETURN_IF_ERROR(LoadFirstTimestamp());
  const bool has_time = first_timestamp_ms_.value_or(-1) >= 0;
  const int64_t waited_ms = has_time ? max_timestamp_ms - *first_timestamp_ms_ : now_ms - created_ms_;
  return waited_ms > limits.segment_ms;
}

StatusOr<uint64_t> Segment::LastIndexedPositionAtOrBefore(uint64_t position, bool may_block) {
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  SegmentPlace place = place_;
  place.may_block = may_block;
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition known, offset_index_.LookupPosition(place, position));
  return known.position;
}

StatusOr<std::optional<BatchPosition>> Segment::Find(Offset offset, bool may_block) {
  if (size_ == 0) return std::nullopt;
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  SegmentPlace place = place_;
  place.may_block = may_block;
  DOHLE_ASSIGN_OR_RETURN(OffsetPosition start, offset_index_.Lookup(place, offset));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  for (int attempt = 0; attempt < 2; ++attempt) {
    BatchScanner scanner(*file, std::min<uint64_t>(start.position, size_), size_, may_block);
    bool fits = start.position < size_;
    while (fits) {
      auto next = scanner.Next();
      if (!next.ok() && next.status().code() == StatusCode::kDataLoss &&
          scanner.position() == start.position && start.position > 0) {
        fits = false;  // The index entry may be wrong, and not the log file.
        break;
      }
      if (absl::IsDataLoss(next.status()) && !env::IsDeviceFailure(next.status()))
        return MakeStatus(StatusCode::kDataLoss,
                          "{} is corrupt: {}. Restore the file, or make consumers seek past the damage",
                          place.Path(kLogSuffix), Message(next.status()));
      if (!next.ok()) return next.status();
      if (!*next) return std::nullopt;
      const BatchHeader& header = scanner.header();
      if (scanner.position() == start.position && start.position > 0 && header.base_offset > start.offset) {
        fits = false;
        break;
      }
      if (header.last_offset() >= offset)
        return BatchPosition{scanner.position(), static_cast<uint64_t>(header.size()), header.base_offset,
                             header.last_offset(), header.leader_epoch};
    }
    if (attempt == 1) break;
    if (!may_block)
      return MakeStatus(StatusCode::kUnavailable, "the index of {} must be rebuilt", place.Path(kLogSuffix));
    log::Warning("storage", "The index {} does not match its segment at position {}. Rebuilding it.",
                 place_.Path(kIndexSuffix), start.position);
    DOHLE_RETURN_IF_ERROR(RebuildIndexes());
    DOHLE_ASSIGN_OR_RETURN(start, offset_index_.Lookup(place, offset));
  }
  return MakeStatus(StatusCode::kDataLoss, "{} has no batch at the position that its index gives",
                    place_.Path(kLogSuffix));
}

StatusOr<uint64_t> Segment::EndOfBatchesBelow(Offset offset, bool may_block) {
  if (offset <= place_.base_offset) return 0;
  const auto found = Find(offset, may_block);
  if (found.ok()) return found->has_value() ? (*found)->position : size_;
  if (!IndicatesDamage(found.status())) return found.status();
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> previous, Find(offset - 1, may_block));
  if (!previous.has_value() || previous->last_offset >= offset) return found.status();
  return previous->position + previous->size;
}

StatusOr<Offset> Segment::ReadNextOffset() {
  if (size_ == 0) return place_.base_offset;
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start, offset_index_.Last(place_));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  BatchScanner scanner(*file, start.position, size_);
  Offset next_offset = place_.base_offset;
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    if (!more) return next_offset;
    next_offset = scanner.header().next_offset();
  }
}

// Retention deletes a segment according to this entry, so a value that is too low would lose records.
StatusOr<bool> Segment::LastTimeEntryIsPlausible() {
  const uint64_t count = time_index_.file().count();
  if (count == 0) return size_ == 0;
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset last, time_index_.Last(place_));
  if (count == 1) return last.timestamp_ms >= 0;
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset previous, time_index_.Entry(place_, count - 2));
  return last.timestamp_ms > previous.timestamp_ms;
}

StatusOr<TimestampOffset> Segment::MaxTimestamp() {
  if (!max_timestamp_.has_value()) {
    DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
    DOHLE_ASSIGN_OR_RETURN(const bool plausible, LastTimeEntryIsPlausible());
    if (!plausible) DOHLE_RETURN_IF_ERROR(RebuildIndexes());
    DOHLE_ASSIGN_OR_RETURN(max_timestamp_, time_index_.Last(place_));
  }
  return *max_timestamp_;
}

StatusOr<int64_t> Segment::LargestTimestampMs() {
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, MaxTimestamp());
  if (max.timestamp_ms >= 0) return max.timestamp_ms;
  return place_.file_system->ModifiedTimeMs(place_.Path(kLogSuffix));
}

StatusOr<uint64_t> Segment::TimestampSearchStart(int64_t timestamp_ms, Offset start_offset) {
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset entry, time_index_.Lookup(place_, timestamp_ms));
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start,
                         offset_index_.Lookup(place_, std::max(entry.offset, start_offset)));
  return start.position;
}

Status Segment::Seal() {
  if (has_partial_write_) DOHLE_RETURN_IF_ERROR(RemovePartialWrite());
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, MaxTimestamp());
  if (max.timestamp_ms >= 0) DOHLE_RETURN_IF_ERROR(time_index_.MaybeAppend(place_, max));
  DOHLE_RETURN_IF_ERROR(offset_index_.file().Trim(place_));
  return time_index_.file().Trim(place_);
}

StatusOr<Offset> Segment::TruncateTo(Offset offset) {
  StatusOr<std::optional<BatchPosition>> found = Find(offset);
  if (IndicatesDamage(found.status())) {
    // The damaged batch may be the first one that is cut off.
    DOHLE_ASSIGN_OR_RETURN(const uint64_t end, EndOfBatchesBelow(offset, /*may_block=*/true));
    found = std::optional(BatchPosition{end, 0, offset, offset, kNoLeaderEpoch});
  }
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first, std::move(found));
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  if (first.has_value()) {
    DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
    DOHLE_RETURN_IF_ERROR(file->Truncate(first->position));
    size_ = first->position;
  }
  DOHLE_RETURN_IF_ERROR(offset_index_.Truncate(place_, offset));
  DOHLE_RETURN_IF_ERROR(time_index_.Truncate(place_, offset));
  SegmentRecovery recovery(*this);
  DOHLE_RETURN_IF_ERROR(recovery.ReadTailState());
  return first.has_value() ? std::min(offset, first->base_offset) : offset;
}

}  // namespace dohle::storage
