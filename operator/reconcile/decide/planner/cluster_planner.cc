#include "operator/reconcile/decide/planner/cluster_planner.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>
#include <variant>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/controllers/backup/restore_driver.h"
#include "operator/reconcile/decide/adoption/volume_identity.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"
#include "operator/reconcile/decide/config/live_config_plan.h"
#include "operator/reconcile/decide/config/replication_defaults.h"
#include "operator/reconcile/decide/healing/node_states.h"
#include "operator/reconcile/decide/maintenance/deferred_restarts.h"
#include "operator/reconcile/decide/maintenance/window_schedule.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/membership/membership_steps.h"
#include "operator/reconcile/decide/membership/node_racks.h"
#include "operator/reconcile/decide/membership/volume_replacement_steps.h"
#include "operator/reconcile/decide/networking/network_policies.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/decide/plan/step_order.h"
#include "operator/reconcile/decide/recovery/recovery_steps.h"
#include "operator/reconcile/decide/spreading/spread_steps.h"
#include "operator/reconcile/decide/upgrading/upgrade_steps.h"
#include "operator/reconcile/decide/volumes/deleted_claims.h"
#include "operator/reconcile/decide/volumes/unbound_claims.h"
#include "operator/reconcile/decide/volumes/volume_steps.h"
#include "operator/reconcile/decide/volumes/volume_trial.h"
#include "operator/reconcile/observe/state/existing_settings.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// Plans for deleted claims, unbound claims, trial claims and object storage.
PlannedSteps PlanStorage(const StorageInput& input, const ClusterObservation& observation,
                         NodeDecisions* decisions) {
  std::vector<int32_t> checking;
  for (const Role role : {Role::kBroker, Role::kController}) {
    if (const auto node = observation.membership.replacement(role).checking) checking.push_back(*node);
  }
  if (DOHLE_RULE(claim_finalizers)) AddClaimFinalizers(input, decisions);
  RecordHosts(input.nodes, decisions);
  PlannedSteps steps = PlanDeletedClaims(input, decisions);
  steps = Concatenate(std::move(steps), PlanUnboundClaims(input, decisions));
  steps = Concatenate(std::move(steps),
                      PlanObjectStorage(input.cluster, observation.object_storage, input.nodes, decisions));
  steps = Concatenate(std::move(steps), ReportKeptVolumes(input.cluster));
  return Concatenate(std::move(steps), PlanVolumeTrials(input, checking, decisions));
}

// Blocks each Pod in `desired` that mounts an unusable Secret. Such a Pod is neither created nor restarted.
void BlockPodsWithoutCertificates(const CertificateReport& report,
                                  std::vector<resources::DesiredObject>* desired) {
  for (resources::DesiredObject& object : *desired) {
    if (object.resource != k8s::kPods) continue;
    for (const k8s::Json& volume : k8s::FindList(object.body, "spec.volumes")) {
      const auto unusable = report.unusable_secrets.find(k8s::FindString(volume, "secret.secretName"));
      if (unusable != report.unusable_secrets.end()) object.blocked_by = unusable->second;
    }
  }
}

// Returns steps that only wait, so that a new Cluster is not Ready before clients can verify its brokers.
PlannedSteps AwaitCertificates(const CertificateReport& report) {
  PlannedSteps steps;
  for (const std::string& pod : report.loading_pods) {
    steps.push_back(BlockedStep(
        {"LoadCertificates", "Pod/" + pod, "clients need a certificate that names the broker's address"},
        Obstacle::Brief("the node has not confirmed the current certificates yet")));
  }
  return steps;
}

struct NeededRestarts {
  std::vector<PendingRestart> pending;  // The rolling restart may carry these out now.
  PlannedSteps deferred;                // These wait for a maintenance window.
};

NeededRestarts FindNeededRestarts(const ClusterSnapshot& observed, const VolumeStates& volumes,
                                  const std::vector<DesiredObject>& desired, const ObjectSteps& objects,
                                  const api::MaintenanceStatus& windows) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const Nodes& nodes = observation.membership.nodes;
  NeededRestarts needed{objects.restarts};
  std::ranges::copy(PlanRemounts(volumes, nodes, objects), std::back_inserter(needed.pending));
  // A Pod that shares its Kubernetes Node may be restarted to move it to a free Node. That is only done if no
  // other restart is pending, because any restart may already spread the Pods.
  if (auto move = RestartForMove(observation.spreading, observation.pods, desired);
      move && needed.pending.empty())
    needed.pending.push_back(*std::move(move));
  // A serving node with a deleted claim gets its new Pod after the replacement of its volumes.
  std::erase_if(needed.pending, [&](const PendingRestart& restart) {
    const Node& node = nodes[restart.wish.node.value()];
    return node.has_claim_deleted_under_pod() && node.pod.ready;
  });
  // During a restore, restarts do not wait for a maintenance window. Clients are waiting for the restore,
  // which may be unable to continue until the nodes restart with a corrected spec.
  if (observation.restore.in_progress()) return needed;
  // A volume that grows only when it is remounted could be full before the window opens.
  const std::vector<PendingRestart> urgent = PlanRemounts(volumes, nodes, {});
  needed.deferred =
      DeferRestarts(WindowBlocker(cluster, windows.restarts), observation.pods, urgent, &needed.pending);
  return needed;
}

// Blocks the restarts that the user has requested while `scaling` adds or removes a voter. Restarts normally
// pause during any change of the membership, but the requested restart of a broker with an offline log
// directory is exempt. It must still wait for a change of the voters, because its safety was checked against
// the present voters.
void HoldRequestsWhileVotersChange(const PlannedSteps& scaling, PlannedSteps* requested) {
  const auto changes_voters = [](const PlannedStep& step) {
    return step.request<AddVoter>() != nullptr || step.request<RemoveVoter>() != nullptr;
  };
  if (std::ranges::none_of(scaling, changes_voters)) return;
  for (PlannedStep& step : *requested) {
    if (step.wish() == nullptr || step.wish()->intent != Intent::kRestart) continue;
    step.obstacle = Obstacle::Brief("the quorum's voters are changing");
    step.action = std::monostate();
  }
}

// The result refers to `expected`.
OrderContext OrderContextOf(const ClusterObservation& observation, const std::vector<DesiredObject>& desired,
                            const Expectations& expected) {
  const Membership& membership = observation.membership;
  std::vector<ObjectKey> creation_order;
  std::ranges::transform(desired, std::back_inserter(creation_order),
                         [](const DesiredObject& object) { return KeyOf(object); });
  return {.creation_order = std::move(creation_order),
          .settings_record = SettingsRecordOf(*observation.cluster),
          .draining = !membership.leaving.empty() || membership.broker_replacement.node.has_value(),
          .write_pending = [&expected](const ObjectKey& key) {
            return expected.Pending(key.resource, key.name);
          }};
}

// Copies the results of balancing that appear in the status.
void PublishMoves(const BalanceSteps& moves, ClusterPlan* plan) {
  plan->balance = moves.status;
  plan->moves = moves.remaining;
  plan->balance_verdict = moves.verdict;
  plan->deferred.rebalancing = moves.waits_for_window;
  const int64_t foreign_rate = moves.foreign_throttles.lowest_rate;
  const bool slowed = foreign_rate > 0 && (moves.throttle == 0 || foreign_rate < moves.throttle);
  plan->throttle_bytes_per_second = slowed ? foreign_rate : moves.throttle;
  if (DOHLE_RULE(name_foreign_throttles)) plan->throttle_warning = moves.foreign_throttles.warning;
}

// Returns status.quorumRecovery, which is absent from a Cluster that has never lost its quorum.
std::optional<api::QuorumRecoveryStatus> ReportedRecovery(const api::QuorumRecoveryStatus& status,
                                                          const Membership& membership) {
  const bool relevant =
      status.generation > 0 || !status.phase.empty() || (membership.quorum.formed && !status.message.empty());
  return relevant ? std::optional(status) : std::nullopt;
}

}  // namespace

ClusterPlan ClusterPlanner::Plan(const ClusterSnapshot& observed, const RecoveryState& recovery) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const Membership& membership = observation.membership;
  const Topology* topology = observation.observed_topology();
  const int64_t now_ms = dependencies_.clock.WallTimeMs();
  DOHLE_CHECK(cluster.errors.empty());
  ClusterPlan plan{.quorum_recovery = ReportedRecovery(recovery.status, membership)};
  plan.deferred.windows = WindowsAt(cluster, now_ms);
  // A Cluster without maintenance windows may change at any time.
  const api::MaintenanceStatus windows = plan.deferred.windows.value_or(api::MaintenanceStatus{});
  clients_.Observe(cluster, observation.brokers(), now_ms);
  addresses_.Observe(cluster, observation.pods, topology, MonotonicMs());
  ConcernSteps steps{.quorum_recovery = RecoverySteps(recovery, cluster, membership),
                     .refused_scaling = RefusedScaling(cluster, membership),
                     .refused_controllers = RefusedControllers(cluster, membership),
                     .certificates = AwaitCertificates(observation.certificates)};

  // Decide which nodes join, vote and stop, and where the replicas go.
  steps.scaling = PlanScale(cluster, membership, topology, dependencies_.options.addressing);
  steps.stops = PlanStops(cluster, membership);
  clients_.Hold(&steps.stops);
  steps.volume_replacements = VolumeReplacementSteps(cluster, membership, topology);
  // The sizes of the partitions mean nothing until they are restored.
  const BalanceSteps moves =
      observation.restore.in_progress() ? AwaitRestore(membership, topology) : PlanMoves(observed, windows);
  steps.moves = moves.steps;
  PublishMoves(moves, &plan);

  // Render the desired objects, and compare them with the existing ones.
  const VolumeStates volumes = FindVolumes(cluster, membership.members, membership.nodes, topology, now_ms);
  ProvenRevision revision(cluster, membership, observed.live, dependencies_.options, now_ms);
  const DesiredState desired = Render({observed, volumes, recovery, windows, moves.throttle}, &revision);
  const ObjectSteps objects =
      PlanObjects(cluster, desired.objects, observed.live, membership.nodes, RemovalReasons(membership));
  steps.storage = desired.storage;
  steps.settings = desired.settings;
  steps.updates = objects.updates;
  steps.prunes = objects.prunes;
  steps.growth = PlanVolumeGrowth(volumes, desired.objects);

  // Decide which nodes restart or are repaired now, and raise the feature levels once no restart is left.
  NeededRestarts needed = FindNeededRestarts(observed, volumes, desired.objects, objects, windows);
  steps.deferred_restarts = needed.deferred;
  plan.deferred.restarts = std::ssize(needed.deferred);
  PlanRestartsAndRepairs(observed, std::move(needed.pending), revision, &steps, &plan);
  steps.scaling = Concatenate(std::move(steps.scaling), PlanClaimRemoval(cluster, membership, topology));

  // Put the steps in order, and let the safety rules judge the deletions among them.
  plan.steps =
      OrderSteps(std::move(steps), OrderContextOf(observation, desired.objects, dependencies_.expected),
                 {cluster.spec, membership.nodes, topology});
  addresses_.Hold(&plan.steps);
  rewrites_.Hold(observed.live, MonotonicMs(), &plan.steps);
  plan.rewrite_warning = rewrites_.Warning(desired.objects, observed.live, membership.nodes);
  revision.Record(topology != nullptr, dependencies_.expected.Pending(k8s::kConfigMaps, revision.key().name),
                  &plan.steps);
  return plan;
}

void ClusterPlanner::PlanRestartsAndRepairs(const ClusterSnapshot& observed,
                                            std::vector<PendingRestart> pending,
                                            const ProvenRevision& revision, ConcernSteps* steps,
                                            ClusterPlan* plan) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const Membership& membership = observation.membership;
  const int64_t now_ms = dependencies_.clock.WallTimeMs();
  const ReplicationDefaultSteps defaults = PlanReplicationDefaults(
      {cluster, observation.brokers(), observation.observed_topology(),
       BrokersForDefaults(cluster, membership), !RequestedCopies(cluster).empty(), now_ms},
      std::move(pending));
  const RestartSteps roll = PlanRollingRestart(observation, defaults.due_restarts, steps->scaling, revision);
  const HealPlan repairs = PlanRepairs(observed);
  const bool restarting = HasRestart(roll.restarts) || HasRestart(steps->stops) ||
                          HasRestart(repairs.steps) || !steps->deferred_restarts.empty();
  const UpgradeSteps upgrade = PlanUpgradeSteps(cluster, dependencies_.options,
                                                {observation.pods, observation.versions, observation.features,
                                                 restarting, now_ms, !membership.stopped.empty()});
  steps->healing = Concatenate(repairs.steps, revision.returns());
  steps->elections = roll.elections;
  steps->restarts = roll.restarts;
  steps->stops = Concatenate(Concatenate(defaults.delayed_restarts, std::move(steps->stops)), roll.requested);
  steps->replication_defaults = defaults.change;
  steps->upgrade = upgrade.steps;
  plan->roll_halted = roll.halted;
  plan->upgrade = upgrade.status;
  plan->node_problems = repairs.node_problems;
  // These causes are certain, so they are reported at once and ahead of their symptoms.
  for (const PlannedStep& step : steps->storage) {
    if (step.obstacle && (step.obstacle->reason == kReasonClaimDeleted ||
                          step.obstacle->reason == kReasonStorageClassUnusable))
      plan->node_problems.push_back(ProblemOf(*step.obstacle));
  }
}

ClusterPlanner::DesiredState ClusterPlanner::Render(const RenderInput& input, ProvenRevision* revision) {
  const ClusterObservation& observation = input.observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const Membership& membership = observation.membership;
  const LiveObjects& live = input.observed.live;
  const Topology* topology = observation.observed_topology();
  const resources::Options& options = dependencies_.options;
  const int64_t now_ms = dependencies_.clock.WallTimeMs();
  DesiredState desired;

  // Build the templates that follow from the spec.
  std::vector<DesiredObject> templates = DesiredObjects(cluster, membership, live, options, &built_);
  BlockPodsWithoutCertificates(observation.certificates, &templates);
  AddNetworkPolicies(cluster, live, options, &templates);
  desired.settings = ApplyLiveConfig(cluster, live, observation.topology.broker_defaults,
                                     ThrottleConfigs(input.throttle_bytes_per_second), &templates);

  // Collect the decisions about the nodes. If several concerns block an object, the last one names the reason.
  NodeDecisions decisions;
  AddRacks(observation.racks, membership.nodes, &decisions);
  if (input.observed.routes) AddRoutes(cluster, membership, *input.observed.routes, topology, &decisions);
  SizeClaims(cluster, membership.members, input.volumes, &decisions);
  MarkRestoredClaims(cluster, membership.members, observation.restore, &decisions);
  HoldEvictions(cluster, membership, topology, &decisions, clients_.pending() || addresses_.has_unreached());
  desired.storage = PlanStorage(
      {cluster, membership.members, membership.nodes, input.observed.storage, templates, topology, now_ms},
      observation, &decisions);
  AddRecoveryRequests(input.recovery, cluster, membership.members, &decisions);
  ProtectExistingData(membership, now_ms, &decisions);
  RecordFreeNodes(observation.spreading, observation.pods, live, &decisions);
  if (WindowBlocker(cluster, input.windows.restarts).empty())
    HoldEvictionsForMove(observation.spreading, observation.pods, &decisions);

  // A missing Pod may be recreated from an earlier spec (see rolling/proven_revision.h). The Services are
  // built after that choice, because the Service of such a Pod needs the ports of the earlier spec.
  revision->RestorePods(&templates);
  services_.Add(cluster, membership, live, options, MonotonicMs(), &templates);
  desired.objects = RenderObjects(std::move(templates), membership.members, decisions);
  return desired;
}

RecoveryState ClusterPlanner::PlanRecovery(const ClusterSnapshot& observed) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const Membership& membership = observation.membership;
  RecoveryInput input{.cluster_uid = cluster.meta.uid,
                      .stored = cluster.status.quorum_recovery.value_or(api::QuorumRecoveryStatus{}),
                      .approved = std::string(cluster.meta.Annotation(resources::kApproveAnnotation)),
                      .formed = membership.quorum.formed,
                      .now_ms = MonotonicMs()};
  for (const resources::Member& member : membership.members) {
    if (IsStoppedByScaleIn(member, membership)) continue;
    input.members.insert(member.id);
    const Node& node = membership.nodes[member.id];
    if (!node.claims.empty() && !node.has_failed_disk() && !node.has_terminating_claim() &&
        !node.pod.ExitedWith(kDamagedDataExitCode))
      input.intact.insert(member.id);
  }
  for (const recovery::Report& report : observation.quorum_reports) {
    if (report.cluster_id == membership.quorum.cluster_id) input.reports.push_back(report);
  }
  input.stored.generation =
      std::max(input.stored.generation, KnownGeneration(membership.nodes, observation.observed_topology()));
  return recovery_.Update(input);
}

BalanceSteps ClusterPlanner::PlanMoves(const ClusterSnapshot& observed,
                                       const api::MaintenanceStatus& windows) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  BalanceSteps moves =
      balancer_.Plan({cluster, observation.membership, observation.brokers(), observation.observed_topology(),
                      RememberedLiveConfig(cluster, observed.live), RequestedCopies(cluster),
                      dependencies_.rolls.IsRolling(cluster.meta.name), MonotonicMs(),
                      WindowBlocker(cluster, windows.rebalancing)});
  if (dependencies_.copies != nullptr) dependencies_.copies->Permit(cluster.meta.name, moves.permitted);
  return moves;
}

RestartSteps ClusterPlanner::PlanRollingRestart(const ClusterObservation& observation,
                                                std::vector<PendingRestart> pending,
                                                const PlannedSteps& scaling, const ProvenRevision& revision) {
  const k8s::ObjectName& name = observation.cluster->meta.name;
  const Topology* topology = observation.observed_topology();
  const auto changing = [&](NodeId id) {
    return dependencies_.expected.Pending(k8s::kPods, {name.ns, resources::PodName(name.name, id.value())});
  };
  std::string pause =
      ScalingRestartBlocker(observation.membership, topology, scaling, observation.restore.in_progress());
  if (pause.empty()) pause = dependencies_.rolls.CanaryFailure(name);
  for (PendingRestart& restart : pending) restart.wish.distrusts_dry_run = revision.was_refused();
  const std::string unhealthy =
      dependencies_.rolls.HoldReason(name, !pending.empty(), observation.brokers(), topology);
  RestartSteps steps = PlanRestarts({.cluster = *observation.cluster,
                                     .membership = observation.membership,
                                     .pods = observation.pods,
                                     .topology = topology,
                                     .changing = changing,
                                     .hold = revision.hold().empty() ? unhealthy : revision.hold(),
                                     .pause = std::move(pause),
                                     .now_ms = dependencies_.clock.WallTimeMs(),
                                     .kept = revision.KeptNodes()},
                                    pending);
  HoldRequestsWhileVotersChange(scaling, &steps.requested);
  clients_.Hold(&steps.restarts);
  clients_.Hold(&steps.requested);
  return steps;
}

HealPlan ClusterPlanner::PlanRepairs(const ClusterSnapshot& observed) {
  const ClusterObservation& observation = observed.observation;
  const ClusterResource& cluster = *observation.cluster;
  const std::string history = resources::WipeHistoryName(cluster.meta.name.name);
  HealingInput input{cluster, observation.observed_topology(), dependencies_.clock.WallTimeMs(),
                     ReadRecord(cluster, observed.live, history), NodesToHeal(observation.membership)};
  healing_.Observe(MonotonicMs(), &input);
  HealPlan plan = PlanHealing(input);
  healing_.RecordPlan(plan);
  if (plan.wipes != input.wipes) {
    plan.steps.push_back(RecordStep(cluster, observed.live, history, plan.wipes,
                                    "the operator records that a volume is about to be replaced"));
  }
  for (PlannedStep& step : PlanVolumeIdentity(observation.membership)) {
    // A node that refuses its volume keeps crashing. Report the blocked step as a problem, so that the status
    // names this cause instead of the crash loop.
    if (step.blocked()) plan.node_problems.push_back(ProblemOf(*step.obstacle));
    plan.steps.push_back(std::move(step));
  }
  return plan;
}

std::set<std::string> ClusterPlanner::RequestedCopies(const ClusterResource& cluster) const {
  if (dependencies_.copies == nullptr) return {};
  return dependencies_.copies->Requested(cluster.meta.name);
}

}  // namespace dohle::reconcile
