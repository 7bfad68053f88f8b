// Manages the producer snapshots (`.snapshot` files) of a log. A snapshot is written at the base offset of
// every segment except the first. A clean shutdown or a flush may write an additional snapshot at the log
// end, so that a restart has little to replay. Only the latest of these additional snapshots is kept.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/storage/producer_state.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

class SegmentList;

// This class is not thread-safe. It belongs to one log. The methods that take a file system block.
class ProducerSnapshotFiles {
 public:
  // `offsets` are the offsets of the existing snapshot files.
  explicit ProducerSnapshotFiles(std::vector<Offset> offsets);
  ~ProducerSnapshotFiles();
  ProducerSnapshotFiles(const ProducerSnapshotFiles&) = delete;
  ProducerSnapshotFiles& operator=(const ProducerSnapshotFiles&) = delete;

  // Writes a snapshot of `states` at its end offset, unless a snapshot at or above that offset exists. The
  // file stays open until TakeUnsynced() hands it to a flush.
  Status Take(env::FileSystem& file_system, const std::string& directory, const ProducerStates& states);
  // Replaces `states` with the latest valid snapshot in (start, end], and sets its end offset to that of the
  // snapshot. If there is none, `states` becomes empty with the end offset `start`. Snapshots outside this
  // range and corrupt snapshots are deleted.
  Status LoadLatest(env::FileSystem& file_system, const std::string& directory, Offset start, Offset end,
                    ProducerStates& states);
  // Deletes every snapshot that is neither the latest nor at the base offset of a segment.
  Status RemoveStrays(env::FileSystem& file_system, const std::string& directory,
                      const SegmentList& segments);
  Status RemoveBelow(env::FileSystem& file_system, const std::string& directory, Offset offset);
  Status RemoveAll(env::FileSystem& file_system, const std::string& directory);
  size_t unsynced_count() const { return unsynced_.size(); }
  // Returns the sum of unsynced_count() over all logs, which share the descriptor limit of the process. It
  // may be called from any thread.
  static size_t UnsyncedCountOfProcess();
  std::vector<std::shared_ptr<env::File>> TakeUnsynced();
  void Forget(Offset offset) { std::erase(offsets_, offset); }

  std::optional<Offset> latest() const {
    return offsets_.empty() ? std::nullopt : std::optional<Offset>(offsets_.back());
  }
  const std::vector<Offset>& offsets() const { return offsets_; }
  uint64_t bytes_since() const { return bytes_since_; }
  void AddBytes(uint64_t bytes) { bytes_since_ += bytes; }

 private:
  template <typename Condition>
  Status RemoveIf(env::FileSystem& file_system, const std::string& directory, Condition condition);

  std::vector<Offset> offsets_;  // The offsets of the files, in ascending order.
  uint64_t bytes_since_ = 0;     // The number of bytes appended to the log since the last snapshot.
  std::vector<std::shared_ptr<env::File>> unsynced_;
};

}  // namespace dohle::storage
