#include "operator/reconcile/controllers/topic/topic_deletion.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/controllers/topic/topic_status.h"

namespace dohle::reconcile {
namespace {

// Removes the finalizer of a deleted Topic without deleting its Kafka topic, and explains why in a warning.
void LeaveTopic(TopicDecision& decision, const TopicInput& input, std::string_view event, std::string cause) {
  DropFinalizer(decision, input);
  decision.Warn(event, "Did not delete topic {}: {}", input.resource->KafkaName(), cause);
}

int32_t GraceSecondsOf(const api::TopicSpec& spec) {
  return spec.deletion_grace_period_seconds.value_or(api::kDefaultDeletionGraceSeconds);
}

// Removes the finalizer of a deleted Topic, and schedules the deletion of its Kafka topic for the end of the
// grace period. This works while the brokers are unavailable.
void ScheduleDeletion(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const TopicResource& resource = *input.resource;
  PendingDeletion deletion{resource, input.deletion_seen_ms + int64_t{1000} * GraceSecondsOf(resource.spec)};
  deletion.topic.status = *input.status;
  if (input.topic != nullptr) {
    deletion.topic.status.topic_id = ToString(input.topic->id);
    deletion.topic.status.cluster_id = observed.cluster_id;
  }
  DropFinalizer(decision, input);
  decision.Warn("TopicDeletionScheduled",
                "Topic {} and its records will be deleted after {}. To keep them, apply the Topic again.",
                resource.KafkaName(), k8s::FormatTime(deletion.delete_after_ms));
  decision.schedule = std::make_shared<const PendingDeletion>(std::move(deletion));
}

}  // namespace

TopicDecision DecideDeletion(const TopicInput& input, const ObservedCluster& observed) {
  DOHLE_CHECK(input.resource->meta.deleting());
  TopicDecision decision;
  decision.status = *input.status;
  if (!input.finalizer) return decision;
  using State = KafkaCluster::State;
  const api::TopicSpec& spec = input.resource->spec;
  const api::DeletionPolicy policy = input.creation_unconfirmed && input.status->topic_id.empty()
                                         ? DeletionPolicyAsCreator(spec, *input.status)
                                         : EffectiveDeletionPolicy(spec, *input.status);
  const bool cluster_gone =
      observed.cluster.state == State::kNotFound || observed.cluster.state == State::kDeleting;
  const int64_t seen_for_ms = observed.now_ms - input.deletion_seen_ms;
  if (policy == api::DeletionPolicy::kRetain || cluster_gone) {
    DropFinalizer(decision, input);
  } else if (observed.cluster.state == State::kNotAllowed) {
    LeaveTopic(decision, input, "TopicLeftBehind", "this namespace may not use spec.bootstrapServers.");
  } else if (!observed.scope_deleted.ok()) {
    FailDeletion(decision, input, observed, observed.scope_deleted.status());
  } else if (*observed.scope_deleted) {
    LeaveTopic(decision, input, "TopicRetained", "its namespace or the CRD of Topics is being deleted.");
  } else if (!observed.available() && !input.status->topic_id.empty()) {
    ScheduleDeletion(decision, input, observed);
  } else if (observed.cluster.state == State::kNoCredentials) {
    FailDeletion(decision, input, observed, absl::FailedPreconditionError(observed.cluster.message));
  } else if (observed.cluster.state == State::kNotReady) {
    FailDeletion(decision, input, observed, UnavailableError("{} is not ready", observed.cluster.name));
  } else if (!observed.observe_status.ok()) {
    FailDeletion(decision, input, observed, observed.observe_status);
  } else if (const auto& owner = input.ownership.other_owner) {
    LeaveTopic(decision, input, "TopicLeftBehind", fmt::format("the Topic {} manages it.", ToString(*owner)));
  } else if (const auto& successor = input.ownership.successor; successor && input.topic != nullptr) {
    LeaveTopic(decision, input, "TopicHandedOver",
               fmt::format("the Topic {} also refers to it.", ToString(*successor)));
  } else if (input.topic != nullptr && input.topic->internal) {
    LeaveTopic(decision, input, "TopicLeftBehind", "it is one of Kafka's internal topics.");
  } else if (input.topic != nullptr && !input.status->topic_id.empty() &&
             input.status->topic_id != ToString(input.topic->id)) {
    LeaveTopic(decision, input, "TopicLeftBehind", "it is not the topic that this Topic managed.");
  } else if (input.topic != nullptr && seen_for_ms >= 0 && seen_for_ms < kDeletionDelayMs) {
    decision.requeue_after = absl::Milliseconds(kDeletionDelayMs - seen_for_ms);
  } else if (input.topic != nullptr &&
             (observed.cluster.paused || (!input.topic->empty && GraceSecondsOf(spec) != 0))) {
    ScheduleDeletion(decision, input, observed);
  } else {
    if (input.topic != nullptr) decision.remove = input.topic->id;
    DropFinalizer(decision, input);
    decision.Inform("TopicDeleted", "Deleted topic {}.", input.resource->KafkaName());
  }
  if (decision.remove) {
    // A deletion cannot be undone, so it must never hit a topic that is retained or that others rely on.
    DOHLE_CHECK(policy == api::DeletionPolicy::kDelete && !input.topic->internal);
    DOHLE_CHECK(observed.available() && !input.ownership.other_owner && !input.ownership.successor);
  }
  return decision;
}

bool IsDeletionDisabled(const Status& cause) {
  return kafka::client::KafkaError(cause) == kafka::ErrorCode::kTopicDeletionDisabled;
}

void FailDeletion(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                  const Status& cause) {
  DOHLE_CHECK(input.resource->meta.deleting());
  decision.events.clear();
  decision.status = *input.status;
  if (IsDeletionDisabled(cause))
    return LeaveTopic(decision, input, "TopicLeftBehind", std::string(kDeletionIsDisabled));
  if (observed.now_ms - input.deletion_seen_ms >= kDeletionTimeoutMs)
    return LeaveTopic(decision, input, "TopicLeftBehind", std::string(Message(cause)));
  decision.finalizer = TopicDecision::Finalizer::kKeep;
  decision.requeue_after = absl::Seconds(1);
  SetReady(decision, input, observed, false, kReasonDeleting,
           fmt::format("Cannot delete the topic yet: {}", Message(cause)));
}

}  // namespace dohle::reconcile
