// Defines an offset that a group has committed, and the key under which it is stored.
#pragma once

#include <compare>
#include <cstdint>
#include <string>

#include "lib/base/uuid.h"

namespace dohle::coordinator {

inline constexpr int64_t kNoExpiry = -1;
inline constexpr int64_t kNotWrittenYet = INT64_MAX;

struct CommittedOffset {
  int64_t offset = 0;
  int64_t commit_timestamp_ms = 0;
  // The expiry time that the client requested. Only versions 2 to 4 of OffsetCommit can set it.
  int64_t expire_timestamp_ms = kNoExpiry;
  int64_t record_offset = kNotWrittenYet;  // The position of this commit's record in the log.
  Uuid topic_id;                           // Zero if the topic ID is unknown.
  int32_t leader_epoch = -1;
  bool imported = false;  // True if the link has copied the offset from its source.
  std::string metadata;
};

struct OffsetKey {
  std::string group;
  std::string topic;
  int32_t partition = 0;

  friend auto operator<=>(const OffsetKey&, const OffsetKey&) = default;
};

}  // namespace dohle::coordinator
