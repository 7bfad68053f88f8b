#include "broker/archive/journal/garbage_collector.h"

#include <algorithm>
#include <vector>

#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

// These two limits bound the memory. Further garbage waits for a later pass.
constexpr size_t kMaxGarbage = 500'000;
constexpr size_t kMaxCondemned = 10'000;
constexpr size_t kParallelDeletes = 8;
// However short the delay is, a leader gets this much time to commit a chunk, or to report that it relies on
// one.
constexpr absl::Duration kMinOrphanAge = absl::Seconds(10);
constexpr absl::Duration kMinBusyInterval = absl::Seconds(1);
constexpr absl::Duration kMinIdleInterval = absl::Minutes(5);
// An idle cluster lists at most two pages of 1,000 chunks a minute, on average.
constexpr absl::Duration kIdleIntervalPerChunk = absl::Milliseconds(30);

}  // namespace

GarbageCollector::GarbageCollector(const JournalOptions& options, object_store::ObjectStore& store,
                                   JournalWriter& writer, const env::Clock& clock, MayDelete may_delete)
    : options_(options),
      store_(store),
      writer_(writer),
      clock_(clock),
      may_delete_(std::move(may_delete)),
      min_sequence_(writer.state().last.sequence),
      last_pass_(clock.Now()) {}

Status GarbageCollector::Admit(const PartitionId& partition, const Chunk& chunk) {
  const bool collected = chunk.sequence < min_sequence_ || condemned_.contains({chunk.sequence, chunk.nonce});
  if ((collected && options_.rules.refuse_collected_chunks) || chunk.sequence > writer_.state().last.sequence)
    return MakeStatus(StatusCode::kAborted,
                      "The chunk may have been collected, so it must be uploaded again.");
  garbage_since_.erase(ChunkKey(partition, chunk));
  return OkStatus();
}

env::MonotonicTime GarbageCollector::next_pass() const {
  if (last_pass_checkpoint_ < 0) return last_pass_;
  const bool busy = last_pass_checkpoint_ != writer_.state().last.sequence || !garbage_since_.empty();
  if (busy) return last_pass_ + std::max(options_.delete_delay / 2, kMinBusyInterval);
  return last_pass_ +
         std::max({options_.delete_delay, kMinIdleInterval, kIdleIntervalPerChunk * listed_chunks_});
}

void GarbageCollector::NoteGarbage(const std::string& key) {
  if (garbage_since_.size() < kMaxGarbage) garbage_since_.try_emplace(key, clock_.Now());
}

env::Task<Status> GarbageCollector::FindGarbage() {
  static constexpr std::string_view kPrefixes[] = {kCommitPrefix, kCheckpointPrefix};
  for (const std::string_view prefix : kPrefixes) {
    DOHLE_CO_ASSIGN_OR_RETURN(const auto sequences, co_await ListSequences(store_, prefix));
    for (const int64_t sequence : sequences) {
      if (sequence >= writer_.checkpoint()) break;
      NoteGarbage(JournalKey(prefix, sequence));
      NoteGarbage(JournalKey(prefix, sequence, true));
    }
  }
  listed_chunks_ = 0;
  object_store::ObjectPage page;
  do {
    DOHLE_CO_ASSIGN_OR_RETURN(page, co_await store_.List(std::string(kChunkPrefix), page.next_token));
    listed_chunks_ += page.objects.size();
    for (const object_store::ObjectInfo& object : page.objects) {
      const std::optional<ChunkName> name = ParseChunkKey(object.key);
      if (!name || writer_.Needs(*name)) continue;
      if (name->sequence > writer_.state().last.sequence) {
        co_return DataLossError(
            "The object {} is newer than the journal, which has therefore lost commits. Restore "
            "the journal, or move that object out of the prefix.",
            object.key);
      }
      if (options_.rules.collect_orphans) NoteGarbage(object.key);
    }
  } while (!page.next_token.empty());
  co_return OkStatus();
}

bool GarbageCollector::Condemn(const std::string& key) {
  const auto found = garbage_since_.find(key);
  if (found == garbage_since_.end()) return false;  // The chunk has been admitted since the listing.
  const absl::Duration age = clock_.Now() - found->second;
  if (age < options_.delete_delay || !may_delete_(nullptr)) return false;
  const std::optional<ChunkName> name = ParseChunkKey(key);
  if (!name) return true;
  const auto log = writer_.state().catalog.Find(name->partition);
  const bool extends_log = log == nullptr || name->base_offset >= log->end_offset();
  if (extends_log && (age < kMinOrphanAge || !may_delete_(&name->partition))) return false;
  condemned_.emplace(name->sequence, name->nonce);
  if (condemned_.size() > kMaxCondemned) {
    min_sequence_ = std::max(min_sequence_, condemned_.begin()->first + 1);
    condemned_.erase(condemned_.begin());
  }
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
  if (status.ok() && !garbage_since_.empty()) status = co_await writer_.CheckOwnership();
  if (!status.ok()) co_return status;
  std::vector<std::string> keys;
  keys.reserve(garbage_since_.size());
  for (const auto& [key, since] : garbage_since_) keys.push_back(key);
  const auto remove = [&](size_t i) { return DeleteIfDue(std::move(keys[i]), &status); };
  co_await env::ForEachBounded(keys.size(), kParallelDeletes, remove);
  if (!status.ok()) co_return status;
  last_pass_ = clock_.Now();
  last_pass_checkpoint_ = writer_.checkpoint();
  co_return OkStatus();
}

}  // namespace dohle::archive
