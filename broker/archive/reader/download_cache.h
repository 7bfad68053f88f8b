// Downloads and verifies parts of chunks, and keeps them in a bounded amount of memory. The class is thread-safe.
//
// A download starts only when its bytes fit into the cache. If a reader is expected to need a cached part
// soon, that part cannot be evicted for a short time. When there are too many readers, they therefore wait in
// the queue instead of evicting each other's parts. A stalled client cannot pin a part, because that
// protection expires and responses hold copies of the bytes. Unused parts are freed within a minute.
//
// For fairness, one client address may fill at most 7/8 of the download queue. While other clients are
// waiting, it gets only every second download.
#pragma once

#include <array>
#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <tuple>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/reader/reader_options.h"
#include "broker/archive/reader/transfer_quota.h"
#include "lib/base/client_budget.h"
#include "lib/base/mutex.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// A list of callers that wait for the same event, each with its own signal. A caller may stop waiting at any
// time. The class is not thread-safe.
class WaitingReaders {
 public:
  void Add(const std::shared_ptr<env::OneShot<bool>>& signal);
  void NotifyAll();

 private:
  std::vector<std::weak_ptr<env::OneShot<bool>>> signals_;
};

// One entry of the cache, which holds either the footer of a chunk or some of its consecutive blocks. The
// other fields must not be read until `ready` is true, and are immutable from then on. A part is not evicted
// while a caller holds it. A caller must therefore release one part before it waits for another, whose
// download may need the memory.
struct ChunkPart {
  // Returns the batches of the block with this index in the footer, or an empty view if the part lacks the block.
  std::string_view Block(size_t index) const;

  std::atomic<bool> ready = false;
  ChunkFooter footer;
  size_t first_block = 0;
  // The footer's entries for the blocks in `bytes`, preceded by the entry before `first_block`. The list is
  // empty if this part is a footer.
  std::vector<ChunkBlock> blocks;
  std::string bytes;
};

class DownloadCache {
 public:
  using Part = std::shared_ptr<ChunkPart>;

  // The references must stay valid until Stop() has finished. Unusable chunks are reported to `catalog`.
  DownloadCache(env::Env& env, object_store::ObjectStore& store, CatalogClient& catalog,
                const ReaderOptions& options);
  ~DownloadCache();

  // Returns the part with the footer of `chunk`, which may not be ready. If the cache lacks it, the method queues a
  // download if `download` is true, and otherwise returns null. `client` is as in storage::RemoteReadPlan.
  Part Footer(const PartitionId& partition, const Chunk& chunk, bool download, std::string_view client);
  // Like Footer(), but returns the part that holds the block `index` of `chunk`. If the cache lacks that
  // block, the method queues a download that also includes the following blocks, up to a total of
  // `download_bytes`. If `download_bytes` is zero, it returns null instead.
  Part Blocks(const Chunk& chunk, const ChunkFooter& footer, size_t index, uint64_t download_bytes,
              std::string_view client);
  // Waits until `part` is ready. Returns the error of the store, kDataLoss for damage, and kDeadlineExceeded after
  // `timeout`, which does not cancel the download. Returns kResourceExhausted if the download has not even started.
  env::Task<Status> Wait(Part part, absl::Duration timeout);
  // Reports that a ready part has been read, so that it is evicted first.
  void Release(const Part& part);
  // Prepares for a sequential read of about `window_bytes` from `offset` on, and below `end`. It protects the
  // cached parts in that range from eviction, and downloads the missing ones if the cache has plenty of room.
  void ReadAhead(const PartitionId& partition, const ArchivedLog& log, Offset offset, Offset end,
                 uint64_t window_bytes);

  // Returns the size of the cached parts and of the downloads in progress.
  uint64_t size_bytes() const;
  const TransferQuota& quota() const { return throttle_; }
  // Makes all waits fail, frees the memory, and waits for the calls to the store.
  env::Task<void> Stop();

 private:
  // An entry passes through these stages, and returns to kExpected whenever a reader needs it.
  enum Stage {
    kQueued,
    kLoading,
    kExpected,  // It cannot be evicted.
    kOverdue,   // It can be evicted for a waiting reader, but not for read-ahead.
    kSpare,
    kRemoved
  };
  enum class Need { kIfCached, kSoon, kNow };
  struct Entry;
  using ObjectId = std::tuple<PartitionId, Offset, int64_t, uint64_t>;
  using Key = std::pair<ObjectId, int64_t>;  // The number is the first block, or -1 for the footer.

  env::Task<void> Dispatch(env::RunningTasks::Hold);
  env::Task<void> Load(std::shared_ptr<Entry> entry, env::RunningTasks::Hold);

  std::shared_ptr<Entry> FindFooter(const PartitionId& partition, const Chunk& chunk, Need need,
                                    std::string_view client) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::shared_ptr<Entry> FindBlocks(const Chunk& chunk, const ChunkFooter& footer, size_t index,
                                    uint64_t download_bytes, Need need, std::string_view client)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::shared_ptr<Entry> Renew(std::shared_ptr<Entry> entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::shared_ptr<Entry> Enqueue(std::shared_ptr<Entry> entry, Need need, std::string_view client)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the entry whose download is next. The queue must not be empty.
  Entry& NextInQueue() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Moving an entry to kRemoved can destroy it.
  void Move(Entry& entry, Stage stage) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Expire() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool MakeRoom(const Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t used_bytes() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return footer_bytes_ + record_bytes_; }

  const env::Clock& clock_;
  env::Executor& executor_;
  env::BlockingPool& pool_;
  object_store::ObjectStore& store_;
  CatalogClient& catalog_;
  const uint64_t capacity_bytes_;
  TransferQuota throttle_;
  env::AutoResetEvent changed_;
  env::RunningTasks running_;

  mutable Mutex mutex_;
  ClientBudget queue_places_;
  std::string last_client_ ABSL_GUARDED_BY(mutex_);  // The client of the download that has started last.
  std::map<Key, std::shared_ptr<Entry>> entries_ ABSL_GUARDED_BY(mutex_);
  std::array<std::list<Entry*>, kRemoved> stages_
      ABSL_GUARDED_BY(mutex_);  // The oldest entry of a stage comes first.
  std::array<uint64_t, kRemoved> stage_bytes_ ABSL_GUARDED_BY(mutex_){};
  // These two count all entries that have left the queue.
  uint64_t footer_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t record_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool dispatching_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace dohle::archive
