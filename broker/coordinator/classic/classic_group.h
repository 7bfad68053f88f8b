// The state of a classic group and its members, modeled on Kafka's ClassicGroup. The class only keeps the
// books. The rebalance protocol, with its timers, records and responses, is in classic_membership.h.
//
// The classes are part of a shard's state machine and are not thread-safe.
#pragma once

#include <list>
#include <set>
#include <string>
#include <vector>
#include "broker/coordinator/classic/pending_members.h"
#include "broker/coordinator/state/group.h"

namespace dohle::coordinator {

struct MemberProtocol {
  std::string name;
  std::string metadata;
  friend bool operator==(const MemberProtocol&, const MemberProtocol&) = default;
};

// Copies the protocols of a request or a record. If a name occurs more than once, only its first entry counts.
template <typename Protocols>
std::vector<MemberProtocol> DistinctProtocols(const Protocols& offered) {
  std::vector<MemberProtocol> protocols;
  std::set<std::string_view> names;
  for (const auto& protocol : offered) {
    if (!names.insert(protocol.name.view()).second) continue;
    protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view())});
  }
  protocols.shrink_to_fit();
  return protocols;
}

struct Member {
  std::string id;
  std::optional<std::string> instance_id;  // Set only for static members (KIP-345).
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = 0;
  int32_t session_timeout_ms = 0;
  std::vector<MemberProtocol> protocols;  // In the member's order of preference. The names are distinct.
  std::string assignment;                 // Change it only through ClassicGroup::SetAssignment().

  bool is_new = false;  // True until the member receives its first JoinGroup response.
  std::optional<RequestId> awaiting_join;
  std::optional<RequestId> awaiting_sync;
  TimerId heartbeat_timer = kNoTimer;

  // Returns the member's metadata for `protocol`, or null if the member does not support that protocol.
  const std::string* MetadataFor(std::string_view protocol) const;
  // Returns whether the member counts as alive without a heartbeat, because it is waiting in JoinGroup or
  // SyncGroup. This does not apply to a new member, whose client may have given up unnoticed.
  bool HasSatisfiedHeartbeat() const {
    return !is_new && (awaiting_join.has_value() || awaiting_sync.has_value());
  }
};

// These functions estimate memory for the budget. The arguments are the lengths of strings in bytes. The
// estimates include the copies that indexes and timers hold.
size_t ProtocolBytes(size_t name_size, size_t metadata_size);
size_t ProtocolBytes(const std::vector<MemberProtocol>& protocols);
size_t ProtocolTypeBytes(size_t protocol_type_size);
// Includes a waiting request, but not the protocols and the assignment. `client_size` is the sum of the
// lengths of the client id and the client host.
size_t MemberBytes(size_t group_id_size, size_t member_id_size, size_t client_size);

class ClassicGroup final : public Group {
 public:
  static constexpr GroupType kType = GroupType::kClassic;

  ClassicGroup(std::string id, int64_t now_ms) : Group(kType, std::move(id)), state_timestamp_ms_(now_ms) {}

  GroupState state() const override { return state_; }
  size_t member_count() const override { return members_.size(); }
  size_t member_bytes() const override;
  std::string_view ListedProtocolType() const override {
    return protocol_type_ ? std::string_view(*protocol_type_) : "";
  }
  // Consumers whose subscriptions are malformed or too long count as subscribed to every topic.
  bool IsSubscribedTo(std::string_view topic) const override;
  bool AllowsOffsetDeletion() const override { return Is(GroupState::kEmpty) || MembersAreConsumers(); }
  // The assignor of Kafka Streams repeats the partitions in its user data, so its assignment cannot be edited.
  bool WaitsForParents() const override { return MembersAreConsumers() && protocol_name_ != "stream"; }
  bool AllowsExpiry() const override;
  int64_t RetentionStartMs(int64_t commit_ms) const override;
  MemberSummary SummarizeMembers(const SubscriptionParser::Filter& keep) const override;
  std::vector<std::string_view> Subscriptions(const SubscriptionParser::Filter& keep) const override;
  std::set<TimerId> Timers() const override;
  std::vector<Record> Tombstones() const override;

  GroupState previous_state() const { return previous_state_; }
  int32_t generation() const { return generation_; }
  const std::optional<std::string>& protocol_type() const { return protocol_type_; }
  const std::optional<std::string>& protocol_name() const { return protocol_name_; }
  const std::optional<std::string>& leader() const { return leader_; }
  bool IsLeader(std::string_view member_id) const { return leader_ && *leader_ == member_id; }
  // Returns the wall-clock time at which the group entered its state, or -1 if it was loaded from an old
  // record without that time.
  int64_t state_timestamp_ms() const { return state_timestamp_ms_; }
  // Returns false for other users of the classic protocol, such as Kafka Connect, whose metadata is opaque.
  bool MembersAreConsumers() const { return protocol_type_ && *protocol_type_ == "consumer"; }
  // Returns whether the group only stores committed offsets, which means that it has never had members.
  bool IsSimple() const { return !protocol_type_ && Is(GroupState::kEmpty) && pending_members.bytes() == 0; }

  // Restores the state from a GroupMetadataValue. The caller then adds the members with AddMember() and calls
  // ComputeSubscriptions().
  void Restore(int32_t generation, std::optional<std::string> protocol_type,
               std::optional<std::string> protocol_name, std::optional<std::string> leader,
               int64_t state_timestamp_ms, GroupState state);

  // Returns the members of a classic group in the order in which they joined.
  std::list<Member>& members() { return members_; }
  const std::list<Member>& members() const { return members_; }
  Member* FindMember(std::string_view id);
  // Returns the member ID of the static member with `instance_id`, or null if there is none.
  const std::string* StaticMemberId(std::string_view instance_id) const;
  // Adds `member`, whose ID must be new and whose protocols must pass Supports(). The first member sets the
  // group's protocol type to `protocol_type`.
  Member& AddMember(Member member, std::string_view protocol_type);
  // Removes and returns the member `id`, or returns nullopt if it is unknown.
  // If the leader is removed, the oldest remaining member becomes the leader.
  std::optional<Member> RemoveMember(std::string_view id);
  // Changes the ID of a static member and keeps its position. The member's waiting requests and its heartbeat
  // timer are cleared, so the caller must have answered those requests and cancelled the timer.
  Member& ReplaceStaticMember(std::string_view old_id, std::string new_id);
  void SetProtocols(Member& member, std::vector<MemberProtocol> protocols);
  void SetAssignment(Member& member, std::string_view assignment);
  // Records that `member` waits in the JoinGroup `request`. It must not be waiting in another one.
  void AwaitJoin(Member& member, RequestId request);
  // Clears and returns the JoinGroup request in which `member` is waiting, if there is one.
  std::optional<RequestId> TakeAwaitingJoin(Member& member);
  size_t awaiting_join_count() const { return awaiting_join_count_; }

  // Returns UNKNOWN_MEMBER_ID if there is no such member, FENCED_INSTANCE_ID if `instance_id` belongs to
  // another member ID, and kNone otherwise.
  ErrorCode ValidateMember(std::string_view member_id, std::optional<std::string_view> instance_id) const;

  // Returns the members that have not sent SyncGroup in this generation yet.
  StringSet& pending_syncs() { return pending_syncs_; }

  bool HasAllMembersJoined() const {
    return members_.size() == awaiting_join_count_ && pending_members.bytes() == 0;
  }
  int32_t RebalanceTimeoutMs() const;  // Returns the longest rebalance timeout of any member.
  // Returns whether `protocol_type` matches the group's and all members support one of `protocols`. A group in
  // the state Empty accepts any non-empty type and list.
  bool Supports(std::string_view protocol_type, const std::vector<MemberProtocol>& protocols) const;
  // Returns the protocol that most members prefer among those that all members support. The group must have
  // members.
  std::string SelectProtocol() const;
  // Makes the result of SelectProtocol() the protocol of a restored group. Returns false if there is none.
  bool AdoptCommonProtocol();
  // Keeps the leader if it has rejoined, and otherwise elects a member that has. Returns false if no member
  // has rejoined.
  bool ElectJoinedLeader();
  // Ends the join phase. The group becomes Empty if it has no members, and CompletingRebalance otherwise.
  // The generation after INT32_MAX is 1.
  void StartNextGeneration(int64_t now_ms);
  // The legal transitions are Empty -> PreparingRebalance -> CompletingRebalance -> Stable, from the last two
  // back to PreparingRebalance, and from PreparingRebalance to Empty.
  void TransitionTo(GroupState state, int64_t now_ms);

  // Computes the set of topics that the members subscribe to, if they are consumers.
  void ComputeSubscriptions();

  PendingMembers pending_members{id()};
  // The time by which the initial rebalance delay may still be extended, and the length of the current delay.
  int32_t initial_remaining_ms = 0;
  int32_t initial_delay_ms = 0;

  // True if a member has joined during the initial rebalance delay, which extends that delay.
  bool new_member_added = false;
  TimerId join_timer = kNoTimer;
  TimerId sync_timer = kNoTimer;
  env::MonotonicTime rebalancing_since;  // The time at which the classic group last left Stable or Empty.

 private:
  void CountProtocols(const Member& member, int change);
  size_t BytesOf(const Member& member) const;

  GroupState state_ = GroupState::kEmpty;
  GroupState previous_state_ = GroupState::kDead;
  int64_t state_timestamp_ms_;
  int32_t generation_ = 0;
  std::optional<std::string> protocol_type_;
  std::optional<std::string> protocol_name_;
  std::optional<std::string> leader_;

  std::list<Member> members_;
  StringMap<std::list<Member>::iterator> by_id_;
  StringMap<std::string> static_members_;  // Maps each instance ID to its member ID.
  StringSet pending_syncs_;
  StringMap<size_t> protocol_counts_;  // The number of members that support each protocol.
  size_t awaiting_join_count_ = 0;
  std::optional<kafka::TopicSet> subscribed_topics_;
  size_t joined_bytes_ = 0;  // The sum of BytesOf() over `members_`.
};

}  // namespace dohle::coordinator
