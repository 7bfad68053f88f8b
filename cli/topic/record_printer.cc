#include "cli/topic/record_printer.h"

#include <algorithm>
#include <set>

#include "cli/core/report.h"
#include "lib/kafka/record_batch.h"

namespace dohle::cli {

Status VisitRecords(const kafka::FetchResponse::PartitionData& data, size_t max_batch_bytes,
                    UnreadRange& range, absl::FunctionRef<bool(const kafka::Record&)> visit) {
  // The producer id and the first offset of each aborted transaction whose marker has not been reached.
  std::set<std::pair<int64_t, int64_t>> aborted;
  if (data.aborted_transactions) {
    for (const auto& entry : *data.aborted_transactions)
      aborted.emplace(entry.producer_id, entry.first_offset);
  }
  kafka::BatchCursor cursor(data.records ? data.records->contiguous() : "");
  while (range.next < range.end) {
    const std::optional<kafka::RecordBatchView> batch = cursor.Next();
    if (!batch) break;
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(*batch));
    // These are the aborted transactions of the batch's producer that have already begun.
    const auto first = aborted.lower_bound({batch->producer_id().value(), INT64_MIN});
    const auto last = aborted.upper_bound({batch->producer_id().value(), batch->last_offset().value()});
    if (batch->is_control()) {
      aborted.erase(first, last);  // A producer has one transaction at a time, so any marker ends it.
    } else if (batch->record_count() != 0 && (!batch->is_transactional() || first == last)) {
      DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, max_batch_bytes));
      kafka::Record record;
      while (reader.Next(&record) && record.offset.value() < range.end) {
        if (record.offset.value() < range.next) continue;
        range.next = record.offset.value() + 1;
        if (!visit(record)) return OkStatus();
      }
      DOHLE_RETURN_IF_ERROR(reader.status());
    }
    // Compaction may have removed the last records of the batch, or all of them.
    range.next = std::max(range.next, batch->next_offset().value());
  }
  return cursor.status();
}

Status RecordPrinter::Print(std::string_view topic, const kafka::FetchResponse::PartitionData& data,
                            UnreadRange& range) {
  constexpr size_t kMaxDecompressedBytes = size_t{1} << 30;
  constexpr size_t kWriteBytes = 64 << 10;
  if (remaining_ <= 0) return OkStatus();
  const Status status = VisitRecords(data, kMaxDecompressedBytes, range, [&](const kafka::Record& record) {
    const int32_t partition = data.partition_index;
    if (decode_) {
      format_.Append(topic, partition, record, buffer_,
                     {Decode(topic, partition, record, decode::RecordPart::kKey),
                      Decode(topic, partition, record, decode::RecordPart::kValue)});
    } else {
      format_.Append(topic, partition, record, buffer_);
    }
    return --remaining_ > 0 && (buffer_.size() < kWriteBytes || Flush().ok());
  });
  DOHLE_RETURN_IF_ERROR(Flush());
  if (status.ok()) return status;
  return DataLossError(
      "Cannot decode partition {} of topic {} at offset {}: {}. To read the later records, pass "
      "--partition and a higher --offset.",
      data.partition_index, topic, range.next, Message(status));
}

void RecordPrinter::DecodeWith(std::function<decode::DecodedField(const decode::EncodedField&)> decode,
                               std::function<void(std::string_view)> note) {
  decode_ = std::move(decode);
  note_ = std::move(note);
}

decode::DecodedField RecordPrinter::Decode(std::string_view topic, int32_t partition,
                                           const kafka::Record& record, decode::RecordPart part) {
  constexpr size_t kMaxReportedReasons = 100;
  if (!format_.Shows(part)) return {};
  const std::optional<decode::EncodedField> encoded = decode::EncodedFieldOf(record, part);
  if (!encoded) return {};
  decode::DecodedField decoded = decode_(*encoded);
  if (decoded.error.empty() || reported_reasons_.size() == kMaxReportedReasons) return decoded;
  const char* name = part == decode::RecordPart::kKey ? "key" : "value";
  if (reported_reasons_.insert(name + decoded.error).second) {
    Flush().IgnoreError();  // The note should follow the earlier records. Print() returns the error.
    note_(fmt::format("Showing the {} at offset {} of {}-{} as bytes: {}.", name, record.offset.value(),
                      topic, partition, Printable(decoded.error)));
    if (reported_reasons_.size() == 1)
      note_("Each reason is reported only once. With -o json, every record has its own.");
    if (reported_reasons_.size() == kMaxReportedReasons) note_("No further reasons are reported.");
  }
  return decoded;
}

Status RecordPrinter::Flush() {
  if (!buffer_.empty()) write_status_.Update(write_(buffer_));
  buffer_.clear();
  return write_status_;
}

}  // namespace dohle::cli
