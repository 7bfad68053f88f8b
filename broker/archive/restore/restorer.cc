#include "broker/archive/restore/restorer.h"

#include <tuple>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/history/history.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/restore/offset_import.h"
#include "broker/archive/restore/partition_fill.h"
#include "broker/archive/tiering/transfer_slots.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

// The broker restores at most this many partitions at a time, and separately imports offsets in at most this
// many jobs.
constexpr int kMaxConcurrentJobs = 32;
constexpr Backoff kRestoreBackoff{absl::Milliseconds(100), absl::Seconds(5)};
// A job's failures are reported only when they have lasted this long. Leader elections and coordinators that
// are still loading cause shorter failures.
constexpr absl::Duration kFailureTolerance = absl::Seconds(5);
constexpr absl::Duration kMinReportInterval = absl::Milliseconds(50);
constexpr absl::Duration kReportPausePerJob = absl::Microseconds(100);
constexpr absl::Duration kReportInterval = absl::Seconds(1);

// A step whose result many jobs need.
class SharedStep {
 public:
  // Runs `step`, unless it has succeeded, is in progress, or has just failed. Returns its latest result.
  env::Task<Status> Run(env::Task<Status> step, const env::Clock& clock) {
    if (const std::shared_ptr<env::StopSignal> ended = ended_) {
      co_await ended->SleepFor(absl::InfiniteDuration());
    } else if (!result_ || (!result_->ok() && clock.Now() >= retry_at_)) {
      ended_ = std::make_shared<env::StopSignal>();
      result_ = co_await std::move(step);
      retry_at_ = clock.Now() + kRestoreBackoff.Delay(attempts_++);
      std::exchange(ended_, nullptr)->Stop();
    }
    DOHLE_CHECK(result_.has_value());
    co_return *result_;
  }

 private:
  std::shared_ptr<env::StopSignal> ended_;
  std::optional<Status> result_;
  env::MonotonicTime retry_at_;
  int64_t attempts_ = 0;
};

// The restore point of one topic restore, or of all topics of a cluster restore.
struct RestoreSource {
  env::Task<Status> Load(int64_t point, Uuid archive_id) {
    DOHLE_CO_RETURN_IF_ERROR(opening);
    if (!downloads)
      co_return FailedPreconditionError(
          "The broker has no access to the backup. Give it the same dohle.object.storage.url and "
          "dohle.restore.url as the controllers.");
    StatusOr<History> opened = co_await History::Open(downloads->store, &downloads->pool);
    if (!opened.ok()) co_return opened.status();
    // Make sure that this broker reads the same archive as the controller. A restore point of another archive
    // would lack the topic, whose partitions would then be restored as empty.
    if (!archive_id.is_zero() && opened->state().last.archive_id != archive_id)
      co_return FailedPreconditionError(
          "The broker finds another backup at the URL than the controller. Give all nodes the same endpoint, "
          "or mount the same directory on them.");
    history = *std::move(opened);
    StatusOr<Catalog> loaded = co_await history->Load(point);
    if (loaded.ok()) catalog = *loaded;
    downloads->check_access = [store = &downloads->store, point] { return ReadPoint(*store, point); };
    co_return loaded.status();
  }

  static env::Task<Status> ReadPoint(object_store::ObjectStore& store, int64_t point) {
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store, kCommitPrefix, point);
    co_return commit.status();
  }

  // If `error` is about an unusable object, this adds the nearest usable restore point to its message.
  // Searching for that restore point can download gigabytes, so it is done only once for each object, and
  // only for the first few objects.
  env::Task<Status> Explain(Status error) {
    const std::optional<std::string> key = UnusableObjectOf(error);
    if (!key) co_return error;
    constexpr size_t kMaxSearches = 4;
    if (explained.size() >= kMaxSearches && !explained.contains(*key))
      co_return MakeStatus(error.code(), "{} Find a usable point with `dohle backup verify`.",
                           Message(error));
    if (explained.emplace(*key, error).second) {
      DOHLE_CHECK(history.has_value() && catalog.point != nullptr);
      const std::set<std::string> keys{*key};
      error = co_await history->ExplainDamage(error, catalog.point->sequence, keys);
      explained[*key] = error;
    }
    co_return explained[*key];
  }

  std::optional<DownloadContext> downloads;  // It is absent if the store is not configured.
  Status opening;  // The error with which the store of another cluster has failed to open.
  SharedStep loading;
  std::optional<History> history;
  Catalog catalog;
  SharedStep folding;
  ArchivedOffsets offsets;
  std::map<std::string, Status> explained;
};

// The work of one partition leader in one leader epoch. A job either copies the backed-up records into a
// partition of the restored topic (a fill), or imports the groups' offsets for that topic into a partition of
// __consumer_offsets (an import).
struct RestoreJob {
  std::shared_ptr<const RestoredTopic> topic;  // It is replaced whenever the metadata changes.
  std::shared_ptr<RestoreSource> source;
  int32_t shards = 0;  // For an import, the number of partitions of __consumer_offsets.
  backup::PartitionReport report;
  env::StopSignal stop;
  // Only a fill uses the remaining members.
  std::optional<PartitionBackup> backup;
  bool adopts_chunks = false;
  Offset log_end{0};
  // The log end offset at the last failure. Once the log has grown beyond it, the error in `report` is out of
  // date.
  Offset failed_at = kNoOffset;
};

}  // namespace

struct Restorer::Driver {
  using JobKey = std::tuple<TopicId, bool, PartitionIndex, LeaderEpoch>;

  env::Task<void> Run(env::RunningTasks::Hold) {
    while (!stop.stopped()) {
      const bool reconfigured = settings_changed.exchange(false);
      if ((metadata_changed.exchange(false) && !sources.empty()) || reconfigured)
        Reconcile(*latest_metadata.Current());
      if (!sources.empty()) {
        backup::BrokerReport report = MakeReport();
        if (std::exchange(checkpoints_due, false) && options.write_checkpoints)
          co_await options.write_checkpoints();
        co_await options.report(std::move(report));
        co_await end_of_pause.WaitFor(kMinReportInterval + kReportPausePerJob * std::ssize(jobs));
      }
      const absl::Duration timeout = sources.empty() ? absl::InfiniteDuration() : kReportInterval;
      co_await wake.WaitFor(timeout);
    }
    for (const auto& entry : jobs) entry.second->stop.Stop();
  }

  // Starts the jobs that `image` calls for, and stops all others.
  void Reconcile(const metadata::MetadataImage& image) {
    if (IsRestoreBefore(image, RestorePhase::kFilling)) return;
    auto old_jobs = std::exchange(jobs, {});
    auto old_sources = std::exchange(sources, {});
    const metadata::TopicImage* offsets_topic = image.topics.Find(kafka::kConsumerOffsetsTopic);
    for (const auto& [name, id] : image.topics.ids) {
      std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, name);
      if (!origin) continue;
      origin->allow_partial |= origin->with_cluster && options.cluster_allows_partial;
      const metadata::TopicImage* target = image.topics.Find(id);
      DOHLE_CHECK(target != nullptr);
      const auto topic =
          std::make_shared<const RestoredTopic>(RestoredTopic{name, id, target->partition_count(), *origin});
      const TopicId source_key = origin->with_cluster ? TopicId() : id;
      sources.insert(old_sources.extract(source_key));
      std::shared_ptr<RestoreSource>& source = sources[source_key];
      if (source == nullptr) source = NewSource(*origin);
      for (const metadata::TopicImage* led : {target, origin->imports_offsets() ? offsets_topic : nullptr}) {
        for (PartitionIndex index(0); led != nullptr && index.value() < led->partition_count(); ++index) {
          const metadata::PartitionRegistration* partition = led->Partition(index);
          if (partition == nullptr || partition->leader != options.node_id) continue;
          const JobKey key{id, led != target, index, partition->leader_epoch};
          if (jobs.insert(old_jobs.extract(key)).inserted) {
            jobs[key]->topic = topic;
            continue;
          }
          jobs[key].reset(
              new RestoreJob{topic,
                             source,
                             led->partition_count(),
                             {id, led != target, index.value(), partition->leader_epoch.value()}});
          env::Spawn(*env.executors.front(), RunJob(jobs[key], running.Take()));
        }
      }
    }
    for (const auto& entry : old_jobs) entry.second->stop.Stop();
  }

  std::shared_ptr<RestoreSource> NewSource(const backup::TopicRestore& origin) {
    auto source = std::make_shared<RestoreSource>();
    object_store::ObjectStore* store = origin.with_cluster ? options.restore_store : options.own_store;
    std::shared_ptr<object_store::ObjectStore> foreign;
    if (origin.bucket) {
      const auto opened = options.open_bucket(*origin.bucket);
      source->opening = opened.status();
      foreign = opened.value_or(nullptr);
      store = foreign.get();
    }
    if (store != nullptr)
      source->downloads.emplace(DownloadContext{*store, *env.executors.front(), env.blocking_pool, running,
                                                budget, nullptr, foreign});
    return source;
  }

  backup::BrokerReport MakeReport() const {
    backup::BrokerReport all;
    all.broker = options.node_id.value();
    for (const auto& [name, value] : options.retention().ToSettings()) all.retention[name] = value;
    for (const auto& [key, job] : jobs) {
      backup::PartitionReport& report = all.partitions.emplace_back(job->report);
      if (report.done || job->log_end != job->failed_at) report.error.clear();
      if (!job->backup) continue;
      const FillProgress progress = MeasureFill(*job->backup, job->adopts_chunks, job->log_end);
      report.bytes = progress.done_bytes;
      report.total_bytes = progress.total_bytes;
    }
    return all;
  }

  env::Task<void> RunJob(std::shared_ptr<RestoreJob> job, env::RunningTasks::Hold) {
    ++active_jobs;
    env::MonotonicTime failing_since;
    for (int64_t failures = 0; !job->stop.stopped(); ++failures) {
      Status status = co_await Attempt(*job);
      job->report.done = status.ok();
      if (status.ok() || job->stop.stopped() || stop.stopped()) break;
      if (std::exchange(job->failed_at, job->log_end) != job->log_end) {
        failures = 0;
        failing_since = env.clock.Now();
        job->report.error.clear();
      }
      // Report the error once the failures have persisted. Report damage sooner, but only after a second
      // attempt has shown that the object itself is damaged, and not just one transfer.
      if (env.clock.Now() - failing_since >= kFailureTolerance ||
          (absl::IsDataLoss(status) && failures > 0)) {
        status = co_await job->source->Explain(status);
        job->report.error = Message(status);
        log::LimitedWarning("restore", "The restore of {} has failed, and will be retried: {}",
                            job->topic->name, job->report.error);
      }
      co_await job->stop.SleepFor(kRestoreBackoff.JitteredDelay(failures, env.random.Next()));
    }
    if (job->backup && job->backup->log->start_offset > Offset(0)) checkpoints_due = true;
    // When the last job has finished, send the report at once, because clients are waiting for the topic. The
    // pause between reports only serves to collect the results of further jobs.
    if (--active_jobs == 0 && job->report.done) end_of_pause.Notify();
    wake.Notify();
  }

  env::Task<Status> Attempt(RestoreJob& job) {
    RestoreSource& source = *job.source;
    const std::shared_ptr<const RestoredTopic> topic = job.topic;
    const backup::TopicRestore& origin = topic->origin;
    DOHLE_CO_RETURN_IF_ERROR(
        co_await source.loading.Run(source.Load(origin.point, origin.archive_id), env.clock));
    DOHLE_CHECK(source.downloads.has_value() && source.catalog.point != nullptr);
    if (job.report.offsets) {
      DOHLE_CO_RETURN_IF_ERROR(co_await source.folding.Run(
          ReadArchivedOffsets(*source.downloads, source.catalog, origin, source.offsets), env.clock));
      job.report.offsets_damaged = source.offsets.damaged;
      co_return co_await import_slots.Run(Import(job));
    }
    const PartitionIndex index(job.report.partition);
    const std::shared_ptr<replica::Partition> partition = partitions.Find(job.topic->id, index);
    if (partition == nullptr)
      co_return UnavailableError("The leader has no usable log. Check the log directories of broker {}.",
                                 options.node_id.value());
    job.backup.emplace(source.catalog, PartitionId{origin.source_topic_id, index});
    job.adopts_chunks = origin.adopts_chunks && partition->config()->remote_storage_enable;
    FillOptions fill{LeaderEpoch(job.report.leader_epoch), job.adopts_chunks};
    for (const backup::Omission& omission : origin.omissions) {
      if (omission.partition == index.value()) fill.omissions.push_back(omission);
    }
    // In a mirror topic, the producer ids come from the source cluster. One of them can equal the id of a
    // committing producer of the backed-up cluster, so the restore point's list of committing producers must
    // not be applied.
    fill.commits_decided = !origin.from_mirror;
    fill.has_unlisted_omissions = origin.omissions_overflow;
    if (!job.report.error.empty()) fill.stalled_at = job.failed_at;
    if (origin.allow_partial)
      fill.omit = [this, &job](backup::Omission omission) { return Omit(job, omission); };
    co_return co_await fill_slots.Run(
        FillPartition(*partition, *job.backup, *source.downloads, fill, job.stop, job.log_end));
  }

  // Reports a range of unreadable offsets to the controller, and waits until the metadata has it. Later
  // leaders then leave out the same range, and the result of the restore names it. The wait has no time
  // limit, because the controller may record the range at any time once it has been reported.
  env::Task<Status> Omit(RestoreJob& job, backup::Omission omission) {
    job.report.omission = omission;
    wake.Notify();
    const env::MonotonicTime began = env.clock.Now();
    while (!job.topic->origin.omissions_overflow &&
           std::ranges::count(job.topic->origin.omissions, omission) == 0) {
      if (env.clock.Now() - began >= kFailureTolerance) {
        job.failed_at = job.log_end;
        job.report.error = fmt::format(
            "Partition {} can leave out its unreadable offsets only while all its replicas are in sync. "
            "Start their brokers, or reassign the partition.",
            omission.partition);
      }
      const bool stopped = co_await job.stop.SleepFor(kMinReportInterval);
      if (stopped) co_return absl::CancelledError("The restore was stopped.");
    }
    job.report.omission.reset();
    log::Warning("restore", "{}", backup::DescribeOmission(job.topic->name, omission));
    co_return OkStatus();
  }

  env::Task<Status> Import(const RestoreJob& job) {
    DOHLE_CHECK(job.report.offsets);
    const std::shared_ptr<const RestoredTopic> topic = job.topic;  // The requests borrow from it.
    const std::vector<kafka::OffsetCommitRequest> commits = PlanImport(
        job.source->offsets, job.source->catalog, *topic, PartitionIndex(job.report.partition), job.shards);
    for (const kafka::OffsetCommitRequest& commit : commits) {
      if (job.stop.stopped()) co_return absl::CancelledError("The restore was stopped.");
      const kafka::ErrorCode error = co_await groups.offsets().Import(commit);
      if (error != kafka::ErrorCode::kNone)
        co_return UnavailableError(
            "The offsets of the group {:.256} were refused with {}. Check the replicas of "
            "__consumer_offsets and the log of broker {}.",
            commit.group_id.view(), kafka::Name(error), options.node_id.value());
    }
    const std::vector<kafka::AlterShareGroupOffsetsRequest> share_imports = PlanShareImport(
        job.source->offsets, job.source->catalog, *topic, PartitionIndex(job.report.partition), job.shards);
    for (const kafka::AlterShareGroupOffsetsRequest& request : share_imports) {
      if (job.stop.stopped()) co_return absl::CancelledError("The restore was stopped.");
      const kafka::ErrorCode error = co_await groups.share_requests().Import(request);
      if (error == kafka::ErrorCode::kGroupIdNotFound) {
        log::Warning("restore",
                     "The share group {:.256} is not restored, because a group of another kind has its id.",
                     request.group_id.view());
      } else if (error != kafka::ErrorCode::kNone) {
        co_return UnavailableError(
            "The offsets of the share group {:.256} were refused with {}. Check the replicas of "
            "__share_group_state and the log of broker {}.",
            request.group_id.view(), kafka::Name(error), options.node_id.value());
      }
    }
    co_return OkStatus();
  }

  const RestorerOptions options;
  env::Env& env;
  const replica::PartitionRegistry& partitions;
  const coordinator::GroupCoordinator& groups;

  metadata::MetadataCache latest_metadata;
  std::atomic<bool> metadata_changed{false};
  std::atomic<bool> settings_changed{false};  // Only a change of the settings can begin a restore.
  env::AutoResetEvent wake;
  env::AutoResetEvent end_of_pause;
  env::StopSignal stop;
  env::RunningTasks running;
  const std::shared_ptr<DownloadBudget> budget =
      std::make_shared<DownloadBudget>(DownloadBudget{options.memory_bytes});
  TransferSlots fill_slots{kMaxConcurrentJobs};
  TransferSlots import_slots{kMaxConcurrentJobs};
  std::map<TopicId, std::shared_ptr<RestoreSource>> sources;  // The key of a cluster restore is zero.
  std::map<JobKey, std::shared_ptr<RestoreJob>> jobs;
  int active_jobs = 0;  // The number of calls of RunJob() that are in progress.
  bool checkpoints_due = false;
};

Restorer::Restorer(RestorerOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
                   const coordinator::GroupCoordinator& groups)
    : driver_(new Driver{std::move(options), env, partitions, groups}) {}

Restorer::~Restorer() = default;

void Restorer::Start() { env::Spawn(*driver_->env.executors.front(), driver_->Run(driver_->running.Take())); }

env::Task<void> Restorer::Stop() {
  driver_->stop.Stop();
  driver_->end_of_pause.Notify();
  driver_->wake.Notify();
  co_await driver_->running.WaitUntilIdle();
}

env::Task<void> Restorer::Publish(const metadata::MetadataUpdate& update) {
  driver_->latest_metadata.Set(update.after);
  driver_->metadata_changed = true;
  if (update.changes.everything || !update.changes.configs.empty()) driver_->settings_changed = true;
  driver_->wake.Notify();
  co_return;
}

}  // namespace dohle::archive
