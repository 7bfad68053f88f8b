// Describes a group of any kind. All types are plain values.
// A new kind of group needs a function in lib/kafka/client/group_admin.cc that describes its members.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/client/group_admin.h"

namespace dohle::cli {

using GroupOffsets = std::map<TopicPartition, int64_t>;

using GroupMember = kafka::client::GroupMember;

struct Group {
  std::string id;
  std::string kind;  // It is "classic", "consumer", "share" or "streams".
  std::string state;
  std::string assignor;
  NodeId coordinator = kNoNode;
  int32_t target_epoch = -1;
  int64_t member_count = -1;         // It is -1 if the members, and therefore their topics, are unknown.
  std::vector<GroupMember> members;  // A listing only counts the members.
  std::set<std::string> topics;      // The topics that the group subscribes to or has offsets for.
  // The committed offsets or a share group's start offsets, if they are known.
  std::optional<GroupOffsets> offsets;
  std::vector<kafka::client::ShareOffset> share_offsets;  // The progress of a share group.
};

// Each offset is -1 if it is unknown.
struct LogRange {
  int64_t start = -1;
  int64_t end = -1;  // The high watermark.
};

struct LogRanges {
  std::map<TopicPartition, LogRange> partitions;
  Status status;  // The reason for the first unknown value.
};

}  // namespace dohle::cli
