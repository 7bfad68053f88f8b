// Decides the deletion of topics by name or by ID (KIP-4, KIP-516). The function is pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"

namespace dohle::controller {

// Accepts or rejects each topic independently. A topic that the request names more than once is not deleted.
Decision<kafka::DeleteTopicsResponse> DeleteTopics(const DecisionContext& context,
                                                   const kafka::DeleteTopicsRequest& request);

}  // namespace dohle::controller
