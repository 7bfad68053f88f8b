#include "broker/storage/compaction/batch_cleaner.h"

#include <algorithm>
#include <utility>
#include "lib/base/check.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::storage {
namespace {

std::optional<int64_t> DeleteHorizonOf(const BatchHeader& header) {
  if (!header.has_delete_horizon()) return std::nullopt;
  return header.base_timestamp;
}

// Appends a copy of `batch` that has no records, as Kafka's DefaultRecordBatch.writeEmptyHeader does.
void AppendEmptied(std::string_view batch, std::string& out) {
  constexpr int16_t kKeptBits = kafka::kLogAppendTimeBit | kafka::kTransactionalBit | kafka::kControlBit;
  std::string header(batch.substr(0, kBatchHeaderBytes));
  const auto attributes = static_cast<int16_t>(kafka::LoadBigEndian<int16_t>(header.data() + 21) & kKeptBits);
  kafka::StoreBigEndian<int32_t>(header.data() + 8,
                                 static_cast<int32_t>(kBatchHeaderBytes - kBatchOverheadBytes));
  kafka::StoreBigEndian<int16_t>(header.data() + 21, attributes);
  kafka::StoreBigEndian<int64_t>(header.data() + 27, kafka::kNoTimestamp);
  kafka::StoreBigEndian<int32_t>(header.data() + 57, 0);
  kafka::StoreBigEndian<uint32_t>(header.data() + 17, kafka::RecordBatchView(header).ComputeCrc());
  out += header;
}

Status Corrupt(const BatchHeader& header, const Status& cause) {
  return DataLossError("the batch at offset {} cannot be read: {}", header.base_offset.value(),
                       Message(cause));
}

}  // namespace

CleanedTransactions::CleanedTransactions(std::vector<AbortedTransactionEntry> aborted)
    : aborted_(std::move(aborted)) {
  std::sort(aborted_.begin(), aborted_.end(),
            [](const auto& a, const auto& b) { return a.first_offset > b.first_offset; });
}

void CleanedTransactions::StartAbortedTransactionsUpTo(Offset offset) {
  while (!aborted_.empty() && aborted_.back().first_offset <= offset) {
    ongoing_aborted_.try_emplace(aborted_.back().producer_id, Aborted{aborted_.back()});
    aborted_.pop_back();
  }
}

bool CleanedTransactions::OnBatch(const BatchHeader& header) {
  StartAbortedTransactionsUpTo(header.last_offset());
  if (!header.transactional()) return false;
  const auto found = ongoing_aborted_.find(header.producer_id);
  if (found == ongoing_aborted_.end()) {
    ongoing_committed_.insert(header.producer_id);
    return false;
  }
  found->second.has_batches = true;
  return true;
}

bool CleanedTransactions::OnControlBatch(const BatchHeader& header,
                                         const std::optional<EndTransactionMarker>& marker) {
  StartAbortedTransactionsUpTo(header.last_offset());
  // An earlier compaction has already removed the marker from an empty control batch.
  if (header.record_count == 0) return true;
  if (!marker) return false;
  if (!marker->abort) return ongoing_committed_.erase(header.producer_id) == 0;
  const auto found = ongoing_aborted_.find(header.producer_id);
  if (found == ongoing_aborted_.end()) return true;
  const bool has_batches = found->second.has_batches;
  if (has_batches) retained_.push_back(found->second.entry);
  ongoing_aborted_.erase(found);
  return !has_batches;
}

bool BatchCleaner::Keeps(const BatchHeader& header, const kafka::Record& record) const {
  if (header.control() || record.offset > round_.latest_offset) return true;
  if (!record.key) return false;
  if (record.offset < round_.map.Get(*record.key)) return false;
  if (record.value) return true;
  const std::optional<int64_t> horizon = DeleteHorizonOf(header);
  return !horizon || round_.expired_ms < *horizon;
}

// Returns true if the batch must be kept even without records. A replica that rebuilds its producer state
// from the log needs the last sequence number and the epoch of every producer.
bool BatchCleaner::MustRetainEmptyBatch(const BatchHeader& header) const {
  if (header.next_offset() == round_.round_end) return true;
  if (!header.has_producer()) return false;
  const auto last = round_.last_records.find(header.producer_id);
  if (last == round_.last_records.end()) return false;
  if (last->second.last_data_offset >= Offset(0))
    return header.last_offset() == last->second.last_data_offset;
  return header.control() && header.producer_epoch == last->second.epoch;
}

StatusOr<BatchCleaner::Kept> BatchCleaner::Count(const BatchHeader& header, std::string_view batch) const {
  Kept kept;
  auto reader = kafka::RecordReader::Open(kafka::RecordBatchView(batch), kMaxDecompressedBytes);
  if (!reader.ok()) return Corrupt(header, reader.status());
  kafka::Record record;
  while (reader->Next(&record)) {
    ++kept.total_records;
    if (!Keeps(header, record)) {
      kept.expired_tombstones |= record.key && !record.value && record.offset >= round_.map.Get(*record.key);
      continue;
    }
    ++kept.records;
    kept.tombstones |= !record.value.has_value();
  }
  if (!reader->status().ok()) return Corrupt(header, reader->status());
  return kept;
}

Status BatchCleaner::Rebuild(const BatchHeader& header, std::string_view batch, bool set_horizon,
                             std::string& out) const {
  const kafka::RecordBatchView view(batch);
  kafka::BatchOptions options;
  options.base_offset = header.base_offset;
  options.partition_leader_epoch = header.leader_epoch;
  options.codec = view.codec().value_or(kafka::Codec::kNone);
  options.compression_level = CompressionLevel(round_.config, options.codec);
  if (header.log_append_time()) options.log_append_time_ms = header.max_timestamp;
  options.producer_id = header.producer_id;
  options.producer_epoch = header.producer_epoch;
  options.base_sequence = header.base_sequence;
  options.transactional = header.transactional();
  options.control = header.control();
  options.delete_horizon_ms = DeleteHorizonOf(header);
  if (set_horizon) options.delete_horizon_ms = round_.now_ms + round_.config.delete_retention_ms;
  kafka::RecordBatchBuilder builder(options);
  {
    // The reader frees its record and its window before Build() copies the output.
    auto reader = kafka::RecordReader::Open(view, kMaxDecompressedBytes);
    if (!reader.ok()) return Corrupt(header, reader.status());
    kafka::Record record;
    while (reader->Next(&record)) {
      if (Keeps(header, record)) builder.AppendCopy(record);
    }
    if (!reader->status().ok()) return Corrupt(header, reader->status());
  }
  // The batch keeps its last offset, from which its last sequence number is derived. Otherwise, the
  // producer's next batch would appear to be out of order.
  builder.ExtendTo(header.last_offset());
  DOHLE_ASSIGN_OR_RETURN(const std::string rebuilt, builder.Build());
  out += rebuilt;
  return OkStatus();
}

Status BatchCleaner::Clean(std::string_view batch, std::string& out) {
  const BatchHeader header = DecodeBatchHeader(batch.data());
  DOHLE_CHECK(static_cast<size_t>(header.size()) == batch.size());
  if (!BatchCrcMatches(batch))
    return DataLossError("the batch at offset {} is corrupt: its CRC does not match",
                         header.base_offset.value());
  bool discard = false;
  bool useless_marker = false;
  if (header.control()) {
    useless_marker = transactions_.OnControlBatch(header, ParseEndTransactionMarker(batch));
    const std::optional<int64_t> horizon = DeleteHorizonOf(header);
    discard = useless_marker && horizon && *horizon <= round_.expired_ms;
    if (discard && header.record_count > 0) expired_ = {header.next_offset(), /*has_markers=*/true};
  } else {
    discard = transactions_.OnBatch(header);
  }
  Kept kept;
  if (!discard) {
    DOHLE_ASSIGN_OR_RETURN(kept, Count(header, batch));
  }
  if (kept.expired_tombstones) expired_.end = header.next_offset();
  if (kept.records == 0) {
    if (MustRetainEmptyBatch(header)) AppendEmptied(batch, out);
    return OkStatus();
  }
  const bool set_horizon = (kept.tombstones || useless_marker) && !header.has_delete_horizon();
  if (kept.records < kept.total_records || set_horizon) return Rebuild(header, batch, set_horizon, out);
  out += batch;
  return OkStatus();
}

}  // namespace dohle::storage
