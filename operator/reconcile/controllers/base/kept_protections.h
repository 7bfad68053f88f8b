// Reports the protections of a Topic or a User (api/protections.h) in its status.
#pragma once

#include <cstdint>

#include "operator/api/condition.h"
#include "operator/api/protections.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {

// Sets status.effective to the protections that are in effect, and sets or removes the condition
// DiffersFromSpec. If the spec is invalid, status.effective stays unchanged, because the operator does not
// act on such a spec. `now_ms` is the wall-clock time. The function is pure.
template <typename Resource, typename ResourceStatus>
void ReportProtections(const Resource& resource, int64_t now_ms, ResourceStatus* status) {
  const api::Protections& protections = resource.protections;
  if (resource.errors.empty()) status->effective = protections.in_effect;
  if (protections.kept.empty()) return api::RemoveCondition(status->conditions, kDiffersFromSpecCondition);
  api::SetCondition(
      status->conditions,
      {kDiffersFromSpecCondition, "True", kReasonSettingKept, protections.kept, resource.meta.generation},
      now_ms);
}

}  // namespace dohle::reconcile
