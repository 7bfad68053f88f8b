#include "broker/coordinator/consumer/consumer_membership.h"

#include <utility>

#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/membership/partition_target.h"
#include "lib/kafka/messages/consumer_group_metadata_value.h"

namespace dohle::coordinator {

template class Membership<ConsumerGroup>;

ConsumerMembership::ConsumerMembership(ShardCore& core, ClassicMembership& classic, const ChildGate& children,
                                       const ConsumerMetadata* metadata)
    : Membership(core, metadata,
                 {kCurrentAssignmentRecordType, kTargetRecordType, kTargetEpochRecordType, kMemberRecordType,
                  kRegexRecordType, kPartitionMetadataRecordType, kGroupEpochRecordType}),
      children_(children),
      converter_(core, classic, *this) {}

StatusOr<ConsumerMemberMetadata> ConsumerMembership::DecodeMetadata(std::string_view value) const {
  return DecodeMemberRecord(value);
}

StatusOr<AssignedPartitions> ConsumerMembership::DecodeTarget(std::string_view value) const {
  return DecodeTargetRecord(value);
}

StatusOr<CurrentAssignment> ConsumerMembership::DecodeCurrent(std::string_view value) const {
  return DecodeCurrentAssignmentRecord(value);
}

Status ConsumerMembership::RestoreRecord(const GroupRecordKey& key, std::string_view value,
                                         ConsumerGroup& group, std::vector<Record>* repairs) const {
  // The metadata hash has replaced this record (KIP-1101).
  if (key.type == kPartitionMetadataRecordType) return OkStatus();
  if (key.type == kGroupEpochRecordType) {
    kafka::ConsumerGroupMetadataValue written;
    DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
    group.SetEpoch(written.epoch, written.metadata_hash);
    return OkStatus();
  }
  StatusOr<ResolvedRegex> resolved = DecodeRegexRecord(value);
  if (resolved.ok() && group.regex_counts().contains(*key.name)) {
    group.SetResolvedRegex(*key.name, *std::move(resolved));
    return OkStatus();
  }
  repairs->push_back(RegexTombstone(group.id(), *key.name));
  return resolved.status();
}

bool ConsumerMembership::HasOwnedAllSince(ConsumerGroup&, const ConsumerMember& member,
                                          const kafka::OffsetCommitRequest& request, int32_t epoch) const {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const OwnedPartition* owned = member.current.Find({topic.topic_id, partition.partition_index});
      if (owned == nullptr || owned->epoch > epoch) return false;
    }
  }
  return true;
}

MemberUpdate ConsumerMembership::UpdateMember(ConsumerGroupWriter& writer, std::string_view member_id,
                                              ConsumerMemberMetadata metadata) {
  const ConsumerMember* existing = writer.group().FindMember(member_id);
  if (existing != nullptr && existing->metadata == metadata) return {.member = existing};
  const ConsumerMemberMetadata none;
  const ConsumerMemberMetadata& old = existing != nullptr ? existing->metadata : none;
  const std::string old_regex = old.regex;
  const bool topics_changed = old.topics != metadata.topics;
  const bool regex_changed = old.regex != metadata.regex;
  // An unresolved expression raises the epoch later, when its topics are known.
  const bool regex_is_known =
      metadata.regex.empty() || writer.group().FindResolvedRegex(metadata.regex) != nullptr;
  MemberUpdate update;
  update.subscription_changed = topics_changed || regex_changed;
  const Assignor old_assignor = writer.group().PreferredAssignor(core_.config);
  update.member = &writer.SetMetadata(member_id, std::move(metadata));
  update.needs_new_epoch = topics_changed || (regex_changed && regex_is_known) ||
                           old_assignor != writer.group().PreferredAssignor(core_.config);
  RemoveUnusedRegex(writer, old_regex);
  return update;
}

void ConsumerMembership::RemoveUnusedRegex(ConsumerGroupWriter& writer, const std::string& regex) {
  ConsumerGroup& group = writer.group();
  if (regex.empty() || group.regex_counts().contains(regex)) return;
  group.regex_checks.erase(regex);
  if (group.FindResolvedRegex(regex) != nullptr) SetResolvedRegex(writer, regex, std::nullopt);
}

void ConsumerMembership::SetResolvedRegex(ConsumerGroupWriter& writer, std::string_view regex,
                                          std::optional<ResolvedRegex> resolved) {
  const ConsumerGroup& group = writer.group();
  // A result without a member would keep its topics subscribed forever.
  DOHLE_CHECK(resolved.has_value() == group.regex_counts().contains(regex));
  writer.Add(resolved ? RegexRecord(group.id(), regex, *resolved) : RegexTombstone(group.id(), regex));
  writer.Change().SetResolvedRegex(regex, std::move(resolved));
}

void ConsumerMembership::RemoveMember(ConsumerGroupWriter& writer, const ConsumerMember& member) {
  const std::string regex = member.metadata.regex;
  writer.RemoveMember(member);
  RemoveUnusedRegex(writer, regex);
}

size_t ConsumerMembership::TargetSize(ConsumerGroup& group) const { return SubscribedPartitionCount(group); }

std::optional<TargetChanges<ConsumerMember>> ConsumerMembership::ComputeTarget(ConsumerGroup& group) const {
  const Assignor assignor = group.PreferredAssignor(core_.config);
  auto target = ComputePartitionTarget(
      group, core_.now.monotonic, [assignor](const AssignorInput& input) { return Assign(assignor, input); });
  if (!target) return std::nullopt;
  // A withheld child is in no previous target, so the assignor always gives it to a member whose target changes.
  ChildGate::Filter filter(children_, group);
  const auto is_withheld = [&](const AssignedPartition& unit) {
    return filter.Withholds(group.cache.topic_names.at(unit.topic), unit.partition);
  };
  for (auto& change : target->changes) std::erase_if(change.target, is_withheld);
  std::erase_if(target->changes, [](const auto& change) { return change.target == change.member->target; });
  return target;
}

bool ConsumerMembership::PrepareEpoch(ConsumerGroupWriter& writer) {
  ConsumerGroup& group = writer.group();
  return children_.HasReleased(group, [&group] {
    AssignedPartitions all;
    for (const ConsumerMember* member : group.UnorderedMembers())
      all.insert(all.end(), member->target.begin(), member->target.end());
    return all;
  });
}

int32_t ConsumerMembership::SessionTimeoutMs(ConsumerGroup& group, const ConsumerMember& member) const {
  return member.is_classic() ? member.metadata.classic->session_timeout_ms
                             : SettingsOf(group).session_timeout_ms;
}

int64_t ConsumerMembership::WantedIntervalMs(ConsumerGroup& group, const ConsumerMember& member) const {
  const std::string& regex = member.metadata.regex;
  return regex.empty() || group.FindResolvedRegex(regex) != nullptr ? INT32_MAX : kWaitingHeartbeatIntervalMs;
}

void ConsumerMembership::StartTimers(Group& any) {
  auto& group = static_cast<ConsumerGroup&>(any);
  // If the group was replaced in the meantime, the timers of all its pending members were cancelled.
  const auto& pending = group.pending_members.by_timer();
  if (!pending.empty() && !core_.timers.IsArmed(pending.begin()->first))
    group.pending_members.Evict(core_.timers, SIZE_MAX);
  Membership::StartTimers(group);
}

size_t ConsumerMembership::OnTimer(Group& any, const TimerQueue::Due& due) {
  auto& group = static_cast<ConsumerGroup&>(any);
  if (group.pending_members.by_timer().contains(due.id))
    group.pending_members.Remove(core_.timers, due.timer.member);
  return Membership::OnTimer(group, due);
}

}  // namespace dohle::coordinator
