#include "broker/metadata/quorum/quorum_log.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/quorum/batch_checks.h"
#include "broker/metadata/quorum/log_inspection.h"
#include "broker/raft/divergence.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/limited_log.h"

namespace dohle::metadata {
namespace {

constexpr absl::Duration kSlowDiskAccess = absl::Milliseconds(20);
// The period spans two of the syncs with which a broker stores its progress.
constexpr absl::Duration kSlowMetadataDiskPeriod = absl::Seconds(5);

}  // namespace

QuorumLog::QuorumLog(const MetadataLogOptions& options)
    : options_(options),
      store_(*options.file_system, env::JoinPath(options.log_dir, kMetadataLogDirectory)),
      progress_(*options.file_system, options.log_dir, options.cluster_id),
      repair_(options, progress_) {}

Status QuorumLog::Open() {
  DOHLE_RETURN_IF_ERROR(repair_.CheckAndPrepare());
  DOHLE_RETURN_IF_ERROR(store_.Open(options_.config, WallTimeMs()));
  // A node that is only a broker does not record how far it has synced, so its log may lack committed records.
  if (repair_.recorded()) MarkCommitted(std::min(repair_.recorded()->log.committed, store_.end_offset()));
  MarkCommitted(store_.LatestSnapshot().value_or(raft::OffsetAndEpoch()).offset);
  return OkStatus();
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
  if (repair_.abstains()) {
    std::erase_if(latest.voters.voters,
                  [this](const raft::Voter& voter) { return voter.id() == options_.node_id; });
  }
  return latest;
}

recovery::Report QuorumLog::Report() {
  const raft::OffsetAndEpoch end = store_.End();
  recovery::Report report{.cluster_id = options_.cluster_id,
                          .node = options_.node_id.value(),
                          .directory = ToString(options_.directory_id),
                          .controller = options_.is_controller,
                          .abstains = repair_.abstains(),
                          .last_epoch = end.epoch.value(),
                          .end_offset = end.offset.value()};
  for (const raft::Voter& voter : control_.Latest().voters.voters)
    report.voters[voter.id().value()] =
        voter.key.directory_id.is_zero() ? "" : ToString(voter.key.directory_id);
  const MetadataStore::Sink keep_time = [&report](const kafka::RecordBatchView& batch) {
    report.last_record_ms = batch.max_timestamp();
    return OkStatus();
  };
  // The time stays unknown if the read fails.
  if (end.offset > store_.StartOffset()) (void)store_.Read(end.offset - 1, end.offset, 1, keep_time);
  return report;
}

void QuorumLog::ObserveLatency(env::MonotonicTime began) {
  const env::MonotonicTime now = options_.clock->Now();
  if (now - began >= kSlowDiskAccess) slow_until_ = now + kSlowMetadataDiskPeriod;
}

bool QuorumLog::IsDiskSlow() const { return slow_syncs_ > 0 || options_.clock->Now() < slow_until_.load(); }

env::Task<Status> QuorumLog::RunWrite(absl::FunctionRef<Status()> work) {
  const auto measured = [this, work] {
    const env::MonotonicTime began = options_.clock->Now();
    Status status = work();
    ObserveLatency(began);
    return status;
  };
  if (!IsDiskSlow()) co_return measured();
  co_return co_await env::RunBlocking<Status>(*options_.blocking_pool, measured);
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
  const Offset before = store_.end_offset();
  DOHLE_CHECK(committed_ <= offset && offset <= before);
  // The progress file comes first, because a crash must not leave a log that is shorter than recorded.
  const SyncPlan shorter = PlanProgressAt(offset);
  absl::AnyInvocable<Status()> truncate = [this, offset, &shorter]() -> Status {
    DOHLE_RETURN_IF_ERROR(StoreProgress(shorter));
    return store_.log().TruncateTo(offset);
  };
  const Status truncated = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(truncate));
  control_.TruncateTo(store_.end_offset());
  if (!truncated.ok()) co_return truncated;
  log::Info(kLogModule, "Truncated the metadata log from offset {} to offset {}.", before.value(),
            store_.end_offset().value());
  co_return OkStatus();
}

Status QuorumLog::CheckKeepsCommitted(const raft::FetchResponse& response) {
  Offset kept = committed_;
  if (response.snapshot) {
    // Epochs never decrease within one history.
    kept = std::min(response.snapshot->offset, store_.EndOffsetForEpoch(response.snapshot->epoch).offset);
  } else if (response.diverging) {
    kept = raft::TruncationOffset(store_, *response.diverging);
  }
  if (kept >= committed_) return OkStatus();
  return OtherHistoryError(
      fmt::format("lacks the committed records from offset {} to offset {}, which this node has",
                  kept.value(), committed_.value()));
}

// A snapshot has no offsets, except that a broker's epoch is an offset in the batch that registered it. Brokers
// register with a random incarnation id soon after their start, which is where two histories would part.
Status QuorumLog::CheckSameHistory(const MetadataImage& snapshot) {
  constexpr uint64_t kSearchedBytes = 1 << 20;
  for (const auto& [id, broker] : snapshot.cluster.brokers) {
    const Offset offset(broker.epoch.value());
    if (offset < store_.StartOffset() || offset >= committed_) continue;
    const StatusOr<std::string> batches = store_.ReadBytes(offset, store_.end_offset(), kSearchedBytes);
    const std::string incarnation(broker.incarnation_id.bytes().begin(), broker.incarnation_id.bytes().end());
    if (!batches.ok() || batches->find(incarnation) != std::string::npos) continue;
    return OtherHistoryError(fmt::format(
        "lacks the committed records of this node, because its snapshot has another record from offset {}",
        offset.value()));
  }
  return OkStatus();
}

Status QuorumLog::OtherHistoryError(std::string_view evidence) const {
  return DataLossError(
      "The leader of the metadata quorum {0}. This node keeps its data and stops. Controllers may have "
      "started with empty directories or with older copies, so check their log.dirs and metadata.log.dir. To "
      "keep this node's metadata, stop all nodes, replace the metadata log of the other nodes with a copy of "
      "{1}, and delete their metadata-progress files. To accept the leader's metadata instead, move {1} out "
      "of the log directory. Partitions that the leader does not know are then renamed as stray logs",
      evidence, store_.directory());
}

QuorumLog::SyncPlan QuorumLog::PlanProgressAt(Offset end) {
  SyncPlan plan;
  plan.number = ++last_planned_;
  if (options_.is_controller && end > Offset(0)) {
    plan.progress.synced = store_.End();
    if (end < store_.end_offset())
      plan.progress.synced = {
          end, end > store_.StartOffset() ? store_.log().EpochForOffset(end - 1) : LeaderEpoch(0)};
  }
  plan.progress.committed = committed_;
  const raft::VoterSet& voters = control_.Latest().voters;
  plan.progress.voters = static_cast<int32_t>(voters.voters.size());
  plan.progress.other_voters = plan.progress.voters - (voters.Contains(local()) ? 1 : 0);
  return plan;
}

env::Task<StatusOr<QuorumLog::SyncPlan>> QuorumLog::PlanSync() {
  SyncPlan plan = PlanProgress();
  if (!store_.unflushed()) co_return plan;
  const auto write_indexes = [&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(plan.flush, store_.log().PlanFlush());
    return OkStatus();
  };
  if (store_.log().PlanFlushMayBlock()) {
    DOHLE_CO_RETURN_IF_ERROR(co_await RunWrite(write_indexes));
  } else {
    DOHLE_CO_RETURN_IF_ERROR(write_indexes());
  }
  co_return plan;
}

Status QuorumLog::StoreProgress(const SyncPlan& plan) {
  return progress_.Update([this, &plan](QuorumProgress& progress) {
    if (plan.number < last_stored_) return;
    last_stored_ = plan.number;
    progress.log = plan.progress;
  });
}

env::Task<Status> QuorumLog::Sync(SyncPlan plan) {
  const env::MonotonicTime began = options_.clock->Now();
  absl::AnyInvocable<Status()> execute = [this, began, plan = std::move(plan)]() -> Status {
    if (!plan.flush.files.empty() || !plan.flush.directories.empty())
      DOHLE_RETURN_IF_ERROR(options_.metrics.flush_times.Measure([&plan] { return plan.flush.Execute(); }));
    Status stored = StoreProgress(plan);
    ObserveLatency(began);
    if (!IsTransientDiskError(stored)) return stored;
    // The previous state remains true, and the change that frees disk space may depend on this sync.
    log::LimitedWarning(kLogModule, "Cannot record the progress of the metadata log: {}", Message(stored));
    return OkStatus();
  };
  // The slow period must not expire merely because this sync takes longer than the period.
  const bool slow = IsDiskSlow();
  if (slow) ++slow_syncs_;
  Status synced = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(execute));
  if (slow) --slow_syncs_;
  co_return synced;
}

StatusOr<raft::ElectionState> QuorumLog::ReadElection() {
  const std::optional<QuorumProgress>& recorded = repair_.recorded();
  StatusOr<raft::ElectionState> stored = store_.ReadElection();
  const bool malformed = absl::IsDataLoss(stored.status()) && !env::IsDeviceFailure(stored.status());
  if (!stored.ok() && !(malformed && recorded)) return stored;
  raft::ElectionState state = recorded ? recorded->election : *stored;
  // An observer with too high an epoch could never fetch again, because it cannot raise the quorum's epoch.
  if (recorded && stored.ok() && control_.Latest().voters.Contains(local()))
    state = ReconcileElection(*stored, state, local());
  const auto text = [this](const raft::ElectionState& election) {
    return raft::FormatQuorumState(election, control_.Latest().kraft_version);
  };
  if (recorded && state == recorded->election && stored.ok() && text(*stored) == text(state)) return state;
  if (const Status written = WriteElection(state); !IsTransientDiskError(written))
    DOHLE_RETURN_IF_ERROR(written);
  return state;
}

Status QuorumLog::WriteElection(const raft::ElectionState& state) {
  DOHLE_RETURN_IF_ERROR(progress_.Update([&state](QuorumProgress& progress) { progress.election = state; }));
  return store_.WriteElection(state, control_.Latest().kraft_version);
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
