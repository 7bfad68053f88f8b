#include "broker/archive/journal/journal_reader.h"

#include <algorithm>
#include <utility>

#include "broker/archive/chunk/object_check.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

using object_store::ObjectStore;

constexpr size_t kSequenceDigits = 20;
constexpr size_t kBytesPerRead = 8 << 20;
constexpr size_t kMaxObjectBytes = size_t{2} << 30;
constexpr int64_t kParallelReads = 64;
// A group of this many commits and their second copies fills one page of a listing, which has 1,000 keys.
constexpr int64_t kCommitsPerGroup = 500;

// Adds the key and the remedy to an error of the format.
Status InObject(const Status& status, std::string_view key) {
  if (!absl::IsDataLoss(status)) return status;
  return DataLossError(
      "The journal is damaged at {}. {} Restore it from a backup or an earlier version in the bucket.", key,
      Message(status));
}

// Appends the object to `bytes`, even if it is damaged.
env::Task<StatusOr<CommitHeader>> DownloadJournalObject(ObjectStore& store, const std::string& key,
                                                        std::string& bytes) {
  for (bool more = true; more && bytes.size() <= kMaxObjectBytes;) {
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string piece, co_await store.Get(key, bytes.size(), kBytesPerRead));
    bytes += piece;
    more = piece.size() == kBytesPerRead;
  }
  StatusOr<CommitHeader> header = DecodeCommitHeader(bytes);
  if (header.ok() && key.find(JournalKey("/", header->sequence)) == std::string::npos)
    co_return DataLossError("The object has the content of another one.");
  co_return header;
}

// Makes one attempt to read the object, and sets `object` if that succeeds.
env::Task<ObjectVerdict> TryJournalObject(ObjectStore& store, const std::string& key, JournalObject& object) {
  std::string bytes;
  StatusOr<CommitHeader> header = co_await DownloadJournalObject(store, key, bytes);
  if (!header.ok()) co_return ObjectVerdict{header.status(), Crc32c(bytes)};
  object = {*std::move(header), std::move(bytes)};
  co_return ObjectVerdict();
}

env::Task<void> ReadCommitInto(ObjectStore& store, int64_t sequence, StatusOr<JournalObject>* out) {
  *out = co_await ReadEitherCopy(store, kCommitPrefix, sequence);
}

std::string GroupDirectory(int64_t group) { return fmt::format("{}{:010}/", kCommitPrefix, group); }

env::Task<StatusOr<JournalState>> ReplayIn(env::BlockingPool* pool, JournalState state, std::string bytes,
                                           std::shared_ptr<OwnBackups> own = nullptr) {
  auto replay = [state = std::move(state), bytes = std::move(bytes), own]() mutable {
    return Replay(std::move(state), bytes, own.get());
  };
  if (pool == nullptr) co_return replay();
  co_return co_await env::RunBlocking<StatusOr<JournalState>>(*pool, std::move(replay));
}

// Advances `loaded` to the commit `last`, or to the first damage.
env::Task<StatusOr<LoadedJournal>> ReplayCommits(ObjectStore& store, env::BlockingPool* pool,
                                                 LoadedJournal loaded, int64_t last) {
  const auto own = std::make_shared<OwnBackups>();
  while (loaded.state.last.sequence < last) {
    const int64_t first = loaded.state.last.sequence + 1;
    std::vector<StatusOr<JournalObject>> commits(std::min(last - first, kParallelReads - 1) + 1);
    const auto read = [&](size_t i) {
      return ReadCommitInto(store, first + static_cast<int64_t>(i), &commits[i]);
    };
    co_await env::ForEachBounded(commits.size(), commits.size(), read);
    for (StatusOr<JournalObject>& commit : commits) {
      if (IsUnreadable(commit.status())) {
        loaded.damage.Update(commit.status());
        co_return loaded;
      }
      if (!commit.ok()) co_return commit.status();
      StatusOr<JournalState> next = co_await ReplayIn(pool, std::move(loaded.state), commit->bytes, own);
      if (!next.ok()) co_return InObject(next.status(), JournalKey(kCommitPrefix, commit->header.sequence));
      loaded.state = *std::move(next);
      DOHLE_CHECK(loaded.state.last.sequence == commit->header.sequence);
      if (last - first < 2 * kParallelReads) loaded.last_commits.push_back(*std::move(commit));
    }
  }
  loaded.damage = OkStatus();
  co_return loaded;
}

// Returns the highest sequence of any commit, which is at least `checkpoint`.
env::Task<StatusOr<int64_t>> FindLastCommit(ObjectStore& store, int64_t checkpoint) {
  int64_t last = checkpoint;
  for (int64_t group = checkpoint / kCommitsPerGroup; group <= last / kCommitsPerGroup + 1; ++group) {
    const std::string directory = checkpoint < 0 ? std::string(kCommitPrefix) : GroupDirectory(group);
    DOHLE_CO_ASSIGN_OR_RETURN(const auto commits, co_await ListSequences(store, directory));
    last = std::max(last, Newest(commits));
    if (checkpoint < 0) break;
  }
  co_return last;
}

// Loads the state after the commit `last`. The replay begins at the newest readable snapshot among
// `checkpoints` and the bases in the store. If there is no such snapshot, it begins with the first commit.
env::Task<StatusOr<LoadedJournal>> LoadFrom(ObjectStore& store, env::BlockingPool* pool,
                                            std::multiset<int64_t> checkpoints, int64_t last) {
  DOHLE_CO_ASSIGN_OR_RETURN(auto bases, co_await ListSequences(store, kBasePrefix, last + 1));
  LoadedJournal loaded;
  while (loaded.state.last.sequence < 0 && !(checkpoints.empty() && bases.empty())) {
    const int64_t sequence = std::max(Newest(checkpoints), Newest(bases));
    const std::string_view prefix = checkpoints.contains(sequence) ? kCheckpointPrefix : kBasePrefix;
    (prefix == kBasePrefix ? bases : checkpoints).erase(sequence);
    StatusOr<JournalState> state = co_await ReadState(store, pool, prefix, sequence);
    if (!state.ok() && !absl::IsDataLoss(state.status())) co_return state.status();
    loaded.damage.Update(state.status());
    if (state.ok()) loaded.state = *std::move(state);
  }
  co_return co_await ReplayCommits(store, pool, std::move(loaded), last);
}

}  // namespace

std::string JournalKey(std::string_view prefix, int64_t sequence, bool copy) {
  const std::string directory =
      prefix == kCommitPrefix ? GroupDirectory(sequence / kCommitsPerGroup) : std::string(prefix);
  return fmt::format("{}{:0{}}{}", directory, sequence, kSequenceDigits, copy ? ".copy" : "");
}

Status NewerObjectError(std::string_view key) {
  return DataLossError(
      "The object {} is newer than the journal, which has therefore lost commits. Restore the journal, or "
      "move that object out of the prefix.",
      key);
}

env::Task<StatusOr<std::multiset<int64_t>>> ListSequences(ObjectStore& store, std::string_view directory,
                                                          int64_t end) {
  DOHLE_CHECK(directory.ends_with('/'));
  const std::string_view prefix = directory.substr(0, directory.find('/') + 1);
  std::multiset<int64_t> sequences;
  object_store::ObjectPage page;
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store.List(std::string(directory), page.next_token));
    for (const object_store::ObjectInfo& object : page.objects) {
      const std::string_view key = object.key;
      const int64_t sequence =
          ParseNumber<int64_t>(key.substr(key.rfind('/') + 1, kSequenceDigits)).value_or(-1);
      if (sequence < 0 || key != JournalKey(prefix, sequence, key.ends_with(".copy"))) continue;
      if (sequence >= end) co_return sequences;
      sequences.insert(sequence);
    }
  } while (!page.next_token.empty());
  co_return sequences;
}

env::Task<StatusOr<JournalObject>> ReadJournalObject(ObjectStore& store, std::string key) {
  JournalObject object;
  const auto download = [&] { return TryJournalObject(store, key, object); };
  const ObjectVerdict verdict = co_await ConfirmDamage(key, download);
  if (verdict.status.ok()) co_return object;
  if (absl::IsNotFound(verdict.status)) co_return InObject(DataLossError("The object is missing."), key);
  co_return InObject(verdict.status, key);
}

// The second copy is read first, because it is more trustworthy. If the original object gets lost, a deposed
// controller can create its own commit under the original's key.
env::Task<StatusOr<JournalObject>> ReadEitherCopy(ObjectStore& store, std::string_view prefix,
                                                  int64_t sequence) {
  StatusOr<JournalObject> copy = co_await ReadJournalObject(store, JournalKey(prefix, sequence, true));
  if (!absl::IsDataLoss(copy.status())) co_return copy;
  co_return co_await ReadJournalObject(store, JournalKey(prefix, sequence));
}

env::Task<StatusOr<JournalState>> ReadState(ObjectStore& store, env::BlockingPool* pool,
                                            std::string_view prefix, int64_t sequence) {
  DOHLE_CO_ASSIGN_OR_RETURN(JournalObject object, co_await ReadEitherCopy(store, prefix, sequence));
  const JournalState empty;
  StatusOr<JournalState> state = co_await ReplayIn(pool, empty, std::move(object.bytes));
  if (!state.ok()) co_return InObject(state.status(), JournalKey(prefix, sequence));
  co_return state;
}

env::Task<StatusOr<LoadedJournal>> LoadJournalAt(ObjectStore& store, env::BlockingPool* pool,
                                                 int64_t sequence) {
  DOHLE_CO_ASSIGN_OR_RETURN(auto checkpoints, co_await ListSequences(store, kCheckpointPrefix, sequence + 1));
  co_return co_await LoadFrom(store, pool, std::move(checkpoints), sequence);
}

env::Task<StatusOr<LoadedJournal>> LoadJournalFromBase(ObjectStore& store, env::BlockingPool* pool,
                                                       int64_t sequence) {
  return LoadFrom(store, pool, {}, sequence);
}

env::Task<StatusOr<LoadedJournal>> SalvageJournal(ObjectStore& store, env::BlockingPool* pool,
                                                  JournalState known) {
  DOHLE_CO_ASSIGN_OR_RETURN(auto checkpoints, co_await ListSequences(store, kCheckpointPrefix));
  int64_t last = -1;
  // The owner of the archive may be deleting old commits during this call. The checkpoints are therefore
  // listed again after the commits. If a commit was deleted while the commits were listed, the second listing
  // shows a checkpoint that covers it.
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(last, co_await FindLastCommit(store, Newest(checkpoints)));
    DOHLE_CO_ASSIGN_OR_RETURN(checkpoints, co_await ListSequences(store, kCheckpointPrefix));
  } while (Newest(checkpoints) / kCommitsPerGroup > last / kCommitsPerGroup);
  const int64_t checkpoint = Newest(checkpoints);
  last = std::max(last, checkpoint);
  LoadedJournal loaded{std::move(known)};
  if (loaded.state.last.sequence >= std::max<int64_t>(checkpoint, 0)) {
    DOHLE_CO_ASSIGN_OR_RETURN(loaded, co_await ReplayCommits(store, pool, std::move(loaded), last));
  } else {
    DOHLE_CO_ASSIGN_OR_RETURN(loaded, co_await LoadFrom(store, pool, checkpoints, last));
  }
  if (loaded.damage.ok()) co_return loaded;
  DOHLE_CO_ASSIGN_OR_RETURN(checkpoints, co_await ListSequences(store, kCheckpointPrefix));
  if (Newest(checkpoints) > checkpoint)
    co_return UnavailableError("The journal changed while it was being read.");
  co_return loaded;
}

env::Task<StatusOr<LoadedJournal>> LoadJournal(ObjectStore& store, env::BlockingPool* pool) {
  const JournalState empty;
  StatusOr<LoadedJournal> loaded = co_await SalvageJournal(store, pool, empty);
  if (loaded.ok() && !loaded->damage.ok()) co_return loaded->damage;
  co_return loaded;
}

env::Task<StatusOr<Catalog>> ReadCatalog(ObjectStore& store) {
  DOHLE_CO_ASSIGN_OR_RETURN(const LoadedJournal loaded, co_await LoadJournal(store, nullptr));
  co_return loaded.state.catalog;
}

}  // namespace dohle::archive
