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

namespace dohle::coordinator {

// An error for a client, with the explanation that the response carries.
struct ConsumerError {
  ErrorCode code = ErrorCode::kNone;
  std::string message;
};

// Converts groups that have members between the two protocols. A conversion replaces the Group object and appends
// its own records.
class GroupConversion {
 public:
  virtual ~GroupConversion() = default;

  // Replaces the classic `group`, which has members, with a consumer group. Returns the reason if it cannot.
  virtual std::optional<ConsumerError> Upgrade(const Call& call, Group& group) = 0;
  // Is called before the members `leaving` are removed from the consumer `group`. Returns true if it has replaced
  // the group with a classic group of the other members instead.
  virtual bool TryDowngrade(Group& group, const std::vector<const ConsumerMember*>& leaving) = 0;
};

// The result of ConsumerMembership::UpdateMember().
struct MemberUpdate {
  const ConsumerMember* member = nullptr;
  bool subscription_changed = false;
  bool needs_new_epoch = false;  // True if the change affects the target assignment.
};

class ConsumerMembership {
 public:
  // Both arguments must outlive this object. If `metadata` is null, no topic exists and all groups have the
  // default settings.
  ConsumerMembership(ShardCore& core, const ConsumerMetadata* metadata) : core_(core), metadata_(metadata) {}

  // `conversion` must outlive this object. Without it, groups that have members are never converted.
  void set_conversion(GroupConversion* conversion) { conversion_ = conversion; }
  GroupConversion* conversion() const { return conversion_; }

  uint64_t metadata_version() const { return metadata_ == nullptr ? 0 : metadata_->version(); }
  // Returns the current topics. The result is never null.
  std::shared_ptr<const TopicSnapshot> Topics() const;
  const ConsumerGroupSettings& SettingsOf(Group& group) const;

  // Checks that `group` has room for a member with `metadata`, and reserves the memory. `existing` is the member
  // that is updated or replaced, or null for a new member. Returns GROUP_MAX_SIZE_REACHED or
  // COORDINATOR_NOT_AVAILABLE otherwise.
  std::optional<ConsumerError> Admit(const Call& call, Group& group, const ConsumerMember* existing,
                                     std::string_view member_id, const ConsumerMemberMetadata& metadata);
  // Reports that GroupAdmission has refused a member with `error`, and returns the error for the client.
  ConsumerError RefuseForMemory(const Call& call, std::string_view group_id, ErrorCode error);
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
  void Remove(Group& group, const std::vector<const ConsumerMember*>& members, std::string_view reason);

  // Restarts the session timer with the group's timeout, or with its own timeout for a classic member.
  void RenewSession(Group& group, const ConsumerMember& member);
  // Starts or restarts a timer that removes `member` after its rebalance timeout.
  void StartRebalanceTimer(Group& group, const ConsumerMember& member);
  void CancelRebalanceTimer(const ConsumerMember& member);
  // Starts the timers that the members lack. Call it after the group was loaded, converted or reverted.
  void StartMissingTimers(Group& group);
  // Handles a timer of the kind kConsumerSession or kConsumerRebalance. `group` may have any type by now.
  void OnTimer(Group& group, const TimerQueue::Due& due);

 private:
  void RemoveUnusedRegex(ConsumerGroupWriter& writer, const std::string& regex);
  // Brings the group's cached topics up to date, and returns their hash.
  int64_t RefreshTopics(ConsumerGroup& group) const;
  bool IsTargetDue(Group& group) const;
  env::MonotonicTime After(int64_t delay_ms) const {
    return core_.now.monotonic + absl::Milliseconds(delay_ms);
  }
  // Measures the time from a new group epoch until the group is stable or empty.
  void TrackRebalance(ConsumerGroup& group);

  ShardCore& core_;
  const ConsumerMetadata* const metadata_;
  GroupConversion* conversion_ = nullptr;
};

}  // namespace dohle::coordinator
