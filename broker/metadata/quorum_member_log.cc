// The methods of QuorumMember that modify the log: appending as a leader or follower, truncating, and
// restarting after a snapshot.
#include <utility>

#include "broker/metadata/batch_checks.h"
#include "broker/metadata/quorum_member.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"

namespace dohle::metadata {

StatusOr<uint64_t> QuorumMember::AppendAsLeader(std::string batch, raft::Effects* effects, bool idle) {
  const Offset begin = store_.end_offset();
  const int64_t now_ms = options_.clock->WallTimeMs();
  storage::Log& log = store_.log();
  DOHLE_RETURN_IF_ERROR(log.MaybeRoll(now_ms));
  DOHLE_ASSIGN_OR_RETURN(const storage::AppendResult appended,
                         log.Append(std::span<char>(batch.data(), batch.size()),
                                    storage::AppendOrigin::kRaftLeader, raft_->epoch(), now_ms));
  if (appended.rejection != storage::AppendRejection::kNone) {
    return MakeStatus(StatusCode::kInternal, "the metadata log refused a batch: {}",
                      appended.rejection_reason);
  }
  idle_from_ = idle ? std::min(idle_from_, begin) : Offset(INT64_MAX);
  Append(Step(raft::Appended{{log.log_end_offset(), raft_->epoch()}}), effects);
  WakeFetchers();
  return appended.bytes;
}

Status QuorumMember::BeginToLead(const raft::AppendLeaderChange& change, raft::Effects* more) {
  const Offset begin = store_.end_offset();
  Status status;
  if (unstored_)
    status = MakeStatus(StatusCode::kResourceExhausted, "there is no disk space for the quorum-state file");
  if (status.ok()) status = AppendLeaderChangeBatch(change, more);
  if (status.ok()) status = handler_.OnBecomeLeader(more);
  if (status.ok()) {
    log::Info(kModule, "This node has become the leader of the metadata quorum in epoch {} at offset {}.",
              change.epoch.value(), begin.value());
  }
  if (!IsTransientDiskError(status)) return status;
  // Another voter may have disk space. Otherwise, this node is elected again and retries.
  LogDiskFull(status);
  Append(Step(raft::StepDown{}), more);
  Append(Step(VotersSince(control_.latest_offset())), more);
  return OkStatus();
}

Status QuorumMember::AppendLeaderChangeBatch(const raft::AppendLeaderChange& change, raft::Effects* more) {
  const int64_t now_ms = options_.clock->WallTimeMs();
  kafka::BatchOptions options;
  options.base_offset = store_.end_offset();
  options.partition_leader_epoch = change.epoch;
  options.control = true;
  kafka::RecordBatchBuilder batch(options);
  AppendLeaderChangeRecord(change, options_.node_id, now_ms, &batch);
  ControlState state = control_.Latest();
  if (change.with_voters) {
    state.voters = raft_->voters();
    AppendKraftVersionRecord(state.kraft_version, now_ms, &batch);
    AppendVotersRecord(state.voters, now_ms, &batch);
  }
  DOHLE_ASSIGN_OR_RETURN(std::string bytes, batch.Build());
  const Offset offset = store_.end_offset();
  DOHLE_RETURN_IF_ERROR(AppendAsLeader(std::move(bytes), more).status());
  if (!change.with_voters) return OkStatus();
  control_.Add(offset, std::move(state));
  Append(Step(VotersSince(offset)), more);
  return OkStatus();
}

Status QuorumMember::AppendVotersBatch(const raft::AppendVoters& change, raft::Effects* more) {
  kafka::BatchOptions options;
  options.base_offset = store_.end_offset();
  options.partition_leader_epoch = raft_->epoch();
  options.control = true;
  kafka::RecordBatchBuilder batch(options);
  const int64_t now_ms = options_.clock->WallTimeMs();
  if (change.kraft_version) AppendKraftVersionRecord(*change.kraft_version, now_ms, &batch);
  AppendVotersRecord(change.voters, now_ms, &batch);
  DOHLE_ASSIGN_OR_RETURN(std::string bytes, batch.Build());
  const Offset offset = store_.end_offset();
  DOHLE_RETURN_IF_ERROR(AppendAsLeader(std::move(bytes), more).status());
  ControlState state = control_.Latest();
  state.voters = change.voters;
  state.kraft_version = change.kraft_version.value_or(state.kraft_version);
  control_.Add(offset, std::move(state));
  Append(Step(VotersSince(offset)), more);
  handler_.OnControlAppended();
  return OkStatus();
}

Status QuorumMember::AppendFetched(Fetched* fetched, raft::Effects* more) {
  if (fetched->records.empty()) return OkStatus();
  const Offset before = store_.end_offset();
  const StatusOr<std::string_view> records =
      CheckFetchedBatches(fetched->records, store_.End(), raft_->epoch());
  const int64_t now_ms = options_.clock->WallTimeMs();
  Status status;
  if (!records.ok()) status = MakeStatus(StatusCode::kInvalidArgument, "{}", Message(records.status()));
  if (status.ok()) status = store_.log().MaybeRoll(now_ms);
  if (status.ok()) status = store_.log().AppendReplicated(*records, now_ms).status();
  if (!status.ok()) {
    fetched->append_failed = true;
    // Neither invalid data from the leader nor a full disk means that the local disk has failed.
    if (env::IsDeviceFailure(status)) return status;
    if (IsTransientDiskError(status)) {
      LogDiskFull(status);
    } else {
      log::Warning(kModule, "Cannot append the metadata records that the leader sent for offset {}: {}",
                   before.value(), Message(status));
    }
    return OkStatus();
  }
  kafka::BatchCursor batches(*records);
  while (const std::optional<kafka::RecordBatchView> batch = batches.Next()) {
    if (batch->is_control()) DOHLE_RETURN_IF_ERROR(TrackControlRecords(*batch, more));
  }
  Append(Step(raft::Appended{store_.End()}), more);
  return OkStatus();
}

Status QuorumMember::TrackControlRecords(const kafka::RecordBatchView& batch, raft::Effects* more) {
  ControlState state = control_.Latest();
  DOHLE_ASSIGN_OR_RETURN(const bool changed, ApplyControlBatch(batch, &state));
  if (!changed) return OkStatus();
  control_.Add(batch.base_offset(), std::move(state));
  Append(Step(VotersSince(batch.base_offset())), more);
  return OkStatus();
}

env::Task<Status> QuorumMember::Truncate(Offset offset, Fetched* fetched, raft::Effects* more) {
  if (Status allowed = repair_.CheckTruncation(offset); !allowed.ok()) co_return allowed;
  const Offset before = store_.end_offset();
  absl::AnyInvocable<Status()> cut = [this, offset] { return store_.log().TruncateTo(offset); };
  Status status = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(cut));
  if (IsTransientDiskError(status)) {
    // The next fetch response will request the same truncation again.
    LogDiskFull(status);
    if (fetched != nullptr) fetched->append_failed = true;
    co_return OkStatus();
  }
  if (!status.ok()) co_return status;
  log::Info(kModule, "Truncated the metadata log from offset {} to offset {}.", before.value(),
            offset.value());
  Append(Step(raft::Truncated{store_.End()}), more);
  if (control_.TruncateTo(offset)) Append(Step(VotersSince(control_.latest_offset())), more);
  co_return status;
}

env::Task<Status> QuorumMember::OnSnapshotInstalled(LogReplay replay) {
  control_.Reset(WithStaticVoters(replay.control()));
  handler_.OnSnapshotFetched(std::move(replay));
  raft::Effects effects = Step(raft::Truncated{store_.End()});
  Append(Step(VotersSince(kNoOffset)), &effects);
  co_return co_await Perform(std::move(effects));
}

env::Task<void> QuorumMember::FinishRepairIfCaughtUp() {
  // Once the leader has accepted a fetch position, it no longer counts what this node acknowledged earlier.
  const std::optional<Offset> committed = CommittedInLane();
  if (!committed || !reported_high_watermark_ || !reported_high_watermark_->position_accepted ||
      raft_->high_watermark() < *committed)
    co_return;
  absl::AnyInvocable<Status()> finish = [this] { return repair_.Finish(); };
  const Status finished = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(finish));
  if (finished.ok()) {
    (void)co_await Perform(Step(VotersSince(control_.latest_offset())));
  } else if (IsTransientDiskError(finished)) {
    LogDiskFull(finished);
  } else {
    Fail(finished);
  }
}

env::Task<void> QuorumMember::RecordCommittedOffset() {
  if (failed_) co_return;
  const auto voters = static_cast<int64_t>(raft_->voters().voters.size());
  const LogRepair::Checkpoint checkpoint{std::min(raft_->high_watermark(), store_.log().recovery_point()),
                                         voters, voters - (raft_->is_voter() ? 1 : 0)};
  absl::AnyInvocable<Status()> record = [this, checkpoint] { return repair_.Record(checkpoint); };
  const Status recorded = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(record));
  // The previous value remains valid, so a failure only makes the next check less thorough.
  if (!recorded.ok()) {
    log::Warning(kModule, "Cannot record the committed offset of the metadata log: {}", Message(recorded));
  }
}

}  // namespace dohle::metadata
