// Allocates blocks of producer IDs to brokers (KIP-730). The function is pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"

namespace dohle::controller {

// Responds with the next block of IDs, or with STALE_BROKER_EPOCH if the sender is not registered.
Decision<kafka::AllocateProducerIdsResponse> AllocateProducerIds(
    const DecisionContext& context, const kafka::AllocateProducerIdsRequest& request);

}  // namespace dohle::controller
