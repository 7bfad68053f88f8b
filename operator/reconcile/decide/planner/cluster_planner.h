// Plans the next steps of one Cluster. It asks each concern for its steps, and plan/step_order.h orders them.
// The planner performs no I/O. It only keeps the history that balancing and healing need.
//
// Use one ClusterPlanner for each Cluster. It is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/decide/balancing/balance_steps.h"
#include "operator/reconcile/decide/balancing/balancer.h"
#include "operator/reconcile/decide/balancing/copy_permits.h"
#include "operator/reconcile/decide/healing/heal_plan.h"
#include "operator/reconcile/decide/healing/healing_tracker.h"
#include "operator/reconcile/decide/networking/node_services.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/plan/rewrites.h"
#include "operator/reconcile/decide/plan/step_order.h"
#include "operator/reconcile/decide/rolling/address_check.h"
#include "operator/reconcile/decide/rolling/client_reconnects.h"
#include "operator/reconcile/decide/rolling/proven_revision.h"
#include "operator/reconcile/decide/rolling/roll_monitor.h"
#include "operator/reconcile/decide/rolling/roll_steps.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"
#include "operator/reconcile/observe/cluster/cluster_observer.h"
#include "operator/reconcile/observe/cluster/expectations.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/report/cluster_observation.h"
#include "operator/resources/objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

class ClusterPlanner {
 public:
  // The referenced objects must outlive the planner.
  struct Dependencies {
    const env::Clock& clock;
    const resources::Options& options;
    const Expectations& expected;
    RollMonitor& rolls;
    // Makes a Topic wait for the replication throttle before it copies replicas. If this is null, Topics do
    // not wait.
    CopyPermits* copies = nullptr;
  };
  explicit ClusterPlanner(Dependencies dependencies) : dependencies_(dependencies) {}

  // Advances the recovery of a lost quorum. Call it before Plan(), and pass the result to LetSurvivorVote(),
  // because a recovery can change the membership.
  RecoveryState PlanRecovery(const ClusterSnapshot& observed);

  // Returns the plan for a Cluster whose spec is valid. It also updates the permits in Dependencies::copies,
  // which take effect before any step is executed.
  ClusterPlan Plan(const ClusterSnapshot& observed, const RecoveryState& recovery);

  // Returns the tracker to which the executor must report its writes.
  RewriteTracker& rewrites() { return rewrites_; }

 private:
  // The referenced objects must outlive this struct.
  struct RenderInput {
    const ClusterSnapshot& observed;
    const VolumeStates& volumes;
    const RecoveryState& recovery;
    const api::MaintenanceStatus& windows;
    int64_t throttle_bytes_per_second;  // The desired replication throttle, or 0 for none.
  };
  // The objects that the Cluster should have, and the steps that result from the same decisions.
  struct DesiredState {
    std::vector<DesiredObject> objects;  // They are in the order in which they must be created.
    PlannedSteps settings;  // These change the dynamic configuration, which one of the objects records.
    PlannedSteps storage;
  };

  DesiredState Render(const RenderInput& input, ProvenRevision* revision);
  // Adds the restarts, the repairs and the upgrade to `steps`, whose other concerns must already be planned.
  void PlanRestartsAndRepairs(const ClusterSnapshot& observed, std::vector<PendingRestart> pending,
                              const ProvenRevision& revision, ConcernSteps* steps, ClusterPlan* plan);
  // Plans the reassignments of replicas. Topics that want to copy replicas get their permits here, once the
  // replication throttle applies to them. Call this before PlanRollingRestart(), because it must see the
  // state of the rolling restart from the previous pass.
  BalanceSteps PlanMoves(const ClusterSnapshot& observed, const api::MaintenanceStatus& windows);
  // Decides which of the `pending` restarts run now. `scaling` is the result of PlanScale().
  RestartSteps PlanRollingRestart(const ClusterObservation& observation, std::vector<PendingRestart> pending,
                                  const PlannedSteps& scaling, const ProvenRevision& revision);
  HealPlan PlanRepairs(const ClusterSnapshot& observed);

  // Returns the topics that wait for a throttle before they copy replicas.
  std::set<std::string> RequestedCopies(const ClusterResource& cluster) const;
  int64_t MonotonicMs() const { return dependencies_.clock.Now().nanoseconds() / 1'000'000; }

  const Dependencies dependencies_;
  RecoveryTracker recovery_;
  Balancer balancer_;
  HealingTracker healing_;
  ClientReconnects clients_;
  AddressCheck addresses_;
  NodeServices services_;
  RewriteTracker rewrites_;
  resources::ObjectCache built_;
};

}  // namespace dohle::reconcile
