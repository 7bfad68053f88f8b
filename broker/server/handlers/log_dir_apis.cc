#include "broker/server/handlers/log_dir_apis.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/metadata/image.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/broker_config.h"
#include "broker/storage/files/partition_directory.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/alter_replica_log_dirs_request.h"
#include "lib/kafka/messages/alter_replica_log_dirs_response.h"
#include "lib/kafka/messages/describe_log_dirs_request.h"
#include "lib/kafka/messages/describe_log_dirs_response.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

using kafka::AlterReplicaLogDirsRequest;
using kafka::AlterReplicaLogDirsResponse;
using kafka::DescribeLogDirsRequest;
using kafka::DescribeLogDirsResponse;
using kafka::ErrorCode;

struct Destination {
  ErrorCode error = ErrorCode::kNone;
  DirectoryId directory_id;
};

env::Task<Destination> FindDestination(replica::ReplicaSet& replicas, const LiveConfig& live_config,
                                       std::string path) {
  Destination destination;
  const StatusOr<DirectoryId> found = co_await replicas.directories().Find(path);
  if (!found.ok()) {
    destination.error =
        absl::IsNotFound(found.status()) ? ErrorCode::kLogDirNotFound : ErrorCode::kKafkaStorageError;
  } else if (IsCordoned(live_config.Current()->config, path)) {
    destination.error = ErrorCode::kInvalidReplicaAssignment;
  } else {
    destination.directory_id = *found;
  }
  co_return destination;
}

env::Task<ErrorCode> Move(replica::ReplicaSet& replicas, const metadata::MetadataCache& metadata,
                          NodeId node_id, TopicPartition name, Destination destination) {
  if (!storage::FitsFutureDirectoryName(name)) co_return ErrorCode::kInvalidTopicException;
  if (destination.error != ErrorCode::kNone) co_return destination.error;
  const metadata::ImagePtr image = metadata.Current();
  const metadata::TopicImage* topic = image->topics.Find(name.topic);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(name.partition);
  if (registration == nullptr) co_return ErrorCode::kUnknownTopicOrPartition;
  const replica::TopicIdPartition id{topic->id, name.partition};
  const Status moved = co_await replicas.mover().MoveTo(id, destination.directory_id);
  if (moved.ok()) co_return ErrorCode::kNone;
  // kafka-reassign-partitions retries REPLICA_NOT_AVAILABLE until the replica exists. A replica in an offline
  // directory will never appear, so it needs a different error.
  const bool lost = registration->HasReplica(node_id) && !replicas.directories().offline()->paths.empty();
  const bool not_yet = absl::IsUnavailable(moved) && !lost;
  co_return not_yet ? ErrorCode::kReplicaNotAvailable : ErrorCode::kKafkaStorageError;
}

size_t CountDirectoryEntries(const AlterReplicaLogDirsRequest& request) {
  using Topic = AlterReplicaLogDirsRequest::AlterReplicaLogDirTopic;
  size_t entries = 0;
  for (const auto& directory : request.dirs)
    entries += std::max<size_t>(1, CountPartitionEntries(directory.topics, &Topic::name, &Topic::partitions));
  return entries;
}

// Returns the index of the last directory that names each partition. As in Apache Kafka, only that directory
// counts, so one request cannot move a replica back and forth.
env::Task<PartitionNameMap<size_t>> LastDirectories(const AlterReplicaLogDirsRequest& request) {
  PartitionNameMap<size_t> last;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (size_t i = 0; i < request.dirs.size(); ++i) {
    for (const auto& topic : request.dirs[i].topics) {
      for (const int32_t index : topic.partitions) {
        if (slice.IsOver()) co_await slice.Pause();
        last[PartitionName(topic.name.view(), index)] = i;
      }
    }
  }
  co_return last;
}

AlterReplicaLogDirsResponse RefuseMoves(RequestContext& context, const AlterReplicaLogDirsRequest& request,
                                        ErrorCode refusal) {
  AlterReplicaLogDirsResponse response;
  if (!AdmitEntries(context, CountDirectoryEntries(request))) return response;
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      auto& refused = response.results.emplace_back();
      refused.topic_name = topic.name;
      for (const int32_t index : topic.partitions) refused.partitions.push_back({index, Code(refusal)});
    }
  }
  return response;
}

// Serves AlterReplicaLogDirs (key 34), which moves replicas between this broker's log directories (KIP-113).
env::Task<AlterReplicaLogDirsResponse> HandleAlterReplicaLogDirs(RequestContext& context,
                                                                 const AlterReplicaLogDirsRequest& request,
                                                                 replica::ReplicaSet& replicas,
                                                                 const LiveConfig& live_config,
                                                                 const metadata::MetadataCache& metadata) {
  AlterReplicaLogDirsResponse response;
  if (!AdmitEntries(context, CountDirectoryEntries(request))) co_return response;
  const NodeId node_id = live_config.startup_config().config.node_id;
  PartitionNameMap<size_t> remaining = co_await LastDirectories(request);
  std::map<std::string, AlterReplicaLogDirsResponse::AlterReplicaLogDirTopicResult> results;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (size_t i = 0; i < request.dirs.size(); ++i) {
    if (slice.IsOver()) co_await slice.Pause();
    const auto& directory = request.dirs[i];
    std::string path(directory.path.view());
    const Destination destination = co_await FindDestination(replicas, live_config, std::move(path));
    for (const auto& topic : directory.topics) {
      if (slice.IsOver()) co_await slice.Pause();
      std::string name(topic.name.view());
      AlterReplicaLogDirsResponse::AlterReplicaLogDirTopicResult& result = results[name];
      result.topic_name = topic.name;
      for (const int32_t index : topic.partitions) {
        if (slice.IsOver()) co_await slice.Pause();
        const auto entry = remaining.find(PartitionName(topic.name.view(), index));
        if (entry == remaining.end() || entry->second != i) continue;
        remaining.erase(entry);
        const TopicPartition partition{name, PartitionIndex(index)};
        const ErrorCode error = co_await Move(replicas, metadata, node_id, partition, destination);
        AlterReplicaLogDirsResponse::AlterReplicaLogDirPartitionResult& moved =
            result.partitions.emplace_back();
        moved.partition_index = index;
        moved.error_code = Code(error);
      }
    }
  }
  for (auto& [name, result] : results) response.results.push_back(std::move(result));
  co_return response;
}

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

// Serves DescribeLogDirs (key 35), which returns the capacity of each log directory and the sizes of its
// replicas.
env::Task<DescribeLogDirsResponse> HandleDescribeLogDirs(RequestContext& context,
                                                         const DescribeLogDirsRequest& request,
                                                         replica::ReplicaSet& replicas,
                                                         const LiveConfig& live_config,
                                                         replica::LossWatcher& losses) {
  DescribeLogDirsResponse response;
  const bool all = !request.topics;
  PartitionNameMap<bool> wanted;
  if (!all) {
    using Topic = DescribeLogDirsRequest::DescribableLogDirTopic;
    if (!AdmitEntries(context, CountPartitionEntries(*request.topics, &Topic::topic, &Topic::partitions)))
      co_return response;
    wanted = co_await RequestedPartitions(request);
  }
  // Some libraries fail on a tagged field that they do not know.
  const bool with_extensions = context.connection.client_software_name == kafka::kDohleSoftwareName;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const replica::DirectorySummary& directory : co_await replicas.directories().Describe()) {
    DescribeLogDirsResponse::DescribeLogDirsResult result;
    result.log_dir = kafka::Text::Copy(directory.path);
    result.total_bytes = directory.total_bytes;
    result.usable_bytes = directory.usable_bytes;
    if (directory.offline) {
      result.error_code = Code(kafka::ErrorCode::kKafkaStorageError);
      response.results.push_back(std::move(result));
      continue;
    }
    result.is_cordoned = IsCordoned(live_config.Current()->config, directory.path);
    if (with_extensions) {
      result.set_aside_bytes = directory.set_aside_bytes;
      for (const NodeId broker : replicas.FlushedForFenced())
        result.flushed_for_fenced.push_back(broker.value());
    }
    std::map<std::string, DescribeLogDirsResponse::DescribeLogDirsTopic> topics;
    const auto add = [&](const TopicPartition& partition, uint64_t size_bytes, int64_t lag, bool future) {
      const int32_t index = partition.partition.value();
      if (!all && !wanted.contains(PartitionName(partition.topic, index))) return;
      DescribeLogDirsResponse::DescribeLogDirsTopic& topic = topics[partition.topic];
      topic.name = kafka::Text::Copy(partition.topic);
      DescribeLogDirsResponse::DescribeLogDirsPartition& described = topic.partitions.emplace_back();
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
  for (DescribeLogDirsResponse::DescribeLogDirsResult& result : response.results) {
    if (!result.is_cordoned || !with_extensions) continue;
    result.unreported_losses = co_await losses.CountUnreported();
    // The operator keeps the volumes while this count is positive, which also protects the possible last copies.
    result.unreported_losses += co_await replicas.disposal().CountLastCopies();
    break;
  }
  co_return response;
}

}  // namespace

void AddLogDirApis(ApiTable& table, replica::ReplicaSet& replicas, const LiveConfig& live_config,
                   const metadata::MetadataCache& metadata, replica::LossWatcher& losses) {
  table.Add(Route::kLocal, {1, 5}, OnCluster(AclOperation::kDescribe), &HandleDescribeLogDirs, replicas,
            live_config, losses);
  table.Add(Route::kLocal, {1, 2}, {OnCluster(AclOperation::kAlter), &RefuseMoves},
            &HandleAlterReplicaLogDirs, replicas, live_config, metadata);
}

}  // namespace dohle::server
