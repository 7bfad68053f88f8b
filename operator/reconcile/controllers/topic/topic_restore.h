// Carries out spec.restore of a Topic. The active controller restores the records, and stores in the
// cluster's metadata where the topic came from. The operator can therefore recognize a restore that it has
// started, even after an interruption.
//
// The backup records which namespace owned each topic at a restore point (common/ownership/attachment.h). A
// Topic may restore only a topic that its own namespace owned. A Topic in the Cluster's namespace may also
// restore one that had no owner. With spec.bootstrapServers, the brokers also check the Topic's credentials.
//
// The tasks run on the executor of `kafka`, and their arguments must outlive them.
#pragma once

#include "lib/backup/messages.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

// Returns true if `resource` may restore the topic of `plan`. Pure.
bool MayRestore(const TopicResource& resource, const backup::Plan& plan);

// Starts the restore of `change`, whose decision creates the topic, and updates that decision.
env::Task<void> StartTopicRestore(KafkaClient* kafka, const ObservedCluster* observed, TopicChange* change);

// Fills in ObservedCluster::restores if some candidate has spec.restore, or if its topic is being restored.
// If the active controller does not respond, the settings of those topics are removed from `snapshot`, which
// postpones the decisions about them.
env::Task<void> ObserveTopicRestores(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                     TopicSnapshot* snapshot);

// The remaining functions are pure, and apply to a topic that exists.

// Returns true if the Topic has spec.restore, but the existing Kafka topic is known not to come from that
// restore.
bool ContradictsRestore(const TopicInput& input, const ObservedCluster& observed);
// Sets the Ready condition to report that the existing topic prevents the restore.
void RefuseRestore(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed);
// Sets status.restore. If the topic is still being restored, even by a restore that this Topic did not
// request, the function also sets the Ready condition and returns true. The caller must not change the topic
// then.
bool ReportTopicRestore(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed);

}  // namespace dohle::reconcile
