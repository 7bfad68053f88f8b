#include "operator/reconcile/controllers/topic/topic_decision.h"

#include <algorithm>
#include <utility>

#include "operator/reconcile/controllers/topic/topic_status.h"

namespace dohle::reconcile {

void SetReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed, bool ready,
              std::string_view cause, std::string message) {
  decision.status.topic_name = input.resource->KafkaName();
  std::vector<api::Condition>& conditions = decision.status.conditions;
  api::Condition condition{kReadyCondition, ready ? "True" : "False", std::string(cause), std::move(message),
                           input.resource->meta.generation};
  api::SetCondition(conditions, condition, observed.now_ms);
  if (cause == kReasonMovingReplicas) {
    condition.type = kProgressingCondition;
    api::SetCondition(conditions, std::move(condition), observed.now_ms);
  } else {
    api::RemoveCondition(conditions, kProgressingCondition);
  }
}

void ReportNotReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                    std::string_view cause, std::string message) {
  if (ReadyReason(*input.status) != cause) decision.Warn(cause, "{}", message);
  SetReady(decision, input, observed, false, cause, std::move(message));
}

void WithdrawUnsupportedClaims(TopicDecision& decision, const TopicInput& input,
                               const ObservedCluster& observed) {
  api::TopicStatus& status = decision.status;
  const auto ready = std::ranges::find(status.conditions, kReadyCondition, &api::Condition::type);
  if (ready == status.conditions.end()) return;
  const KafkaCluster& cluster = observed.cluster;
  const auto unwritable = cluster.unwritable_topics.find(input.resource->KafkaName());
  if (!observed.available() && !IsReady(status)) {
    status.SetMetrics({});
    if (status.key_order)
      status.key_order = api::KeyOrderStatus{.partitioner = status.key_order->partitioner,
                                             .late_records = status.key_order->late_records};
    if (!cluster.outage || status.topic_id.empty() || ready->reason != kReasonClusterNotReady) return;
    ready->status = api::kUnknown;
    ready->message = cluster.message;
  } else if (IsReady(status) && unwritable != cluster.unwritable_topics.end()) {
    ready->status = "False";
    // Keep any other reason, because the next pass reads it to find out whether the replicas are being
    // changed.
    if (ready->reason == kReasonReady) ready->reason = kReasonPartitionsUnwritable;
    ready->message = unwritable->second + " The status of " + cluster.name + " names the next step.";
  } else {
    return;
  }
  const api::Condition* before = api::FindCondition(input.status->conditions, kReadyCondition);
  const bool unchanged = before != nullptr && before->status == ready->status;
  ready->last_transition_time_ms = unchanged ? before->last_transition_time_ms : observed.now_ms;
}

void DropFinalizer(TopicDecision& decision, const TopicInput& input) {
  if (input.finalizer) decision.finalizer = TopicDecision::Finalizer::kRemove;
}

}  // namespace dohle::reconcile
