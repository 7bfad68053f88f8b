#include "broker/archive/journal/active_journal.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/controller/tiered_topics.h"
#include "broker/metadata/record.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::archive {

env::Task<Status> ActiveJournal::ConfirmLeadership(const ArchiveAnchor* anchor) {
  std::vector<metadata::VersionedRecord> changes;
  if (anchor == nullptr) {
    changes.push_back(metadata::VersionedRecord{kafka::NoOpRecord()});
  } else {
    const metadata::ConfigResource cluster{metadata::ConfigResourceType::kBroker, ""};
    changes.push_back(controller::ConfigChange(cluster, kArchiveWriterProperty, EncodeAnchor(*anchor)));
    if (anchor->confirmed)
      changes.push_back(controller::ConfigChange(cluster, kArchiveIdProperty, anchor->id));
  }
  bool in_term = false;
  const auto decide = [&](const metadata::WriteContext& context) {
    // In a new cluster, nothing may be written before the controller's bootstrap records, which set the
    // metadata version.
    in_term = context.epoch == period_.epoch && context.image.features.metadata_version() > 0;
    metadata::EncodedRecords records;
    if (!in_term) return records;
    for (const metadata::VersionedRecord& change : changes)
      records.push_back(kafka::EncodeMetadataRecord(change.record, change.version));
    return records;
  };
  const StatusOr<Offset> written = co_await log_.Write(decide);
  if (written.ok() && in_term && !stop_.stopped()) co_return OkStatus();
  co_return UnavailableError("The active controller is changing.");
}

CommitHeader ActiveJournal::NextHeader() const {
  const CommitHeader& last = writer_.state().last;
  return {.archive_id = last.archive_id,
          .sequence = last.sequence + 1,
          .id = env_.random.Next(),
          .previous_id = last.id,
          .cluster_id = options_.cluster_id,
          .owner = options_.owner,
          .controller_epoch = period_.epoch,
          .metadata_offset = image()->provenance.end_offset(),
          .time_ms = env_.clock.WallTimeMs(),
          .age_ms = last.age_ms,
          .expiry_age_ms = last.expiry_age_ms};
}

env::Task<Status> ActiveJournal::StageTakeover() {
  DOHLE_CHECK(!writer_.has_staged() && !collector_);
  // Record where the previous writer's term has ended, and do so before the store is contacted. If this
  // cluster is a copy of another one and the store is unreachable, its metadata would otherwise keep growing,
  // until the original's commits looked like its own.
  if (const ArchiveAnchor ended = WithEndOfWriter(AnchorOf(*image()), period_); ended != AnchorOf(*image())) {
    const Status recorded = co_await ConfirmLeadership(&ended);
    if (!recorded.ok()) co_return recorded;
  }
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal loaded, co_await takeover_.Load(image()));
  // Confirm the leadership after loading the journal, which proves that no newer controller has written any
  // of the loaded commits. If one writes a commit later, that commit takes the sequence number of this
  // takeover, which then fails. After a successful takeover, the metadata image is therefore never older than
  // the catalog.
  Status status = co_await ConfirmLeadership();
  if (!status.ok()) co_return status;
  DOHLE_CO_ASSIGN_OR_RETURN(JournalCommit takeover, takeover_.Plan(loaded.state, period_, *image()));
  const CommitHeader& last = loaded.state.last;
  // If there is no journal, or no commit follows its last checkpoint, the commits may have been lost. Chunks
  // or packs that are newer than the journal would reveal that.
  if (last.sequence < 0 || (loaded.last_commits.empty() && !AnchoredArchiveId(*image()).empty()))
    status = co_await CheckNoNewerObjects(store_, last.sequence);
  if (status.ok()) status = co_await writer_.CheckStore();
  if (!status.ok()) co_return status;
  DOHLE_CO_RETURN_IF_ERROR(term_.CheckNoLostCommits(last));
  // Record this controller as the archive's writer in the metadata before it writes its first commit. If it
  // crashes in between, the next controller can still continue. If the journal is empty, reuse any archive id
  // that an earlier controller has chosen, because that controller's first commit may still arrive in the
  // bucket.
  const ArchiveAnchor before = AnchorOf(*image());
  Uuid archive_id = last.archive_id;
  if (last.sequence < 0) archive_id = Uuid::Parse(before.id).value_or(env_.random.NextUuid());
  const ArchiveAnchor anchor{.id = ToString(archive_id),
                             .confirmed = before.confirmed,
                             .writer_epoch = period_.epoch,
                             .url = options_.url};
  status = co_await ConfirmLeadership(&anchor);
  if (!status.ok()) co_return status;
  // If the term has ended meanwhile, the metadata image may have advanced beyond the start of the next
  // controller's term. That controller would mistake a commit with such an offset for the commit of a copy of
  // this cluster.
  if (!term_.running()) co_return UnavailableError("The active controller is changing.");
  for (const TopicId& id : takeover.stray_topics) {
    log::Warning("archive",
                 "The metadata lacks the archived topic with the id {0}. Its objects are kept. Delete "
                 "{1}{0}/ from the bucket if you do not need them.",
                 ToString(id), kChunkPrefix);
  }
  feed_ = CatalogFeed();
  for (JournalObject& commit : loaded.last_commits) feed_.Add(std::move(commit));
  writer_.Reset(std::move(loaded.state));
  takeover.header = NextHeader();
  takeover.header.archive_id = archive_id;
  co_return writer_.Stage(takeover);
}

env::Task<Status> ActiveJournal::TakeOver() {
  if (!writer_.has_staged()) {
    const Status staged = co_await StageTakeover();
    if (!staged.ok()) co_return staged;
  }
  StatusOr<JournalObject> commit = co_await writer_.Flush();
  if (ProblemOf(commit.status()) == ArchiveProblem::kForeignOwner) {
    writer_.Reset(JournalState());
    co_return UnavailableError("Another controller is still writing the journal.");
  }
  if (!commit.ok()) co_return commit.status();
  term_.OnTakeover(commit->header, env_.clock.Now());
  feed_.Add(*std::move(commit));
  unusable_objects_ = DescribeUnusableObjects(writer_.state().catalog, *image());
  takeover_.Finish();
  window_.emplace(options_, store_, writer_, env_.clock);
  collector_.emplace(options_, store_, writer_, env_, std::bind_front(&ActiveJournal::MayDelete, this));
  log::Info("archive", "This controller writes the journal at {} from the sequence {} on.", options_.url,
            term_.takeover_sequence());
  co_return OkStatus();
}

env::Task<Status> ActiveJournal::StageProposals() {
  DOHLE_CHECK(!writer_.has_staged() && window_ && collector_);
  const Proposals proposals = term_.BeginCommit();
  const UploadChecks checks = co_await CheckUploads(store_, writer_.state().catalog, proposals);
  if (!checks.store_error.ok()) term_.RequestProbe(env_.clock.Now());
  // A new restore point builds on the earlier commits, so check that the last one is still readable. The
  // periodic check of the store would not notice its loss, because that check reads only the newest commit,
  // which is about to change.
  if (std::ranges::any_of(proposals, [](const auto& proposal) { return proposal->round.has_value(); }))
    co_await writer_.CheckLastCommit();
  if (!term_.running()) co_return OkStatus();
  const metadata::ImagePtr metadata = image();
  const RestoreDemands demands = options_.restore_demands(*metadata);
  JournalCommit commit{.header = NextHeader(),
                       .findings = checker_.TakeFindings(),
                       .span_damage = replay_checker_.TakeFindings()};
  // If the backup is enabled, deleted topics are removed from the catalog only together with a new restore
  // point. A backup round that is in progress may still include such a topic in its restore point.
  if (!options_.backup_retention && !demands.metadata_incomplete)
    commit.removed_topics = DeletedTopics(writer_.state(), *metadata);
  AcceptProposals(proposals, checks, writer_.state(), *metadata, *collector_, commit);
  const bool window_changes = window_->Prepare(demands, commit);
  const bool needed = window_changes || commit.point || !commit.changes.empty() || !commit.findings.empty() ||
                      !commit.span_damage.empty() || !commit.removed_topics.empty() ||
                      writer_.needs_commit() || collector_->needs_commit();
  const Status staged = needed ? writer_.Stage(commit) : OkStatus();
  if (!staged.ok()) term_.EndCommit(/*decided=*/false);
  co_return staged;
}

env::Task<Status> ActiveJournal::CommitOrProbe() {
  // Check the bucket periodically, and before any write that follows a failure. During the failure, the
  // bucket may have been emptied or replaced.
  if (term_.NeedsProbe(env_.clock.Now())) {
    feed_.DropUnusedCheckpoint();
    Status status = co_await writer_.CheckOwnership();
    if (status.ok() && !writer_.has_staged()) status = co_await writer_.CheckStore();
    if (!status.ok()) co_return status;
    term_.OnProbe(env_.clock.Now());
  }
  const ArchiveAnchor anchor{.id = ToString(writer_.state().last.archive_id),
                             .confirmed = true,
                             .writer_epoch = period_.epoch,
                             .url = options_.url};
  if (AnchorOf(*image()) != anchor) {
    // The metadata does not name this archive and its writer as expected. The administrator may have deleted
    // the setting in order to give up an archive that no longer exists, so check the bucket before writing
    // the setting.
    Status status = co_await writer_.CheckOwnership();
    if (status.ok()) status = co_await ConfirmLeadership(&anchor);
    if (!status.ok()) co_return status;
  }
  if (!writer_.has_staged()) {
    const Status staged = co_await StageProposals();
    if (!staged.ok()) co_return staged;
  }
  term_.OnAnchored();
  if (!term_.running()) co_return term_.halt();
  if (writer_.has_staged()) {
    DOHLE_CO_ASSIGN_OR_RETURN(JournalObject commit, co_await writer_.Flush());
    feed_.Add(std::move(commit));
    unusable_objects_ = DescribeUnusableObjects(writer_.state().catalog, *image());
    window_->OnCommit();
    wake_.Notify();  // A topic in the commit may have been deleted during the write.
  }
  term_.EndCommit(/*decided=*/true);
  co_return OkStatus();
}

env::Task<void> ActiveJournal::CommitLoop() {
  while (term_.running() && takeover_.MustWait(*image())) co_await wake_.WaitFor(kProbeInterval);
  while (term_.running()) {
    const env::MonotonicTime began = env_.clock.Now();
    Status status;
    if (term_.state() == JournalTerm::State::kTakingOver) status = co_await TakeOver();
    if (status.ok()) status = co_await CommitOrProbe();
    co_await RecordAttempt(Loop::kCommits, status, began);
    if (status.ok()) co_await wake_.WaitFor(term_.next_probe() - env_.clock.Now());
  }
}

env::Task<void> ActiveJournal::MaintenanceLoop() {
  Status last_pass;
  while (term_.running()) {
    const bool possible = term_.may_maintain();
    const absl::Duration until_pass =
        possible ? collector_->next_pass() - env_.clock.Now() : absl::InfiniteDuration();
    const bool pass_is_due = until_pass <= absl::ZeroDuration();
    if (!possible || !(pass_is_due || writer_.needs_checkpoint() || window_->needs_base())) {
      const auto changed = changed_;
      co_await changed->SleepFor(until_pass);
      continue;
    }
    const env::MonotonicTime began = env_.clock.Now();
    Status status = co_await window_->WriteBase();
    // A checkpoint normally precedes each pass of the garbage collector. It is skipped when a failed pass is
    // retried, because the retries would otherwise fill the bucket with checkpoints.
    const bool retries = !last_pass.ok() || !collector_->deletion_error().ok();
    if (status.ok() && (writer_.needs_checkpoint() || (pass_is_due && !retries)))
      status = co_await writer_.Checkpoint();
    if (status.ok() && pass_is_due) status = last_pass = co_await collector_->RunPass();
    for (const PackId& id : collector_->TakeSuspects()) checker_.Suspect(id);
    wake_checker_.Notify();
    if (status.ok() && pass_is_due)
      status = co_await window_->FindNextStart(options_.restore_demands(*image()));
    if (ProblemOf(status) == ArchiveProblem::kWrongArchive) term_.RequestProbe(env_.clock.Now());
    wake_.Notify();
    co_await RecordAttempt(Loop::kMaintenance, status, began);
  }
}

env::Task<void> ActiveJournal::CheckLoop() {
  while (term_.running()) {
    if (!term_.may_maintain()) {
      const auto changed = changed_;
      co_await changed->SleepFor(absl::InfiniteDuration());
      continue;
    }
    const env::MonotonicTime next_object = co_await checker_.Step();
    if (checker_.has_findings()) wake_.Notify();
    const env::MonotonicTime next_span = co_await replay_checker_.Step(window_->needs_base());
    if (replay_checker_.has_findings()) wake_.Notify();
    const env::MonotonicTime next = std::min(next_object, next_span);
    co_await wake_checker_.WaitFor(std::max(next - env_.clock.Now(), absl::ZeroDuration()));
  }
}

env::Task<void> ActiveJournal::RecordAttempt(Loop loop, Status status, env::MonotonicTime began) {
  const JournalTerm::Attempt attempt{loop, std::move(status), env_.clock.Now() - began};
  bool proven = false;
  if (term_.NeedsProof(attempt)) proven = (co_await ConfirmLeadership()).ok();
  const absl::Duration backoff = term_.OnAttempt(attempt, proven);
  AnnounceChange();
  if (!attempt.status.ok()) co_await stop_.SleepFor(backoff);
}

ArchiveHealth ActiveJournal::Health() const {
  // Brokers without object storage are a problem only once the catalog has a tiered topic. They are expected
  // during the rolling restart that enables object storage, when no topic can be tiered yet.
  const Status readers = writer_.state().catalog.topics.empty() ? OkStatus() : CheckAllBrokersRead(*image());
  Status objects = unusable_objects_;
  if (collector_) objects.Update(collector_->damage());
  if (collector_) objects.Update(collector_->deletion_error());
  return term_.Health(readers, objects);
}

bool ActiveJournal::MayDelete(const PartitionId* partition) const {
  return !writer_.needs_commit() && term_.MayDelete(*image(), partition);
}

Status ActiveJournal::CheckServing() const {
  if (stop_.stopped()) return UnavailableError("The active controller is changing.");
  return term_.Serves() ? OkStatus() : UnavailableError("{}", Health().message);
}

env::Task<CatalogResponse> ActiveJournal::Serve(CatalogRequest request) {
  CatalogResponse response;
  response.status = co_await Answer(std::move(request), &response);
  if (!response.status.ok()) response.results.clear();
  response.health = Health();
  co_return response;
}

env::Task<Status> ActiveJournal::Answer(CatalogRequest request, CatalogResponse* response) {
  const env::MonotonicTime deadline = env_.clock.Now() + kMaxRequestWait;
  if (term_.NeedsProof(request)) DOHLE_CO_RETURN_IF_ERROR(co_await ConfirmLeadership());
  const JournalTerm::State before = term_.state();
  term_.OnRequest(request, *image());
  if (term_.state() != before) AnnounceChange();
  const auto is_ready = [&] { return term_.state() == JournalTerm::State::kServing; };
  co_await WaitUntil(is_ready, deadline);
  DOHLE_CO_RETURN_IF_ERROR(CheckServing());
  for (const PackId& id : request.suspects) checker_.Suspect(id);
  if (!request.suspects.empty()) wake_checker_.Notify();

  if (const size_t results = request.expected_results(); results > 0) {
    const auto proposal = std::make_shared<Proposal>(Proposal{request.broker, std::move(request.changes)});
    proposal->probe = request.probe;
    const Status decided = co_await Propose(proposal, deadline);
    DOHLE_CHECK(!decided.ok() || proposal->results.size() == results);
    response->results = decided.ok() ? proposal->results : std::vector(results, decided);
  }
  if (request.fresh) {
    const auto is_settled = [&] { return term_.IsSettled(*image()); };
    co_await WaitUntil(is_settled, deadline);
    if (!is_settled())
      co_return UnavailableError("A change of the archive at {} is not confirmed yet.", options_.url);
    DOHLE_CO_RETURN_IF_ERROR(CheckServing());
  }
  while (!feed_.Fill(request, response)) {
    const uint64_t id = writer_.state().last.id;
    auto encode = [state = writer_.state()] { return EncodeCheckpoint(state); };
    DOHLE_CO_ASSIGN_OR_RETURN(std::string bytes, co_await env::RunBlocking<StatusOr<std::string>>(
                                                     env_.blocking_pool, std::move(encode)));
    feed_.SetCheckpoint(id, std::move(bytes));
  }
  co_return OkStatus();
}

env::Task<Status> ActiveJournal::Propose(std::shared_ptr<Proposal> proposal, env::MonotonicTime deadline) {
  term_.Enqueue(proposal);
  wake_.Notify();
  const auto is_done = [&] { return proposal->done; };
  co_await WaitUntil(is_done, deadline);
  if (proposal->done) co_return OkStatus();
  co_return UnavailableError("{}", Health().ok() ? "The journal was not written in time." : Health().message);
}

StatusOr<Catalog> ActiveJournal::SettledCatalog() const {
  DOHLE_RETURN_IF_ERROR(CheckServing());
  if (!term_.commits_work()) return UnavailableError("{}", Health().message);
  if (term_.RoundInDoubt() || (options_.backup_retention && !window_->has_base()))
    return UnavailableError("The controller is still writing the journal at {}.", options_.url);
  return writer_.state().catalog;
}

env::Task<StatusOr<RestorePoint>> ActiveJournal::CommitRound(RoundCommit round) {
  Status status = co_await ConfirmLeadership();
  if (!status.ok()) co_return status;
  DOHLE_CO_ASSIGN_OR_RETURN(const Catalog catalog, SettledCatalog());
  if (!options_.backup_retention || options_.restore_demands(*round.image).metadata_incomplete)
    co_return UnavailableError("The backup is disabled, or the cluster's metadata is still being restored.");
  if (round.catalog_sequence < term_.takeover_sequence() ||
      (catalog.point && round.catalog_sequence < catalog.point->sequence))
    co_return MakeStatus(StatusCode::kAborted, "The round is based on an outdated catalog.");
  const auto proposal = std::make_shared<Proposal>(Proposal{.round = std::move(round)});
  status = co_await Propose(proposal, env_.clock.Now() + kMaxRequestWait);
  co_return status.ok() ? proposal->point : status;
}

StatusOr<RestorablePeriod> ActiveJournal::Restorable() const {
  DOHLE_RETURN_IF_ERROR(CheckServing());
  return writer_.state().window.Restorable();
}

std::string ActiveJournal::BackupProblem() const {
  const ArchiveHealth health = Health();
  if (health.problem == ArchiveProblem::kUnknown) return "";
  if (!health.accepts_uploads()) return health.message;
  if (!round_problem_.empty()) return round_problem_;
  const std::shared_ptr<const RestorePoint> point = LastPoint();
  if (point == nullptr) return "";
  if (!unusable_objects_.ok()) return HealthOf(unusable_objects_, options_.url).message;
  const auto failed = std::ranges::count(point->stale, StaleCause::kUploadFailed, &StalePartition::cause);
  if (failed == 0) return "";
  return fmt::format("The uploads of {} partition(s) to {} fail.", failed, options_.url);
}

StatusOr<PointHold> ActiveJournal::Hold(int64_t point) {
  DOHLE_RETURN_IF_ERROR(CheckServing());
  return window_->Hold(point);
}

void ActiveJournal::Suspect(UnusableObject entry) {
  if (term_.state() != JournalTerm::State::kServing) return;
  checker_.Suspect(std::move(entry));
  wake_checker_.Notify();
}

void ActiveJournal::OnDamage(const Status& damage) {
  if (term_.state() != JournalTerm::State::kServing) return;
  writer_.OnDamage(damage);
  wake_.Notify();
}

void ActiveJournal::SuspectPoint(int64_t point) {
  if (term_.state() != JournalTerm::State::kServing) return;
  replay_checker_.Suspect(point);
  wake_checker_.Notify();
}

void ActiveJournal::CheckWindow(bool full) {
  if (term_.state() != JournalTerm::State::kServing) return;
  replay_checker_.SuspectAll(full);
  wake_checker_.Notify();
}

env::Task<void> ActiveJournal::WaitUntil(std::function<bool()> condition, env::MonotonicTime deadline) {
  while (!condition() && term_.running() && term_.commits_work() && env_.clock.Now() < deadline) {
    const auto changed = changed_;
    co_await changed->SleepFor(deadline - env_.clock.Now());
  }
}

void ActiveJournal::AnnounceChange() {
  const ArchiveHealth health = Health();
  if (health.problem != ArchiveProblem::kUnknown &&
      std::exchange(logged_problem_, health.problem) != health.problem) {
    if (health.ok()) {
      log::Info("archive", "The archive at {} is usable again.", options_.url);
    } else {
      log::Warning("archive", "{}", health.message);
    }
  }
  std::exchange(changed_, std::make_shared<env::StopSignal>())->Stop();
}

void ActiveJournal::Stop() {
  term_.End();
  stop_.Stop();
  wake_.Notify();
  wake_checker_.Notify();
  changed_->Stop();
}

}  // namespace dohle::archive
