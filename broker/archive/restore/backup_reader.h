// Downloads and verifies the backup of one partition, which consists of chunks and extents. All readers that share a
// DownloadBudget must run on the same executor.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/chunk/chunk_footer.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// The part of a restore point that describes one partition. No pointer is null.
struct PartitionBackup {
  // `catalog` must have a point. A partition without a backup is empty.
  PartitionBackup(const Catalog& catalog, const PartitionId& partition);

  // Returns the sorted producers whose open transaction in this partition must be committed.
  std::span<const ProducerId> Committing() const;

  PartitionId id;
  std::shared_ptr<const BackupLog> log;
  std::shared_ptr<const ArchivedLog> archived;
  std::shared_ptr<const RestorePoint> point;
};

// Limits the memory of the downloads that are in progress or have not been consumed. The last admitted download can
// exceed the limit. At most 64 downloads fit, however small they are.
struct DownloadBudget {
  const uint64_t limit_bytes;
  uint64_t used_bytes = 0;
  // It is set while readers without any download wait for memory. The other readers must not read ahead then.
  std::shared_ptr<env::StopSignal> released = nullptr;
  // The buffers of consumed downloads, newest first, because the page faults of new memory cost more than a transfer.
  // They occupy only the room that `used_bytes` leaves. The readers that have downloads to start own them together.
  std::weak_ptr<std::vector<std::string>> spare_buffers = {};
};

// The references must stay valid until `running` is idle.
struct DownloadContext {
  object_store::ObjectStore& store;
  env::Executor& executor;
  env::BlockingPool& pool;
  env::RunningTasks& running;  // It counts the downloads, which can outlive their reader.
  std::shared_ptr<DownloadBudget> budget;
  // Returns an error unless the store and its keys work at present. FindEndOfDamage() calls it unless it is null.
  std::function<env::Task<Status>()> check_access = nullptr;
  std::shared_ptr<void> store_owner = nullptr;  // If it is set, it keeps `store` alive.
};

// Returns the key of the object if `error` is a reader's report that it is damaged or missing.
std::optional<std::string> UnusableObjectOf(const Status& error);

// The offsets [begin, end) of one extent or one block of a chunk, or of a whole chunk if its footer is unreadable.
struct UnreadableOffsets {
  Offset begin;
  Offset end;
};
// Returns the offsets if `error` is a reader's report that they are missing, short, damaged or undecryptable.
std::optional<UnreadableOffsets> UnreadableOffsetsOf(const Status& error);

// Reads the backup again from `from`, where a reader has failed, and returns the end of the consecutive offsets that
// are unreadable in repeated attempts. The result is in (from, until]. Returns kUnavailable if `from` is readable now.
// The references must outlive the task.
env::Task<StatusOr<Offset>> FindEndOfDamage(const DownloadContext& context, const PartitionBackup& backup,
                                            Offset from, Offset until);

// Downloads the footer of `chunk`, and its producer snapshot if `with_snapshot` is true. It fails like Next().
env::Task<StatusOr<ChunkFooter>> DownloadFooter(object_store::ObjectStore& store, PartitionId partition,
                                                Chunk chunk, bool with_snapshot);

class BackupReader {
 public:
  // Reads the batches that end above `from` and above the start offset of the backup. It stops at `until`, which must
  // not be within a batch.
  BackupReader(DownloadContext context, PartitionBackup backup, Offset from,
               Offset until = Offset(INT64_MAX));

  // Returns the next whole batches, which stay valid until the next call, or no bytes at the end. Offsets are absent
  // only where compaction has removed them. Returns kDataLoss if an object is missing or ConfirmDamage() finds it
  // damaged, and otherwise the errors of the store. The reader must not be used after an error.
  env::Task<StatusOr<std::string_view>> Next();

 private:
  struct SharedFooter;
  struct Piece;

  // Starts the download that follows the previous one.
  Status StartDownload();

  const DownloadContext context_;
  const PartitionBackup backup_;
  const Offset end_;
  Offset planned_;  // The chunks and extents below this offset have all their downloads.
  std::shared_ptr<SharedFooter> footer_;  // It belongs to the chunk at `planned_`, or is null.
  uint64_t chunk_position_ = 0;           // The position in that chunk of the next download.
  std::deque<std::shared_ptr<Piece>> pieces_;
  std::shared_ptr<Piece> returned_;
  // It is null after the last download has started.
  std::shared_ptr<std::vector<std::string>> spare_buffers_;
};

}  // namespace dohle::archive
