// Interprets and compares the statuses of Topics. All functions are pure.
#pragma once

#include <string_view>

#include "operator/api/topic.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {

bool IsReady(const api::TopicStatus& status);
// Returns the reason of the Ready condition, or "" if there is no such condition.
std::string_view ReadyReason(const api::TopicStatus& status);

// Returns the deletion policy that applies if the Topic resource is deleted now. If spec.deletionPolicy is
// not set, the result is kDelete only if this resource is known to have created the Kafka topic and its
// status does not record kRetain as the policy in effect.
api::DeletionPolicy EffectiveDeletionPolicy(const api::TopicSpec& spec, const api::TopicStatus& status);
// Returns the deletion policy for the case that this Topic resource creates the Kafka topic. It is the policy
// in the spec, or else the one in the status, or else kDelete.
api::DeletionPolicy DeletionPolicyAsCreator(const api::TopicSpec& spec, const api::TopicStatus& status);

// Returns true if the two statuses are so similar that the Topic's status need not be updated. Sizes, rates
// and the lag in seconds may differ by up to 10 percent, but the lag in records must be equal.
bool SameStatus(const api::TopicStatus& a, const api::TopicStatus& b);

}  // namespace dohle::reconcile
