#include "lib/kafka/lag/log_reader.h"

#include <map>
#include <string_view>
#include <utility>

#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/partition_history.h"
#include "lib/kafka/replica_id.h"

namespace dohle::kafka::lag {
namespace {

constexpr VersionRange kFetchByTopicName{7, 12};
constexpr int64_t kLatestOffsetTimestamp = -1;

FetchRequest ToFetchRequest(const std::vector<BatchRequest>& requests) {
  FetchRequest fetch;
  fetch.replica_id = kDebuggingReplicaId;
  for (const BatchRequest& request : requests) {
    // The order of the partitions must be kept, even if a topic then appears several times.
    if (fetch.topics.empty() || fetch.topics.back().topic.view() != request.partition.topic) {
      fetch.topics.emplace_back().topic = request.partition.topic;
    }
    fetch.topics.back().partitions.push_back({.partition = request.partition.partition.value(),
                                              .fetch_offset = request.offset,
                                              .partition_max_bytes = request.max_bytes});
  }
  return fetch;
}

}  // namespace

env::Task<std::vector<std::optional<LogBounds>>> RemoteLogReader::ReadBounds(
    NodeId leader, std::vector<TopicPartition> partitions) {
  std::vector<client::PartitionWithLeader> wanted;
  for (TopicPartition& partition : partitions) {
    wanted.push_back({std::move(partition.topic), partition.partition.value(), leader});
  }
  client::LogAdmin admin(*client_);
  std::vector<std::optional<LogBounds>> bounds(wanted.size());
  bool recovered = true;
  for (int attempt = 0; attempt < 2 && std::exchange(recovered, false); ++attempt) {
    // Both offsets only grow, so reading the start first guarantees that it does not exceed the end.
    const std::vector<StatusOr<int64_t>> starts = co_await admin.EarliestOffsets(wanted);
    const std::vector<StatusOr<int64_t>> ends = co_await admin.LatestOffsets(wanted);
    // This offset is read last, so that it is below the end only if a transaction is open.
    const std::vector<StatusOr<int64_t>> stable = co_await admin.LastStableOffsets(wanted);
    for (size_t i = 0; i < wanted.size(); ++i) {
      if (starts[i].ok() && ends[i].ok() && stable[i].ok())
        bounds[i] = LogBounds{*starts[i], *ends[i], *stable[i]};
      // The first request fails on an idle connection that the leader has forgotten in a power failure.
      recovered |= !starts[i].ok() && stable[i].ok();
    }
  }
  co_return bounds;
}

env::Task<std::vector<std::optional<std::string>>> RemoteLogReader::ReadHistories(
    NodeId leader, std::vector<TopicPartition> partitions) {
  ListOffsetsRequest request;
  request.replica_id = kDebuggingReplicaId;
  request.history_format = Text(PartitionHistory::kFormat);
  std::map<std::pair<std::string_view, int32_t>, size_t> indexes;
  for (size_t i = 0; i < partitions.size(); ++i) {
    const auto& [topic, index] = partitions[i];
    if (request.topics.empty() || request.topics.back().name.view() != topic)
      request.topics.emplace_back().name = topic;
    request.topics.back().partitions.push_back(
        {.partition_index = index.value(), .timestamp = kLatestOffsetTimestamp});
    indexes[{topic, index.value()}] = i;
  }
  const auto response = co_await client_->Call<ListOffsetsResponse>(
      client::Route::Broker(leader), std::move(request), ListOffsetsRequest::kVersions);
  std::vector<std::optional<std::string>> histories(partitions.size());
  if (!response.ok()) co_return histories;
  for (const auto& topic : response->message.topics) {
    for (const auto& partition : topic.partitions) {
      const auto index = indexes.find({topic.name.view(), partition.partition_index});
      if (index == indexes.end() || partition.error_code != 0) continue;
      histories[index->second].emplace(partition.history ? partition.history->view() : std::string_view());
    }
  }
  co_return histories;
}

env::Task<std::vector<std::optional<FetchedBatches>>> RemoteLogReader::ReadBatches(
    NodeId leader, std::vector<BatchRequest> requests, bool read_committed) {
  std::vector<std::optional<FetchedBatches>> batches(requests.size());
  FetchRequest fetch = ToFetchRequest(requests);
  fetch.isolation_level = read_committed ? 1 : 0;
  const auto response = co_await client_->Call<FetchResponse>(client::Route::Broker(leader), std::move(fetch),
                                                              kFetchByTopicName);
  if (!response.ok() || response->message.error_code != 0) co_return batches;
  std::map<std::pair<std::string_view, int32_t>, size_t> indexes;
  for (size_t i = 0; i < requests.size(); ++i) {
    indexes[{requests[i].partition.topic, requests[i].partition.partition.value()}] = i;
  }
  for (const auto& topic : response->message.responses) {
    for (const auto& partition : topic.partitions) {
      const auto index = indexes.find({topic.topic.view(), partition.partition_index});
      const bool not_local = partition.error_code == ToCode(ErrorCode::kOffsetOutOfRange);
      if (index == indexes.end() || (partition.error_code != 0 && !not_local)) continue;
      FetchedBatches& fetched = batches[index->second].emplace();
      fetched.not_local = not_local;
      if (partition.records) fetched.bytes = partition.records->contiguous();
      if (!partition.aborted_transactions) continue;
      for (const auto& aborted : *partition.aborted_transactions)
        fetched.aborted.emplace_back(aborted.first_offset, aborted.producer_id);
    }
  }
  co_return batches;
}

}  // namespace dohle::kafka::lag
