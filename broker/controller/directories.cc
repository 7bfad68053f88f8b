#include "broker/controller/directories.h"

#include <set>
#include <utility>

#include "broker/controller/partition_change.h"

namespace dohle::controller {
namespace {

ApiError AssignOne(const DecisionContext& context, NodeId broker, const DirectoryId& directory,
                   const TopicId& topic_id, PartitionIndex index, RecordList* records) {
  const TopicImage* topic = context.image.topics.Find(topic_id);
  if (topic == nullptr) return ApiError(ErrorCode::kUnknownTopicId);
  const PartitionRegistration* partition = topic->Partition(index);
  if (partition == nullptr) return ApiError(ErrorCode::kUnknownTopicOrPartition);
  if (!partition->HasReplica(broker)) return ApiError(ErrorCode::kNotLeaderOrFollower);
  const PartitionView view{*topic, index, *partition, ElectionSettingsOf(context, *topic)};
  PartitionChange change{.directory = std::pair(broker, directory)};
  if (!HasOnlineDirectory(context.image, broker, directory)) {
    // The replica is in an offline directory, so the same record removes it from the ISR.
    change.broker.removed = broker;
    change.election = AllowedElection(view.settings);
  }
  AppendPartitionChange(context, view, change, records);
  return ApiError();
}

}  // namespace

Decision<kafka::AssignReplicasToDirsResponse> AssignReplicasToDirs(
    const DecisionContext& context, const kafka::AssignReplicasToDirsRequest& request) {
  const NodeId broker(request.broker_id);
  ApiError error = CheckBrokerEpoch(context, broker, BrokerEpoch(request.broker_epoch));
  if (context.metadata_version() < kDirectoryAssignmentVersion)
    error = ApiError(ErrorCode::kUnsupportedVersion);
  if (!error.ok()) return Reject<kafka::AssignReplicasToDirsResponse>(error);
  Decision<kafka::AssignReplicasToDirsResponse> decision;
  std::set<std::pair<TopicId, int32_t>> changed;
  for (const auto& directory : request.directories) {
    auto& directory_result = decision.response.directories.emplace_back();
    directory_result.id = directory.id;
    for (const auto& topic : directory.topics) {
      auto& topic_result = directory_result.topics.emplace_back();
      topic_result.topic_id = topic.topic_id;
      for (const auto& partition : topic.partitions) {
        auto& result = topic_result.partitions.emplace_back();
        result.partition_index = partition.partition_index;
        // All records are derived from the same image, so a partition can change only once.
        if (changed.contains({topic.topic_id, partition.partition_index})) {
          SetError(ApiError(ErrorCode::kInvalidRequest), &result);
          continue;
        }
        const size_t records_before = decision.records.size();
        SetError(AssignOne(context, broker, directory.id, topic.topic_id,
                           PartitionIndex(partition.partition_index), &decision.records),
                 &result);
        if (decision.records.size() > records_before)
          changed.emplace(topic.topic_id, partition.partition_index);
      }
      DOHLE_CHECK(topic_result.partitions.size() == topic.partitions.size());
    }
  }
  DOHLE_CHECK(decision.records.size() == changed.size());
  return decision;
}

}  // namespace dohle::controller
