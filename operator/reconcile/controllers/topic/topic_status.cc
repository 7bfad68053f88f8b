#include "operator/reconcile/controllers/topic/topic_status.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "operator/reconcile/controllers/topic/topic_scaling.h"

namespace dohle::reconcile {
namespace {

bool DiffersByOverTenPercent(double a, double b) {
  // A change to or from zero always counts. Otherwise, the status of a topic that has become idle could show
  // its last small rate forever.
  if ((a == 0) != (b == 0)) return true;
  return std::abs(a - b) > 0.1 * std::max(std::abs(a), std::abs(b)) && std::abs(a - b) > 1;
}

template <typename T>
bool DiffersByOverTenPercent(const api::Observed<T>& a, const api::Observed<T>& b) {
  if (!a.known() || !b.known()) return a.known() != b.known();
  return DiffersByOverTenPercent(static_cast<double>(*a.get()), static_cast<double>(*b.get()));
}

bool SameLargestLag(const std::optional<api::TopicLag>& a, const std::optional<api::TopicLag>& b) {
  if (!a || !b) return a.has_value() == b.has_value();
  const auto exact_fields = [](const api::TopicLag& lag) {
    return std::tie(lag.group, lag.records, lag.members, lag.verdict, lag.bottleneck, lag.consumers_needed);
  };
  return exact_fields(*a) == exact_fields(*b) && !DiffersByOverTenPercent(a->seconds, b->seconds);
}

}  // namespace

bool IsReady(const api::TopicStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
  return ready != nullptr && ready->status == "True";
}

std::string_view ReadyReason(const api::TopicStatus& status) {
  const api::Condition* ready = api::FindCondition(status.conditions, kReadyCondition);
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
  const auto exact_fields = [](const api::TopicStatus& s) {
    return std::tie(s.observed_generation, s.cluster_id, s.topic_name, s.topic_id, s.partitions, s.replicas,
                    s.origin, s.deletion_policy, s.kept_config, s.key_order, s.effective, s.mirror);
  };
  if (exact_fields(a) != exact_fields(b)) return false;
  if (!std::ranges::equal(a.conditions, b.conditions, same_condition)) return false;
  if (DiffersByOverTenPercent(a.bytes, b.bytes) ||
      DiffersByOverTenPercent(a.tiered.remote, b.tiered.remote) ||
      DiffersByOverTenPercent(a.tiered.backlog, b.tiered.backlog) ||
      DiffersByOverTenPercent(a.bytes_in_per_second, b.bytes_in_per_second) ||
      DiffersByOverTenPercent(a.bytes_out_per_second, b.bytes_out_per_second) ||
      DiffersByOverTenPercent(a.records_in_per_second, b.records_in_per_second)) {
    return false;
  }
  const auto restore_stage = [](const api::TopicStatus& s) {
    return s.restore ? std::pair(s.restore->point, s.restore->complete) : std::pair(int64_t{-1}, false);
  };
  if (restore_stage(a) != restore_stage(b)) return false;
  if (!SameScaling(a.autoscaling, b.autoscaling)) return false;
  return SameLargestLag(a.largest_lag, b.largest_lag);
}

}  // namespace dohle::reconcile
