#include "operator/reconcile/controllers/topic/growth_review.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/controllers/topic/topic_status.h"

namespace dohle::reconcile {
namespace {

// A Topic is not reconciled when its annotations or its consumer groups change. While its growth is blocked,
// it is therefore polled at these intervals.
constexpr absl::Duration kApprovalPoll = absl::Seconds(5);
constexpr absl::Duration kUnknownReadersPoll = absl::Seconds(2);

// Returns the number of partitions that the topic may have despite an obstacle.
int32_t ApprovedPartitions(const TopicResource& resource, const ObservedTopic& topic,
                           const std::optional<TopicScaling>& scaling) {
  const int32_t approved = resource.approved_partitions;
  const int32_t by_hand = resource.spec.MinPartitions();
  const int32_t desired = DesiredPartitions(resource.spec, scaling);
  if (desired > by_hand && desired <= approved) return std::max(topic.partitions, desired);
  return std::max(topic.partitions, approved == by_hand ? by_hand : 0);
}

void ReportBlockedGrowth(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const kafka::GrowthObstacle& obstacle = *input.growth_obstacle;
  const TopicResource& resource = *input.resource;
  api::Condition blocked{
      std::string(kDegradedCondition), "True",
      std::string(obstacle.certain ? kReasonWaitingForApproval : kReasonGrowthBlocked),
      fmt::format(
          "Topic {} keeps its {}, because {}. Partitions cannot be removed again. To add them anyway, "
          "set the annotation {} to \"{}\".",
          resource.KafkaName(), CountText(input.topic->partitions, "partition"), StatusText(obstacle.cause),
          kApprovePartitionsAnnotation, resource.spec.MinPartitions()),
      resource.meta.generation};
  const api::Condition* before = api::FindCondition(input.status->conditions, kDegradedCondition);
  // Warn only about a certain obstacle. The readers are also unknown during a group rebalance or a leader
  // election, which normally ends within seconds.
  if (obstacle.certain && (before == nullptr || before->message != blocked.message))
    decision.Warn("GrowthNeedsApproval", "{}", blocked.message);
  api::SetCondition(decision.status.conditions, std::move(blocked), observed.now_ms);
}

}  // namespace

bool NeedsReaders(const TopicResource& resource, const ObservedTopic& topic,
                  const std::optional<TopicScaling>& scaling) {
  return !resource.meta.deleting() &&
         DesiredPartitions(resource.spec, scaling) > ApprovedPartitions(resource, topic, scaling);
}

std::optional<kafka::GrowthObstacle> CombineObstacles(std::optional<kafka::GrowthObstacle> first,
                                                      std::optional<kafka::GrowthObstacle> second) {
  if (!first || (second && second->certain && !first->certain)) return second;
  if (second && second->certain) first->cause += ", and because " + second->cause;
  return first;
}

ReviewedGrowth ReviewGrowth(TopicDecision& decision, const TopicInput& input,
                            const ObservedCluster& observed) {
  DOHLE_CHECK(input.topic != nullptr);
  const api::TopicSpec& spec = input.resource->spec;
  const int32_t desired = std::max(input.topic->partitions, DesiredPartitions(spec, input.scaling));
  ReviewedGrowth growth{desired, input.scaling};
  if (input.growth_obstacle)
    growth.partitions = ApprovedPartitions(*input.resource, *input.topic, input.scaling);
  DOHLE_CHECK(growth.partitions <= desired);
  if (growth.partitions < desired)
    decision.requeue_after = input.growth_obstacle->certain ? kApprovalPoll : kUnknownReadersPoll;
  if (growth.partitions < desired && desired > spec.MinPartitions())
    growth.scaling = TopicScaling{0, autoscaling::BlockedBy(*input.growth_obstacle, input.scaling->decision)};
  if (growth.partitions < spec.MinPartitions()) {
    ReportBlockedGrowth(decision, input, observed);
  } else {
    api::RemoveCondition(decision.status.conditions, kDegradedCondition);
  }
  return growth;
}

void ReportRefusedGrowth(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                         const Status& refusal) {
  DOHLE_CHECK(decision.grow && input.topic != nullptr);
  const api::TopicSpec& spec = input.resource->spec;
  const int32_t wanted = std::exchange(decision.grow, std::nullopt)->partitions;
  const std::string cause = "KeyOrderAtRisk";  // The reason of the event and of the autoscaler.
  const std::string message = StatusText(Message(refusal));
  api::TopicStatus& status = decision.status;
  status.partitions = input.topic->partitions;
  std::erase_if(decision.events,
                [](const ResourceEvent& event) { return event.reason == "PartitionsGrown"; });
  decision.requeue_after = std::min(decision.requeue_after.value_or(kApprovalPoll), kApprovalPoll);
  const api::Condition* before = api::FindCondition(input.status->conditions, kDegradedCondition);
  bool is_known = before != nullptr && before->message == message;
  if (wanted > spec.MinPartitions()) {
    const std::optional<api::AutoscalingStatus>& stored = input.status->autoscaling;
    is_known = is_known || (stored && stored->message == message);
    status.autoscaling =
        ScalingStatus(spec, stored, TopicScaling{0, {wanted, cause, message}}, observed.now_ms);
  }
  if (!is_known) decision.Warn(cause, "{}", message);
  if (status.partitions >= spec.MinPartitions()) return;
  // While the replicas differ from the spec, the Ready condition keeps its reason, because the next pass
  // reads that reason to continue the change of the replicas.
  const std::string_view ready = ReadyReason(status);
  if (ready != kReasonMovingReplicas && ready != kReasonStepBlocked && ready != kReasonExtraReplicas) {
    status.conditions = input.status->conditions;  // This keeps the times of their transitions.
    SetReady(decision, input, observed, false, kReasonGrowthBlocked, message);
  }
  api::SetCondition(status.conditions,
                    {std::string(kDegradedCondition), "True", kReasonGrowthBlocked, message,
                     input.resource->meta.generation},
                    observed.now_ms);
}

}  // namespace dohle::reconcile
