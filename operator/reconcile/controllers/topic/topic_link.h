// A cluster link creates mirror topics and copies some of their settings from the source cluster. These
// functions keep Topics from interfering with that. The operator must not create a topic whose name a mirror
// will need, and must not change a copied setting. topic_config.h has the rules for the settings.
#pragma once

#include <string>
#include <vector>

#include "lib/link/messages.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

// The topic `name` does not exist, and the patterns of the link `spec` select it. Returns why the operator
// must wait for the link instead of creating the topic, or "" if it may create the topic. Pure.
std::string WhyAwaitMirror(const std::string& name, const api::Link& spec,
                           const StatusOr<link::LinkStatus>& observed);

// Asks the active controller for the state of the link, and fills in ObservedCluster::awaited_mirrors. It
// also adds kafka::kLinkResultProperty to the settings of promoted mirrors in `snapshot`, because the brokers
// do not report that setting.
//
// If the controller does not respond, the settings of topics that may be promoted mirrors are removed from
// `snapshot`, which postpones changes to them. The task runs on the executor of `kafka`, and its arguments
// must outlive it.
env::Task<void> ObserveLink(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                            TopicSnapshot* snapshot);

// Returns true if a missing topic must not be created yet, because the link may create it as a mirror. In
// that case, it also sets the Ready condition in `decision`. Pure.
bool AwaitsMirror(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed);
// Sets status.mirror for an existing topic, and returns whether the topic is a mirror. Pure.
bool ReportMirror(TopicDecision& decision, const TopicInput& input);

}  // namespace dohle::reconcile
