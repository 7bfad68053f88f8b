// ClassicMembership keeps the members of classic groups alive and moves the groups from one generation to the
// next. It serves Heartbeat and LeaveGroup, and owns all timers of these groups. The responses match those of
// Kafka's GroupMetadataManager (KIP-62, KIP-134, KIP-345, KIP-800).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include "broker/coordinator/state/shard_core.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/offset_commit_request.h"

namespace dohle::coordinator {

// Returns the JoinGroup response that tells `member` about the current generation. If `with_members` is true,
// it lists all members, so that the leader can compute the assignment.
kafka::JoinGroupResponse CurrentGeneration(const Group& group, const Member& member, bool with_members);

class ClassicMembership {
 public:
  // `core` must outlive this object.
  explicit ClassicMembership(ShardCore& core) : core_(core) {}

  void Heartbeat(const Call& call, const kafka::HeartbeatRequest& request);
  void Leave(const Call& call, const kafka::LeaveGroupRequest& request);
  // Returns the error for a commit that does not come from a member of the current generation, unless the
  // group is empty and the commit names no generation. A valid commit counts as a heartbeat.
  ErrorCode AcceptCommit(Group& group, const kafka::OffsetCommitRequest& request);
  // Does the same for a commit in a transaction (KIP-447). It is also accepted during a rebalance, and if it names
  // neither a member nor a generation. It comes from a producer, so it does not count as a heartbeat.
  static ErrorCode AcceptTransactionalCommit(Group& group, const kafka::OffsetCommitRequest& request);

  // Handles a timer of `group` that has fired.
  void OnTimer(Group& group, const TimerQueue::Due& due);
  // Starts the session timers of all members after the shard has been loaded.
  void OnLoaded();
  // Restarts the timers of a group that a failed write has brought back. They may have fired while a consumer
  // group had its place.
  void OnRestored(Group& group);

  // Restarts the session timer of `member`, with its own session timeout or with `timeout_ms`.
  void RenewSession(Group& group, Member& member) { RenewSession(group, member, member.session_timeout_ms); }
  void RenewSession(Group& group, Member& member, int32_t timeout_ms);
  // Adds a member that must join with `member_id` within `timeout_ms` (KIP-394).
  void AddPendingMember(Group& group, std::string member_id, int32_t timeout_ms);
  // Removes a member or a pending member, cancels its timer and fails its waiting requests. The caller must
  // then call Rebalance(), unless the member was pending or a rebalance is being prepared.
  void Remove(Group& group, std::string_view member_id);

  // Asks all members to rejoin, and logs `reason`. If the group is already waiting for them, it starts the
  // next generation if the last one has rejoined.
  void Rebalance(Group& group, std::string_view reason);
  // Clears all assignments, and fails the waiting SyncGroup requests with `error`. The group must be in
  // the state CompletingRebalance, and the caller must then start a rebalance.
  void FailSyncs(Group& group, ErrorCode error);
  // Records that a member has sent its SyncGroup request in time.
  void MarkSynced(Group& group, std::string_view member_id);

 private:
  void PrepareRebalance(Group& group, std::string_view reason);
  void CompleteJoin(Group& group);
  void StartGeneration(Group& group);
  void ExtendOrCompleteInitialJoin(Group& group, const Timer& timer);
  ErrorCode LeaveOne(Group& group, const kafka::LeaveGroupRequest::MemberIdentity& identity);
  void ExpireMember(Group& group, const TimerQueue::Due& due);
  void ExpirePendingSyncs(Group& group);
  void ArmJoin(Group& group, Timer timer, int32_t timeout_ms);
  env::MonotonicTime DeadlineAfter(int32_t delay_ms) const;

  ShardCore& core_;
};

}  // namespace dohle::coordinator
