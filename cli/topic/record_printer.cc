#include "cli/topic/record_printer.h"

#include <algorithm>
#include <set>

#include "lib/kafka/record_batch.h"

namespace dohle::cli {

Status RecordPrinter::Print(std::string_view topic, const kafka::FetchResponse::PartitionData& data,
                            UnreadRange& range) {
  topic_ = topic;
  const Status status = PrintBatches(data, range);
  DOHLE_RETURN_IF_ERROR(Flush());
  if (status.ok()) return status;
  return DataLossError(
      "Cannot decode partition {} of topic {} at offset {}: {}. To read the later records, pass "
      "--partition and a higher --offset.",
      data.partition_index, topic_, range.next, Message(status));
}

Status RecordPrinter::PrintBatches(const kafka::FetchResponse::PartitionData& data, UnreadRange& range) {
  // The producer id and the first offset of each aborted transaction whose marker has not been reached.
  std::set<std::pair<int64_t, int64_t>> aborted;
  if (data.aborted_transactions) {
    for (const auto& entry : *data.aborted_transactions)
      aborted.emplace(entry.producer_id, entry.first_offset);
  }
  kafka::BatchCursor cursor(data.records ? data.records->contiguous() : "");
  while (remaining_ > 0 && range.next < range.end) {
    const std::optional<kafka::RecordBatchView> batch = cursor.Next();
    if (!batch) break;
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(*batch));
    // These are the aborted transactions of the batch's producer that have already begun.
    const auto first = aborted.lower_bound({batch->producer_id().value(), INT64_MIN});
    const auto last = aborted.upper_bound({batch->producer_id().value(), batch->last_offset().value()});
    if (batch->is_control()) {
      aborted.erase(first, last);  // A producer has one transaction at a time, so any marker ends it.
    } else if (!batch->is_transactional() || first == last) {
      DOHLE_RETURN_IF_ERROR(PrintBatch(data.partition_index, *batch, range));
      if (remaining_ == 0) break;  // The rest of the batch has not been printed.
    }
    // Compaction may have removed the last records of the batch, or all of them.
    range.next = std::max(range.next, batch->next_offset().value());
  }
  return cursor.status();
}

Status RecordPrinter::PrintBatch(int32_t partition, const kafka::RecordBatchView& batch, UnreadRange& range) {
  constexpr size_t kMaxDecompressedBytes = size_t{1} << 30;
  constexpr size_t kWriteBytes = 64 << 10;
  if (batch.record_count() == 0) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(batch, kMaxDecompressedBytes));
  kafka::Record record;
  while (remaining_ > 0 && reader.Next(&record) && record.offset.value() < range.end) {
    if (record.offset.value() < range.next) continue;
    format_.Append(topic_, partition, record, buffer_);
    range.next = record.offset.value() + 1;
    --remaining_;
    if (buffer_.size() >= kWriteBytes) DOHLE_RETURN_IF_ERROR(Flush());
  }
  return reader.status();
}

Status RecordPrinter::Flush() {
  if (!buffer_.empty()) write_status_.Update(write_(buffer_));
  buffer_.clear();
  return write_status_;
}

}  // namespace dohle::cli
