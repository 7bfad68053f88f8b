#include "broker/archive/journal/journal_writer.h"

#include <algorithm>
#include <utility>

#include "broker/archive/journal/journal_rules.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

constexpr std::string_view kWriteCheckKey = "write-check";
// A checkpoint is written after this many commits, which limits how many the next controller must replay.
constexpr int64_t kMaxCommitsPerCheckpoint = 1000;
constexpr int kCopies = 2;

Status FencedError() {
  return MakeStatus(StatusCode::kAlreadyExists, ErrorCause::kForeignOwner,
                    "Another cluster or a copy of this one has taken it over. Stop one of the two, and "
                    "restart the controllers of the other.");
}

env::Task<Status> CreateObject(object_store::ObjectStore& store, std::string_view key,
                               std::string_view bytes) {
  return store.Create(std::string(key), {.bytes = std::string(bytes), .crc32c = Crc32c(bytes)});
}

}  // namespace

void JournalWriter::Reset(JournalState state) {
  // This method is only called during a takeover, which precedes the first checkpoint of the term.
  DOHLE_CHECK(checkpoint_ < 0);
  state_ = std::move(state);
  staged_.reset();
}

bool JournalWriter::Needs(const ChunkName& name) const {
  return RefersTo(state_.catalog, name) || (staged_ && RefersTo(staged_->result.catalog, name));
}

// The new state is computed by decoding the encoded commit, as a reader would. The writer therefore cannot
// store a commit that readers would reject.
Status JournalWriter::Stage(const JournalCommit& commit) {
  DOHLE_CHECK(!staged_);
  std::string bytes = EncodeCommit(commit);
  DOHLE_ASSIGN_OR_RETURN(JournalState result, Replay(state_, bytes));
  DOHLE_CHECK(result.last.sequence == state_.last.sequence + 1 && result.last.id == commit.header.id);
  staged_ = Staged{std::move(bytes), std::move(result)};
  return OkStatus();
}

env::Task<Status> JournalWriter::CreateOnce(std::string key, const std::string& bytes, uint64_t id) {
  const Status created = co_await CreateObject(store_, key, bytes);
  if (!absl::IsAlreadyExists(created)) co_return created;
  DOHLE_CO_ASSIGN_OR_RETURN(const JournalObject existing, co_await ReadJournalObject(store_, key));
  co_return existing.header.id == id ? OkStatus() : FencedError();
}

env::Task<StatusOr<JournalObject>> JournalWriter::Flush() {
  DOHLE_CHECK(staged_.has_value());
  const CommitHeader header = staged_->result.last;
  Status status = co_await CreateOnce(JournalKey(kCommitPrefix, header.sequence), staged_->bytes, header.id);
  // A successful Create does not prove that this writer still owns the journal. A newer controller may have
  // used the same sequence long ago, and may have deleted that commit since. Its checkpoint would reveal
  // that.
  if (status.ok()) status = co_await CheckJournal(/*read_last_commit=*/false);
  if (status.ok()) {
    status = co_await CreateOnce(JournalKey(kCommitPrefix, header.sequence, true), staged_->bytes, header.id);
    status = RepairIfDamaged(status, header.sequence);
  }
  if (!status.ok() && DOHLE_RULE(read_back_doubtful_commit)) co_return status;
  DOHLE_CHECK(staged_.has_value() && staged_->result.last.id == header.id);
  Staged flushed = *std::exchange(staged_, std::nullopt);
  state_ = std::move(flushed.result);
  co_return JournalObject{header, std::move(flushed.bytes)};
}

env::Task<Status> JournalWriter::CheckStore() {
  for (int attempt = 0; attempt < 2; ++attempt) {
    const Status created =
        co_await CreateObject(store_, kWriteCheckKey, "Dohle tests conditional writes with this object.\n");
    if (!created.ok()) co_return absl::IsAlreadyExists(created) ? OkStatus() : created;
  }
  co_return MakeStatus(StatusCode::kOutOfRange, ErrorCause::kUnsafeStore,
                       "The store ignores conditional writes, so a stale controller could overwrite the "
                       "journal. Upgrade the store, or use another one.");
}

env::Task<Status> JournalWriter::CheckJournal(bool read_last_commit) {
  const int64_t checkpoint = checkpoint_;
  DOHLE_CO_ASSIGN_OR_RETURN(const auto listed, co_await ListSequences(store_, kCheckpointPrefix));
  const CommitHeader last = state_.last;
  if (Newest(listed) > last.sequence) co_return FencedError();
  const bool has_checkpoint = Newest(listed) >= std::max<int64_t>(checkpoint, 0);
  if (last.sequence >= 0 && (read_last_commit || !has_checkpoint)) {
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store_, kCommitPrefix, last.sequence);
    if (commit.ok() && commit->header.id != last.id) co_return FencedError();
    // If both the last commit and the checkpoint are gone, the bucket has probably lost the chunks too.
    // Writing a new checkpoint would hide that, and the replicas would continue to drop segments that are the
    // only copies of their records.
    if (absl::IsDataLoss(commit.status()) && !has_checkpoint)
      co_return WrongArchiveError(ToString(last.archive_id));
    DOHLE_CO_RETURN_IF_ERROR(RepairIfDamaged(commit.status(), last.sequence));
  }
  if (checkpoint < 0 || listed.count(checkpoint) == kCopies) co_return OkStatus();
  co_return RepairIfDamaged(DataLossError("A checkpoint is missing."), checkpoint);
}

env::Task<void> JournalWriter::CheckLastCommit() {
  const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store_, kCommitPrefix, state_.last.sequence);
  OnDamage(commit.status());
}

Status JournalWriter::RepairIfDamaged(const Status& status, int64_t sequence) {
  if (!absl::IsDataLoss(status)) return status;
  if (sequence > damaged_sequence_ && sequence >= checkpoint_) {
    damaged_sequence_ = sequence;
    log::Warning(
        "archive",
        "An object of the journal up to the sequence {} is missing or damaged. A new checkpoint will "
        "replace it. Make sure that no lifecycle rule or other program changes the bucket.",
        sequence);
  }
  return OkStatus();
}

bool JournalWriter::needs_checkpoint() const {
  return !needs_commit() &&
         (damaged_sequence_ >= checkpoint_ || state_.last.sequence - checkpoint_ >= kMaxCommitsPerCheckpoint);
}

env::Task<Status> JournalWriter::WriteState(std::string_view prefix, JournalState state) {
  DOHLE_CHECK(state.last.sequence >= 0 && state.last.sequence <= state_.last.sequence);
  auto encode = [state] { return EncodeCheckpoint(state); };
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string bytes,
                            co_await env::RunBlocking<StatusOr<std::string>>(pool_, std::move(encode)));
  Status status = co_await CheckOwnership();
  for (int copy = 0; copy < kCopies && status.ok(); ++copy)
    status = co_await CreateOnce(JournalKey(prefix, state.last.sequence, copy > 0), bytes, state.last.id);
  co_return status;
}

env::Task<Status> JournalWriter::Checkpoint() {
  const CommitHeader last = state_.last;
  DOHLE_CHECK(last.sequence >= checkpoint_);
  if (last.sequence == checkpoint_) {
    for (int copy = 0; copy < kCopies; ++copy) {
      const auto read =
          co_await ReadJournalObject(store_, JournalKey(kCheckpointPrefix, last.sequence, copy > 0));
      if (absl::IsDataLoss(read.status())) {
        const Status owned = co_await CheckOwnership();  // A successor may have collected the checkpoint.
        if (!owned.ok()) co_return owned;
      }
      if (!read.ok()) co_return RepairIfDamaged(read.status(), last.sequence);
    }
    co_return OkStatus();
  }
  const Status status = co_await WriteState(kCheckpointPrefix, state_);
  if (status.ok()) checkpoint_ = last.sequence;
  co_return RepairIfDamaged(status, last.sequence);
}

}  // namespace dohle::archive
