#include "broker/server/handlers/alter_replica_log_dirs.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/metadata/image.h"
#include "broker/replica/replica_set.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/config/cordoned_log_dirs.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/request_context.h"
#include "broker/storage/partition_directory.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/alter_replica_log_dirs_request.h"
#include "lib/kafka/messages/alter_replica_log_dirs_response.h"

namespace dohle::server {
namespace {

using kafka::AlterReplicaLogDirsRequest;
using kafka::ErrorCode;
using Response = kafka::AlterReplicaLogDirsResponse;

struct Destination {
  ErrorCode error = ErrorCode::kNone;
  DirectoryId directory_id;
};

env::Task<Destination> FindDestination(const Services& services, std::string path) {
  Destination destination;
  const StatusOr<DirectoryId> found = co_await services.replicas.FindDirectory(path);
  if (!found.ok()) {
    destination.error =
        absl::IsNotFound(found.status()) ? ErrorCode::kLogDirNotFound : ErrorCode::kKafkaStorageError;
  } else if (IsCordoned(services.live_config.Current()->config, path)) {
    destination.error = ErrorCode::kInvalidReplicaAssignment;
  } else {
    destination.directory_id = *found;
  }
  co_return destination;
}

env::Task<ErrorCode> Move(const Services& services, TopicPartition name, Destination destination) {
  if (!storage::FitsFutureDirectoryName(name)) co_return ErrorCode::kInvalidTopicException;
  if (destination.error != ErrorCode::kNone) co_return destination.error;
  const metadata::ImagePtr image = services.metadata.Current();
  const metadata::TopicImage* topic = image->topics.Find(name.topic);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(name.partition);
  if (registration == nullptr) co_return ErrorCode::kUnknownTopicOrPartition;
  const replica::TopicIdPartition id{topic->id, name.partition};
  const Status moved = co_await services.replicas.MoveTo(id, destination.directory_id);
  if (moved.ok()) co_return ErrorCode::kNone;
  // kafka-reassign-partitions retries REPLICA_NOT_AVAILABLE until the replica exists. A replica in an offline
  // directory will never appear, so it needs a different error.
  const bool lost =
      registration->HasReplica(services.node_id) && !services.replicas.offline_directories()->paths.empty();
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

}  // namespace

env::Task<Response> AlterReplicaLogDirsHandler::Handle(RequestContext& context,
                                                       const AlterReplicaLogDirsRequest& request) {
  Response response;
  if (!AdmitEntries(context, CountDirectoryEntries(request))) co_return response;
  PartitionNameMap<size_t> unanswered = co_await LastDirectories(request);
  std::map<std::string, Response::AlterReplicaLogDirTopicResult> results;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (size_t i = 0; i < request.dirs.size(); ++i) {
    if (slice.IsOver()) co_await slice.Pause();
    const auto& directory = request.dirs[i];
    std::string path(directory.path.view());
    const Destination destination = co_await FindDestination(context.services, std::move(path));
    for (const auto& topic : directory.topics) {
      if (slice.IsOver()) co_await slice.Pause();
      std::string name(topic.name.view());
      Response::AlterReplicaLogDirTopicResult& result = results[name];
      result.topic_name = topic.name;
      for (const int32_t index : topic.partitions) {
        if (slice.IsOver()) co_await slice.Pause();
        const auto entry = unanswered.find(PartitionName(topic.name.view(), index));
        if (entry == unanswered.end() || entry->second != i) continue;
        unanswered.erase(entry);
        const TopicPartition partition{name, PartitionIndex(index)};
        const ErrorCode error = co_await Move(context.services, partition, destination);
        Response::AlterReplicaLogDirPartitionResult& moved = result.partitions.emplace_back();
        moved.partition_index = index;
        moved.error_code = Code(error);
      }
    }
  }
  for (auto& [name, result] : results) response.results.push_back(std::move(result));
  co_return response;
}

}  // namespace dohle::server
