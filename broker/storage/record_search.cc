#include "broker/storage/record_search.h"

#include <algorithm>

#include "lib/kafka/record.h"

namespace dohle::storage {

StatusOr<std::optional<TimestampOffset>> FindRecordByTimestamp(std::string_view batch, int64_t timestamp_ms,
                                                               Offset start_offset,
                                                               size_t max_decompressed_bytes) {
  const kafka::RecordBatchView view(batch);
  if (view.timestamp_type() == kafka::TimestampType::kLogAppendTime)
    return TimestampOffset{view.max_timestamp(), std::max(view.base_offset(), start_offset)};
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(view, max_decompressed_bytes));
  kafka::RecordOutline record;
  while (reader.Skim(&record)) {
    if (record.timestamp_ms >= timestamp_ms && record.offset >= start_offset)
      return TimestampOffset{record.timestamp_ms, record.offset};
  }
  if (reader.status().ok()) return std::nullopt;
  if (absl::IsResourceExhausted(reader.status())) return reader.status();
  return MakeStatus(StatusCode::kDataLoss, "batch at offset {}: {}", view.base_offset().value(),
                    Message(reader.status()));
}

StatusOr<int64_t> FindMaxTimestamp(std::string_view batch, Offset start_offset, Offset end_offset,
                                   size_t max_decompressed_bytes) {
  const kafka::RecordBatchView view(batch);
  if (view.timestamp_type() == kafka::TimestampType::kLogAppendTime) return view.max_timestamp();
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(view, max_decompressed_bytes));
  int64_t greatest_ms = -1;
  kafka::RecordOutline record;
  while (reader.Skim(&record)) {
    if (record.offset >= start_offset && record.offset < end_offset)
      greatest_ms = std::max(greatest_ms, record.timestamp_ms);
  }
  if (reader.status().ok()) return greatest_ms;
  if (absl::IsResourceExhausted(reader.status())) return reader.status();
  return MakeStatus(StatusCode::kDataLoss, "the batch at offset {} cannot be decoded: {}",
                    view.base_offset().value(), Message(reader.status()));
}

}  // namespace dohle::storage
