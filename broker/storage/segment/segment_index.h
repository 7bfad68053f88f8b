// Keeps the offset index and the time index of one segment consistent with each other, and decides which
// batches get an entry.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/storage/segment/batch_header.h"
#include "broker/storage/segment/sparse_index.h"

namespace dohle::storage {

// All methods after loaded() require a previous call of Begin(), Create() or Load(). The methods that return
// a status may block. This class is not thread-safe.
class SegmentIndex {
 public:
  // `place` must outlive this object.
  explicit SegmentIndex(const SegmentPlace& place) : place_(place) {}

  // Makes both indexes empty without creating their files.
  void Begin();
  // Creates both files, and discards any existing entries.
  Status Create();
  // Determines the number of entries in both files. Returns kNotFound if one of them does not exist.
  Status Load();
  // Forgets everything that was read from the files, because the caller replaces them.
  void Unload();
  bool loaded() const { return offsets_.loaded() && times_.loaded(); }

  // These return the sizes of the two files, including the buffered entries.
  uint64_t offset_index_bytes() const { return offsets_.count() * OffsetPosition::kBytes; }
  uint64_t time_index_bytes() const { return times_.count() * TimestampOffset::kBytes; }
  // Returns true if an index has reached segment.index.bytes. The time index reserves an entry for Seal().
  bool IsFull(uint64_t max_bytes) const {
    return offsets_.count() >= max_bytes / OffsetPosition::kBytes ||
           times_.count() + 1 >= max_bytes / TimestampOffset::kBytes;
  }

  // These methods return the last entry that is at most the argument, or the start of the segment. If
  // `may_block` is false, they return kUnavailable instead of waiting for the disk.
  StatusOr<OffsetPosition> LookupOffset(Offset offset, bool may_block = true);
  StatusOr<OffsetPosition> LookupPosition(uint64_t position, bool may_block);
  StatusOr<TimestampOffset> LookupTimestamp(int64_t timestamp_ms);
  // Returns the last entry of the time index whose offset is below `offset`, or the start of the segment.
  StatusOr<TimestampOffset> LastTimestampBelow(Offset offset);
  StatusOr<OffsetPosition> LastPosition() { return offsets_.Last(place_); }

  // Returns the greatest timestamp of the segment, or nothing before LoadMaxTimestamp().
  const std::optional<TimestampOffset>& max_timestamp() const { return progress_.max_timestamp; }
  // Returns the greatest timestamp of the first batch, if Add() has seen that batch or the caller has set it.
  const std::optional<int64_t>& first_timestamp_ms() const { return progress_.first_timestamp_ms; }
  void set_first_timestamp_ms(int64_t timestamp_ms) { progress_.first_timestamp_ms = timestamp_ms; }
  // Takes the greatest timestamp from the last entry of the time index.
  Status LoadMaxTimestamp();
  // Returns false if that entry is missing or cannot be right. `has_batches` is false for an empty segment.
  StatusOr<bool> LastTimestampIsPlausible(bool has_batches);

  // Indexes consecutive batches that start at byte `position`, with an entry after every `interval_bytes`.
  // The entries are only buffered. On failure, none of the batches is indexed. max_timestamp() must be set.
  Status Add(std::span<const BatchHeader> headers, uint64_t position, int32_t interval_bytes);
  // Returns true if adding `batches` batches, and the Write() that may then be due, could open or read a file.
  bool AddMayBlock(size_t batches) const {
    return !loaded() || !max_timestamp() || offsets_.MustOpenAfter(batches) ||
           times_.MustOpenAfter(batches) || (!progress_.indexed_timestamp_ms && times_.count() > 0);
  }
  // Makes the next batch get an entry. Readers can reach a batch behind damage only through an entry.
  void ForceNextEntry() { progress_.bytes_since_entry = uint64_t{INT32_MAX} + 1; }
  // Indexes all batches in the first `size` bytes of the log file, including those behind damage. It must
  // follow Create().
  Status AddAll(const env::File& file, uint64_t size);
  // Removes the entries at or above `offset`. The caller then calls ScanTail().
  Status TruncateTo(Offset offset);
  // Recomputes the greatest timestamp from the batches that the time index does not cover. Returns false if
  // the index must be rebuilt, because it does not match the log file or one of those batches is damaged.
  StatusOr<bool> ScanTail(const env::File& file, uint64_t size);
  // Drops the entries that a crash may have invalidated, and returns the last remaining one. That is the last
  // entry below the offset `trusted` that points to its batch in the log file.
  StatusOr<OffsetPosition> RewindBelow(Offset trusted, const env::File& file, uint64_t size);

  bool write_due() const { return offsets_.write_due() || times_.write_due(); }
  // Writes the buffered entries. On failure, they remain buffered.
  Status Write();
  // Adds the final entry to the time index, writes both indexes, and truncates them to their used size.
  // max_timestamp() must be set.
  Status Seal();
  // Syncs and closes both files.
  Status Sync();
  // Opens both files and adds them to `files`, so that the caller can sync them.
  Status OpenFiles(std::vector<std::shared_ptr<env::File>>& files);
  bool unsynced() const { return offsets_.unsynced() || times_.unsynced(); }
  // Closes both files, and returns the descriptors that have unsynced writes. The other elements are null.
  std::array<std::shared_ptr<env::File>, 2> TakeUnsynced();
  // Closes the files that have no unsynced writes.
  void CloseFiles() {
    for (IndexFile* index : both()) index->CloseFile();
  }

 private:
  // Summarizes the batches that have been indexed.
  struct Progress {
    void ObserveTimestamp(const BatchHeader& header) {
      if (header.max_timestamp > max_timestamp->timestamp_ms)
        max_timestamp = {header.max_timestamp, header.last_offset()};
    }

    std::optional<TimestampOffset> max_timestamp;
    std::optional<int64_t> first_timestamp_ms;
    // The timestamp of the last entry in the time index, or -1 if that index is empty. It spares an append
    // from reading the entry back, which could block the event loop. Every removal of entries must reset it.
    std::optional<int64_t> indexed_timestamp_ms;
    uint64_t bytes_since_entry = 0;
  };
  std::array<IndexFile*, 2> both() { return {&offsets_, &times_}; }
  // Adds max_timestamp() to the time index if it is greater than the last entry.
  Status IndexMaxTimestamp();

  const SegmentPlace& place_;
  SparseIndex<OffsetPosition> offsets_;
  SparseIndex<TimestampOffset> times_;
  Progress progress_;
};

}  // namespace dohle::storage
