// The pure decisions that are needed to add partitions without making consumer groups skip records.
// partition_growth.h performs the requests, and docs/architecture.md explains the design.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/kafka/client/admin.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// An increase of a topic's partition count. The partitions from `first_new` to `wanted - 1` are new to the
// topic's consumer groups.
struct PartitionGrowth {
  std::string topic;
  TopicId topic_id;
  int32_t first_new = 0;
  // The number of partitions that exist now. It is greater than `first_new` if an earlier attempt added
  // partitions and was interrupted before it recorded them in the Topic's status.
  int32_t existing = 0;
  int32_t wanted = 0;

  bool operator==(const PartitionGrowth&) const = default;
};

// Returns the growth that `decision` asks for, or an interrupted growth that has to be completed.
std::optional<PartitionGrowth> PlanGrowth(const TopicInput& input, const TopicDecision& decision);

// Returns the new partitions for which `committed`, the offsets of one group, has no entry.
std::vector<int32_t> PartitionsWithoutOffset(const PartitionGrowth& growth,
                                             const std::vector<kafka::client::CommittedOffset>& committed);

// The consumer groups that may skip records, because the operator could not set their offsets.
struct GroupsAtRisk {
  std::set<std::string> groups;
  Status lookup;  // If this is not OK, some groups could not be examined and `groups` may be incomplete.
};

// Returns the warning event for the Topic, or nothing if no group is at risk.
std::optional<ResourceEvent> DescribeRisk(const PartitionGrowth& growth, const GroupsAtRisk& risk);

}  // namespace dohle::reconcile
