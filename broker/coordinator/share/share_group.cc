#include "broker/coordinator/share/share_group.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/state/responses.h"
#include "lib/kafka/messages/share_group_current_member_assignment_value.h"
#include "lib/kafka/messages/share_group_member_metadata_value.h"
#include "lib/kafka/messages/share_group_metadata_value.h"
#include "lib/kafka/messages/share_group_state_partition_metadata_value.h"
#include "lib/kafka/messages/share_group_target_assignment_member_value.h"

namespace dohle::coordinator {

size_t ShareTopicBytes(const ShareTopics& topics, std::string_view group_id) {
  // A share coordinator does not know which client has created a state. Each state therefore counts about twice here, so
  // that the budget of one address cannot fill the memory of the share coordinators.
  const size_t bytes_per_partition = 768 + 2 * group_id.size();
  size_t bytes = 0;
  for (const auto& [id, topic] : topics) {
    bytes += 256 + topic.name.size() +
             bytes_per_partition * (topic.initializing.size() + topic.initialized.size());
  }
  return bytes;
}

void AddPartitionIndexes(const std::vector<int32_t>& added, std::vector<int32_t>* partitions) {
  partitions->insert(partitions->end(), added.begin(), added.end());
  std::ranges::sort(*partitions);
  partitions->erase(std::unique(partitions->begin(), partitions->end()), partitions->end());
}

MemberSummary ShareGroup::SummarizeMembers(const SubscriptionParser::Filter& keep) const {
  MemberSummary summary = MemberGroup::SummarizeMembers(keep);
  for (const auto& [topic_id, topic] : state_topics_) {
    for (const int32_t partition : topic.initialized)
      summary.share_partitions.emplace_back(topic_id, partition);
  }
  return summary;
}

std::vector<Record> ShareGroup::Tombstones() const {
  std::vector<Record> records = MemberGroup::Tombstones();
  records.push_back(KeyedTombstone({kShareTopicsRecordType, id()}));
  return records;
}

void ShareGroup::Revert(WritePosition last_kept) {
  MemberGroup::Revert(last_kept);
  activity.target_is_checked = false;
}

size_t ShareGroup::MemberBytes(std::string_view member_id, const ShareMemberMetadata& metadata) const {
  return BareMemberBytes(id().size(), member_id.size()) + NameListBytes(metadata.topics) +
         metadata.client_id.size() + metadata.client_host.size() +
         (metadata.rack_id ? metadata.rack_id->size() : 0);
}

bool ShareGroup::Subscribes(const ShareMember& member, std::string_view topic) {
  return std::binary_search(member.metadata.topics.begin(), member.metadata.topics.end(), topic);
}

bool ShareGroup::IsInitialized(const AssignedPartition& partition) const {
  const auto found = state_topics_.find(partition.topic);
  return found != state_topics_.end() &&
         std::ranges::binary_search(found->second.initialized, partition.partition);
}

void ShareGroup::SetStateTopics(ShareTopics topics) {
  CountBytes(ShareTopicBytes(state_topics_, id()), false);
  std::swap(state_topics_, topics);
  CountBytes(ShareTopicBytes(state_topics_, id()), true);
  activity.initialized_hash.reset();
  activity.target_is_checked = false;
  Remember([this, old = std::move(topics)]() mutable { SetStateTopics(std::move(old)); });
}

Record ShareGroup::EncodeEpoch() const {
  return KeyedRecord({kRecordTypes.epoch, id()}, kafka::ShareGroupMetadataValue{epoch(), metadata_hash()});
}

Record ShareGroup::EncodeMetadata(const ShareMember& member) const {
  kafka::ShareGroupMemberMetadataValue value;
  value.rack_id = OwnOptional(member.metadata.rack_id);
  value.client_id = member.metadata.client_id;
  value.client_host = member.metadata.client_host;
  value.subscribed_topic_names.assign(member.metadata.topics.begin(), member.metadata.topics.end());
  return KeyedRecord({kRecordTypes.member, id(), member.id}, value);
}

Record ShareGroup::EncodeTarget(const ShareMember& member) const {
  kafka::ShareGroupTargetAssignmentMemberValue value;
  for (const AssignedPartition& partition : member.target) ListPartition(partition, value.topic_partitions);
  return KeyedRecord({kRecordTypes.target, id(), member.id}, value);
}

Record ShareGroup::EncodeCurrent(const ShareMember& member) const {
  DOHLE_CHECK(member.current.state == ReconciliationState::kStable && member.current.revoking.empty());
  kafka::ShareGroupCurrentMemberAssignmentValue value;
  value.member_epoch = member.current.epoch;
  value.previous_member_epoch = member.current.previous_epoch;
  for (const OwnedPartition& owned : member.current.assigned)
    ListPartition(owned.id, value.assigned_partitions);
  return KeyedRecord({kRecordTypes.current, id(), member.id}, value);
}

Record ShareGroup::EncodeStateTopics() const {
  kafka::ShareGroupStatePartitionMetadataValue value;
  for (const auto& [topic_id, topic] : state_topics_) {
    if (!topic.initializing.empty())
      value.initializing_topics.push_back({topic_id, topic.name, topic.initializing});
    if (!topic.initialized.empty())
      value.initialized_topics.push_back({topic_id, topic.name, topic.initialized});
    if (topic.deleting) value.deleting_topics.push_back({topic_id, topic.name});
  }
  Record record = KeyedRecord({kShareTopicsRecordType, id()}, value);
  // Without this record, the group would initialise its states again, which discards their start offsets.
  record.durable = true;
  return record;
}

StatusOr<ShareMemberMetadata> DecodeShareMemberRecord(std::string_view value) {
  kafka::ShareGroupMemberMetadataValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  return ShareMemberMetadata{CopyOptional(written.rack_id), std::string(written.client_id.view()),
                             std::string(written.client_host.view()),
                             SortedTopicNames(written.subscribed_topic_names)};
}

StatusOr<AssignedPartitions> DecodeShareTargetRecord(std::string_view value) {
  kafka::ShareGroupTargetAssignmentMemberValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  return FlattenPartitions(written.topic_partitions);
}

StatusOr<CurrentAssignment> DecodeShareAssignmentRecord(std::string_view value) {
  kafka::ShareGroupCurrentMemberAssignmentValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  // Members of share groups are always stable, and no decision depends on the epochs of their partitions.
  CurrentAssignment current{.epoch = written.member_epoch, .previous_epoch = written.previous_member_epoch};
  for (const AssignedPartition& partition : FlattenPartitions(written.assigned_partitions))
    current.assigned.push_back({partition, current.epoch});
  return current;
}

StatusOr<ShareTopics> DecodeShareTopicsRecord(std::string_view value) {
  kafka::ShareGroupStatePartitionMetadataValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  ShareTopics topics;
  const auto entry = [&topics](const auto& listed) -> ShareTopic& {
    ShareTopic& topic = topics[listed.topic_id];
    topic.name = listed.topic_name.view();
    return topic;
  };
  for (const auto& listed : written.deleting_topics) entry(listed).deleting = true;
  for (const auto& listed : written.initializing_topics) {
    if (!listed.partitions.empty()) AddPartitionIndexes(listed.partitions, &entry(listed).initializing);
  }
  for (const auto& listed : written.initialized_topics) {
    if (!listed.partitions.empty()) AddPartitionIndexes(listed.partitions, &entry(listed).initialized);
  }
  return topics;
}

}  // namespace dohle::coordinator
