// Membership implements the classic rebalance protocol for a shard's groups: JoinGroup, SyncGroup, Heartbeat,
// LeaveGroup and their timeouts. Its responses match those of Kafka's GroupMetadataManager (KIP-62, KIP-134,
// KIP-345, KIP-394, KIP-559, KIP-800, KIP-814).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/shard_core.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/sync_group_request.h"

namespace dohle::coordinator {

// Identifies a request, its API version and its client.
struct Call {
  RequestId id = 0;
  int16_t version = 0;
  std::string_view client_id;
  std::string_view client_host;  // The client's address in Java's format, such as "/127.0.0.1".
};

class Membership {
 public:
  // `core` must outlive this object.
  explicit Membership(ShardCore& core) : core_(core) {}

  void Join(const Call& call, const kafka::JoinGroupRequest& request);
  void Sync(const Call& call, const kafka::SyncGroupRequest& request);
  void Heartbeat(const Call& call, const kafka::HeartbeatRequest& request);
  void Leave(const Call& call, const kafka::LeaveGroupRequest& request);

  void OnTimer(const TimerQueue::Due& due);
  // Starts the session timers of all members after the shard has been loaded.
  void OnLoaded();

  // Restarts the session timer of `member`.
  void RenewSession(Group& group, Member& member) { ArmHeartbeat(group, member, member.session_timeout_ms); }

 private:
  static constexpr std::string_view kModule = "coordinator";
  static std::optional<std::string_view> View(const std::optional<kafka::Text>& text);

  struct Joining {
    const Call& call;
    const kafka::JoinGroupRequest& request;
    std::vector<MemberProtocol> protocols;
    int32_t rebalance_timeout_ms;
  };

  bool AcceptsMember(Group& group, std::string_view member_id) const;
  void ReserveAndJoin(Group& group, const Call& call, const kafka::JoinGroupRequest& request,
                      const GroupGrowth& growth);
  void RefuseJoin(const Call& call, const kafka::JoinGroupRequest& request, Admission refusal);
  // Removes the oldest pending members other than `spared_id` until at least `bytes` are freed. A client
  // whose id is removed receives UNKNOWN_MEMBER_ID and joins again.
  void EvictPendingMembers(Group& group, size_t bytes, std::string_view spared_id);
  void JoinAsNew(Group& group, Joining& joining);
  void JoinAgain(Group& group, Joining& joining);
  void Rejoin(Group& group, Member& member, Joining& joining);
  void RequireMemberId(Group& group, const Joining& joining, std::string member_id);
  void AddMember(Group& group, Joining& joining, std::string member_id);
  void UpdateMember(Group& group, Member& member, Joining& joining);
  void ReplaceStaticMember(Group& group, Joining& joining, std::string old_id, std::string new_id);
  void StoreReplacedMember(Group& group, const Joining& joining, const Member& old, Member& member,
                           std::string old_leader);
  void OnReplacedMemberStored(Group& group, RequestId request, int16_t version, std::string_view new_id,
                              std::string_view old_leader);
  void RevertReplacedMember(Group& group, RequestId request, std::string_view new_id, const Member& old,
                            const std::string& old_leader, kafka::ErrorCode error);
  kafka::JoinGroupResponse CurrentGeneration(const Group& group, const Member& member,
                                             bool with_members) const;

  void RebalanceOrCompleteJoin(Group& group, std::string_view reason);
  void PrepareRebalance(Group& group, std::string_view reason);
  void MaybeCompleteJoin(Group& group);
  void CompleteJoin(Group& group);
  void StartGeneration(Group& group);
  void ExtendOrCompleteInitialJoin(Group& group, const Timer& timer);

  kafka::ErrorCode ValidateSync(const Group& group, const kafka::SyncGroupRequest& request) const;
  void SyncWhileCompleting(Group& group, Member& member, const Call& call,
                           const kafka::SyncGroupRequest& request);
  void StoreAssignment(Group& group, const Call& call, const kafka::SyncGroupRequest& request);
  void FailSyncs(Group& group, kafka::ErrorCode error);
  void PropagateAssignment(Group& group, const StringMap<std::string>& assignments);
  void RemovePendingSync(Group& group, std::string_view member_id);
  void ExpirePendingSyncs(Group& group, int32_t generation);

  kafka::ErrorCode LeaveOne(Group& group, const kafka::LeaveGroupRequest::MemberIdentity& identity);
  void ExpireMember(Group& group, const TimerQueue::Due& due);
  void RemoveExpiredMember(Group& group, std::string_view member_id);
  // Removes the member, cancels its timer and fails its waiting requests.
  void Remove(Group& group, std::string_view member_id);

  void ArmHeartbeat(Group& group, Member& member, int32_t timeout_ms);
  void ArmJoin(Group& group, Timer timer, int32_t timeout_ms);
  env::MonotonicTime In(int32_t delay_ms) const;
  std::string NewMemberId(std::string_view prefix);

  ShardCore& core_;
};

}  // namespace dohle::coordinator
