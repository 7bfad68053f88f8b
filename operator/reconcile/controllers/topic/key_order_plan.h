// Computes status.keyOrder for a Topic with spec.preserveKeyOrder. When such a topic gains partitions, the
// brokers verify the producers' partitioner and move the keys (lib/kafka/key_order.h). The operator only
// chooses the partitioner and reports the progress. All functions are pure.
#pragma once

#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// Sets `decision.status.key_order` for `input.topic`, which must exist, and adds events when the phase
// changes. If the brokers' measurement is missing or outdated, the status keeps its previous values. In
// particular, it does not report that the consumer groups have caught up.
void ReportKeyOrder(TopicDecision& decision, const TopicInput& input);

// Reports that the brokers have added the partitions of `decision.grow`.
void ReportKeySwitch(TopicDecision& decision);

}  // namespace dohle::reconcile
