// ShareMembership is the Membership of share groups (KIP-932). A member moves to its target at once, because it shares
// its partitions with other members. Only partitions that have a state in a share coordinator are assigned.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include "broker/coordinator/membership/membership.h"
#include "broker/coordinator/share/share_group.h"
#include "lib/kafka/messages/share_group_describe_response.h"

namespace dohle::coordinator {

using ShareGroupWriter = GroupWriter<ShareGroup>;

extern template class Membership<ShareGroup>;

class ShareMembership final : public Membership<ShareGroup> {
 public:
  // Both arguments must outlive this object. If `metadata` is null, no topic exists.
  ShareMembership(ShardCore& core, const ConsumerMetadata* metadata);

  ErrorCode AcceptCommit(Group&, const Call&, const kafka::OffsetCommitRequest&, bool) override {
    return ErrorCode::kGroupIdNotFound;
  }
  // Returns the entry of a ShareGroupDescribe response. It reports only groups whose creation is committed.
  kafka::ShareGroupDescribeResponse::DescribedGroup Describe(std::string_view group_id) const;

 private:
  StatusOr<ShareMemberMetadata> DecodeMetadata(std::string_view value) const override {
    return DecodeShareMemberRecord(value);
  }
  StatusOr<AssignedPartitions> DecodeTarget(std::string_view value) const override {
    return DecodeShareTargetRecord(value);
  }
  StatusOr<CurrentAssignment> DecodeCurrent(std::string_view value) const override {
    return DecodeShareAssignmentRecord(value);
  }
  Status RestoreRecord(const GroupRecordKey& key, std::string_view value, ShareGroup& group,
                       std::vector<Record>* repairs) const override;

  int32_t MaxSize() const override { return core_.config.group_share_max_size; }
  size_t TargetSize(ShareGroup& group) const override;
  std::optional<TargetChanges<ShareMember>> ComputeTarget(ShareGroup& group) const override;
  // Returns true if the target lacks a partition that has been initialised.
  bool PrepareEpoch(ShareGroupWriter& writer) override;
  int64_t WantedIntervalMs(ShareGroup& group, const ShareMember& member) const override;
};

}  // namespace dohle::coordinator
