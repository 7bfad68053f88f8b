// Decides the creation, growth and deletion of topics (KIP-4, KIP-195, KIP-516, KIP-525). The functions are
// pure, except that they draw topic IDs and placements from the context's random generator.
#pragma once

#include "broker/controller/api_error.h"
#include "broker/controller/decision.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"

namespace dohle::controller {

Decision<kafka::CreateTopicsResponse> CreateTopics(const DecisionContext& context,
                                                   const kafka::CreateTopicsRequest& request);
Decision<kafka::CreatePartitionsResponse> CreatePartitions(const DecisionContext& context,
                                                           const kafka::CreatePartitionsRequest& request);
Decision<kafka::DeleteTopicsResponse> DeleteTopics(const DecisionContext& context,
                                                   const kafka::DeleteTopicsRequest& request);

// Validates the replicas that a client assigned to a partition. They must be distinct and registered, and
// their number must equal `replication_factor` if that is set. Otherwise, returns INVALID_REPLICA_ASSIGNMENT
// with Kafka's message.
ApiError CheckManualAssignment(const MetadataImage& image, const std::vector<int32_t>& broker_ids,
                               std::optional<size_t> replication_factor);

}  // namespace dohle::controller
