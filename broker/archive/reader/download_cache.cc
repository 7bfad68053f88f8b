#include "broker/archive/reader/download_cache.h"

#include <algorithm>

#include "broker/archive/chunk/object_check.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

constexpr size_t kMaxConcurrentDownloads = 32;
constexpr size_t kMaxQueuedDownloads = 10'000;
constexpr uint64_t kMaxDownloadBytes = 4 << 20;
constexpr uint64_t kEntryOverheadBytes = 1024;
// The read-ahead for one reader is split into at least kMinPartsAhead and at most kMaxPartsAhead parallel
// downloads.
constexpr uint64_t kMinPartsAhead = 4;
constexpr int kMaxPartsAhead = 64;

// If no reader asks for an entry, it leaves the stages kQueued, kExpected, kOverdue and kSpare after these
// times.
constexpr absl::Duration kQueuedTime = absl::Seconds(60);
constexpr absl::Duration kExpectedTime = absl::Seconds(2);
constexpr absl::Duration kOverdueTime = absl::Seconds(10);
constexpr absl::Duration kSpareTime = absl::Seconds(30);

}  // namespace

void WaitingReaders::Add(const std::shared_ptr<env::OneShot<bool>>& signal) {
  std::erase_if(signals_, [](const auto& weak) { return weak.expired(); });
  signals_.push_back(signal);
}

void WaitingReaders::NotifyAll() {
  for (const auto& weak : std::exchange(signals_, {})) {
    if (const auto signal = weak.lock()) signal->Set(true);
  }
}

std::string_view ChunkPart::Block(size_t index) const {
  const size_t at = index - first_block;
  if (at + 1 >= blocks.size()) return {};
  const size_t position = std::min<size_t>(bytes.size(), blocks[at].end_position - blocks[0].end_position);
  return std::string_view(bytes).substr(position, blocks[at + 1].end_position - blocks[at].end_position);
}

struct DownloadCache::Entry : ChunkPart {
  Entry(Key id, const Chunk& of) : key(std::move(id)), chunk(of) {}

  static Key KeyOf(const PartitionId& partition, const Chunk& chunk, int64_t block) {
    return {{partition, chunk.base_offset, chunk.sequence, chunk.nonce}, block};
  }
  const PartitionId& partition() const { return std::get<PartitionId>(key.first); }
  bool is_footer() const { return key.second < 0; }
  size_t end_block() const { return first_block + blocks.size() - 1; }
  uint64_t charge() const { return length + kEntryOverheadBytes; }

  // Stores the downloaded bytes, and counts the intact blocks before the first damaged one.
  Status Accept(std::string downloaded, size_t& intact) {
    if (is_footer()) {
      DOHLE_ASSIGN_OR_RETURN(footer, DecodeFooter(downloaded, partition(), chunk));
      return OkStatus();
    }
    bytes = std::move(downloaded);
    for (; intact + 1 < blocks.size(); ++intact) {
      if (!BlockIsIntact(Block(first_block + intact), blocks[intact], blocks[intact + 1],
                         DOHLE_RULE(verify_downloads)))
        return DataLossError("the block at position {} does not match its checksum",
                             blocks[intact].end_position);
    }
    return OkStatus();
  }

  const Key key;
  const Chunk chunk;
  uint64_t position = 0;
  uint64_t length = 0;
  Stage stage = kRemoved;
  ClientCharge queue_place;
  std::list<Entry*>::iterator place;
  env::MonotonicTime since;
  Status failure;
  WaitingReaders waiting;
};

DownloadCache::DownloadCache(env::Env& env, object_store::ObjectStore& store, CatalogClient& catalog,
                             const ReaderOptions& options)
    : clock_(env.clock),
      executor_(*env.executors.back()),
      pool_(env.blocking_pool),
      store_(store),
      catalog_(catalog),
      capacity_bytes_(options.cache_bytes),
      throttle_(env.clock, options.max_bytes_per_second),
      queue_places_(kMaxQueuedDownloads, kMaxQueuedDownloads / 8 * 7) {}

DownloadCache::~DownloadCache() {
  // A caller may still hold a queued entry after this destructor. Release the entries' places in the queue
  // now, while `queue_places_` still exists.
  for (Entry* entry : stages_[kQueued]) entry->queue_place.ShrinkTo(0);
}

DownloadCache::Part DownloadCache::Footer(const PartitionId& partition, const Chunk& chunk, bool download,
                                          std::string_view client) {
  const MutexLock lock(mutex_);
  return FindFooter(partition, chunk, download ? Need::kNow : Need::kIfCached, client);
}

DownloadCache::Part DownloadCache::Blocks(const Chunk& chunk, const ChunkFooter& footer, size_t index,
                                          uint64_t download_bytes, std::string_view client) {
  const MutexLock lock(mutex_);
  return FindBlocks(chunk, footer, index, download_bytes, download_bytes > 0 ? Need::kNow : Need::kIfCached,
                    client);
}

env::Task<Status> DownloadCache::Wait(Part part, absl::Duration timeout) {
  Entry& entry = static_cast<Entry&>(*part);
  const auto done = std::make_shared<env::OneShot<bool>>();
  {
    const MutexLock lock(mutex_);
    entry.waiting.Add(done);
    if (entry.stage > kLoading) entry.waiting.NotifyAll();
  }
  co_await done->WaitFor(timeout);
  const MutexLock lock(mutex_);
  if (entry.ready || !entry.failure.ok()) co_return entry.failure;
  if (entry.stage != kLoading)
    co_return absl::ResourceExhaustedError(
        "The download waits for other downloads, for memory or for the quota.");
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "The object store has not delivered {} in time.",
                       ChunkKey(entry.partition(), entry.chunk));
}

void DownloadCache::Release(const Part& part) {
  Entry& entry = static_cast<Entry&>(*part);
  const MutexLock lock(mutex_);
  if (entry.stage != kRemoved) Move(entry, kSpare);
  if (!stages_[kQueued].empty()) changed_.Notify();
}

void DownloadCache::ReadAhead(const PartitionId& partition, const ArchivedLog& log, Offset offset, Offset end,
                              uint64_t window_bytes) {
  const MutexLock lock(mutex_);
  uint64_t covered_bytes = 0;
  for (int parts = 0; parts < kMaxPartsAhead && covered_bytes < window_bytes && offset < end; ++parts) {
    const Chunk* chunk = log.Find(offset);
    const auto index = chunk == nullptr ? nullptr : FindFooter(partition, *chunk, Need::kSoon, "");
    if (index == nullptr) return;
    // If the footer has not arrived, the chunk's blocks are unknown. Count the whole chunk towards the
    // read-ahead, and leave its blocks to a later call.
    if (!index->ready) covered_bytes += chunk->record_bytes;
    if (!index->ready || index->footer.BlockOf(offset) == index->footer.blocks.size()) {
      offset = chunk->end_offset;
      continue;
    }
    const size_t block = index->footer.BlockOf(offset);
    const auto entry =
        FindBlocks(*chunk, index->footer, block, window_bytes / kMinPartsAhead, Need::kSoon, "");
    if (entry == nullptr) return;
    covered_bytes += entry->blocks.back().end_position - index->footer.Before(block).end_position;
    offset = std::min(entry->blocks.back().end_offset, chunk->end_offset);
  }
}

uint64_t DownloadCache::size_bytes() const {
  const MutexLock lock(mutex_);
  return used_bytes();
}

env::Task<void> DownloadCache::Stop() {
  {
    const MutexLock lock(mutex_);
    throttle_.Stop();
    while (!entries_.empty()) Move(*entries_.begin()->second, kRemoved);
    DOHLE_CHECK(used_bytes() == 0);
  }
  changed_.Notify();
  co_await running_.WaitUntilIdle();
}

// Starts the queued downloads and ages the entries. It ends when the cache is empty, so an idle broker has no timer.
env::Task<void> DownloadCache::Dispatch(env::RunningTasks::Hold) {
  while (true) {
    std::shared_ptr<Entry> next;
    bool has_queue = false;
    {
      const MutexLock lock(mutex_);
      Expire();
      dispatching_ = !entries_.empty();
      if (!dispatching_) co_return;
      has_queue = !stages_[kQueued].empty();
      Entry* first =
          has_queue && stages_[kLoading].size() < kMaxConcurrentDownloads ? &NextInQueue() : nullptr;
      if (first != nullptr && MakeRoom(*first)) {
        next = entries_.at(first->key);
        last_client_ = first->queue_place.client();
        Move(*next, kLoading);
      }
    }
    if (next == nullptr) {
      co_await changed_.WaitFor(has_queue ? absl::Milliseconds(20) : kExpectedTime);
      continue;
    }
    const uint64_t length = next->length;
    env::Spawn(executor_, Load(std::move(next), running_.Take()));
    co_await throttle_.Consume(length);
  }
}

env::Task<void> DownloadCache::Load(std::shared_ptr<Entry> entry, env::RunningTasks::Hold) {
  const std::string key = ChunkKey(entry->partition(), entry->chunk);
  StatusOr<std::string> bytes =
      co_await store_.Get(key, entry->position, std::max<uint64_t>(1, entry->length));
  Status status = bytes.status();
  size_t intact = 0;
  if (status.ok()) {
    auto accept = [&] { return entry->Accept(*std::move(bytes), intact); };
    status = co_await env::RunBlocking<Status>(pool_, accept);
    if (!status.ok())
      status = MakeStatus(status.code(), "The object {} is unusable, because {}.", key, Message(status));
  }
  if (IndicatesUnusableObject(status)) catalog_.Suspect({entry->chunk.sequence, entry->chunk.nonce});
  const MutexLock lock(mutex_);
  if (entry->stage == kRemoved) co_return;
  DOHLE_CHECK(entry->stage == kLoading && !entry->ready);
  // If the download has a damaged block, keep the intact blocks before it. A reader that needs the damaged
  // block downloads it again.
  if (intact > 0) entry->blocks.resize(intact + 1);
  if (intact == 0) entry->failure = status;
  entry->ready = entry->failure.ok();
  Move(*entry, entry->ready ? kExpected : kRemoved);
  changed_.Notify();
}

std::shared_ptr<DownloadCache::Entry> DownloadCache::FindFooter(const PartitionId& partition,
                                                                const Chunk& chunk, Need need,
                                                                std::string_view client) {
  const Key key = Entry::KeyOf(partition, chunk, -1);
  if (const auto found = entries_.find(key); found != entries_.end()) return Renew(found->second);
  if (need == Need::kIfCached) return nullptr;
  auto entry = std::make_shared<Entry>(key, chunk);
  entry->position = chunk.record_bytes;
  entry->length = chunk.footer_bytes;
  return Enqueue(std::move(entry), need, client);
}

std::shared_ptr<DownloadCache::Entry> DownloadCache::FindBlocks(const Chunk& chunk, const ChunkFooter& footer,
                                                                size_t index, uint64_t download_bytes,
                                                                Need need, std::string_view client) {
  DOHLE_CHECK(index < footer.blocks.size());
  const Key key = Entry::KeyOf(footer.partition, chunk, static_cast<int64_t>(index));
  const auto after = entries_.upper_bound(key);
  if (after != entries_.begin()) {
    const std::shared_ptr<Entry>& before = std::prev(after)->second;
    if (before->key.first == key.first && !before->is_footer() && index < before->end_block())
      return Renew(before);
  }
  if (need == Need::kIfCached) return nullptr;
  const bool followed = after != entries_.end() && after->first.first == key.first;
  const size_t end = followed ? after->second->first_block : footer.blocks.size();
  DOHLE_CHECK(index < end);
  auto entry = std::make_shared<Entry>(key, chunk);
  entry->first_block = index;
  entry->blocks = {footer.Before(index), footer.blocks[index]};
  entry->position = entry->blocks.front().end_position;
  const uint64_t limit = entry->position + std::min(download_bytes, kMaxDownloadBytes);
  for (size_t i = index + 1; i < end && footer.blocks[i].end_position <= limit; ++i)
    entry->blocks.push_back(footer.blocks[i]);
  entry->length = entry->blocks.back().end_position - entry->position;
  return Enqueue(std::move(entry), need, client);
}

std::shared_ptr<DownloadCache::Entry> DownloadCache::Renew(std::shared_ptr<Entry> entry) {
  entry->since = clock_.Now();
  if (entry->ready) Move(*entry, kExpected);
  return entry;
}

std::shared_ptr<DownloadCache::Entry> DownloadCache::Enqueue(std::shared_ptr<Entry> entry, Need need,
                                                             std::string_view client) {
  std::list<Entry*>& queue = stages_[kQueued];
  // Skip a read-ahead if it would fill more than three quarters of the cache, or if the queue is already
  // long. The last quarter is reserved for readers that are waiting.
  const uint64_t needed_bytes = used_bytes() - stage_bytes_[kSpare] + stage_bytes_[kQueued] + entry->charge();
  if (need == Need::kSoon &&
      (needed_bytes > capacity_bytes_ / 4 * 3 || queue.size() >= kMaxConcurrentDownloads))
    return nullptr;
  if (throttle_.stopped() || !entry->queue_place.TrySet(queue_places_, client, 1))
    return entry;  // Wait() reports the refusal.
  DOHLE_CHECK(!entries_.contains(entry->key));
  entries_.emplace(entry->key, entry);
  Move(*entry, kQueued);
  // A footer for a waiting reader goes to the front of the queue. The reader needs the footer and a block at
  // the same time, and could otherwise lose one of them to eviction while it waits for the other.
  if (entry->is_footer() && need == Need::kNow) queue.splice(queue.begin(), queue, entry->place);
  changed_.Notify();
  if (!std::exchange(dispatching_, true))
    executor_.Post(
        [this, hold = running_.Take()]() mutable { env::Spawn(executor_, Dispatch(std::move(hold))); });
  return entry;
}

DownloadCache::Entry& DownloadCache::NextInQueue() const {
  DOHLE_CHECK(!stages_[kQueued].empty());
  for (Entry* entry : stages_[kQueued]) {
    if (entry->queue_place.client() != last_client_) return *entry;
  }
  return *stages_[kQueued].front();
}

void DownloadCache::Move(Entry& entry, Stage stage) {
  uint64_t& used = entry.is_footer() ? footer_bytes_ : record_bytes_;
  if (entry.stage != kRemoved) {
    DOHLE_CHECK(stage_bytes_[entry.stage] >= entry.charge());
    DOHLE_CHECK(entry.stage == kQueued || used >= entry.charge());
    stages_[entry.stage].erase(entry.place);
    stage_bytes_[entry.stage] -= entry.charge();
    if (entry.stage != kQueued) used -= entry.charge();
  }
  if (stage != kQueued) entry.queue_place.ShrinkTo(0);
  entry.stage = stage;
  entry.since = clock_.Now();
  if (stage > kLoading) entry.waiting.NotifyAll();
  if (stage == kRemoved) {
    entries_.erase(entries_.find(entry.key));
    return;
  }
  entry.place = stages_[stage].insert(stages_[stage].end(), &entry);
  stage_bytes_[stage] += entry.charge();
  if (stage != kQueued) used += entry.charge();
}

void DownloadCache::Expire() {
  const auto expire = [this, now = clock_.Now()](Stage from, absl::Duration time, Stage to) {
    mutex_.AssertHeld();
    while (!stages_[from].empty() && now - stages_[from].front()->since >= time)
      Move(*stages_[from].front(), to);
  };
  expire(kQueued, kQueuedTime, kRemoved);
  expire(kExpected, kExpectedTime, kOverdue);
  expire(kOverdue, kOverdueTime, kSpare);
  expire(kSpare, kSpareTime, kRemoved);
}

bool DownloadCache::MakeRoom(const Entry& entry) {
  const auto fits = [&] {
    mutex_.AssertHeld();
    return used_bytes() + entry.charge() <= capacity_bytes_;
  };
  for (const Stage stage : {kSpare, kOverdue}) {
    for (auto next = stages_[stage].begin(); next != stages_[stage].end() && !fits();) {
      Entry& victim = **next++;
      if (entries_.at(victim.key).use_count() == 1) Move(victim, kRemoved);
    }
  }
  // Even if the entry does not fit, the cache always admits one footer and one part with records. Otherwise a
  // batch that is larger than the cache could never be read.
  return fits() || (entry.is_footer() ? footer_bytes_ : record_bytes_) == 0;
}

}  // namespace dohle::archive
