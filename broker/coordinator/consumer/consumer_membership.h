// ConsumerMembership adds and removes the members of consumer groups, moves them towards the target assignment,
// and owns their timers (KIP-848). ConsumerGroupHeartbeat and the classic requests of a group with both kinds of
// member are built from these steps:
//
//   ConsumerGroupWriter writer(core, group);
//   const auto update = membership.UpdateMember(writer, member_id, metadata);
//   membership.Advance(writer, update, &owned, client_host);
//   writer.Append();
//   membership.RenewSession(group, *update.member);
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_group_writer.h"
#include "broker/coordinator/consumer/group_converter.h"

namespace dohle::coordinator {

// Explains to the client why the memory for its member was refused with `error`.
ConsumerError MemberMemoryError(ErrorCode error);

// The result of ConsumerMembership::UpdateMember().
struct MemberUpdate {
  const ConsumerMember* member = nullptr;
  bool subscription_changed = false;
  bool needs_new_epoch = false;  // True if the change affects the target assignment.
};

class ConsumerMembership final : public GroupKind {
 public:
  // All arguments must outlive this object. If `metadata` is null, no topic exists and all groups have the
  // default settings.
  ConsumerMembership(ShardCore& core, ClassicMembership& classic, const ConsumerMetadata* metadata);

  std::unique_ptr<Group> NewGroup(std::string id) const override;
  // consumer_restore.h describes how these two methods treat unreadable records.
  Status Replay(std::string_view key, std::string_view value) override;
  std::vector<Record> Restore(Group& any, const NewestRecords& records) override;
  // A member may commit with an older epoch if it has owned every partition of the request since then
  // (KIP-1251).
  ErrorCode AcceptCommit(Group& any, const Call& call, const kafka::OffsetCommitRequest& request,
                         bool transactional) override;
  void StartTimers(Group& any) override;
  size_t OnTimer(Group& any, const TimerQueue::Due& due) override;

  GroupConverter& converter() { return converter_; }

  uint64_t metadata_version() const { return metadata_ == nullptr ? 0 : metadata_->version(); }
  // Returns the current topics. The result is never null.
  std::shared_ptr<const TopicSnapshot> Topics() const;
  const ConsumerGroupSettings& SettingsOf(ConsumerGroup& group) const;

  // Checks that `group` has room for a member with `metadata`, and reserves the memory. `existing` is the member
  // that is updated or replaced, or null for a new member. Returns GROUP_MAX_SIZE_REACHED or
  // COORDINATOR_NOT_AVAILABLE otherwise.
  std::optional<ConsumerError> Admit(const Call& call, ConsumerGroup& group, const ConsumerMember* existing,
                                     std::string_view member_id, const ConsumerMemberMetadata& metadata);
  // Adds the member or changes its metadata. It writes nothing if the metadata is unchanged.
  MemberUpdate UpdateMember(ConsumerGroupWriter& writer, std::string_view member_id,
                            ConsumerMemberMetadata metadata);
  // Gives the metadata, the target and the partitions of `previous` to a member with `member_id` and the epoch 0.
  // No other member may have that ID. `previous` is invalid afterwards.
  const ConsumerMember& ReplaceStaticMember(ConsumerGroupWriter& writer, const ConsumerMember& previous,
                                            std::string_view member_id);
  // Calls UpdateEpoch() and UpdateTarget(), and then moves `update.member` one step towards its target. Returns
  // whether the member's assigned partitions have changed. Unless the member is a classic member, the method also
  // starts its rebalance timer when a revocation begins, and cancels the timer when the revocation ends.
  //
  // `owned` holds the partitions that the member reports, and is null if it reports nothing. The memory of a new
  // target is charged to the client at `address`. `reported_epoch` is set only if the epoch in the member's
  // request is older than its current epoch.
  bool Advance(ConsumerGroupWriter& writer, const MemberUpdate& update, const AssignedPartitions* owned,
               std::string_view address, std::optional<int32_t> reported_epoch = std::nullopt);
  // Raises the group epoch if `force` is true or if the subscribed topics have changed.
  void UpdateEpoch(ConsumerGroupWriter& writer, bool force);
  // Computes the target if it is outdated and the pause after the last computation has ended. Call UpdateEpoch()
  // first. The memory of the target is charged to `address`. A very large target is appended in parts.
  void UpdateTarget(ConsumerGroupWriter& writer, std::string_view address);

  // Removes the distinct `members`, raises the group epoch, appends the records and logs `reason`, which completes
  // the sentence "... because". This can convert the group, so the caller must look it up again.
  void Remove(ConsumerGroup& group, const std::vector<const ConsumerMember*>& members,
              std::string_view reason);

  // Restarts the session timer with the group's timeout, or with its own timeout for a classic member.
  void RenewSession(ConsumerGroup& group, const ConsumerMember& member);
  // Starts or restarts a timer that removes `member` after its rebalance timeout.
  void StartRebalanceTimer(ConsumerGroup& group, const ConsumerMember& member);
  void CancelRebalanceTimer(const ConsumerMember& member);

 private:
  void RemoveUnusedRegex(ConsumerGroupWriter& writer, const std::string& regex);
  // Brings the group's cached topics up to date, and returns their hash.
  int64_t RefreshTopics(ConsumerGroup& group) const;
  bool IsTargetDue(ConsumerGroup& group) const;
  // Measures the time from a new group epoch until the group is stable or empty.
  void TrackRebalance(ConsumerGroup& group);

  ShardCore& core_;
  const ConsumerMetadata* const metadata_;
  GroupConverter converter_;
};

}  // namespace dohle::coordinator
