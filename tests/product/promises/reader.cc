#include "tests/product/promises/reader.h"

#include <map>
#include <set>
#include <utility>

#include "lib/base/parse_number.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/offset_for_leader_epoch_request.h"
#include "lib/kafka/messages/offset_for_leader_epoch_response.h"
#include "tests/sim/archive.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::product::promises {
namespace {

struct CommittedFetch {
  std::vector<ServedRecord> records;
  int64_t next_offset = 0;
  int64_t last_stable_offset = 0;
  // The leader epochs of the first and the last batch, or -1 if there is no batch.
  int32_t first_epoch = -1;
  int32_t last_epoch = -1;
};

env::Task<StatusOr<CommittedFetch>> FetchRecords(sim::Client* client, TopicPartition partition,
                                                 int64_t offset, int32_t wait_ms = kFetchMaxWaitMs) {
  const sim::FetchOptions options{.partition = partition, .offset = offset, .wait_ms = wait_ms};
  const StatusOr<sim::FetchedEntries> fetched = co_await sim::FetchEntries(client, options);
  if (!fetched.ok()) co_return fetched.status();
  CommittedFetch result{.next_offset = fetched->next_offset,
                        .last_stable_offset = fetched->last_stable_offset};
  std::set<int64_t> committed;
  for (const sim::LogEntry& entry : sim::WithoutAborted(*fetched)) committed.insert(entry.offset);
  kafka::BatchCursor cursor(fetched->batches);
  while (const auto batch = cursor.Next()) {
    result.last_epoch = batch->partition_leader_epoch().value();
    if (result.first_epoch < 0) result.first_epoch = result.last_epoch;
    // FetchEntries() has already checked the batches.
    StatusOr<kafka::RecordReader> reader = kafka::RecordReader::Open(*batch, 1 << 20);
    for (kafka::Record record; reader->Next(&record);) {
      const int64_t at = record.offset.value();
      if (at >= offset && (!batch->is_transactional() || committed.contains(at)))
        result.records.push_back({at, IdOf(record)});
    }
  }
  co_return result;
}

struct EndOfEpoch {
  int32_t epoch = -1;
  int64_t offset = -1;
};

env::Task<StatusOr<EndOfEpoch>> FindEndOfEpoch(sim::Client* client, TopicPartition partition, int32_t epoch) {
  const sim::RequestTarget leader = sim::RequestTarget::LeaderOf(partition);
  kafka::OffsetForLeaderEpochRequest request;
  request.replica_id = -1;
  auto& topic = request.topics.emplace_back();
  topic.topic = kafka::Text::Copy(partition.topic);
  auto& asked = topic.partitions.emplace_back();
  asked.partition = partition.partition.value();
  asked.leader_epoch = epoch;
  const auto response =
      co_await client->Call<kafka::OffsetForLeaderEpochResponse>(leader, std::move(request), 4);
  if (!response.ok()) co_return response.status();
  const auto& found = response->message.topics.at(0).partitions.at(0);
  if (found.error_code != 0) {
    client->Forget(leader);
    co_return UnavailableError("OffsetForLeaderEpoch failed with {}",
                               kafka::Name(kafka::ErrorFromCode(found.error_code)));
  }
  if (found.leader_epoch < 0 || found.end_offset < 0)
    co_return absl::OutOfRangeError("the leader does not know the epoch");
  co_return EndOfEpoch{found.leader_epoch, found.end_offset};
}

// Appends the response to a fetch from `log.end`.
void AddToLog(const sim::FetchedEntries& fetched, bool read_committed, PartitionLog& log) {
  std::set<int64_t> committed;
  for (const sim::LogEntry& entry : sim::WithoutAborted(fetched)) committed.insert(entry.offset);
  kafka::BatchCursor cursor(fetched.batches);
  while (const auto batch = cursor.Next()) {
    StatusOr<kafka::RecordReader> reader = kafka::RecordReader::Open(*batch, 1 << 20);
    for (kafka::Record record; reader->Next(&record);) {
      const int64_t at = record.offset.value();
      if (at < log.end) continue;
      log.records[at] = {.timestamp_ms = record.timestamp_ms,
                         .producer_id = batch->producer_id().value(),
                         .producer_epoch = batch->producer_epoch().value(),
                         .base_sequence = batch->base_sequence(),
                         .transactional = batch->is_transactional(),
                         .marker = batch->is_control(),
                         .tombstone = !record.value,
                         .key = std::string(record.key.value_or("")),
                         .id = batch->is_control() ? sim::RecordId() : IdOf(record)};
      if (read_committed && (!batch->is_transactional() || committed.contains(at))) log.committed.insert(at);
    }
  }
  log.end = fetched.next_offset;
  if (read_committed) log.stable_end = log.end;
}

// Appends the letters in the response to a fetch. FetchEntries() has already checked the batches.
void AddDeadLetters(std::string_view batches, std::vector<DeadLetter>& letters) {
  kafka::BatchCursor cursor(batches);
  while (const auto batch = cursor.Next()) {
    StatusOr<kafka::RecordReader> reader = kafka::RecordReader::Open(*batch, 1 << 20);
    for (kafka::Record record; reader->Next(&record);) {
      std::map<std::string_view, std::string> headers;
      for (const kafka::RecordHeader& header : record.headers.Decode())
        headers[header.key] = header.value.value_or("");
      const PartitionIndex index(ParseNumber<int32_t>(headers["__dlq.errors.partition"]).value_or(-1));
      letters.push_back({{headers["__dlq.errors.topic"], index},
                         ParseNumber<int64_t>(headers["__dlq.errors.offset"]).value_or(-1),
                         record.value ? sim::ParseValue(*record.value) : sim::RecordId(),
                         record.timestamp_ms});
    }
  }
}

}  // namespace

sim::RecordId IdOf(const kafka::Record& record) {
  if (record.value) return sim::ParseValue(*record.value);
  return record.headers.count == 0 ? sim::RecordId() : sim::ParseValue(record.headers.Decode().front().key);
}

env::Task<StatusOr<TopicShape>> LookUpTopic(sim::Client* client, std::string topic) {
  kafka::MetadataRequest request;
  request.topics.emplace().emplace_back().name = kafka::Text::Copy(topic);
  request.allow_auto_topic_creation = false;
  const auto response =
      co_await client->Call<kafka::MetadataResponse>(sim::RequestTarget::Any(), std::move(request), 12);
  if (!response.ok()) co_return response.status();
  const auto& found = response->message.topics.at(0);
  if (found.partitions.empty()) co_return UnavailableError("the topic {} does not exist", topic);
  co_return TopicShape{found.topic_id, static_cast<int32_t>(found.partitions.size())};
}

env::Task<Status> ConsumeRecords(sim::Client* client, TopicPartition partition, int32_t wait_ms,
                                 int64_t* offset, int32_t* leader_epoch, std::vector<ServedRecord>* records) {
  const StatusOr<CommittedFetch> fetched = co_await FetchRecords(client, partition, *offset, wait_ms);
  const bool suspect = fetched.ok() ? fetched->first_epoch >= 0 && fetched->first_epoch != *leader_epoch
                                    : absl::IsOutOfRange(fetched.status());
  if (suspect && *leader_epoch >= 0) {
    DOHLE_CO_ASSIGN_OR_RETURN(const EndOfEpoch end,
                              co_await FindEndOfEpoch(client, partition, *leader_epoch));
    if (end.offset < *offset) {
      *offset = end.offset;
      *leader_epoch = end.epoch;
      co_return OkStatus();
    }
  }
  if (!fetched.ok()) co_return fetched.status();
  records->insert(records->end(), fetched->records.begin(), fetched->records.end());
  *offset = fetched->next_offset;
  if (fetched->last_epoch >= 0) *leader_epoch = fetched->last_epoch;
  co_return OkStatus();
}

env::Task<StatusOr<int64_t>> FetchShareStart(sim::Client* client, std::string group,
                                             TopicPartition partition) {
  const sim::RequestTarget coordinator = sim::RequestTarget::CoordinatorOf(group);
  kafka::DescribeShareGroupOffsetsRequest request;
  request.groups.emplace_back().group_id = kafka::Text::Copy(group);
  auto& topic = request.groups.back().topics->emplace_back();
  topic.topic_name = kafka::Text::Copy(partition.topic);
  topic.partitions.push_back(partition.partition.value());
  const auto response =
      co_await client->Call<kafka::DescribeShareGroupOffsetsResponse>(coordinator, std::move(request), 1);
  if (!response.ok()) co_return response.status();
  const auto& found = response->message.groups.at(0);
  const int16_t error =
      found.error_code != 0 ? found.error_code : found.topics.at(0).partitions.at(0).error_code;
  if (error == 0) co_return int64_t{found.topics.at(0).partitions.at(0).start_offset};
  client->Forget(coordinator);
  co_return UnavailableError("DescribeShareGroupOffsets failed with {}",
                             kafka::Name(kafka::ErrorFromCode(error)));
}

env::Task<StatusOr<Scan>> ScanPartition(sim::Client* client, TopicPartition partition) {
  Scan scan{.partition = partition, .began_ms = client->wall_ms()};
  // Unlike a fetch, this request fails while the high watermark of a new leader lags.
  DOHLE_CO_ASSIGN_OR_RETURN(int64_t end, co_await sim::ListOffset(client, partition, sim::kLogEnd));
  DOHLE_CO_ASSIGN_OR_RETURN(scan.start, co_await sim::ListOffset(client, partition, sim::kLogStart));
  for (scan.end = scan.start; scan.end < end;) {
    const int64_t from = scan.end;
    DOHLE_CO_ASSIGN_OR_RETURN(const CommittedFetch fetched, co_await FetchRecords(client, partition, from));
    scan.records.insert(scan.records.end(), fetched.records.begin(), fetched.records.end());
    scan.end = fetched.next_offset;
    if (client->wall_ms() - scan.began_ms > kMaxScanMs)
      co_return UnavailableError("{} is stuck at offset {} of {}, with the last stable offset {}",
                                 ToString(partition), from, end, fetched.last_stable_offset);
  }
  scan.ended_ms = client->wall_ms();
  co_return scan;
}

env::Task<Status> ScanTopic(sim::Client* client, std::string topic,
                            std::shared_ptr<std::vector<Scan>> scans) {
  DOHLE_CO_ASSIGN_OR_RETURN(const TopicShape shape, co_await LookUpTopic(client, topic));
  scans->clear();
  for (int32_t i = 0; i < shape.partitions; ++i) {
    const TopicPartition partition{topic, PartitionIndex(i)};
    DOHLE_CO_ASSIGN_OR_RETURN(Scan scan, co_await ScanPartition(client, partition));
    scans->push_back(std::move(scan));
  }
  co_return OkStatus();
}

env::Task<Status> ReadDeadLetters(sim::Client* client, std::string group,
                                  std::shared_ptr<std::vector<DeadLetter>> letters) {
  const std::string topic = std::string(kDeadLetterPrefix) + group;
  DOHLE_CO_ASSIGN_OR_RETURN(const TopicShape shape, co_await LookUpTopic(client, topic));
  letters->clear();
  for (int32_t i = 0; i < shape.partitions; ++i) {
    sim::FetchOptions options{.partition = {topic, PartitionIndex(i)}, .wait_ms = 100};
    DOHLE_CO_ASSIGN_OR_RETURN(const int64_t end,
                              co_await sim::ListOffset(client, options.partition, sim::kLogEnd));
    DOHLE_CO_ASSIGN_OR_RETURN(options.offset,
                              co_await sim::ListOffset(client, options.partition, sim::kLogStart));
    for (const int64_t began_ms = client->wall_ms(); options.offset < end;) {
      DOHLE_CO_ASSIGN_OR_RETURN(const sim::FetchedEntries fetched,
                                co_await sim::FetchEntries(client, options));
      AddDeadLetters(fetched.batches, *letters);
      options.offset = fetched.next_offset;
      if (client->wall_ms() - began_ms > kMaxScanMs)
        co_return UnavailableError("{} is stuck at offset {} of {}", ToString(options.partition),
                                   options.offset, end);
    }
  }
  co_return OkStatus();
}

env::Task<StatusOr<PartitionLog>> ReadWholeLog(sim::Client* client, TopicPartition partition) {
  PartitionLog log{.read_ms = client->wall_ms()};
  DOHLE_CO_ASSIGN_OR_RETURN(const int64_t end, co_await sim::ListOffset(client, partition, sim::kLogEnd));
  DOHLE_CO_ASSIGN_OR_RETURN(log.start, co_await sim::ListOffset(client, partition, sim::kLogStart));
  log.stable_end = log.end = log.start;
  sim::FetchOptions options{.partition = partition, .wait_ms = 100};
  while (log.end < end) {
    options.offset = log.end;
    DOHLE_CO_ASSIGN_OR_RETURN(const sim::FetchedEntries fetched, co_await sim::FetchEntries(client, options));
    AddToLog(fetched, options.read_committed, log);
    options.read_committed = options.read_committed && log.end < fetched.last_stable_offset;
    if (client->wall_ms() - log.read_ms > kMaxScanMs)
      co_return UnavailableError("{} is stuck at offset {} of {}", ToString(partition), log.end, end);
  }
  co_return log;
}

}  // namespace dohle::product::promises
