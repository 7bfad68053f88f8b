#include "tests/sim/compaction/checker.h"

#include <set>

#include "lib/kafka/control_record.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/record.h"
#include "tests/sim/consumer.h"

namespace dohle::sim {
namespace {

// Applies the batches of a response as Apache Kafka's consumer does, and advances `offset`.
Status ApplyToTable(const kafka::FetchResponse::PartitionData& data, KeyTable& table, int64_t& offset) {
  std::multimap<int64_t, int64_t> aborted;
  if (data.aborted_transactions) {
    for (const auto& entry : *data.aborted_transactions)
      aborted.emplace(entry.first_offset, entry.producer_id);
  }
  std::set<int64_t> aborting;
  auto next = aborted.begin();
  kafka::BatchCursor cursor(data.records ? data.records->contiguous() : std::string_view());
  while (const auto batch = cursor.Next()) {
    offset = batch->next_offset().value();
    for (; next != aborted.end() && next->first < offset; ++next) aborting.insert(next->second);
    const int64_t producer = batch->producer_id().value();
    DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(*batch, 1 << 20));
    for (kafka::Record record; reader.Next(&record);) {
      const std::string key(record.key.value_or(""));
      if (batch->is_control()) {
        DOHLE_ASSIGN_OR_RETURN(const auto type, kafka::ParseControlRecordKey(key));
        if (type == kafka::ControlRecordType::kAbort) aborting.erase(producer);
      } else if (!aborting.contains(producer)) {
        table.erase(key);
        if (record.value) table[key] = ParseValue(*record.value);
      }
    }
    DOHLE_RETURN_IF_ERROR(reader.status());
  }
  return cursor.status();
}

}  // namespace

env::Task<StatusOr<KeyTable>> ReadTable(Client* client, TopicPartition partition, int64_t end) {
  KeyTable table;
  for (int64_t offset = 0; offset < end;) {
    kafka::FetchRequest request = FetchRequestOf(partition, offset, 0);
    request.isolation_level = 1;
    const auto response =
        co_await client->Call<kafka::FetchResponse>(RequestTarget::Any(), std::move(request), 12);
    if (!response.ok()) co_return response.status();
    if (response->message.responses.empty()) co_return UnavailableError("the fetch was refused");
    const auto& data = response->message.responses.at(0).partitions.at(0);
    if (data.error_code != 0)
      co_return UnavailableError("the fetch failed with {}",
                                 kafka::Name(kafka::ErrorFromCode(data.error_code)));
    if (data.high_watermark != end || data.last_stable_offset != end)
      co_return UnavailableError("the high watermark is {} and the last stable offset is {} instead of {}",
                                 data.high_watermark, data.last_stable_offset, end);
    const int64_t before = offset;
    DOHLE_CO_RETURN_IF_ERROR(ApplyToTable(data, table, offset));
    // Compaction may have removed the last batches of a replica that has been rebuilt.
    if (offset == before) break;
  }
  co_return table;
}

Status CheckTable(const TransactionHistory& history, const TopicPartition& partition, const KeyTable& table) {
  // The records that may be the last committed one of each key. The default id stands for a deleted key.
  std::map<std::string, std::set<RecordId>> allowed;
  for (size_t number = 0; number < history.transactions.size(); ++number) {
    const Transaction& transaction = history.transactions[number];
    for (size_t index = 0; index < transaction.records.size(); ++index) {
      const WrittenRecord& record = transaction.records[index];
      if (record.partition != partition) continue;
      std::set<RecordId>& ids = allowed.try_emplace(record.key, std::set{RecordId()}).first->second;
      if (transaction.commit == CommitState::kAcknowledged) ids.clear();
      if (transaction.commit == CommitState::kAcknowledged || transaction.commit == CommitState::kUnknown)
        ids.insert(record.tombstone ? RecordId()
                                    : RecordId{static_cast<int>(number), static_cast<int>(index)});
    }
  }
  for (const auto& [key, ids] : allowed) {
    const auto found = table.find(key);
    if (ids.contains(found == table.end() ? RecordId() : found->second)) continue;
    if (found == table.end()) return DataLossError("the committed value of the key {} is missing", key);
    return DataLossError("the key {} has the deleted, replaced or aborted value {}", key,
                         ToValue(found->second));
  }
  return OkStatus();
}

}  // namespace dohle::sim
