#include "broker/coordinator/consumer/consumer_membership.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/assignors/metadata_hash.h"
#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/consumer/consumer_restore.h"
#include "broker/coordinator/consumer/reconciliation.h"
#include "broker/coordinator/consumer/target_assignment.h"
#include "lib/env/limited_log.h"

namespace dohle::coordinator {
namespace {

// After a target was computed, the next one waits one millisecond for this much work. A storm of joins thus
// shares few computations, and a small group never waits.
constexpr size_t kTargetWorkPerMs = 100;
constexpr size_t kMaxTargetPauseMs = 1'000;
// A larger target is split into several writes, so that each fits into a batch. This is safe because the
// assignment epoch is written last: a coordinator that loads only a part computes the target again.
constexpr size_t kMaxTargetWriteBytes = 256 * 1024;

constexpr int16_t kFirstCommitWithMemberEpoch = 9;

// If this holds, no other member can have owned one of the partitions since `epoch`. The commit therefore
// cannot overwrite the progress of another member.
bool HasOwnedAllSince(const CurrentAssignment& current, const kafka::OffsetCommitRequest& request,
                      int32_t epoch) {
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const AssignedPartition id{topic.topic_id, partition.partition_index};
      const OwnedPartition* owned = FindOwned(current.assigned, id);
      if (owned == nullptr) owned = FindOwned(current.revoking, id);
      if (owned == nullptr || owned->epoch > epoch) return false;
    }
  }
  return true;
}

class EmptyTopicSnapshot final : public TopicSnapshot {
 public:
  std::optional<Topic> Find(std::string_view) const override { return std::nullopt; }
  std::optional<std::string> NameOf(const Uuid&) const override { return std::nullopt; }
  int64_t offset() const override { return 0; }
  std::vector<std::string_view> Names() const override { return {}; }
  int64_t TopicHash(std::string_view) const override { return 0; }
};

// Returns whether the cache of `group` holds exactly those of its subscribed topics that are in `snapshot`.
bool CacheMatches(const ConsumerGroup& group, const TopicSnapshot& snapshot) {
  auto cached = group.cache.topics.begin();
  for (const auto& [name, count] : group.subscribed_topics()) {
    const std::optional<TopicLookup::Topic> topic = snapshot.Find(name);
    if (!topic) continue;
    if (cached == group.cache.topics.end() || cached->first != name || cached->second.id != topic->id ||
        cached->second.partition_count != topic->partition_count) {
      return false;
    }
    ++cached;
  }
  return cached == group.cache.topics.end();
}

}  // namespace

ConsumerMembership::ConsumerMembership(ShardCore& core, ClassicMembership& classic,
                                       const ConsumerMetadata* metadata)
    : core_(core), metadata_(metadata), converter_(core, classic, *this) {
  core.AddKind(ConsumerGroup::kType, this,
               {kCurrentAssignmentRecordType, kTargetRecordType, kTargetEpochRecordType, kMemberRecordType,
                kRegexRecordType, kPartitionMetadataRecordType, kGroupEpochRecordType});
}

std::unique_ptr<Group> ConsumerMembership::NewGroup(std::string id) const {
  return std::make_unique<ConsumerGroup>(std::move(id));
}

Status ConsumerMembership::Replay(std::string_view key, std::string_view value) {
  return CheckConsumerRecord(key, value);
}

std::vector<Record> ConsumerMembership::Restore(Group& any, const NewestRecords& records) {
  return RestoreConsumerGroup(records, static_cast<ConsumerGroup&>(any));
}

ErrorCode ConsumerMembership::AcceptCommit(Group& any, const Call& call,
                                           const kafka::OffsetCommitRequest& request, bool transactional) {
  if (!core_.config.consumer_rules.validate_commits) return ErrorCode::kNone;
  const auto& group = static_cast<ConsumerGroup&>(any);
  const int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch < 0 && group.member_count() == 0) return ErrorCode::kNone;
  // Producers before KIP-447 do not know the consumer's member.
  if (transactional && epoch == -1 && request.member_id.empty() && !request.group_instance_id)
    return ErrorCode::kNone;
  const ConsumerMember* member = group.FindMember(request.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (!transactional && !member->is_classic() && call.version < kFirstCommitWithMemberEpoch)
    return ErrorCode::kUnsupportedVersion;
  // The epoch changes only after a revocation is confirmed, so the member can commit its last offsets before
  // that.
  if (epoch == member->current.epoch) return ErrorCode::kNone;
  if (member->is_classic()) return ErrorCode::kIllegalGeneration;
  if (epoch >= 0 && epoch < member->current.epoch && HasOwnedAllSince(member->current, request, epoch))
    return ErrorCode::kNone;
  return transactional ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

std::shared_ptr<const TopicSnapshot> ConsumerMembership::Topics() const {
  if (metadata_ == nullptr) return std::make_shared<EmptyTopicSnapshot>();
  return metadata_->Topics();
}

const ConsumerGroupSettings& ConsumerMembership::SettingsOf(ConsumerGroup& group) const {
  ConsumerGroupCache& cache = group.cache;
  if (const uint64_t version = metadata_version();
      metadata_ != nullptr && cache.settings_version != version) {
    cache.settings = metadata_->SettingsOf(group.id());
    cache.settings_version = version;
  }
  return cache.settings;
}

std::optional<ConsumerError> ConsumerMembership::Admit(const Call& call, ConsumerGroup& group,
                                                       const ConsumerMember* existing,
                                                       std::string_view member_id,
                                                       const ConsumerMemberMetadata& metadata) {
  const int32_t max_size = core_.config.group_consumer_max_size;
  if (existing == nullptr && group.member_count() >= static_cast<size_t>(max_size)) {
    return ConsumerError{
        ErrorCode::kGroupMaxSizeReached,
        fmt::format("The consumer group has reached its maximum capacity of {} members.", max_size)};
  }
  const size_t id_size = group.id().size();
  size_t bytes =
      ConsumerMemberBytes(id_size, member_id.size(), metadata) + group.NewTopicBytes(metadata.topics);
  if (existing != nullptr)
    bytes -= std::min(bytes, ConsumerMemberBytes(id_size, existing->id.size(), existing->metadata));
  const ErrorCode error = core_.Reserve(group, {.address = call.client_host, .member_bytes = bytes});
  if (error == ErrorCode::kNone) return std::nullopt;
  return MemberMemoryError(error);
}

ConsumerError MemberMemoryError(ErrorCode error) {
  return {error, error == ErrorCode::kGroupMaxSizeReached
                     ? "The members of the group have reached their memory limit. Use fewer members or "
                       "smaller subscriptions."
                     : "The coordinator has no memory left for this member. Delete unused groups."};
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
  update.needs_new_epoch = topics_changed || (regex_changed && regex_is_known) ||
                           (existing != nullptr && old.assignor != metadata.assignor);
  update.member = &writer.SetMetadata(member_id, std::move(metadata));
  RemoveUnusedRegex(writer, old_regex);
  return update;
}

void ConsumerMembership::RemoveUnusedRegex(ConsumerGroupWriter& writer, const std::string& regex) {
  ConsumerGroup& group = writer.group();
  if (regex.empty() || group.regex_counts().contains(regex)) return;
  group.cache.regex_checks.erase(regex);
  if (group.FindResolvedRegex(regex) != nullptr) writer.SetResolvedRegex(regex, std::nullopt);
}

const ConsumerMember& ConsumerMembership::ReplaceStaticMember(ConsumerGroupWriter& writer,
                                                              const ConsumerMember& previous,
                                                              std::string_view member_id) {
  DOHLE_CHECK(previous.metadata.instance_id && writer.group().FindMember(member_id) == nullptr);
  // The removal and the successor are in one write, so no other member can see the partitions without an
  // owner.
  ConsumerMember copy = previous;
  writer.RemoveMember(previous);
  const ConsumerMember& member = writer.SetMetadata(member_id, std::move(copy.metadata));
  writer.SetTarget(member, std::move(copy.target));
  copy.current.epoch = kJoinEpoch;
  copy.current.previous_epoch = kJoinEpoch;
  writer.SetCurrent(member, std::move(copy.current));
  member.session.revoking_since = core_.now.monotonic;
  return member;
}

bool ConsumerMembership::Advance(ConsumerGroupWriter& writer, const MemberUpdate& update,
                                 const AssignedPartitions* owned, std::string_view address,
                                 std::optional<int32_t> reported_epoch) {
  ConsumerGroup& group = writer.group();
  const ConsumerMember& member = *update.member;
  member.session.heartbeat_due = core_.now.monotonic;  // No other member can learn of a new target sooner.
  UpdateEpoch(writer, update.needs_new_epoch);
  UpdateTarget(writer, address);
  member.session.awaits_target = group.epoch() != group.assignment_epoch() &&
                                 (member.session.awaits_target || update.subscription_changed);
  std::optional<CurrentAssignment> next = Reconcile(
      group, member, {owned, update.subscription_changed, reported_epoch}, core_.config.consumer_rules);
  const bool assigned_changed = next && next->assigned != member.current.assigned;
  if (next) {
    writer.SetCurrent(member, *std::move(next));
    member.session.revoking_since = core_.now.monotonic;
    if (!member.is_classic() && !member.current.revoking.empty()) StartRebalanceTimer(writer.group(), member);
  }
  if (!member.is_classic() && member.current.revoking.empty()) CancelRebalanceTimer(member);
  TrackRebalance(group);
  return assigned_changed;
}

void ConsumerMembership::UpdateEpoch(ConsumerGroupWriter& writer, bool force) {
  ConsumerGroup& group = writer.group();
  const int64_t hash = RefreshTopics(group);
  const bool topics_changed =
      hash != group.metadata_hash() && core_.config.consumer_rules.notice_topic_changes;
  // The group epoch is behind only if its record was unreadable. The members' epochs must not go back then.
  if (!force && !topics_changed && group.epoch() >= group.assignment_epoch()) return;
  const int32_t highest = std::max({group.epoch(), group.assignment_epoch(), 0});
  writer.SetEpoch(highest == INT32_MAX ? 1 : highest + 1, hash);
  if (!group.cache.rebalancing_since) group.cache.rebalancing_since = core_.now.monotonic;
}

int64_t ConsumerMembership::RefreshTopics(ConsumerGroup& group) const {
  ConsumerGroupCache& cache = group.cache;
  // The version is read first, so that a change in between is noticed by the next call.
  const uint64_t version = metadata_version();
  if (cache.topics_version == version) return *cache.topics_hash;
  cache.topics_version = version;
  const std::shared_ptr<const TopicSnapshot> snapshot = Topics();
  // The hash also covers racks. The assignors ignore them, so a moved replica alone causes no rebalance.
  if (cache.topics_hash && CacheMatches(group, *snapshot)) return *cache.topics_hash;
  cache.topic_names.clear();
  cache.topics.clear();
  std::vector<NamedTopicHash> hashes;
  for (const auto& [name, count] : group.subscribed_topics()) {
    const std::optional<TopicLookup::Topic> topic = snapshot->Find(name);
    if (!topic) continue;
    cache.topic_names.emplace(topic->id, cache.topics.emplace_hint(cache.topics.end(), name, *topic)->first);
    hashes.push_back({name, snapshot->TopicHash(name)});
  }
  cache.topics_hash = HashGroupTopics(std::move(hashes));
  return *cache.topics_hash;
}

bool ConsumerMembership::IsTargetDue(ConsumerGroup& group) const {
  if (core_.now.monotonic < group.cache.next_target_at) return false;
  const int32_t interval_ms = SettingsOf(group).assignment_interval_ms.value_or(0);
  const int64_t computed_ms = group.assignment_timestamp_ms();
  if (computed_ms <= 0 || computed_ms > core_.now.wall_ms || core_.now.wall_ms - computed_ms >= interval_ms)
    return true;
  group.cache.next_target_at = core_.After(computed_ms + interval_ms - core_.now.wall_ms);
  return false;
}

void ConsumerMembership::UpdateTarget(ConsumerGroupWriter& writer, std::string_view address) {
  ConsumerGroup& group = writer.group();
  if (group.epoch() == group.assignment_epoch() || !IsTargetDue(group)) return;
  // If the target does not fit into the limits, the members keep the previous one until the next attempt.
  group.cache.next_target_at = core_.After(kMaxTargetPauseMs);
  const size_t partitions = SubscribedPartitionCount(group);
  const size_t added_bytes =
      (partitions - std::min(partitions, group.partition_count())) * ConsumerGroup::kBytesPerPartition;
  if (core_.Reserve(group, {.address = address, .member_bytes = added_bytes}) != ErrorCode::kNone) return;
  std::optional<TargetChanges> target =
      ComputeTarget(group, PreferredAssignor(group, core_.config), core_.now.monotonic);
  if (!target) {
    log::LimitedWarning(
        "coordinator",
        "Cannot assign the partitions of group {:.256}, because its distinct subscriptions have more "
        "than {} topics in total. Give its members equal subscriptions, or split the group.",
        group.id(), kMaxSubscriptionEntries);
    return;
  }
  for (TargetChanges::Change& change : target->changes) {
    if (writer.record_bytes() >= kMaxTargetWriteBytes) writer.Append();
    writer.SetTarget(*change.member, std::move(change.target));
  }
  writer.SetAssignmentEpoch(group.epoch(), core_.now.wall_ms);
  group.cache.next_target_at =
      core_.After(static_cast<int64_t>(std::min(target->work / kTargetWorkPerMs, kMaxTargetPauseMs)));
}

void ConsumerMembership::TrackRebalance(ConsumerGroup& group) {
  std::optional<env::MonotonicTime>& since = group.cache.rebalancing_since;
  if (!since) return;
  const GroupState state = group.state();
  if (state == GroupState::kStable && core_.on_rebalance)
    core_.on_rebalance(GroupType::kConsumer, core_.now.monotonic - *since);
  if (state == GroupState::kStable || state == GroupState::kEmpty) since.reset();
}

void ConsumerMembership::Remove(ConsumerGroup& group, const std::vector<const ConsumerMember*>& members,
                                std::string_view reason) {
  if (members.empty()) return;
  for (const ConsumerMember* member : members)
    log::LimitedInfo("coordinator", "Removing member {1:.256} from group {0:.256} because {2}.", group.id(),
                     member->id, reason);
  if (converter_.TryDowngrade(group, members)) return;
  ConsumerGroupWriter writer(core_, group);
  for (const ConsumerMember* member : members) {
    const std::string regex = member->metadata.regex;
    writer.RemoveMember(*member);
    RemoveUnusedRegex(writer, regex);
  }
  // The new epoch is in the same write, so every coordinator that sees the removal also computes a new
  // target.
  UpdateEpoch(writer, /*force=*/true);
  writer.Append();
  TrackRebalance(writer.group());
}

void ConsumerMembership::RenewSession(ConsumerGroup& group, const ConsumerMember& member) {
  const ConsumerGroupSettings& settings = SettingsOf(group);
  MemberSession& session = member.session;
  session.expires_at = core_.After(member.is_classic() ? member.metadata.classic->session_timeout_ms
                                                       : settings.session_timeout_ms);
  session.heartbeat_due = core_.After(settings.heartbeat_interval_ms);
  if (session.session_timer == kNoTimer) {
    session.session_timer = core_.timers.Schedule(session.expires_at, {group.id(), member.id});
  } else {
    core_.timers.Move(session.session_timer, session.expires_at);
  }
}

void ConsumerMembership::StartRebalanceTimer(ConsumerGroup& group, const ConsumerMember& member) {
  CancelRebalanceTimer(member);
  const int32_t timeout_ms = member.metadata.rebalance_timeout_ms;
  member.session.rebalance_timer =
      core_.timers.Schedule(core_.After(timeout_ms > 0 ? timeout_ms : SettingsOf(group).session_timeout_ms),
                            {group.id(), member.id});
}

void ConsumerMembership::CancelRebalanceTimer(const ConsumerMember& member) {
  if (member.session.rebalance_timer != kNoTimer)
    core_.timers.Cancel(std::exchange(member.session.rebalance_timer, kNoTimer));
}

void ConsumerMembership::StartTimers(Group& any) {
  auto& group = static_cast<ConsumerGroup&>(any);
  // If the group was replaced in the meantime, the timers of all its pending members were cancelled.
  const auto& pending = group.pending_members.by_timer();
  if (!pending.empty() && !core_.timers.IsArmed(pending.begin()->first))
    group.pending_members.Evict(core_.timers, SIZE_MAX);
  for (const ConsumerMember* member : group.SortedMembers()) {
    // A timer may have fired while another object held the group's ID, so the queue is the authority.
    MemberSession& session = member->session;
    if (!core_.timers.IsArmed(session.session_timer)) {
      session.session_timer = kNoTimer;
      RenewSession(group, *member);
    }
    if (core_.timers.IsArmed(session.rebalance_timer)) continue;
    session.rebalance_timer = kNoTimer;
    if (member->current.revoking.empty()) continue;
    session.revoking_since = core_.now.monotonic;
    StartRebalanceTimer(group, *member);
  }
}

size_t ConsumerMembership::OnTimer(Group& any, const TimerQueue::Due& due) {
  auto& group = static_cast<ConsumerGroup&>(any);
  if (group.pending_members.by_timer().contains(due.id))
    group.pending_members.Remove(core_.timers, due.timer.member);
  const ConsumerMember* member = group.FindMember(due.timer.member);
  if (member == nullptr) return 0;
  // A removal can convert the group or look up all of its topics.
  const size_t work_bytes = group.member_bytes() / 64;
  const ConsumerGroupRules& rules = core_.config.consumer_rules;
  if (due.id == member->session.session_timer) {
    member->session.session_timer = kNoTimer;
    if (rules.expire_sessions) Remove(group, {member}, "its session has timed out");
  } else if (due.id == member->session.rebalance_timer) {
    member->session.rebalance_timer = kNoTimer;
    // A failed write may have reverted the revocation that started the timer.
    if (rules.expire_revocations && (member->is_classic() || !member->current.revoking.empty()))
      Remove(group, {member}, "it has exceeded its rebalance timeout");
  }
  return work_bytes;
}

}  // namespace dohle::coordinator
