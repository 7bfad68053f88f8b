#include "broker/archive/journal/journal_term.h"

#include <algorithm>
#include <utility>

#include "lib/base/backoff.h"

namespace dohle::archive {
namespace {

constexpr Backoff kStoreBackoff{absl::Milliseconds(100), absl::Seconds(8)};
constexpr int kFailuresBeforeReport = 3;
constexpr size_t kMaxQueuedProposals = 1000;

Status LostCommitsError(int64_t witnessed) {
  return DataLossError(
      "The journal has lost commits, because a broker has seen {}, which the bucket lacks. Restore the "
      "journal, and restart the controllers. To continue without those commits, stop all nodes, and "
      "then start them again.",
      JournalKey(kCommitPrefix, witnessed));
}

bool ProposesTruncation(const std::shared_ptr<Proposal>& proposal) {
  return std::ranges::any_of(proposal->changes,
                             [](const LogChange& change) { return change.truncate_to.has_value(); });
}

bool ProposesRound(const std::shared_ptr<Proposal>& proposal) { return proposal->round.has_value(); }

}  // namespace

int64_t JournalTerm::Witnessed(const Uuid& archive_id) const {
  const auto found = witnessed_.find(archive_id);
  return found == witnessed_.end() ? -1 : found->second;
}

Status JournalTerm::CheckNoLostCommits(const CommitHeader& last) const {
  const int64_t witnessed = Witnessed(last.archive_id);
  return last.sequence >= 0 && witnessed > last.sequence ? LostCommitsError(witnessed) : OkStatus();
}

void JournalTerm::OnTakeover(const CommitHeader& commit, env::MonotonicTime now) {
  DOHLE_CHECK(takeover_sequence_ < 0 && (state_ == State::kTakingOver || state_ == State::kEnded));
  DOHLE_CHECK(commit.sequence >= 0 && commit.controller_epoch == epoch_);
  archive_id_ = commit.archive_id;
  takeover_sequence_ = commit.sequence;
  state_ = std::max(state_, State::kAnchoring);
  OnProbe(now);
}

void JournalTerm::OnAnchored() {
  DOHLE_CHECK(takeover_sequence_ >= 0);
  state_ = std::max(state_, State::kServing);
  HaltIfCommitsAreLost();
}

// Halts if a broker has received a commit from an earlier controller whose sequence is at least that of this
// term's first commit. This controller could only use that sequence because the bucket has lost the earlier
// commit.
void JournalTerm::HaltIfCommitsAreLost() {
  if (state_ == State::kServing && Witnessed(archive_id_) >= takeover_sequence_)
    Halt(LostCommitsError(Witnessed(archive_id_)));
}

void JournalTerm::Halt(Status reason) {
  DOHLE_CHECK(!reason.ok() && takeover_sequence_ >= 0);
  halt_ = std::move(reason);
  state_ = std::max(state_, State::kHalted);
}

// Returns true if another writer has taken the journal from this controller, which is final for this term.
// Before this controller's own takeover, the same error only means that the archive has another owner, which
// the administrator can still resolve.
bool JournalTerm::IsFenced(const Attempt& attempt) const {
  return takeover_sequence_ >= 0 && ProblemOf(attempt.status) == ArchiveProblem::kForeignOwner;
}

// A controller that has been deposed without knowing it fails when it finds the objects of its successor.
// That is normal and must not raise an alert, so a failure is reported only after a proof that this
// controller is still active.
bool JournalTerm::NeedsProof(const Attempt& attempt) const {
  if (attempt.status.ok()) return false;
  const Failures& failures = attempt.loop == Attempt::Loop::kCommits ? commits_ : maintenance_;
  return IsFenced(attempt) || attempt.duration > kMaxRequestWait ||
         failures.count + 1 >= kFailuresBeforeReport;
}

absl::Duration JournalTerm::OnAttempt(const Attempt& attempt, bool proven) {
  DOHLE_CHECK(!proven || NeedsProof(attempt));
  Failures& failures = attempt.loop == Attempt::Loop::kCommits ? commits_ : maintenance_;
  if (attempt.status.ok()) {
    failures = {};
    return absl::ZeroDuration();
  }
  if (proven) failures.lasting = attempt.status;
  if (proven && IsFenced(attempt)) Halt(attempt.status);
  if (!commits_work()) queued_.clear();
  return kStoreBackoff.Delay(failures.count++);
}

bool JournalTerm::IsFromOtherTerm(const CommitHeader& known) const {
  return known.sequence < 0 || known.controller_epoch != epoch_;
}

// A request needs a proof of leadership if it asks for a fresh catalog, proposes changes, or comes from a
// broker whose catalog is from another term. That catalog may come from a newer controller, and this
// controller must not replace it with its own older one.
bool JournalTerm::NeedsProof(const CatalogRequest& request) const {
  return request.fresh || !request.changes.empty() || IsFromOtherTerm(request.known);
}

void JournalTerm::OnRequest(const CatalogRequest& request, const metadata::MetadataImage& image) {
  const CommitHeader& known = request.known;
  if (!IsFromOtherTerm(known)) {
    if (image.cluster.brokers.Contains(request.broker))
      records_missing_[request.broker] = request.records_missing;
  } else if (ToString(known.archive_id) == AnchoredArchiveId(image)) {
    witnessed_[known.archive_id] = std::max(Witnessed(known.archive_id), known.sequence);
    HaltIfCommitsAreLost();
  }
}

void JournalTerm::Enqueue(std::shared_ptr<Proposal> proposal) {
  DOHLE_CHECK(takeover_sequence_ >= 0 && !proposal->done && proposal->results.empty());
  DOHLE_CHECK(!proposal->round || !RoundInDoubt());
  if (commits_work() && queued_.size() < kMaxQueuedProposals) queued_.push_back(std::move(proposal));
}

const Proposals& JournalTerm::BeginCommit() {
  DOHLE_CHECK(takeover_sequence_ >= 0);
  staged_ = std::exchange(queued_, {});
  return staged_;
}

void JournalTerm::EndCommit(bool decided) {
  for (const auto& proposal : std::exchange(staged_, {})) {
    DOHLE_CHECK(!decided || proposal->results.size() == proposal->changes.size() + (proposal->probe ? 1 : 0));
    proposal->done = decided;
  }
}

// While a truncation is undecided, the catalog has chunks that the journal may already have removed, and a
// replica must not drop its local copies of them. While a change is being committed for a partition whose
// uncleanly elected leader is recovering records from the bucket, the catalog may lack records that this
// leader must get.
bool JournalTerm::IsSettled(const metadata::MetadataImage& image) const {
  return std::ranges::none_of(staged_, ProposesTruncation) &&
         std::ranges::none_of(queued_, ProposesTruncation) && !ChangesRefilledPartition(staged_, image);
}

bool JournalTerm::RoundInDoubt() const {
  return std::ranges::any_of(staged_, ProposesRound) || std::ranges::any_of(queued_, ProposesRound);
}

bool JournalTerm::MayDelete(const metadata::MetadataImage& image, const PartitionId* partition) const {
  if (state_ != State::kServing) return false;
  for (const auto& [id, broker] : image.cluster.brokers) {
    const auto report = records_missing_.find(id);
    if (report == records_missing_.end() ? !broker.fenced : report->second) return false;
  }
  // The object is an unreferenced chunk if `partition` is set. Keep it while the partition has no leader,
  // because only a leader would report that it needs the chunk's records.
  const metadata::TopicImage* topic = partition == nullptr ? nullptr : image.topics.Find(partition->topic_id);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(partition->index);
  return registration == nullptr || registration->leader != kNoNode;
}

bool JournalTerm::Serves() const {
  return state_ == State::kServing && ProblemOf(commits_.lasting) != ArchiveProblem::kWrongArchive;
}

ArchiveHealth JournalTerm::Health(const Status& readers, const Status& objects) const {
  DOHLE_CHECK(state_ == State::kEnded || (state_ == State::kHalted) == !halt_.ok());
  Status status = halt_;
  status.Update(commits_.lasting);
  status.Update(readers);
  if (!status.ok()) return HealthOf(status, url_);
  if (state_ == State::kEnded) return {ArchiveProblem::kUnknown, "The active controller is changing."};
  if (state_ != State::kServing)
    return {ArchiveProblem::kUnknown,
            fmt::format("The controller is still loading the journal from {}.", url_)};
  status = maintenance_.lasting;
  status.Update(objects);
  ArchiveHealth health = HealthOf(status, url_);
  health.only_maintenance = !health.ok();
  return health;
}

}  // namespace dohle::archive
