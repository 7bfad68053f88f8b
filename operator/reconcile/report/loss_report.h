// Reports the unacknowledged losses of a Cluster (see lib/kafka/loss.h) in the condition RecordsLost and in events.
// The condition exists only while there is such a loss.
#pragma once

#include <string>
#include <vector>

#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/observe/state/records_lost.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

// Returns the message of the condition, or "" if there is no loss. The stored message stays while the losses cannot be
// read, because a loss does not end when the brokers stop. The function is pure.
std::string LossMessage(const ClusterObservation& observation);

// Compares the condition RecordsLost in `before` and `after`. Records a warning if the condition is new or
// its message has changed, and a normal event if it has disappeared because all losses are acknowledged.
void EmitLossEvents(const ClusterResource& cluster, const std::vector<api::Condition>& before,
                    const std::vector<api::Condition>& after, EventSink* events);

}  // namespace dohle::reconcile
