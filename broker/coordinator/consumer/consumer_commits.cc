#include "broker/coordinator/consumer/consumer_commits.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kFirstCommitWithMemberEpoch = 9;

bool HasOwnedAllSince(const CurrentAssignment& current, const kafka::OffsetCommitRequest& request,
                      int32_t epoch) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const AssignedPartition id{topic.topic_id, partition.partition_index};
      const OwnedPartition* owned = FindOwned(current.assigned, id);
      if (owned == nullptr) owned = FindOwned(current.revoking, id);
      if (owned == nullptr || owned->epoch > epoch) return false;
    }
  }
  return true;
}

}  // namespace

ErrorCode ValidateConsumerCommit(const ConsumerGroup& group, const kafka::OffsetCommitRequest& request,
                                 int16_t version, bool transactional) {
  const int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch < 0 && group.size() == 0) return ErrorCode::kNone;
  // Producers before KIP-447 do not know the consumer's member.
  if (transactional && epoch == -1 && request.member_id.empty() && !request.group_instance_id)
    return ErrorCode::kNone;
  const ConsumerMember* member = group.FindMember(request.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (!transactional && !member->is_classic() && version < kFirstCommitWithMemberEpoch)
    return ErrorCode::kUnsupportedVersion;
  if (epoch == member->current.epoch) return ErrorCode::kNone;
  if (member->is_classic()) return ErrorCode::kIllegalGeneration;
  if (epoch >= 0 && epoch < member->current.epoch && HasOwnedAllSince(member->current, request, epoch))
    return ErrorCode::kNone;
  return transactional ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

ErrorCode ValidateConsumerFetch(const ConsumerGroup& group,
                                const kafka::OffsetFetchRequest::OffsetFetchRequestGroup& request) {
  const std::string_view member_id = request.member_id ? request.member_id->view() : "";
  if (member_id.empty() && request.member_epoch < 0) return ErrorCode::kNone;
  const ConsumerMember* member = group.FindMember(member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (request.member_epoch == member->current.epoch) return ErrorCode::kNone;
  return member->is_classic() ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

}  // namespace dohle::coordinator
