#include "broker/archive/reader/archive_reader.h"

#include <algorithm>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/reader/chunk_access.h"
#include "broker/storage/gap_filling.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/mutex.h"
#include "lib/env/limited_log.h"
#include "lib/env/memory_file.h"
#include "lib/env/with_timeout.h"

namespace dohle::archive {
namespace {

using storage::RemoteReadPlan;

constexpr absl::Duration kLoadTimeout = absl::Seconds(30);
// After a read has failed, further fetches of that offset get the same error for this long without a new
// attempt. Clients that retry quickly would otherwise flood the store.
constexpr absl::Duration kRetryPause = absl::Seconds(1);
// A consumer that pauses this long between fetches counts as idle. It gets little read-ahead, which leaves
// its share of the cache to the others.
constexpr absl::Duration kIdleTime = absl::Milliseconds(500);
constexpr absl::Duration kCursorLifetime = absl::Seconds(10);
constexpr int64_t kLastErrorLifetimeMs = 300'000;
constexpr size_t kMaxCursors = 20'000;

// The cache reads ahead by this multiple of the bytes that a consumer has read sequentially so far. A
// consumer that reads only a little therefore causes few wasted downloads.
constexpr uint64_t kWindowPerConsumedByte = 8;
constexpr uint64_t kMaxWindowBytes = 64 << 20;
constexpr uint64_t kRecallBytes = 4 << 20;
// The size of a response while other responses hold too much memory.
constexpr uint64_t kReducedResponseBytes = 256 << 10;

Status StoppedError() { return UnavailableError("The broker is shutting down."); }

}  // namespace

class ArchiveReader::Core {
 public:
  Core(env::Env& env, object_store::ObjectStore& store, CatalogClient& catalog, const ReaderOptions& options)
      : clock_(env.clock),
        executor_(*env.executors.back()),
        store_(store),
        catalog_(catalog),
        cache_bytes_(options.cache_bytes),
        cache_(env, store, catalog, options) {}

  // Keeps the counters of a topic for as long as one of its logs is open.
  void CountOpenLogs(TopicId topic, int change) {
    const MutexLock lock(mutex_);
    topics_[topic].open_logs += change;
    DOHLE_CHECK(topics_[topic].open_logs >= 0);
    if (topics_[topic].open_logs == 0) topics_.erase(topic);
  }

  StatusOr<std::optional<storage::ReadResult>> TryRead(const PartitionId& partition,
                                                       const RemoteReadPlan& plan,
                                                       const std::shared_ptr<env::OneShot<bool>>& ready) {
    const env::RunningTasks::Hold hold = running_.Take();
    if (stopped_) return StoppedError();
    const storage::ReadOptions& options = plan.options;
    uint64_t max_bytes = options.max_bytes;
    // If unsent responses hold too much memory, for example because clients do not read them, new responses
    // are made smaller. Each fetch can still get at least one batch, so that other consumers keep making
    // progress.
    if (*response_bytes_ > cache_bytes_ / 4)
      max_bytes = options.min_one_batch ? std::min(max_bytes, kReducedResponseBytes) : 0;
    storage::ReadResult result;
    if (options.offset >= options.upper_bound ||
        (max_bytes < kafka::kBatchHeaderSize && !options.min_one_batch))
      return result;
    const auto log = FindOrEmpty(catalog_.Current().get(), partition);
    const ChunkAccess access{cache_, partition, *log, plan};
    StatusOr<LocatedBatches> located = LocateBatches(access, max_bytes, /*download_bytes=*/0);
    if (!located.ok() || !located->found) {
      if (ready != nullptr) DOHLE_RETURN_IF_ERROR(BeginLoad(partition, plan, ready));
      return std::nullopt;
    }
    if (located->end_offset == options.offset) return result;
    std::string records = Consume(access, *located);
    // If compaction has removed all records in the range, return an empty batch that spans it. A consumer
    // advances its position only when it receives a batch.
    if (records.empty()) records = storage::EmptyBatch(options.offset, located->end_offset, plan.epochs);
    result.records = ToResponse(std::move(records));
    result.has_more = located->end_offset < options.upper_bound;
    result.aborted = std::move(located->aborted);
    Count(partition, {.fetches = 1, .fetched_bytes = result.records.length});
    return result;
  }

  env::Task<storage::TimestampSearch::Result> Search(PartitionId partition, const RemoteReadPlan& plan,
                                                     storage::RemoteSearch search) {
    if (plan.options.offset >= plan.options.upper_bound) co_return std::nullopt;
    const env::MonotonicTime deadline = clock_.Now() + search.timeout;
    auto attempt = [&](ChunkAccess access) { return SearchChunks(access, search, clock_, deadline); };
    auto found =
        co_await WithCatalog<std::optional<storage::TimestampedOffset>>(partition, plan, deadline, attempt);
    const Position position{partition, kNoOffset};
    // A timeout is not reported as a problem of the store, because the client has chosen its length.
    if (!found.ok() && clock_.Now() >= deadline)
      co_return absl::DeadlineExceededError(found.status().message());
    if (!found.ok()) co_return Report(position, found.status());
    ClearError(position, Offset(0));
    co_return found;
  }

  // Waits until the plan's first batch is cached. Returns the batches only if `consume` is true.
  env::Task<StatusOr<DownloadedBatches>> Download(PartitionId partition, RemoteReadPlan plan, bool consume) {
    const env::MonotonicTime deadline = clock_.Now() + kLoadTimeout;
    auto attempt = [&](ChunkAccess access) { return AwaitBatches(access, consume, deadline); };
    StatusOr<DownloadedBatches> batches =
        co_await WithCatalog<DownloadedBatches>(partition, plan, deadline, attempt);
    if (batches.ok()) co_return batches;
    // If the download for a fetch has spent the whole time in the queue, for example because of the quota,
    // that is no error. The consumer's next fetch continues to wait.
    if (!consume && absl::IsResourceExhausted(batches.status()) && clock_.Now() >= deadline)
      co_return DownloadedBatches();
    co_return Report({partition, plan.options.offset}, batches.status());
  }

  env::Task<StatusOr<ChunkFooter>> DownloadFooter(PartitionId partition, Chunk chunk) {
    const env::RunningTasks::Hold hold = running_.Take();
    if (stopped_) co_return StoppedError();
    const Position position{partition, chunk.end_offset - 1};
    DownloadCache::Part part = cache_.Footer(partition, chunk, /*download=*/true, "");
    const Status loaded = co_await cache_.Wait(part, kLoadTimeout);
    if (!loaded.ok()) co_return Report(position, loaded);
    ChunkFooter footer = std::exchange(part, nullptr)->footer;
    if (footer.snapshot_bytes == 0) co_return footer;
    const std::string key = ChunkKey(partition, chunk);
    StatusOr<std::string> snapshot =
        co_await store_.Get(key, uint64_t{chunk.record_bytes} + chunk.footer_bytes, footer.snapshot_bytes);
    if (snapshot.ok() && Crc32c(*snapshot) != footer.snapshot_crc)
      snapshot = DataLossError("The producer snapshot in {} does not match its checksum.", key);
    if (IndicatesUnusableObject(snapshot.status())) catalog_.Suspect({chunk.sequence, chunk.nonce});
    if (!snapshot.ok()) co_return Report(position, snapshot.status());
    footer.producer_snapshot = *std::move(snapshot);
    co_return footer;
  }

  ReaderStats stats() const {
    ReaderStats stats;
    stats.cache_bytes = cache_.size_bytes();
    stats.quota_waits = cache_.quota().waits();
    const MutexLock lock(mutex_);
    static_cast<ReadCounts&>(stats) = total_;
    for (const auto& [id, topic] : topics_) stats.topics.emplace(id, topic.counts);
    if (clock_.WallTimeMs() - last_error_time_ms_ < kLastErrorLifetimeMs) stats.last_error = last_error_;
    return stats;
  }

  env::Task<void> Stop() {
    stopped_ = true;
    co_await cache_.Stop();
    co_await running_.WaitUntilIdle();
  }

 private:
  using Position = std::pair<PartitionId, Offset>;
  // The state of the consumers that are expected to read at one offset of a partition. It is used to detect
  // sequential reads for the read-ahead. Fetches do not identify their consumer, so a read counts as
  // sequential if it begins where another one has ended.
  struct Cursor {
    absl::Duration IdleFor(env::MonotonicTime now) const {
      return loading ? absl::ZeroDuration() : now - changed_at;
    }

    uint64_t consumed_bytes = 0;
    env::MonotonicTime changed_at;
    bool loading = false;
    WaitingReaders waiting;
    Status failure;
    ClientCharge charge;
  };
  struct Topic {
    int open_logs = 0;
    ReadCounts counts;
  };

  // Runs `attempt`, and retries once with a refreshed catalog if records are missing or damaged.
  template <typename T>
  env::Task<StatusOr<T>> WithCatalog(const PartitionId& partition, const RemoteReadPlan& plan,
                                     env::MonotonicTime deadline,
                                     absl::FunctionRef<env::Task<StatusOr<T>>(ChunkAccess)> attempt) {
    const env::RunningTasks::Hold hold = running_.Take();
    if (stopped_) co_return StoppedError();
    std::shared_ptr<const ArchivedLog> log = FindOrEmpty(catalog_.Current().get(), partition);
    for (bool refreshed = false;; refreshed = true) {
      const ChunkAccess access{cache_, partition, *log, plan};
      StatusOr<T> result = co_await attempt(access);
      if (refreshed || !(absl::IsNotFound(result.status()) || absl::IsDataLoss(result.status())))
        co_return result;
      const auto catalog = co_await env::WithTimeout(deadline - clock_.Now(), Refresh(running_.Take()));
      if (!catalog.ok())
        co_return UnavailableError("The catalog is unavailable: {}", Message(catalog.status()));
      log = FindOrEmpty(catalog->get(), partition);
    }
  }

  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh(env::RunningTasks::Hold) {
    co_return co_await catalog_.Refresh();
  }

  env::Task<StatusOr<DownloadedBatches>> AwaitBatches(ChunkAccess access, bool consume,
                                                      env::MonotonicTime deadline) {
    const uint64_t max_bytes = access.plan.options.max_bytes;
    while (true) {
      const uint64_t download_bytes = std::max<uint64_t>(1, std::min(max_bytes, FairShare()));
      DOHLE_CO_ASSIGN_OR_RETURN(LocatedBatches located,
                                LocateBatches(access, consume ? max_bytes : 0, download_bytes));
      if (located.found)
        co_return DownloadedBatches{consume ? Consume(access, located) : "", located.end_offset};
      DOHLE_CO_RETURN_IF_ERROR(co_await cache_.Wait(located.missing, deadline - clock_.Now()));
    }
  }

  // Starts a task that downloads the batches at the plan's offset into the cache, unless such a task is
  // running. `ready` is set when that task ends. If the download has just failed, the method returns that
  // error instead.
  Status BeginLoad(const PartitionId& partition, const RemoteReadPlan& plan,
                   const std::shared_ptr<env::OneShot<bool>>& ready) {
    {
      const MutexLock lock(mutex_);
      Cursor* cursor = CursorAt({partition, plan.options.offset}, plan.client, /*eighths=*/8);
      if (cursor == nullptr) return UnavailableError("Too many consumers are waiting for remote records.");
      if (!cursor->failure.ok() && clock_.Now() - cursor->changed_at < kRetryPause) return cursor->failure;
      cursor->waiting.Add(ready);
      if (std::exchange(cursor->loading, true)) return OkStatus();
    }
    // The task gets a copy of the plan without its pointer to the remote log. That log owns this object, so
    // the task must not keep it alive.
    env::Spawn(executor_, Load(partition, {nullptr, plan.options, plan.local_start, plan.epochs, plan.client},
                               running_.Take()));
    return OkStatus();
  }

  env::Task<void> Load(PartitionId partition, RemoteReadPlan plan, env::RunningTasks::Hold) {
    const Position position{partition, plan.options.offset};
    const StatusOr<DownloadedBatches> loaded =
        co_await Download(partition, std::move(plan), /*consume=*/false);
    const MutexLock lock(mutex_);
    Cursor& cursor = cursors_.at(position);
    DOHLE_CHECK(cursor.loading);
    cursor.loading = false;
    cursor.failure = loaded.status();
    cursor.changed_at = clock_.Now();
    cursor.waiting.NotifyAll();
  }

  // Copies the batches out of the cache, and prepares the read that follows them.
  std::string Consume(const ChunkAccess& access, LocatedBatches& located) {
    std::string records;
    records.reserve(located.bytes);
    for (const std::string_view piece : located.pieces) records += piece;
    DOHLE_CHECK(located.found && records.size() == located.bytes);
    for (const DownloadCache::Part& part : located.parts) cache_.Release(part);
    const Position position{access.partition, access.plan.options.offset};
    ClearError(position, located.end_offset);
    uint64_t earlier_bytes = 0;
    {
      const MutexLock lock(mutex_);
      if (const auto found = cursors_.find(position); found != cursors_.end()) {
        earlier_bytes = found->second.consumed_bytes;
        if (found->second.IdleFor(clock_.Now()) >= kIdleTime)
          earlier_bytes = std::min(earlier_bytes, located.bytes / kWindowPerConsumedByte);
        if (!found->second.loading) cursors_.erase(found);
      }
      if (located.end_offset >= access.end()) return records;
      // A cursor that only serves the read-ahead may use half of the limit. The other half is reserved for
      // fetches that wait for a download.
      if (Cursor* next = CursorAt({access.partition, located.end_offset}, access.plan.client, /*eighths=*/4))
        next->consumed_bytes = std::max(next->consumed_bytes, earlier_bytes + located.bytes);
    }
    cache_.ReadAhead(access.partition, access.log, located.end_offset, access.end(),
                     std::min(earlier_bytes * kWindowPerConsumedByte, FairShare()));
    return records;
  }

  // Returns the cursor at `position`, and creates it if necessary. Returns null if a new cursor would exceed
  // the fraction `eighths` / 8 of the total limit on cursors, or of the limit for `client`.
  Cursor* CursorAt(const Position& position, std::string_view client, size_t eighths)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const env::MonotonicTime now = clock_.Now();
    if (now - pruned_at_ >= kIdleTime) {
      pruned_at_ = now;
      std::erase_if(cursors_,
                    [now](const auto& entry) { return entry.second.IdleFor(now) >= kCursorLifetime; });
      idle_cursors_ = 0;
      for (const auto& [at, cursor] : cursors_) idle_cursors_ += cursor.IdleFor(now) >= kIdleTime;
    }
    const auto [cursor, created] = cursors_.try_emplace(position);
    if (created) cursor->second.changed_at = now;
    if (!created || cursor->second.charge.TrySet(cursor_budget_, client, 1, eighths)) return &cursor->second;
    cursors_.erase(cursor);
    return nullptr;
  }

  // Returns how many unread bytes each reader may have, so that the active readers together fill half of the cache.
  uint64_t FairShare() const {
    const MutexLock lock(mutex_);
    const size_t active = std::max(cursors_.size(), idle_cursors_ + 1) - idle_cursors_;
    return std::min(kMaxWindowBytes, cache_bytes_ / 2 / active);
  }

  env::FileSlice ToResponse(std::string records) {
    struct Counted {
      ~Counted() { *total -= file.bytes().size(); }
      env::MemoryFile file;
      std::shared_ptr<std::atomic<uint64_t>> total;
    };
    const uint64_t length = records.size();
    *response_bytes_ += length;
    const std::shared_ptr<Counted> counted(new Counted{env::MemoryFile(std::move(records)), response_bytes_});
    return {std::shared_ptr<const env::File>(counted, &counted->file), 0, length};
  }

  void Count(const PartitionId& partition, const ReadCounts& added) {
    const auto add_to = [&added](ReadCounts& counts) {
      counts.fetches += added.fetches;
      counts.fetched_bytes += added.fetched_bytes;
      counts.errors += added.errors;
    };
    const MutexLock lock(mutex_);
    add_to(total_);
    if (const auto topic = topics_.find(partition.topic_id); topic != topics_.end())
      add_to(topic->second.counts);
  }

  // Records a failure, and returns the retriable error for the caller.
  Status Report(const Position& position, const Status& failure) {
    if (stopped_) return StoppedError();
    DOHLE_CHECK(!failure.ok());
    const std::string message =
        fmt::format("Cannot read the remote records of partition {} of the topic with the id {}. {}",
                    position.first.index.value(), ToString(position.first.topic_id), Message(failure));
    log::LimitedWarning("archive", "{}", message);
    Count(position.first, {.errors = 1});
    const MutexLock lock(mutex_);
    last_error_ = Status(failure.code(), message);
    last_error_position_ = position;
    last_error_time_ms_ = clock_.WallTimeMs();
    return absl::UnavailableError(message);
  }

  void ClearError(const Position& from, Offset end) {
    const MutexLock lock(mutex_);
    if (from <= last_error_position_ && last_error_position_ < Position(from.first, end))
      last_error_ = OkStatus();
  }

  const env::Clock& clock_;
  env::Executor& executor_;
  object_store::ObjectStore& store_;
  CatalogClient& catalog_;
  const uint64_t cache_bytes_;
  DownloadCache cache_;
  // The size of the records that TryRead() has returned and that have not been sent yet.
  const std::shared_ptr<std::atomic<uint64_t>> response_bytes_ = std::make_shared<std::atomic<uint64_t>>(0);
  std::atomic<bool> stopped_ = false;
  env::RunningTasks running_;

  mutable Mutex mutex_;
  ClientBudget cursor_budget_{kMaxCursors, kMaxCursors / 8 * 7};
  std::map<Position, Cursor> cursors_ ABSL_GUARDED_BY(mutex_);
  env::MonotonicTime pruned_at_ ABSL_GUARDED_BY(mutex_);
  size_t idle_cursors_ ABSL_GUARDED_BY(mutex_) = 0;  // They were counted at that time.
  ReadCounts total_ ABSL_GUARDED_BY(mutex_);
  std::map<TopicId, Topic> topics_ ABSL_GUARDED_BY(mutex_);
  Status last_error_ ABSL_GUARDED_BY(mutex_);
  Position last_error_position_ ABSL_GUARDED_BY(mutex_);  // Its offset is kNoOffset after a search.
  int64_t last_error_time_ms_ ABSL_GUARDED_BY(mutex_) = -1;
};

class ArchiveReader::PartitionLog : public storage::RemoteLog {
 public:
  PartitionLog(std::shared_ptr<Core> core, const PartitionId& partition)
      : core_(std::move(core)), partition_(partition) {
    core_->CountOpenLogs(partition_.topic_id, 1);
  }
  ~PartitionLog() override { core_->CountOpenLogs(partition_.topic_id, -1); }

  StatusOr<std::optional<storage::ReadResult>> TryRead(
      const RemoteReadPlan& plan, const std::shared_ptr<env::OneShot<bool>>& ready) override {
    return core_->TryRead(partition_, plan, ready);
  }
  env::Task<storage::TimestampSearch::Result> Search(const RemoteReadPlan& plan,
                                                     storage::RemoteSearch search) override {
    return core_->Search(partition_, plan, std::move(search));
  }

 private:
  const std::shared_ptr<Core> core_;
  const PartitionId partition_;
};

ArchiveReader::ArchiveReader(env::Env& env, object_store::ObjectStore& store, CatalogClient& catalog,
                             const ReaderOptions& options)
    : core_(std::make_shared<Core>(env, store, catalog, options)) {}

std::shared_ptr<storage::RemoteLog> ArchiveReader::Open(const PartitionId& partition) {
  return std::make_shared<PartitionLog>(core_, partition);
}

env::Task<StatusOr<DownloadedBatches>> ArchiveReader::Download(PartitionId partition, Offset from, Offset to,
                                                               std::vector<storage::EpochStart> epochs) {
  DOHLE_CHECK(from < to);
  const storage::ReadOptions options{
      .offset = from, .max_bytes = kRecallBytes, .upper_bound = Offset(INT64_MAX)};
  return core_->Download(partition, {nullptr, options, to, std::move(epochs)}, /*consume=*/true);
}

env::Task<StatusOr<ChunkFooter>> ArchiveReader::DownloadFooter(PartitionId partition, Chunk chunk) {
  return core_->DownloadFooter(partition, chunk);
}

ReaderStats ArchiveReader::stats() const { return core_->stats(); }

env::Task<void> ArchiveReader::Stop() { return core_->Stop(); }

}  // namespace dohle::archive
