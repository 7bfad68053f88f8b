#include "broker/archive/refill/refiller.h"

#include <map>

#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/refill/partition_refill.h"
#include "broker/metadata/leader_recovery.h"
#include "broker/replica/metadata_changes.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/limited_log.h"
#include "lib/env/with_timeout.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

constexpr Backoff kRefillBackoff{absl::Milliseconds(100), absl::Seconds(3)};
// A partition's wait for the bucket is reported as a problem only after this time. Most new leaders lack no
// records, and find that out sooner.
constexpr absl::Duration kUnreportedWait = absl::Seconds(5);
constexpr absl::Duration kRefillReportInterval = absl::Seconds(1);
// If the file of upload bounds proves that a log lacks nothing, the refill still waits this long for the
// catalog. The proof can be wrong if the directory has been replaced with an older copy.
constexpr absl::Duration kProvenLogPatience = absl::Seconds(2);
constexpr uint64_t kRefillMemoryBytes = 64 << 20;

// The recovery of one partition in one leader epoch.
struct RefillJob {
  PartitionId id;
  TopicPartition name;
  LeaderEpoch leader_epoch;
  env::MonotonicTime began;
  bool is_only_replica = false;
  RefillProgress progress;
  bool waits = false;                   // True while the partition is unavailable because of this job.
  std::optional<TieringProblem> cause;  // The reason why the last attempt has failed.
  int64_t appends_at_failure = 0;
  env::StopSignal stop;
};

TieringProblem CauseOfFailedRefill(const Status& error, const TieringOptions& options) {
  if (const std::optional<std::string> key = UnusableObjectOf(error); key && absl::IsDataLoss(error)) {
    return {ProblemKind::kArchiveDamaged,
            fmt::format("The object {} is missing or damaged. It is given up after a minute, provided that "
                        "this broker can read the journal.",
                        *key)};
  }
  if (absl::IsResourceExhausted(error))
    return {ProblemKind::kRefillPending, "The broker's disk is too full. Enlarge the volume."};
  if (absl::IsAborted(error)) return {ProblemKind::kRefillPending, std::string(Message(error))};
  return StoreProblem(error.code(), "read from", options);
}

void LogRefill(const RefillJob& job) {
  const RefillProgress& progress = job.progress;
  if (progress.own_end == kNoOffset) return;
  DOHLE_CHECK(progress.recovered_end != kNoOffset);
  log::Warning(
      "refill",
      "The log of the new leader of {} ended at offset {}. It now has the records of the bucket below "
      "offset {}. Any later records are lost.",
      ToString(job.name), progress.own_end.value(), progress.recovered_end.value());
}

// Updates the recorded losses after a refill. The election may have recorded a loss that begins at the end of
// the elected log. That loss is narrowed, because the refill has recovered some of its records. If no such
// loss is known, a new one is recorded. The need for a refill proves that the replicas have lost committed
// records, and the newest of those may never have been uploaded.
env::Task<Status> ReportLossesOfRefill(const RefillJob& job, const RefillerOptions& options) {
  const RefillProgress& progress = job.progress;
  DOHLE_CHECK(progress.recovered_end != kNoOffset);
  if (options.losses == nullptr) co_return OkStatus();
  DOHLE_CO_ASSIGN_OR_RETURN(bool is_known,
                            co_await options.losses->JudgesLostEnd(job.id.topic_id, job.id.index));
  for (kafka::Loss loss : options.archive.stored_losses(job.id.topic_id, job.id.index)) {
    // Narrow a loss only if the last recovered record is from the loss's leader epoch or an earlier one.
    // Records from a later epoch are not the ones that were lost.
    if (!loss.can_be_narrowed() || loss.leader_epoch < progress.recovered_epoch.value()) continue;
    is_known = is_known || !loss.acknowledged() || loss.leader_epoch + 1 == job.leader_epoch.value();
    loss.first_offset = progress.recovered_end.value();
    if (!loss.acknowledged() && progress.recovered_epoch != kNoLeaderEpoch)
      options.archive.report_loss(std::move(loss));
  }
  if (is_known) co_return OkStatus();
  const kafka::Loss loss{.topic = job.name.topic,
                         .topic_id = job.id.topic_id,
                         .partition = job.id.index.value(),
                         .cause = kafka::LossCause::kIncompleteLeader,
                         .first_offset = progress.recovered_end.value(),
                         .leader_epoch = job.leader_epoch.value() - 1};
  co_return co_await options.losses->Record(loss);
}

// Records that the offsets [first, end) are lost. Call this before appending the records that follow them. After a crash,
// the next refill starts at the end of the log, and would never see the gap.
env::Task<Status> RecordSkip(const RefillJob& job, replica::LossRecorder* recorder, Offset first,
                             Offset end) {
  DOHLE_CHECK(first < end);
  const kafka::Loss loss{.topic = job.name.topic,
                         .topic_id = job.id.topic_id,
                         .partition = job.id.index.value(),
                         .cause = kafka::LossCause::kNoIntactCopy,
                         .first_offset = first.value(),
                         .end_offset = end.value()};
  if (recorder != nullptr) DOHLE_CO_RETURN_IF_ERROR(co_await recorder->Record(loss));
  log::Warning("refill", "The offsets {} to {} of {} are lost, because their object is unusable.",
               first.value(), end.value() - 1, ToString(job.name));
  co_return OkStatus();
}

// Adds the offsets that an earlier, interrupted refill has skipped to `job.progress.skipped`. They are taken
// from the unacknowledged losses of the partition.
void RecallSkips(RefillJob& job, const RefillerOptions& options) {
  if (options.losses == nullptr || !job.progress.skipped.empty()) return;
  std::vector<kafka::Loss> losses = options.archive.stored_losses(job.id.topic_id, job.id.index);
  for (kafka::Loss& pending : options.losses->PendingLosses(job.id.topic_id, job.id.index))
    losses.push_back(std::move(pending));
  for (const kafka::Loss& loss : losses) {
    if (loss.cause == kafka::LossCause::kNoIntactCopy && !loss.has_directory() && !loss.acknowledged())
      job.progress.skipped.emplace_back(Offset(loss.first_offset), Offset(loss.end_offset));
  }
}

}  // namespace

struct Refiller::Driver {
  env::Task<void> Run(env::RunningTasks::Hold) {
    while (!stop.stopped()) {
      std::erase_if(jobs, [&](const auto& entry) {
        const bool ended = !PartitionEpochOf(*entry.second);
        if (ended) entry.second->stop.Stop();
        return ended;
      });
      if (has_new_leaders.exchange(false)) StartJobs(*latest_metadata.Current());
      options.report(FindProblem());
      const absl::Duration timeout = jobs.empty() ? absl::InfiniteDuration() : kRefillReportInterval;
      co_await wake.WaitFor(timeout);
    }
    for (const auto& entry : jobs) entry.second->stop.Stop();
  }

  // Records the upload bounds (see upload_bounds.h) of the partitions that this broker leads as their only
  // replica. This runs as a separate task, because it enters the partitions' lanes, which can be blocked by a
  // hung disk.
  env::Task<void> FollowSingleLeaders(env::RunningTasks::Hold) {
    while (!stop.stopped()) {
      const metadata::ImagePtr image = latest_metadata.Current();
      const std::vector<PartitionId> unbounded = FindUnbounded(*image);
      for (const PartitionId& id : unbounded) co_await BeginBound(id);
      // StoreBounds() drops the partitions that the metadata lacks. It must not run while this broker is
      // starting and has no metadata yet, because it would drop all of them.
      if (image->cluster.Broker(options.node_id) != nullptr) (co_await StoreBounds()).IgnoreError();
      // If a partition has no bound yet, check again after a while. It may be waiting for the end of a
      // restore, which does not trigger `single_leaders_changed`.
      const absl::Duration timeout = unbounded.empty() ? absl::InfiniteDuration() : kUnreportedWait;
      co_await single_leaders_changed.WaitFor(timeout);
    }
  }

  std::vector<PartitionId> FindUnbounded(const metadata::MetadataImage& image) const {
    std::vector<PartitionId> ids;
    for (const auto& [topic_id, topic] : image.topics.by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        if (partition.leader == options.node_id && partition.replicas.size() == 1 &&
            !bounds.HasBegun({topic_id, index}, partition.leader_epoch))
          ids.push_back({topic_id, index});
      }
    }
    return ids;
  }

  env::Task<void> BeginBound(PartitionId id) {
    const std::shared_ptr<replica::Partition> partition = partitions.Find(id.topic_id, id.index);
    if (partition == nullptr) co_return;
    const StatusOr<replica::ObservedLog> log = co_await replica::ObserveLog(*partition);
    if (log.ok() && log->leader && !log->config->restoring())
      bounds.Begin({id, log->leader_epoch, log->log_start, log->log_end});
  }

  env::Task<Status> StoreBounds() {
    bounds.Prune(*latest_metadata.Current());
    return bounds.Store();
  }

  bool IsDue(const metadata::MetadataImage& image, const metadata::PartitionRegistration& partition) const {
    return partition.leader == options.node_id && metadata::AwaitsRefill(image, partition);
  }

  // Returns the current partition epoch, or nothing if the metadata no longer calls for `job`.
  std::optional<PartitionEpoch> PartitionEpochOf(const RefillJob& job) const {
    const metadata::ImagePtr image = latest_metadata.Current();
    const metadata::TopicImage* topic = image->topics.Find(job.id.topic_id);
    const auto* partition = topic == nullptr ? nullptr : topic->Partition(job.id.index);
    if (partition == nullptr || partition->leader_epoch != job.leader_epoch || !IsDue(*image, *partition))
      return std::nullopt;
    return partition->partition_epoch;
  }

  void StartJobs(const metadata::MetadataImage& image) {
    for (const auto& [topic_id, topic] : image.topics.by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        if (!IsDue(image, partition)) continue;
        const PartitionId id{topic_id, index};
        std::shared_ptr<RefillJob>& job = jobs[id];
        if (job != nullptr && job->leader_epoch == partition.leader_epoch) continue;
        if (job != nullptr) job->stop.Stop();
        job.reset(new RefillJob{id,
                                {topic.name, index},
                                partition.leader_epoch,
                                env.clock.Now(),
                                partition.replicas.size() == 1});
        env::Spawn(*env.executors.front(), RunJob(job, reporting.Take()));
      }
    }
  }

  std::optional<TieringProblem> FindProblem() {
    const RefillJob* named = nullptr;
    int waiting = 0;
    for (const auto& [id, job] : jobs) {
      if (!job->waits || env.clock.Now() - job->began < kUnreportedWait) continue;
      // If the job has appended records since its last failure, that failure no longer explains why the
      // partition is waiting.
      if (job->progress.appends != job->appends_at_failure) job->cause.reset();
      if (++waiting == 1 || (job->cause && !named->cause)) named = job.get();
    }
    if (named == nullptr) return std::nullopt;
    TieringProblem problem =
        named->cause.value_or(TieringProblem{ProblemKind::kRefillPending, "It is doing so."});
    const bool needs_bucket =
        problem.kind != ProblemKind::kRefillPending && named->progress.failing_object.empty();
    problem.message = fmt::format(
        "{} is unavailable{}. Its leader was elected uncleanly, and must first get any records that only the "
        "bucket has. {}",
        ToString(named->name), waiting > 1 ? ", like other partitions of this broker" : "", problem.message);
    if (needs_bucket) {
      problem.message += fmt::format(
          " If the bucket is permanently lost, and only then, give up its records with `dohle cluster config "
          "unset {}`.",
          kArchiveIdProperty);
    }
    // Report the problem as at least as severe as kRefillPending. An outage of the store normally has a
    // milder kind, because it only delays uploads, but here it makes a partition unavailable.
    problem.kind = std::min(problem.kind, ProblemKind::kRefillPending);
    return problem;
  }

  env::Task<void> RunJob(std::shared_ptr<RefillJob> job, env::RunningTasks::Hold) {
    const auto ended = [&] { return job->stop.stopped() || stop.stopped(); };
    for (int64_t failures = 0; !ended(); ++failures) {
      const Status status = co_await Attempt(*job, running.Take());
      if (status.ok()) break;
      if (std::exchange(job->appends_at_failure, job->progress.appends) != job->progress.appends)
        failures = 0;
      if (job->waits && !ended() && env.clock.Now() - job->began >= kUnreportedWait) {
        log::LimitedWarning("refill", "{} stays unavailable until it has the records of the bucket: {}",
                            ToString(job->name), Message(status));
      }
      co_await job->stop.SleepFor(kRefillBackoff.JitteredDelay(failures, env.random.Next()));
    }
    job->waits = false;
    if (!ended()) LogRefill(*job);
    // Tell the controller that the leader has recovered. The response is ignored, because the request is
    // repeated until the metadata shows the result and ends the job.
    for (int64_t attempts = 0; !ended(); ++attempts) {
      const std::optional<PartitionEpoch> partition_epoch = PartitionEpochOf(*job);
      if (!partition_epoch) break;
      replica::IsrProposal proposal{job->name, job->id.topic_id, job->leader_epoch, *partition_epoch};
      proposal.in_sync_replicas.push_back({options.node_id});
      (co_await controller.Propose(std::move(proposal))).IgnoreError();
      co_await job->stop.SleepFor(kRefillBackoff.Delay(attempts));
    }
  }

  env::Task<Status> Attempt(RefillJob& job, env::RunningTasks::Hold) {
    const std::shared_ptr<replica::Partition> partition = partitions.Find(job.id.topic_id, job.id.index);
    bool follows = false;
    if (partition != nullptr) follows = co_await FollowsArchive(*partition, job.leader_epoch);
    job.waits = follows;
    // The replica is not waiting for a refill in this epoch. Either the election took place before this
    // broker restarted, or the log is offline. In both cases, the controller holds another election.
    if (!follows) co_return UnavailableError("The replica is not ready.");

    const auto config = partition->config();
    RefillOptions refill{job.leader_epoch};
    refill.uses_backup = options.archive.backup_enabled && DOHLE_RULE(refill_from_backup) &&
                         job.name.topic != kafka::kTransactionStateTopic;
    refill.write_checkpoints = std::bind_front(&Driver::WriteCheckpoints, this);
    refill.on_skip = [&](Offset first, Offset end) { return RecordSkip(job, options.losses, first, end); };
    refill.on_recovered = [&] { return ReportLossesOfRefill(job, options); };
    RecallSkips(job, options);
    Catalog copies;
    if ((config->remote_storage_enable ? DOHLE_RULE(refill_from_archive) : refill.uses_backup) &&
        !config->restoring() && !AnchoredArchiveId(*latest_metadata.Current()).empty()) {
      const StatusOr<replica::ObservedLog> log = co_await replica::ObserveLog(*partition);
      const bool proven =
          job.is_only_replica && log.ok() && job.progress.own_end == kNoOffset && bounds.Covers(job.id, *log);
      auto refresh = RefreshCatalog(running.Take());
      const absl::Duration patience = proven ? kProvenLogPatience : absl::InfiniteDuration();
      const StatusOr<std::shared_ptr<const Catalog>> refreshed =
          co_await env::WithTimeout(patience, std::move(refresh));
      const ArchiveHealth health = catalog.Health();
      if (!refreshed.ok() && !proven) {
        job.cause = health.ok() ? StoreProblem(StatusCode::kUnavailable, "use the controller's catalog of",
                                               options.archive)
                                : JournalProblem(health, options.archive);
        co_return refreshed.status();
      }
      if (refreshed.ok()) copies = **refreshed;
      refill.archive_is_damaged = health.problem == ArchiveProblem::kDamaged;
    }
    const Status status = co_await RefillPartition(*partition, copies, downloads, refill, job.progress);
    if (!status.ok()) job.cause = CauseOfFailedRefill(status, options.archive);
    co_return status;
  }

  env::Task<StatusOr<std::shared_ptr<const Catalog>>> RefreshCatalog(env::RunningTasks::Hold) {
    co_return co_await catalog.Refresh();
  }

  env::Task<StatusOr<replica::BackedUpBatches>> ReadBackup(replica::Partition& partition, Offset from,
                                                           Offset until, env::RunningTasks::Hold) {
    const metadata::ImagePtr image = latest_metadata.Current();
    if (stop.stopped() || image->topics.Find(partition.topic_id()) == nullptr)
      co_return UnavailableError("this broker is starting or stopping");
    replica::BackedUpBatches result{{}, until};
    if (AnchoredArchiveId(*image).empty() || partition.name().topic == kafka::kTransactionStateTopic)
      co_return result;
    DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<const Catalog> current, co_await catalog.Refresh());
    DOHLE_CO_ASSIGN_OR_RETURN(const replica::ObservedLog log, co_await replica::ObserveLog(partition));
    const PartitionBackup backup(*current, {partition.topic_id(), partition.name().partition});
    // While remote records are being recalled into the local log, the chunks also have copies of local
    // records. Try them first, by presenting them as a backup that consists only of chunks.
    if (log.config->remote_storage_enable && log.config->dohle_remote_log_recall &&
        backup.archived->Find(from) != nullptr) {
      const auto chunks = std::make_shared<BackupLog>();
      chunks->start_offset = backup.archived->start_offset;
      chunks->chunks_end = chunks->end_offset = backup.archived->end_offset();
      chunks->epochs = backup.archived->epochs;
      PartitionBackup uploads = backup;
      uploads.log = chunks;
      DOHLE_CO_ASSIGN_OR_RETURN(result,
                                co_await ReadAgreedBatches(uploads, log, current->sequence, from, until));
      if (!result.unreadable) co_return result;
      until = result.end;  // An extent may still have these records.
    }
    const bool chunks_unreadable = result.unreadable;
    DOHLE_CO_ASSIGN_OR_RETURN(result,
                              co_await ReadAgreedBatches(backup, log, current->sequence, from, until));
    result.uploads_are_lost = chunks_unreadable && result.batches.empty();
    co_return result;
  }

  // Reads the next batches from `from` on out of `backup`, but only as far as its leader epochs agree with
  // those of `log`. `sequence` is the sequence of the catalog that `backup` comes from.
  env::Task<StatusOr<replica::BackedUpBatches>> ReadAgreedBatches(const PartitionBackup& backup,
                                                                  const replica::ObservedLog& log,
                                                                  int64_t sequence, Offset from,
                                                                  Offset until) {
    replica::BackedUpBatches result{{}, until};
    const storage::ArchivedRange range{backup.log->start_offset, backup.log->end_offset, backup.log->epochs};
    const Offset agreed = storage::AgreedEnd(range, log.epochs, log.log_start, log.log_end);
    if (from < range.start_offset) result.end = std::min(until, range.start_offset);
    if (from < range.start_offset || from >= agreed) co_return result;

    DownloadContext context = downloads;
    context.budget = std::make_shared<DownloadBudget>(DownloadBudget{1});  // The reader must not read ahead.
    context.check_access = std::bind_front(&Driver::CheckAccess, this, sequence);
    BackupReader reader(context, backup, from, agreed);
    const StatusOr<std::string_view> batches = co_await reader.Next();
    if (const std::optional<UnreadableOffsets> unreadable = UnreadableOffsetsOf(batches.status())) {
      const Offset begin = std::max(from, unreadable->begin);
      DOHLE_CO_ASSIGN_OR_RETURN(const Offset end, co_await FindEndOfDamage(context, backup, begin, agreed));
      result.end = std::min(until, end);
      result.unreadable = begin == from;
    } else if (!batches.ok()) {
      co_return batches.status();
    } else if (!batches->empty()) {
      result.batches = *batches;
      result.end = agreed;
    }
    co_return result;
  }

  // Returns an error unless this broker can read the journal commit `sequence`. That is checked before
  // records are reported as lost, because a broker with the wrong bucket or without the encryption keys would
  // find every object unusable.
  env::Task<Status> CheckAccess(int64_t sequence) {
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store, kCommitPrefix, sequence);
    co_return commit.status();
  }

  // Writes the checkpoint files of the log directories. One write covers all partitions, so all jobs that
  // call this while a write is in progress share the next write.
  env::Task<bool> WriteCheckpoints() {
    const int64_t request = ++checkpoint_requests;
    while (const auto ended = checkpoint_ended) co_await ended->SleepFor(absl::InfiniteDuration());
    if (checkpointed_requests >= request || !options.archive.write_checkpoints) co_return true;
    const int64_t covered = checkpoint_requests;
    checkpoint_ended = std::make_shared<env::StopSignal>();
    const bool written = co_await options.archive.write_checkpoints();
    DOHLE_CHECK(covered > checkpointed_requests);
    if (written) checkpointed_requests = covered;
    std::exchange(checkpoint_ended, nullptr)->Stop();
    co_return written;
  }

  const RefillerOptions options;
  env::Env& env;
  const replica::PartitionRegistry& partitions;
  CatalogClient& catalog;
  object_store::ObjectStore& store;
  replica::IsrUpdates& controller;

  metadata::MetadataCache latest_metadata;
  std::atomic<bool> has_new_leaders{false};
  env::AutoResetEvent wake;
  env::AutoResetEvent single_leaders_changed;
  UploadBounds bounds{env, options.directory};
  env::StopSignal stop;
  env::RunningTasks running;    // It counts the tasks that use partitions or the store.
  env::RunningTasks reporting;  // It counts the jobs, which may be waiting for the controller.
  const DownloadContext downloads{store, *env.executors.front(), env.blocking_pool, running,
                                  std::make_shared<DownloadBudget>(DownloadBudget{kRefillMemoryBytes})};
  std::map<PartitionId, std::shared_ptr<RefillJob>> jobs;
  int64_t checkpoint_requests = 0;
  int64_t checkpointed_requests = 0;
  std::shared_ptr<env::StopSignal> checkpoint_ended;  // It is null unless checkpoints are being written.
};

Refiller::Refiller(RefillerOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
                   CatalogClient& catalog, object_store::ObjectStore& store, replica::IsrUpdates& controller)
    : driver_(new Driver{std::move(options), env, partitions, catalog, store, controller}) {}

Refiller::~Refiller() = default;

void Refiller::Start() {
  env::Executor& executor = *driver_->env.executors.front();
  env::Spawn(executor, driver_->Run(driver_->running.Take()));
  env::Spawn(executor, driver_->FollowSingleLeaders(driver_->running.Take()));
}

env::Task<Status> Refiller::RecordUploads(std::vector<UploadBound> uploads) {
  if (driver_->stop.stopped()) co_return absl::CancelledError("This broker is stopping.");
  const env::RunningTasks::Hold hold = driver_->running.Take();
  for (const UploadBound& upload : uploads) driver_->bounds.Raise(upload);
  co_return co_await driver_->StoreBounds();
}

env::Task<StatusOr<replica::BackedUpBatches>> Refiller::ReadBackup(replica::Partition& partition, Offset from,
                                                                   Offset until) {
  DOHLE_CHECK(from < until);
  StatusOr<replica::BackedUpBatches> result =
      co_await driver_->ReadBackup(partition, from, until, driver_->running.Take());
  if (result.ok()) co_return result;
  co_return UnavailableError(
      "the backup may have the only copy, but cannot be read ({}). If the bucket is permanently lost, "
      "and only then, give up its records with `dohle cluster config unset {}`",
      Message(result.status()), kArchiveIdProperty);
}

env::Task<void> Refiller::Stop() {
  driver_->stop.Stop();
  driver_->wake.Notify();
  driver_->single_leaders_changed.Notify();
  co_await driver_->running.WaitUntilIdle();
}

env::Task<void> Refiller::Join() { co_await driver_->reporting.WaitUntilIdle(); }

env::Task<void> Refiller::Publish(const metadata::MetadataUpdate& update) {
  driver_->latest_metadata.Set(update.after);
  for (const replica::AssignedPartition& changed :
       replica::ChangedPartitions(update, driver_->options.node_id, update.changes.everything)) {
    if (driver_->IsDue(*update.after, *changed.registration)) driver_->has_new_leaders = true;
    if (changed.registration->replicas.size() == 1 || !changed.registration->adding_replicas.empty())
      driver_->single_leaders_changed.Notify();
  }
  if (update.changes.everything || !update.changes.partitions.empty()) driver_->wake.Notify();
  co_return;
}

}  // namespace dohle::archive
