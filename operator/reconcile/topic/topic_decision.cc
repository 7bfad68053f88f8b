#include "operator/reconcile/topic/topic_decision.h"

#include <utility>

#include "operator/reconcile/topic/topic_status.h"

namespace dohle::reconcile {

void SetReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed, bool ready,
              std::string_view cause, std::string message) {
  decision.status.topic_name = input.resource->KafkaName();
  std::vector<api::Condition>& conditions = decision.status.conditions;
  api::Condition condition;
  condition.type = "Ready";
  condition.status = ready ? "True" : "False";
  condition.reason = std::string(cause);
  condition.message = std::move(message);
  condition.observed_generation = input.resource->meta.generation;
  api::SetCondition(conditions, condition, observed.now_ms);
  if (cause == topic_reason::kReplicasChanging) {
    condition.type = kProgressingCondition;
    api::SetCondition(conditions, std::move(condition), observed.now_ms);
  } else {
    std::erase_if(conditions, [](const api::Condition& c) { return c.type == kProgressingCondition; });
  }
}

void ReportNotReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                    std::string_view cause, std::string message) {
  if (ReadyReason(*input.status) != cause) decision.events.push_back({true, std::string(cause), message});
  SetReady(decision, input, observed, false, cause, std::move(message));
}

void DropFinalizer(TopicDecision& decision, const TopicInput& input) {
  if (input.finalizer) decision.finalizer = TopicDecision::Finalizer::kRemove;
}

}  // namespace dohle::reconcile
