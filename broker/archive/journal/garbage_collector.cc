#include "broker/archive/journal/garbage_collector.h"

#include <algorithm>
#include <vector>

#include "broker/archive/catalog/backup_change.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

// These two limits bound the memory. Further garbage waits for a later pass.
constexpr size_t kMaxGarbage = 500'000;
constexpr size_t kMaxCondemned = 10'000;
constexpr size_t kParallelDeletes = 8;
constexpr int kMaxFruitlessPasses = 3;
// An unreferenced chunk that would extend its archived log is kept for at least this time, even if the
// configured delay is shorter. That gives the leader time to commit the chunk, or to report that the catalog
// lacks its records.
constexpr absl::Duration kMinOrphanAge = absl::Seconds(10);
constexpr absl::Duration kMinBusyInterval = absl::Seconds(1);
constexpr absl::Duration kMinIdleInterval = absl::Minutes(5);
// An idle cluster lists at most two pages of 1,000 chunks a minute, on average.
constexpr absl::Duration kIdleIntervalPerChunk = absl::Milliseconds(30);

// Returns the least size of each object in use.
std::map<PackId, uint64_t> NeededUploads(const JournalState& state) {
  std::map<PackId, uint64_t> sizes;
  ForEachRangeInUse(state.catalog, [&](const PackRange& range) {
    sizes[range.pack] = std::max(sizes[range.pack], uint64_t{range.position} + range.bytes);
  });
  ForEachChunkInUse(state.catalog, state.stray_topics, [&](const PartitionId&, const Chunk& chunk) {
    sizes[PackId{chunk.sequence, chunk.nonce}] = uint64_t{chunk.record_bytes} + chunk.footer_bytes;
  });
  return sizes;
}

}  // namespace

struct GarbageCollector::Pass {
  JournalState before;                           // The durable state when the pass began.
  StatusOr<JournalState> base = JournalState();  // The first base of that state's window.
  std::set<PackId> base_packs;
  // The chunks and packs that `before` needs, each with its minimum size. An entry is removed when a listing
  // shows the object with at least that size, so the remaining objects are missing or too short.
  std::map<PackId, uint64_t> unlisted;
};

GarbageCollector::GarbageCollector(const JournalOptions& options, object_store::ObjectStore& store,
                                   JournalWriter& writer, env::Env& env, MayDelete may_delete)
    : options_(options),
      store_(store),
      writer_(writer),
      clock_(env.clock),
      pool_(env.blocking_pool),
      may_delete_(std::move(may_delete)),
      min_sequence_(writer.state().last.sequence),
      last_pass_(env.clock.Now()) {
  DOHLE_CHECK(min_sequence_ >= 0);
}

Status GarbageCollector::Admit(const std::string& key, PackId id) {
  const bool collected = id.sequence < min_sequence_ || condemned_.contains(id);
  if ((collected && DOHLE_RULE(refuse_collected_chunks)) || id.sequence > writer_.state().last.sequence)
    return MakeStatus(StatusCode::kAborted,
                      "The object may have been collected, so it must be uploaded again.");
  garbage_since_.erase(key);
  return OkStatus();
}

env::MonotonicTime GarbageCollector::next_pass() const {
  if (last_pass_checkpoint_ < 0) return last_pass_;
  const bool busy = last_pass_checkpoint_ != writer_.state().last.sequence || has_garbage() || !damage_.ok();
  if (busy) return last_pass_ + std::max(options_.delete_delay / 2, kMinBusyInterval);
  return last_pass_ +
         std::max({options_.delete_delay, kMinIdleInterval, kIdleIntervalPerChunk * listed_uploads_});
}

void GarbageCollector::NoteGarbage(const std::string& key, env::MonotonicTime since) {
  if (garbage_since_.size() < kMaxGarbage) garbage_since_.try_emplace(key, since);
}

void GarbageCollector::NoteSuperseded(std::string_view prefix, const std::multiset<int64_t>& sequences) {
  const env::MonotonicTime now = clock_.Now();
  if (!sequences.empty()) superseded_since_.try_emplace(std::make_pair(prefix, Newest(sequences)), now);
  for (const int64_t sequence : sequences) {
    DOHLE_CHECK(sequence < writer_.checkpoint());
    const env::MonotonicTime since = superseded_since_.lower_bound(std::make_pair(prefix, sequence))->second;
    if (now - since < options_.delete_delay) continue;
    NoteGarbage(JournalKey(prefix, sequence), since);
    NoteGarbage(JournalKey(prefix, sequence, true), since);
  }
  std::erase_if(superseded_since_, [&](const auto& entry) {
    return entry.first.first == prefix && now - entry.second >= options_.delete_delay;
  });
}

int64_t GarbageCollector::KeepFrom(const Pass& pass) const {
  const Window& window = writer_.staged_state().window;
  const bool began_during_pass = !window.spans.empty() && window.start() > pass.before.last.sequence;
  if (!pass.base.ok() || began_during_pass) return 0;
  if (!DOHLE_RULE(collect_outside_window)) return kEndlessSequence;
  // Every object that was uploaded since the start of the window is kept, even if no commit refers to it. A
  // leader can upload packs for hours before it commits them.
  return std::min({pass.before.window.start(), pass.before.window.OldestUpload(), window.OldestUpload()});
}

env::Task<Status> GarbageCollector::ListUploads(std::string_view prefix, Pass& pass) {
  object_store::ObjectPage page;
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store_.List(std::string(prefix), page.next_token));
    listed_uploads_ += page.objects.size();
    const int64_t keep_from = KeepFrom(pass);
    for (const object_store::ObjectInfo& object : page.objects) {
      const std::optional<ChunkName> chunk = ParseChunkKey(object.key);
      const std::optional<PackId> id =
          chunk ? PackId{chunk->sequence, chunk->nonce} : ParsePackKey(object.key);
      if (!id) continue;
      const auto needed = pass.unlisted.find(*id);
      const bool was_needed = needed != pass.unlisted.end();
      if (was_needed && object.size_bytes >= needed->second) pass.unlisted.erase(needed);
      if (chunk ? writer_.Needs(*chunk) : was_needed) continue;
      if (id->sequence > writer_.state().last.sequence) co_return NewerObjectError(object.key);
      if (id->sequence >= keep_from || !DOHLE_RULE(collect_orphans)) continue;
      if (!(chunk ? RefersTo(pass.base->catalog, *chunk) : pass.base_packs.contains(*id)))
        NoteGarbage(object.key, clock_.Now());
    }
  } while (!page.next_token.empty());
  co_return OkStatus();
}

env::Task<Status> GarbageCollector::FindGarbage() {
  Pass pass{writer_.state()};
  const int64_t start = pass.before.window.start();
  static constexpr std::string_view kPrefixes[] = {kCommitPrefix, kCheckpointPrefix, kBasePrefix};
  for (const std::string_view prefix : kPrefixes) {
    const int64_t end =
        std::min(writer_.checkpoint(), prefix == kCheckpointPrefix ? kEndlessSequence : start);
    DOHLE_CO_ASSIGN_OR_RETURN(const auto sequences, co_await ListSequences(store_, prefix, end));
    NoteSuperseded(prefix, sequences);
  }
  if (start != kEndlessSequence) pass.base = co_await ReadState(store_, &pool_, kBasePrefix, start);
  if (pass.base.ok()) {
    auto packs = [catalog = pass.base->catalog] { return PacksOf(catalog); };
    pass.base_packs = co_await env::RunBlocking<std::set<PackId>>(pool_, std::move(packs));
  } else if (!IsUnreadable(pass.base.status())) {
    co_return pass.base.status();
  }
  auto needed = [state = pass.before] { return NeededUploads(state); };
  pass.unlisted = co_await env::RunBlocking<std::map<PackId, uint64_t>>(pool_, std::move(needed));
  listed_uploads_ = 0;
  Status status = co_await ListUploads(kChunkPrefix, pass);
  if (status.ok()) status = co_await ListUploads(kPackPrefix, pass);
  // Before acting on the listing, check that no other controller has taken the journal over. Such a
  // controller may have deleted the objects that seem to be missing.
  if (status.ok() && (has_garbage() || !pass.unlisted.empty() || !pass.base.ok()))
    status = co_await writer_.CheckOwnership();
  if (!status.ok()) co_return status;
  damage_ = pass.before.catalog.point == nullptr ? OkStatus() : pass.base.status();
  for (const auto& [id, bytes] : pass.unlisted) suspects_.insert(id);
  co_return OkStatus();
}

bool GarbageCollector::Condemn(const std::string& key) {
  const auto found = garbage_since_.find(key);
  if (found == garbage_since_.end()) return false;  // The object has been admitted since the listing.
  const absl::Duration age = clock_.Now() - found->second;
  if (age < options_.delete_delay || !may_delete_(nullptr)) return false;
  if (const std::optional<ChunkName> name = ParseChunkKey(key)) {
    const auto log = writer_.state().catalog.Find(name->partition);
    // The catalog cannot refer to this chunk, because Admit() removes a key from the list of garbage before
    // the key is committed.
    const Chunk* live = log == nullptr ? nullptr : log->Find(std::max(name->base_offset, log->start_offset));
    DOHLE_CHECK(live == nullptr || ChunkKey(name->partition, *live) != key);
    const bool extends_log = log == nullptr || name->base_offset >= log->end_offset();
    if (extends_log && (age < kMinOrphanAge || !may_delete_(&name->partition))) return false;
    condemned_.insert({name->sequence, name->nonce});
  } else if (const std::optional<PackId> pack = ParsePackKey(key)) {
    condemned_.insert(*pack);
  }
  if (condemned_.size() > kMaxCondemned) {
    min_sequence_ = std::max(min_sequence_, condemned_.begin()->sequence + 1);
    condemned_.erase(condemned_.begin());
  }
  DOHLE_CHECK(condemned_.size() <= kMaxCondemned);
  return true;
}

env::Task<void> GarbageCollector::DeleteIfDue(std::string key, Status* result) {
  if (!result->ok() || !Condemn(key)) co_return;
  const Status deleted = co_await store_.Delete(key);
  if (deleted.ok()) garbage_since_.erase(key);
  result->Update(deleted);
}

env::Task<Status> GarbageCollector::RunPass() {
  Status status = co_await FindGarbage();
  if (!status.ok()) co_return status;
  std::vector<std::string> keys;
  keys.reserve(garbage_since_.size());
  for (const auto& [key, since] : garbage_since_) keys.push_back(key);
  // After a failed deletion, only the remaining objects in the same top-level directory are skipped. An
  // object lock on the bucket can still protect recent checkpoints while old packs can already be deleted.
  std::map<std::string, Status> results;
  const auto remove = [&](size_t i) {
    return DeleteIfDue(keys[i], &results[keys[i].substr(0, keys[i].find('/'))]);
  };
  co_await env::ForEachBounded(keys.size(), kParallelDeletes, remove);
  for (const auto& [directory, result] : results) status.Update(result);
  fruitless_passes_ = status.ok() || garbage_since_.size() < keys.size() ? 0 : fruitless_passes_ + 1;
  if (!status.ok() && fruitless_passes_ < kMaxFruitlessPasses) co_return status;
  deletion_error_ = status;
  last_pass_ = clock_.Now();
  last_pass_checkpoint_ = writer_.checkpoint();
  co_return OkStatus();
}

}  // namespace dohle::archive
