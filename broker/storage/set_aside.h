// Keeps records that a replica has to give up although they may be committed, so that an administrator can still
// read them. They move to a directory "TOPIC-PARTITION.<32 hex digits>-stray" next to the log, which Apache Kafka
// ignores too. The file kSetAsideFile in that directory describes them, and never changes. replica/log_disposal.h decides
// from it whether the records are reported, and when they may be removed. A directory without that file is never removed.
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
inline constexpr int64_t kSetAsideRetentionMs = int64_t{7} * 24 * 3600 * 1000;

// The content of kSetAsideFile. The file's modification time is the time at which the records were set aside.
struct SetAsideDescriptor {
  enum class Origin : uint8_t {
    // Other copies should exist, or the topic was deleted. The file is empty, so even a full disk has room for it.
    kPrecaution,
    kCutOff,          // The replica has given up records that it did not know to be committed.
    kDiverged,        // A follower has given up records below its high watermark.
    kCorrupt,         // A leader has given up batches of which no replica has an intact copy.
    kUnknownLog,      // Neither a deletion nor a reassignment explains why the cluster does not use this log.
    kUnusableObject,  // The object that should replace these records is missing or damaged.
  };

  Origin origin = Origin::kPrecaution;
  TopicId topic_id = {};  // It is zero if it is unknown.
  // The end is exclusive. These three fields are -1 if they are unknown.
  Offset first_offset = kNoOffset;
  Offset end_offset = kNoOffset;
  LeaderEpoch last_epoch = kNoLeaderEpoch;

  friend bool operator==(const SetAsideDescriptor&, const SetAsideDescriptor&) = default;
};

// Writes kSetAsideFile into the directory `path`. The file is durable afterwards, unless it is that of a precaution.
Status DescribeSetAside(env::FileSystem& file_system, const std::string& path,
                        const SetAsideDescriptor& descriptor);
// Returns nothing if the directory `path` has no intact kSetAsideFile.
std::optional<SetAsideDescriptor> ReadSetAsideDescriptor(env::FileSystem& file_system,
                                                         const std::string& path);
// Returns the descriptor of the local records of `log` from `from` on. The caller must be in the lane of the log.
SetAsideDescriptor DescriptorOf(Log& log, SetAsideDescriptor::Origin origin, Offset from = kNoOffset);

// Returns true if `log` has records whose object is unusable, so that it may be their last copy. Returns nothing if a
// tiered log has not been compared with the catalog yet. The caller must be in the lane of the log. This function does
// not block.
std::optional<bool> HoldsUnusableUpload(Log& log);

// Durably sets aside the batches of `log` from the one that contains `from` on, and then calls `truncate`, which must
// remove them from the log. Whole segments are moved, so at most one segment needs additional space.
//
// If the batches cannot be set aside, it returns that error without calling `truncate`. Otherwise, it returns the
// result of `truncate`. The caller must be in the lane of the log.
Status SetAsideAndTruncate(Log& log, Offset from, SetAsideDescriptor::Origin origin,
                           absl::FunctionRef<Status()> truncate);

// Durably copies the corrupt bytes [start, end) of `segment`, which held the offsets [offset, end_offset) of
// `log`, into a new directory, and returns that directory. The caller must be in the lane of the log.
StatusOr<std::string> SetAsideBytes(Log& log, Segment& segment, Offset offset, Offset end_offset,
                                    uint64_t start, uint64_t end);

// Sets aside the batches that the recovery of one log removes because they follow damaged or lost records. The
// directory gets no descriptor, so the broker's start treats the log as incomplete. After a failure, the
// caller must keep the batches.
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

// Sets the "-delete" directory `path` aside. A failure is only logged, and the caller must not remove the directory.
void KeepDeletedLog(env::FileSystem& file_system, const std::string& path);
// Calls KeepDeletedLog() and returns true if `path` has kSetAsideFile.
bool KeepIfMarked(env::FileSystem& file_system, const std::string& path);

}  // namespace dohle::storage
