#include "broker/metadata/quorum/quorum_log.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/quorum/batch_checks.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"

namespace dohle::metadata {

QuorumLog::QuorumLog(const MetadataLogOptions& options)
    : options_(options),
      store_(*options.file_system, env::JoinPath(options.log_dir, kMetadataLogDirectory)),
      repair_(options) {}

Status QuorumLog::Open() {
  DOHLE_RETURN_IF_ERROR(repair_.CheckAndPrepare());
  return store_.Open(options_.config, WallTimeMs());
}

ControlState QuorumLog::WithStaticVoters(ControlState state) const {
  if (state.kraft_version == 0) state.voters = options_.static_voters;
  return state;
}

void QuorumLog::RestoreControl(Offset offset, ControlState state) {
  state = WithStaticVoters(std::move(state));
  if (state != control_.Latest()) control_.Add(offset, std::move(state));
}

int16_t QuorumLog::KraftVersion() const {
  // A quorum without static voters is dynamic, even if this node has not fetched its KRaftVersion record.
  const bool dynamic = options_.static_voters.voters.empty();
  const int16_t level = control_.Latest().kraft_version;
  return dynamic ? std::max<int16_t>(1, level) : level;
}

raft::VotersChanged QuorumLog::LatestVoters() const {
  raft::VotersChanged latest{control_.Latest().voters, control_.latest_offset(), KraftVersion()};
  if (repair_.in_progress()) {
    std::erase_if(latest.voters.voters,
                  [this](const raft::Voter& voter) { return voter.id() == options_.node_id; });
  }
  return latest;
}

kafka::RecordBatchBuilder QuorumLog::NewBatch(LeaderEpoch epoch, bool control) const {
  kafka::BatchOptions options;
  options.base_offset = store_.end_offset();
  options.partition_leader_epoch = epoch;
  options.control = control;
  return kafka::RecordBatchBuilder(options);
}

StatusOr<uint64_t> QuorumLog::AppendAsLeader(kafka::RecordBatchBuilder& batch, LeaderEpoch epoch) {
  DOHLE_CHECK(!batch.empty());
  const Offset end = batch.next_offset();
  DOHLE_ASSIGN_OR_RETURN(std::string bytes, batch.Build());
  const int64_t now_ms = WallTimeMs();
  DOHLE_RETURN_IF_ERROR(store_.log().MaybeRoll(now_ms));
  DOHLE_ASSIGN_OR_RETURN(
      const storage::AppendResult appended,
      store_.log().Append(std::span<char>(bytes), storage::AppendOrigin::kRaftLeader, epoch, now_ms));
  if (appended.rejection != kafka::ErrorCode::kNone) {
    return MakeStatus(StatusCode::kInternal, "the metadata log refused a batch: {}",
                      appended.rejection_reason);
  }
  DOHLE_CHECK(store_.end_offset() == end);
  return appended.bytes;
}

StatusOr<uint64_t> QuorumLog::AppendRecords(const EncodedRecords& records, LeaderEpoch epoch,
                                            int64_t now_ms) {
  kafka::RecordBatchBuilder batch = NewBatch(epoch, /*control=*/false);
  for (const std::string& record : records) batch.Append(now_ms, std::nullopt, record);
  return AppendAsLeader(batch, epoch);
}

Status QuorumLog::AppendLeaderChange(const raft::AppendLeaderChange& change, const raft::VoterSet& voters) {
  const int64_t now_ms = WallTimeMs();
  const Offset offset = store_.end_offset();
  const int16_t kraft_version = control_.Latest().kraft_version;
  kafka::RecordBatchBuilder batch = NewBatch(change.epoch, /*control=*/true);
  AppendLeaderChangeRecord(change, options_.node_id, now_ms, &batch);
  if (change.with_voters) {
    AppendKraftVersionRecord(kraft_version, now_ms, &batch);
    AppendVotersRecord(voters, now_ms, &batch);
  }
  DOHLE_RETURN_IF_ERROR(AppendAsLeader(batch, change.epoch).status());
  if (change.with_voters) control_.Add(offset, {kraft_version, voters});
  return OkStatus();
}

Status QuorumLog::AppendVoters(const raft::AppendVoters& change, LeaderEpoch epoch) {
  DOHLE_CHECK(!change.voters.voters.empty());  // Followers would refuse the batch.
  const int64_t now_ms = WallTimeMs();
  const Offset offset = store_.end_offset();
  kafka::RecordBatchBuilder batch = NewBatch(epoch, /*control=*/true);
  if (change.kraft_version) AppendKraftVersionRecord(*change.kraft_version, now_ms, &batch);
  AppendVotersRecord(change.voters, now_ms, &batch);
  DOHLE_RETURN_IF_ERROR(AppendAsLeader(batch, epoch).status());
  control_.Add(offset, {change.kraft_version.value_or(control_.Latest().kraft_version), change.voters});
  return OkStatus();
}

StatusOr<std::vector<raft::VotersChanged>> QuorumLog::AppendFetched(std::string_view records,
                                                                    LeaderEpoch epoch) {
  const StatusOr<std::string_view> batches = CheckFetchedBatches(records, store_.End(), epoch);
  if (!batches.ok()) return Status(StatusCode::kInvalidArgument, batches.status().message());
  const int64_t now_ms = WallTimeMs();
  DOHLE_RETURN_IF_ERROR(store_.log().MaybeRoll(now_ms));
  DOHLE_RETURN_IF_ERROR(store_.log().AppendReplicated(*batches, now_ms).status());
  std::vector<raft::VotersChanged> changes;
  kafka::BatchCursor cursor(*batches);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    if (!batch->is_control()) continue;
    ControlState state = control_.Latest();
    const Status applied = ApplyControlBatch(*batch, &state);
    DOHLE_CHECK(applied.ok());  // CheckFetchedBatches() has decoded the same bytes.
    if (state == control_.Latest()) continue;
    control_.Add(batch->base_offset(), std::move(state));
    changes.push_back(LatestVoters());
  }
  return changes;
}

env::Task<Status> QuorumLog::TruncateTo(Offset offset) {
  DOHLE_CO_RETURN_IF_ERROR(repair_.CheckTruncation(offset));
  const Offset before = store_.end_offset();
  DOHLE_CHECK(offset <= before);
  absl::AnyInvocable<Status()> truncate = [this, offset] { return store_.log().TruncateTo(offset); };
  const Status truncated = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(truncate));
  control_.TruncateTo(store_.end_offset());
  if (!truncated.ok()) co_return truncated;
  log::Info(kLogModule, "Truncated the metadata log from offset {} to offset {}.", before.value(),
            store_.end_offset().value());
  co_return OkStatus();
}

env::Task<Status> QuorumLog::Sync(storage::FlushPlan plan) const {
  return env::RunBlocking<Status>(*options_.blocking_pool, [this, plan = std::move(plan)] {
    return options_.metrics.flush_times.Measure([&plan] { return plan.Execute(); });
  });
}

env::Task<void> QuorumLog::RecordCommittedOffset(const raft::Raft& raft) {
  const auto voters = static_cast<int64_t>(raft.voters().voters.size());
  const LogRepair::Checkpoint checkpoint{std::min(raft.high_watermark(), store_.log().recovery_point()),
                                         voters, voters - (raft.is_voter() ? 1 : 0)};
  return WriteCheckpoint(repair_.Advance(checkpoint) ? std::optional(checkpoint) : std::nullopt);
}

env::Task<void> QuorumLog::WriteCheckpoint(std::optional<LogRepair::Checkpoint> checkpoint) {
  if (!checkpoint) co_return;
  absl::AnyInvocable<Status()> write = [this, checkpoint] { return repair_.Write(*checkpoint); };
  const Status recorded = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(write));
  // The previous value remains valid, so a failure only makes the next check less thorough.
  if (!recorded.ok()) {
    log::Warning(kLogModule, "Cannot record the committed offset of the metadata log: {}", Message(recorded));
  }
}

Status QuorumLog::AddOwnSnapshot(const raft::OffsetAndEpoch& id, const std::vector<SnapshotFile>& snapshots,
                                 Offset high_watermark) {
  DOHLE_CHECK(id.offset <= high_watermark);  // A snapshot contains only committed records.
  store_.AddSnapshot(id);
  DOHLE_RETURN_IF_ERROR(store_.DeleteOld(snapshots, options_.config, high_watermark, WallTimeMs()));
  control_.DiscardBefore(store_.StartOffset());
  return OkStatus();
}

}  // namespace dohle::metadata
