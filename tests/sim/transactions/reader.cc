#include "tests/sim/transactions/reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/control_record.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/transaction_log_key.h"
#include "lib/kafka/messages/transaction_log_value.h"
#include "lib/kafka/record.h"
#include "tests/sim/consumer.h"

namespace dohle::sim {
namespace {

StatusOr<StateRecord> DecodeStateRecord(const kafka::Record& record) {
  kafka::TransactionLogKey key;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(record.key.value_or(""), &key));
  StateRecord decoded;
  decoded.transactional_id = std::string(key.transactional_id.view());
  if (!record.value) return decoded;
  kafka::TransactionLogValue value;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(*record.value, &value));
  decoded.producer_id = value.producer_id;
  decoded.epoch = value.producer_epoch;
  decoded.state = static_cast<StoredState>(value.transaction_status);
  if (!value.transaction_partitions) return decoded;
  for (const auto& topic : *value.transaction_partitions) {
    for (const int32_t index : topic.partition_ids)
      decoded.partitions.insert({std::string(topic.topic.view()), PartitionIndex(index)});
  }
  return decoded;
}

StatusOr<LogEntry> DecodeEntry(const kafka::RecordBatchView& batch, const kafka::Record& record) {
  LogEntry entry;
  entry.offset = record.offset.value();
  entry.producer_id = batch.producer_id().value();
  entry.epoch = batch.producer_epoch().value();
  if (batch.is_control()) {
    DOHLE_ASSIGN_OR_RETURN(const auto type, kafka::ParseControlRecordKey(record.key.value_or("")));
    entry.kind = type == kafka::ControlRecordType::kCommit ? LogEntry::Kind::kCommit : LogEntry::Kind::kAbort;
  } else {
    entry.record = ParseValue(record.value.value_or(""));
  }
  return entry;
}

Status DecodeBatches(std::string_view bytes, const FetchOptions& options, FetchedEntries* fetched) {
  kafka::BatchCursor cursor(bytes);
  while (const auto batch = cursor.Next()) {
    DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(*batch));
    fetched->next_offset = std::max(fetched->next_offset, batch->next_offset().value());
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, 1 << 20));
    for (kafka::Record record; reader.Next(&record);) {
      if (record.offset.value() < options.offset) continue;
      if (options.partition.topic == kStateTopic) {
        DOHLE_ASSIGN_OR_RETURN(fetched->state_records.emplace_back(), DecodeStateRecord(record));
      } else if (batch->is_transactional()) {
        DOHLE_ASSIGN_OR_RETURN(fetched->entries.emplace_back(), DecodeEntry(*batch, record));
      }
    }
    DOHLE_RETURN_IF_ERROR(reader.status());
  }
  return cursor.status();
}

}  // namespace

env::Task<StatusOr<FetchedEntries>> FetchEntries(Client* client, FetchOptions options) {
  kafka::FetchRequest request = FetchRequestOf(options.partition, options.offset, options.wait_ms);
  request.isolation_level = options.read_committed ? 1 : 0;
  request.topics.at(0).partitions.at(0).partition_max_bytes = options.max_bytes;
  const RequestTarget leader = RequestTarget::LeaderOf(options.partition);
  auto response = co_await client->Call<kafka::FetchResponse>(leader, std::move(request), 12);
  if (!response.ok()) co_return response.status();
  int16_t error = response->message.error_code;
  if (error == 0) error = response->message.responses.at(0).partitions.at(0).error_code;
  if (error != 0) {
    client->Forget(leader);
    const bool outside = error == kafka::ToCode(kafka::ErrorCode::kOffsetOutOfRange);
    co_return MakeStatus(outside ? StatusCode::kOutOfRange : StatusCode::kUnavailable,
                         "fetching {} failed with {}", ToString(options.partition),
                         kafka::Name(kafka::ErrorFromCode(error)));
  }
  const auto& data = response->message.responses.at(0).partitions.at(0);
  FetchedEntries fetched;
  fetched.next_offset = options.offset;
  fetched.high_watermark = data.high_watermark;
  fetched.last_stable_offset = data.last_stable_offset;
  if (data.aborted_transactions) {
    for (const auto& aborted : *data.aborted_transactions)
      fetched.aborted.emplace(aborted.first_offset, aborted.producer_id);
  }
  if (data.records) fetched.batches = std::string(data.records->contiguous());
  const Status decoded = DecodeBatches(fetched.batches, options, &fetched);
  if (decoded.ok()) co_return fetched;
  co_return MakeStatus(StatusCode::kDataLoss, "{} is invalid after offset {}: {}",
                       ToString(options.partition), options.offset, Message(decoded));
}

std::vector<LogEntry> WithoutAborted(const FetchedEntries& fetched) {
  std::vector<LogEntry> records;
  std::set<int64_t> aborting;
  auto next = fetched.aborted.begin();
  for (const LogEntry& entry : fetched.entries) {
    for (; next != fetched.aborted.end() && next->first <= entry.offset; ++next)
      aborting.insert(next->second);
    if (entry.kind == LogEntry::Kind::kAbort) aborting.erase(entry.producer_id);
    if (entry.kind == LogEntry::Kind::kRecord && !aborting.contains(entry.producer_id))
      records.push_back(entry);
  }
  return records;
}

CommittedReader::CommittedReader(ClientContext context, std::string client_id)
    : context_(std::move(context)), client_(context_.env, context_.brokers, std::move(client_id)) {}

env::Task<StatusOr<CommittedRead>> CommittedReader::Read(FetchOptions options, int transaction) {
  const StatusOr<FetchedEntries> fetched = co_await FetchEntries(&client_, options);
  if (absl::IsDataLoss(fetched.status())) context_.history.violations.emplace_back(Message(fetched.status()));
  if (!fetched.ok()) co_return fetched.status();
  high_watermarks_[options.partition] = fetched->high_watermark;
  CommittedRead& read = context_.history.reads.emplace_back();
  read.partition = options.partition;
  read.from = options.offset;
  read.to = fetched->next_offset;
  read.high_watermark = fetched->high_watermark;
  read.last_stable_offset = fetched->last_stable_offset;
  read.records = WithoutAborted(*fetched);
  read.received_at = client_.now();
  read.transaction = transaction;
  co_return read;
}

env::Task<void> CommittedReader::ReadAnywhere(TopicPartition partition, int transaction) {
  const int64_t end = high_watermarks_[partition];
  const int64_t range = context_.OneIn(2) ? end : std::min<int64_t>(end, 10);
  FetchOptions options;
  options.partition = partition;
  options.offset = end - static_cast<int64_t>(context_.env.random.Below(static_cast<uint64_t>(range) + 1));
  options.max_bytes = 32 << context_.env.random.Below(9);
  (void)co_await Read(options, transaction);
}

env::Task<void> CommittedReader::Run() {
  ++context_.control.running;
  while (!context_.control.stopping) {
    co_await Pause(context_.control, context_.Below(absl::Milliseconds(300)));
    const TopicPartition partition = context_.Pick(TrackedPartitions());
    co_await ReadAnywhere(partition, -1);
  }
  --context_.control.running;
}

}  // namespace dohle::sim
