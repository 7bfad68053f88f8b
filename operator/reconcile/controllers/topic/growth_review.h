// Adding partitions can harm some clients of a topic (lib/kafka/client/topic_readers.h). Such a client is
// called an obstacle. These functions decide how many partitions the operator may add, and every increase
// goes through them. All functions are pure.
//
// Only kApprovePartitionsAnnotation overrules an obstacle. To approve a manual increase, its value must equal
// spec.partitions. It also lets the autoscaler grow the topic up to that value. If the brokers refuse an
// increase because they cannot preserve the order of the keys, the annotation does not help.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// Returns true if ReviewGrowth() needs TopicInput::growth_obstacle.
bool NeedsReaders(const TopicResource& resource, const ObservedTopic& topic,
                  const std::optional<TopicScaling>& scaling);

// Merges two obstacles into one. If both are certain, the result names both causes, because the user's one
// approval will overrule both.
std::optional<kafka::GrowthObstacle> CombineObstacles(std::optional<kafka::GrowthObstacle> first,
                                                      std::optional<kafka::GrowthObstacle> second);

struct ReviewedGrowth {
  int32_t partitions = 0;  // The number that the topic should have. It is never below the current one.
  // A copy of TopicInput::scaling. If the autoscaler's request was refused, it holds the refusal instead.
  std::optional<TopicScaling> scaling;
};

// Reviews the growth of `input.topic`, which must exist. Sets or removes kDegradedCondition in `decision`,
// and adds a warning if the user has to decide.
ReviewedGrowth ReviewGrowth(TopicDecision& decision, const TopicInput& input,
                            const ObservedCluster& observed);

// Call this function when the brokers have refused `decision.grow` with the error `refusal`, because they
// could not preserve the order of the keys. It removes the growth from `decision`, reports the error in the
// conditions or in status.autoscaling, and schedules a retry.
void ReportRefusedGrowth(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                         const Status& refusal);

}  // namespace dohle::reconcile
