#include "broker/coordinator/consumer/consumer_describe.h"

#include <algorithm>

#include "broker/coordinator/membership/epoch_kind.h"
#include "broker/coordinator/state/responses.h"

namespace dohle::coordinator {
namespace {

constexpr int8_t kClassicMemberType = 0;
constexpr int8_t kConsumerMemberType = 1;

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
  ListNamedPartitions(assigned, topics, described.assignment.topic_partitions);
  ListNamedPartitions(member.target, topics, described.target_assignment.topic_partitions);
  described.member_type = member.is_classic() ? kClassicMemberType : kConsumerMemberType;
  return described;
}

}  // namespace

kafka::ConsumerGroupDescribeResponse::DescribedGroup DescribeConsumers(std::string_view group_id,
                                                                       const Group* group,
                                                                       const TopicLookup& topics,
                                                                       const GroupConfig& config) {
  auto described = StartDescription<kafka::ConsumerGroupDescribeResponse::DescribedGroup>(
      ConsumerGroup::kType, group_id, group);
  if (described.error_code != Code(ErrorCode::kNone)) return described;
  const auto& state = static_cast<const ConsumerGroup&>(*group);
  described.assignor_name = AssignorName(state.PreferredAssignor(config));
  described.members.reserve(state.member_count());
  for (const ConsumerMember* member : state.SortedMembers())
    described.members.push_back(DescribeConsumerMember(*member, topics));
  return described;
}

}  // namespace dohle::coordinator
