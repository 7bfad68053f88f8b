#include "broker/coordinator/classic/classic_group.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/classic/classic_records.h"
#include "broker/coordinator/state/shrink_table.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

bool IsLegalTransition(GroupState from, GroupState to) {
  if (to == GroupState::kPreparingRebalance) return from != GroupState::kPreparingRebalance;
  if (to == GroupState::kStable) return from == GroupState::kCompletingRebalance;
  return from == GroupState::kPreparingRebalance && to != GroupState::kDead;
}

}  // namespace

const std::string* Member::MetadataFor(std::string_view protocol) const {
  for (const MemberProtocol& candidate : protocols) {
    if (candidate.name == protocol) return &candidate.metadata;
  }
  return nullptr;
}

// The metadata counts twice, because the group later builds its set of subscribed topics from it.
size_t ProtocolBytes(size_t name_size, size_t metadata_size) {
  return 160 + 3 * name_size + 2 * metadata_size;
}

size_t ProtocolBytes(const std::vector<MemberProtocol>& protocols) {
  size_t bytes = 0;
  for (const MemberProtocol& protocol : protocols) {
    bytes += ProtocolBytes(protocol.name.size(), protocol.metadata.size());
  }
  return bytes;
}

// The factor keeps the response to ListGroups, which includes every group's protocol type, much smaller than
// the budget.
size_t ProtocolTypeBytes(size_t protocol_type_size) { return 5 * protocol_type_size; }

// The instance id of a static member is a prefix of its member id, and is covered by the factor.
size_t MemberBytes(size_t group_id_size, size_t member_id_size, size_t client_size) {
  return 1536 + group_id_size + 7 * member_id_size + client_size;
}

size_t ClassicGroup::BytesOf(const Member& member) const {
  return MemberBytes(id().size(), member.id.size(), member.client_id.size() + member.client_host.size()) +
         ProtocolBytes(member.protocols) + member.assignment.size();
}

size_t ClassicGroup::member_bytes() const {
  return joined_bytes_ + pending_members.bytes() +
         (protocol_type_ ? ProtocolTypeBytes(protocol_type_->size()) : 0) +
         (subscribed_topics_ ? subscribed_topics_->memory_bytes() : 0);
}

void ClassicGroup::Restore(int32_t generation, std::optional<std::string> protocol_type,
                           std::optional<std::string> protocol_name, std::optional<std::string> leader,
                           int64_t state_timestamp_ms, GroupState state) {
  // Only a new group is restored, so that the generation of a live group never decreases.
  DOHLE_CHECK(generation_ == 0 && members_.empty());
  DOHLE_CHECK(state == GroupState::kEmpty || state == GroupState::kStable);
  generation_ = generation;
  protocol_type_ = std::move(protocol_type);
  protocol_name_ = std::move(protocol_name);
  leader_ = std::move(leader);
  state_timestamp_ms_ = state_timestamp_ms;
  state_ = state;
}

Member* ClassicGroup::FindMember(std::string_view id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : &*found->second;
}

const std::string* ClassicGroup::StaticMemberId(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : &found->second;
}

Member& ClassicGroup::AddMember(Member member, std::string_view protocol_type) {
  DOHLE_CHECK(!by_id_.contains(member.id));
  DOHLE_CHECK(!member.awaiting_join);
  if (members_.empty()) protocol_type_.emplace(protocol_type);
  if (!leader_) leader_ = member.id;
  if (member.instance_id) {
    const bool is_new_instance = static_members_.emplace(*member.instance_id, member.id).second;
    DOHLE_CHECK(is_new_instance);
  }
  DOHLE_CHECK(!pending_members.contains(member.id));
  joined_bytes_ += BytesOf(member);
  members_.push_back(std::move(member));
  const auto added = std::prev(members_.end());
  by_id_.emplace(added->id, added);
  CountProtocols(*added, 1);
  return *added;
}

std::optional<Member> ClassicGroup::RemoveMember(std::string_view id) {
  pending_syncs_.erase(id);
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return std::nullopt;
  const auto position = found->second;
  by_id_.erase(found);
  CountProtocols(*position, -1);
  if (position->awaiting_join) --awaiting_join_count_;
  if (position->instance_id) static_members_.erase(*position->instance_id);
  DOHLE_CHECK(joined_bytes_ >= BytesOf(*position));
  joined_bytes_ -= BytesOf(*position);
  Member removed = std::move(*position);
  members_.erase(position);
  DOHLE_CHECK(awaiting_join_count_ <= members_.size() && by_id_.size() == members_.size());
  DOHLE_CHECK(!members_.empty() ||
              (joined_bytes_ == 0 && protocol_counts_.empty() && static_members_.empty()));
  ShrinkIfSparse(by_id_);
  ShrinkIfSparse(static_members_);
  if (IsLeader(removed.id)) {
    leader_.reset();
    if (!members_.empty()) leader_ = members_.front().id;
  }
  return removed;
}

Member& ClassicGroup::ReplaceStaticMember(std::string_view old_id, std::string new_id) {
  const auto found = by_id_.find(old_id);
  DOHLE_CHECK(found != by_id_.end() && found->second->instance_id);
  const auto position = found->second;
  by_id_.erase(found);
  if (IsLeader(position->id)) leader_ = new_id;
  joined_bytes_ -= BytesOf(*position);
  position->id = std::move(new_id);
  joined_bytes_ += BytesOf(*position);
  TakeAwaitingJoin(*position);
  position->awaiting_sync.reset();
  position->heartbeat_timer = kNoTimer;
  position->is_new = false;
  by_id_.emplace(position->id, position);
  static_members_.insert_or_assign(*position->instance_id, position->id);
  DOHLE_CHECK(by_id_.size() == members_.size());
  return *position;
}

void ClassicGroup::SetProtocols(Member& member, std::vector<MemberProtocol> protocols) {
  CountProtocols(member, -1);
  DOHLE_CHECK(joined_bytes_ >= ProtocolBytes(member.protocols));
  joined_bytes_ -= ProtocolBytes(member.protocols);
  member.protocols = std::move(protocols);
  joined_bytes_ += ProtocolBytes(member.protocols);
  CountProtocols(member, 1);
}

void ClassicGroup::SetAssignment(Member& member, std::string_view assignment) {
  DOHLE_CHECK(joined_bytes_ >= member.assignment.size());
  joined_bytes_ = joined_bytes_ - member.assignment.size() + assignment.size();
  member.assignment = assignment;
  member.assignment.shrink_to_fit();
}

void ClassicGroup::CountProtocols(const Member& member, int change) {
  for (const MemberProtocol& protocol : member.protocols) {
    size_t& count = protocol_counts_[protocol.name];
    DOHLE_CHECK(change > 0 || count > 0);
    count = change > 0 ? count + 1 : count - 1;
    if (count == 0) protocol_counts_.erase(protocol.name);
  }
  ShrinkIfSparse(protocol_counts_);
}

void ClassicGroup::AwaitJoin(Member& member, RequestId request) {
  DOHLE_CHECK(!member.awaiting_join);
  member.awaiting_join = request;
  ++awaiting_join_count_;
  DOHLE_CHECK(awaiting_join_count_ <= members_.size());
}

std::optional<RequestId> ClassicGroup::TakeAwaitingJoin(Member& member) {
  DOHLE_CHECK(!member.awaiting_join || awaiting_join_count_ > 0);
  if (member.awaiting_join) --awaiting_join_count_;
  return std::exchange(member.awaiting_join, std::nullopt);
}

ErrorCode ClassicGroup::ValidateMember(std::string_view member_id,
                                       std::optional<std::string_view> instance_id) const {
  if (instance_id) {
    const std::string* existing = StaticMemberId(*instance_id);
    if (existing == nullptr) return ErrorCode::kUnknownMemberId;
    if (*existing != member_id) return ErrorCode::kFencedInstanceId;
  }
  return by_id_.contains(member_id) ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
}

int32_t ClassicGroup::RebalanceTimeoutMs() const {
  int32_t longest = 0;
  for (const Member& member : members_) longest = std::max(longest, member.rebalance_timeout_ms);
  return longest;
}

bool ClassicGroup::Supports(std::string_view protocol_type,
                            const std::vector<MemberProtocol>& protocols) const {
  if (Is(GroupState::kEmpty)) return !protocol_type.empty() && !protocols.empty();
  if (!protocol_type_ || *protocol_type_ != protocol_type) return false;
  return std::any_of(protocols.begin(), protocols.end(), [this](const MemberProtocol& protocol) {
    const auto found = protocol_counts_.find(protocol.name);
    return (found == protocol_counts_.end() ? 0 : found->second) == members_.size();
  });
}

std::string ClassicGroup::SelectProtocol() const {
  DOHLE_CHECK(!members_.empty());
  // The votes are in the order of the first vote, which breaks ties.
  std::vector<std::pair<std::string_view, size_t>> votes;
  std::map<std::string_view, size_t> vote_indexes;
  for (const Member& member : members_) {
    for (const MemberProtocol& protocol : member.protocols) {
      const auto count = protocol_counts_.find(protocol.name);
      if (count == protocol_counts_.end() || count->second != members_.size()) continue;
      const auto [index, is_first] = vote_indexes.try_emplace(protocol.name, votes.size());
      if (is_first) votes.emplace_back(protocol.name, 0);
      ++votes[index->second].second;
      break;
    }
  }
  const auto winner = std::max_element(votes.begin(), votes.end(),
                                       [](const auto& a, const auto& b) { return a.second < b.second; });
  return winner == votes.end() ? std::string() : std::string(winner->first);
}

bool ClassicGroup::AdoptCommonProtocol() {
  protocol_name_ = SelectProtocol();
  ComputeSubscriptions();
  const auto count = protocol_counts_.find(*protocol_name_);
  return count != protocol_counts_.end() && count->second == members_.size();
}

bool ClassicGroup::ElectJoinedLeader() {
  if (!leader_) return false;
  if (const Member* leader = FindMember(*leader_); leader != nullptr && leader->awaiting_join) return true;
  for (const Member& member : members_) {
    if (!member.awaiting_join) continue;
    leader_ = member.id;
    return true;
  }
  return false;
}

void ClassicGroup::StartNextGeneration(int64_t now_ms) {
  // A negative generation means "no generation" in requests, so the counter wraps around to 1.
  generation_ = generation_ == INT32_MAX ? 1 : generation_ + 1;
  protocol_name_.reset();
  if (!members_.empty()) protocol_name_ = SelectProtocol();
  ComputeSubscriptions();
  TransitionTo(members_.empty() ? GroupState::kEmpty : GroupState::kCompletingRebalance, now_ms);
  pending_syncs_.clear();
}

void ClassicGroup::TransitionTo(GroupState state, int64_t now_ms) {
  DOHLE_CHECK(IsLegalTransition(state_, state));
  DOHLE_CHECK(state == GroupState::kPreparingRebalance || (state == GroupState::kEmpty) == members_.empty());
  previous_state_ = state_;
  state_ = state;
  state_timestamp_ms_ = now_ms;
}

void ClassicGroup::ComputeSubscriptions() {
  subscribed_topics_.reset();
  if (!MembersAreConsumers()) return;
  SubscriptionParser parser;
  if (!members_.empty()) {
    if (!protocol_name_) return;
    for (const Member& member : members_) {
      const std::string* metadata = member.MetadataFor(*protocol_name_);
      if (metadata == nullptr || !parser.AddSubscription(*metadata)) return;
    }
  }
  subscribed_topics_.emplace(parser.TakeTopics());
}

bool ClassicGroup::IsSubscribedTo(std::string_view topic) const {
  if (!subscribed_topics_) return MembersAreConsumers();
  return subscribed_topics_->Contains(topic);
}

std::vector<std::string_view> ClassicGroup::Subscriptions(const SubscriptionParser::Filter& keep) const {
  if (!MembersAreConsumers()) return {};
  SubscriptionParser parser(keep);
  for (const Member& member : members_) {
    for (const MemberProtocol& protocol : member.protocols) parser.AddSubscription(protocol.metadata);
  }
  return parser.TakeTopics();
}

MemberSummary ClassicGroup::SummarizeMembers(const SubscriptionParser::Filter& keep) const {
  if (!MembersAreConsumers()) return {};
  MemberSummary summary{.assigned_ms = state_timestamp_ms_};
  SubscriptionParser parser(keep);
  for (const Member& member : members_) {
    // A member subscribes to the same topics in each of its protocols.
    if (!member.protocols.empty()) parser.AddSubscription(member.protocols.front().metadata);
    parser.AddAssignment(member.assignment);
    summary.client_host = member.client_host;
    if (!Is(GroupState::kStable)) continue;
    summary.client_ids.push_back(member.client_id);
    summary.idle_members += kafka::IsEmptyAssignment(member.assignment);
  }
  summary.topics = parser.TakeTopics();
  return summary;
}

// The subscriptions are known only in a stable group of consumers.
bool ClassicGroup::AllowsExpiry() const {
  return !protocol_type_ || Is(GroupState::kEmpty) || (Is(GroupState::kStable) && subscribed_topics_);
}

// The offsets are kept for the retention time after the last member has left. Old records lack that time.
int64_t ClassicGroup::RetentionStartMs(int64_t commit_ms) const {
  const bool since_empty = protocol_type_ && Is(GroupState::kEmpty) && state_timestamp_ms_ != -1;
  return since_empty ? state_timestamp_ms_ : commit_ms;
}

std::set<TimerId> ClassicGroup::Timers() const {
  std::set<TimerId> timers = {join_timer, sync_timer};
  for (const Member& member : members_) timers.insert(member.heartbeat_timer);
  for (const auto& [timer, member_id] : pending_members.by_timer()) timers.insert(timer);
  return timers;
}

std::vector<Record> ClassicGroup::Tombstones() const { return {GroupTombstone(id())}; }

}  // namespace dohle::coordinator
