// Membership adds and removes the members of consumer, share or streams groups, moves them towards the target
// assignment, and owns their timers (KIP-848). A kind derives from it and builds its heartbeat from these steps:
//
//   if (auto error = CheckEpoch(member, request.member_epoch, owned)) return Refuse(*error);
//   GroupWriter<G> writer(core, group);
//   const Progress progress = Serve(writer, {.member = &member}, request.member_epoch, owned, call.client_host);
//   response.heartbeat_interval_ms = AcceptHeartbeat(group, member);
//   RespondToHeartbeat(call, group, std::move(response), progress.changed || progress.missed);
//
// G is the kind's MemberGroup. It must declare `kType` and `kRecordTypes`, and have a constructor that takes its ID.
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "broker/coordinator/membership/epoch_kind.h"
#include "broker/coordinator/membership/group_restore.h"
#include "broker/coordinator/membership/group_writer.h"
#include "broker/coordinator/membership/heartbeat_interval.h"
#include "broker/coordinator/membership/reconciliation.h"
#include "fmt/format.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"

namespace dohle::coordinator {

// The result of an assignor.
template <typename Member>
struct TargetChanges {
  struct Change {
    const Member* member;
    Member::Units target;
  };
  std::vector<Change>
      changes;      // The targets that differ from the previous ones, in the order of the member IDs.
  size_t work = 0;  // The number of members, units and subscribed topics that were processed.
};

template <typename G>
class Membership : public EpochKind, protected GroupRestore<G> {
 public:
  using Member = G::Member;
  using Metadata = G::Metadata;
  using Units = G::Units;
  using OwnedUnits = std::vector<OwnedUnit<typename G::Unit>>;
  using Writer = GroupWriter<G>;

  // Describes what a request has changed in the metadata of its member.
  struct Update {
    const Member* member = nullptr;
    // True if the member's UnitFilter may have changed. Until the next target, its heartbeats are then frequent.
    bool subscription_changed = false;
    bool needs_new_epoch = false;  // True if the change affects the target assignment.
  };
  // The result of Serve().
  struct Progress {
    bool changed = false;  // The member's assigned units have changed.
    bool missed = false;   // The member may have missed a response, so it needs its assignment again.
    bool overdue = false;  // The member has not reported its assignment in time.
  };

  std::unique_ptr<Group> NewGroup(std::string id) const override {
    return std::make_unique<G>(std::move(id));
  }
  Status Replay(std::string_view key, std::string_view value) override {
    return this->CheckRecord(key, value);
  }
  std::vector<Record> Restore(Group& any, const NewestRecords& records) override {
    return this->RestoreGroup(records, static_cast<G&>(any));
  }
  // A member may commit with an older epoch if HasOwnedAllSince() holds (KIP-1251).
  ErrorCode AcceptCommit(Group& any, const Call& call, const kafka::OffsetCommitRequest& request,
                         bool transactional) override;
  void StartTimers(Group& any) override;
  size_t OnTimer(Group& any, const TimerQueue::Due& due) override;

  // Checks that `group` has room for a member with `metadata`, and reserves the memory. `existing` is the member
  // that is updated or replaced, or null for a new member. Returns GROUP_MAX_SIZE_REACHED or
  // COORDINATOR_NOT_AVAILABLE otherwise.
  std::optional<MemberError> Admit(const Call& call, G& group, const Member* existing,
                                   std::string_view member_id, const Metadata& metadata);
  // Returns the memory that `group` needs for such a new member.
  static size_t NewMemberBytes(const G& group, std::string_view member_id, const Metadata& metadata);

  // Returns FENCED_MEMBER_EPOCH unless `member` may send a heartbeat with `epoch`. `owned` holds the units that the
  // member reports, and is null if it reports nothing. Returns NOT_COORDINATOR once if a revocation needs a report that
  // the member has never sent to this coordinator.
  static std::optional<MemberError> CheckEpoch(const Member& member, int32_t epoch, const Units* owned);
  // Returns whether a heartbeat that has passed CheckEpoch() was delayed on an old connection, because the member has
  // used a later epoch already. Its content is outdated, so it must only get the member's current assignment.
  static bool IsDelayed(const Member& member, int32_t epoch) {
    return epoch != member.current.epoch && member.session.confirmed_epoch == member.current.epoch;
  }
  // Calls Advance() for a member that has joined, and appends the records. The caller must have admitted the member
  // with Admit(), and must have stored its metadata with `writer`. `address` is the client that pays for the memory.
  void CompleteJoin(Writer& writer, const Update& update, std::string_view address);
  // Calls Advance() for any other heartbeat that is not delayed, and appends the records. `epoch` and `owned`
  // are the arguments that have passed CheckEpoch(). The result reports whether the member may have missed its
  // assignment. If members of the kind report their units, the caller must pass that result to AssignmentToSend().
  Progress Serve(Writer& writer, const Update& update, int32_t epoch, const Units* owned,
                 std::string_view address);
  // Returns the assignment for the response to a heartbeat that Serve() has handled, or nullopt if the member needs
  // none. `wanted` makes it return one in any case. Only kinds whose members confirm revocations need this method.
  static std::optional<OwnedUnits> AssignmentToSend(const Member& member, const Progress& progress,
                                                    const Units* owned, bool wanted);
  // Renews the member's session, and returns the HeartbeatIntervalMs for the response.
  int32_t AcceptHeartbeat(G& group, const Member& member);

  // Calls UpdateEpoch() and UpdateTarget(), and then moves `update.member` one step towards its target. Returns
  // whether the member's assigned units have changed. Unless the member is a classic member, the method also
  // starts its rebalance timer when a revocation begins, and cancels the timer when the revocation ends.
  //
  // The memory of a new target is charged to the client at `address`. `reported_epoch` is set only if the epoch in
  // the member's request is older than its current epoch.
  bool Advance(Writer& writer, const Update& update, const Units* owned, std::string_view address,
               std::optional<int32_t> reported_epoch = std::nullopt);
  // Raises the group epoch if `force` is true, if the subscribed topics have changed, or if PrepareEpoch() requires it.
  void UpdateEpoch(Writer& writer, bool force);
  // Computes the target if it is outdated and the pause after the last computation has ended. Call UpdateEpoch()
  // first. The memory of the target is charged to `address`. If the budget refuses it, the group keeps its
  // previous target, and a later call tries again. A very large target is appended in parts.
  void UpdateTarget(Writer& writer, std::string_view address);

  // Removes the distinct `members`, raises the group epoch, appends the records and logs `reason`, which completes
  // the sentence "... because". This can replace the group, so the caller must look it up again.
  void Remove(G& group, const std::vector<const Member*>& members, std::string_view reason);

  void RenewSession(G& group, const Member& member);
  // Starts or restarts a timer that removes `member` after its rebalance timeout.
  void StartRebalanceTimer(G& group, const Member& member);
  void CancelRebalanceTimer(const Member& member) {
    if (member.session.rebalance_timer != kNoTimer)
      core_.timers.Cancel(std::exchange(member.session.rebalance_timer, kNoTimer));
  }

 protected:
  // See EpochKind for the arguments.
  Membership(ShardCore& core, const ConsumerMetadata* metadata, std::initializer_list<int16_t> record_types)
      : EpochKind(core, metadata, G::kType, record_types) {}

  // A kind implements the following methods and those of GroupRestore.

  // Returns the largest number of members that a group may have.
  virtual int32_t MaxSize() const = 0;
  // Returns the number of units in all targets that ComputeTarget() would produce, or an upper bound.
  virtual size_t TargetSize(G& group) const = 0;
  // Runs the assignor. The cached topics are up to date. If the result is nullopt, the members keep their targets,
  // and the method is called again after a second.
  virtual std::optional<TargetChanges<Member>> ComputeTarget(G& group) const = 0;
  // UpdateEpoch() calls this method after it has refreshed the cached topics. It returns true if the kind has a
  // reason of its own for a new epoch. It may then change those fields that only the epoch's record holds.
  virtual bool PrepareEpoch(Writer& /*writer*/) { return false; }
  // Removes one of the members of Remove() and the state that only this member needs.
  virtual void RemoveMember(Writer& writer, const Member& member) { writer.RemoveMember(member); }
  // Returns true if it has replaced `group` with a group of another kind that lacks the members `leaving`.
  virtual bool ReplaceGroup(G& /*group*/, const std::vector<const Member*>& /*leaving*/) { return false; }
  virtual int32_t SessionTimeoutMs(G& group, const Member& /*member*/) const {
    return SettingsOf(group).session_timeout_ms;
  }
  // Proposes a short heartbeat interval while `member` waits for a step that only this kind has, and otherwise returns
  // INT32_MAX. NextHeartbeatIntervalMs() decides the actual interval.
  virtual int64_t WantedIntervalMs(G& /*group*/, const Member& /*member*/) const { return INT32_MAX; }
  // Returns the time for which `member` keeps its assignment if its next step would begin a revocation.
  virtual absl::Duration RevocationPause(const G& /*group*/, const Member& /*member*/) const { return {}; }
  // Returns whether `member` has owned all partitions of `request` since `epoch`. No other member can have owned
  // one of them in that time, so the commit cannot overwrite the progress of another member.
  virtual bool HasOwnedAllSince(G& /*group*/, const Member& /*member*/,
                                const kafka::OffsetCommitRequest& /*request*/, int32_t /*epoch*/) const {
    return false;
  }
};

template <typename G>
ErrorCode Membership<G>::AcceptCommit(Group& any, const Call& call, const kafka::OffsetCommitRequest& request,
                                      bool transactional) {
  constexpr int16_t kFirstCommitWithMemberEpoch = 9;
  if (!DOHLE_RULE(validate_commits)) return ErrorCode::kNone;
  auto& group = static_cast<G&>(any);
  const int32_t epoch = request.generation_id_or_member_epoch;
  if (epoch < 0 && group.member_count() == 0) return ErrorCode::kNone;
  // Producers before KIP-447 do not know the consumer's member.
  if (transactional && epoch == -1 && request.member_id.empty() && !request.group_instance_id)
    return ErrorCode::kNone;
  const Member* member = group.FindMember(request.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (!transactional && !member->is_classic() && call.version < kFirstCommitWithMemberEpoch)
    return ErrorCode::kUnsupportedVersion;
  // The epoch changes only after a revocation is confirmed, so the member can commit its last offsets before
  // that.
  if (epoch == member->current.epoch) return ErrorCode::kNone;
  if (member->is_classic()) return ErrorCode::kIllegalGeneration;
  if (epoch >= 0 && epoch < member->current.epoch && HasOwnedAllSince(group, *member, request, epoch))
    return ErrorCode::kNone;
  return call.version < kFirstCommitWithMemberEpoch ? ErrorCode::kIllegalGeneration
                                                    : ErrorCode::kStaleMemberEpoch;
}

template <typename G>
size_t Membership<G>::NewMemberBytes(const G& group, std::string_view member_id, const Metadata& metadata) {
  size_t bytes = group.MemberBytes(member_id, metadata);
  if constexpr (requires { metadata.topics; }) bytes += group.NewTopicBytes(metadata.topics);
  return bytes;
}

template <typename G>
std::optional<MemberError> Membership<G>::Admit(const Call& call, G& group, const Member* existing,
                                                std::string_view member_id, const Metadata& metadata) {
  if (existing == nullptr && group.member_count() >= static_cast<size_t>(MaxSize())) {
    return MemberError{ErrorCode::kGroupMaxSizeReached,
                       fmt::format("The {} group has reached its maximum capacity of {} members.",
                                   ToString(G::kType), MaxSize())};
  }
  size_t bytes = NewMemberBytes(group, member_id, metadata);
  if (existing != nullptr) bytes -= std::min(bytes, group.MemberBytes(existing->id, existing->metadata));
  const ErrorCode error = core_.Reserve(group, {.address = call.client_host, .member_bytes = bytes});
  if (error == ErrorCode::kNone) return std::nullopt;
  return MemberMemoryError(error);
}

template <typename G>
std::optional<MemberError> Membership<G>::CheckEpoch(const Member& member, int32_t epoch,
                                                     const Units* owned) {
  const auto& current = member.current;
  const auto fenced = [](std::string_view reason) {
    return MemberError{
        ErrorCode::kFencedMemberEpoch,
        fmt::format("The {} group member {}. The member must abandon all its partitions and rejoin.",
                    ToString(G::kType), reason)};
  };
  if (current.state == ReconciliationState::kUnknown && (owned == nullptr || !owned->empty()))
    return fenced("is in an unknown state");
  // A client does not notice that its coordinator has loaded the group again, so it may never report its units. If it has
  // missed the response that granted the revoked units, it would not confirm the revocation either. After this error,
  // every client sends all fields.
  MemberSession& session = member.session;
  if (owned == nullptr && !current.revoking.empty() && !session.reported_hash &&
      session.unconfirmed_repeats == MemberSession::kMaxUnconfirmedRepeats) {
    ++session.unconfirmed_repeats;
    return MemberError{ErrorCode::kNotCoordinator, "The coordinator has loaded the group again."};
  }
  if (epoch == current.epoch) return std::nullopt;
  // A request with the previous epoch is valid, because the response with the current epoch may have been lost.
  // This is safe as long as the member claims no unit that it has already released. A delayed request can advance
  // the member although the last response did arrive. The member then uses an epoch between the two that are stored.
  const auto is_owner = [&current](const auto& unit) {
    const auto active = ActiveOf(unit);
    return current.Find(unit) != nullptr || (active && current.Find(*active) != nullptr);
  };
  if (current.previous_epoch > 0 && epoch >= current.previous_epoch && epoch < current.epoch &&
      (owned == nullptr || std::ranges::all_of(*owned, is_owner)))
    return std::nullopt;
  return fenced(fmt::format("has a {} member epoch ({}) than the one known by the group coordinator ({})",
                            epoch > current.epoch ? "greater" : "smaller", epoch, current.epoch));
}

template <typename G>
void Membership<G>::CompleteJoin(Writer& writer, const Update& update, std::string_view address) {
  const Units nothing;
  Advance(writer, update, &nothing, address);
  writer.Append();
  update.member->session.reported_hash = absl::HashOf(nothing);
  log::LimitedInfo("coordinator", "Member {1:.256} has joined group {0:.256} in epoch {2}.",
                   writer.group().id(), update.member->id, update.member->current.epoch);
}

template <typename G>
auto Membership<G>::Serve(Writer& writer, const Update& update, int32_t epoch, const Units* owned,
                          std::string_view address) -> Progress {
  // A member that has not reported its assignment after this time receives it again.
  constexpr absl::Duration kRepeatAssignmentDelay = absl::Seconds(2);
  const Member& member = *update.member;
  MemberSession& session = member.session;
  const int32_t epoch_before = member.current.epoch;
  const bool is_older = epoch != epoch_before;
  const bool was_revoking = !member.current.revoking.empty();
  if (!is_older) session.confirmed_epoch = epoch;
  Progress progress;
  progress.changed = Advance(writer, update, owned, address, is_older ? std::optional(epoch) : std::nullopt);
  writer.Append();
  const bool is_revoking = !member.current.revoking.empty();
  const bool reported = owned != nullptr && std::ranges::equal(*owned, member.current.assigned, {}, {},
                                                               &OwnedUnit<typename G::Unit>::id);
  // A lost response may have carried an assignment. If it carried no new epoch, only the member's silence shows that.
  std::optional<env::MonotonicTime>& repeat_at = session.repeat_assignment_at;
  progress.overdue = repeat_at && core_.now.monotonic >= *repeat_at;
  // The change may have happened at an earlier coordinator, so a different report or an unconfirmed revocation
  // starts the timer too.
  const bool disagrees = !reported && (owned != nullptr || is_revoking);
  if (reported) {
    repeat_at.reset();
  } else if (progress.overdue || (disagrees && !repeat_at) ||
             (progress.changed && member.current.epoch == epoch_before)) {
    repeat_at = core_.now.monotonic + kRepeatAssignmentDelay;
  }
  progress.missed = !reported && (is_older || progress.overdue);
  // A member that has never reported to this coordinator may have missed a response of the previous one. A member
  // that has missed nothing will not report at all, so the number of these repetitions is limited.
  if (owned == nullptr && !session.reported_hash &&
      session.unconfirmed_repeats < MemberSession::kMaxUnconfirmedRepeats) {
    ++session.unconfirmed_repeats;
    progress.missed = true;
  }
  // A retry repeats the previous report, and can thereby release units that the client has received but not yet
  // started to use. The client must learn that it has lost them, also if an older epoch shows that the response to
  // the release was lost. The first report to a new coordinator may be such a retry too.
  if (owned != nullptr && (is_older || (was_revoking && !is_revoking))) {
    const size_t hash = absl::HashOf(*owned);
    if (session.reported_hash.value_or(hash) == hash) progress.missed = true;
  }
  return progress;
}

template <typename G>
auto Membership<G>::AssignmentToSend(const Member& member, const Progress& progress, const Units* owned,
                                     bool wanted) -> std::optional<OwnedUnits> {
  const auto& current = member.current;
  if (owned != nullptr) member.session.reported_hash = absl::HashOf(*owned);
  if (progress.overdue && !progress.changed && !current.revoking.empty()) {
    Units kept;
    for (const auto& unit : current.assigned) kept.push_back(unit.id);
    // If a client loses units before it has started to use them, it sees no change and never confirms the
    // revocation. It may also be slow, so the units cannot simply be released. It still owns them, which makes it
    // safe to offer them again. Once it has reported them, it notices their revocation.
    if (member.session.reported_hash == absl::HashOf(kept)) {
      constexpr auto kId = &OwnedUnit<typename G::Unit>::id;
      OwnedUnits offer;
      std::ranges::merge(current.assigned, current.revoking, std::back_inserter(offer), {}, kId, kId);
      std::erase_if(offer, [&current](const auto& unit) {
        const auto active = ActiveOf(unit.id);
        return active && FindOwned(current.revoking, *active) != nullptr;
      });
      member.session.offered_again = true;
      return offer;
    }
  }
  const bool ends_offer = owned != nullptr && std::exchange(member.session.offered_again, false);
  if (progress.changed || progress.missed || ends_offer || wanted) return current.assigned;
  return std::nullopt;
}

template <typename G>
int32_t Membership<G>::AcceptHeartbeat(G& group, const Member& member) {
  RenewSession(group, member);
  int64_t wanted_ms = WantedIntervalMs(group, member);
  if (member.current.epoch != group.assignment_epoch()) {
    const absl::Duration pause = RevocationPause(group, member);
    if (pause > absl::ZeroDuration()) wanted_ms = std::min(wanted_ms, absl::ToInt64Milliseconds(pause) + 1);
  }
  const int32_t interval_ms = NextHeartbeatIntervalMs(group, member, core_.now.monotonic,
                                                      SettingsOf(group).heartbeat_interval_ms, wanted_ms);
  member.session.heartbeat_due = core_.After(interval_ms);
  return interval_ms;
}

template <typename G>
bool Membership<G>::Advance(Writer& writer, const Update& update, const Units* owned,
                            std::string_view address, std::optional<int32_t> reported_epoch) {
  G& group = writer.group();
  const Member& member = *update.member;
  member.session.heartbeat_due = core_.now.monotonic;  // No other member can learn of a new target sooner.
  UpdateEpoch(writer, update.needs_new_epoch);
  UpdateTarget(writer, address);
  member.session.awaits_target = group.epoch() != group.assignment_epoch() &&
                                 (member.session.awaits_target || update.subscription_changed);
  auto next = Reconcile(group, member, {owned, update.subscription_changed, reported_epoch});
  if (next && !next->revoking.empty() && member.current.revoking.empty() &&
      RevocationPause(group, member) > absl::ZeroDuration())
    next.reset();
  const bool assigned_changed = next && next->assigned != member.current.assigned;
  if (next) {
    writer.SetCurrent(member, *std::move(next));
    member.session.revoking_since = core_.now.monotonic;
    if (!member.is_classic() && !member.current.revoking.empty()) StartRebalanceTimer(group, member);
  }
  if (!member.is_classic() && member.current.revoking.empty()) CancelRebalanceTimer(member);
  TrackRebalance(group);
  return assigned_changed;
}

template <typename G>
void Membership<G>::UpdateEpoch(Writer& writer, bool force) {
  G& group = writer.group();
  const int64_t hash = RefreshTopics(group);
  if (PrepareEpoch(writer)) force = true;
  const bool topics_changed = hash != group.metadata_hash() && DOHLE_RULE(notice_topic_changes);
  // The group epoch is behind only if its record was unreadable. The members' epochs must not go back then.
  if (!force && !topics_changed && group.epoch() >= group.assignment_epoch()) return;
  const int32_t highest = std::max({group.epoch(), group.assignment_epoch(), 0});
  writer.SetEpoch(highest == INT32_MAX ? 1 : highest + 1, hash);
  if (!group.cache.rebalancing_since) group.cache.rebalancing_since = core_.now.monotonic;
}

template <typename G>
void Membership<G>::UpdateTarget(Writer& writer, std::string_view address) {
  // A larger target is split into several writes, so that each fits into a batch. This is safe because the
  // assignment epoch is written last: a coordinator that loads only a part computes the target again.
  constexpr size_t kMaxTargetWriteBytes = 256 * 1024;
  G& group = writer.group();
  if (group.epoch() == group.assignment_epoch() || !IsTargetDue(group)) return;
  // If the target does not fit into the limits, the members keep the previous one until the next attempt.
  group.cache.next_target_at = core_.After(kMaxTargetPauseMs);
  const size_t units = TargetSize(group);
  const size_t added_bytes = (units - std::min(units, group.unit_count())) * G::kBytesPerUnit;
  if (core_.Reserve(group, {.address = address, .member_bytes = added_bytes}) != ErrorCode::kNone) return;
  std::optional<TargetChanges<Member>> target = ComputeTarget(group);
  if (!target) return;
  for (auto& change : target->changes) {
    if (writer.record_bytes() >= kMaxTargetWriteBytes) writer.Append();
    writer.SetTarget(*change.member, std::move(change.target));
  }
  writer.SetAssignmentEpoch(group.epoch(), core_.now.wall_ms);
  PauseAfterTarget(group, target->work);
}

template <typename G>
void Membership<G>::Remove(G& group, const std::vector<const Member*>& members, std::string_view reason) {
  if (members.empty()) return;
  for (const Member* member : members)
    log::LimitedInfo("coordinator", "Removing member {1:.256} from group {0:.256} because {2}.", group.id(),
                     member->id, reason);
  if (ReplaceGroup(group, members)) return;
  Writer writer(core_, group);
  for (const Member* member : members) RemoveMember(writer, *member);
  // The new epoch is in the same write, so every coordinator that sees the removal also computes a new
  // target.
  UpdateEpoch(writer, /*force=*/true);
  // No heartbeat would complete the target of an empty group. The timestamp 0 does not delay the next target.
  if (group.member_count() == 0) writer.SetAssignmentEpoch(group.epoch(), 0);
  writer.Append();
  TrackRebalance(group);
}

template <typename G>
void Membership<G>::RenewSession(G& group, const Member& member) {
  MemberSession& session = member.session;
  session.expires_at = core_.After(SessionTimeoutMs(group, member));
  session.heartbeat_due = core_.After(SettingsOf(group).heartbeat_interval_ms);
  if (session.session_timer == kNoTimer) {
    session.session_timer = core_.timers.Schedule(session.expires_at, {group.id(), member.id});
  } else {
    core_.timers.Move(session.session_timer, session.expires_at);
  }
}

template <typename G>
void Membership<G>::StartRebalanceTimer(G& group, const Member& member) {
  CancelRebalanceTimer(member);
  const int32_t timeout_ms = member.metadata.rebalance_timeout_ms;
  member.session.rebalance_timer =
      core_.timers.Schedule(core_.After(timeout_ms > 0 ? timeout_ms : SettingsOf(group).session_timeout_ms),
                            {group.id(), member.id});
}

template <typename G>
void Membership<G>::StartTimers(Group& any) {
  auto& group = static_cast<G&>(any);
  for (const Member* member : group.SortedMembers()) {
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

template <typename G>
size_t Membership<G>::OnTimer(Group& any, const TimerQueue::Due& due) {
  auto& group = static_cast<G&>(any);
  const Member* member = group.FindMember(due.timer.member);
  if (member == nullptr) return 0;
  // A removal can convert the group or look up all of its topics.
  const size_t work_bytes = group.member_bytes() / 64;
  if (due.id == member->session.session_timer) {
    member->session.session_timer = kNoTimer;
    if (DOHLE_RULE(expire_sessions)) Remove(group, {member}, "its session has timed out");
  } else if (due.id == member->session.rebalance_timer) {
    member->session.rebalance_timer = kNoTimer;
    // A failed write may have reverted the revocation that started the timer.
    if (DOHLE_RULE(expire_revocations) && (member->is_classic() || !member->current.revoking.empty()))
      Remove(group, {member}, "it has exceeded its rebalance timeout");
  }
  return work_bytes;
}

}  // namespace dohle::coordinator
