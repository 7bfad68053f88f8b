#include "broker/coordinator/consumer/consumer_group_writer.h"

#include <utility>

#include <algorithm>
#include "broker/coordinator/consumer/consumer_records.h"

namespace dohle::coordinator {
namespace {

// The loader and the upgrade leave each partition with one owner, whatever their input is. Every later change
// passes this check, and reverting a write only returns to a state that has passed it.
void CheckSoleOwner(const ConsumerGroup& group, const ConsumerMember& member,
                    const OwnedPartitions& partitions) {
  DOHLE_CHECK(std::ranges::is_sorted(partitions, {}, &OwnedPartition::id));
  for (const OwnedPartition& owned : partitions) {
    const ConsumerMember* owner = group.OwnerOf(owned.id);
    DOHLE_CHECK(owner == nullptr || owner == &member);
  }
}

}  // namespace

ConsumerGroupWriter::ConsumerGroupWriter(ShardCore& core, ConsumerGroup& group, std::vector<Record> records)
    : core_(core), group_(group), records_(std::move(records)) {}

ConsumerGroupWriter::~ConsumerGroupWriter() { DOHLE_CHECK(records_.empty()); }

const ConsumerMember& ConsumerGroupWriter::SetMetadata(std::string_view member_id,
                                                       ConsumerMemberMetadata metadata) {
  // A static member's successor can take the instance ID only after the member has been removed.
  const ConsumerMember* holder =
      metadata.instance_id ? group_.FindStaticMember(*metadata.instance_id) : nullptr;
  DOHLE_CHECK(holder == nullptr || holder->id == member_id);
  const ConsumerMember& member = Change().SetMetadata(member_id, std::move(metadata));
  Add(MemberRecord(group_.id(), member));
  return member;
}

void ConsumerGroupWriter::SetCurrent(const ConsumerMember& member, CurrentAssignment current) {
  DOHLE_CHECK(group_.FindMember(member.id) == &member);
  // A member keeps its epoch or moves to that of the target, unless it is a static member that leaves.
  DOHLE_CHECK(current.epoch == member.current.epoch || current.epoch == group_.assignment_epoch() ||
              current.epoch == kStaticLeaveEpoch);
  if (core_.config.consumer_rules.wait_for_revocation) {
    CheckSoleOwner(group_, member, current.assigned);
    CheckSoleOwner(group_, member, current.revoking);
  }
  Change().SetCurrent(member.id, std::move(current));
  Add(CurrentAssignmentRecord(group_.id(), member));
}

void ConsumerGroupWriter::SetTarget(const ConsumerMember& member, AssignedPartitions target) {
  DOHLE_CHECK(std::ranges::is_sorted(target));
  Change().SetTarget(member.id, std::move(target));
  Add(TargetRecord(group_.id(), member.id, member.target));
}

void ConsumerGroupWriter::RemoveMember(const ConsumerMember& member) {
  core_.timers.Cancel(member.session.session_timer);
  core_.timers.Cancel(member.session.rebalance_timer);
  std::vector<Record> tombstones;
  AppendMemberTombstones(group_.id(), member.id, &tombstones);
  for (Record& tombstone : tombstones) Add(std::move(tombstone));
  Change().RemoveMember(member.id);
}

void ConsumerGroupWriter::SetEpoch(int32_t epoch, int64_t metadata_hash) {
  // Epochs fence the requests of former owners, so they never decrease. The only exception follows INT32_MAX.
  const int32_t highest = std::max(group_.epoch(), group_.assignment_epoch());
  DOHLE_CHECK(epoch > 0 && (epoch > highest || highest == INT32_MAX));
  Change().SetEpoch(epoch, metadata_hash);
  Add(GroupEpochRecord(group_.id(), epoch, metadata_hash));
}

void ConsumerGroupWriter::SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms) {
  DOHLE_CHECK(epoch == group_.epoch());  // A target is always computed from the newest subscriptions.
  Change().SetAssignmentEpoch(epoch, timestamp_ms);
  Add(TargetEpochRecord(group_.id(), epoch, timestamp_ms));
}

void ConsumerGroupWriter::SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved) {
  // A result without a member would keep its topics subscribed forever.
  DOHLE_CHECK(resolved.has_value() == group_.regex_counts().contains(regex));
  Add(resolved ? RegexRecord(group_.id(), regex, *resolved) : RegexTombstone(group_.id(), regex));
  Change().SetResolvedRegex(regex, std::move(resolved));
}

void ConsumerGroupWriter::Append() {
  DOHLE_CHECK(!changed_ || !records_.empty());
  if (records_.empty()) return;
  core_.AppendRecords(std::exchange(records_, {}));
  record_bytes_ = 0;
  changed_ = false;
}

ConsumerGroup& ConsumerGroupWriter::Change() {
  if (!std::exchange(changed_, true)) core_.BeginGroupWrite(group_);
  return group_;
}

void ConsumerGroupWriter::Add(Record record) {
  record_bytes_ += record.size();
  records_.push_back(std::move(record));
}

}  // namespace dohle::coordinator
