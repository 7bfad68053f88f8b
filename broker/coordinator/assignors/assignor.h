// The server-side assignors of KIP-848, which decide the target assignment of a consumer group.
//
// All functions are pure and may be called on any thread. They cannot fail. They accept any previous targets,
// because those may come from a damaged or partly compacted log.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/uuid.h"

namespace dohle::coordinator {

// Identifies a partition by the id of its topic, as the consumer group protocol does.
struct AssignedPartition {
  TopicId topic;
  int32_t partition = 0;

  friend bool operator==(const AssignedPartition&, const AssignedPartition&) = default;
  friend auto operator<=>(const AssignedPartition&, const AssignedPartition&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const AssignedPartition& p) {
    return H::combine(std::move(h), p.topic, p.partition);
  }
};

// A set of partitions, in ascending order and without duplicates.
using AssignedPartitions = std::vector<AssignedPartition>;

enum class Assignor : uint8_t {
  // Gives all members about the same number of partitions, and moves few partitions. If all members
  // subscribe to the same topics, the numbers differ by at most one, and the number of moves is the minimum.
  kUniform,
  // Splits each topic into consecutive ranges, exactly as Apache Kafka does. Members with equal subscriptions get the
  // same partition numbers of all topics of equal size. The previous targets have no influence.
  kRange,
};

// Returns "uniform" or "range", which are the names in requests and in `group.consumer.assignors`.
std::string_view AssignorName(Assignor assignor);
// Returns the assignor with exactly this name, or nullopt.
std::optional<Assignor> FindAssignor(std::string_view name);

// The description of a group that an assignor needs. The views must stay valid during the call of Assign().
struct AssignorInput {
  struct Topic {
    TopicId id;
    int32_t partitions = 0;
  };
  struct Member {
    std::string_view member_id;
    std::optional<std::string_view> instance_id;
    // An index into `subscriptions`.
    size_t subscription = 0;
    // The previous target, in ascending order. It may contain partitions that do not exist, that the member no longer
    // subscribes to, or that are also in the target of another member.
    std::span<const AssignedPartition> target;
    // The time at which the member is expected to learn of a new target, in milliseconds on any clock. If kUniform can
    // choose which members lose or gain a partition, it chooses the earliest ones. Pass a late time for a member
    // whose heartbeat is overdue, because that member may have died.
    int64_t next_heartbeat_ms = 0;
  };

  // The subscribed topics that exist, in any order. The ids must be unique.
  std::vector<Topic> topics;
  // Each subscription lists indices into `topics`, in any order and possibly more than once. Members with the same
  // subscription should share one entry, which saves time but does not change the result.
  std::vector<std::vector<size_t>> subscriptions;
  // The members, in any order. Their ids must be unique.
  std::vector<Member> members;
};

struct ChangedTarget {
  size_t member = 0;  // An index into AssignorInput::members.
  AssignedPartitions target;
};

// Computes the target assignment, and returns the targets that differ from the previous ones, in the order of
// `input.members`. Afterwards each partition of a topic with a subscriber is in the target of exactly one subscriber.
// The result does not depend on the order of the topics, the subscriptions or the members in `input`.
//
// The time is O(n log n), where n counts the members, the partitions, and the entries of the subscriptions and the
// previous targets. The function allocates less than 100 bytes for each partition of `input.topics`.
std::vector<ChangedTarget> Assign(Assignor assignor, const AssignorInput& input);

}  // namespace dohle::coordinator
