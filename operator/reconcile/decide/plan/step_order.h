// Combines the steps of all concerns into the plan of a Cluster. A concern is one area of planning, such as
// healing or balancing. This is the only code that decides the order of the steps and resolves conflicts
// between concerns. The function is pure.
//
// The order matters in two ways. The reconciler stops at the first step that fails, unless CanContinueAfter()
// tolerates the failure. The status reports the first step that is blocked.
#pragma once

#include <functional>
#include <vector>

#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/plan/safety.h"

namespace dohle::reconcile {

// The steps of each concern, in the order in which they appear in the plan.
struct ConcernSteps {
  PlannedSteps quorum_recovery;  // Most other steps need a quorum.
  PlannedSteps refused_scaling;  // It comes early, because it explains why nothing else happens.
  PlannedSteps storage;          // It protects volumes before any Pod is deleted.
  PlannedSteps healing;          // Repairs must not depend on any other step.
  PlannedSteps elections;        // The leader elections between the waves of a rolling restart.
  // These two are interleaved, so that a Pod restarts after the objects that precede it in creation order.
  PlannedSteps updates, restarts;
  PlannedSteps stops;  // They follow the updates, which record on a node's claims that it is stopping.
  PlannedSteps prunes;
  PlannedSteps replication_defaults;
  PlannedSteps settings;  // They follow the update of the ConfigMap that records them.
  PlannedSteps scaling;
  PlannedSteps moves;  // They follow the settings, which include the replication throttle, and the cordons.
  PlannedSteps volume_replacements;
  PlannedSteps upgrade;
  PlannedSteps growth;  // It comes late, because storage that cannot be expanded rejects it.
  PlannedSteps refused_controllers;
  PlannedSteps certificates;       // They only wait for nodes to load files.
  PlannedSteps deferred_restarts;  // They wait for a maintenance window, and no other step waits for them.
};

struct OrderContext {
  std::vector<ObjectKey> creation_order;  // The desired objects, in the order of their creation.
  ObjectKey settings_record;              // The ConfigMap that records the operator's dynamic settings.
  bool draining = false;  // True while a broker is being removed or its volumes are being replaced.
  // Returns true if the operator has changed the object and has not observed the change yet.
  std::function<bool(const ObjectKey&)> write_pending = [](const ObjectKey&) { return false; };
};

// Returns the plan. Conflicts are resolved by these rules:
// - GrantWishes() grants or refuses every deletion.
// - The growth of a claim replaces its update, and the stop of a node replaces the pruning of its Pod.
// - Healing does not delete an object that another step deletes, unless that step is blocked.
// - Reassignments and elections in `moves` are left out while `restarts` or `stops` contain a restart,
//   unless a broker is being drained. Elections in `moves` are also left out if `elections` is not empty.
// - A step waits while an earlier write to its object is pending. If that holds back the update of
//   OrderContext::settings_record, all `settings` wait too.
//
// Each step in `updates` and `prunes` must change a Kubernetes object, and each one in `restarts` must delete a Pod.
PlannedSteps OrderSteps(ConcernSteps steps, const OrderContext& context, const SafetyInput& safety);

}  // namespace dohle::reconcile
