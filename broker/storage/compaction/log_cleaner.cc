#include "broker/storage/compaction/log_cleaner.h"

#include <algorithm>
#include <utility>

#include "broker/storage/segment/batch_checks.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

constexpr size_t kReadBytes = 256 << 10;
constexpr size_t kWriteBytes = 256 << 10;

Status Changed(std::string_view name) {
  return MakeStatus(StatusCode::kAborted, "{} changed during the compaction", name);
}

StatusOr<int64_t> FirstTimestampOf(Segment& segment) {
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.FileToRead());
  BatchScanner scanner(*file, 0, segment.size());
  DOHLE_ASSIGN_OR_RETURN(const bool found, scanner.Next());
  return found ? scanner.header().max_timestamp : int64_t{-1};
}

// Describes the inactive segments. Their timestamps are read only if `with_timestamps` is true.
StatusOr<std::vector<SegmentToClean>> InactiveSegments(const Log& log, bool with_timestamps) {
  std::vector<SegmentToClean> found;
  const SegmentList& segments = log.segments();
  for (size_t i = 0; !segments.is_active(i); ++i) {
    Segment& segment = segments.at(i);
    found.push_back({segment.base_offset(), segments.at(i + 1).base_offset(), segment.size()});
    if (!with_timestamps || segment.size() == 0) continue;
    if (log.config().min_compaction_lag_ms > 0) {
      DOHLE_ASSIGN_OR_RETURN(found.back().largest_timestamp_ms, segment.LargestTimestampMs());
    }
    if (log.config().max_compaction_lag_ms != INT64_MAX) {
      DOHLE_ASSIGN_OR_RETURN(found.back().earliest_timestamp_ms, FirstTimestampOf(segment));
    }
  }
  return found;
}

}  // namespace

LogCleaner::LogCleaner(Log& log, const Cleanliness& cleanliness, const CleaningLimits& limits,
                       const HashKey& hash_key, int64_t now_ms)
    : file_system_(log.file_system()),
      directory_(log.directory()),
      name_(ToString(log.partition())),
      config_(log.shared_config()),
      cleanliness_(cleanliness),
      now_ms_(now_ms),
      expired_ms_(now_ms - limits.extra_retention_ms),
      log_generation_(log.segments().generation()),
      map_(limits.offset_map_bytes, hash_key),
      latest_offset_(cleanliness.first_dirty - 1) {}

LogCleaner::~LogCleaner() {
  if (cleaned_) PlaceOf(cleaned_->base_offset, kCleanedSuffix).RemoveFiles();
}

StatusOr<Cleanliness> LogCleaner::MeasureCleanliness(Log& log, std::optional<Offset> cleaned_to,
                                                     Offset high_watermark, int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<SegmentToClean> segments, InactiveSegments(log, true));
  const Offset last_stable = std::min(log.first_unstable_offset().value_or(high_watermark), high_watermark);
  return ComputeCleanliness(segments, log.config(), cleaned_to, log.local_start_offset(), last_stable,
                            now_ms);
}

StatusOr<std::unique_ptr<LogCleaner>> LogCleaner::Plan(Log& log, const Cleanliness& cleanliness,
                                                       const CleaningLimits& limits, const HashKey& hash_key,
                                                       int64_t now_ms) {
  if (!log.segments().undecided().empty())
    return DataLossError("damage hides the outcome of a transaction in {}", ToString(log.partition()));
  auto round = std::unique_ptr<LogCleaner>(new LogCleaner(log, cleanliness, limits, hash_key, now_ms));
  DOHLE_ASSIGN_OR_RETURN(round->segments_, InactiveSegments(log, false));
  std::erase_if(round->segments_, [&](const SegmentToClean& segment) {
    return segment.base_offset >= cleanliness.first_uncleanable;
  });
  for (SegmentToClean& segment : round->segments_) {
    Segment& stored = log.segments().at(log.segments().IndexOf(segment.base_offset));
    DOHLE_RETURN_IF_ERROR(stored.EnsureIndexesLoaded());
    segment.offset_index_bytes = stored.index().offset_index_bytes();
    segment.time_index_bytes = stored.index().time_index_bytes();
  }
  for (const auto& [id, entry] : log.producers().producers()) {
    const ProducerBatch* last = entry.last_batch();
    round->last_records_[id] = {last == nullptr ? kNoOffset : last->last_offset, entry.epoch};
  }
  // All segments are searched, because the marker of a transaction may be beyond the range that is compacted.
  const auto collect = [&](const AbortedTransactionEntry& entry) {
    if (entry.first_offset < cleanliness.first_uncleanable) round->aborted_.push_back(entry);
    return true;
  };
  for (size_t i = 0; i < log.segments().size(); ++i)
    DOHLE_RETURN_IF_ERROR(log.segments().at(i).VisitAbortedTransactions(Offset(0), collect));
  return round;
}

StatusOr<std::unique_ptr<env::File>> LogCleaner::OpenSegment(const SegmentToClean& segment) const {
  auto file = file_system_.Open(PlaceOf(segment.base_offset, "").Path(kLogSuffix), env::OpenMode::kReadOnly);
  if (file.status().code() == StatusCode::kNotFound) return Changed(name_);
  return file;
}

// Adds the keys of `batch` to the offset map. Returns false if the map is full.
StatusOr<bool> LogCleaner::MapBatch(std::string_view batch) {
  const BatchHeader header = DecodeBatchHeader(batch.data());
  if (header.last_offset() < cleanliness_.first_dirty) return true;
  bool ignored = true;
  if (header.control()) {
    transactions_->OnControlBatch(header, ParseEndTransactionMarker(batch));
  } else {
    ignored = transactions_->OnBatch(header);
  }
  if (!ignored) {
    auto reader = kafka::RecordReader::Open(kafka::RecordBatchView(batch), kMaxDecompressedBytes);
    Status status = reader.status();
    kafka::Record record;
    while (status.ok() && reader->Next(&record)) {
      if (!record.key || record.offset < cleanliness_.first_dirty) continue;
      if (!map_.Put(*record.key, record.offset)) return false;
    }
    if (status.ok()) status = reader->status();
    if (!status.ok())
      return DataLossError("{}: the batch at offset {} cannot be read: {}", name_, header.base_offset.value(),
                           Message(status));
  }
  latest_offset_ = std::max(latest_offset_, header.last_offset());
  return true;
}

StatusOr<bool> LogCleaner::VisitBatches(size_t end_segment, uint64_t max_bytes, const std::atomic<bool>& stop,
                                        absl::FunctionRef<StatusOr<bool>(std::string_view batch)> visit) {
  DOHLE_CHECK(cursor_->segment <= end_segment && end_segment <= segments_.size());
  step_bytes_ = 0;
  for (; cursor_->segment < end_segment; cursor_ = Cursor{cursor_->segment + 1}) {
    const SegmentToClean& segment = segments_[cursor_->segment];
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file, OpenSegment(segment));
    // A damaged base offset could make an old record replace a newer one, so offsets are checked as well.
    const BatchRules rules{.end_offset = segment.end_offset, .gaps_allowed = true};
    CheckedBatchReader reader(*file, cursor_->position, segment.bytes,
                              std::max(cursor_->next_offset, segment.base_offset), rules,
                              static_cast<size_t>(std::min<uint64_t>(kReadBytes, max_bytes)));
    while (reader.position() < segment.bytes) {
      if (stop.load(std::memory_order_relaxed))
        return MakeStatus(StatusCode::kCancelled, "the compaction was stopped");
      if (step_bytes_ >= max_bytes) return false;
      DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
      if (batch.empty()) {
        DOHLE_CHECK(reader.damage().has_value());
        return DataLossError("in {}, {}", PlaceOf(segment.base_offset, "").Path(kLogSuffix),
                             Describe(*reader.damage()));
      }
      step_bytes_ += batch.size();
      cursor_->position = reader.position();
      cursor_->next_offset = reader.next_offset();
      DOHLE_ASSIGN_OR_RETURN(const bool continues, visit(batch));
      if (!continues) return true;
    }
  }
  return true;
}

Status LogCleaner::BuildOffsetMap(const std::atomic<bool>& stop, uint64_t max_bytes) {
  DOHLE_CHECK(groups_.empty());  // The groups are planned when the map is complete.
  if (!cursor_) {
    std::vector<AbortedTransactionEntry> aborted;
    for (const AbortedTransactionEntry& entry : aborted_) {
      if (entry.last_offset >= cleanliness_.first_dirty) aborted.push_back(entry);
    }
    transactions_.emplace(std::move(aborted));
    cursor_ = Cursor{static_cast<size_t>(std::ranges::count_if(segments_, [&](const SegmentToClean& segment) {
      return segment.end_offset <= cleanliness_.first_dirty;
    }))};
  }
  const auto map = [this](std::string_view batch) { return MapBatch(batch); };
  DOHLE_ASSIGN_OR_RETURN(const bool complete, VisitBatches(segments_.size(), max_bytes, stop, map));
  if (!complete) return OkStatus();
  // The last segment that was mapped completely may lack offsets at its end.
  if (cursor_->segment > 0)
    latest_offset_ = std::max(latest_offset_, segments_[cursor_->segment - 1].end_offset - 1);
  cursor_.reset();
  std::erase_if(segments_,
                [&](const SegmentToClean& segment) { return segment.base_offset > latest_offset_; });
  groups_ = GroupSegments(segments_, *config_);
  transactions_.emplace(std::move(aborted_));
  return OkStatus();
}

Status LogCleaner::StartGroup() {
  const size_t first = groups_[next_group_].first;
  DOHLE_CHECK(segments_[first + groups_[next_group_].count - 1].base_offset < cleanliness_.first_uncleanable);
  const SegmentPlace place = PlaceOf(segments_[first].base_offset, kCleanedSuffix);
  cleaned_ = {place.base_offset, groups_[next_group_].count};
  DOHLE_RETURN_IF_ERROR(file_system_.Remove(place.Path(kTransactionIndexSuffix)));
  auto created = Segment::Create(place, now_ms_);
  if (created.status().code() == StatusCode::kNotFound) return Changed(name_);
  if (!created.ok()) return created.status();
  output_ = *std::move(created);
  expired_ = {};
  cursor_ = Cursor{first};
  return OkStatus();
}

Status LogCleaner::CleanGroup(const std::atomic<bool>& stop, uint64_t max_bytes) {
  DOHLE_CHECK(!done());
  if (!cursor_) DOHLE_RETURN_IF_ERROR(StartGroup());
  DOHLE_CHECK(output_ != nullptr && next_group_ < groups_.size());
  const SegmentGroup group = groups_[next_group_];
  BatchCleaner cleaner(
      {map_, latest_offset_, last_records_, *config_, cleanliness_.first_uncleanable, now_ms_, expired_ms_},
      *transactions_, expired_);
  std::string buffer;
  const auto copy = [&](std::string_view batch) -> StatusOr<bool> {
    const size_t buffered = buffer.size();
    DOHLE_RETURN_IF_ERROR(cleaner.Clean(batch, buffer));
    step_bytes_ += buffer.size() - buffered;
    if (buffer.size() >= kWriteBytes) DOHLE_RETURN_IF_ERROR(WriteOutput(buffer));
    return true;
  };
  DOHLE_ASSIGN_OR_RETURN(const bool complete, VisitBatches(group.first + group.count, max_bytes, stop, copy));
  DOHLE_RETURN_IF_ERROR(WriteOutput(buffer));
  return complete ? FinishGroup() : OkStatus();
}

Status LogCleaner::WriteOutput(std::string& buffer) {
  if (buffer.empty()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const ParsedBatches batches, ParsedBatches::Parse(buffer));
  DOHLE_CHECK(batches.bytes.size() == buffer.size());  // Otherwise, records would be dropped.
  DOHLE_RETURN_IF_ERROR(output_->Append(batches, config_->index_interval_bytes));
  buffer.clear();
  return OkStatus();
}

Status LogCleaner::FinishGroup() {
  for (const AbortedTransactionEntry& entry : transactions_->TakeRetained())
    DOHLE_RETURN_IF_ERROR(output_->AddAbortedTransaction(entry));
  cleaned_->has_transaction_index = output_->maybe_has_transaction_index();
  DOHLE_RETURN_IF_ERROR(output_->Seal());
  DOHLE_RETURN_IF_ERROR(output_->Sync());
  DOHLE_CHECK(!output_->has_unsynced_files());  // The old segments are deleted next.
  result_.bytes_after += output_->size();
  output_.reset();
  cursor_.reset();
  return OkStatus();
}

Status LogCleaner::RecordRemovals(Log& log) const {
  CompactionState state = log.compaction();
  state.compacted = true;
  if (removes_expired()) {
    DOHLE_CHECK(expired_.end <= cleanliness_.first_uncleanable);
    state.removed_end = std::max(state.removed_end, expired_.end);
    ++state.generation;
  }
  if (expired_.has_markers) DOHLE_RETURN_IF_ERROR(log.RemoveSnapshotsBelow(expired_.end));
  return state == log.compaction() ? OkStatus() : log.StoreCompaction(state);
}

Status LogCleaner::Install(Log& log) {
  // CleanGroup() has completed and synced the files.
  DOHLE_CHECK(cleaned_.has_value() && output_ == nullptr);
  const SegmentGroup group = groups_[next_group_];
  const SegmentList& list = log.segments();
  const size_t at = list.IndexOf(cleaned_->base_offset);
  bool same =
      list.generation() == log_generation_ && log.directory() == directory_ && at + group.count < list.size();
  uint64_t replaced_bytes = 0;
  for (size_t i = 0; same && i < group.count; ++i) {
    const SegmentToClean& planned = segments_[group.first + i];
    same = list.at(at + i).base_offset() == planned.base_offset && list.at(at + i).size() == planned.bytes;
    replaced_bytes += planned.bytes;
  }
  if (!same) return Changed(name_);
  DOHLE_RETURN_IF_ERROR(RecordRemovals(log));

  Status swapped = PlaceOf(cleaned_->base_offset, kCleanedSuffix).RenameFiles(kSwapSuffix);
  if (swapped.ok()) swapped = file_system_.SyncDirectory(directory_);
  if (!swapped.ok()) {
    // No old segment has been removed yet. The *.swap files must not remain, because the next start would
    // install them over the log.
    PlaceOf(cleaned_->base_offset, kSwapSuffix).RemoveFiles();
    return swapped;
  }
  // This is the commit point. After a crash, the next start completes the replacement. After a failure, the
  // log may lack segments until the broker restarts. Every error therefore counts as a device failure, which
  // takes the log offline.
  const CleanedSegment cleaned = *std::exchange(cleaned_, std::nullopt);
  if (const Status replaced = log.InstallCleaned(cleaned, now_ms_); !replaced.ok()) {
    return env::MarkDeviceFailure(DataLossError(
        "{}: cannot replace the old segments with the compacted ones: {}", name_, Message(replaced)));
  }
  result_.bytes_before += replaced_bytes;
  result_.segments_before += group.count;
  ++result_.segments_after;
  ++next_group_;
  return OkStatus();
}

}  // namespace dohle::storage
