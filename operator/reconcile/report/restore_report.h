// The state of a Cluster's restore from object storage. controllers/backup/restore_driver.h computes it, and the status of
// the Cluster shows it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "operator/api/object_storage.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/plan/planned_step.h"

namespace dohle::reconcile {

struct RestoreReport {
  std::string reason, message;  // The Cluster has no condition Restored if `reason` is empty.
  std::optional<api::RestoreStatus> status;
  int64_t partitions_left = 0, bytes_left = 0;
  // The steps that must finish before the nodes can start to restore. While there are any, the operator plans
  // nothing else and issues no certificates.
  PlannedSteps preparation;

  bool complete() const { return status && status->complete; }
  bool in_progress() const { return status && !status->complete; }
  // Returns whether the restore cannot continue without the user.
  bool failed() const { return reason == kReasonRestoreFailed || reason == kReasonWaitingForApproval; }
};

}  // namespace dohle::reconcile
