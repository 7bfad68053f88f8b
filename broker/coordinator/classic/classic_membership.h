// ClassicMembership keeps the members of classic groups alive and moves the groups from one generation to the
// next. It serves Heartbeat and LeaveGroup, and owns all timers of these groups. The responses match those of
// Kafka's GroupMetadataManager (KIP-62, KIP-134, KIP-345, KIP-800).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include "broker/coordinator/classic/classic_records.h"
#include "broker/coordinator/state/shard_core.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/leave_group_request.h"

namespace dohle::coordinator {

// Returns the JoinGroup response that describes the current generation to `member`. If `with_members` is true,
// it lists all members, so that the leader can compute the assignment.
kafka::JoinGroupResponse CurrentGeneration(const ClassicGroup& group, const Member& member,
                                           bool with_members);

// Returns an entry of a DescribeGroups response. The state is Dead if `any` is null or is not a classic
// group.
kafka::DescribeGroupsResponse::DescribedGroup DescribeClassicGroup(std::string_view group_id,
                                                                   const Group* any, int16_t version);

class ClassicMembership final : public GroupKind {
 public:
  // `core` must outlive this object.
  explicit ClassicMembership(ShardCore& core);

  void Heartbeat(const Call& call, const kafka::HeartbeatRequest& request);
  void Leave(const Call& call, const kafka::LeaveGroupRequest& request);

  std::unique_ptr<Group> NewGroup(std::string id) const override;
  // A classic group has only one record, so this replaces the group at once. After an unreadable record, the
  // group has no members and keeps its offsets.
  Status Replay(std::string_view key, std::string_view value) override;
  // A commit must come from a member of the current generation, unless the group is empty and the commit
  // names no generation. It counts as a heartbeat. A commit in a transaction comes from a producer, so it
  // does not. It is also accepted during a rebalance, and if it names neither a member nor a generation
  // (KIP-447).
  ErrorCode AcceptCommit(Group& any, const Call& call, const kafka::OffsetCommitRequest& request,
                         bool transactional) override;
  void StartTimers(Group& any) override;
  size_t OnTimer(Group& any, const TimerQueue::Due& due) override;
  void FailWaitingRequests(Group& any, ErrorCode error) override;

  // Restarts the session timer of `member`, with its own session timeout or with `timeout_ms`.
  void RenewSession(ClassicGroup& group, Member& member) {
    RenewSession(group, member, member.session_timeout_ms);
  }
  void RenewSession(ClassicGroup& group, Member& member, int32_t timeout_ms);
  // Removes a member or a pending member, cancels its timer and fails its waiting requests. The caller must
  // then call Rebalance(), unless the member was pending or a rebalance is being prepared.
  void Remove(ClassicGroup& group, std::string_view member_id);

  // Asks all members to rejoin, and logs `reason`. If the group is already waiting for them, it starts the
  // next generation if the last one has rejoined.
  void Rebalance(ClassicGroup& group, std::string_view reason);
  // Clears all assignments, and fails the waiting SyncGroup requests with `error`. The group must be in
  // the state CompletingRebalance, and the caller must then start a rebalance.
  void FailSyncs(ClassicGroup& group, ErrorCode error);
  // Records that a member has sent its SyncGroup request in time.
  void MarkSynced(ClassicGroup& group, std::string_view member_id);

 private:
  void PrepareRebalance(ClassicGroup& group, std::string_view reason);
  void CompleteJoin(ClassicGroup& group);
  void StartGeneration(ClassicGroup& group);
  void ExtendOrCompleteInitialJoin(ClassicGroup& group);
  ErrorCode LeaveOne(ClassicGroup& group, const kafka::LeaveGroupRequest::MemberIdentity& identity);
  void ExpireMember(ClassicGroup& group, const TimerQueue::Due& due);
  void ExpirePendingSyncs(ClassicGroup& group);
  void ArmJoin(ClassicGroup& group, int32_t timeout_ms);

  ShardCore& core_;
};

}  // namespace dohle::coordinator
