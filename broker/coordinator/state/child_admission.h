// Decides when a consumer group may read a partition that a growth has added to a topic that keeps the order of its
// keys. lib/kafka/key_order.h defines children, parents and barriers. The functions are pure.
//
// A group may read a child when it may read the parent, and has committed all of the parent's records below the
// barrier. A grandchild therefore waits for all of its ancestors, even for those behind an empty parent.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "lib/kafka/key_order.h"

namespace dohle::coordinator {

// The metadata of the offsets that the coordinator stores for a group that has started at the end of a topic.
inline constexpr std::string_view kGroupStartMetadata = "dohle-start";

// Returns a group's committed offset in a partition, or nullopt if it has none. Pending offsets do not count.
using CommittedOffsetOf = absl::FunctionRef<std::optional<int64_t>(int32_t partition)>;

// Describes how far one group has read one topic.
struct GroupProgress {
  CommittedOffsetOf committed;
  // Returns true if it is certain that the offsets of `parent` from `position` up to `barrier` hold only transaction
  // markers, aborted records and deleted records.
  absl::FunctionRef<bool(int32_t parent, int64_t position, int64_t barrier)> holds_no_record;
  // Returns true if the group has read the parent of `child` for a long time without committing anywhere in the topic.
  // It is only called while the group may read that parent and is below its barrier.
  absl::FunctionRef<bool(int32_t child)> never_commits;
};

struct ChildAdmission {
  // The ancestor that the group must finish first. It is absent if the group may read the partition.
  std::optional<int32_t> waits_for = std::nullopt;
  // True if the group may read the partition only because it never commits. The order is then not guaranteed.
  bool without_offset = false;

  bool operator==(const ChildAdmission&) const = default;
};

// Decides about `partition`, which must exist. A partition that no growth has added is always admitted.
ChildAdmission AdmitChild(const kafka::KeyGrowths& growths, int32_t partition, const GroupProgress& progress);

// Returns the children, in ascending order, in which a group that consumes the topic has no offset and must start at
// the offset 0. These are the children that are not open yet, and those whose barrier the group has not passed. Any
// other group began after the growth, and keeps its reset policy.
std::vector<int32_t> ChildrenToStartAtZero(const kafka::KeyGrowths& growths, CommittedOffsetOf committed);

}  // namespace dohle::coordinator
