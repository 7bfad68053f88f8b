#include "lib/kafka/client/log_admin.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/messages/describe_log_dirs_request.h"
#include "lib/kafka/messages/describe_log_dirs_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::kafka::client {
namespace {

constexpr int64_t kLatest = -1;    // ListOffsetsRequest.LATEST_TIMESTAMP
constexpr int64_t kEarliest = -2;  // ListOffsetsRequest.EARLIEST_TIMESTAMP
constexpr size_t kMaxPartitionsPerRequest = 10'000;
constexpr size_t kMaxConcurrentBrokers = 16;
constexpr int32_t kTimeoutMs = 20'000;

using Key = std::pair<std::string_view, int32_t>;

ListOffsetsRequest OffsetsRequest(const std::vector<PartitionWithLeader>& partitions,
                                  const std::vector<size_t>& indexes, Slice slice, int64_t timestamp) {
  ListOffsetsRequest request;
  request.replica_id = -1;
  request.timeout_ms = kTimeoutMs;
  std::map<std::string_view, size_t> topics;
  for (size_t i = slice.begin; i < slice.end; ++i) {
    const PartitionWithLeader& wanted = partitions[indexes[i]];
    const auto [it, added] = topics.emplace(wanted.topic, request.topics.size());
    if (added) request.topics.emplace_back().name = wanted.topic;
    request.topics[it->second].partitions.push_back(
        {.partition_index = wanted.partition, .timestamp = timestamp});
  }
  return request;
}

LogDirDescription DescribeLogDir(NodeId broker,
                                 const DescribeLogDirsResponse::DescribeLogDirsResult& result) {
  LogDirDescription dir;
  dir.broker = broker;
  dir.path = std::string(result.log_dir);
  dir.status = StatusFromKafka(result.error_code);
  dir.total_bytes = result.total_bytes;
  dir.usable_bytes = result.usable_bytes;
  dir.cordoned = result.is_cordoned;
  dir.unreported_losses = result.unreported_losses;
  dir.set_aside_bytes = result.set_aside_bytes;
  for (const int32_t fenced : result.flushed_for_fenced) dir.flushed_for_fenced.emplace_back(fenced);
  for (const auto& topic : result.topics) {
    for (const auto& partition : topic.partitions) {
      (partition.is_future_key ? dir.future_replicas : dir.replicas)
          .push_back({CopyTopicName(topic.name), partition.partition_index, partition.partition_size});
    }
  }
  return dir;
}

env::Task<void> FillLogDirs(ClusterClient* client, NodeId broker, LogDirs* log_dirs) {
  DescribeLogDirsRequest request;
  request.topics.reset();  // Null requests all topics.
  auto response = co_await client->Call<DescribeLogDirsResponse>(Route::Broker(broker), std::move(request));
  log_dirs->status = response.ok() ? StatusFromKafka(response->message.error_code) : response.status();
  if (!log_dirs->status.ok()) co_return;
  for (const auto& result : response->message.results)
    log_dirs->dirs.push_back(DescribeLogDir(broker, result));
}

}  // namespace

env::Task<std::vector<StatusOr<int64_t>>> LogAdmin::LatestOffsets(
    std::vector<PartitionWithLeader> partitions) {
  return ListOffsets(std::move(partitions), kLatest);
}

env::Task<std::vector<StatusOr<int64_t>>> LogAdmin::LastStableOffsets(
    std::vector<PartitionWithLeader> partitions) {
  return ListOffsets(std::move(partitions), kLatest, /*read_committed=*/true);
}

env::Task<std::vector<StatusOr<int64_t>>> LogAdmin::EarliestOffsets(
    std::vector<PartitionWithLeader> partitions) {
  return ListOffsets(std::move(partitions), kEarliest);
}

env::Task<std::vector<StatusOr<int64_t>>> LogAdmin::ListOffsets(std::vector<PartitionWithLeader> partitions,
                                                                int64_t timestamp, bool read_committed) {
  std::vector<StatusOr<int64_t>> results(partitions.size(), UnavailableError("the partition has no leader"));
  std::map<NodeId, std::vector<size_t>> by_leader;
  for (size_t i = 0; i < partitions.size(); ++i) {
    if (partitions[i].leader != kNoNode) by_leader[partitions[i].leader].push_back(i);
  }
  for (const auto& [leader, indexes] : by_leader) {
    for (const Slice slice : SplitByCount(indexes.size(), kMaxPartitionsPerRequest)) {
      ListOffsetsRequest request = OffsetsRequest(partitions, indexes, slice, timestamp);
      request.isolation_level = read_committed ? 1 : 0;
      auto response = co_await client_.Call<ListOffsetsResponse>(Route::Broker(leader), std::move(request));
      absl::flat_hash_map<Key, size_t> requested;
      for (size_t i = slice.begin; i < slice.end; ++i) {
        const PartitionWithLeader& wanted = partitions[indexes[i]];
        requested[Key(wanted.topic, wanted.partition)] = indexes[i];
        if (!response.ok()) results[indexes[i]] = response.status();
      }
      if (!response.ok()) continue;
      for (const auto& topic : response->message.topics) {
        for (const auto& partition : topic.partitions) {
          const auto index = requested.find(Key(topic.name.view(), partition.partition_index));
          if (index == requested.end()) continue;
          const Status status = StatusFromKafka(partition.error_code);
          results[index->second] = status.ok() ? StatusOr<int64_t>(partition.offset) : status;
        }
      }
    }
  }
  co_return results;
}

env::Task<LogDirs> LogAdmin::DescribeLogDirsOf(NodeId broker) {
  LogDirs log_dirs;
  co_await FillLogDirs(&client_, broker, &log_dirs);
  co_return log_dirs;
}

env::Task<LogDirs> LogAdmin::DescribeLogDirs() {
  LogDirs log_dirs;
  StatusOr<ClusterView> view = co_await ServingBrokers(client_);
  if (!view.ok()) {
    log_dirs.status = view.status();
    co_return log_dirs;
  }
  std::vector<LogDirs> results(view->brokers.size());
  const auto describe = [&](size_t i) { return FillLogDirs(&client_, view->brokers[i].id, &results[i]); };
  co_await env::ForEachBounded(results.size(), kMaxConcurrentBrokers, describe);
  for (LogDirs& result : results) {
    log_dirs.status.Update(result.status);
    std::ranges::move(result.dirs, std::back_inserter(log_dirs.dirs));
  }
  co_return log_dirs;
}

}  // namespace dohle::kafka::client
