#include "broker/archive/restore_control/backup_service.h"

#include <algorithm>
#include <set>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/history/verify.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/controller/losses.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

using backup::Operation;

constexpr size_t kMaxBackupRequestBytes = 16 << 10;
// A request that names another cluster's bucket has a lower limit, because that description is stored in a
// topic setting.
constexpr size_t kMaxBucketRequestBytes = 4 << 10;
constexpr absl::Duration kJobWait = absl::Milliseconds(50);
constexpr absl::Duration kJobResultLifetime = absl::Minutes(2);
// These limits on running and finished jobs apply to each kind of operation separately, so that many list
// requests cannot block a restore. They are low because a running job holds a whole catalog in memory.
constexpr int kMaxRunningJobs = 2;
constexpr int kMaxKeptJobs = 64;
constexpr absl::Duration kRetentionReportLifetime = absl::Seconds(5);
// A restore waits this long until all brokers have seen the deletion of the earlier topic, or the
// announcement of its replacement. They normally confirm that with their next heartbeat.
constexpr absl::Duration kAnnouncementTimeout = absl::Seconds(10);
constexpr absl::Duration kAnnouncementPollInterval = absl::Milliseconds(100);
constexpr size_t kCompletionBatchRecords = 200;

// Runs VerifyPoint(), and reports the unusable objects to `journal`, which is null for another cluster's backup.
env::Task<StatusOr<VerifyProgress>> VerifyAndReportObjects(const History& history, const Catalog& catalog,
                                                           VerifyOptions options, BackupJournal* journal) {
  std::vector<StoredObject> suspects;
  options.suspects = &suspects;
  const StatusOr<VerifyProgress> verified = co_await VerifyPoint(history, catalog, options);
  if (journal != nullptr && !suspects.empty()) {
    std::set<std::string> keys;
    for (const StoredObject& object : suspects) keys.insert(object.key());
    const int64_t end = co_await history.EndOfNeed(catalog.point->sequence, std::move(keys));
    for (StoredObject& object : suspects) journal->Suspect({std::move(object), end});
  }
  co_return verified;
}

// Checks the objects that the restore of a topic needs, before the restore begins. If the restore replaces an
// existing topic, and thus deletes it, all objects are downloaded and verified first. Otherwise it is only
// checked that they exist.
env::Task<Status> CheckTopicObjects(const History& history, const LoadedPoint& loaded,
                                    const backup::Request& request, BackupJournal* journal) {
  const bool replaces = request.replacement_id != 0;
  for (const auto& [name, topic] : loaded.metadata.topics) {
    const bool has_offsets = name == kafka::kConsumerOffsetsTopic || name == kafka::kShareGroupStateTopic;
    if (name != request.topic && !(request.group_offsets && has_offsets)) continue;
    if (request.allow_partial && (!replaces || has_offsets)) continue;
    std::set<std::string> unusable;
    VerifyOptions options;
    options.full = replaces;
    options.topic = topic.id;
    if (request.allow_partial) options.unusable = &unusable;
    DOHLE_CO_ASSIGN_OR_RETURN(const VerifyProgress verified,
                              co_await VerifyAndReportObjects(history, loaded.catalog, options, journal));
    unusable.erase(PackKey(loaded.point().metadata.pack));
    if (!unusable.empty() && std::ssize(unusable) >= verified.total_objects - 1) {
      co_return DataLossError(
          "No object of the topic {} is intact at point {}, so nothing has been replaced. Check the "
          "encryption keys, or choose another point.",
          name, loaded.point().sequence);
    }
  }
  co_return OkStatus();
}

}  // namespace

env::Task<std::string> BackupService::Serve(std::string text, bool may_alter) {
  const env::RunningTasks::Hold hold = running_.Take();
  std::optional<backup::Request> request;
  if (text.size() <= kMaxBackupRequestBytes) request = backup::Parse<backup::Request>(text);
  StatusOr<backup::Response> response;
  if (!request) {
    response = InvalidArgumentError("The request about the backup is malformed or too large.");
  } else if (request->operation < Operation::kStatus || request->operation > Operation::kRestoreTopic) {
    response = MakeStatus(StatusCode::kUnimplemented,
                          "The active controller does not know this operation. Upgrade it.");
  } else if (request->operation > Operation::kList && !may_alter) {
    response = MakeStatus(StatusCode::kPermissionDenied,
                          "Verifying and restoring need the permission ALTER on the cluster.");
  } else {
    response = co_await Answer(*std::move(request));
  }
  co_return backup::Encode(response.ok() ? *response : backup::ErrorResponse(response.status()));
}

env::Task<StatusOr<backup::Response>> BackupService::Answer(backup::Request request) {
  backup::Response response;
  if (request.operation == Operation::kStatus) {
    response.status = CurrentStatus();
    co_return response;
  }
  if (request.operation >= Operation::kPlanTopic && request.topic.empty())
    co_return InvalidArgumentError("The request names no topic.");
  if (request.bucket && request.operation < Operation::kPlanTopic)
    co_return InvalidArgumentError("Only the restore of a topic can read the backup of another cluster.");
  if (request.bucket && backup::Encode(request).size() > kMaxBucketRequestBytes)
    co_return InvalidArgumentError("The URL, the region or the directory of the keys is too long.");
  const metadata::ImagePtr image = context_.metadata.Current();
  if (request.operation == Operation::kRestoreTopic) {
    if (request.target_topic.empty()) request.target_topic = request.topic;
    response.restore = Progress(*image, request.target_topic);
    if (response.restore && StemsFrom(response.restore->origin, request)) {
      if (!request.allow_partial || response.restore->complete || response.restore->origin.allow_partial)
        co_return response;
      controller::DecisionRunner::Decide allow = [&request](const controller::DecisionContext& context) {
        return controller::Changes{AllowPartialResult(context.image, request.target_topic)};
      };
      DOHLE_CO_RETURN_IF_ERROR(co_await context_.runner.Write(std::move(allow)));
      co_return response;
    }
  }
  if (context_.stores.own == nullptr && !request.bucket)
    co_return FailedPreconditionError(
        "This cluster has no backup. Set dohle.object.storage.url and dohle.backup.enable on all nodes.");
  if (request.operation == Operation::kRestoreTopic)
    DOHLE_CO_RETURN_IF_ERROR(CheckTopicRestore(*image, request));
  co_return co_await Poll(std::move(request));
}

std::optional<backup::RestoreProgress> BackupService::Progress(const metadata::MetadataImage& image,
                                                               std::string_view topic) const {
  const metadata::TopicImage* found = image.topics.Find(topic);
  if (found == nullptr) return std::nullopt;
  const TopicReports none;
  const auto reports = reports_.find(found->id);
  return ProgressOf(image, *found, reports == reports_.end() ? none : reports->second);
}

backup::BackupStatus BackupService::CurrentStatus() const {
  const metadata::ImagePtr image = context_.metadata.Current();
  backup::BackupStatus status;
  status.cluster_restore = ClusterRestoreOf(*image);
  std::map<TopicId, std::string> names;
  for (const auto& [name, id] : image->topics.ids) {
    names[id] = name;
    if (auto progress = Progress(*image, name)) status.restores.push_back(*std::move(progress));
  }
  std::ranges::sort(status.restores, {}, &backup::RestoreProgress::topic);
  if (context_.journal == nullptr) return status;
  status.enabled = context_.settings.dohle_backup_enable;
  status.url = context_.settings.dohle_object_storage_url;
  status.owner = context_.settings.dohle_object_storage_owner;
  if (status.owner.empty()) status.owner = context_.cluster_id;
  status.secrets_omitted = context_.settings.dohle_object_storage_encryption_keys_dir.empty();
  const StatusOr<RestorablePeriod> period = context_.journal->Restorable();
  status.error = Message(period.status());
  status.problem = context_.journal->BackupProblem();
  if (!period.ok()) return status;
  const auto time_of = [](const PointSummary& point) { return point.sequence < 0 ? -1 : point.time_ms; };
  status.first_time_ms = time_of(period->first_complete);
  status.last_time_ms = time_of(period->last_complete);
  status.last_point_time_ms = time_of(period->last);
  if (const auto point = context_.journal->LastPoint()) status.stale = DescribeStale(point->stale, names);
  return status;
}

env::Task<backup::Response> BackupService::Poll(backup::Request request) {
  // The result of a restore request is not cached, because the topic can be deleted afterwards. Answer() reads
  // the current state from the metadata instead.
  std::erase_if(jobs_, [now = context_.env.clock.Now()](const auto& entry) {
    return entry.second->done.stopped() && (now >= entry.second->expiry || entry.second->response.restore);
  });
  backup::Response pending;
  pending.pending = true;
  const std::string key = backup::Encode(request);
  if (!jobs_.contains(key)) {
    int kept = 0;
    int running = 0;
    for (const auto& [other_key, other] : jobs_) {
      if (other->request.operation == request.operation) ++(other->done.stopped() ? kept : running);
    }
    if (running >= kMaxRunningJobs || kept >= kMaxKeptJobs) co_return pending;
    const auto started = jobs_[key] = std::make_shared<Job>();
    started->request = request;
    env::Spawn(*context_.env.executors.front(), RunJob(running_.Take(), started));
  }
  const std::shared_ptr<Job> job = jobs_.at(key);
  const bool done = co_await job->done.SleepFor(kJobWait);
  // A verification can take hours, so its result must survive a lost response.
  if (job->response.verification) co_return job->response;
  if (!done) co_return pending;
  std::erase_if(jobs_, [&job](const auto& entry) { return entry.second == job; });
  co_return job->response;
}

env::Task<void> BackupService::RunJob(env::RunningTasks::Hold, std::shared_ptr<Job> job) {
  DOHLE_CHECK(!job->done.stopped());
  const Status status = co_await Perform(*job);
  if (!status.ok()) job->response = backup::ErrorResponse(status);
  job->expiry = context_.env.clock.Now() + kJobResultLifetime;
  job->done.Stop();
}

env::Task<Status> BackupService::Perform(Job& job) {
  const backup::Request& request = job.request;
  std::shared_ptr<object_store::ObjectStore> foreign;
  if (request.bucket) {
    DOHLE_CO_ASSIGN_OR_RETURN(foreign, context_.open_bucket(*request.bucket));
  }
  object_store::ObjectStore* const store = request.bucket ? foreign.get() : context_.stores.own;
  DOHLE_CHECK(store != nullptr);
  StatusOr<History> opened = co_await History::Open(*store, &context_.env.blocking_pool);
  // History::Open() returns kNotFound if there is no archive. Change that code, because clients take it to
  // mean that the topic is unknown.
  if (absl::IsNotFound(opened.status())) co_return FailedPreconditionError("{}", Message(opened.status()));
  if (!opened.ok()) co_return opened.status();
  const History& history = *opened;
  if (!request.bucket) {
    if (!history.damage().ok()) context_.journal->OnDamage(history.damage());
    opened->ReportDamageTo([this](int64_t point) { context_.journal->SuspectPoint(point); });
    if (request.operation == Operation::kVerify) context_.journal->CheckWindow(request.read_data);
  }
  if (request.operation == Operation::kList) {
    DOHLE_CO_ASSIGN_OR_RETURN(job.response, co_await ListPoints(context_.env, history, request));
    co_return OkStatus();
  }
  Catalog catalog;
  const StatusOr<LoadedPoint> loaded = co_await LoadPoint(context_.env, history, request, &catalog);
  // If the restore point cannot be loaded, the object with its metadata may be damaged. Ask the journal to
  // check the metadata object of the latest restore point.
  if (!request.bucket && IsUnreadable(loaded.status())) {
    if (const auto last = context_.journal->LastPoint())
      context_.journal->Suspect({{.ranges = {last->metadata}}});
  }
  // A verification continues even if the metadata is unreadable. Otherwise only that one object would be
  // reported. Once it was repaired, the backup would count as complete again, although no other object had
  // been checked.
  if (!loaded.ok() && !ContinuesWithoutMetadata(request, loaded.status(), catalog)) co_return loaded.status();
  // Keep the restore point from expiring during this job. Hold() only succeeds while this controller writes
  // the journal, which also proves that the archive belongs to this cluster.
  PointHold hold;
  if (!request.bucket) {
    DOHLE_CHECK(context_.journal != nullptr);
    DOHLE_CO_ASSIGN_OR_RETURN(hold, context_.journal->Hold(catalog.point->sequence));
  }
  if (request.operation == Operation::kVerify) co_return co_await Verify(history, catalog, loaded, job);
  if (request.operation == Operation::kRestoreTopic) co_return co_await RestoreTopic(history, *loaded, job);
  job.response.plan = DescribePoint(*loaded, request.topic);
  backup::TextMap attachments = AttachmentsOf(*loaded);
  for (const std::string& key : request.attachment_keys)
    job.response.plan->attachments.insert(attachments.extract(key));
  co_return OkStatus();
}

env::Task<Status> BackupService::Verify(const History& history, const Catalog& catalog,
                                        const StatusOr<LoadedPoint>& loaded, Job& job) {
  backup::Verification& result = job.response.verification.emplace();
  result.point = catalog.point->sequence;
  result.time_ms = catalog.point->time_ms;
  VerifyOptions options;
  options.full = job.request.read_data;
  options.read_known_damage = true;
  if (loaded.ok() && !job.request.topic.empty())
    options.topic = loaded->metadata.topics.at(job.request.topic).id;
  options.progress = [&result](const VerifyProgress& progress) {
    result.objects = progress.objects;
    result.total_objects = progress.total_objects;
    result.bytes = static_cast<int64_t>(progress.bytes);
    result.total_bytes = static_cast<int64_t>(progress.total_bytes);
  };
  const StatusOr<VerifyProgress> verified =
      co_await VerifyAndReportObjects(history, catalog, options, context_.journal);
  if (!verified.ok() && !absl::IsDataLoss(verified.status())) co_return verified.status();
  result.error = Message(verified.ok() ? loaded.status() : verified.status());
  result.done = true;
  co_return OkStatus();
}

env::Task<Status> BackupService::RestoreTopic(const History& history, const LoadedPoint& loaded, Job& job) {
  const backup::Request& request = job.request;
  DOHLE_CO_RETURN_IF_ERROR(
      CheckReplacement(*context_.metadata.Current(), context_.settings, loaded, request));
  DOHLE_CHECK(!request.target_topic.empty() && loaded.metadata.topics.contains(request.topic));
  BackupJournal* const journal = request.bucket ? nullptr : context_.journal;
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckTopicObjects(history, loaded, request, journal));
  Status refusal;
  // The decision yields false while the restore must still wait for brokers, and the loop below then repeats
  // it.
  const auto decide = [&](const controller::DecisionContext& context) {
    refusal = OkStatus();
    // An earlier attempt, for example on another controller, may have succeeded since this job began.
    for (const std::string_view property : {kafka::kRestoreSourceProperty, kafka::kRestoreResultProperty}) {
      const auto origin = TopicRestoreOf(context.image, request.target_topic, property);
      if (origin && request.replacement_id != 0 && origin->replacement_id == request.replacement_id)
        return controller::Decision<bool>{{}, true};
    }
    StatusOr<metadata::RecordList> records = BeginTopicRestore(context, loaded, request);
    metadata::RecordList announcement;
    refusal = records.ok() ? AwaitCoordinators(context, context_.runner.sessions(), request, &announcement)
                           : records.status();
    const bool waits = records.ok() && absl::IsUnavailable(refusal);
    if (!refusal.ok()) return controller::Decision<bool>{{std::move(announcement)}, !waits};
    return controller::Decision<bool>{{*std::move(records)}, true};
  };
  const env::MonotonicTime deadline = context_.env.clock.Now() + kAnnouncementTimeout;
  StatusOr<bool> written;
  while (true) {
    controller::ResponseDecision<bool> attempt = decide;
    written = co_await context_.runner.Run<bool>(std::move(attempt), /*client_elements=*/1);
    if (written.value_or(true) || context_.env.clock.Now() >= deadline) break;
    co_await env::Sleep(kAnnouncementPollInterval);
  }
  if (!written.ok() || !refusal.ok()) {
    controller::DecisionRunner::Decide withdraw = [&request](const controller::DecisionContext& context) {
      return controller::Changes{WithdrawReplacement(context.image, request.target_topic)};
    };
    (void)co_await context_.runner.Write(std::move(withdraw));
  }
  if (!written.ok()) co_return written.status();
  if (refusal.ok()) {
    log::Info("restore", "Restoring the topic {} as {} from point {} of {}.{}", request.topic,
              request.target_topic, loaded.point().sequence, backup::FormatTime(loaded.point().time_ms),
              request.replacement_id != 0 ? " It replaces any topic of that name." : "");
  }
  job.response.restore = Progress(*context_.metadata.Current(), request.target_topic);
  if (job.response.restore && StemsFrom(job.response.restore->origin, request)) co_return OkStatus();
  refusal.Update(MakeStatus(StatusCode::kAborted, "The topic {} was deleted, which cancels its restore.",
                            request.target_topic));
  co_return refusal;
}

env::Task<StatusOr<std::string>> BackupService::ServeReport(std::string text) {
  const metadata::ImagePtr image = context_.metadata.Current();
  const backup::BrokerReport report =
      backup::Parse<backup::BrokerReport>(text).value_or(backup::BrokerReport());
  StatusOr<std::string> response = std::to_string(image->provenance.last_contained_offset.value());
  if (!context_.runner.is_active()) response = UnavailableError("The node is not the active controller.");
  if (image->cluster.Broker(NodeId(report.broker)) != nullptr)
    retention_[NodeId(report.broker)] = {context_.env.clock.Now(), report.retention};
  if (report.partitions.empty()) co_return response;
  for (const backup::PartitionReport& partition : report.partitions)
    AddReport(*image, partition, &reports_[partition.topic_id]);
  std::erase_if(reports_, [&image](const auto& entry) {
    const metadata::TopicImage* topic = image->topics.Find(entry.first);
    return topic == nullptr || !image->configs.Topic(topic->name).contains(kafka::kRestoreSourceProperty);
  });
  // Complete the restores in a separate task, so that the response does not wait for the quorum. A broker
  // that is shutting down waits for the response to its report.
  if (!std::exchange(completing_, true))
    env::Spawn(*context_.env.executors.front(), CompleteRestores(running_.Take()));
  co_return response;
}

env::Task<void> BackupService::CompleteRestores(env::RunningTasks::Hold) {
  const metadata::ImagePtr image = context_.metadata.Current();
  DOHLE_CHECK(completing_);
  // The decision below gets a copy of the reports, because it runs in the metadata lane and must not access
  // `reports_`.
  std::vector<std::pair<TopicId, TopicReports>> ready;
  for (const auto& [id, reports] : reports_) {
    if (IsReadyToComplete(*image, id, reports) || !RecordOmissions(*image, id, reports).empty())
      ready.emplace_back(id, reports);
  }
  BrokerRetention retention;
  for (const auto& [broker, reported] : retention_) {
    if (context_.env.clock.Now() - reported.first <= kRetentionReportLifetime)
      retention[broker] = reported.second;
  }
  controller::DecisionRunner::Decide decide = [&ready,
                                               &retention](const controller::DecisionContext& context) {
    controller::Changes changes;
    std::vector<kafka::Loss> losses;
    for (; !ready.empty() && changes.records.size() < kCompletionBatchRecords; ready.pop_back()) {
      const auto& [id, reports] = ready.back();
      metadata::RecordList records = CompleteTopicRestore(context, id, reports, retention);
      if (records.empty()) {
        records = RecordOmissions(context.image, id, reports);
      } else {
        const metadata::TopicImage& topic = *context.image.topics.Find(id);
        log::Info("restore", "Completing the restore of the topic {}.", topic.name);
        AppendLossesOfRestore(context.image, topic, &losses);
      }
      controller::AppendAll(std::move(records), &changes.records);
    }
    controller::AppendLosses(context, std::move(losses), &changes.records);
    changes.more = !ready.empty();
    return changes;
  };
  if (!ready.empty())
    (void)co_await context_.runner.Write(std::move(decide));  // The next report retries a failure.
  completing_ = false;
}

}  // namespace dohle::archive
