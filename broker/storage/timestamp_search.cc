#include "broker/storage/timestamp_search.h"

#include <algorithm>
#include "lib/base/check.h"
#include "lib/kafka/record.h"

namespace dohle::storage {
namespace {

// Decompressing this many bytes holds the lane for about a millisecond.
constexpr size_t kMaxBytesInLane = size_t{256} << 10;

}  // namespace

StatusOr<std::optional<TimestampOffset>> SearchBatch(std::string_view batch, const RecordQuery& query,
                                                     size_t max_decompressed_bytes) {
  const kafka::RecordBatchView view(batch);
  if (view.timestamp_type() == kafka::TimestampType::kLogAppendTime)
    return TimestampOffset{view.max_timestamp(), std::max(view.base_offset(), query.start_offset)};
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(view, max_decompressed_bytes));
  std::optional<TimestampOffset> newest;
  kafka::RecordOutline record;
  while (reader.Skim(&record)) {
    if (record.offset < query.start_offset || record.offset >= query.end_offset) continue;
    const TimestampOffset found{record.timestamp_ms, record.offset};
    if (query.timestamp_ms) {
      if (found.timestamp_ms >= *query.timestamp_ms) return found;
    } else if (!newest || found.timestamp_ms > newest->timestamp_ms) {
      newest = found;
    }
  }
  if (reader.status().ok()) return newest;
  if (absl::IsResourceExhausted(reader.status())) return reader.status();
  return DataLossError("the batch at offset {} cannot be decoded: {}", view.base_offset().value(),
                       Message(reader.status()));
}

StatusOr<std::optional<TimestampOffset>> DeferredRecordSearch::Search(std::string_view batch,
                                                                      env::FileSlice location,
                                                                      const RecordQuery& query) {
  DOHLE_CHECK(location.length == batch.size());
  const kafka::RecordBatchView view(batch);
  const Key key{view.base_offset(), view.crc(), query};
  for (const Completed& completed : completed_) {
    if (completed.key == key) return completed.result;
  }
  // Compressed input can be expensive even if it produces no output.
  if (view.codec() == kafka::Codec::kNone || batch.size() <= kMaxBytesInLane) {
    auto result = SearchBatch(batch, query, kMaxBytesInLane);
    if (!absl::IsResourceExhausted(result.status())) return result;
  }
  pending_ = key;
  pending_location_ = std::move(location);
  return UnavailableError("The batch at offset {} must be searched outside the lane",
                          view.base_offset().value());
}

void DeferredRecordSearch::RunPending(size_t max_decompressed_bytes) {
  DOHLE_CHECK(pending());
  const std::string batch = ReadIntoMemory(pending_location_).value_or("");
  const auto view = kafka::RecordBatchView::Parse(batch);
  const bool unchanged = batch.size() == pending_location_.length && view.ok() &&
                         view->base_offset() == pending_->base_offset && view->crc() == pending_->crc;
  // If the log was truncated or the read failed, the repeated search will notice that.
  if (unchanged) {
    auto result = SearchBatch(batch, pending_->query, max_decompressed_bytes);
    if (absl::IsResourceExhausted(result.status())) return;
    completed_.push_back({*pending_, std::move(result)});
  }
  pending_.reset();
  pending_location_ = {};
}

StatusOr<std::optional<TimestampOffset>> TimestampSearch::SearchCurrentBatch(
    const std::shared_ptr<env::File>& file, const BatchScanner& scanner, const RecordQuery& query) const {
  std::string batch(static_cast<size_t>(scanner.header().size()), '\0');
  DOHLE_RETURN_IF_ERROR(file->ReadAt(scanner.position(), batch.data(), batch.size()).status());
  if (!BatchCrcMatches(batch))
    return DataLossError("the batch at offset {} has a wrong CRC", scanner.header().base_offset.value());
  if (deferred_ == nullptr) return SearchBatch(batch, query);
  return deferred_->Search(batch, {file, scanner.position(), batch.size()}, query);
}

TimestampSearch::Result TimestampSearch::FirstIn(Segment& segment, int64_t timestamp_ms) const {
  DOHLE_RETURN_IF_ERROR(segment.EnsureIndexesLoaded());
  DOHLE_ASSIGN_OR_RETURN(TimestampOffset older, segment.index().LookupTimestamp(timestamp_ms));
  if (older.timestamp_ms >= 0) {
    // A damaged entry would make the search skip records, so it is used only if its batch confirms it.
    DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> indexed, segment.Find(older.offset));
    if (!indexed || indexed->max_timestamp_ms != older.timestamp_ms) older.offset = segment.base_offset();
  } else {
    older.offset = segment.base_offset();
  }
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first,
                         segment.Find(std::max(older.offset, start_)));
  if (!first) return std::nullopt;
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
  BatchScanner scanner(*file, first->position, segment.size());
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    const BatchHeader& header = scanner.header();
    if (!more || header.base_offset >= upper_bound_) return std::nullopt;
    if (header.max_timestamp < timestamp_ms || header.last_offset() < start_) continue;
    DOHLE_ASSIGN_OR_RETURN(const auto found, SearchCurrentBatch(file, scanner, {timestamp_ms, start_}));
    if (!found.has_value()) continue;
    DOHLE_CHECK(found->offset >= start_);  // A deleted record must not be revealed.
    if (found->offset >= upper_bound_) return std::nullopt;
    return TimestampedOffset{found->timestamp_ms, found->offset, header.leader_epoch};
  }
}

TimestampSearch::Result TimestampSearch::FirstAtOrAfter(int64_t timestamp_ms) const {
  for (size_t i = segments_.IndexOf(start_); i < segments_.size(); ++i) {
    Segment& segment = segments_.at(i);
    if (segment.base_offset() >= upper_bound_) break;
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, segment.MaxTimestamp());
    if (max.timestamp_ms < timestamp_ms) continue;
    DOHLE_ASSIGN_OR_RETURN(const auto found, FirstIn(segment, timestamp_ms));
    if (found.has_value()) return found;
  }
  return std::nullopt;
}

// Returns the greatest timestamp of the segment's records from `from` up to the bound, or -1 if there are none.
StatusOr<int64_t> TimestampSearch::ScanMaxTimestamp(Segment& segment, Offset from) const {
  int64_t greatest_ms = -1;
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first, segment.Find(from));
  if (!first.has_value()) return greatest_ms;
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
  BatchScanner scanner(*file, first->position, segment.size());
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
    const BatchHeader& header = scanner.header();
    if (!more || header.base_offset >= upper_bound_) return greatest_ms;
    if (header.record_count == 0 || header.max_timestamp <= greatest_ms) continue;
    if (header.base_offset >= from && header.last_offset() < upper_bound_) {
      greatest_ms = header.max_timestamp;
      continue;
    }
    DOHLE_ASSIGN_OR_RETURN(const auto newest,
                           SearchCurrentBatch(file, scanner, {std::nullopt, from, upper_bound_}));
    if (newest.has_value()) greatest_ms = std::max(greatest_ms, newest->timestamp_ms);
  }
}

TimestampSearch::Result TimestampSearch::NewestIn(Segment& segment) const {
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset overall, segment.MaxTimestamp());
  DOHLE_ASSIGN_OR_RETURN(auto found, FirstIn(segment, overall.timestamp_ms));
  if (found.has_value()) return found;
  // The newest record is deleted or not yet committed. If the newest indexed record below the bound still
  // exists, only the batches after the last index entry can be newer, and the rest need not be scanned.
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset indexed, segment.index().LastTimestampBelow(upper_bound_));
  if (indexed.timestamp_ms >= 0) {
    DOHLE_ASSIGN_OR_RETURN(found, FirstIn(segment, indexed.timestamp_ms));
  }
  Offset from = start_;
  if (found.has_value()) {
    DOHLE_ASSIGN_OR_RETURN(const OffsetPosition entry, segment.index().LookupOffset(upper_bound_ - 1));
    from = std::max(from, entry.offset);
  }
  DOHLE_ASSIGN_OR_RETURN(const int64_t scanned_ms, ScanMaxTimestamp(segment, from));
  if (scanned_ms <= (found.has_value() ? found->timestamp_ms : -1)) return found;
  return FirstIn(segment, scanned_ms);
}

TimestampSearch::Result TimestampSearch::Newest() const {
  std::optional<TimestampedOffset> best;
  if (upper_bound_ <= start_) return best;
  // The greatest timestamp of a segment is only an upper limit, so the most promising segment comes first.
  std::vector<std::pair<int64_t, size_t>> candidates;
  for (size_t i = segments_.IndexOf(start_); i <= segments_.IndexOf(upper_bound_ - 1); ++i) {
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, segments_.at(i).MaxTimestamp());
    if (max.timestamp_ms >= 0) candidates.emplace_back(-max.timestamp_ms, i);
  }
  std::sort(candidates.begin(), candidates.end());
  const auto improves = [&best](int64_t timestamp_ms, Offset offset) {
    return !best || timestamp_ms > best->timestamp_ms ||
           (timestamp_ms == best->timestamp_ms && offset < best->offset);
  };
  for (const auto& [negated_ms, index] : candidates) {
    Segment& segment = segments_.at(index);
    if (!improves(-negated_ms, segment.base_offset())) break;
    DOHLE_ASSIGN_OR_RETURN(const auto found, NewestIn(segment));
    if (found.has_value() && improves(found->timestamp_ms, found->offset)) best = found;
  }
  return best;
}

}  // namespace dohle::storage
