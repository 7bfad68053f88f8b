#include "broker/archive/tiering/partition_worker.h"

#include "broker/archive/tiering/set_aside_chunks.h"
#include "broker/archive/tiering/skip_verifier.h"
#include "lib/base/backoff.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

using replica::ObservedLog;
using StepAction = TieringStep::Action;

constexpr Backoff kWorkerBackoff{absl::Milliseconds(250), absl::Seconds(10)};
// Elections and single lost requests cause fewer failures than this.
constexpr int kFailuresOfProblem = 5;
constexpr int kFailuresThatReleaseFollowers = 2;
constexpr int kMaxStepsOfPass = 32;

bool ObjectsMayBeLost(ArchiveProblem problem) {
  return problem == ArchiveProblem::kWrongArchive || problem == ArchiveProblem::kBucketMissing ||
         problem == ArchiveProblem::kForeignOwner || problem == ArchiveProblem::kDamaged;
}

// Returns the problem that only the administrator can solve, if the plan has found one.
std::optional<TieringProblem> ProblemOfPlan(const TieringStep& step, const ObservedLog& log,
                                            const ArchivedLog& archived, const TopicPartition& name,
                                            std::string_view url) {
  if (step.action == StepAction::kReportMissing) {
    return TieringProblem{
        ProblemKind::kRecordsMissing,
        fmt::format("The archive in {} lacks the offsets {} to {} of {}. Restore the bucket, or trim "
                    "the partition to offset {}.",
                    url, step.offset.value(), step.end.value() - 1, ToString(name), step.end.value())};
  }
  if (step.action == StepAction::kReportConflict) {
    return TieringProblem{
        ProblemKind::kUploadBlocked,
        fmt::format("The leader of {} has lost files, and differs from the archive in {} from offset "
                    "{} on. Elect another leader, or trim the partition to offset {}.",
                    ToString(name), url, step.offset.value(), log.local_start.value())};
  }
  if (log.leader && log.config->uploads() && !archived.chunks.empty() &&
      log.local_start < archived.start_offset &&
      (step.action == StepAction::kNone || step.action == StepAction::kUpload)) {
    return TieringProblem{
        ProblemKind::kUploadBlocked,
        fmt::format("{} drops no segments, because its first records precede the archive in {}. Wait "
                    "until they expire, or trim the partition to offset {}.",
                    ToString(name), url, archived.start_offset.value())};
  }
  return std::nullopt;
}

// `code` is an error of Transfers::Run().
TieringProblem ProblemOfTransfer(StatusCode code, bool recall, const TopicPartition& name,
                                 const TieringOptions& options) {
  const std::string action =
      fmt::format("{} {} {}", recall ? "recall" : "upload", ToString(name), recall ? "from" : "to");
  const bool full = code == StatusCode::kResourceExhausted;
  if (!full && code != StatusCode::kInternal) return StoreProblem(code, action, options);
  return {recall ? ProblemKind::kRecallBlocked : ProblemKind::kUploadBlocked,
          fmt::format("The broker cannot {} {}, because {}.", action, options.url,
                      full ? "its disk would become too full. Enlarge the volume, or shorten the retention"
                           : "a segment is damaged or its disk fails. The broker's log has the errors")};
}

// Makes the log start offsets from the time `observed` durable, before the archive begins at one of them. A crash could
// otherwise restore local records that precede the archive, and the replica could then never drop a segment. The workers
// share checkpoints. A failure is tolerated, because a full disk needs the uploads most.
env::Task<void> PersistLogStarts(WorkerContext& context, env::MonotonicTime observed) {
  if (!context.options.write_checkpoints) co_return;
  while (const auto ended = context.checkpoint_ended) co_await ended->SleepFor(absl::InfiniteDuration());
  if (context.checkpoint_began > observed || context.stop.stopped()) co_return;
  const env::MonotonicTime began = context.env.clock.Now();
  context.checkpoint_ended = std::make_shared<env::StopSignal>();
  const bool written = co_await context.options.write_checkpoints();
  if (written) context.checkpoint_began = began;
  std::exchange(context.checkpoint_ended, nullptr)->Stop();
}

}  // namespace

// The part of the worker that the log calls on any thread.
class PartitionWorker::Signals : public storage::UploadListener {
 public:
  Signals(std::shared_ptr<env::AutoResetEvent> wake, bool verifies_skips)
      : wake_(std::move(wake)), verifies_skips_(verifies_skips) {}

  void SegmentClosed() override { RequestPass(); }
  bool FollowerWaits() override {
    follower_waits = true;
    RequestPass();
    return uploads_work;
  }
  Offset ConfirmDrop(Offset wanted) override {
    const Offset confirmed = permit.Confirm(wanted);
    if (confirmed < wanted) RequestPass();
    return confirmed;
  }
  storage::VerifiedUploads VerifyForFollower(Offset from, Offset end) override {
    if (!verifies_skips_) return {end};
    const storage::VerifiedUploads verified = skips->Request(from, end);
    wake_->Notify();
    return verified;
  }
  bool MayHaveUploaded(Offset offset) const override {
    return offset.value() >= withheld_from && offset.value() < withheld_end;
  }
  void RequestPass() {
    if (!pass_requested.exchange(true)) wake_->Notify();
  }

  DropPermit permit;
  const std::shared_ptr<SkipVerifier> skips = std::make_shared<SkipVerifier>();
  // Synchronize() does not report this range of archived offsets to the replica.
  std::atomic<int64_t> withheld_from{0};
  std::atomic<int64_t> withheld_end{0};
  std::atomic<bool> pass_requested{true};
  std::atomic<bool> follower_waits{false};
  std::atomic<bool> uploads_work{false};

 private:
  const std::shared_ptr<env::AutoResetEvent> wake_;
  const bool verifies_skips_;
};

PartitionWorker::PartitionWorker(WorkerContext& context, std::shared_ptr<replica::Partition> partition)
    : context_(context),
      partition_(std::move(partition)),
      signals_(std::make_shared<Signals>(context.wake, context.options.rules.verify_before_move)),
      plan_options_{.rules = context.options.rules},
      report_{.name = partition_->name()} {}

void PartitionWorker::OnMetadata(LeaderEpoch leader_epoch) {
  auto config = partition_->config();
  if (leader_epoch == leader_epoch_ && config == config_) return;
  if (leader_epoch != leader_epoch_) plan_options_.settled_start = Offset(0);
  leader_epoch_ = leader_epoch;
  config_ = std::move(config);
  RetryNow();
}

void PartitionWorker::OnCatalog(const Catalog& catalog) {
  const auto archived = catalog.Find(id_);
  if (seen_sequence_ != (archived == nullptr ? -1 : archived->sequence)) signals_->pass_requested = true;
}

void PartitionWorker::RetryNow() {
  pass_failures_.retry_at = transfer_failures_.retry_at = env::MonotonicTime();
  signals_->pass_requested = true;
}

void PartitionWorker::Poll(env::MonotonicTime now) {
  signals_->uploads_work = context_.accepts_uploads && !report_.problem &&
                           pass_failures_.count + transfer_failures_.count < kFailuresThatReleaseFollowers;
  signals_->skips->Poll(context_, id_);
  if (in_pass_ || now < pass_failures_.retry_at) return;
  const bool due = now >= retention_at_;
  const bool changed = !dormant_ && (due || partition_->changes() != seen_changes_);
  if (!(changed || signals_->pass_requested) || ended()) return;
  in_pass_ = true;
  plan_options_.retention_due = due;
  env::Spawn(*context_.env.executors.front(), Pass(shared_from_this(), context_.running.Take()));
}

void PartitionWorker::Close() {
  closed_ = true;
  context_.metrics.Remove(id_);
}

env::Task<void> PartitionWorker::Pass(std::shared_ptr<PartitionWorker>, env::RunningTasks::Hold) {
  StatusOr<bool> again = true;
  for (int steps = 0; again.ok() && (*again || repeat_pass_) && steps < kMaxStepsOfPass && !ended();
       ++steps) {
    signals_->pass_requested = repeat_pass_ = false;
    again = co_await Advance();
  }
  if (again.ok()) {
    pass_failures_ = {};
  } else {
    refreshed_.reset();  // A commit that has failed may nevertheless have taken effect.
    RecordFailure(
        pass_failures_, again.status(),
        StoreProblem(StatusCode::kUnavailable, "use the controller's catalog of", context_.options));
  }
  if (again.value_or(true)) signals_->pass_requested = true;
  PublishReport();
  in_pass_ = false;
}

env::Task<StatusOr<bool>> PartitionWorker::Advance() {
  seen_changes_ = partition_->changes();
  const StatusOr<ObservedLog> log = co_await Observe();
  const auto catalog = context_.catalog.Current();
  const auto archived = FindOrEmpty(catalog.get(), id_);
  seen_sequence_ = archived->sequence;
  // An offline log has its own metrics, and does not return before a restart.
  dormant_ = !log.ok() || (!log->config->remote_storage_enable && !HasObjects(*archived) &&
                           log->log_start == log->local_start);
  if (dormant_) {
    if (transfer_state_ != TransferState::kRunning) transfer_ = {};
    co_return false;
  }
  report_.leader = log->leader;
  report_.headroom = MeasureRemoteHeadroom(*log, *archived);
  if (catalog != nullptr) report_.sizes = MeasureSizes(*log, *archived);
  if (log->leader_epoch != leader_epoch_) co_return false;

  const Chunk* unusable =
      catalog == nullptr ? nullptr : FirstUnusableChunk(*catalog, *archived, log->local_start);
  const bool in_doubt = !context_.accepts_uploads && ObjectsMayBeLost(context_.catalog.Health().problem);
  if (in_doubt || unusable != nullptr) {
    signals_->withheld_from = 0;
    signals_->withheld_end = INT64_MAX;
  }
  const StatusOr<bool> outdated = co_await Synchronize(*log, *archived, unusable);
  if (outdated.value_or(true)) co_return outdated;
  if (!in_doubt) {
    signals_->withheld_end = unusable == nullptr ? 0 : archived->end_offset().value();
    signals_->withheld_from = unusable == nullptr ? 0 : unusable->end_offset.value();
  }
  if (guard_ == nullptr) {
    const auto request_pass = std::bind_front(&Signals::RequestPass, signals_);
    guard_ = std::make_shared<DropGuard>(
        context_, partition_, std::shared_ptr<DropPermit>(signals_, &signals_->permit), request_pass);
    repair_ = std::make_shared<ChunkRepair>(context_, partition_, request_pass);
  }
  guard_->Advance(*log, archived);
  repair_->Advance(*log, *archived, unusable);
  plan_options_.now_ms = context_.env.clock.WallTimeMs();
  const auto backup =
      context_.options.backup_enabled && catalog != nullptr ? catalog->FindBackup(id_) : nullptr;
  plan_options_.backup_start = backup == nullptr ? Offset(INT64_MAX) : backup->start_offset;
  plan_options_.unusable_bytes = catalog == nullptr ? 0 : UnusableBytes(*catalog, *archived);
  plan_options_.set_aside_may_expire = true;
  if (log->leader && !archived->set_aside.empty() && context_.options.stored_losses != nullptr) {
    const SetAsideReview review =
        ReviewSetAside(id_, report_.name.topic, *archived,
                       context_.options.stored_losses(id_.topic_id, id_.index), plan_options_.now_ms);
    if (review.unreported) context_.options.report_loss(*review.unreported);
    plan_options_.set_aside_may_expire = review.acknowledged;
  }
  const TieringStep step = PlanTiering(*log, *archived, plan_options_);
  report_.missing_records = step.action == StepAction::kReportMissing ? step.end - step.offset : 0;
  auto problem = ProblemOfPlan(step, *log, *archived, report_.name, context_.options.url);
  if (problem && (!report_.problem || plan_options_.retention_due))
    log::LimitedWarning("tiering", "{}", problem->message);
  report_.problem = std::move(problem);

  const StatusOr<bool> again = co_await Perform(step, *log, *archived);
  if (!again.value_or(true) && std::exchange(plan_options_.retention_due, false)) {
    retention_at_ = context_.env.clock.Now() + context_.options.retention_interval;
    if (log->leader_epoch == leader_epoch_) plan_options_.settled_start = log->log_start;
  }
  co_return again;
}

env::Task<StatusOr<ObservedLog>> PartitionWorker::Observe() {
  if (const DirectoryId directory = partition_->directory_id(); directory != directory_id_) {
    auto note_path = [&](storage::Log& log, Offset) {
      report_.log_directory = log.directory().substr(0, log.directory().rfind('/'));
      directory_id_ = directory;
      return OkStatus();
    };
    (co_await partition_->WithLog(note_path, /*only_from_leader=*/false)).IgnoreError();
  }
  StatusOr<ObservedLog> log = co_await replica::ObserveLog(*partition_);
  if (log.ok() && log->config->remote_storage_enable && !log->attached) {
    const Status attached =
        co_await replica::AttachRemoteLog(*partition_, context_.reader.Open(id_), signals_);
    if (!attached.ok()) co_return attached;
  }
  co_return log;
}

env::Task<StatusOr<bool>> PartitionWorker::Synchronize(const ObservedLog& log, const ArchivedLog& archived,
                                                       const Chunk* unusable) {
  // The local copies may be the only ones that are left, so the replica must forget that they were uploaded.
  const bool in_doubt = !context_.accepts_uploads && ObjectsMayBeLost(context_.catalog.Health().problem);
  if (in_doubt && log.agreed_end != kNoOffset) {
    const storage::ArchivedRange nothing;
    const StatusOr<Offset> forgotten = co_await replica::RecordArchivedRange(*partition_, nothing);
    if (!forgotten.ok()) co_return forgotten.status();
    refreshed_.reset();
    co_return true;
  }
  // One refresh suffices for a leader, because only its own commits can change the archive within its epoch.
  if (!refreshed_ || refreshed_->leader_epoch != log.leader_epoch || refreshed_->config != log.config ||
      (!log.leader && refreshed_->sequence != archived.sequence)) {
    PublishReport();
    const auto catalog = co_await context_.catalog.Refresh();
    if (!catalog.ok()) co_return catalog.status();
    refreshed_ = Refreshed{log.leader_epoch, log.config, FindOrEmpty(catalog->get(), id_)->sequence};
    co_return true;
  }
  if (in_doubt) co_return false;
  // The common case is a log that already knows the whole archive.
  if (log.agreed_end == archived.end_offset() && refreshed_->recorded_sequence == archived.sequence &&
      context_.options.rules.drop_only_committed)
    co_return false;
  storage::ArchivedRange range = RangeOf(archived);
  // The replica neither drops the records of an unusable chunk, nor lets a new follower skip them.
  if (unusable != nullptr) range.end_offset = std::max(unusable->base_offset, log.local_start);
  if (!context_.options.rules.drop_only_committed)
    range = {log.log_start, log.segments.back().base_offset, log.epochs};
  const StatusOr<Offset> agreed = co_await replica::RecordArchivedRange(*partition_, std::move(range));
  if (!agreed.ok()) co_return agreed.status();
  refreshed_->recorded_sequence = archived.sequence;
  if (*agreed == log.agreed_end) co_return false;
  // The periodic retention check tries again after a failure, and reports it.
  (co_await replica::ApplyLocalRetention(*partition_, context_.env.clock.WallTimeMs())).IgnoreError();
  co_return true;
}

env::Task<StatusOr<bool>> PartitionWorker::Perform(TieringStep step, const ObservedLog& log,
                                                   const ArchivedLog& archived) {
  LogChange change = ChangeFor(step, id_, log, archived, plan_options_.now_ms);
  Status done;
  if (step.action == StepAction::kRaiseLogStart) {
    done = co_await replica::RaiseLogStart(*partition_, log.leader_epoch, step.offset);
  } else if (step.action == StepAction::kForgetRemote) {
    done = co_await replica::ForgetRemoteRecords(*partition_, step.offset);
  } else if (change.truncate_to || change.advance_start_to || !change.release.empty()) {
    // A trim uses the log start offset of the previous retention pass.
    if (change.advance_start_to && log.log_start == log.local_start)
      co_await PersistLogStarts(context_, retention_at_ + -context_.options.retention_interval);
    context_.metrics.Count(id_.topic_id, &TieringCounts::delete_requests);
    done = co_await context_.catalog.Commit(change);
    context_.metrics.Count(id_.topic_id, &TieringCounts::delete_errors, !done.ok());
  } else {
    if (transfer_state_ == TransferState::kUploaded && archived.chunks.empty() && log.log_start > Offset(0))
      co_await PersistLogStarts(context_, context_.env.clock.Now());
    co_return co_await ContinueTransfer(step, log, std::move(change));
  }
  if (!done.ok()) co_return done;
  if (change.set_aside) {
    const Chunk& first = *archived.Find(std::max(step.offset, archived.start_offset));
    log::Warning("tiering",
                 "The new leader of {} lacks the archived offsets {} to {}. Their objects in {}, from {} to "
                 "{}, are set aside until their loss is acknowledged and retention.ms has passed.",
                 ToString(report_.name), step.offset.value(), archived.end_offset().value() - 1,
                 context_.options.url, ChunkKey(id_, first), ChunkKey(id_, archived.chunks.back()));
  }
  co_return true;
}

env::Task<StatusOr<bool>> PartitionWorker::ContinueTransfer(TieringStep step, const ObservedLog& log,
                                                            LogChange change) {
  if (transfer_state_ == TransferState::kRunning) co_return false;
  if (transfer_.step != step || transfer_.leader_epoch != log.leader_epoch) {
    transfer_ = {step, log.leader_epoch};
    transfer_state_ = TransferState::kIdle;
    transfer_failures_ = {};
  }
  const bool uploads = step.action == StepAction::kUpload || step.action == StepAction::kFill;
  if (!uploads && step.action != StepAction::kRecall) co_return false;

  // A failed commit is repeated with the same object. If the controller refuses that object, an empty commit must prove
  // that this broker still leads. A partition therefore does not keep producing orphans.
  if (transfer_state_ == TransferState::kUploaded) {
    change.append = transfer_.chunk;
    change.epochs = storage::EpochsBetween(log.epochs, step.offset, transfer_.chunk->end_offset);
  }
  if (change.append || (uploads && chunk_refused_)) {
    Status committed = co_await context_.catalog.Commit(change);
    // An object with a key that the controller lacks is given up only once a new one would have another key.
    if (absl::IsUnauthenticated(committed) && context_.probe.AcceptedSince(uploaded_at_))
      committed = absl::AbortedError(committed.message());
    if (absl::IsUnauthenticated(committed))
      RecordFailure(transfer_failures_, committed,
                    ProblemOfTransfer(committed.code(), false, report_.name, context_.options));
    if (change.append && committed.ok()) refusals_ = 0;
    context_.metrics.Count(id_.topic_id, &TieringCounts::copy_errors, !committed.ok());
    if (change.append && (absl::IsAborted(committed) || absl::IsFailedPrecondition(committed))) {
      // An object that the controller does not find is sent again with the same key.
      chunk_refused_ = absl::IsAborted(committed);
      transfer_state_ = TransferState::kIdle;
      RecordFailure(transfer_failures_, committed,
                    ProblemOfTransfer(committed.code(), false, report_.name, context_.options));
      if (chunk_refused_)
        transfer_failures_.retry_at =
            std::max(transfer_failures_.retry_at, context_.env.clock.Now() + DelayAfterRefusals(++refusals_));
    }
    if (committed.ok() || chunk_refused_) {
      transfer_.chunk.reset();
      transfer_state_ = TransferState::kIdle;
    }
    if (!committed.ok()) co_return committed;
    chunk_refused_ = false;
    co_return true;
  }
  if (context_.env.clock.Now() < transfer_failures_.retry_at) {
    signals_->pass_requested = true;
  } else if (context_.accepts_uploads || !uploads) {
    transfer_.epochs = log.epochs;
    transfer_state_ = TransferState::kRunning;
    env::Spawn(*context_.env.executors.front(), RunTransfer(shared_from_this(), context_.running.Take()));
  }
  co_return false;
}

env::Task<void> PartitionWorker::RunTransfer(std::shared_ptr<PartitionWorker>, env::RunningTasks::Hold) {
  const Status done = co_await context_.transfers.Run(*partition_, transfer_, signals_->follower_waits);
  signals_->follower_waits = false;
  uploaded_at_ = context_.env.clock.Now();
  const bool recall = transfer_.step.action == StepAction::kRecall;
  if (!recall && !absl::IsAborted(done)) {
    context_.metrics.Count(id_.topic_id, &TieringCounts::copy_requests);
    context_.metrics.Count(id_.topic_id, &TieringCounts::copy_errors, !done.ok());
    if (done.ok())
      context_.metrics.Count(id_.topic_id, &TieringCounts::copy_bytes, transfer_.chunk->record_bytes);
  }
  if (!done.ok())
    RecordFailure(transfer_failures_, done,
                  ProblemOfTransfer(done.code(), recall, report_.name, context_.options));
  transfer_state_ = done.ok() && !recall ? TransferState::kUploaded : TransferState::kIdle;
  signals_->pass_requested = repeat_pass_ = true;
  Poll(context_.env.clock.Now());
}

void PartitionWorker::RecordFailure(Failures& failures, const Status& error, TieringProblem problem) {
  failures.retry_at =
      context_.env.clock.Now() + kWorkerBackoff.JitteredDelay(failures.count, context_.env.random.Next());
  if (++failures.count < kFailuresOfProblem || ended()) return;
  failures.problem = std::move(problem);
  log::LimitedWarning("tiering", "The tiering of {} has failed {} times, and will be retried: {}",
                      ToString(report_.name), failures.count, Message(error));
}

void PartitionWorker::PublishReport() {
  if (closed_) return;
  if (dormant_) return context_.metrics.Remove(id_);
  PartitionReport report = report_;
  if (!report.problem) report.problem = transfer_failures_.problem;
  if (!report.problem && guard_ != nullptr) report.problem = guard_->problem();
  if (!report.problem && repair_ != nullptr) report.problem = repair_->problem();
  // If the journal is unusable, its own problem explains the failed passes better.
  if (!report.problem && context_.accepts_uploads) report.problem = pass_failures_.problem;
  context_.metrics.Set(id_, std::move(report));
  if (report_.missing_records > 0) context_.catalog.SetRecordsMissing(true);
}

}  // namespace dohle::archive
