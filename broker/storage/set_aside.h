// Keeps records that a replica has to give up although they may be committed, so that an administrator can still
// read them. They move to a directory "TOPIC-PARTITION.<32 hex digits>-stray" next to the log, which Apache Kafka
// ignores too. The file kSetAsideFile in that directory marks it for removal after kSetAsideRetentionMs. The
// removal also waits for the file kSettledFile, so that the records stay while their loss is unacknowledged.
//
// All functions block, so they must run on an I/O thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/storage/log.h"

namespace dohle::storage {

inline constexpr std::string_view kSetAsideFile = "dohle-set-aside";
inline constexpr std::string_view kSettledFile = "dohle-settled";
// A follower writes the first offset that it gives up and its high watermark into this file.
inline constexpr std::string_view kDivergenceFile = "dohle-divergence";
// This file holds the first offset and the end offset of corrupt batches that a leader gives up.
inline constexpr std::string_view kCorruptOffsetsFile = "dohle-corrupt-offsets";
inline constexpr int64_t kSetAsideRetentionMs = int64_t{7} * 24 * 3600 * 1000;

// Returns true if `log` has records whose object is unusable, so that it may be their last copy. Returns nothing if a
// tiered log has not been compared with the catalog yet. The caller must be in the lane of the log. This function does
// not block.
std::optional<bool> HoldsUnusableUpload(Log& log);

// Durably sets aside the batches of `log` from the one that contains `from` on, and then calls `truncate`, which must
// remove them from the log. Whole segments are moved, so at most one segment needs additional space.
//
// If the batches cannot be set aside, it returns that error without calling `truncate`. Otherwise, it returns the
// result of `truncate`. The caller must be in the lane of the log.
//
// A `high_watermark` of kNoOffset means that the object store should have all records of the log too. The directory is
// then only a precaution, and does not count as a loss.
Status SetAsideAndTruncate(Log& log, Offset from, Offset high_watermark,
                           absl::FunctionRef<Status()> truncate);

// Durably copies the corrupt bytes [start, end) of `segment`, which held the offsets [offset, end_offset) of
// `log`, into a new directory, and returns that directory. The caller must be in the lane of the log.
StatusOr<std::string> SetAsideBytes(Log& log, Segment& segment, Offset offset, Offset end_offset,
                                    uint64_t start, uint64_t end);

// Sets aside the batches that the recovery of one log removes because they follow damaged or lost records. On a
// full disk, the methods log an error and return OK, and the batches are then lost. Otherwise the log would stay
// offline, and retention could never free its space.
class RecoverySetAside {
 public:
  // `log` must outlive this object.
  explicit RecoverySetAside(const PartitionDirectory& log) : log_(log) {}

  // Durably copies the bytes of `segment` from `position` on. The caller then truncates the segment.
  Status CopyTail(Segment& segment, uint64_t position) { return Keep(segment, position, /*move=*/false); }
  // Durably moves the `.log` file of `segment`. The caller then deletes the segment.
  Status Move(Segment& segment) { return Keep(segment, 0, /*move=*/true); }

 private:
  Status Keep(Segment& segment, uint64_t position, bool move);

  const PartitionDirectory& log_;
  std::string path_;  // It is empty until something is set aside.
};

// Starts the retention time of the stray partition directory `path`, unless it has already started.
Status MarkSetAside(env::FileSystem& file_system, const std::string& path);

// Sets the "-delete" directory `path` aside. A failure is only logged, and the caller must not remove the directory.
void KeepDeletedLog(env::FileSystem& file_system, const std::string& path);
// Calls KeepDeletedLog() and returns true if MarkSetAside() was called for `path`.
bool KeepIfMarked(env::FileSystem& file_system, const std::string& path);

// Durably records that the stray directory `path` holds no lost records, or that their loss is acknowledged.
Status SettleSetAside(env::FileSystem& file_system, const std::string& path);

}  // namespace dohle::storage
