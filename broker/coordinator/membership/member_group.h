// MemberGroup holds the members of a consumer, share or streams group. It only keeps the books. The protocol is in
// membership.h. `MemberType` is a BasicMember (member.h).
//
// Each setter corresponds to one record type. The replay calls the setters directly, and requests call them
// through a GroupWriter. A setter remembers the value that it replaces, so that a failed write can be reverted
// without a copy of the group. The class is not thread-safe.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/coordinator/membership/epoch_group.h"
#include "broker/coordinator/membership/member.h"
#include "broker/coordinator/state/shrink_table.h"
#include "lib/base/check.h"

namespace dohle::coordinator {

template <typename MemberType>
class MemberGroup : public EpochGroup {
 public:
  using Member = MemberType;
  using Metadata = Member::Metadata;
  using Unit = Member::Unit;
  using Units = Member::Units;
  using Assignment = Member::Assignment;

  // A derived class may hide the following two declarations with its own.
  // The memory for one unit in a target, in an assignment and in the index of owners.
  static constexpr size_t kBytesPerUnit = 128;
  // Decides which units a member may keep or receive, regardless of its target assignment.
  struct UnitFilter {
    UnitFilter(const MemberGroup&, const Member&) {}
    bool Includes(const Unit&) { return true; }
  };

  using EpochGroup::EpochGroup;

  // Returns kEmpty, kAssigning, kReconciling or kStable, in constant time.
  GroupState state() const override;
  size_t member_count() const final { return members_.size(); }
  // A derived class adds its own size, and passes its kBytesPerUnit to MemoryBytes().
  size_t member_bytes() const override = 0;
  // A request that names a member needs that member's current epoch.
  ErrorCode ValidateFetch(std::string_view member_id, int32_t member_epoch) const override;
  MemberSummary SummarizeMembers(const SubscriptionParser::Filter& keep) const override;
  // A member that a failed write restores has no timers.
  std::set<TimerId> Timers() const override;
  // Returns the tombstones of the members and of the two epochs.
  std::vector<Record> Tombstones() const override;

  // Returns the number of members that are revoking units or waiting for units.
  size_t unstable_member_count() const { return unstable_member_count_; }
  // Returns the number of units that MemoryBytes() includes.
  size_t unit_count() const { return std::max(target_unit_count_, owned_unit_count_); }
  // Returns null if there is no such member. A member's address is stable until it is removed.
  const Member* FindMember(std::string_view member_id) const;
  // Returns the member with this instance ID (KIP-345), or null.
  const Member* FindStaticMember(std::string_view instance_id) const;
  // Returns the member that has the exclusive `unit` assigned or is still revoking it, or null.
  const Member* OwnerOf(const Unit& unit) const;
  // Returns all members in the order of their IDs. It takes O(n log n) time.
  std::vector<const Member*> SortedMembers() const;
  // Returns them in an order that differs from process to process, so no result may depend on it.
  std::vector<const Member*> UnorderedMembers() const;

  // The three setters for a member create the member if it does not exist. If two members claim the same
  // exclusive unit, the last claim wins.
  const Member& SetMetadata(std::string_view member_id, Metadata metadata);
  const Member& SetCurrent(std::string_view member_id, Assignment current);
  const Member& SetTarget(std::string_view member_id, Units target);
  // Does nothing if there is no such member. The caller must cancel the member's timers.
  void RemoveMember(std::string_view member_id);

  // These methods return the records for the present state of a member.
  virtual Record EncodeMetadata(const Member& member) const = 0;
  virtual Record EncodeTarget(const Member& member) const = 0;
  virtual Record EncodeCurrent(const Member& member) const = 0;
  // Estimates the memory of a member without its units. It must include BareMemberBytes().
  virtual size_t MemberBytes(std::string_view member_id, const Metadata& metadata) const = 0;
  // Returns whether at most one member may own `unit`. The result must depend only on `unit`.
  virtual bool IsExclusive(const Unit& /*unit*/) const { return true; }
  // Returns another member that must give up a unit before `member` may receive `unit`, or null.
  virtual const Member* BlockerOf(const Member& member, const Unit& unit) const {
    const Member* owner = OwnerOf(unit);
    return owner == &member ? nullptr : owner;
  }
  // Returns whether `metadata` claims an instance ID that another member holds.
  bool ClaimsHeldIdentity(std::string_view member_id, const Metadata& metadata) const;

 protected:
  // Returns the estimated memory of the members, the subscriptions, the units and the calls of CountBytes().
  size_t MemoryBytes(size_t bytes_per_unit) const { return counted_bytes() + unit_count() * bytes_per_unit; }
  // Adds `member` to the indexes of a derived class if `add` is true, and otherwise removes it. A member is removed
  // before each change of its metadata or its current assignment, and is added again afterwards.
  virtual void IndexMember(const Member& /*member*/, bool /*add*/) {}

 private:
  // Makes `member` the holder of `key`, or ends its claim. The claim of another member is never ended.
  template <typename Index, typename Key>
  static void AdjustClaim(Index& index, const Key& key, const Member& member, bool add) {
    if (add) {
      index[key] = &member;
    } else if (const auto found = index.find(key); found != index.end() && found->second == &member) {
      index.erase(found);
    }
  }
  Member& FindOrAddMember(std::string_view member_id);
  void CountMetadata(const Member& member, const Metadata& metadata, bool add);
  void IndexInstance(const Member& member, const Metadata& metadata, bool add);
  void IndexCurrent(const Member& member, bool add);

  StringMap<std::unique_ptr<Member>> members_;

  // The setters derive the following members from `members_`.
  StringMap<const Member*> static_members_;
  absl::flat_hash_map<Unit, const Member*> owners_;
  absl::flat_hash_map<int32_t, size_t> stable_members_by_epoch_;
  size_t unstable_member_count_ = 0;
  size_t target_unit_count_ = 0;
  size_t owned_unit_count_ = 0;
};

template <typename M>
GroupState MemberGroup<M>::state() const {
  if (members_.empty()) return GroupState::kEmpty;
  if (epoch() != assignment_epoch()) return GroupState::kAssigning;
  const auto stable = stable_members_by_epoch_.find(assignment_epoch());
  const bool reconciled = stable != stable_members_by_epoch_.end() && stable->second == members_.size();
  return reconciled ? GroupState::kStable : GroupState::kReconciling;
}

template <typename M>
ErrorCode MemberGroup<M>::ValidateFetch(std::string_view member_id, int32_t member_epoch) const {
  if (member_id.empty() && member_epoch < 0) return ErrorCode::kNone;
  const Member* member = FindMember(member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (member_epoch == member->current.epoch) return ErrorCode::kNone;
  return member->is_classic() ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

template <typename M>
MemberSummary MemberGroup<M>::SummarizeMembers(const SubscriptionParser::Filter& keep) const {
  MemberSummary summary{.topics = EpochGroup::Subscriptions(keep), .assigned_ms = assignment_timestamp_ms()};
  for (const Member* member : SortedMembers()) {
    summary.idle_members += member->current.assigned.empty() && member->target.empty();
    summary.client_ids.push_back(member->metadata.client_id);
    summary.client_host = member->metadata.client_host;
  }
  return summary;
}

template <typename M>
std::set<TimerId> MemberGroup<M>::Timers() const {
  std::set<TimerId> timers;
  for (const auto& [member_id, member] : members_)
    timers.insert({member->session.session_timer, member->session.rebalance_timer});
  return timers;
}

template <typename M>
std::vector<Record> MemberGroup<M>::Tombstones() const {
  std::vector<Record> records;
  for (const Member* member : SortedMembers())
    AppendMemberTombstones(record_types(), id(), member->id, &records);
  records.push_back(KeyedTombstone({record_types().target_epoch, id()}));
  records.push_back(KeyedTombstone({record_types().epoch, id()}));
  return records;
}

template <typename M>
const M* MemberGroup<M>::FindMember(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : found->second.get();
}

template <typename M>
const M* MemberGroup<M>::FindStaticMember(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : found->second;
}

template <typename M>
bool MemberGroup<M>::ClaimsHeldIdentity(std::string_view member_id, const Metadata& metadata) const {
  if constexpr (requires { metadata.instance_id; }) {
    const Member* holder = metadata.instance_id ? FindStaticMember(*metadata.instance_id) : nullptr;
    return holder != nullptr && holder->id != member_id;
  }
  return false;
}

template <typename M>
const M* MemberGroup<M>::OwnerOf(const Unit& unit) const {
  const auto found = owners_.find(unit);
  return found == owners_.end() ? nullptr : found->second;
}

template <typename M>
std::vector<const M*> MemberGroup<M>::UnorderedMembers() const {
  std::vector<const Member*> all;
  all.reserve(members_.size());
  for (const auto& [member_id, member] : members_) all.push_back(member.get());
  return all;
}

template <typename M>
std::vector<const M*> MemberGroup<M>::SortedMembers() const {
  std::vector<const Member*> all = UnorderedMembers();
  std::ranges::sort(all, {}, &Member::id);
  return all;
}

template <typename M>
M& MemberGroup<M>::FindOrAddMember(std::string_view member_id) {
  if (const auto found = members_.find(member_id); found != members_.end()) return *found->second;
  auto added = std::make_unique<Member>();
  Member& member = *added;
  member.id = member_id;
  members_.emplace(member.id, std::move(added));
  CountMetadata(member, member.metadata, true);
  IndexCurrent(member, true);
  Remember([this, key = member.id] { RemoveMember(key); });
  return member;
}

template <typename M>
const M& MemberGroup<M>::SetMetadata(std::string_view member_id, Metadata metadata) {
  Member& member = FindOrAddMember(member_id);
  IndexMember(member, false);
  std::swap(member.metadata, metadata);
  IndexMember(member, true);
  IndexInstance(member, metadata, false);
  IndexInstance(member, member.metadata, true);
  // The new topics are counted first, so that a topic in both subscriptions never leaves the counts.
  CountMetadata(member, member.metadata, true);
  CountMetadata(member, metadata, false);
  Remember(
      [this, key = member.id, old = std::move(metadata)]() mutable { SetMetadata(key, std::move(old)); });
  return member;
}

template <typename M>
const M& MemberGroup<M>::SetCurrent(std::string_view member_id, Assignment current) {
  Member& member = FindOrAddMember(member_id);
  IndexCurrent(member, false);
  std::swap(member.current, current);
  IndexCurrent(member, true);
  ShrinkIfSparse(owners_);
  Remember([this, key = member.id, old = std::move(current)]() mutable { SetCurrent(key, std::move(old)); });
  return member;
}

template <typename M>
const M& MemberGroup<M>::SetTarget(std::string_view member_id, Units target) {
  Member& member = FindOrAddMember(member_id);
  AdjustCounter(target_unit_count_, member.target.size(), false);
  std::swap(member.target, target);
  AdjustCounter(target_unit_count_, member.target.size(), true);
  Remember([this, key = member.id, old = std::move(target)]() mutable { SetTarget(key, std::move(old)); });
  return member;
}

template <typename M>
void MemberGroup<M>::RemoveMember(std::string_view member_id) {
  const auto found = members_.find(member_id);
  if (found == members_.end()) return;
  std::unique_ptr<Member> member = std::move(found->second);
  members_.erase(found);
  CountMetadata(*member, member->metadata, false);
  IndexInstance(*member, member->metadata, false);
  IndexCurrent(*member, false);
  AdjustCounter(target_unit_count_, member->target.size(), false);
  DOHLE_CHECK((!members_.empty() || owners_.empty()) && unstable_member_count_ <= members_.size());
  // The tables keep their capacity, which MemoryBytes() does not count.
  ShrinkIfSparse(members_);
  ShrinkIfSparse(owners_);
  Remember([this, old = std::move(member)] {
    SetMetadata(old->id, std::move(old->metadata));
    SetTarget(old->id, std::move(old->target));
    SetCurrent(old->id, std::move(old->current));
  });
}

template <typename M>
void MemberGroup<M>::CountMetadata(const Member& member, const Metadata& metadata, bool add) {
  CountBytes(MemberBytes(member.id, metadata), add);
  if constexpr (requires { metadata.topics; }) CountTopics(metadata.topics, add);
}

template <typename M>
void MemberGroup<M>::IndexInstance(const Member& member, const Metadata& metadata, bool add) {
  if constexpr (requires { metadata.instance_id; }) {
    if (!metadata.instance_id) return;
    AdjustClaim(static_members_, *metadata.instance_id, member, add);
    ShrinkIfSparse(static_members_);
  }
}

template <typename M>
void MemberGroup<M>::IndexCurrent(const Member& member, bool add) {
  const Assignment& current = member.current;
  for (const auto* units : {&current.assigned, &current.revoking}) {
    AdjustCounter(owned_unit_count_, units->size(), add);
    for (const OwnedUnit<Unit>& owned : *units) {
      if (IsExclusive(owned.id)) AdjustClaim(owners_, owned.id, member, add);
    }
  }
  IndexMember(member, add);
  if (current.state != ReconciliationState::kStable) return AdjustCounter(unstable_member_count_, 1, add);
  size_t& stable_count = stable_members_by_epoch_[current.epoch];
  AdjustCounter(stable_count, 1, add);
  if (stable_count == 0) stable_members_by_epoch_.erase(current.epoch);
}

}  // namespace dohle::coordinator
