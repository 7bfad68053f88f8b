#include "broker/coordinator/runtime/shard_loader.h"

#include "broker/coordinator/runtime/effects.h"
#include "fmt/format.h"
#include "lib/base/log.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::coordinator {
namespace {

// The topic's max.message.bytes limits only the compressed size, so decompression needs its own limit.
constexpr size_t kMaxDecompressedBatch = 256 * 1024 * 1024;

Status ReplayControl(const kafka::RecordBatchView& batch, std::string_view key, ReplayTarget* shard) {
  const auto type = kafka::ParseControlRecordKey(key);
  if (!type.ok()) return type.status().code() == StatusCode::kUnimplemented ? OkStatus() : type.status();
  if (*type == kafka::ControlRecordType::kCommit) shard->EndTransaction(batch.producer_id(), true);
  if (*type == kafka::ControlRecordType::kAbort) shard->EndTransaction(batch.producer_id(), false);
  return OkStatus();
}

Status ReplayRecord(const kafka::RecordBatchView& batch, const kafka::Record& record, ReplayTarget* shard) {
  if (!record.key) return DataLossError("the record has no key");
  if (batch.is_control()) return ReplayControl(batch, *record.key, shard);
  DOHLE_RETURN_IF_ERROR(shard->Replay(record.offset, batch.producer_id(), *record.key, record.value));
  if (record.headers.count != 1) return OkStatus();
  for (const kafka::RecordHeader& header : record.headers.Decode()) {
    if (header.key == kAddressHeader && header.value) shard->ReplayAddress(*record.key, *header.value);
  }
  return OkStatus();
}

// Returns an error if the rest of the batch cannot be split into records.
Status ReplayBatch(const kafka::RecordBatchView& batch, ReplayTarget* shard, UnreadableRecords* unreadable) {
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

void UnreadableRecords::Log(std::string_view topic, PartitionIndex partition) const {
  if (count == 0) return;
  log::Warning(
      "coordinator",
      "Skipped {} unreadable records in partition {} of {}. The affected groups keep their last readable "
      "offsets, and the affected transactional ids are forgotten. A newer broker may have written "
      "these records. The first ones are: {}",
      count, partition.value(), topic, fmt::join(examples, "; "));
}

Status ReplayBatches(std::string_view batches, ReplayTarget* shard, UnreadableRecords* unreadable) {
  kafka::BatchCursor cursor(batches);
  while (const auto batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    // The checksum does not cover the base offset, so an impossible value means that this copy is damaged.
    const int64_t base_offset = batch->base_offset().value();
    if (base_offset < 0 || base_offset >= INT64_MAX - INT32_MAX) {
      return DataLossError("a batch has the invalid base offset {}", base_offset);
    }
    const Status replayed = ReplayBatch(*batch, shard, unreadable);
    if (!replayed.ok() && unreadable != nullptr) unreadable->Add(batch->base_offset(), replayed);
  }
  DOHLE_RETURN_IF_ERROR(cursor.status());
  if (!cursor.rest().empty()) return DataLossError("the last batch is incomplete");
  return OkStatus();
}

env::Task<Status> ReplayPartition(const ShardParts& parts, PartitionIndex partition, ReplayTarget* shard,
                                  UnreadableRecords* unreadable, std::function<bool()> is_cancelled,
                                  Offset* log_end) {
  Offset next(0);
  std::optional<int64_t> generation;
  for (bool at_end = false; !at_end;) {
    if (is_cancelled()) co_return absl::CancelledError("resigned");
    StatusOr<PartitionLog::Chunk> chunk = co_await parts.log.Read(partition, next, parts.load_buffer_bytes);
    if (!chunk.ok()) {
      // Other errors do not indicate damaged data, so they are reported as temporary.
      if (chunk.status().code() == StatusCode::kDataLoss) co_return chunk.status();
      co_return UnavailableError("{}", Message(chunk.status()));
    }
    // The shard may have replayed a record whose tombstone or marker no longer follows.
    if (generation.value_or(chunk->generation) != chunk->generation)
      co_return UnavailableError("compaction has removed tombstones or transaction markers during the load");
    generation = chunk->generation;
    absl::AnyInvocable<Status()> replay = [&chunk, shard, unreadable] {
      return ReplayBatches(chunk->batches, shard, unreadable);
    };
    const Status replayed = co_await env::RunBlocking<Status>(parts.blocking_pool, std::move(replay));
    if (!replayed.ok()) co_return DataLossError("{}", Message(replayed));
    if (chunk->next_offset <= next && !chunk->at_end) {
      co_return DataLossError("the read at offset {} returned no records", next.value());
    }
    next = chunk->next_offset;
    at_end = chunk->at_end;
  }
  *log_end = next;
  co_return OkStatus();
}

}  // namespace dohle::coordinator
