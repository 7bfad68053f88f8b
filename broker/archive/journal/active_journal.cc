#include "broker/archive/journal/active_journal.h"

#include <algorithm>
#include <utility>

#include "broker/controller/tiered_topics.h"
#include "broker/metadata/record.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"

namespace dohle::archive {
namespace {

constexpr Backoff kStoreBackoff{absl::Milliseconds(100), absl::Seconds(8)};
constexpr int kFailuresBeforeReport = 3;
constexpr absl::Duration kProbeInterval = absl::Seconds(55);
constexpr absl::Duration kMaxRequestWait = absl::Seconds(8);
constexpr size_t kMaxQueuedProposals = 1000;

Status LostCommitsError(int64_t witnessed) {
  return DataLossError(
      "The journal has lost commits, because a broker has seen {}, which the bucket lacks. Restore the "
      "journal, and restart the controllers. To continue without those commits, stop all nodes, and "
      "then start them again.",
      JournalKey(kCommitPrefix, witnessed));
}

}  // namespace

env::Task<Status> ActiveJournal::ConfirmLeadership(const ArchiveAnchor* anchor) {
  metadata::VersionedRecord record{kafka::NoOpRecord()};
  if (anchor != nullptr) {
    record = controller::ConfigChange({metadata::ConfigResourceType::kBroker, ""}, kArchiveIdProperty,
                                      EncodeAnchor(*anchor));
  }
  bool in_term = false;
  const auto decide = [&](const metadata::WriteContext& context) {
    // The first records of a new cluster must be the controller's.
    in_term = context.epoch == term_.epoch && context.image.features.metadata_version() > 0;
    metadata::EncodedRecords records;
    if (in_term) records.push_back(kafka::EncodeMetadataRecord(record.record, record.version));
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
          .controller_epoch = term_.epoch,
          .metadata_offset = image()->provenance.end_offset(),
          .time_ms = env_.clock.WallTimeMs(),
          .age_ms = last.age_ms,
          .expiry_age_ms = last.expiry_age_ms};
}

env::Task<Status> ActiveJournal::StageTakeover() {
  // This needs no store, so that the metadata of a copy cannot grow before the end of the term is recorded.
  if (const ArchiveAnchor ended = WithEndOfWriter(AnchorOf(*image()), term_); ended != AnchorOf(*image())) {
    const Status recorded = co_await ConfirmLeadership(&ended);
    if (!recorded.ok()) co_return recorded;
  }
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal loaded, co_await takeover_.Load(image()));
  // This proves that no successor has written any of the loaded commits. A later commit would occupy the
  // sequence of the takeover. The image is therefore never older than the catalog.
  Status status = co_await ConfirmLeadership();
  if (!status.ok()) co_return status;
  DOHLE_CO_ASSIGN_OR_RETURN(JournalCommit takeover, takeover_.Plan(loaded.state, term_, *image()));
  const CommitHeader& last = loaded.state.last;
  if (last.sequence < 0) status = co_await takeover_.CheckPrefixIsEmpty();
  if (status.ok()) status = co_await writer_.CheckStore();
  if (!status.ok()) co_return status;
  if (last.sequence >= 0 && witnessed_[last.archive_id] > last.sequence)
    co_return LostCommitsError(witnessed_[last.archive_id]);
  // The anchor precedes the commit, so that a successor can continue after a crash between the two. A new journal
  // keeps a tentative id, because the first commit of a predecessor may still arrive.
  const ArchiveAnchor before = AnchorOf(*image());
  Uuid archive_id = last.archive_id;
  if (last.sequence < 0) archive_id = Uuid::Parse(before.id).value_or(env_.random.NextUuid());
  const ArchiveAnchor anchor{ToString(archive_id), before.confirmed, term_.epoch};
  status = co_await ConfirmLeadership(&anchor);
  if (!status.ok()) co_return status;
  // The image may now be ahead of a successor's start, which would take this commit for that of a copy.
  if (!running()) co_return UnavailableError("The active controller is changing.");
  for (const TopicId& id : takeover.stray_topics) {
    log::Warning(
        "archive",
        "The recovered metadata lacks the archived topic with the id {0}. Its objects are kept. Delete "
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
  DOHLE_CHECK(!has_taken_over() && commit->header.controller_epoch == term_.epoch);
  takeover_sequence_ = commit->header.sequence;
  feed_.Add(*std::move(commit));
  unusable_objects_ = DescribeUnusableObjects(writer_.state().catalog, *image());
  takeover_.Finish();
  window_.emplace(options_, store_, writer_, env_.clock);
  collector_.emplace(options_, store_, writer_, env_, std::bind_front(&ActiveJournal::MayDelete, this));
  next_probe_ = env_.clock.Now() + kProbeInterval;
  log::Info("archive", "This controller writes the journal at {} from the sequence {} on.", options_.url,
            takeover_sequence_);
  co_return OkStatus();
}

env::Task<Status> ActiveJournal::StageProposals() {
  staged_ = std::exchange(queued_, {});
  const UploadChecks checks = co_await CheckUploads(store_, writer_.state().catalog, staged_);
  if (!checks.store_error.ok()) next_probe_ = env_.clock.Now();
  if (!running()) co_return OkStatus();
  const metadata::ImagePtr metadata = image();
  const RestoreDemands demands = options_.restore_demands(*metadata);
  JournalCommit commit{.header = NextHeader(), .findings = checker_.TakeFindings()};
  // With a backup, only a round removes topics, because its point may still have them.
  if (!options_.backup_retention && !demands.metadata_incomplete)
    commit.removed_topics = DeletedTopics(writer_.state(), *metadata);
  AcceptProposals(staged_, checks, writer_.state(), *metadata, options_.rules, *collector_, commit);
  const bool window_changes = window_->Prepare(demands, commit);
  const bool needed = window_changes || commit.point || !commit.changes.empty() || !commit.findings.empty() ||
                      !commit.removed_topics.empty() || writer_.needs_commit() || collector_->needs_commit();
  const Status staged = needed ? writer_.Stage(commit) : OkStatus();
  if (!staged.ok()) staged_.clear();
  co_return staged;
}

env::Task<Status> ActiveJournal::CommitOrProbe() {
  // After a failure, the bucket may have been emptied or replaced, so nothing is written before it has been
  // checked.
  if (commit_failures_.count > 0 || env_.clock.Now() >= next_probe_) {
    feed_.DropUnusedCheckpoint();
    Status status = co_await writer_.CheckOwnership();
    if (status.ok() && !writer_.has_staged()) status = co_await writer_.CheckStore();
    if (!status.ok()) co_return status;
    next_probe_ = env_.clock.Now() + kProbeInterval;
  }
  const ArchiveAnchor anchor{ToString(writer_.state().last.archive_id), /*confirmed=*/true, term_.epoch};
  if (AnchorOf(*image()) != anchor) {
    // The administrator may have deleted the setting in order to give up an archive that no longer exists.
    Status status = co_await writer_.CheckOwnership();
    if (status.ok()) status = co_await ConfirmLeadership(&anchor);
    if (!status.ok()) co_return status;
  }
  if (!writer_.has_staged()) {
    const Status staged = co_await StageProposals();
    if (!staged.ok()) co_return staged;
  }
  if (!running()) co_return halted_;
  ready_ = true;
  if (writer_.has_staged()) {
    DOHLE_CO_ASSIGN_OR_RETURN(JournalObject commit, co_await writer_.Flush());
    feed_.Add(std::move(commit));
    unusable_objects_ = DescribeUnusableObjects(writer_.state().catalog, *image());
    window_->OnCommit();
    wake_.Notify();  // A topic in the commit may have been deleted during the write.
  }
  for (const auto& proposal : std::exchange(staged_, {})) proposal->done = true;
  co_return OkStatus();
}

env::Task<void> ActiveJournal::CommitLoop() {
  while (running() && takeover_.MustWait(*image())) co_await wake_.WaitFor(kProbeInterval);
  while (running()) {
    const env::MonotonicTime began = env_.clock.Now();
    Status status;
    if (!has_taken_over()) status = co_await TakeOver();
    if (status.ok()) status = co_await CommitOrProbe();
    co_await RecordAttempt(status, began, commit_failures_);
    if (status.ok()) co_await wake_.WaitFor(next_probe_ - env_.clock.Now());
  }
}

env::Task<void> ActiveJournal::MaintenanceLoop() {
  Status last_pass;
  while (running()) {
    const bool possible = ready_ && commit_failures_.lasting.ok();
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
    // The retries of a pass would otherwise fill the bucket with checkpoints.
    const bool retries = !last_pass.ok() || !collector_->deletion_error().ok();
    if (status.ok() && (writer_.needs_checkpoint() || (pass_is_due && !retries)))
      status = co_await writer_.Checkpoint();
    if (status.ok() && pass_is_due) status = last_pass = co_await collector_->RunPass();
    for (const PackId& id : collector_->TakeSuspects()) checker_.Suspect(id);
    wake_checker_.Notify();
    if (status.ok() && pass_is_due)
      status = co_await window_->FindNextStart(options_.restore_demands(*image()));
    if (ProblemOf(status) == ArchiveProblem::kWrongArchive) next_probe_ = env_.clock.Now();
    wake_.Notify();
    co_await RecordAttempt(status, began, maintenance_failures_);
  }
}

env::Task<void> ActiveJournal::CheckLoop() {
  while (running()) {
    if (!ready_ || !commit_failures_.lasting.ok()) {
      const auto changed = changed_;
      co_await changed->SleepFor(absl::InfiniteDuration());
      continue;
    }
    const env::MonotonicTime next = co_await checker_.Step();
    if (checker_.has_findings()) wake_.Notify();
    co_await wake_checker_.WaitFor(std::max(next - env_.clock.Now(), absl::ZeroDuration()));
  }
}

env::Task<void> ActiveJournal::RecordAttempt(Status status, env::MonotonicTime began, Failures& failures) {
  const bool fenced = has_taken_over() && ProblemOf(status) == ArchiveProblem::kForeignOwner;
  failures.count = status.ok() ? 0 : failures.count + 1;
  Status confirmed;
  const bool timed_out = !status.ok() && env_.clock.Now() - began > kMaxRequestWait;
  const bool lasts = fenced || timed_out || failures.count >= kFailuresBeforeReport;
  // A deposed controller is expected to meet the objects of its successor, which is no reason for an alert.
  if (lasts) confirmed = co_await ConfirmLeadership();
  if (status.ok() || (lasts && confirmed.ok())) failures.lasting = status;
  if (fenced && confirmed.ok()) halted_ = status;
  if (!commit_failures_.lasting.ok()) queued_.clear();
  const ArchiveHealth after = Health();
  if (after.problem != ArchiveProblem::kUnknown &&
      std::exchange(logged_problem_, after.problem) != after.problem) {
    if (after.ok()) {
      log::Info("archive", "The archive at {} is usable again.", options_.url);
    } else {
      log::Warning("archive", "{}", after.message);
    }
  }
  NotifyChange();
  if (!status.ok()) co_await stop_.SleepFor(kStoreBackoff.Delay(failures.count - 1));
}

ArchiveHealth ActiveJournal::Health() const {
  Status status = halted_;
  status.Update(commit_failures_.lasting);
  // While a rolling restart enables object storage, such brokers are expected, and no topic can be tiered
  // yet.
  if (!writer_.state().catalog.topics.empty()) status.Update(CheckAllBrokersRead(*image()));
  if (!status.ok()) return HealthOf(status, options_.url);
  if (!ready_)
    return {ArchiveProblem::kUnknown,
            fmt::format("The controller is still loading the journal from {}.", options_.url)};
  status = maintenance_failures_.lasting;
  status.Update(unusable_objects_);
  status.Update(collector_->damage());
  status.Update(collector_->deletion_error());
  ArchiveHealth health = HealthOf(status, options_.url);
  health.only_maintenance = !health.ok();
  return health;
}

bool ActiveJournal::MayDelete(const PartitionId* partition) const {
  if (!running() || writer_.needs_commit()) return false;
  const metadata::ImagePtr metadata = image();
  for (const auto& [id, broker] : metadata->cluster.brokers) {
    const auto report = records_missing_.find(id);
    if (report == records_missing_.end() ? !broker.fenced : report->second) return false;
  }
  // Only a leader would report that it relies on the chunk.
  const metadata::TopicImage* topic =
      partition == nullptr ? nullptr : metadata->topics.Find(partition->topic_id);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(partition->index);
  return registration == nullptr || registration->leader != kNoNode;
}

Status ActiveJournal::CheckServing() const {
  if (stop_.stopped()) return UnavailableError("The active controller is changing.");
  if (ready_ && halted_.ok() && ProblemOf(commit_failures_.lasting) != ArchiveProblem::kWrongArchive)
    return OkStatus();
  return UnavailableError("{}", Health().message);
}

bool ActiveJournal::TruncationInDoubt() const {
  const auto truncates = [](const std::shared_ptr<Proposal>& proposal) {
    return std::ranges::any_of(proposal->changes,
                               [](const LogChange& change) { return change.truncate_to.has_value(); });
  };
  return std::ranges::any_of(staged_, truncates) || std::ranges::any_of(queued_, truncates);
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
  const CommitHeader& known = request.known;
  // A catalog from another term may be that of a successor, which this controller must not replace with its
  // own.
  const bool other_term = known.sequence < 0 || known.controller_epoch != term_.epoch;
  if (request.fresh || !request.changes.empty() || other_term) {
    const Status confirmed = co_await ConfirmLeadership();
    if (!confirmed.ok()) co_return confirmed;
  }
  const bool is_witness = other_term && ToString(known.archive_id) == AnchoredArchiveId(*image());
  if (is_witness) witnessed_[known.archive_id] = std::max(witnessed_[known.archive_id], known.sequence);
  if (!other_term && image()->cluster.brokers.Contains(request.broker))
    records_missing_[request.broker] = request.records_missing;
  const auto is_ready = [&] { return ready_; };
  co_await WaitUntil(is_ready, deadline);
  if (ready_ && halted_.ok() && is_witness && known.sequence >= takeover_sequence_) {
    halted_ = LostCommitsError(known.sequence);
    log::Error("archive", "{}", Health().message);
  }
  DOHLE_CO_RETURN_IF_ERROR(CheckServing());
  for (const PackId& id : request.suspects) checker_.Suspect(id);
  if (!request.suspects.empty()) wake_checker_.Notify();

  if (const size_t results = request.expected_results(); results > 0) {
    const auto proposal = std::make_shared<Proposal>(Proposal{request.broker, std::move(request.changes)});
    proposal->probe = request.probe;
    const Status decided = co_await Propose(proposal, deadline);
    response->results = decided.ok() ? proposal->results : std::vector(results, decided);
  }
  if (request.fresh) {
    // A replica must not drop records on the strength of chunks that the journal may no longer name.
    // Nor may a refill end below records that the journal may be about to name.
    const auto is_settled = [&] {
      return !TruncationInDoubt() && !ChangesRefilledPartition(staged_, *image());
    };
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
  if (commit_failures_.lasting.ok() && queued_.size() < kMaxQueuedProposals) queued_.push_back(proposal);
  wake_.Notify();
  const auto is_done = [&] { return proposal->done; };
  co_await WaitUntil(is_done, deadline);
  if (proposal->done) co_return OkStatus();
  co_return UnavailableError("{}", Health().ok() ? "The journal was not written in time." : Health().message);
}

StatusOr<Catalog> ActiveJournal::SettledCatalog() const {
  DOHLE_RETURN_IF_ERROR(CheckServing());
  if (!commit_failures_.lasting.ok()) return UnavailableError("{}", Health().message);
  const auto is_round = [](const auto& proposal) { return proposal->round.has_value(); };
  if (std::ranges::any_of(staged_, is_round) || std::ranges::any_of(queued_, is_round) ||
      (options_.backup_retention && !window_->has_base()))
    return UnavailableError("The controller is still writing the journal at {}.", options_.url);
  return writer_.state().catalog;
}

env::Task<StatusOr<RestorePoint>> ActiveJournal::CommitRound(RoundCommit round) {
  Status status = co_await ConfirmLeadership();
  if (!status.ok()) co_return status;
  DOHLE_CO_ASSIGN_OR_RETURN(const Catalog catalog, SettledCatalog());
  if (!options_.backup_retention || options_.restore_demands(*round.image).metadata_incomplete)
    co_return UnavailableError("The backup is disabled, or the cluster's metadata is still being restored.");
  if (round.catalog_sequence < takeover_sequence_ ||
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
  if (!ready_) return;
  checker_.Suspect(std::move(entry));
  wake_checker_.Notify();
}

env::Task<void> ActiveJournal::WaitUntil(std::function<bool()> condition, env::MonotonicTime deadline) {
  while (!condition() && running() && commit_failures_.lasting.ok() && env_.clock.Now() < deadline) {
    const auto changed = changed_;
    co_await changed->SleepFor(deadline - env_.clock.Now());
  }
}

void ActiveJournal::NotifyChange() { std::exchange(changed_, std::make_shared<env::StopSignal>())->Stop(); }

void ActiveJournal::Stop() {
  stop_.Stop();
  wake_.Notify();
  wake_checker_.Notify();
  NotifyChange();
}

}  // namespace dohle::archive
