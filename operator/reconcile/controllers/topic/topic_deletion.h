// Decides what happens to the Kafka topic of a Topic that is being deleted. The functions are pure, and they
// require that the Topic has a deletion timestamp.
#pragma once

#include <cstdint>
#include <string_view>

#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// The operator tries this long to delete a Kafka topic. It then removes the Topic's finalizer and leaves the
// topic in Kafka.
inline constexpr int64_t kDeletionTimeoutMs = 30'000;
// The operator waits this long after a Topic was deleted before it decides about the Kafka topic. If the
// Cluster, the namespace or the CRD is deleted during that time, the topic is kept, even if it has no grace
// period.
inline constexpr int64_t kDeletionDelayMs = 2'000;

// Returns a decision that deletes the topic, schedules its deletion, leaves it behind, or waits.
TopicDecision DecideDeletion(const TopicInput& input, const ObservedCluster& observed);

// Returns true if `cause` means that the brokers delete no topics, so that a retry is pointless.
bool IsDeletionDisabled(const Status& cause);
inline constexpr std::string_view kDeletionIsDisabled = "the brokers have delete.topic.enable=false.";

// Replaces the status and the events of `decision` with a report that the topic cannot be deleted because of
// `cause`. The finalizer stays until kDeletionTimeoutMs after the operator first saw the Topic's deletion. It
// is then removed, and the topic is left in Kafka. If IsDeletionDisabled(cause) is true, that happens at
// once.
void FailDeletion(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                  const Status& cause);

}  // namespace dohle::reconcile
