#include "operator/reconcile/status/kstatus_conditions.h"

#include <string_view>
#include <utility>

namespace dohle::reconcile {

void SetKstatusConditions(int64_t now_ms, api::ClusterStatus* status) {
  const auto set = [&](std::string_view type, bool is_true, std::string_view source) {
    if (!is_true) return api::RemoveCondition(status->conditions, type);
    api::Condition condition = *api::FindCondition(status->conditions, source);
    condition.type = type;
    api::SetCondition(status->conditions, std::move(condition), now_ms);
  };
  // Rebalancing can take hours and leaves the phase Ready, so it does not hold up a deployment.
  const bool progressing = api::FindCondition(status->conditions, "Progressing")->status == "True";
  set("Reconciling", progressing && status->phase != "Ready", "Progressing");
  set("Stalled", status->phase == "Invalid", "Degraded");
}

}  // namespace dohle::reconcile
