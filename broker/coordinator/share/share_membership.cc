#include "broker/coordinator/share/share_membership.h"

#include <utility>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/assignors/simple_assignor.h"
#include "broker/coordinator/membership/partition_target.h"
#include "lib/kafka/messages/share_group_metadata_value.h"

namespace dohle::coordinator {

template class Membership<ShareGroup>;

ShareMembership::ShareMembership(ShardCore& core, const ConsumerMetadata* metadata)
    : Membership(core, metadata,
                 {ShareGroup::kRecordTypes.current, ShareGroup::kRecordTypes.target,
                  ShareGroup::kRecordTypes.target_epoch, ShareGroup::kRecordTypes.member,
                  kShareTopicsRecordType, ShareGroup::kRecordTypes.epoch}) {}

Status ShareMembership::RestoreRecord(const GroupRecordKey& key, std::string_view value, ShareGroup& group,
                                      std::vector<Record>* repairs) const {
  if (key.type == kShareTopicsRecordType) {
    // If the list is unreadable, the next heartbeat finds the states of the subscribed topics again.
    StatusOr<ShareTopics> topics = DecodeShareTopicsRecord(value);
    if (!topics.ok()) {
      repairs->push_back(group.EncodeStateTopics());
      return topics.status();
    }
    group.SetStateTopics(*std::move(topics));
    return OkStatus();
  }
  kafka::ShareGroupMetadataValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  group.SetEpoch(written.epoch, written.metadata_hash);
  return OkStatus();
}

size_t ShareMembership::TargetSize(ShareGroup& group) const {
  // Each set of partitions that the assignor treats together has at most one additional place for each subscriber.
  size_t subscribers = 0;
  for (const auto& [name, topic] : group.cache.topics) subscribers += group.subscribed_topics().at(name);
  const bool all_equal = subscribers == group.cache.topics.size() * group.member_count();
  return SubscribedPartitionCount(group) +
         (all_equal ? std::min(subscribers, group.member_count()) : subscribers);
}

std::optional<TargetChanges<ShareMember>> ShareMembership::ComputeTarget(ShareGroup& group) const {
  return ComputePartitionTarget(group, core_.now.monotonic, [&group](const AssignorInput& input) {
    return AssignShared(
        input, [&group](const AssignedPartition& partition) { return group.IsInitialized(partition); });
  });
}

bool ShareMembership::PrepareEpoch(ShareGroupWriter& writer) {
  ShareGroup& group = writer.group();
  // An outdated target is computed anyway, from the partitions that are initialised then.
  if (group.epoch() != group.assignment_epoch() || std::exchange(group.activity.target_is_checked, true))
    return false;
  absl::flat_hash_set<AssignedPartition> targeted;
  for (const ShareMember* member : group.UnorderedMembers())
    targeted.insert(member->target.begin(), member->target.end());
  for (const auto& [name, topic] : group.cache.topics) {
    for (AssignedPartition next{topic.id, 0}; next.partition < topic.partition_count; ++next.partition) {
      if (group.IsInitialized(next) != targeted.contains(next)) return true;
    }
  }
  return false;
}

int64_t ShareMembership::WantedIntervalMs(ShareGroup& group, const ShareMember&) const {
  const env::MonotonicTime now = core_.now.monotonic;
  if (group.activity.waiting_since) return IntervalForStepMs(*group.activity.waiting_since, now);
  if (group.epoch() == group.assignment_epoch()) return INT32_MAX;
  return absl::ToInt64Milliseconds(group.cache.next_target_at - now) + 1;
}

kafka::ShareGroupDescribeResponse::DescribedGroup ShareMembership::Describe(std::string_view group_id) const {
  const Group* group = core_.FindCommittedGroup(group_id);
  auto described =
      StartDescription<kafka::ShareGroupDescribeResponse::DescribedGroup>(ShareGroup::kType, group_id, group);
  if (described.error_code != Code(ErrorCode::kNone)) return described;
  described.assignor_name = kSimpleAssignorName;
  const std::shared_ptr<const TopicSnapshot> topics = Topics();
  for (const ShareMember* member : GroupAs<const ShareGroup>(group)->SortedMembers()) {
    auto& listed = described.members.emplace_back();
    listed.member_id = Own(member->id);
    listed.rack_id = OwnOptional(member->metadata.rack_id);
    listed.member_epoch = member->current.epoch;
    listed.client_id = Own(member->metadata.client_id);
    listed.client_host = Own(member->metadata.client_host);
    for (const std::string& topic : member->metadata.topics)
      listed.subscribed_topic_names.push_back(Own(topic));
    AssignedPartitions assigned;
    for (const OwnedPartition& owned : member->current.assigned) assigned.push_back(owned.id);
    ListNamedPartitions(assigned, *topics, listed.assignment.topic_partitions);
  }
  return described;
}

}  // namespace dohle::coordinator
