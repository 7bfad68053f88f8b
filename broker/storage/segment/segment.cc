#include "broker/storage/segment/segment.h"

#include <algorithm>
#include <numeric>

#include "broker/storage/files/damage.h"
#include "broker/storage/segment/batch_scanner.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {

StatusOr<std::unique_ptr<Segment>> Segment::Open(const SegmentPlace& place, int64_t created_ms) {
  auto segment = std::unique_ptr<Segment>(new Segment(place, created_ms));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment->file());
  DOHLE_ASSIGN_OR_RETURN(segment->size_, file->Size());
  segment->opened_size_ = segment->size_;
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
  segment->index_.Begin();
  segment->maybe_transaction_index_ = false;
  segment->transaction_index_digest_ = FileDigest();
  segment->max_timestamp_verified_ = true;
  return segment;
}

SegmentInventory Segment::Inventory() const {
  return {base_offset(), lost_from_ ? SegmentInventory::kIncomplete : size_, size_ > 0 ? first_batch_crc_ : 0,
          transaction_index_digest_};
}

Status Segment::CreateFiles() {
  DOHLE_CHECK(!has_files_ && size_ == 0);  // Existing files would be emptied.
  // The log file is created first, because the next start can rebuild a missing index but not a missing log
  // file. If any file cannot be created, all of them are removed. A leftover empty segment would otherwise
  // hide the records that are later appended to the previous segment.
  Status created = place_.CreateEmptyFile(kLogSuffix);
  if (created.ok()) created = index_.Create();
  has_files_ = created.ok();
  if (created.ok()) return created;
  for (const std::string_view suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
    (void)place_.file_system->Remove(place_.Path(suffix));
  index_.Begin();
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
  index_.CloseFiles();
}

Status Segment::EnsureIndexesLoaded() {
  if (index_.loaded()) return OkStatus();
  Status loaded = index_.Load();
  if (loaded.code() != StatusCode::kNotFound) return loaded;
  log::Warning("storage", "The segment {} has no index. Rebuilding it.", place_.Path(kLogSuffix));
  return RebuildIndexes();
}

Status Segment::RebuildIndexes() {
  DOHLE_RETURN_IF_ERROR(index_.Create());
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, this->file());
  DOHLE_RETURN_IF_ERROR(index_.AddAll(*file, size_));
  DOHLE_RETURN_IF_ERROR(Seal());
  // A flush covers only the newest segments, so it would never sync these files.
  return index_.Sync();
}

Status Segment::Append(const ParsedBatches& batches, int32_t index_interval_bytes) {
  DOHLE_CHECK(has_files_ && !batches.headers.empty());
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_RETURN_IF_ERROR(MaxTimestamp().status());
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
  // The remains of a failed append are removed first. Otherwise, a recovery could find its batches behind a
  // shorter append that succeeded.
  if (has_partial_write_) DOHLE_RETURN_IF_ERROR(RemovePartialWrite());
  file_.MarkWritten();
  Status done = file->WriteAt(size_, batches.bytes);
  if (done.ok()) done = index_.Add(batches.headers, size_, index_interval_bytes);
  if (done.ok()) {
    // The records are already written, so a failure is ignored. If the disk is full, the index entries stay
    // buffered and are written later.
    if (index_.write_due()) (void)index_.Write();
    if (size_ == 0) first_batch_crc_ = kafka::RecordBatchView(batches.bytes).crc();
    size_ += batches.bytes.size();
    appended_bytes_ += batches.bytes.size();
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

Status Segment::Sync() {
  DOHLE_CHECK(!has_partial_write_);  // Seal() removes those bytes, which must not become durable.
  DOHLE_RETURN_IF_ERROR(file().status());
  file_.MarkWritten();
  DOHLE_RETURN_IF_ERROR(index_.Sync());
  return SyncWrittenFiles();
}

Status Segment::SyncWrittenFiles() {
  std::vector<std::shared_ptr<env::File>> files;
  TakeUnsyncedFiles(files);
  for (const std::shared_ptr<env::File>& written : files) DOHLE_RETURN_IF_ERROR(written->Sync());
  return OkStatus();
}

Status Segment::OpenFilesToSync(std::vector<std::shared_ptr<env::File>>& files) {
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
  files.push_back(std::move(file));
  if (!maybe_transaction_index_) return OkStatus();
  auto aborted = place_.file_system->Open(place_.Path(kTransactionIndexSuffix), env::OpenMode::kReadWrite);
  if (aborted.ok()) files.push_back(*std::move(aborted));
  return absl::IsNotFound(aborted.status()) ? OkStatus() : aborted.status();
}

void Segment::TakeUnsyncedFiles(std::vector<std::shared_ptr<env::File>>& files) {
  const auto [offsets, times] = index_.TakeUnsynced();
  for (const auto& written :
       {file_.TakeUnsynced(), offsets, times, std::exchange(transaction_index_, nullptr)}) {
    if (written != nullptr && std::ranges::find(files, written) == files.end()) files.push_back(written);
  }
}

void Segment::Reload(uint64_t size) {
  DOHLE_CHECK(!has_unsynced_files());
  file_ = SegmentFile();
  index_.Unload();
  size_ = size;
}

// The old indexes are removed first. After a crash or failure at any point, an index therefore either belongs
// to the file next to it or is missing, and a missing index is rebuilt when it is needed.
Status Segment::ReplaceFilesWith(const Segment& copy) {
  DOHLE_CHECK(copy.base_offset() == base_offset() && !copy.has_unsynced_files());
  env::FileSystem& file_system = *place_.file_system;
  const SegmentPlace& from = copy.place_;
  DOHLE_RETURN_IF_ERROR(SyncWrittenFiles());
  Reload(size_);
  DOHLE_RETURN_IF_ERROR(file_system.Remove(place_.Path(kIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.Remove(place_.Path(kTimeIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(*place_.directory));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kLogSuffix), place_.Path(kLogSuffix)));
  Reload(copy.size_);
  first_batch_crc_ = copy.first_batch_crc_;
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(*place_.directory));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kIndexSuffix), place_.Path(kIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kTimeIndexSuffix), place_.Path(kTimeIndexSuffix)));
  return file_system.SyncDirectory(*place_.directory);
}

Status Segment::AddAbortedTransaction(const AbortedTransactionEntry& entry) {
  maybe_transaction_index_ = true;
  last_abort_offset_ = entry.last_offset;
  unwritten_aborts_.push_back(entry);
  if (transaction_index_digest_) transaction_index_digest_ = ExtendDigest(*transaction_index_digest_, entry);
  return WriteAbortedTransactions();
}

Status Segment::WriteAbortedTransactions() {
  Status written;
  auto next = unwritten_aborts_.begin();
  for (; next != unwritten_aborts_.end(); ++next) {
    written = AppendToTransactionIndex(place_, *next, transaction_index_);
    if (!written.ok()) break;
  }
  unwritten_aborts_.erase(unwritten_aborts_.begin(), next);
  return written;
}

Status Segment::VisitAbortedTransactions(Offset from, AbortedVisitor visit) {
  if (!MayHaveAbortedTransactions(from)) return OkStatus();
  bool continues = true;
  const auto forward = [&](const AbortedTransactionEntry& entry) { return continues = visit(entry); };
  DOHLE_ASSIGN_OR_RETURN(const Offset last,
                         VisitTransactionIndex(place_, from, !unwritten_aborts_.empty(), forward));
  last_abort_offset_ = unwritten_aborts_.empty() ? last : unwritten_aborts_.back().last_offset;
  for (const AbortedTransactionEntry& entry : unwritten_aborts_) {
    if (continues && entry.last_offset >= from) forward(entry);
  }
  return OkStatus();
}

Status Segment::TruncateAbortedTransactions(Offset offset) {
  if (!maybe_transaction_index_) return OkStatus();
  transaction_index_digest_.reset();
  std::erase_if(unwritten_aborts_,
                [offset](const AbortedTransactionEntry& entry) { return entry.last_offset >= offset; });
  // The truncation may remove the file, so the descriptor must not be used afterwards.
  if (const auto written = std::exchange(transaction_index_, nullptr)) DOHLE_RETURN_IF_ERROR(written->Sync());
  DOHLE_RETURN_IF_ERROR(TruncateTransactionIndex(place_, offset));
  return LoadTransactionIndexDigest().status();
}

StatusOr<FileDigest> Segment::LoadTransactionIndexDigest() {
  FileDigest digest;
  if (maybe_transaction_index_) {
    DOHLE_ASSIGN_OR_RETURN(digest, ReadTransactionIndexDigest(place_));
  }
  transaction_index_digest_ =
      std::accumulate(unwritten_aborts_.begin(), unwritten_aborts_.end(), digest, ExtendDigest);
  return *transaction_index_digest_;
}

Status Segment::ReplaceAbortedTransactions(std::vector<AbortedTransactionEntry> entries) {
  const FileDigest wanted = std::accumulate(entries.begin(), entries.end(), FileDigest(), ExtendDigest);
  DOHLE_ASSIGN_OR_RETURN(const FileDigest stored, LoadTransactionIndexDigest());
  if (stored == wanted) return OkStatus();
  log::Info("storage", "Rebuilding {} from the transaction markers.", place_.Path(kTransactionIndexSuffix));
  DOHLE_RETURN_IF_ERROR(ShortenTransactionIndex(place_, 0));
  maybe_transaction_index_ = true;
  last_abort_offset_ = Offset(INT64_MAX);
  unwritten_aborts_ = std::move(entries);
  transaction_index_digest_ = wanted;
  const Status written = WriteAbortedTransactions();
  return written.ok() || absl::IsResourceExhausted(written) ? SyncWrittenFiles() : written;
}

Status Segment::LoadFirstTimestamp() {
  if (index_.first_timestamp_ms().has_value()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  BatchScanner scanner(*file, 0, size_);
  const StatusOr<bool> found = scanner.Next();
  // A damaged first batch must not stop appends. The segment is then rolled by its age.
  if (!found.ok() && !IndicatesDamage(found.status())) return found.status();
  index_.set_first_timestamp_ms(found.ok() && *found ? scanner.header().max_timestamp : -1);
  return OkStatus();
}

StatusOr<bool> Segment::ShouldRoll(const RollLimits& limits, uint64_t bytes, Offset last_offset,
                                   int64_t max_timestamp_ms, int64_t now_ms) {
  if (size_ > 0 && size_ + bytes > limits.segment_bytes) return true;
  if (!place_.CanHold(last_offset)) return true;
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  if (index_.IsFull(limits.index_bytes)) return true;
  if (size_ == 0) return false;
  DOHLE_RETURN_IF_ERROR(LoadFirstTimestamp());
  const int64_t first_ms = *index_.first_timestamp_ms();
  const int64_t waited_ms = first_ms >= 0 ? max_timestamp_ms - first_ms : now_ms - created_ms_;
  return waited_ms > limits.segment_ms;
}

StatusOr<std::optional<BatchPosition>> Segment::Find(Offset offset, bool may_block) {
  if (size_ == 0) return std::nullopt;
  if (!may_block && (!is_open() || !index_.loaded()))
    return UnavailableError("{} is not open", place_.Path(kLogSuffix));
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(OffsetPosition start, index_.LookupOffset(offset, may_block));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  for (int attempt = 0; attempt < 2; ++attempt) {
    BatchScanner scanner(*file, start.position, size_, may_block);
    Offset expected = base_offset();
    // The scan is abandoned if the index entry is wrong.
    while (start.position < size_) {
      const StatusOr<bool> next = scanner.Next();
      const bool at_entry = scanner.position() == start.position && start.position > 0;
      if (at_entry && absl::IsDataLoss(next.status())) break;
      if (absl::IsDataLoss(next.status()) && !env::IsDeviceFailure(next.status()))
        return DataLossError("{} is corrupt: {}. Restore the file, or make consumers seek past the damage",
                             place_.Path(kLogSuffix), Message(next.status()));
      if (!next.ok()) return next.status();
      if (!*next) return std::nullopt;
      const BatchHeader& header = scanner.header();
      if (start.position > 0 && (at_entry || offset == start.offset) && header.base_offset > start.offset)
        break;
      DOHLE_CHECK(scanner.position() + static_cast<uint64_t>(header.size()) <= size_);
      // A base offset that is too low would hide the batch, and a compacted log would seem to have a gap.
      const bool too_low = header.base_offset < expected;
      expected = std::max(expected, header.base_offset) + header.last_offset_delta + 1;
      if (too_low && offset < expected)
        return DataLossError("the batch at position {} of {} has a damaged base offset", scanner.position(),
                             place_.Path(kLogSuffix));
      if (header.last_offset() >= offset)
        return BatchPosition{scanner.position(),  static_cast<uint64_t>(header.size()),
                             header.base_offset,  header.last_offset(),
                             header.leader_epoch, header.max_timestamp};
    }
    if (attempt == 1) break;
    if (!may_block) return UnavailableError("the index of {} must be rebuilt", place_.Path(kLogSuffix));
    log::Warning("storage", "The index {} does not match its segment at position {}. Rebuilding it.",
                 place_.Path(kIndexSuffix), start.position);
    DOHLE_RETURN_IF_ERROR(RebuildIndexes());
    DOHLE_ASSIGN_OR_RETURN(start, index_.LookupOffset(offset));
  }
  return DataLossError("{} has no batch at the position that its index gives", place_.Path(kLogSuffix));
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
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition start, index_.LastPosition());
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, FileToRead());
  BatchScanner scanner(*file, start.position, size_);
  Offset next_offset = place_.base_offset;
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    if (!more) return next_offset;
    next_offset = scanner.header().next_offset();
  }
}

StatusOr<int64_t> Segment::ScanTimestamps(uint64_t position) {
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, FileToRead());
  BatchScanner scanner(*file, position, size_);
  for (int64_t greatest_ms = -1;; greatest_ms = std::max(greatest_ms, scanner.header().max_timestamp)) {
    const StatusOr<bool> more = scanner.Next();
    if (!more.ok() && !IndicatesDamage(more.status())) return more.status();
    if (!more.ok() || !*more) return greatest_ms;
  }
}

// An entry that is too high is left to the scrubber, because the header may be the damaged one of the two.
StatusOr<bool> Segment::LastTimestampIsPlausible() {
  DOHLE_ASSIGN_OR_RETURN(const bool ascending, index_.LastTimestampIsPlausible(size_ > 0));
  if (!ascending || size_ == 0) return ascending;
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset last, index_.LookupTimestamp(INT64_MAX));
  DOHLE_ASSIGN_OR_RETURN(const OffsetPosition tail, index_.LastPosition());
  // The indexes of a shortened segment are the evidence of the loss, so they must not be rebuilt.
  if (tail.position >= size_) return true;
  const StatusOr<std::optional<BatchPosition>> batch = Find(last.offset);
  if (!batch.ok() && !IndicatesDamage(batch.status())) return batch.status();
  if (batch.ok() && batch->has_value() && (*batch)->max_timestamp_ms > last.timestamp_ms) return false;
  DOHLE_ASSIGN_OR_RETURN(const int64_t tail_ms, ScanTimestamps(tail.position));
  return tail_ms <= last.timestamp_ms;
}

StatusOr<TimestampOffset> Segment::MaxTimestamp() {
  if (!index_.max_timestamp().has_value()) {
    DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
    DOHLE_ASSIGN_OR_RETURN(const bool plausible, LastTimestampIsPlausible());
    if (!plausible) DOHLE_RETURN_IF_ERROR(RebuildIndexes());
    DOHLE_RETURN_IF_ERROR(index_.LoadMaxTimestamp());
    CloseFiles();  // A search or a retention check may visit thousands of segments.
  }
  return *index_.max_timestamp();
}

StatusOr<int64_t> Segment::LargestTimestampMs() {
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, MaxTimestamp());
  if (max.timestamp_ms >= 0) return max.timestamp_ms;
  return place_.file_system->ModifiedTimeMs(place_.Path(kLogSuffix));
}

StatusOr<bool> Segment::IsOlderThan(int64_t cutoff_ms) {
  DOHLE_ASSIGN_OR_RETURN(const int64_t largest_ms, LargestTimestampMs());
  if (largest_ms >= cutoff_ms || max_timestamp_verified_) return largest_ms < cutoff_ms;
  DOHLE_ASSIGN_OR_RETURN(const int64_t modified_ms,
                         place_.file_system->ModifiedTimeMs(place_.Path(kLogSuffix)));
  if (modified_ms < cutoff_ms) return true;
  DOHLE_ASSIGN_OR_RETURN(const int64_t scanned_ms, ScanTimestamps(0));
  if (scanned_ms > largest_ms) DOHLE_RETURN_IF_ERROR(RebuildIndexes());
  max_timestamp_verified_ = true;
  CloseFiles();
  return scanned_ms < cutoff_ms;
}

Status Segment::Seal() {
  DOHLE_RETURN_IF_ERROR(WriteAbortedTransactions());
  if (has_partial_write_) DOHLE_RETURN_IF_ERROR(RemovePartialWrite());
  DOHLE_RETURN_IF_ERROR(MaxTimestamp().status());
  return index_.Seal();
}

Status Segment::CutTail(uint64_t position) {
  DOHLE_CHECK(position < size_);
  log::Warning("storage",
               "The segment {} has an incomplete or corrupt batch at position {}. Truncating {} bytes.",
               place_.Path(kLogSuffix), position, size_ - position);
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, this->file());
  DOHLE_RETURN_IF_ERROR(file->Truncate(position));
  // Otherwise, a power failure could bring the tail back behind the next appends.
  DOHLE_RETURN_IF_ERROR(file->Sync());
  size_ = position;
  return OkStatus();
}

StatusOr<Offset> Segment::RemoveBatchesFrom(Offset offset) {
  StatusOr<std::optional<BatchPosition>> found = Find(offset);
  if (IndicatesDamage(found.status())) {
    // The damaged batch may be the first one that is cut off.
    DOHLE_ASSIGN_OR_RETURN(const uint64_t end, EndOfBatchesBelow(offset, /*may_block=*/true));
    found = std::optional(BatchPosition{end, 0, offset, offset, kNoLeaderEpoch});
  }
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first, std::move(found));
  if (!first.has_value()) return offset;
  DOHLE_CHECK(first->position <= size_);
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, this->file());
  DOHLE_RETURN_IF_ERROR(file->Truncate(first->position));
  size_ = first->position;
  return std::min(offset, first->base_offset);
}

Status Segment::FinishTruncation(Offset end_offset) {
  if (lost_from_ >= end_offset) lost_from_.reset();
  if (!has_files_) return OkStatus();
  DOHLE_RETURN_IF_ERROR(EnsureIndexesLoaded());
  DOHLE_RETURN_IF_ERROR(index_.TruncateTo(end_offset));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, this->file());
  DOHLE_ASSIGN_OR_RETURN(const bool index_is_valid, index_.ScanTail(*file, size_));
  if (!index_is_valid) DOHLE_RETURN_IF_ERROR(RebuildIndexes());
  DOHLE_RETURN_IF_ERROR(file->Sync());
  DOHLE_RETURN_IF_ERROR(index_.Sync());
  return TruncateAbortedTransactions(end_offset);
}

}  // namespace dohle::storage
