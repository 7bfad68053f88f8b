#include "operator/reconcile/topic/topic_status.h"

#include <algorithm>
#include <cmath>

#include "operator/reconcile/topic/topic_scaling.h"

namespace dohle::reconcile {
namespace {

bool DiffersByOverTenPercent(double a, double b) {
  if ((a == 0) != (b == 0)) return true;  // An idle topic must not keep a small rate forever.
  return std::abs(a - b) > 0.1 * std::max(std::abs(a), std::abs(b)) && std::abs(a - b) > 1;
}

template <typename T>
bool DiffersByOverTenPercent(const api::Observed<T>& a, const api::Observed<T>& b) {
  if (!a.known() || !b.known()) return a.known() != b.known();
  return DiffersByOverTenPercent(static_cast<double>(*a.get()), static_cast<double>(*b.get()));
}

}  // namespace

bool IsReady(const api::TopicStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  return ready != nullptr && ready->status == "True";
}

std::string_view ReadyReason(const api::TopicStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, "Ready");
  return ready == nullptr ? std::string_view() : std::string_view(ready->reason);
}

api::DeletionPolicy EffectiveDeletionPolicy(const api::TopicSpec& spec, const api::TopicStatus& status) {
  if (status.origin == api::TopicOrigin::kCreated) return DeletionPolicyAsCreator(spec, status);
  return spec.deletion_policy.value_or(api::DeletionPolicy::kRetain);
}

api::DeletionPolicy DeletionPolicyAsCreator(const api::TopicSpec& spec, const api::TopicStatus& status) {
  return spec.deletion_policy.value_or(status.deletion_policy.value_or(api::DeletionPolicy::kDelete));
}

bool SameStatus(const api::TopicStatus& a, const api::TopicStatus& b) {
  const auto same_condition = [](const api::Condition& x, const api::Condition& y) {
    return x.type == y.type && x.status == y.status && x.reason == y.reason && x.message == y.message &&
           x.observed_generation == y.observed_generation;
  };
  if (a.observed_generation != b.observed_generation || a.topic_name != b.topic_name ||
      a.topic_id != b.topic_id || a.partitions != b.partitions || a.replicas != b.replicas ||
      !std::equal(a.conditions.begin(), a.conditions.end(), b.conditions.begin(), b.conditions.end(),
                  same_condition)) {
    return false;
  }
  if (a.cluster_id != b.cluster_id || a.origin != b.origin || a.deletion_policy != b.deletion_policy ||
      a.kept_config != b.kept_config) {
    return false;
  }
  if (DiffersByOverTenPercent(a.bytes, b.bytes) ||
      DiffersByOverTenPercent(a.bytes_in_per_second, b.bytes_in_per_second) ||
      DiffersByOverTenPercent(a.bytes_out_per_second, b.bytes_out_per_second) ||
      DiffersByOverTenPercent(a.records_in_per_second, b.records_in_per_second)) {
    return false;
  }
  if (!SameScaling(a.autoscaling, b.autoscaling)) return false;
  if (a.largest_lag.has_value() != b.largest_lag.has_value()) return false;
  return !a.largest_lag ||
         (a.largest_lag->group == b.largest_lag->group && a.largest_lag->records == b.largest_lag->records &&
          a.largest_lag->members == b.largest_lag->members &&
          a.largest_lag->idle_members == b.largest_lag->idle_members &&
          !DiffersByOverTenPercent(a.largest_lag->seconds, b.largest_lag->seconds));
}

}  // namespace dohle::reconcile
