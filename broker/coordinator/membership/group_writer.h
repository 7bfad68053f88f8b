// GroupWriter changes a MemberGroup of the class G and collects the records that describe the changes, so that the
// state in memory and the log cannot disagree. Each method calls the group's setter with the same name.
//
// The caller must call Append() before the writer is destroyed, and must not start another write of the shard
// between a change and that call. The class is not thread-safe.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/coordinator/membership/member_group.h"
#include "broker/coordinator/state/shard_core.h"
#include "lib/base/rule.h"

namespace dohle::coordinator {

template <typename G>
class GroupWriter {
 public:
  using Member = G::Member;

  // Both arguments must outlive the writer. `records` are written first.
  GroupWriter(ShardCore& core, G& group, std::vector<Record> records = {})
      : core_(core), group_(group), records_(std::move(records)) {}
  GroupWriter(const GroupWriter&) = delete;
  GroupWriter& operator=(const GroupWriter&) = delete;
  ~GroupWriter() { DOHLE_CHECK(records_.empty()); }

  G& group() const { return group_; }

  const Member& SetMetadata(std::string_view member_id, G::Metadata metadata) {
    // A static member's successor can take the instance ID only after the member has been removed.
    DOHLE_CHECK(!group_.ClaimsHeldIdentity(member_id, metadata));
    const Member& member = Change().SetMetadata(member_id, std::move(metadata));
    Add(group_.EncodeMetadata(member));
    return member;
  }

  void SetCurrent(const Member& member, G::Assignment current) {
    DOHLE_CHECK(group_.FindMember(member.id) == &member);
    // A member keeps its epoch or moves to that of the target, unless it is a static member that leaves.
    DOHLE_CHECK(current.epoch == member.current.epoch || current.epoch == group_.assignment_epoch() ||
                current.epoch == kStaticLeaveEpoch);
    if (DOHLE_RULE(wait_for_revocation)) {
      CheckSoleOwner(member, current.assigned);
      CheckSoleOwner(member, current.revoking);
    }
    Change().SetCurrent(member.id, std::move(current));
    Add(group_.EncodeCurrent(member));
  }

  void SetTarget(const Member& member, G::Units target) {
    DOHLE_CHECK(std::ranges::is_sorted(target));
    Change().SetTarget(member.id, std::move(target));
    Add(group_.EncodeTarget(member));
  }

  // Also cancels the member's timers. `member` is invalid afterwards.
  void RemoveMember(const Member& member) {
    core_.timers.Cancel(member.session.session_timer);
    core_.timers.Cancel(member.session.rebalance_timer);
    std::vector<Record> tombstones;
    AppendMemberTombstones(group_.record_types(), group_.id(), member.id, &tombstones);
    for (Record& tombstone : tombstones) Add(std::move(tombstone));
    Change().RemoveMember(member.id);
  }

  void SetEpoch(int32_t epoch, int64_t metadata_hash) {
    // Epochs fence the requests of former owners, so they never decrease. The only exception follows INT32_MAX.
    const int32_t highest = std::max(group_.epoch(), group_.assignment_epoch());
    DOHLE_CHECK(epoch > 0 && (epoch > highest || highest == INT32_MAX));
    Change().SetEpoch(epoch, metadata_hash);
    Add(group_.EncodeEpoch());
  }

  void SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms) {
    DOHLE_CHECK(epoch == group_.epoch());  // A target is always computed from the newest subscriptions.
    Change().SetAssignmentEpoch(epoch, timestamp_ms);
    Add(group_.EncodeTargetEpoch());
  }

  // A kind writes a record of its own by calling a setter on Change() and passing the record to Add(). Change()
  // returns the group, prepared for a change that belongs to the shard's next write.
  G& Change() {
    if (!std::exchange(changed_, true)) core_.BeginGroupWrite(group_);
    return group_;
  }
  void Add(Record record) {
    record_bytes_ += record.size();
    records_.push_back(std::move(record));
  }

  // Returns the size of the records that are not appended yet.
  size_t record_bytes() const { return record_bytes_; }
  // Appends the collected records as one atomic write, if there are any. The writer may be used again.
  void Append() {
    DOHLE_CHECK(!changed_ || !records_.empty());
    if (records_.empty()) return;
    core_.AppendRecords(std::exchange(records_, {}));
    record_bytes_ = 0;
    changed_ = false;
  }

 private:
  // The loader and the upgrade leave each exclusive unit with one owner, whatever their input is. Every later change
  // passes this check, and reverting a write only returns to a state that has passed it.
  void CheckSoleOwner(const Member& member, const std::vector<OwnedUnit<typename G::Unit>>& units) const {
    DOHLE_CHECK(std::ranges::is_sorted(units, {}, &OwnedUnit<typename G::Unit>::id));
    for (const auto& owned : units) {
      const Member* owner = group_.OwnerOf(owned.id);
      DOHLE_CHECK(owner == nullptr || owner == &member);
    }
  }

  ShardCore& core_;
  G& group_;
  std::vector<Record> records_;
  size_t record_bytes_ = 0;
  bool changed_ = false;
};

}  // namespace dohle::coordinator
