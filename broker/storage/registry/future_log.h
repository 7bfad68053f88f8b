// Moves a log to another log directory (KIP-113). The future log copies the batches of the current log, as a
// follower would, while the current log continues to serve reads and appends. It finally replaces the current
// log.
//
// The caller repeats Next(), Copy() and FinishCopy() until the copy has caught up, and then calls Replace().
// - Next(), FinishCopy(), OnTruncation() and progress() must be called in the lane of the current log.
// - Copy() must be called on an I/O thread, and does not need the lane.
// - Replace() must be called in the lane, and blocks.
//
// The current log must not be compacted after the first call of Next(). Otherwise, the copy could keep a
// record and miss its tombstone.
//
// After a crash, the next start discards the copy, unless Replace() had already renamed the current log. In
// that case the copy is complete, and LogRegistry::Load() makes it the current log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/storage/log.h"

namespace dohle::storage {

class FutureLog {
 public:
  // The maximum size of one piece, unless a single batch is larger.
  static constexpr uint64_t kChunkBytes = 1 << 20;
  // The approximate maximum that Replace() copies while it holds the lane of the current log.
  static constexpr uint64_t kMaxFinalCopyBytes = 16 << 20;

  // The two logs are on different disks, so the errors are reported separately for each.
  struct Outcome {
    Status current;  // An error while reading the current log. Corrupt records are reported here too.
    Status future;   // An error while writing the future log.
    bool ok() const { return current.ok() && future.ok(); }
  };
  // The input of one call of Copy().
  struct Chunk {
    env::FileSlice records;   // A range of the current log. It is empty if no records remain.
    Offset current_start{0};  // The local start offset of the current log.
    // The current log was truncated to this offset, so the copy must be truncated to it as well.
    Offset truncate_to{INT64_MAX};
    bool last = false;  // True if the piece reaches the end of the current log.
    // The remote records of the current log, if it has any and the piece directly follows them.
    std::shared_ptr<const RemotePrefix> prefix;
  };
  // The state of the copy at the last call of FinishCopy().
  struct Progress {
    Offset end_offset{0};
    Offset recovery_point{0};
    uint64_t size_bytes = 0;
  };

  // `log` is the result of LogRegistry::CreateFutureLog() for the log directory `directory_id`.
  FutureLog(std::unique_ptr<Log> log, const DirectoryId& directory_id)
      : directory_id_(directory_id), log_(std::move(log)) {}
  // Returns the destination directory. It may be called from any thread.
  const DirectoryId& directory_id() const { return directory_id_; }

  // Returns the next piece to copy. `may_block` and the errors are the same as for Log::Read().
  StatusOr<Chunk> Next(Log& current, bool may_block);
  // Appends `chunk` to the future log. It flushes the future log periodically and after the last piece.
  Outcome Copy(const Chunk& chunk, int64_t now_ms);
  // Records the result of Copy(). It must be called after every Copy(). If the copy failed, the next piece
  // contains the same records again.
  void FinishCopy(const Chunk& chunk, const Outcome& copied);
  // Records that the current log was truncated and now ends at `end`.
  void OnTruncation(Offset end) {
    truncate_to_ = std::min(truncate_to_, end);
    progress_.recovery_point = std::min(progress_.recovery_point, end);
  }
  // Returns true if the current log was truncated since the last Next(). The bytes that Copy() has read may
  // then be invalid.
  bool truncated_since() const { return truncate_to_ != Offset(INT64_MAX); }
  const Progress& progress() const { return progress_; }

  // Completes the move. It copies the remaining records, the leader epochs and the producer state, and syncs
  // them. It then renames the current log's directory to a "-delete" name that contains `unique`, and gives
  // the partition's regular name to the future log's directory. On success, `current` points to the new log.
  //
  // On failure, the renames are undone and `current` is unchanged. If they cannot be undone, the result
  // contains a device failure of the current log. `future` in the result is kAborted if the copy could not
  // reach the end of the current log in one step. The caller may then continue to copy and try again.
  Outcome Replace(std::unique_ptr<Log>& current, const Uuid& unique, int64_t now_ms);

  Log& log() { return *log_; }
  // Returns the old log after a successful Replace(). This object must not be used afterwards.
  std::unique_ptr<Log> TakeLog() { return std::move(log_); }

 private:
  Outcome Write(const Chunk& chunk, int64_t now_ms);
  Status Append(std::string_view records, const Chunk& chunk, int64_t now_ms);
  Outcome CopyRest(Log& current, int64_t now_ms);

  const DirectoryId directory_id_;
  std::unique_ptr<Log> log_;
  Offset truncate_to_{INT64_MAX};
  Progress progress_;
};

}  // namespace dohle::storage
