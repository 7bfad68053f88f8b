// Adds partitions to topics so that existing consumer groups start at the beginning of the new partitions.
//
// Before it adds partitions, the operator announces them to the group coordinator of every partition of
// __consumer_offsets, and waits for all responses (lib/kafka/growth_announcement.h). If a coordinator does
// not support announcements, the operator commits offsets for its groups afterwards, as far as the standard
// protocol allows (growth_fallback.h). docs/architecture.md explains the design.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "lib/env/task.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/growth_plan.h"

namespace dohle::reconcile {

struct GrowthOutcome {
  // This is kUnavailable if a group coordinator did not confirm the announcement. No partition was added in
  // that case. Otherwise it is the result of CreatePartitions. The caller can safely retry after any error.
  Status status;
  // This warning names the groups that could not be protected.
  std::optional<ResourceEvent> warning;
};

// Grows the topics and returns one outcome for each, in the same order. `is_leader` is called before the
// partitions are added, and the outcome is kCancelled if it returns false. The task must run on the executor
// of `kafka`, which must outlive it.
env::Task<std::vector<GrowthOutcome>> GrowTopics(KafkaClient* kafka, std::vector<PartitionGrowth> growths,
                                                 std::function<bool()> is_leader);

}  // namespace dohle::reconcile
