#include "broker/replica/partition/replica_follower.h"

#include "broker/replica/partition/archive_leader.h"
#include "broker/replica/partition/fetched_batches.h"
#include "broker/storage/registry/recovered_tail.h"
#include "broker/storage/segment/leader_epoch_scan.h"
#include "broker/storage/set_aside.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/log.h"
#include "lib/base/rule.h"
#include "lib/kafka/internal_topics.h"
#include "lib/link/broker_messages.h"

namespace dohle::replica {
namespace {

// A follower that must still rebuild its log reports this special log start offset, so that a reassignment
// does not remove other replicas before then. The leader recognises any value below -1, because -1 itself
// means unknown.
constexpr Offset kLogStartBeforeRebuild{-2};

// Requests space for fetched batches. Their content is examined only if ordinary records no longer fit.
Status ClaimSpaceForFetched(const LocalLog& local, std::span<const char> bytes) {
  if (local.log().config().mirrored()) {
    Status spare = local.ClaimSpace(storage::SpaceUse::kReplicatedMirror, bytes.size());
    if (spare.ok()) return spare;
    // The followers of a mirror normally stop early when the disk fills up. During a failover, they may use
    // as much space as other followers, because the failover waits for them and the log no longer grows.
    const auto mirror = link::ParseMirror(local.log().config().dohle_link_source);
    if (!mirror || mirror->phase != link::Phase::kFailingOver) return spare;
  }
  Status claimed = local.ClaimSpace(storage::SpaceUse::kReplication, bytes.size());
  if (claimed.ok()) return claimed;
  const auto batches = storage::ParsedBatches::Parse({bytes.data(), bytes.size()});
  const bool only_markers =
      batches.ok() && std::ranges::all_of(batches->headers, &storage::BatchHeader::control);
  if (!only_markers && !kafka::IsInternalTopic(local.name().topic)) return claimed;
  return local.ClaimSpace(storage::SpaceUse::kReplicatedCoordination, bytes.size());
}

// Returns the offset to truncate to, given the leader's end offset for an epoch. It corresponds to Kafka's
// AbstractFetcherThread.getOffsetTruncationState.
Offset TruncationOffset(const storage::Log& log, Offset high_watermark, storage::EpochEnd leaders) {
  if (leaders.end_offset == kNoOffset) return high_watermark;
  const Offset end = log.log_end_offset();
  if (leaders.epoch == kNoLeaderEpoch) return std::min(leaders.end_offset, end);
  // The logs agree only up to the point where the epoch ends on either of the two replicas.
  const storage::EpochEnd ours = log.EndOffsetForEpoch(leaders.epoch);
  return std::min(leaders.end_offset, ours.end_offset == kNoOffset ? end : ours.end_offset);
}

bool HasNoLocalRecords(const storage::Log& log) {
  return log.size_bytes() == 0 || log.local_start_offset() == log.log_end_offset();
}

bool StartsWithGap(std::span<const char> batches, const storage::Log& log) {
  if (batches.size() < storage::kBatchHeaderBytes) return false;
  const storage::BatchHeader first = storage::DecodeBatchHeader(batches.data());
  return first.plausible() && first.base_offset > log.log_end_offset();
}

bool FirstBatchStraddles(std::span<const char> batches, Offset offset) {
  if (batches.size() < storage::kBatchHeaderBytes) return false;
  const storage::BatchHeader first = storage::DecodeBatchHeader(batches.data());
  return first.plausible() && first.base_offset < offset && offset <= first.last_offset();
}

// Returns the offset of the log's last batch if only that batch has an epoch above the leader's. Recovery cannot notice
// such damage, because neither a CRC nor a following batch contradicts it. Blocks.
std::optional<Offset> FindLastBatchWithFutureEpoch(const storage::Log& log, LeaderEpoch leader_epoch) {
  if (log.latest_epoch() <= leader_epoch) return std::nullopt;
  const Offset start = log.EndOffsetForEpoch(leader_epoch).end_offset;
  if (start < log.local_start_offset() || !storage::IsLastBatch(log.segments(), start, log.log_end_offset()))
    return std::nullopt;
  return start;
}

// Checks an offset that comes from the leader.
Status CheckNotNegative(Offset offset) {
  if (offset >= Offset(0)) return OkStatus();
  return InvalidArgumentError("the leader sent the negative offset {}", offset.value());
}

}  // namespace

Status ReplicaFollower::NotFollowerError(LeaderEpoch leader_epoch) const {
  DOHLE_RETURN_IF_ERROR(local_.offline_cause());
  return FailedPreconditionError("this broker is not a follower of {} in leader epoch {}",
                                 ToString(local_.name()), leader_epoch.value());
}

Status ReplicaFollower::CheckResponse(LeaderEpoch leader_epoch, FetchOwner owner) const {
  if (!role_.follows(leader_epoch)) return NotFollowerError(leader_epoch);
  if (owner == FetchOwner::kUnchecked || static_cast<uint64_t>(owner) == owner_.load()) return OkStatus();
  return FailedPreconditionError("{} has moved to another fetcher since the request",
                                 ToString(local_.name()));
}

env::Task<FetchPosition> ReplicaFollower::Position() {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!local_.usable()) co_return FetchPosition();
  const Leadership& leadership = role_.leadership();
  const storage::Log& log = local_.log();
  const bool may_skip = log.log_start_offset() == log.log_end_offset() && log.config().skips_uploaded() &&
                        started_in_ != leadership.leader_epoch;
  const bool replaces_others =
      !leadership.removing_replicas.empty() && !Contains(leadership.removing_replicas, role_.node_id());
  const Offset start = log.log_start_offset();
  const bool delays_removal =
      replaces_others && start < log.log_end_offset() && log.compaction().Withholds(start);
  // The next fetch confirms all records below its offset to the leader. If flush.messages requires a flush
  // that has failed or is still in progress, the log must be synced first.
  const bool flush_due =
      storage::SafeEndOffset(log) < log.log_end_offset() && DOHLE_RULE(flush_before_response);
  const bool must_sync =
      flush_due ||
      (replaces_others && leadership.awaits_sync && !catch_up_.HasSyncedIn(leadership.leader_epoch)) ||
      (catch_up_.MustSync(leadership.leader_epoch, log.recovery_point(), log.log_end_offset()) &&
       DOHLE_RULE(sync_before_joining)) ||
      sync_token_ == pending_checkpoint_token_.load();
  const Offset stored_start = local_.stored_log_start();
  const bool start_is_unstored = stored_start < start && !delays_removal;
  // Retention and truncations raise the log start offset without requesting a checkpoint, so it is requested
  // here.
  if (start_is_unstored) local_.RequestCheckpoint();
  co_return FetchPosition{.leader = role_.leads() ? kNoNode : VisibleLeader(leadership.leader),
                          .leader_epoch = leadership.leader_epoch,
                          .fetch_offset = local_.log().log_end_offset(),
                          .last_fetched_epoch = local_.log().latest_epoch(),
                          .log_start_offset = delays_removal ? kLogStartBeforeRebuild : start,
                          .being_added = Contains(leadership.adding_replicas, role_.node_id()),
                          .may_skip = may_skip,
                          .must_sync = must_sync,
                          .pause = pause_,
                          .stored_log_start = start_is_unstored ? std::optional(stored_start) : std::nullopt};
}

env::Task<Status> ReplicaFollower::SyncCopiedRecords(LeaderEpoch leader_epoch, int64_t now_ms) {
  DOHLE_CO_RETURN_IF_ERROR(co_await flusher_.Flush(now_ms));
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!role_.follows(leader_epoch)) co_return NotFollowerError(leader_epoch);
  if (catch_up_.OnSynced(leader_epoch, local_.log().recovery_point(), role_.context().NowMs()))
    pending_checkpoint_token_ = sync_token_ = local_.change_counter()->load();
  co_return OkStatus();
}

void ReplicaFollower::RecordCopy(std::span<const char> batches, Offset old_end,
                                 Offset leader_high_watermark) {
  const Leadership& leadership = role_.leadership();
  // An in-sync follower needs no extra sync. The ISR in the local metadata may be outdated, so the offsets
  // are checked too. A follower whose log ended below the leader's high watermark cannot have been in sync.
  if (old_end >= leader_high_watermark && Contains(leadership.in_sync_replicas, role_.node_id())) return;
  const auto parsed = storage::ParsedBatches::Parse({batches.data(), batches.size()});
  DOHLE_CHECK(parsed.ok() && !parsed->headers.empty());  // The log has accepted these batches.
  CatchUpSync::Copy copy{.end_offset = old_end,
                         .first_epoch = parsed->headers.front().leader_epoch,
                         .reassigning = leadership.reassigning()};
  for (const storage::BatchHeader& header : parsed->headers) {
    copy.has_gap = copy.has_gap || header.base_offset > copy.end_offset;
    copy.end_offset = header.next_offset();
  }
  catch_up_.OnCopy(copy, role_.context().NowMs());
}

env::Task<Status> ReplicaFollower::PrepareCopy(CopySource::Decision decision, int64_t now_ms) {
  storage::Log& log = local_.log();
  auto store = [&]() -> Status {
    // The log is empty, but its producer state has an open transaction whose records retention may have
    // deleted. If the leader has already removed the marker, the transaction would never end, so the producer
    // state is rebuilt.
    if (HasNoLocalRecords(log) && log.first_unstable_offset() &&
        decision.state.removed_end > log.log_end_offset())
      DOHLE_RETURN_IF_ERROR(log.RebuildProducers(now_ms));
    return log.StoreCompaction(decision.state);
  };
  if (decision.state != log.compaction()) {
    const Status stored = co_await OnIoThread(local_.pool(), store);
    if (!stored.ok()) co_return stored;
    // The log now gets an entry in the cleaner checkpoint. After a restart, that entry shows that the log
    // should have a file with its compaction state.
    if (!local_.cleaned_to()) local_.OnCompaction(Offset(0));
    local_.PublishDamage();
  }
  if (decision.may_append) co_return OkStatus();
  co_return MakeStatus(StatusCode::kAborted, "{} must be rebuilt first", ToString(local_.name()));
}

env::Task<Status> ReplicaFollower::Append(LeaderEpoch leader_epoch, std::span<const char> batches,
                                          Offset leader_high_watermark, Offset leader_log_start_offset,
                                          int64_t now_ms,
                                          std::optional<storage::CompactionState> leader_compaction,
                                          FetchOwner owner) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckResponse(leader_epoch, owner));
  DOHLE_CHECK(role_.leader_state() == nullptr);
  storage::Log& log = local_.log();
  const Offset old_end = log.log_end_offset();
  catch_up_.OnResponse(leader_epoch, leader_high_watermark);
  pause_ = absl::ZeroDuration();
  const auto selected =
      SelectBatchesToAppend(batches, {log.log_end_offset(), leader_epoch, local_.GapsExpected()});
  StatusOr<storage::AppendResult> appended = storage::AppendResult();
  Status admitted = selected.status();
  if (selected.ok() && !selected->empty() && DOHLE_RULE(rebuild_stale_followers)) {
    const bool suggests_compaction = log.config().cleanup_compact || StartsWithGap(*selected, log);
    const CopySource::Decision decision = copy_source_.OnFetch(
        {leader_epoch, leader_compaction, log.log_end_offset(), HasNoLocalRecords(log), suggests_compaction},
        log.compaction());
    if (!decision.may_append || decision.state != log.compaction())
      admitted = co_await PrepareCopy(decision, now_ms);
  }
  if (!admitted.ok()) {
    appended = admitted;
  } else if (!selected->empty()) {
    if (!log.has_files()) DOHLE_CO_RETURN_IF_ERROR(co_await local_.CreateFiles());
    const auto append = [&](bool may_block) { return log.AppendReplicated(*selected, now_ms, may_block); };
    if (Status claimed = ClaimSpaceForFetched(local_, *selected); !claimed.ok()) {
      appended = std::move(claimed);
    } else {
      appended = local_.TryAppend(selected->size(), append);
      if (absl::IsUnavailable(appended.status())) appended = co_await local_.AppendOnIoThread(append);
    }
    const bool in_sync = Contains(role_.leadership().in_sync_replicas, role_.node_id());
    pause_ = local_.PaceAppend(in_sync ? WritePriority::kInSyncFollower : WritePriority::kBackground);
    // The leader's high watermark waits for a follower as soon as it has caught up, which is before the follower's
    // metadata shows it in the ISR. A long pause would then stall the partition's producers.
    if (log.log_end_offset() >= leader_high_watermark) pause_ = std::min(pause_, kMaxForegroundPause);
    if (appended.ok()) local_.OnAppend(appended->bytes, now_ms);
    if (appended.ok() && appended->bytes > 0) RecordCopy(*selected, old_end, leader_high_watermark);
  }
  // A first batch that straddles the log end is not a storage failure, because the leader's log can start
  // within a batch. The caller restarts or truncates the log at that batch, or reports that it cannot.
  if (absl::IsInvalidArgument(appended.status()) && FirstBatchStraddles(batches, old_end))
    co_return appended.status();
  // If the append was refused only because the log must be rebuilt, the function continues, because the
  // rebuild needs the leader's high watermark and log start offset.
  if (!appended.ok() && !absl::IsAborted(admitted)) {
    local_.ReportFailure("append of fetched records", appended.status());
    // On a full disk, the function also continues and adopts the leader's high watermark and log start
    // offset. Retention could not free any space without them.
    if (!absl::IsResourceExhausted(appended.status()) || !local_.usable()) co_return appended.status();
  }
  const Offset end = log.log_end_offset();
  // A flush may be due even if nothing was appended now, because the flush of an earlier attempt may have
  // failed. The next fetch offset confirms to the leader that these records are durable here.
  const bool flush_due = appended.ok() && (appended->flush_due || storage::SafeEndOffset(log) < end);
  Notifications notifications;
  local_.AdvanceHighWatermark(leader_high_watermark, notifications);
  if (leader_log_start_offset > log.log_start_offset() && leader_log_start_offset <= end)
    DOHLE_CO_RETURN_IF_ERROR(co_await local_.AdvanceLogStartOffset(leader_log_start_offset));
  LeaveAndNotify(in_lane, std::move(notifications));
  if (flush_due) co_return co_await flusher_.FlushTo(end, now_ms);
  co_return appended.status();
}

env::Task<Status> ReplicaFollower::Truncate(LeaderEpoch leader_epoch, FetchOwner owner,
                                            absl::FunctionRef<Status(storage::Log&)> truncate) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckResponse(leader_epoch, owner));
  // No request can be waiting for the records that are about to disappear.
  DOHLE_CHECK(role_.leader_state() == nullptr);
  storage::Log& log = local_.log();
  const Offset start = log.local_start_offset();
  const Offset recovery_point = log.recovery_point();
  Status truncated = co_await OnIoThread(local_.pool(), [&] { return truncate(log); });
  if (absl::IsOutOfRange(truncated) || absl::IsUnavailable(truncated))
    co_return truncated;  // Nothing has changed.
  local_.MarkChanged();
  if (!truncated.ok()) local_.ReportFailure("truncation", truncated);
  local_.RequestVerificationAfter(truncated);
  // Even a failed truncation may have removed some records.
  future_replica_.InvalidateFrom(log.log_end_offset());
  if (log.recovery_point() < recovery_point || log.local_start_offset() < start ||
      (log.has_remote_prefix() && log.size_bytes() == 0))
    pending_checkpoint_token_ = local_.change_counter()->load();
  if (local_.high_watermark() > log.log_end_offset()) {
    log::Warning("replica", "Truncated {} to offset {}, which is below its high watermark {}.",
                 ToString(local_.name()), log.log_end_offset().value(), local_.high_watermark().value());
  }
  local_.OnTruncation();
  catch_up_.OnTruncation(log.log_end_offset());
  unconfirmed_end_ = std::min(unconfirmed_end_, log.log_end_offset());
  co_return truncated;
}

Status ReplicaFollower::RemoveRecords(Offset from, absl::FunctionRef<Status()> remove) {
  storage::Log& log = local_.log();
  const Offset first = std::max(from, log.local_start_offset());
  if (first >= std::max(local_.high_watermark(), unconfirmed_end_)) return remove();
  using enum storage::SetAsideDescriptor::Origin;
  return storage::SetAsideAndTruncate(log, from, first < local_.high_watermark() ? kDiverged : kCutOff,
                                      remove);
}

env::Task<Status> ReplicaFollower::TruncateToDiverging(LeaderEpoch leader_epoch,
                                                       storage::EpochEnd leader_epoch_end, FetchOwner owner) {
  auto truncate = [&](storage::Log& log) -> Status {
    const Offset target = TruncationOffset(log, local_.high_watermark(), leader_epoch_end);
    DOHLE_RETURN_IF_ERROR(CheckNotNegative(target));
    // The log cannot be truncated to an offset that is only in tiered storage. The producer state at that
    // offset is unknown, and restarting the log there would raise its log start offset. The caller asks the
    // leader for a starting state instead.
    if (log.log_start_offset() < target && target < log.local_start_offset())
      return MakeStatus(StatusCode::kOutOfRange, "the logs diverge at the remote offset {}", target.value());
    return RemoveRecords(target, [&] {
      return target < log.local_start_offset() ? log.TruncateFullyAndStartAt(target) : log.TruncateTo(target);
    });
  };
  co_return co_await Truncate(leader_epoch, owner, truncate);
}

env::Task<Status> ReplicaFollower::RestartAt(LeaderEpoch leader_epoch, Offset offset, FetchOwner owner) {
  auto truncate = [&](storage::Log& log) -> Status {
    DOHLE_RETURN_IF_ERROR(CheckNotNegative(offset));
    if (const std::optional<Offset> damaged = FindLastBatchWithFutureEpoch(log, leader_epoch);
        damaged && *damaged >= offset) {
      return storage::SetAsideAndTruncate(log, *damaged, storage::SetAsideDescriptor::Origin::kCutOff,
                                          [&] { return log.TruncateTo(*damaged); });
    }
    // Retention or DeleteRecords has removed the records below the leader's log start offset.
    return RemoveRecords(offset, [&] { return log.TruncateFullyAndStartAt(offset); });
  };
  co_return co_await Truncate(leader_epoch, owner, truncate);
}

env::Task<Status> ReplicaFollower::StartAfter(LeaderEpoch leader_epoch, const storage::RemotePrefix& prefix,
                                              bool diverged, FetchOwner owner) {
  auto restart = [&](storage::Log& log) -> Status {
    // This broker must first learn that the topic is tiered. Otherwise, Partition::SetConfig() would give up
    // the remote records again, which would raise the log start offset.
    if (!prefix.empty() && !log.config().remote_storage_enable)
      return UnavailableError("the leader has remote records, but the topic is not tiered on this broker");
    if (!prefix.epochs.empty() && prefix.epochs.back().epoch > leader_epoch)
      return InvalidArgumentError("the leader sent the future epoch {}", prefix.epochs.back().epoch.value());
    if (diverged || prefix.end_offset > log.log_end_offset()) {
      future_replica_.InvalidateFrom(Offset(0));
      const auto remove = [&] { return log.RestartAfter(prefix); };
      // The local segments can normally be deleted, because the leader has verified their copies in the
      // object store. They are set aside instead in two cases:
      // - One of the objects is known to have become unusable since then.
      // - The partition has a recorded data loss. A leader that was elected without this replica may then
      //   have adopted the objects from the bucket.
      const bool has_uploads =
          !diverged && !prefix.empty() && log.size_bytes() > 0 && log.log_end_offset() > prefix.start_offset;
      using enum storage::SetAsideDescriptor::Origin;
      const bool unusable = has_uploads && storage::HoldsUnusableUpload(log).value_or(false);
      const bool unverified =
          unusable || (has_uploads && role_.context().has_loss_since(topic_id_, local_.name().partition,
                                                                     log.latest_epoch()));
      DOHLE_RETURN_IF_ERROR(
          unverified ? storage::SetAsideAndTruncate(log, /*from=*/kNoOffset,
                                                    unusable ? kUnusableObject : kPrecaution, remove)
                     : RemoveRecords(diverged ? Offset(0) : prefix.end_offset, remove));
    }
    started_in_ = leader_epoch;
    return OkStatus();
  };
  co_return co_await Truncate(leader_epoch, owner, restart);
}

}  // namespace dohle::replica
