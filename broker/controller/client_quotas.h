// Decides changes to client quotas (KIP-546). The error codes and messages are Apache Kafka's.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/alter_client_quotas_request.h"
#include "lib/kafka/messages/alter_client_quotas_response.h"

namespace dohle::controller {

// Returns one result for each distinct entity. The changes of one entity are stored together or not at all.
// The result borrows from `request`. This function is pure.
Decision<kafka::AlterClientQuotasResponse> AlterClientQuotas(const DecisionContext& context,
                                                             const kafka::AlterClientQuotasRequest& request);

}  // namespace dohle::controller
