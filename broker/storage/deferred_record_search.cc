#include "broker/storage/deferred_record_search.h"

#include <string>
#include <utility>

#include "broker/storage/record_search.h"
#include "lib/kafka/record_batch.h"

namespace dohle::storage {
namespace {

// Decompressing this many bytes holds the lane for about a millisecond.
constexpr size_t kMaxBytesInLane = size_t{256} << 10;

}  // namespace

StatusOr<std::optional<TimestampOffset>> DeferredRecordSearch::Find(std::string_view batch,
                                                                    env::FileSlice location,
                                                                    int64_t timestamp_ms,
                                                                    Offset start_offset) {
  const kafka::RecordBatchView view(batch);
  const Query query{view.base_offset(), view.crc(), timestamp_ms, start_offset, std::nullopt};
  return ExecuteOrDefer(query, batch, std::move(location));
}

StatusOr<int64_t> DeferredRecordSearch::FindMax(std::string_view batch, env::FileSlice location,
                                                Offset start_offset, Offset end_offset) {
  const kafka::RecordBatchView view(batch);
  const Query query{view.base_offset(), view.crc(), 0, start_offset, end_offset};
  DOHLE_ASSIGN_OR_RETURN(const std::optional<TimestampOffset> found,
                         ExecuteOrDefer(query, batch, std::move(location)));
  return found->timestamp_ms;
}

StatusOr<std::optional<TimestampOffset>> DeferredRecordSearch::Execute(const Query& query,
                                                                       std::string_view batch,
                                                                       size_t max_decompressed_bytes) {
  if (!query.end_offset)
    return FindRecordByTimestamp(batch, query.timestamp_ms, query.start_offset, max_decompressed_bytes);
  DOHLE_ASSIGN_OR_RETURN(
      const int64_t greatest_ms,
      FindMaxTimestamp(batch, query.start_offset, *query.end_offset, max_decompressed_bytes));
  return TimestampOffset{greatest_ms, kNoOffset};
}

StatusOr<std::optional<TimestampOffset>> DeferredRecordSearch::ExecuteOrDefer(const Query& query,
                                                                              std::string_view batch,
                                                                              env::FileSlice location) {
  const kafka::RecordBatchView view(batch);
  for (const Completed& completed : completed_) {
    if (completed.query == query) return completed.result;
  }
  // Compressed input can be expensive even if it produces no output.
  if (view.codec() == kafka::Codec::kNone || batch.size() <= kMaxBytesInLane) {
    auto result = Execute(query, batch, kMaxBytesInLane);
    if (!absl::IsResourceExhausted(result.status())) return result;
  }
  pending_ = query;
  pending_location_ = std::move(location);
  return MakeStatus(StatusCode::kUnavailable, "The batch at offset {} must be searched outside the lane",
                    view.base_offset().value());
}

void DeferredRecordSearch::RunPending(size_t max_decompressed_bytes) {
  const Query query = *pending_;
  std::string batch(static_cast<size_t>(pending_location_.length), '\0');
  const StatusOr<size_t> read =
      pending_location_.file->ReadAt(pending_location_.position, batch.data(), batch.size());
  const auto view = kafka::RecordBatchView::Parse(batch);
  const bool unchanged = read.ok() && *read == batch.size() && view.ok() &&
                         view->base_offset() == query.base_offset && view->crc() == query.crc;
  // If the log was truncated or the read failed, the repeated search will notice that.
  if (unchanged) {
    auto result = Execute(query, batch, max_decompressed_bytes);
    if (absl::IsResourceExhausted(result.status())) return;
    completed_.push_back({query, std::move(result)});
  }
  pending_.reset();
  pending_location_ = {};
}

}  // namespace dohle::storage
