#include "broker/storage/deferred_record_search.h"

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
  return MakeStatus(StatusCode::kDataLoss, "the batch at offset {} cannot be decoded: {}",
                    view.base_offset().value(), Message(reader.status()));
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
  return MakeStatus(StatusCode::kUnavailable, "The batch at offset {} must be searched outside the lane",
                    view.base_offset().value());
}

void DeferredRecordSearch::RunPending(size_t max_decompressed_bytes) {
  DOHLE_CHECK(pending());
  std::string batch(static_cast<size_t>(pending_location_.length), '\0');
  const StatusOr<size_t> read =
      pending_location_.file->ReadAt(pending_location_.position, batch.data(), batch.size());
  const auto view = kafka::RecordBatchView::Parse(batch);
  const bool unchanged = read.ok() && *read == batch.size() && view.ok() &&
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

}  // namespace dohle::storage
