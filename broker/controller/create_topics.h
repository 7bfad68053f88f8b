// Decides the creation of topics and the addition of partitions (KIP-4, KIP-195, KIP-516, KIP-525). The
// functions are pure, except that they draw topic IDs and placements from the context's random generator.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"

namespace dohle::controller {

// These functions accept or reject each topic independently. A topic that the request names more than once is
// rejected. With `validate_only`, the decision has a response but no records. The limits on the number of
// partitions, replicas and records apply to the request as a whole. If it exceeds one of them, CreateTopics()
// rejects all topics with POLICY_VIOLATION, whereas CreatePartitions() rejects only the topics that no longer
// fit. As in Apache Kafka, a topic that would gain more than 10,000 partitions at once gets
// UNKNOWN_SERVER_ERROR from CreatePartitions().
//
// For a topic that keeps the order of its keys, CreatePartitions() only prepares the growth (see key_growth.h).
//
// The results are not necessarily in the order of the request. The decision borrows from `request`.
Decision<kafka::CreateTopicsResponse> CreateTopics(const DecisionContext& context,
                                                   const kafka::CreateTopicsRequest& request);
Decision<kafka::CreatePartitionsResponse> CreatePartitions(const DecisionContext& context,
                                                           const kafka::CreatePartitionsRequest& request);

// Appends the new partitions of a growth that CreatePartitions() has prepared, or of a mirror that follows its
// source, unless it returns an error.
ApiError AppendPreparedPartitions(const DecisionContext& context,
                                  const kafka::CreatePartitionsRequest::CreatePartitionsTopic& wanted,
                                  RecordList* records);

// Returns an error if `name` is invalid, or equals or collides with that of an existing topic.
ApiError CheckNewTopicName(const MetadataImage& image, std::string_view name);
// Places all partitions of the new `topic`, and appends their records with the leader epoch `epoch`.
ApiError AppendPlacedPartitions(const DecisionContext& context, const TopicId& topic, int32_t partitions,
                                int16_t replication_factor, LeaderEpoch epoch, RecordList* records);

}  // namespace dohle::controller
