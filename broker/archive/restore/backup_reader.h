// Downloads and verifies the backup of one partition. The backup consists of chunks, which are the uploaded
// segments of a tiered topic, and of extents, which are ranges of batches in pack objects. All readers that
// share a DownloadBudget must run on the same executor.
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

// The part of a catalog that describes the backup of one partition. `log` and `archived` are never null.
struct PartitionBackup {
  // If the partition has no backup, `log` is empty. If `catalog` has no restore point, `point` is null, and
  // Committing() must not be called.
  PartitionBackup(const Catalog& catalog, const PartitionId& partition);

  // Returns the sorted producers whose open transaction in this partition must be committed.
  std::span<const ProducerId> Committing() const;

  PartitionId id;
  std::shared_ptr<const BackupLog> log;
  std::shared_ptr<const ArchivedLog> archived;
  std::shared_ptr<const RestorePoint> point;
};

// Limits the total memory of the downloads that are in progress or have not been consumed. A download may
// start while `used_bytes` is below the limit, so the last one can exceed it. Each download counts as at
// least 1/64 of the limit, which bounds their number.
struct DownloadBudget {
  const uint64_t limit_bytes;
  uint64_t used_bytes = 0;
  // Is not null while a reader that has no download at all is waiting for memory, and is signalled when
  // memory is released. During that time, the other readers must not read ahead.
  std::shared_ptr<env::StopSignal> released = nullptr;
  // The buffers of consumed downloads, newest first. They are reused because the page faults of newly
  // allocated memory cost more than the transfer itself. They may only occupy the part of the limit that
  // `used_bytes` leaves free. The readers that still have downloads to start share the ownership of the list,
  // so it is freed with the last of them.
  std::weak_ptr<std::vector<std::string>> spare_buffers = {};
};

// The references must stay valid until `running` is idle.
struct DownloadContext {
  object_store::ObjectStore& store;
  env::Executor& executor;
  env::BlockingPool& pool;
  env::RunningTasks& running;  // It counts the downloads, which can outlive their reader.
  std::shared_ptr<DownloadBudget> budget;
  // Returns an error unless the store is reachable and the encryption keys work. FindEndOfDamage() calls it
  // before it reports offsets as unreadable. It may be null.
  std::function<env::Task<Status>()> check_access = nullptr;
  std::shared_ptr<void> store_owner = nullptr;  // If it is set, it keeps `store` alive.
};

// Returns the key of the object if `error` is a reader's report that it is damaged or missing.
std::optional<std::string> UnusableObjectOf(const Status& error);

// A range [begin, end) of offsets that could not be read. It covers one extent of the backup or one block of
// a chunk. If the footer of a chunk is unreadable, it covers the whole chunk.
struct UnreadableOffsets {
  Offset begin;
  Offset end;
};
// Returns the offsets if `error` is a reader's report that they are missing, short, damaged or undecryptable.
std::optional<UnreadableOffsets> UnreadableOffsetsOf(const Status& error);

// Finds out how far the damage extends after a reader has failed at the offset `from`. It reads the backup
// again from there, and returns the end of the consecutive offsets that are unreadable in repeated attempts.
// The result is in (from, until]. Returns kUnavailable if `from` is readable now. The references must outlive
// the task.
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
