// Reads the facts on which the deletion of a topic depends from Kubernetes and Kafka, without any cache. The
// tasks run on the executor of their client, and their pointer arguments must outlive them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/k8s/client.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

// For each candidate whose Topic is being deleted, sets ObservedTopic::empty if the Kafka topic certainly
// holds no records.
env::Task<void> FindEmptyTopics(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                TopicSnapshot* snapshot);

// Returns an error with a message for the user if `topics` Topics and `pending` pending deletions together
// exceed a ResourceQuota for Topics in the namespace `ns`, or if the quotas cannot be read.
env::Task<Status> CheckTopicQuota(k8s::Client* api, std::string ns, int64_t topics, int64_t pending);

}  // namespace dohle::reconcile
