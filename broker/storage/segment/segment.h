// Represents one segment of a log, which is a `.log` file with its indexes.
//
// An idle segment needs a few hundred bytes of memory and no file descriptor. Its files are opened on demand
// and closed by CloseFiles(). A file that was written stays open until it is synced or handed to a flush.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/storage/segment/append.h"
#include "broker/storage/segment/segment_index.h"
#include "broker/storage/segment/transaction_index.h"

namespace dohle::storage {

// The location of a batch in its segment. `position` and `size` are in bytes.
struct BatchPosition {
  uint64_t position = 0;
  uint64_t size = 0;
  Offset base_offset;
  Offset last_offset;
  LeaderEpoch leader_epoch;
  int64_t max_timestamp_ms = -1;
};

// A Segment is owned by its Log and is not thread-safe.
class Segment {
 public:
  Segment(const Segment&) = delete;

  // Opens an existing segment, and reads only the size of its log file. `created_ms` is the wall time from
  // which the segment's age is measured if its records have no timestamps.
  static StatusOr<std::unique_ptr<Segment>> Open(const SegmentPlace& place, int64_t created_ms);
  // Creates an empty segment with its files, and replaces any existing files of the same names.
  static StatusOr<std::unique_ptr<Segment>> Create(const SegmentPlace& place, int64_t created_ms);
  // Returns an empty segment that has no files yet. The caller must call CreateFiles() before it writes.
  static std::unique_ptr<Segment> Begin(const SegmentPlace& place, int64_t created_ms);
  // Creates the log file and both indexes. If one of them cannot be created, none of them remains.
  Status CreateFiles();
  bool has_files() const { return has_files_; }

  const SegmentPlace& place() const { return place_; }
  Offset base_offset() const { return place_.base_offset; }
  uint64_t size() const { return size_; }
  // Returns the size that Open() has found. This process has appended all later bytes.
  uint64_t opened_size() const { return opened_size_; }
  // Describes the files for the manifest. It performs no I/O.
  SegmentInventory Inventory() const;
  void set_first_batch_crc(uint32_t crc) { first_batch_crc_ = crc; }
  // Returns the offset from which on the batches of this segment are known to be lost, if there is one.
  std::optional<Offset> lost_from() const { return lost_from_; }
  void set_lost_from(std::optional<Offset> offset) { lost_from_ = offset; }

  // Appends and indexes `batches`, which must not be empty. On failure, the segment is unchanged. Any partial
  // write is removed from the file, at the latest before the next append.
  Status Append(const ParsedBatches& batches, int32_t index_interval_bytes);
  // Returns true if ShouldRoll() or the append of `batches` batches could do more than write to open files.
  bool AppendMayBlock(size_t batches) const {
    return !is_open() || has_partial_write_ || index_.AddMayBlock(batches) ||
           (size_ > 0 && !index_.first_timestamp_ms());
  }
  // Returns how many bytes at the end of the log file were appended since the previous call.
  uint64_t TakeAppendedBytes() { return std::min(std::exchange(appended_bytes_, 0), size_); }
  // The topic's limits for one segment.
  struct RollLimits {
    int64_t segment_ms;  // The jitter is already subtracted.
    uint64_t segment_bytes;
    uint64_t index_bytes;
  };
  // Returns true if the log must roll before it appends `bytes` that end at `last_offset`, like Kafka's
  // LogSegment.shouldRoll.
  StatusOr<bool> ShouldRoll(const RollLimits& limits, uint64_t bytes, Offset last_offset,
                            int64_t max_timestamp_ms, int64_t now_ms);

  // Returns the batch that contains `offset`, or else the first batch after it. Returns nothing if all
  // batches end below `offset`. It rebuilds the indexes if they turn out to be wrong. If `may_block` is
  // false, it returns kUnavailable when a file is closed, or the headers or index entries are not cached.
  StatusOr<std::optional<BatchPosition>> Find(Offset offset, bool may_block = true);
  // Returns the position at which the batches below `offset` end. Unlike Find(), it also works if the batch
  // at `offset` is damaged.
  StatusOr<uint64_t> EndOfBatchesBelow(Offset offset, bool may_block);
  // Returns the offset after the last batch, or the base offset if the segment is empty.
  StatusOr<Offset> ReadNextOffset();
  // Returns the greatest timestamp, and the last offset of the batch that has it. Returns {-1, base offset}
  // if no batch has a timestamp.
  StatusOr<TimestampOffset> MaxTimestamp();
  // Returns the timestamp that retention uses. That is the greatest timestamp, or the file's modification
  // time if no batch has a timestamp.
  StatusOr<int64_t> LargestTimestampMs();
  // Returns true if LargestTimestampMs() is below `cutoff_ms`. The time index alone is not enough evidence for
  // a deletion, so the file's modification time or the batch headers must confirm it. Blocks.
  StatusOr<bool> IsOlderThan(int64_t cutoff_ms);

  // Completes the indexes when the segment is rolled or closed. It adds the final time index entry, writes
  // both indexes, and truncates them to their used size.
  Status Seal();
  // Syncs the log file and all other files of the segment that were written. It must follow Seal(). Blocks.
  Status Sync();
  // Syncs only the files that were written since their last sync. Blocks.
  Status SyncWrittenFiles();
  bool has_unsynced_files() const {
    return file_.unsynced() || index_.unsynced() || transaction_index_ != nullptr;
  }
  // Opens the log file and the transaction index, and adds them to `files` for a flush to sync.
  Status OpenFilesToSync(std::vector<std::shared_ptr<env::File>>& files);
  // Adds the descriptors with unsynced writes to `files`, unless they are already there. The caller becomes
  // responsible for syncing them.
  void TakeUnsyncedFiles(std::vector<std::shared_ptr<env::File>>& files);
  // Replaces the log file and both indexes by renaming those of `copy`, which must be sealed and synced, and
  // must have the same base offset. The replacement is durable. Blocks.
  Status ReplaceFilesWith(const Segment& copy);
  // Removes the batch that contains `offset` and all later batches from the log file. Returns the base offset
  // of the first removed batch, or `offset` if that is lower or nothing was removed. On failure, no batch is
  // removed. FinishTruncation() must succeed before the next append. Blocks.
  StatusOr<Offset> RemoveBatchesFrom(Offset offset);
  // Removes the index entries at or above `end_offset`, and makes the truncation durable, so that neither the
  // batches nor their entries can reappear after a power failure. It can be repeated after a failure. Blocks.
  Status FinishTruncation(Offset end_offset);
  // Durably removes the bytes from `position` on, which a recovery has found to be invalid. The indexes must
  // not refer to them. Blocks.
  Status CutTail(uint64_t position);
  // Loads the indexes if necessary, and rebuilds them if one is missing.
  Status EnsureIndexesLoaded();
  // Rebuilds both indexes from the batch headers. Blocks.
  Status RebuildIndexes();

  // Adds `entry` to the transaction index. If the file cannot be written, the entry stays in memory, where
  // readers still find it. The next WriteAbortedTransactions() or Seal() then tries again.
  Status AddAbortedTransaction(const AbortedTransactionEntry& entry);
  Status WriteAbortedTransactions();
  // Returns false if the segment is known to have no abort marker at or above `from`. It performs no I/O.
  bool MayHaveAbortedTransactions(Offset from) const {
    return maybe_transaction_index_ && from <= last_abort_offset_;
  }
  // Visits the aborted transactions whose markers are at or above `from`, in the order of the markers. Blocks.
  Status VisitAbortedTransactions(Offset from, AbortedVisitor visit);
  // Removes the aborted transactions whose markers are at or above `offset` from the transaction index.
  Status TruncateAbortedTransactions(Offset offset);
  // Makes `entries` the content of the transaction index. It writes and syncs the file only if that differs.
  // On a full disk, the entries stay in memory. Blocks.
  Status ReplaceAbortedTransactions(std::vector<AbortedTransactionEntry> entries);
  // Reads the transaction index and returns its digest, which Inventory() reports from then on. Blocks.
  StatusOr<FileDigest> LoadTransactionIndexDigest();
  bool maybe_has_transaction_index() const { return maybe_transaction_index_; }
  void set_maybe_has_transaction_index(bool maybe) { maybe_transaction_index_ = maybe; }

  // These methods open the log file if necessary and return it. file() is for writing and syncing, whereas
  // FileToRead() also works on a read-only file system.
  StatusOr<std::shared_ptr<env::File>> file();
  StatusOr<std::shared_ptr<env::File>> FileToRead();
  bool is_open() const { return file_.is_open(); }
  // Lookups in the result require EnsureIndexesLoaded().
  SegmentIndex& index() { return index_; }
  void CloseFiles();
  // Returns true if the log file was used since the previous call of this method.
  bool TakeUsedFlag() { return std::exchange(used_, false); }

 private:
  Segment(const SegmentPlace& place, int64_t created_ms) : place_(place), created_ms_(created_ms) {}
  Status RemovePartialWrite();
  Status LoadFirstTimestamp();
  // Returns the greatest timestamp in the batch headers from `position` up to the end or the first damage.
  StatusOr<int64_t> ScanTimestamps(uint64_t position);
  // Returns false if the batches contradict the last entry of the time index. It reads only a few headers.
  StatusOr<bool> LastTimestampIsPlausible();
  // Forgets everything that was read from the files. The log file now has `size` bytes.
  void Reload(uint64_t size);

  const SegmentPlace place_;
  bool has_files_ = true;
  SegmentFile file_;
  SegmentIndex index_{place_};
  std::shared_ptr<env::File> transaction_index_;           // Null unless it has unsynced writes.
  std::vector<AbortedTransactionEntry> unwritten_aborts_;  // The entries that the transaction index lacks.
  Offset last_abort_offset_{INT64_MAX};  // An upper bound for the markers in the transaction index.
  // It covers the file and `unwritten_aborts_`, and is absent if the file has not been read.
  std::optional<FileDigest> transaction_index_digest_;
  std::optional<Offset> lost_from_;
  uint32_t first_batch_crc_ = 0;
  // True if the greatest timestamp comes from the batches, and not only from the time index.
  bool max_timestamp_verified_ = false;
  uint64_t size_ = 0;
  uint64_t opened_size_ = 0;
  uint64_t appended_bytes_ = 0;
  int64_t created_ms_;
  bool maybe_transaction_index_ = true;
  // True if the file still contains bytes of a failed append beyond `size_`.
  bool has_partial_write_ = false;
  bool used_ = true;
};

}  // namespace dohle::storage
