#include "operator/reconcile/topic/topic_scaling.h"

#include <algorithm>

namespace dohle::reconcile {
namespace {

namespace scaling_reason = autoscaling::partition_reason;

bool IsGrowth(const std::string& cause) {
  return cause == scaling_reason::kBytes || cause == scaling_reason::kLag;
}
bool NeedsNoGrowth(const std::string& cause) {
  return cause == scaling_reason::kWithinTargets || cause == scaling_reason::kNoData;
}
// The messages of these reasons change only together with the obstacle that they name.
bool NamesObstacle(const std::string& cause) {
  return cause == scaling_reason::kCountInUse || cause == topic_reason::kKeyOrderAtRisk;
}

}  // namespace

int32_t DesiredPartitions(const api::TopicSpec& spec, const std::optional<TopicScaling>& scaling) {
  if (!spec.autoscaling || !scaling) return spec.MinPartitions();
  return std::max(spec.MinPartitions(), std::min(scaling->partitions, spec.autoscaling->max_partitions));
}

std::optional<api::AutoscalingStatus> ScalingStatus(const api::TopicSpec& spec,
                                                    const std::optional<api::AutoscalingStatus>& stored,
                                                    const std::optional<TopicScaling>& scaling,
                                                    int64_t now_ms) {
  if (!spec.autoscaling) return std::nullopt;
  // Keep the stored status while nothing is known, as after a restart of the operator.
  if (!scaling || scaling->decision.reason == scaling_reason::kNoData) return stored;
  const autoscaling::PartitionDecision& decision = scaling->decision;
  if (stored) {
    const bool same = stored->reason == decision.reason && stored->wanted == decision.wanted &&
                      (!NamesObstacle(decision.reason) || stored->message == decision.note);
    // After a growth, its reason is more informative than WithinTargets.
    const bool less_informative = decision.reason == scaling_reason::kWithinTargets &&
                                  IsGrowth(stored->reason) && stored->wanted == decision.wanted;
    if (same || less_informative) return stored;
  }
  api::AutoscalingStatus status{
      .wanted = decision.wanted, .reason = decision.reason, .message = decision.note, .since_ms = now_ms};
  if (stored) status.scaled_ms = stored->scaled_ms;
  if (IsGrowth(decision.reason)) status.scaled_ms = now_ms;
  return status;
}

bool IsGrowthBlocked(const api::AutoscalingStatus& status) {
  return !IsGrowth(status.reason) && !NeedsNoGrowth(status.reason);
}

bool SameScaling(const std::optional<api::AutoscalingStatus>& a,
                 const std::optional<api::AutoscalingStatus>& b) {
  if (a.has_value() != b.has_value()) return false;
  return !a || (a->wanted == b->wanted && a->reason == b->reason &&
                (!NamesObstacle(a->reason) || a->message == b->message));
}

}  // namespace dohle::reconcile
