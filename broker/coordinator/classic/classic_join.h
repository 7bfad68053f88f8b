// ClassicJoin serves JoinGroup: it creates classic groups, admits members, assigns their IDs, and decides
// whether a rebalance is needed (KIP-345, KIP-394, KIP-559, KIP-814).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include "broker/coordinator/classic/classic_membership.h"
#include "lib/kafka/messages/join_group_request.h"

namespace dohle::coordinator {

// From this version of JoinGroup on, a new dynamic member must first request a member ID (KIP-394).
inline constexpr int16_t kFirstJoinVersionWithKnownIds = 4;

// Returns `prefix`, a dash and a random UUID in the format of java.util.UUID.
std::string NewClassicMemberId(env::Random& random, std::string_view prefix);

class ClassicJoin {
 public:
  // Both arguments must outlive this object, and this object must outlive the writes that it starts.
  ClassicJoin(ShardCore& core, ClassicMembership& membership) : core_(core), membership_(membership) {}

  // Responds immediately if the request fails or needs no rebalance, and otherwise when the next generation
  // starts. The group must not be a consumer group that has members.
  void Join(const Call& call, const kafka::JoinGroupRequest& request);

 private:
  struct Joining {
    const Call& call;
    const kafka::JoinGroupRequest& request;
    std::vector<MemberProtocol> protocols;
    int32_t rebalance_timeout_ms;
  };

  // Responds with `error` and `member_id`.
  void Refuse(const Call& call, std::string_view member_id, ErrorCode error);
  void ReserveAndJoin(ClassicGroup& group, const Call& call, const kafka::JoinGroupRequest& request,
                      const GroupGrowth& growth);
  void JoinAsNew(ClassicGroup& group, Joining& joining);
  void JoinAgain(ClassicGroup& group, Joining& joining);
  void Rejoin(ClassicGroup& group, Member& member, Joining& joining);
  void AddMember(ClassicGroup& group, Joining& joining, std::string member_id);
  void UpdateMember(ClassicGroup& group, Member& member, Joining& joining);
  void ReplaceStaticMember(ClassicGroup& group, Joining& joining, std::string old_id, std::string new_id);
  void StoreReplacedMember(ClassicGroup& group, const Joining& joining, const Member& old, Member& member,
                           std::string old_leader);
  void OnReplacedMemberStored(ClassicGroup& group, RequestId request, int16_t version,
                              std::string_view new_id, std::string_view old_leader);
  void RevertReplacedMember(ClassicGroup& group, RequestId request, std::string_view new_id,
                            const Member& old, const std::string& old_leader, ErrorCode error);

  ShardCore& core_;
  ClassicMembership& membership_;
};

}  // namespace dohle::coordinator
