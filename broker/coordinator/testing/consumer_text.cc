#include "broker/coordinator/testing/consumer_text.h"

#include <algorithm>

#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/testing/shard_text.h"
#include "fmt/ranges.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"

namespace dohle::coordinator {
namespace {

std::string NumberedTopicName(const TopicId& id) { return fmt::format("t{}", id.bytes().back()); }

template <typename Entry>
std::vector<Entry> NamedPartitionList(std::string_view text) {
  std::vector<Entry> entries;
  for (const AssignedPartition& partition : ParsePartitionSet(text))
    entries.push_back({NumberedTopicName(partition.topic), {partition.partition}});
  return entries;
}

std::string ShowMemberMetadata(const ConsumerMemberMetadata& metadata) {
  std::string text = fmt::format("topics={}", fmt::join(metadata.topics, "+"));
  if (!metadata.regex.empty()) text += " regex=" + metadata.regex;
  if (metadata.instance_id) text += " instance=" + *metadata.instance_id;
  if (metadata.classic) text += " classic=" + metadata.classic->protocols.front().name;
  return text;
}

std::string ShowCurrentAssignment(const CurrentAssignment& current) {
  std::string text = fmt::format("epoch={} [{}]", current.epoch, ShowPartitionSet(current.assigned));
  if (!current.revoking.empty()) text += fmt::format(" revoking [{}]", ShowPartitionSet(current.revoking));
  if (current.state == ReconciliationState::kUnreleasedPartitions) text += " waiting";
  return text;
}

std::string ShowConsumerValue(int16_t type, std::string_view value) {
  if (type == kMemberRecordType) return ShowMemberMetadata(*DecodeMemberRecord(value));
  if (type == kTargetRecordType) return fmt::format("[{}]", ShowPartitionSet(*DecodeTargetRecord(value)));
  if (type == kCurrentAssignmentRecordType)
    return ShowCurrentAssignment(*DecodeCurrentAssignmentRecord(value));
  if (type == kRegexRecordType) return fmt::format("{}", fmt::join(DecodeRegexRecord(value)->topics, "+"));
  // The records of both epochs start with a version and the epoch.
  kafka::Reader reader(value.substr(sizeof(int16_t)));
  return std::to_string(reader.Int32());
}

}  // namespace

AssignedPartitions ParsePartitionSet(std::string_view text) {
  AssignedPartitions partitions;
  for (const std::string& name : Split(text, '+')) {
    const std::vector<std::string> parts = Split(name.substr(1), '-');
    partitions.push_back(
        {Uuid(7, static_cast<uint64_t>(Number(parts.at(0)))), static_cast<int32_t>(Number(parts.at(1)))});
  }
  std::ranges::sort(partitions);
  return partitions;
}

std::string ShowPartitionSet(const AssignedPartitions& partitions) {
  std::string text;
  for (const AssignedPartition& partition : partitions)
    text += fmt::format("{}{}-{}", text.empty() ? "" : "+", NumberedTopicName(partition.topic),
                        partition.partition);
  return text;
}

std::string ShowPartitionSet(const OwnedPartitions& partitions) {
  AssignedPartitions ids;
  for (const OwnedPartition& owned : partitions) ids.push_back(owned.id);
  return ShowPartitionSet(ids);
}

std::string CooperativeSubscription(std::string_view topics, std::string_view owned) {
  kafka::ConsumerProtocolSubscription subscription;
  for (const std::string& topic : Split(topics, '+')) subscription.topics.push_back(Own(topic));
  subscription.owned_partitions =
      NamedPartitionList<kafka::ConsumerProtocolSubscription::TopicPartition>(owned);
  return kafka::EncodeVersionPrefixed(subscription, 3);
}

std::string ClassicAssignment(std::string_view text, std::string_view user_data) {
  if (text.find('-') == std::string_view::npos) return std::string(text);
  kafka::ConsumerProtocolAssignment assignment;
  assignment.assigned_partitions =
      NamedPartitionList<kafka::ConsumerProtocolAssignment::TopicPartition>(text);
  if (!user_data.empty()) assignment.user_data = Own(user_data);
  return kafka::EncodeVersionPrefixed(assignment, 3);
}

std::string ShowClassicAssignment(std::string_view bytes) {
  kafka::ConsumerProtocolAssignment assignment;
  if (!kafka::DecodeVersionPrefixed(bytes, &assignment).ok()) return std::string(bytes);
  std::string text;
  for (const auto& topic : assignment.assigned_partitions) {
    for (const int32_t partition : topic.partitions)
      text += fmt::format("{}{}-{}", text.empty() ? "" : "+", topic.topic.view(), partition);
  }
  return text;
}

std::string ShowConsumerRecord(const Record& record) {
  static const std::map<int16_t, std::string_view> kNames = {
      {kGroupEpochRecordType, "group-epoch"},
      {kPartitionMetadataRecordType, "partition-metadata"},
      {kMemberRecordType, "member"},
      {kTargetEpochRecordType, "target-epoch"},
      {kTargetRecordType, "target"},
      {kCurrentAssignmentRecordType, "current"},
      {kRegexRecordType, "regex"}};
  kafka::Reader key(record.key);
  const int16_t type = key.Int16();
  std::string text(kNames.at(type));
  while (key.ok() && !key.empty()) text.append(" ").append(key.String(/*flexible=*/false).view());
  return text + " " + (record.value ? ShowConsumerValue(type, *record.value) : "tombstone");
}

std::string ShowConsumerResponse(const kafka::ConsumerGroupHeartbeatResponse& response) {
  if (response.error_code != 0)
    return fmt::format("{} {}", ErrorText(response.error_code), Show(response.error_message));
  std::string text = fmt::format("epoch={}", response.member_epoch);
  if (!response.assignment) return text;
  AssignedPartitions partitions;
  for (const auto& topic : response.assignment->topic_partitions) {
    for (const int32_t partition : topic.partitions) partitions.push_back({topic.topic_id, partition});
  }
  return text + fmt::format(" [{}]", ShowPartitionSet(partitions));
}

std::string DumpConsumers(const ConsumerGroup& group) {
  std::string text = fmt::format("  {} epoch={} hash={} target-epoch={} computed={}\n",
                                 ToString(group.state()), group.epoch(), group.metadata_hash(),
                                 group.assignment_epoch(), group.assignment_timestamp_ms());
  for (const ConsumerMember* member : group.SortedMembers()) {
    const ConsumerMemberMetadata& metadata = member->metadata;
    std::vector<int32_t> epochs;
    for (const OwnedPartition& owned : member->current.assigned) epochs.push_back(owned.epoch);
    text += fmt::format(
        "  consumer {} {} client={}@{} rebalance={} session={} {} since={} previous={} target=[{}]\n",
        member->id, ShowMemberMetadata(metadata), metadata.client_id, metadata.client_host,
        metadata.rebalance_timeout_ms, metadata.classic ? metadata.classic->session_timeout_ms : -1,
        ShowCurrentAssignment(member->current), fmt::join(epochs, "+"), member->current.previous_epoch,
        ShowPartitionSet(member->target));
  }
  for (const auto& [regex, resolved] : group.resolved_regexes())
    text +=
        fmt::format("  regex {} {} at={}\n", regex, fmt::join(resolved.topics, "+"), resolved.timestamp_ms);
  return text;
}

}  // namespace dohle::coordinator
