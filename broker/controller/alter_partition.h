// Decides AlterPartition requests, with which the leader of a partition changes the ISR or reports that it
// has recovered from an unclean election (KIP-497, KIP-841, KIP-903, KIP-966). The function is pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle::controller {

// Rejects the whole request if the sender's broker epoch is not the registered one. Otherwise, it accepts or
// rejects each partition independently. The response contains the new state of every accepted partition.
// `version` is the API version of the request. Versions below 3 list the ISR without broker epochs.
//
// NEW_LEADER_ELECTED is not a rejection. The change is stored, but it has replaced the sender as the leader,
// so the sender must take the new state from the metadata.
Decision<kafka::AlterPartitionResponse> AlterPartition(const DecisionContext& context,
                                                       const kafka::AlterPartitionRequest& request,
                                                       int16_t version);

}  // namespace dohle::controller
