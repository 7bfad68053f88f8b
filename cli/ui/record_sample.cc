#include "cli/ui/record_sample.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/escaping.h"
#include "cli/topic/record_printer.h"
#include "cli/ui/snapshot.h"
#include "lib/base/check.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/fetch_request.h"

namespace dohle::ui {
namespace {

using kafka::client::PartitionWithLeader;

constexpr size_t kSampledRecords = 20;
constexpr int kSampledPartitions = 16;
constexpr int kFetchesPerPartition = 20;
constexpr int32_t kSampleFetchBytes = 1 << 20;
constexpr size_t kMaxSampledBatchBytes = 32 << 20;  // This limits the size after decompression.
constexpr absl::Duration kSampleTime = absl::Seconds(10);
constexpr size_t kShownKeyBytes = 256, kShownValueBytes = 8192, kShownHeaders = 16;
// Decoding a header takes memory even if the header is empty.
constexpr int32_t kMaxDecodedHeaders = 10'000;

std::string BytesJson(std::optional<std::string_view> bytes, size_t limit) {
  if (!bytes) return "null";
  return fmt::format(R"([{},"{}"])", bytes->size(),
                     absl::Base64Escape({bytes->data(), std::min(bytes->size(), limit)}));
}

struct SampledRecord {
  std::string json;
  std::optional<decode::EncodedField> key = {}, value = {};
};

struct SampledRecords {
  bool to_decode = false;
  std::multimap<int64_t, SampledRecord> by_time = {};
};

// Adds the result for the key or the value to the JSON object of its record.
env::Task<void> AddDecoded(decode::RecordDecoder* decoder, const decode::EncodedField* field,
                           const char* name, bool in_time, std::string* json) {
  if (in_time && decoder->NeedsSchema(*field)) co_await decoder->FetchSchema(field);
  decode::DecodedField decoded;
  decoded.error = "decoding the newer records has taken too long";
  if (in_time) decoded = decoder->Decode(*field);
  DOHLE_CHECK(json->ends_with('}'));
  json->insert(json->size() - 1,
               decoded.error.empty()
                   ? fmt::format(R"(,"{}Json":{})", name, BytesJson(decoded.json, kShownValueBytes))
                   : fmt::format(R"(,"{}Error":{})", name, Quoted(decoded.error)));
}

// Returns the JSON array of the records without its closing bracket, with the newest record first.
env::Task<std::string> ListRecords(SampledRecords* records, decode::RecordDecoder* decoder,
                                   const env::Clock* clock) {
  const env::MonotonicTime deadline = clock->Now() + kSampleTime;
  std::string list = "[";
  for (auto entry = records->by_time.rbegin(); entry != records->by_time.rend(); ++entry) {
    SampledRecord& record = entry->second;
    if (record.value)
      co_await AddDecoded(decoder, &*record.value, "value", clock->Now() < deadline, &record.json);
    if (record.key) co_await AddDecoded(decoder, &*record.key, "key", clock->Now() < deadline, &record.json);
    AppendElement(record.json, list);
  }
  co_return list;
}

// Adds the first `count` records of `range` to `records`, and keeps only the newest of all.
env::Task<Status> SamplePartition(kafka::client::ClusterClient* client, PartitionWithLeader partition,
                                  cli::UnreadRange range, size_t count, bool read_committed,
                                  env::MonotonicTime deadline, const env::Clock* clock,
                                  SampledRecords* records) {
  const auto keep = [&](const kafka::Record& record) {
    SampledRecord sampled{RecordJson(partition.partition, record)};
    if (records->to_decode) {
      sampled.key = decode::EncodedFieldOf(record, decode::RecordPart::kKey);
      sampled.value = decode::EncodedFieldOf(record, decode::RecordPart::kValue);
    }
    records->by_time.emplace(record.timestamp_ms, std::move(sampled));
    if (records->by_time.size() > kSampledRecords) records->by_time.erase(records->by_time.begin());
    return --count > 0;
  };
  for (int fetches = 0; count > 0 && range.next < range.end; ++fetches) {
    if (fetches == kFetchesPerPartition || clock->Now() >= deadline)
      co_return absl::DeadlineExceededError("its leader did not return the records in time");
    // The broker waits only if it must first download the records from the object store.
    kafka::FetchRequest request{.max_wait_ms = 500,
                                .min_bytes = 1,
                                .max_bytes = kSampleFetchBytes,
                                .isolation_level = read_committed};
    request.topics.emplace_back().topic = partition.topic;
    request.topics[0].partitions.push_back({.partition = partition.partition,
                                            .fetch_offset = range.next,
                                            .partition_max_bytes = kSampleFetchBytes});
    auto call = client->Call<kafka::FetchResponse>(kafka::client::Route::Broker(partition.leader),
                                                   std::move(request), {7, 12});
    const auto response = co_await std::move(call);
    if (!response.ok()) co_return response.status();
    DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(response->message.error_code));
    const auto& topics = response->message.responses;
    if (topics.empty() || topics[0].partitions.empty()) continue;  // A quota has delayed the records.
    const kafka::FetchResponse::PartitionData& data = topics[0].partitions[0];
    DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(data.error_code));
    DOHLE_CO_RETURN_IF_ERROR(cli::VisitRecords(data, kMaxSampledBatchBytes, range, keep));
    range.end = std::min(range.end, data.high_watermark);
  }
  co_return OkStatus();
}

}  // namespace

std::string RecordJson(int32_t partition, const kafka::Record& record) {
  std::string headers = "[";
  if (record.headers.count <= kMaxDecodedHeaders) {
    const std::vector<kafka::RecordHeader> all = record.headers.Decode();
    for (size_t i = 0; i < std::min(all.size(), kShownHeaders); ++i) {
      AppendElement(fmt::format("[{},{}]", BytesJson(all[i].key, kShownKeyBytes),
                                BytesJson(all[i].value, kShownKeyBytes)),
                    headers);
    }
  }
  return fmt::format(
      R"({{"partition":{},"offset":"{}","time":{},"key":{},"value":{},"headerCount":{},"headers":{}]}})",
      partition, record.offset.value(), record.timestamp_ms, BytesJson(record.key, kShownKeyBytes),
      BytesJson(record.value, kShownValueBytes), record.headers.count, headers);
}

env::Task<std::string> SampleRecords(kafka::client::ClusterClient* client, const env::Clock* clock,
                                     decode::RecordDecoder* decoder,
                                     std::vector<PartitionWithLeader> partitions,
                                     std::optional<int64_t> offset) {
  const env::MonotonicTime deadline = clock->Now() + kSampleTime;
  kafka::client::LogAdmin admin(*client);
  const std::vector<StatusOr<int64_t>> starts = co_await admin.EarliestOffsets(partitions);
  const std::vector<StatusOr<int64_t>> stable = co_await admin.LastStableOffsets(partitions);
  SampledRecords records{.to_decode = decoder != nullptr};
  std::string notes = "[";
  int sampled = 0, failed = 0;
  bool leader_moved = false;
  for (size_t i = 0; i < partitions.size(); ++i) {
    Status status = starts[i].ok() ? stable[i].status() : starts[i].status();
    if (status.ok() && (offset || *starts[i] < *stable[i])) {
      if (++sampled > kSampledPartitions) {
        AppendElement(
            Quoted(fmt::format("The partitions from {} on were not read. Select one to see its records.",
                               partitions[i].partition)),
            notes);
        break;
      }
      const int64_t first = offset.value_or(*stable[i] - static_cast<int64_t>(kSampledRecords));
      const cli::UnreadRange range{std::max(first, *starts[i]), offset ? INT64_MAX : *stable[i]};
      // A group that has passed the last stable offset also reads uncommitted records.
      status =
          co_await SamplePartition(client, partitions[i], range, offset ? 1 : kSampledRecords,
                                   /*read_committed=*/range.next < *stable[i], deadline, clock, &records);
    }
    leader_moved |= kafka::client::KafkaError(status) == kafka::ErrorCode::kNotLeaderOrFollower;
    if (!status.ok() && ++failed == 1) {
      AppendElement(
          Quoted(fmt::format("Cannot read partition {}: {}", partitions[i].partition, Message(status))),
          notes);
    }
  }
  if (failed > 1)
    AppendElement(Quoted(fmt::format("In all, {} partitions could not be read.", failed)), notes);
  const std::string list = co_await ListRecords(&records, decoder, clock);
  co_return fmt::format(R"({{"records":{}],"notes":{}]{}}})", list, notes,
                        leader_moved ? R"(,"leaderMoved":true)" : "");
}

}  // namespace dohle::ui
