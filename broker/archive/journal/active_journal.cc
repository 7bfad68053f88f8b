#include "broker/archive/journal/active_journal.h"

#include <algorithm>
#include <utility>

#include "broker/controller/tiered_topics.h"
#include "broker/metadata/record.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

constexpr Backoff kStoreBackoff{absl::Milliseconds(100), absl::Seconds(8)};
constexpr int kFailuresBeforeReport = 3;
constexpr absl::Duration kProbeInterval = absl::Seconds(55);
constexpr absl::Duration kMaxRequestWait = absl::Seconds(8);
constexpr size_t kMaxQueuedProposals = 1000;
constexpr size_t kParallelUploadChecks = 32;

Status LostCommitsError(int64_t witnessed) {
  return DataLossError(
      "The journal has lost commits, because a broker has seen {}, which the bucket lacks. Restore the "
      "journal, and restart the controllers. To continue without those commits, stop all nodes, and "
      "then start them again.",
      JournalKey(kCommitPrefix, witnessed));
}

Status CheckAllBrokersRead(const metadata::MetadataImage& image) {
  const std::optional<NodeId> broker = controller::BrokerWithoutObjectStorage(image);
  if (!broker) return OkStatus();
  return UnavailableError(
      "Broker {} cannot read remote records. Run Dohle with dohle.object.storage.url on it, or unregister "
      "it.",
      broker->value());
}

// A new journal would make garbage of any chunks that exist.
env::Task<Status> CheckForChunks(object_store::ObjectStore& store) {
  object_store::ObjectPage page;
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store.List(std::string(kChunkPrefix), page.next_token));
    if (!page.objects.empty())
      co_return DataLossError(
          "The prefix has chunks, but no journal. Restore the journal, or use an empty prefix.");
  } while (!page.next_token.empty());
  co_return OkStatus();
}

// Sets `result` to an error unless the chunk of `change` is complete. The checks of one commit share
// `store_error`, so that they do not time out one after the other.
env::Task<void> CheckUpload(object_store::ObjectStore& store, const LogChange& change, Status* result,
                            Status* store_error) {
  *result = *store_error;
  if (!result->ok()) co_return;
  const std::string key = ChunkKey(change.partition, *change.append);
  const uint64_t bytes = uint64_t{change.append->record_bytes} + change.append->footer_bytes;
  const StatusOr<std::string> last = co_await store.Get(key, std::max<uint64_t>(bytes, 1) - 1, 1);
  if (absl::IsNotFound(last.status())) {
    *result = FailedPreconditionError(
        "The controller's bucket lacks the uploaded object {}. Give all nodes the same URL and endpoint.",
        key);
  } else if (!last.ok()) {
    *result = *store_error = UnavailableError("{}", Message(last.status()));
  } else if (last->empty()) {
    *result = MakeStatus(StatusCode::kAborted, "The object {} is incomplete, so it must be replaced.", key);
  }
}

}  // namespace

env::Task<Status> ActiveJournal::ConfirmLeadership(bool anchor) {
  metadata::VersionedRecord record{kafka::NoOpRecord()};
  if (anchor) {
    record = controller::ConfigChange({metadata::ConfigResourceType::kBroker, ""}, kArchiveIdProperty,
                                      ToString(writer_.state().last.archive_id));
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
  return {.archive_id = last.sequence < 0 ? env_.random.NextUuid() : last.archive_id,
          .sequence = last.sequence + 1,
          .id = env_.random.Next(),
          .previous_id = last.id,
          .cluster_id = options_.cluster_id,
          .owner = options_.owner,
          .controller_epoch = term_.epoch,
          .metadata_offset = image()->provenance.end_offset(),
          .time_ms = env_.clock.WallTimeMs()};
}

env::Task<Status> ActiveJournal::StageTakeover() {
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal loaded, co_await LoadJournal(store_, &env_.blocking_pool));
  // This proves that no successor has written any of the loaded commits. A later commit would occupy the
  // sequence of the takeover. The image is therefore never older than the catalog.
  Status status = co_await ConfirmLeadership();
  if (!status.ok()) co_return status;
  DOHLE_CO_ASSIGN_OR_RETURN(JournalCommit takeover, PlanTakeover(loaded.state, options_, term_, *image()));
  const CommitHeader& last = loaded.state.last;
  if (last.sequence < 0) status = co_await CheckForChunks(store_);
  if (status.ok()) status = co_await writer_.CheckStore();
  if (!status.ok()) co_return status;
  // The image may now be ahead of a successor's start, which would take this commit for that of a copy.
  if (!running()) co_return UnavailableError("The active controller is changing.");
  if (last.sequence >= 0 && witnessed_[last.archive_id] > last.sequence)
    co_return LostCommitsError(witnessed_[last.archive_id]);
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
  co_return writer_.Stage(takeover);
}

env::Task<Status> ActiveJournal::TakeOver() {
  if (!writer_.has_staged()) {
    const Status staged = co_await StageTakeover();
    if (!staged.ok()) co_return staged;
  }
  StatusOr<JournalObject> commit = co_await writer_.Flush();
  if (commit.status().code() == kForeignOwnerCode) {
    writer_.Reset(JournalState());
    co_return UnavailableError("Another controller is still writing the journal.");
  }
  if (!commit.ok()) co_return commit.status();
  takeover_sequence_ = commit->header.sequence;
  feed_.Add(*std::move(commit));
  collector_.emplace(options_, store_, writer_, env_.clock, std::bind_front(&ActiveJournal::MayDelete, this));
  next_probe_ = env_.clock.Now() + kProbeInterval;
  log::Info("archive", "This controller writes the journal at {} from the sequence {} on.", options_.url,
            takeover_sequence_);
  co_return OkStatus();
}

env::Task<void> ActiveJournal::TakeProposals() {
  staged_ = std::exchange(queued_, {});
  std::vector<std::pair<const LogChange*, Status*>> uploads;
  for (const auto& proposal : staged_) {
    proposal->results.resize(proposal->changes.size());
    for (size_t i = 0; i < proposal->changes.size(); ++i) {
      if (proposal->changes[i].append) uploads.emplace_back(&proposal->changes[i], &proposal->results[i]);
    }
  }
  if (uploads.empty() || !options_.rules.refuse_collected_chunks) co_return;
  Status store_error;
  const auto check = [&](size_t i) {
    return CheckUpload(store_, *uploads[i].first, uploads[i].second, &store_error);
  };
  co_await env::ForEachBounded(uploads.size(), kParallelUploadChecks, check);
  if (!store_error.ok()) next_probe_ = env_.clock.Now();
}

Status ActiveJournal::StageChanges() {
  const metadata::ImagePtr metadata = image();
  const Status readable = CheckAllBrokersRead(*metadata);
  JournalCommit commit{.header = NextHeader(), .removed_topics = DeletedTopics(writer_.state(), *metadata)};
  Catalog catalog = writer_.state().catalog;
  catalog.sequence = commit.header.sequence;
  const auto accept = [&](NodeId broker, const LogChange& change, const Status& uploaded) -> Status {
    DOHLE_RETURN_IF_ERROR(CheckProposer(*metadata, broker, change));
    if (change.append) DOHLE_RETURN_IF_ERROR(readable);
    if (change.append) DOHLE_RETURN_IF_ERROR(collector_->Admit(change.partition, *change.append));
    DOHLE_RETURN_IF_ERROR(uploaded);
    DOHLE_RETURN_IF_ERROR(ApplyChange(catalog, change));
    commit.changes.push_back(change);
    return OkStatus();
  };
  for (const auto& proposal : staged_) {
    for (size_t i = 0; i < proposal->changes.size(); ++i)
      proposal->results[i] = accept(proposal->broker, proposal->changes[i], proposal->results[i]);
  }
  const bool needed = !commit.changes.empty() || !commit.removed_topics.empty() || writer_.needs_commit() ||
                      collector_->needs_commit();
  return needed ? writer_.Stage(commit) : OkStatus();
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
  if (AnchoredArchiveId(*image()) != ToString(writer_.state().last.archive_id)) {
    // The administrator may have deleted the setting in order to give up an archive that no longer exists.
    Status status = co_await writer_.CheckOwnership();
    if (status.ok()) status = co_await ConfirmLeadership(/*anchor=*/true);
    if (!status.ok()) co_return status;
  }
  if (!writer_.has_staged()) co_await TakeProposals();
  if (!running()) co_return halted_;
  ready_ = true;
  if (!writer_.has_staged()) DOHLE_CO_RETURN_IF_ERROR(StageChanges());
  if (writer_.has_staged()) {
    DOHLE_CO_ASSIGN_OR_RETURN(JournalObject commit, co_await writer_.Flush());
    feed_.Add(std::move(commit));
    wake_.Notify();  // A topic in the commit may have been deleted during the write.
  }
  for (const auto& proposal : std::exchange(staged_, {})) proposal->done = true;
  co_return OkStatus();
}

env::Task<void> ActiveJournal::CommitLoop() {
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
  while (running()) {
    const bool possible = ready_ && commit_failures_.lasting.ok();
    const absl::Duration until_pass =
        possible ? collector_->next_pass() - env_.clock.Now() : absl::InfiniteDuration();
    const bool pass_is_due = until_pass <= absl::ZeroDuration();
    if (!possible || !(pass_is_due || writer_.needs_checkpoint())) {
      const auto changed = changed_;
      co_await changed->SleepFor(until_pass);
      continue;
    }
    const env::MonotonicTime began = env_.clock.Now();
    Status status = co_await writer_.Checkpoint();
    if (status.ok() && pass_is_due) status = co_await collector_->RunPass();
    if (status.code() == kWrongArchiveCode) next_probe_ = env_.clock.Now();
    wake_.Notify();
    co_await RecordAttempt(status, began, maintenance_failures_);
  }
}

env::Task<void> ActiveJournal::RecordAttempt(Status status, env::MonotonicTime began, Failures& failures) {
  const bool fenced = has_taken_over() && status.code() == kForeignOwnerCode;
  failures.count = status.ok() ? 0 : failures.count + 1;
  Status confirmed;
  const bool timed_out = !status.ok() && env_.clock.Now() - began > kMaxRequestWait;
  const bool lasts = fenced || timed_out || failures.count >= kFailuresBeforeReport;
  // A deposed controller is expected to meet the objects of its successor, which is no reason for an alert.
  if (lasts) confirmed = co_await ConfirmLeadership();
  const ArchiveHealth before = Health();
  if (status.ok() || (lasts && confirmed.ok())) failures.lasting = status;
  if (fenced && confirmed.ok()) halted_ = status;
  if (!commit_failures_.lasting.ok()) queued_.clear();
  if (const ArchiveHealth after = Health(); after.problem != before.problem) {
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
  ArchiveHealth health = HealthOf(maintenance_failures_.lasting, options_.url);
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
  if (ready_ && halted_.ok() && commit_failures_.lasting.code() != kWrongArchiveCode) return OkStatus();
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

  if (!request.changes.empty()) {
    const auto proposal = std::make_shared<Proposal>(Proposal{request.broker, std::move(request.changes)});
    if (commit_failures_.lasting.ok() && queued_.size() < kMaxQueuedProposals) queued_.push_back(proposal);
    wake_.Notify();
    const auto is_done = [&] { return proposal->done; };
    co_await WaitUntil(is_done, deadline);
    const Status unknown =
        UnavailableError("{}", Health().ok() ? "The journal was not written in time." : Health().message);
    response->results = proposal->done ? proposal->results : std::vector(proposal->changes.size(), unknown);
  }
  if (request.fresh) {
    // A replica must not drop records on the strength of chunks that the journal may no longer name.
    const auto is_settled = [&] { return !TruncationInDoubt(); };
    co_await WaitUntil(is_settled, deadline);
    if (!is_settled())
      co_return UnavailableError("A truncation of the archive at {} is not confirmed yet.", options_.url);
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
  NotifyChange();
}

}  // namespace dohle::archive
