// Represents one segment of a log, which is a `.log` file with its indexes.
//
// An idle segment needs a few hundred bytes of memory and no file descriptor. Its files are opened on demand
// and closed by CloseFiles(). A file that was written stays open until it is synced or handed to a flush.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/storage/batch_header.h"
#include "broker/storage/offset_index.h"
#include "broker/storage/segment_place.h"
#include "broker/storage/time_index.h"
#include "broker/storage/transaction_index.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// The location of a batch in its segment. `position` and `size` are in bytes.
struct BatchPosition {
  uint64_t position = 0;
  uint64_t size = 0;
  Offset base_offset;
  Offset last_offset;
  LeaderEpoch leader_epoch;
};

// A Segment is owned by its Log and is not thread-safe.
class Segment {
 public:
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
  // Records that the caller has renamed the files. See SegmentPlace::state.
  void set_state(std::string_view state) { place_.state = state; }
  Offset base_offset() const { return place_.base_offset; }
  uint64_t size() const { return size_; }
  // Returns true if `offset` fits into a 32-bit offset relative to the base offset.
  bool CanHold(Offset offset) const {
    const int64_t relative = offset - place_.base_offset;
    return relative >= 0 && relative <= INT32_MAX;
  }

  // Appends and indexes `bytes`, which are the batches that `headers` describe. On failure, the segment is
  // unchanged. Any partial write is removed from the file, at the latest before the next append.
  Status Append(std::string_view bytes, std::span<const BatchHeader> headers, int32_t index_interval_bytes);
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
  // false, it returns kUnavailable when the headers or index entries are not cached.
  StatusOr<std::optional<BatchPosition>> Find(Offset offset, bool may_block = true);
  // Returns the position at which the batches below `offset` end. Unlike Find(), it also works if the batch
  // at `offset` is damaged.
  StatusOr<uint64_t> EndOfBatchesBelow(Offset offset, bool may_block);
  // Returns the last indexed batch position that is at most `position`, or 0 if there is none.
  StatusOr<uint64_t> LastIndexedPositionAtOrBefore(uint64_t position, bool may_block);
  // Returns the offset after the last batch, or the base offset if the segment is empty.
  StatusOr<Offset> ReadNextOffset();
  // Returns the greatest timestamp, and the last offset of the batch that has it. Returns {-1, base offset}
  // if no batch has a timestamp.
  StatusOr<TimestampOffset> MaxTimestamp();
  // Returns the timestamp that retention uses. That is the greatest timestamp, or the file's modification
  // time if no batch has a timestamp.
  StatusOr<int64_t> LargestTimestampMs();
  // Returns the byte position from which to scan for the first record whose timestamp is at least
  // `timestamp_ms` and whose offset is at least `start_offset`.
  StatusOr<uint64_t> TimestampSearchStart(int64_t timestamp_ms, Offset start_offset);

  // Completes the indexes when the segment is rolled or closed. It adds the final time index entry, writes
  // both indexes, and truncates them to their used size.
  Status Seal();
  // Syncs both indexes. After a truncation, this prevents entries for the removed batches from reappearing
  // after a power failure.
  Status SyncIndexes();
  // Syncs the log file and all other files of the segment that were written. Blocks.
  Status Sync();
  // Syncs only the files that were written since their last sync. Blocks.
  Status SyncWrittenFiles();
  bool has_unsynced_files() const;
  // Adds the descriptors with unsynced writes to `files`, unless they are already there. The caller becomes
  // responsible for syncing them.
  void TakeUnsyncedFiles(std::vector<std::shared_ptr<env::File>>& files);
  // Forgets everything that was read from the files, because they were replaced. The log file now has `size`
  // bytes.
  void Reload(uint64_t size);
  // Writes the buffered index entries.
  Status WriteIndexes();
  // Removes the batch that contains `offset` and all later batches. Returns the base offset of the first
  // removed batch, or `offset` if that is lower or nothing was removed.
  StatusOr<Offset> TruncateTo(Offset offset);
  Status EnsureIndexesLoaded();
  // Rebuilds both indexes from the batch headers. Blocks.
  Status RebuildIndexes();

  Status AddAbortedTransaction(const AbortedTransactionEntry& entry);
  // Removes the aborted transactions whose markers are at or above `offset` from the transaction index.
  Status TruncateAbortedTransactions(Offset offset);
  bool maybe_has_transaction_index() const { return maybe_transaction_index_; }
  void set_maybe_has_transaction_index(bool maybe) { maybe_transaction_index_ = maybe; }

  // These methods open the log file if necessary and return it. file() is for writing and syncing, whereas
  // FileToRead() also works on a read-only file system.
  StatusOr<std::shared_ptr<env::File>> file();
  StatusOr<std::shared_ptr<env::File>> FileToRead();
  OffsetIndex& offset_index() { return offset_index_; }
  TimeIndex& time_index() { return time_index_; }
  void CloseFiles();
  // Returns true if the log file was used since the previous call of this method.
  bool TakeUsedFlag() { return std::exchange(used_, false); }

 private:
  friend class SegmentRecovery;
  explicit Segment(const SegmentPlace& place, int64_t created_ms) : place_(place), created_ms_(created_ms) {}
  Status IndexBatches(std::span<const BatchHeader> headers, uint64_t position, int32_t index_interval_bytes);
  // Indexes a whole append: on failure nothing of it is indexed.
  Status IndexAppended(std::span<const BatchHeader> headers, int32_t index_interval_bytes);
  Status RemovePartialWrite();
  Status LoadFirstTimestamp();
  StatusOr<bool> LastTimeEntryIsPlausible();

  SegmentPlace place_;
  bool has_files_ = true;
  SegmentFile file_;
  OffsetIndex offset_index_;
  TimeIndex time_index_;
  std::shared_ptr<env::File> transaction_index_;  // Null unless it has unsynced writes.
  uint64_t size_ = 0;
  std::optional<TimestampOffset> max_timestamp_;  // It is unset until it has been looked up.
  // The maximum timestamp of the first batch. It is unset if the segment is empty or it has not been read
  // yet.
  std::optional<int64_t> first_timestamp_ms_;
  int64_t created_ms_;
  uint64_t bytes_since_index_entry_ = 0;
  bool maybe_transaction_index_ = true;
  // True if the file still contains bytes of a failed append beyond `size_`.
  bool has_partial_write_ = false;
  bool used_ = true;
};

}  // namespace dohle::storage
