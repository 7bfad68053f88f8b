// The values with which the link imports a group's offsets of a mirror (see broker/link/offsets).
//
// An imported offset is marked in its record. Any other offset, including one in an open transaction, is the group's
// *own*, and an import never replaces it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "lib/base/uuid.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

// The offsets that one group has in one topic of the source.
struct MirrorOffsets {
  struct Partition {
    int64_t offset = -1;  // It is -1 if the source has none, or has not revealed it.
    std::string metadata = {};
    bool unknown = false;  // True if the source has reported an error, for example during a transaction.
    int64_t end = -1;      // The high watermark of the mirror, or -1 if it is unknown.
  };
  std::string group;
  std::string topic;
  Uuid topic_id;                      // The id of the mirror.
  std::vector<Partition> partitions;  // The position is the index of the partition.
  bool may_remove = false;            // True if the offsets that the source lacks may be removed.
  bool has_grown = false;             // True if an imported 0 may be the start of an added partition.
};

struct ImportResult {
  // UNKNOWN_TOPIC_ID means that the topic is not that mirror any more, and GROUP_ID_NOT_FOUND that the group is of
  // another kind. With kNone, the offsets are replicated.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  bool behind = false;    // True if an imported offset is lower than the source's.
  bool unknown = false;   // True if a partition without an own offset is unknown.
  bool moved = false;     // True if the group has an own offset of a mirror.
  bool missing = false;   // True if a partition has no offset here, although the source may have one.
  bool vanished = false;  // True if an imported offset remains only because `may_remove` was false.
};

// Returns the offset to store for a partition without an own offset, and adds its flags to `result`, in which `moved`
// must be set already. `imported` is the present offset. It and the return value are -1 if there is none.
inline int64_t DecideImport(const MirrorOffsets::Partition& source, int64_t imported, ImportResult* result) {
  result->unknown |= source.unknown;
  result->missing |= imported < 0 && (source.unknown || (source.offset >= 0 && source.end < 0));
  if (source.offset < 0) return imported;
  // After a failover, new records get the offsets beyond the end, and the group must not skip them. The end may be
  // outdated, so it is no reason to lower an offset.
  const int64_t limited = std::min(source.offset, std::max(source.end, imported));
  result->behind |= limited < source.offset;
  return result->moved ? std::max(limited, imported) : limited;
}

// A mirror of which a group needs a partition in which it has no own offset.
struct AwaitedMirror {
  std::string topic;
  bool lacks_offset = false;  // True if such a partition has no imported offset either.
  bool is_own = false;  // True if the group has committed in this topic, and has imported no progress in it.
};

// Imports a group's offsets afresh, and returns those of the mirrors whose offsets the group must not use yet. It
// waits for about two seconds at most. It may be called on any executor, but not from inside a lane.
using ImportGate = std::function<env::Task<std::vector<std::string>>(std::string group, bool is_share_group,
                                                                     std::vector<AwaitedMirror> mirrors)>;

}  // namespace dohle::coordinator
