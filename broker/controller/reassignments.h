// Decides partition reassignments (KIP-455, KIP-860). The functions are pure. A reassignment first adds the
// new replicas. AppendPartitionChange() removes the old ones once the new ones are in the ISR and enough
// replicas remain in sync.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_response.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"
#include "lib/kafka/messages/list_partition_reassignments_response.h"

namespace dohle::controller {

// Starts or replaces the reassignment of each partition, or cancels it if `replicas` is null. Each partition
// is accepted or rejected independently.
Decision<kafka::AlterPartitionReassignmentsResponse> AlterPartitionReassignments(
    const DecisionContext& context, const kafka::AlterPartitionReassignmentsRequest& request);

// Returns the reassignments that are in progress for the requested partitions, or for all partitions if the
// request's topic list is null.
Decision<kafka::ListPartitionReassignmentsResponse> ListPartitionReassignments(
    const DecisionContext& context, const kafka::ListPartitionReassignmentsRequest& request);

}  // namespace dohle::controller
