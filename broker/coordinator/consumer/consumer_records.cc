#include "broker/coordinator/consumer/consumer_records.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/state/group_records.h"
#include "broker/coordinator/state/responses.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_group_current_member_assignment_value.h"
#include "lib/kafka/messages/consumer_group_member_metadata_value.h"
#include "lib/kafka/messages/consumer_group_metadata_value.h"
#include "lib/kafka/messages/consumer_group_regular_expression_value.h"
#include "lib/kafka/messages/consumer_group_target_assignment_member_value.h"

namespace dohle::coordinator {
namespace {

using CurrentAssignmentValue = kafka::ConsumerGroupCurrentMemberAssignmentValue;

std::vector<CurrentAssignmentValue::TopicPartitions> EncodeOwned(const OwnedPartitions& owned) {
  std::vector<CurrentAssignmentValue::TopicPartitions> topics;
  for (const OwnedPartition& partition : owned) {
    ListPartition(partition.id, topics);
    topics.back().assignment_epochs->push_back(partition.epoch);
  }
  return topics;
}

OwnedPartitions DecodeOwned(const std::vector<CurrentAssignmentValue::TopicPartitions>& topics,
                            int32_t member_epoch) {
  OwnedPartitions owned;
  for (const auto& topic : topics) {
    // Kafka 4.2 and older do not write the epochs. The epoch of a static member that has left is negative.
    const bool has_epochs =
        topic.assignment_epochs && topic.assignment_epochs->size() == topic.partitions.size();
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const int32_t epoch = has_epochs ? (*topic.assignment_epochs)[i] : std::max(member_epoch, 0);
      owned.push_back({{topic.topic_id, topic.partitions[i]}, epoch});
    }
  }
  std::ranges::stable_sort(owned, {}, &OwnedPartition::id);
  owned.erase(std::ranges::unique(owned, {}, &OwnedPartition::id).begin(), owned.end());
  return owned;
}

}  // namespace

Record GroupEpochRecord(std::string_view group_id, int32_t epoch, int64_t metadata_hash) {
  return KeyedRecord({kGroupEpochRecordType, group_id},
                     kafka::ConsumerGroupMetadataValue{epoch, metadata_hash});
}

Record MemberRecord(std::string_view group_id, const ConsumerMember& member) {
  const ConsumerMemberMetadata& metadata = member.metadata;
  kafka::ConsumerGroupMemberMetadataValue value;
  value.instance_id = OwnOptional(metadata.instance_id);
  value.rack_id = OwnOptional(metadata.rack_id);
  value.client_id = metadata.client_id;
  value.client_host = metadata.client_host;
  value.subscribed_topic_names.assign(metadata.topics.begin(), metadata.topics.end());
  value.subscribed_topic_regex.emplace(metadata.regex);
  value.rebalance_timeout_ms = metadata.rebalance_timeout_ms;
  value.server_assignor = OwnOptional(metadata.assignor);
  value.classic_member_metadata.reset();
  if (metadata.classic) {
    kafka::ConsumerGroupMemberMetadataValue::ClassicMemberMetadata classic;
    classic.session_timeout_ms = metadata.classic->session_timeout_ms;
    for (const MemberProtocol& protocol : metadata.classic->protocols)
      classic.supported_protocols.push_back({protocol.name, protocol.metadata});
    value.classic_member_metadata = std::move(classic);
  }
  return KeyedRecord({kMemberRecordType, group_id, member.id}, value);
}

Record TargetEpochRecord(std::string_view group_id, int32_t epoch, int64_t timestamp_ms) {
  return TargetEpochRecord(ConsumerGroup::kRecordTypes, group_id, {epoch, timestamp_ms});
}

Record TargetRecord(std::string_view group_id, std::string_view member_id, const AssignedPartitions& target) {
  kafka::ConsumerGroupTargetAssignmentMemberValue value;
  for (const AssignedPartition& partition : target) ListPartition(partition, value.topic_partitions);
  return KeyedRecord({kTargetRecordType, group_id, member_id}, value);
}

Record CurrentAssignmentRecord(std::string_view group_id, const ConsumerMember& member) {
  CurrentAssignmentValue value;
  value.member_epoch = member.current.epoch;
  value.previous_member_epoch = member.current.previous_epoch;
  value.state = static_cast<int8_t>(member.current.state);
  value.assigned_partitions = EncodeOwned(member.current.assigned);
  value.partitions_pending_revocation = EncodeOwned(member.current.revoking);
  return KeyedRecord({kCurrentAssignmentRecordType, group_id, member.id}, value);
}

Record RegexRecord(std::string_view group_id, std::string_view regex, const ResolvedRegex& resolved) {
  kafka::ConsumerGroupRegularExpressionValue value;
  value.topics.assign(resolved.topics.begin(), resolved.topics.end());
  value.version = resolved.metadata_offset;
  value.timestamp = resolved.timestamp_ms;
  return KeyedRecord({kRegexRecordType, group_id, regex}, value);
}

Record RegexTombstone(std::string_view group_id, std::string_view regex) {
  return KeyedTombstone({kRegexRecordType, group_id, regex});
}

void AppendGroupRecords(const ConsumerGroup& group, std::vector<Record>* records) {
  DOHLE_CHECK(group.resolved_regexes().empty());
  const std::string& id = group.id();
  const std::vector<const ConsumerMember*> members = group.SortedMembers();
  for (const ConsumerMember* member : members) records->push_back(MemberRecord(id, *member));
  records->push_back(GroupEpochRecord(id, group.epoch(), group.metadata_hash()));
  for (const ConsumerMember* member : members)
    records->push_back(TargetRecord(id, member->id, member->target));
  records->push_back(TargetEpochRecord(id, group.assignment_epoch(), group.assignment_timestamp_ms()));
  for (const ConsumerMember* member : members) records->push_back(CurrentAssignmentRecord(id, *member));
}

StatusOr<ConsumerMemberMetadata> DecodeMemberRecord(std::string_view value) {
  kafka::ConsumerGroupMemberMetadataValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  ConsumerMemberMetadata metadata;
  metadata.instance_id = CopyOptional(written.instance_id);
  metadata.rack_id = CopyOptional(written.rack_id);
  metadata.client_id = written.client_id.view();
  metadata.client_host = written.client_host.view();
  metadata.topics = SortedTopicNames(written.subscribed_topic_names);
  metadata.regex = CopyOptional(written.subscribed_topic_regex).value_or("");
  metadata.rebalance_timeout_ms = written.rebalance_timeout_ms;
  metadata.assignor = CopyOptional(written.server_assignor);
  // If the tagged field is absent, its value is not null, but a struct without protocols.
  if (!written.classic_member_metadata || written.classic_member_metadata->supported_protocols.empty())
    return metadata;
  metadata.classic =
      ClassicMemberMetadata{written.classic_member_metadata->session_timeout_ms,
                            DistinctProtocols(written.classic_member_metadata->supported_protocols)};
  return metadata;
}

StatusOr<AssignedPartitions> DecodeTargetRecord(std::string_view value) {
  kafka::ConsumerGroupTargetAssignmentMemberValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  return FlattenPartitions(written.topic_partitions);
}

StatusOr<CurrentAssignment> DecodeCurrentAssignmentRecord(std::string_view value) {
  CurrentAssignmentValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  CurrentAssignment current;
  current.epoch = written.member_epoch;
  current.previous_epoch = written.previous_member_epoch;
  const bool is_known =
      written.state >= 0 && written.state <= static_cast<int8_t>(ReconciliationState::kUnreleasedPartitions);
  current.state = is_known ? static_cast<ReconciliationState>(written.state) : ReconciliationState::kUnknown;
  current.assigned = DecodeOwned(written.assigned_partitions, written.member_epoch);
  current.revoking = DecodeOwned(written.partitions_pending_revocation, written.member_epoch);
  std::erase_if(current.revoking, [&current](const OwnedPartition& partition) {
    return FindOwned(current.assigned, partition.id) != nullptr;
  });
  return current;
}

StatusOr<ResolvedRegex> DecodeRegexRecord(std::string_view value) {
  kafka::ConsumerGroupRegularExpressionValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  return ResolvedRegex{SortedTopicNames(written.topics), written.version, written.timestamp};
}

}  // namespace dohle::coordinator
