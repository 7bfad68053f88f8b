#include "broker/server/handlers/describe_log_dirs.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/replica/replica_set.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/config/cordoned_log_dirs.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/request_context.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/describe_log_dirs_request.h"
#include "lib/kafka/messages/describe_log_dirs_response.h"

namespace dohle::server {
namespace {

using kafka::DescribeLogDirsRequest;
using Response = kafka::DescribeLogDirsResponse;

env::Task<PartitionNameMap<bool>> RequestedPartitions(const DescribeLogDirsRequest& request) {
  PartitionNameMap<bool> requested;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : *request.topics) {
    for (const int32_t partition : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      requested[PartitionName(topic.topic.view(), partition)] = true;
    }
  }
  co_return requested;
}

}  // namespace

env::Task<Response> DescribeLogDirsHandler::Handle(RequestContext& context,
                                                   const DescribeLogDirsRequest& request) {
  Response response;
  const bool all = !request.topics;
  PartitionNameMap<bool> wanted;
  if (!all) {
    using Topic = DescribeLogDirsRequest::DescribableLogDirTopic;
    if (!AdmitEntries(context, CountPartitionEntries(*request.topics, &Topic::topic, &Topic::partitions)))
      co_return response;
    wanted = co_await RequestedPartitions(request);
  }
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const replica::DirectorySummary& directory :
       co_await context.services.replicas.DescribeDirectories()) {
    Response::DescribeLogDirsResult result;
    result.log_dir = kafka::Text::Copy(directory.path);
    result.total_bytes = directory.total_bytes;
    result.usable_bytes = directory.usable_bytes;
    if (directory.offline) {
      result.error_code = Code(kafka::ErrorCode::kKafkaStorageError);
      response.results.push_back(std::move(result));
      continue;
    }
    result.is_cordoned = IsCordoned(context.services.live_config.Current()->config, directory.path);
    std::map<std::string, Response::DescribeLogDirsTopic> topics;
    const auto add = [&](const TopicPartition& partition, uint64_t size_bytes, int64_t lag, bool future) {
      const int32_t index = partition.partition.value();
      if (!all && !wanted.contains(PartitionName(partition.topic, index))) return;
      Response::DescribeLogDirsTopic& topic = topics[partition.topic];
      topic.name = kafka::Text::Copy(partition.topic);
      Response::DescribeLogDirsPartition& described = topic.partitions.emplace_back();
      described.partition_index = index;
      described.partition_size = static_cast<int64_t>(size_bytes);
      described.offset_lag = lag;
      described.is_future_key = future;
    };
    // The offset lag of a current replica is 0, because its log end offset is never below its high watermark.
    for (const replica::PartitionSummary& partition : directory.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      add(partition.partition, partition.size_bytes, 0, false);
    }
    for (const auto& [partition, future] : directory.futures)
      add(partition, future.size_bytes, future.offset_lag, true);
    for (auto& [name, topic] : topics) result.topics.push_back(std::move(topic));
    response.results.push_back(std::move(result));
  }
  co_return response;
}

}  // namespace dohle::server
