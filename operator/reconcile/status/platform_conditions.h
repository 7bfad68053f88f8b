// The conditions of a Cluster that describe what its platform provides. Each condition exists only while
// there is something to report.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "operator/api/condition.h"
#include "operator/reconcile/status/cluster_observation.h"

namespace dohle::reconcile {

// The type of the condition that lists the Pod templates and the settings for external access, which local
// mode accepts but ignores. It affects neither the phase nor the other conditions.
inline constexpr std::string_view kIgnoredFieldsCondition = "FieldsIgnored";

// Adds, updates or removes kIgnoredFieldsCondition and kRoutesReadyCondition in `conditions`. `now_ms` is the
// wall-clock time. The function is pure.
void SetPlatformConditions(const ClusterObservation& observation, int64_t now_ms,
                           std::vector<api::Condition>* conditions);

}  // namespace dohle::reconcile
