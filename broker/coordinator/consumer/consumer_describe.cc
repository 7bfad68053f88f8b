#include "broker/coordinator/consumer/consumer_describe.h"

#include <algorithm>

#include "broker/coordinator/consumer/target_assignment.h"
#include "broker/coordinator/state/responses.h"
#include "fmt/format.h"

namespace dohle::coordinator {
namespace {

constexpr int8_t kClassicMemberType = 0;
constexpr int8_t kConsumerMemberType = 1;

kafka::ConsumerGroupDescribeResponse::Assignment DescribePartitions(const AssignedPartitions& partitions,
                                                                    const TopicLookup& topics) {
  kafka::ConsumerGroupDescribeResponse::Assignment assignment;
  auto& listed = assignment.topic_partitions;
  for (const AssignedPartition& partition : partitions) ListPartition(partition, listed);
  for (auto& topic : listed) topic.topic_name = Own(topics.NameOf(topic.topic_id).value_or(""));
  std::erase_if(listed, [](const auto& topic) { return topic.topic_name.empty(); });
  return assignment;
}

kafka::ConsumerGroupDescribeResponse::Member DescribeConsumerMember(const ConsumerMember& member,
                                                                    const TopicLookup& topics) {
  const ConsumerMemberMetadata& metadata = member.metadata;
  kafka::ConsumerGroupDescribeResponse::Member described;
  described.member_id = Own(member.id);
  described.instance_id = OwnOptional(metadata.instance_id);
  described.rack_id = OwnOptional(metadata.rack_id);
  described.member_epoch = member.current.epoch;
  described.client_id = Own(metadata.client_id);
  described.client_host = Own(metadata.client_host);
  for (const std::string& topic : metadata.topics) described.subscribed_topic_names.push_back(Own(topic));
  described.subscribed_topic_regex = Own(metadata.regex);
  AssignedPartitions assigned;
  for (const OwnedPartition& owned : member.current.assigned) assigned.push_back(owned.id);
  // The member owns these partitions until it has confirmed their revocation.
  for (const OwnedPartition& owned : member.current.revoking) assigned.push_back(owned.id);
  std::ranges::sort(assigned);
  described.assignment = DescribePartitions(assigned, topics);
  described.target_assignment = DescribePartitions(member.target, topics);
  described.member_type = member.is_classic() ? kClassicMemberType : kConsumerMemberType;
  return described;
}

}  // namespace

kafka::ConsumerGroupDescribeResponse::DescribedGroup DescribeConsumers(std::string_view group_id,
                                                                       const Group* group,
                                                                       const TopicLookup& topics,
                                                                       const GroupConfig& config) {
  kafka::ConsumerGroupDescribeResponse::DescribedGroup described;
  described.group_id = Own(group_id);
  if (group_id.empty()) {
    described.error_code = Code(ErrorCode::kInvalidGroupId);
    return described;
  }
  if (group == nullptr || group->type() != ConsumerGroup::kType) {
    described.error_code = Code(ErrorCode::kGroupIdNotFound);
    described.error_message = kafka::Text(fmt::format(
        "Group {:.256} {}", group_id, group == nullptr ? "not found." : "is not a consumer group."));
    return described;
  }
  const auto& state = static_cast<const ConsumerGroup&>(*group);
  described.group_state = ToString(state.state());
  described.group_epoch = state.epoch();
  described.assignment_epoch = state.assignment_epoch();
  described.assignor_name = AssignorName(PreferredAssignor(state, config));
  described.members.reserve(state.member_count());
  for (const ConsumerMember* member : state.SortedMembers())
    described.members.push_back(DescribeConsumerMember(*member, topics));
  return described;
}

}  // namespace dohle::coordinator
