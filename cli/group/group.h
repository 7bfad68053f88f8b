// Describes a group of any kind, and computes its lag. All types are plain values, and the functions are pure. A
// new kind of group needs a function in group_requests.cc that fills these types.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::cli {

using GroupOffsets = std::map<TopicPartition, int64_t>;

struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  std::string protocol;  // It names a kind of group, or is empty if the broker does not report it.
  int32_t epoch = -1;    // Classic groups have no epochs and no target assignments.
  std::set<TopicPartition> assignment;
  std::optional<std::set<TopicPartition>> target_assignment;
};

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
  std::optional<GroupOffsets>
      offsets;  // The committed offsets or a share group's start offsets, if they are known.
  // The lag that the coordinator of a share group reports, or -1 if the state of the partition cannot be read.
  GroupOffsets reported_lags;
};

// Each offset is -1 if it is unknown.
struct LogRange {
  int64_t start = -1;
  int64_t end = -1;  // The high watermark.
};

struct LogRanges {
  std::map<TopicPartition, LogRange> partitions;
  std::set<std::string> unreadable_topics;  // These topics may exist, but their partitions are unknown.
  Status status;                            // The reason for the first unknown value.
};

struct PartitionLag {
  int64_t committed = -1;
  LogRange range;
  std::optional<int64_t> reported;  // See Group::reported_lags.

  // Returns the number of offsets that the group can still read, or -1 if that is unknown. Without a committed offset,
  // or with one beyond the end, the position depends on the consumers' auto.offset.reset, which the brokers do not know.
  int64_t lag() const;
};

struct GroupLag {
  std::map<TopicPartition, PartitionLag> partitions;  // All partitions of the group's topics.
  int64_t known = 0;                                  // The sum of the known lags.
  bool complete = false;                              // True if `known` is the group's total lag.
};

// `ranges` must have been read after the group's offsets, so that no recent commit lies beyond the end.
GroupLag LagOf(const Group& group, const LogRanges& ranges);

}  // namespace dohle::cli
