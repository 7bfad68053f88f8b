// Manages the producer snapshots (`.snapshot` files) of a log. A snapshot is written at the base offset of
// every segment except the first. A clean shutdown or a flush may write an additional snapshot at the log
// end, so that a restart has little to replay. Only the latest of these additional snapshots is kept.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/storage/producers/producer_state.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

// This class is not thread-safe. It belongs to one log. The methods that return a status block.
class ProducerSnapshotFiles {
 public:
  // `offsets` are the offsets of the existing snapshot files in ascending order. `directory` must outlive
  // this object.
  explicit ProducerSnapshotFiles(const PartitionDirectory& directory, std::vector<Offset> offsets = {})
      : directory_(directory), offsets_(std::move(offsets)) {}
  ProducerSnapshotFiles(ProducerSnapshotFiles&&) = default;
  ~ProducerSnapshotFiles() { TakeUnsynced(); }

  // Writes a snapshot of `states` at its end offset, unless a snapshot at or above that offset exists. The
  // file stays open until TakeUnsynced() hands it to a flush.
  Status Take(const ProducerStates& states);
  // Makes the encoded snapshot `bytes` the one at `offset`. It writes and syncs the file only if that
  // differs, and does nothing if `bytes` is empty.
  Status Store(Offset offset, std::string_view bytes);
  // Returns the content of the file at `offset` without verifying it.
  StatusOr<std::string> ReadBytes(Offset offset) const;
  // Replaces `states` with the latest valid snapshot in (start, end], and sets its end offset to that of the
  // snapshot. If there is none, `states` becomes empty with the end offset `start`. Snapshots outside this
  // range and corrupt snapshots are deleted.
  Status LoadLatest(Offset start, Offset end, ProducerStates& states);
  // Does the same as LoadLatest(), but also accepts a snapshot at `start`, and deletes nothing.
  Status ReadLatest(Offset start, Offset end, ProducerStates& states) const;
  // Identifies the snapshot that was last written or loaded. A snapshot that has the offset of this digest
  // but another content counts as corrupt.
  const SnapshotDigest& digest() const { return digest_; }
  void set_digest(const SnapshotDigest& digest) { digest_ = digest; }
  // Deletes every snapshot that is neither the latest nor at the base offset of a segment.
  Status RemoveStrays(const SegmentList& segments);
  // Returns true if RemoveStrays() would delete a snapshot.
  bool HasStrays(const SegmentList& segments) const;
  Status RemoveBelow(Offset offset) {
    return RemoveIf([offset](Offset own) { return own < offset; });
  }
  Status RemoveAbove(Offset offset) {
    return RemoveIf([offset](Offset own) { return own > offset; });
  }
  Status RemoveAll() {
    return RemoveIf([](Offset) { return true; });
  }

  bool has_unsynced_files() const { return !unsynced_.empty(); }
  // Returns true if the log should be flushed in order to release descriptors. Every roll writes a snapshot
  // and keeps four files open until the next flush, and all logs share the descriptor limit of the process.
  bool holds_too_many_files() const;
  // Returns the files that were written since the last call. The caller becomes responsible for syncing them.
  std::vector<std::shared_ptr<env::File>> TakeUnsynced();

  std::optional<Offset> latest() const {
    return offsets_.empty() ? std::nullopt : std::optional<Offset>(offsets_.back());
  }
  // Records that `bytes` were appended to the log.
  void AddBytes(uint64_t bytes) { bytes_since_ += bytes; }
  // Returns true if the next flush should write a snapshot, in order to limit how much a restart replays.
  bool snapshot_due() const { return bytes_since_ >= kSnapshotIntervalBytes; }

 private:
  static constexpr uint64_t kSnapshotIntervalBytes = 16 << 20;
  std::string PathOf(Offset offset) const { return directory_.PlaceOf(offset).Path(kSnapshotSuffix); }
  // Replaces `states` with the snapshot at `offset`.
  StatusOr<SnapshotDigest> Read(Offset offset, ProducerStates& states) const;
  Status RemoveIf(absl::FunctionRef<bool(Offset)> condition);

  const PartitionDirectory& directory_;
  std::vector<Offset> offsets_;  // The offsets of the files, in ascending order.
  uint64_t bytes_since_ = 0;     // The number of bytes appended to the log since the last snapshot.
  SnapshotDigest digest_;
  std::vector<std::shared_ptr<env::File>> unsynced_;
};

}  // namespace dohle::storage
