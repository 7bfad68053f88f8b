// ConsumerMembership is the Membership of consumer groups (KIP-848). It adds regular expressions, static members and
// classic members. ConsumerGroupHeartbeat and the classic requests of a group with both kinds of member use it.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/group_converter.h"
#include "broker/coordinator/membership/child_gate.h"
#include "broker/coordinator/membership/membership.h"

namespace dohle::coordinator {

using ConsumerGroupWriter = GroupWriter<ConsumerGroup>;
using MemberUpdate = Membership<ConsumerGroup>::Update;

extern template class Membership<ConsumerGroup>;

class ConsumerMembership final : public Membership<ConsumerGroup> {
 public:
  // All arguments must outlive this object. If `metadata` is null, no topic exists and all groups have the
  // default settings.
  ConsumerMembership(ShardCore& core, ClassicMembership& classic, const ChildGate& children,
                     const ConsumerMetadata* metadata);

  void StartTimers(Group& any) override;
  size_t OnTimer(Group& any, const TimerQueue::Due& due) override;

  GroupConverter& converter() { return converter_; }

  // Adds the member or changes its metadata. It writes nothing if the metadata is unchanged.
  MemberUpdate UpdateMember(ConsumerGroupWriter& writer, std::string_view member_id,
                            ConsumerMemberMetadata metadata);
  // Stores the topics of an expression that a member uses, or removes those of an unused one.
  static void SetResolvedRegex(ConsumerGroupWriter& writer, std::string_view regex,
                               std::optional<ResolvedRegex> resolved);

 private:
  StatusOr<ConsumerMemberMetadata> DecodeMetadata(std::string_view value) const override;
  StatusOr<AssignedPartitions> DecodeTarget(std::string_view value) const override;
  StatusOr<CurrentAssignment> DecodeCurrent(std::string_view value) const override;
  Status RestoreRecord(const GroupRecordKey& key, std::string_view value, ConsumerGroup& group,
                       std::vector<Record>* repairs) const override;
  bool KeyHasName(int16_t type) const override { return type == kRegexRecordType; }

  int32_t MaxSize() const override { return core_.config.group_consumer_max_size; }
  size_t TargetSize(ConsumerGroup& group) const override;
  std::optional<TargetChanges<ConsumerMember>> ComputeTarget(ConsumerGroup& group) const override;
  bool PrepareEpoch(ConsumerGroupWriter& writer) override;
  void RemoveMember(ConsumerGroupWriter& writer, const ConsumerMember& member) override;
  bool ReplaceGroup(ConsumerGroup& group, const std::vector<const ConsumerMember*>& leaving) override {
    return converter_.TryDowngrade(group, leaving);
  }
  int32_t SessionTimeoutMs(ConsumerGroup& group, const ConsumerMember& member) const override;
  int64_t WantedIntervalMs(ConsumerGroup& group, const ConsumerMember& member) const override;
  absl::Duration RevocationPause(const ConsumerGroup& group, const ConsumerMember& member) const override {
    return group.restless.PauseOf(member.id, core_.now.monotonic);
  }
  bool HasOwnedAllSince(ConsumerGroup& group, const ConsumerMember& member,
                        const kafka::OffsetCommitRequest& request, int32_t epoch) const override;

  void RemoveUnusedRegex(ConsumerGroupWriter& writer, const std::string& regex);

  const ChildGate& children_;
  GroupConverter converter_;
};

}  // namespace dohle::coordinator
