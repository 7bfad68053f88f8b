#include "broker/archive/journal/journal_reader.h"

#include <algorithm>
#include <utility>

#include "lib/base/parse_number.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

using object_store::ObjectStore;

constexpr size_t kSequenceDigits = 20;
constexpr size_t kBytesPerRead = 8 << 20;
constexpr size_t kMaxObjectBytes = size_t{2} << 30;
constexpr int64_t kParallelReads = 16;

// Adds the key and the remedy to an error of the format.
Status InObject(const Status& status, std::string_view key) {
  if (!absl::IsDataLoss(status)) return status;
  return DataLossError(
      "The journal is damaged at {}. {} Restore it from a backup or an earlier version in the bucket.", key,
      Message(status));
}

env::Task<void> ReadCommitInto(ObjectStore& store, int64_t sequence, StatusOr<JournalObject>* out) {
  *out = co_await ReadEitherCopy(store, kCommitPrefix, sequence);
}

// A `checkpoint` of -1 stands for the empty state before the first commit.
env::Task<StatusOr<LoadedJournal>> LoadFrom(ObjectStore& store, env::BlockingPool* pool, int64_t checkpoint,
                                            int64_t last) {
  StatusOr<JournalState> state = JournalState();
  if (checkpoint >= 0) {
    DOHLE_CO_ASSIGN_OR_RETURN(JournalObject object,
                              co_await ReadEitherCopy(store, kCheckpointPrefix, checkpoint));
    auto decode = [bytes = std::move(object.bytes)] { return Replay(JournalState(), bytes); };
    if (pool == nullptr) {
      state = decode();
    } else {
      state = co_await env::RunBlocking<StatusOr<JournalState>>(*pool, std::move(decode));
    }
    if (!state.ok()) co_return InObject(state.status(), JournalKey(kCheckpointPrefix, checkpoint));
  }
  LoadedJournal loaded;
  while (state->last.sequence < last) {
    const int64_t first = state->last.sequence + 1;
    std::vector<StatusOr<JournalObject>> commits(std::min(last - first, kParallelReads - 1) + 1);
    const auto read = [&](size_t i) {
      return ReadCommitInto(store, first + static_cast<int64_t>(i), &commits[i]);
    };
    co_await env::ForEachBounded(commits.size(), commits.size(), read);
    for (StatusOr<JournalObject>& commit : commits) {
      if (!commit.ok()) co_return commit.status();
      state = Replay(*std::move(state), commit->bytes);
      if (!state.ok()) co_return InObject(state.status(), JournalKey(kCommitPrefix, commit->header.sequence));
      if (last - first < 2 * kParallelReads) loaded.last_commits.push_back(*std::move(commit));
    }
  }
  loaded.state = *std::move(state);
  co_return loaded;
}

}  // namespace

std::string JournalKey(std::string_view prefix, int64_t sequence, bool copy) {
  return fmt::format("{}{:0{}}{}", prefix, sequence, kSequenceDigits, copy ? ".copy" : "");
}

env::Task<StatusOr<std::multiset<int64_t>>> ListSequences(ObjectStore& store, std::string_view prefix) {
  std::multiset<int64_t> sequences;
  object_store::ObjectPage page;
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store.List(std::string(prefix), page.next_token));
    for (const object_store::ObjectInfo& object : page.objects) {
      const std::string_view key = object.key;
      if (!key.starts_with(prefix)) continue;
      const int64_t sequence = ParseNumber<int64_t>(key.substr(prefix.size(), kSequenceDigits)).value_or(-1);
      if (sequence >= 0 && (key == JournalKey(prefix, sequence) || key == JournalKey(prefix, sequence, true)))
        sequences.insert(sequence);
    }
  } while (!page.next_token.empty());
  co_return sequences;
}

env::Task<StatusOr<JournalObject>> ReadJournalObject(ObjectStore& store, std::string key) {
  std::string bytes;
  for (bool more = true; more && bytes.size() <= kMaxObjectBytes;) {
    const StatusOr<std::string> piece = co_await store.Get(key, bytes.size(), kBytesPerRead);
    if (absl::IsNotFound(piece.status())) co_return InObject(DataLossError("The object is missing."), key);
    if (!piece.ok()) co_return piece.status();
    bytes += *piece;
    more = piece->size() == kBytesPerRead;
  }
  StatusOr<CommitHeader> header = DecodeCommitHeader(bytes);
  if (!header.ok()) co_return InObject(header.status(), key);
  if (key.find(JournalKey("/", header->sequence)) == std::string::npos)
    co_return InObject(DataLossError("The object has the content of another one."), key);
  co_return JournalObject{*std::move(header), std::move(bytes)};
}

// The copy comes first. If an original gets lost, a stale writer can put its own in that place.
env::Task<StatusOr<JournalObject>> ReadEitherCopy(ObjectStore& store, std::string_view prefix,
                                                  int64_t sequence) {
  StatusOr<JournalObject> copy = co_await ReadJournalObject(store, JournalKey(prefix, sequence, true));
  if (!absl::IsDataLoss(copy.status())) co_return copy;
  co_return co_await ReadJournalObject(store, JournalKey(prefix, sequence));
}

env::Task<StatusOr<LoadedJournal>> LoadJournal(ObjectStore& store, env::BlockingPool* pool) {
  // With this order, every commit that is deleted during the first listing has a checkpoint in the second.
  DOHLE_CO_ASSIGN_OR_RETURN(const auto commits, co_await ListSequences(store, kCommitPrefix));
  DOHLE_CO_ASSIGN_OR_RETURN(auto checkpoints, co_await ListSequences(store, kCheckpointPrefix));
  const int64_t newest_checkpoint = Newest(checkpoints);
  const int64_t last = std::max(Newest(commits), newest_checkpoint);
  Status damage;
  do {
    StatusOr<LoadedJournal> loaded = co_await LoadFrom(store, pool, Newest(checkpoints), last);
    if (!absl::IsDataLoss(loaded.status())) co_return loaded;
    damage.Update(loaded.status());
  } while (checkpoints.erase(Newest(checkpoints)) > 0);
  DOHLE_CO_ASSIGN_OR_RETURN(checkpoints, co_await ListSequences(store, kCheckpointPrefix));
  if (Newest(checkpoints) > newest_checkpoint)
    co_return UnavailableError("The journal changed while it was being read.");
  co_return damage;
}

env::Task<StatusOr<Catalog>> ReadCatalog(ObjectStore& store) {
  DOHLE_CO_ASSIGN_OR_RETURN(const LoadedJournal loaded, co_await LoadJournal(store, nullptr));
  co_return loaded.state.catalog;
}

}  // namespace dohle::archive
