// Encodes the records of a shard into batches, and replays batches into a shard.
#include "broker/coordinator/shard_driver.h"
#include "lib/base/check.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::coordinator {
namespace {

// The topic's max.message.bytes limits only the compressed size, so decompression needs its own limit.
constexpr size_t kMaxDecompressedBatch = 256 * 1024 * 1024;

Status ReplayControl(const kafka::RecordBatchView& batch, std::string_view key, GroupShard* shard) {
  const auto type = kafka::ParseControlRecordKey(key);
  if (!type.ok()) return type.status().code() == StatusCode::kUnimplemented ? OkStatus() : type.status();
  if (*type == kafka::ControlRecordType::kCommit) shard->EndTransaction(batch.producer_id(), true);
  if (*type == kafka::ControlRecordType::kAbort) shard->EndTransaction(batch.producer_id(), false);
  return OkStatus();
}

Status ReplayRecord(const kafka::RecordBatchView& batch, const kafka::Record& record, GroupShard* shard) {
  if (!record.key) return MakeStatus(StatusCode::kDataLoss, "the record has no key");
  if (batch.is_control()) return ReplayControl(batch, *record.key, shard);
  return shard->Replay(record.offset, batch.producer_id(), *record.key, record.value);
}

// Returns an error if the rest of the batch cannot be split into records.
Status ReplayBatch(const kafka::RecordBatchView& batch, GroupShard* shard, UnreadableRecords* unreadable) {
  DOHLE_RETURN_IF_ERROR(kafka::CheckHeader(batch));
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(batch, kMaxDecompressedBatch));
  kafka::Record record;
  while (reader.Next(&record)) {
    const Status replayed = ReplayRecord(batch, record, shard);
    if (!replayed.ok() && unreadable != nullptr) unreadable->Add(record.offset, replayed);
  }
  return reader.status();
}

}  // namespace

void UnreadableRecords::Add(Offset offset, const Status& problem) {
  constexpr size_t kMaxExamples = 5;
  ++count;
  if (examples.size() < kMaxExamples) {
    examples.push_back(fmt::format("offset {}: {}", offset.value(), Message(problem)));
  }
}

Status ReplayBatches(std::string_view batches, GroupShard* shard, UnreadableRecords* unreadable) {
  kafka::BatchCursor cursor(batches);
  while (const auto batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    // The checksum does not cover the base offset, so an impossible value means that this copy is damaged.
    const int64_t base_offset = batch->base_offset().value();
    if (base_offset < 0 || base_offset >= INT64_MAX - INT32_MAX) {
      return MakeStatus(StatusCode::kDataLoss, "a batch has the invalid base offset {}", base_offset);
    }
    const Status replayed = ReplayBatch(*batch, shard, unreadable);
    if (!replayed.ok() && unreadable != nullptr) unreadable->Add(batch->base_offset(), replayed);
  }
  DOHLE_RETURN_IF_ERROR(cursor.status());
  if (!cursor.rest().empty()) return MakeStatus(StatusCode::kDataLoss, "the last batch is incomplete");
  return OkStatus();
}

std::string EncodeBatch(const std::vector<Record>& records, int64_t timestamp_ms, kafka::Codec codec) {
  kafka::BatchOptions options;
  options.codec = codec;
  options.base_sequence = 0;
  kafka::RecordBatchBuilder builder(options);
  for (const Record& record : records) {
    std::optional<std::string_view> value;
    if (record.value) value = *record.value;
    builder.Append(timestamp_ms, record.key, value);
  }
  StatusOr<std::string> batch = builder.Build();
  if (batch.ok()) return *std::move(batch);
  DOHLE_CHECK(codec != kafka::Codec::kNone);  // Only compression can fail.
  return EncodeBatch(records, timestamp_ms);
}

}  // namespace dohle::coordinator
