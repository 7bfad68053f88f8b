#include "operator/reconcile/cluster/cluster_reconciler.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/within.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/api/encode.h"
#include "operator/reconcile/balancing/replication_throttle.h"
#include "operator/reconcile/cluster/broker_count_writer.h"
#include "operator/reconcile/cluster/claimed.h"
#include "operator/reconcile/cluster/cluster_healing.h"
#include "operator/reconcile/cluster/cluster_objects.h"
#include "operator/reconcile/cluster/cluster_roll.h"
#include "operator/reconcile/cluster/controller_formation.h"
#include "operator/reconcile/cluster/controller_healing.h"
#include "operator/reconcile/cluster/controller_renewal.h"
#include "operator/reconcile/cluster/controller_roll.h"
#include "operator/reconcile/cluster/existing_settings.h"
#include "operator/reconcile/cluster/formation.h"
#include "operator/reconcile/cluster/renewal_steps.h"
#include "operator/reconcile/cluster/replication_defaults.h"
#include "operator/reconcile/cluster/scale_steps.h"
#include "operator/reconcile/cluster/try_pod.h"
#include "operator/reconcile/cluster/upgrade_steps.h"
#include "operator/reconcile/cluster/volume_steps.h"
#include "operator/reconcile/cluster/wipe_history.h"
#include "operator/reconcile/look_interval.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {

namespace {

constexpr absl::Duration kPatienceWhileSomeAreAway = absl::Seconds(3);
constexpr absl::Duration kRollPoll = absl::Milliseconds(200);
// Returns the polling interval during a rolling restart. The restart continues when all replicas are in sync
// again, and no notification announces that.
absl::Duration UntilInSync(const Topology& topology) {
  return std::min(LookInterval(kRollPoll, topology.partitions.size()), kClusterPoll);
}

void Append(std::vector<PlannedStep> more, std::vector<PlannedStep>* steps) {
  steps->insert(steps->end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
}

}  // namespace

ClusterReconciler::ClusterReconciler(Parts parts)
    : parts_(std::move(parts)),
      expected_(parts_.clock),
      versions_(parts_.ask_version),
      traffic_(parts_.ask_traffic, parts_.clock),
      rolls_(parts_.kafka, parts_.clock),
      reporter_(parts_.events, parts_.clock) {}

env::Task<runtime::Reconciled> ClusterReconciler::Reconcile(k8s::ObjectName name) {
  Ref cluster = parts_.clusters.Get(name);
  if (cluster == nullptr) {
    reporter_.Forget(name);
    step_failures_.erase(name);
    versions_.Forget(name);
    traffic_.Forget(name);
    trails_.erase(name);
    rolls_.Forget(name);
    health_.erase(name);
    co_return std::nullopt;
  }
  // The garbage collector deletes the owned objects, and the operator has no finalizer on Clusters.
  if (cluster->meta.deleting()) co_return std::nullopt;
  cluster = std::make_shared<const ClusterResource>(WithExistingSettings(*cluster, parts_.live(name)));
  if (cluster->brokers_omitted && cluster->faults.empty()) {
    const Status stored = co_await WriteBrokerCount(&parts_.client, cluster);
    // In both cases the Cluster has a newer version, which is reconciled next.
    if (stored.ok() || absl::IsAborted(stored)) co_return std::optional(kRollPoll);
    if (!absl::IsCancelled(stored))
      log::Warning("operator", "Cluster {}: Cannot write spec.brokers: {}", ToString(name), Message(stored));
  }

  const env::MonotonicTime observed_at = parts_.clock.Now();
  ClusterSighting seen = co_await See(cluster);
  // Keep reporting a failed step until it succeeds, so that the status does not flap with each attempt.
  if (!seen.steps.empty()) seen.step_failure = step_failures_[name];
  health_[name].due_steps = CountDue(seen.steps);
  api::ClusterStatus status = reporter_.Report(observed_at, &seen);
  const Status written = co_await WriteStatus(cluster, status);
  if (absl::IsCancelled(written)) {
    // Another operator is the leader, and it executes and reports these steps.
    health_[name].due_steps = 0;
    co_return std::optional(kClusterResync);
  }
  if (!written.ok()) co_return written;
  const bool catches_up = status.phase == "Updating" && status.under_replicated_partitions > 0;
  absl::Duration resync = catches_up ? UntilInSync(seen.topology) : Resync(seen.topology);
  // Poll, because no notification announces that the last copy has ended and the throttle can be removed.
  if (seen.throttle_bytes_per_second > 0 || seen.operation) resync = std::min(resync, kClusterPoll);
  if (seen.steps.empty() || cluster->spec.paused) {
    const bool at_rest = status.phase == "Ready" || status.phase == "Paused" || status.phase == "Invalid" ||
                         status.phase == "Hibernated";
    co_return std::optional(at_rest || catches_up ? resync : Poll(seen));
  }
  const bool far_off =
      std::all_of(seen.steps.begin(), seen.steps.end(), [](const PlannedStep& step) { return step.far_off; });
  seen.step_failure = co_await Act(cluster, &seen);
  step_failures_[name] = seen.step_failure;
  if (!seen.step_failure.ok()) {
    status = reporter_.Report(observed_at, &seen);
    DOHLE_CO_RETURN_IF_ERROR(co_await WriteStatus(cluster, std::move(status)));
    co_return seen.step_failure;
  }
  co_return std::optional(far_off ? resync : Poll(seen));
}

absl::Duration ClusterReconciler::Poll(const ClusterSighting& seen) const {
  return rolls_.Rolls(seen.cluster->meta.name) && seen.roll_halted.empty() ? UntilInSync(seen.topology)
                                                                           : kClusterPoll;
}

absl::Duration ClusterReconciler::Resync(const Topology& topology) const {
  const size_t partitions = topology.partitions.size() * parts_.clusters.all().size();
  return std::min(LookInterval(kClusterResync, partitions), kLongestClusterResync);
}

env::Task<ClusterSighting> ClusterReconciler::See(Ref cluster) {
  ClusterSighting seen;
  seen.cluster = cluster.get();
  seen.facts_status = MakeStatus(StatusCode::kFailedPrecondition, "no broker is ready");
  const std::vector<PodState> pods = LiveBrokerPods(*cluster, parts_.live(cluster->meta.name));
  std::vector<std::string> addresses;
  for (const PodState& pod : pods) {
    if (pod.ready) addresses.push_back(ProbeAddress(*cluster, pod));
  }
  // A missing broker may be the only controller, in which case the others do not respond. Use a short
  // timeout, so that the missing Pod is recreated soon.
  const bool all_there = std::ssize(addresses) >= cluster->spec.brokers;
  const absl::Duration patience = all_there ? absl::InfiniteDuration() : kPatienceWhileSomeAreAway;
  const std::string answered = health_[cluster->meta.name].answered;
  std::stable_partition(addresses.begin(), addresses.end(),
                        [&](const std::string& address) { return address == answered; });
  for (const std::string& address : addresses) {
    // Run the canary first, so that the observed state of the replicas is as fresh as possible.
    co_await rolls_.Listen(cluster, address);
    env::Task<StatusOr<Topology>> look = parts_.kafka.Observe(address);
    StatusOr<Topology> topology = co_await env::Within(patience, std::move(look));
    seen.facts_status = topology.status();
    if (!topology.ok()) continue;
    seen.topology = *std::move(topology);
    health_[cluster->meta.name].silent.Look(parts_.clock.Now().nanoseconds() / 1'000'000,
                                            &seen.topology.quorum);
    seen.facts = FactsOf(seen.topology);
    seen.bootstrap = health_[cluster->meta.name].answered = address;
    seen.features = co_await parts_.kafka.DescribeFeatures(address);
    break;
  }
  const std::vector<PodState> with_version = LivePods(*cluster, parts_.live(cluster->meta.name));
  const std::vector<std::string> versions = co_await versions_.Of(cluster->meta.name, with_version);
  if (seen.facts_status.ok()) co_await traffic_.Measure(cluster->meta.name, pods, &seen.topology);
  if (parts_.options.addressing == resources::Addressing::kDns) {
    const LiveObjects before = parts_.live(cluster->meta.name);
    seen.racks = co_await FindRacks(&parts_.client, cluster, before);
  }
  const LiveObjects for_nodes = parts_.live(cluster->meta.name);
  const NodeStates nodes = co_await FindNodeStates(&parts_.client, for_nodes, parts_.clock.WallTimeMs());
  // Read the objects after all requests, so that the plan is based on the latest state.
  const LiveObjects live = parts_.live(cluster->meta.name);
  ForgetEarlierDisks(*cluster, live, parts_.clock.WallTimeMs(), &seen.topology.quorum);
  seen.formation = FormationOf(*cluster, live, seen.facts_status.ok() ? &seen.topology : nullptr);
  seen.pods = BrokerPods(*cluster, seen.formation, live);
  seen.controllers = ControllerPods(*cluster, seen.formation, live);
  for (size_t i = 0; i < with_version.size(); ++i) seen.versions[with_version[i].broker] = versions[i];
  seen.listeners = ListenerAddresses(*cluster, live, parts_.options);
  seen.upgrade = cluster->status.upgrade;
  if (cluster->faults.empty()) Plan(*cluster, live, nodes, &seen);
  co_return seen;
}

std::map<k8s::ObjectName, int64_t> ClusterReconciler::DueSteps() const {
  std::map<k8s::ObjectName, int64_t> steps;
  for (const auto& [name, health] : health_) steps[name] = health.due_steps;
  return steps;
}

void ClusterReconciler::Plan(const ClusterResource& cluster, const LiveObjects& live, const NodeStates& nodes,
                             ClusterSighting* seen) {
  const Topology* topology = seen->facts_status.ok() ? &seen->topology : nullptr;
  std::vector<PodState> all_pods = seen->pods;
  all_pods.insert(all_pods.end(), seen->controllers.begin(), seen->controllers.end());
  std::vector<PlannedStep> scale =
      PlanScale(cluster, seen->formation, all_pods, topology, parts_.options.addressing);
  Append(PlanClaimRemoval(cluster, seen->formation, live), &scale);
  Append(PlanControllerClaimRemoval(cluster, seen->formation, live), &scale);
  Append(PlanRenewal(cluster, seen->formation, live, topology), &scale);
  Append(PlanControllerRenewal(cluster, seen->formation, live, topology), &scale);
  std::vector<DesiredObject> desired = DesiredObjects(cluster, seen->formation, live, parts_.options);
  AddRacks(seen->racks, live, &desired);
  if (topology != nullptr) HoldEvictions(cluster, *topology, &desired);
  const std::optional<ConfigValues> observed = topology != nullptr ? topology->broker_defaults : std::nullopt;
  // This must precede the ConfigMap, which records the throttle.
  BalanceSteps moves = PlanMoves(cluster, *seen, RememberedLiveConfig(cluster, live));
  if (parts_.copies != nullptr) parts_.copies->Permit(ToString(cluster.meta.name), moves.permitted);
  seen->balance = std::move(moves.status);
  seen->throttle_bytes_per_second = moves.throttle;
  seen->moves = moves.remaining;
  std::vector<PlannedStep> settings =
      ApplyLiveConfig(cluster, live, observed, ThrottleConfigs(moves.throttle), &desired);
  const VolumeFindings volumes =
      FindVolumes(cluster, seen->formation, live, topology, parts_.clock.WallTimeMs());
  SizeClaims(cluster.spec.storage, volumes, &desired);
  seen->steps = PlanCluster(cluster.meta.name.name, cluster.meta.uid, desired, live);
  std::vector<PlannedStep> growth = TakeGrowth(cluster, volumes, &seen->steps);
  PlanRemounts(cluster, volumes, live, &seen->steps);
  ApplyReplicationDefaults(
      {cluster, live, seen->pods, topology, static_cast<int32_t>(seen->formation.members.size()),
       parts_.copies != nullptr && !parts_.copies->Asked(ToString(cluster.meta.name)).empty(),
       parts_.clock.WallTimeMs()},
      &seen->steps);
  PlanRestarts(cluster, WhyNoRestartWhileScaling(seen->formation, scale), seen);
  // A setting must be recorded before it is applied. Otherwise the operator would mistake its own throttle
  // for that of another tool, and copy without throttling the topics.
  const k8s::ObjectName memory{cluster.meta.name.ns, resources::ConfigMapName(cluster.meta.name.name)};
  const bool unremembered = expected_.Pending(k8s::kConfigMaps, memory) &&
                            std::any_of(seen->steps.begin(), seen->steps.end(), [&](const PlannedStep& step) {
                              return step.resource == k8s::kConfigMaps && step.name == memory;
                            });
  for (PlannedStep& step : settings) step.awaited = unremembered;
  Append(std::move(settings), &seen->steps);
  Explain(cluster, seen->formation, &seen->steps);
  ExplainControllers(cluster, seen->formation, topology, parts_.clock.WallTimeMs(), &seen->steps);
  PermitStop(cluster, seen->formation, topology, parts_.clock.WallTimeMs(), &seen->steps);
  Append(std::move(scale), &seen->steps);
  LeaveToRoll(seen->steps, !seen->formation.leaving.empty(), &moves.steps);
  Append(std::move(moves.steps), &seen->steps);
  PlanHealing(cluster, live, nodes, seen);
  Append(PlanUpgradeSteps(cluster, parts_.options, parts_.clock.WallTimeMs(), seen), &seen->steps);
  Append(std::move(growth), &seen->steps);
  Append(RefusedControllers(cluster, seen->formation), &seen->steps);
  for (PlannedStep& step : seen->steps) {
    step.awaited = step.awaited || expected_.Pending(step.resource, step.name);
  }
  if (!seen->formation.refusal.empty())
    seen->steps.insert(seen->steps.begin(), RefusedScaling(cluster, seen->formation));
}

void ClusterReconciler::PlanHealing(const ClusterResource& cluster, const LiveObjects& live,
                                    const NodeStates& nodes, ClusterSighting* seen) {
  HealSight sight =
      HealSightOf(cluster, seen->formation, seen->pods, live, nodes,
                  seen->facts_status.ok() ? &seen->topology : nullptr, parts_.clock.WallTimeMs());
  AddControllers(cluster, seen->formation, seen->controllers, live, nodes, parts_.clock.WallTimeMs(), &sight);
  ReadWipeHistory(cluster, live, &sight);
  HealWatch& watch = health_[cluster.meta.name].watch;
  watch.Look(parts_.clock.Now().nanoseconds() / 1'000'000, &sight);
  HealPlan plan = reconcile::PlanHealing(sight);
  watch.Note(plan);
  RecordWipes(cluster, live, &plan, &seen->steps);
  AddHealing(plan, cluster, parts_.clock.WallTimeMs(), &seen->steps);
  seen->ailments = std::move(plan.ailments);
}

BalanceSteps ClusterReconciler::PlanMoves(const ClusterResource& cluster, const ClusterSighting& seen,
                                          const ConfigValues& remembered) {
  const Formation& formation = seen.formation;
  BalanceSteps none;
  none.status = cluster.status.balance;
  ThrottleSight throttle;
  if (const auto& defaults = seen.topology.broker_defaults) throttle = SeeThrottle(*defaults, remembered);
  if (parts_.copies != nullptr) throttle.awaited_by = parts_.copies->Asked(ToString(cluster.meta.name));
  // No throttle will be set in these cases, so topics must not wait for one.
  if (cluster.spec.paused || formation.quorum.standalone()) none.permitted = throttle.awaited_by;
  if (!seen.facts_status.ok() || cluster.spec.hibernated || formation.quorum.standalone()) return none;
  throttle.busiest_broker = BusiestBroker(seen.topology);
  throttle.to_keep_up = BusiestCopier(seen.topology);
  const bool all_ready = std::all_of(seen.pods.begin(), seen.pods.end(),
                                     [](const PodState& pod) { return pod.ready && !pod.deleting; });
  // Replicas do not move during a rolling restart, so they need no throttle either.
  const bool settled = formation.fenced.empty() && !formation.renewals.broker && all_ready &&
                       !rolls_.Rolls(cluster.meta.name) && seen.pods.size() == formation.members.size();
  std::optional<BalanceGoals> goals = GoalsOf(formation, seen.topology);
  const bool leaves = !formation.leaving.empty();
  if (formation.members.size() < 2 || (leaves ? goals->drained.empty() : !settled)) goals.reset();
  if (goals) {
    // A broker whose volumes are being replaced comes back, so it still counts.
    const auto staying = static_cast<int32_t>(formation.members.size() - formation.leaving.size());
    goals->replication_factors = InternalReplicationFactors(cluster.spec, seen.topology, staying);
    BalanceTrail& trail = trails_[cluster.meta.name];
    trail.See(seen.topology, *goals, parts_.clock.Now().nanoseconds() / 1'000'000);
    goals->moved = trail.moved();
    goals->moves_settled = trail.settled();
    goals->pending = trail.pending();
  }
  BalanceSteps planned = PlanBalance(cluster, seen.topology, std::move(goals), throttle);
  if (planned.pending) trails_[cluster.meta.name].set_pending(*std::move(planned.pending));
  if (leaves || !settled) planned.status = std::move(none.status);
  planned.permitted.merge(none.permitted);
  for (const PlannedStep& step : planned.steps) {
    const auto* moves = step.action == nullptr ? nullptr : std::get_if<ReassignPartitions>(step.action.get());
    if (moves != nullptr) trails_[cluster.meta.name].Begin(seen.topology, *moves);
  }
  return planned;
}

void ClusterReconciler::PlanRestarts(const ClusterResource& cluster, const std::string& pause,
                                     ClusterSighting* seen) {
  const k8s::ObjectName& name = cluster.meta.name;
  const std::vector<RollBroker> brokers = RollBrokers(
      seen->pods, seen->steps,
      [&](const std::string& pod) { return expected_.Pending(k8s::kPods, {name.ns, pod}); }, name.name);
  const Topology* topology = seen->facts_status.ok() ? &seen->topology : nullptr;
  const RollLimits limits = LimitsOf(cluster.spec, static_cast<int32_t>(brokers.size()));
  const std::string hold = rolls_.WhyHold(*seen, brokers);
  const ControllerRoll controllers = PlanControllerRoll(
      {cluster.spec, seen->formation, seen->controllers, topology,
       [&](NodeId id) {
         return expected_.Pending(k8s::kPods, {name.ns, resources::ControllerPodName(name.name, id.value())});
       },
       hold, pause, limits.ready_patience_ms, parts_.clock.WallTimeMs()},
      &seen->steps);
  const std::string wait = pause.empty() ? controllers.pause : pause;
  RollPlan roll = PlanRoll(brokers, topology, limits, parts_.clock.WallTimeMs(), hold.empty() ? wait : hold);
  // Waiting for another operation, such as scaling, does not count as a halted restart.
  if (hold.empty() && roll.halted == wait) roll.halted.clear();
  if (roll.halted.empty()) roll.halted = controllers.halted;
  ApplyRoll(roll, cluster, parts_.clock.WallTimeMs(), &seen->steps);
  seen->roll_halted = roll.halted;
}

env::Task<Status> ClusterReconciler::WriteStatus(Ref cluster, api::ClusterStatus status) {
  k8s::Json encoded = api::EncodeStatus(status);
  if (encoded == api::EncodeStatus(cluster->status)) co_return OkStatus();
  k8s::Json object = k8s::NewObject(k8s::kClusters, cluster->meta.name);
  object["metadata"]["uid"] = cluster->meta.uid;
  object["status"] = std::move(encoded);
  k8s::ApplyOptions options;
  options.field_manager = kFieldManager;
  options.subresource = k8s::Subresource::kStatus;
  const StatusOr<k8s::Json> written = co_await parts_.client.Apply(k8s::kClusters, object, options);
  // The Cluster was deleted in the meantime.
  if (absl::IsNotFound(written.status())) co_return OkStatus();
  // The CRDs of another version reject the status. The reconciler must not act then, because the status holds
  // state that it depends on.
  if (absl::IsInvalidArgument(written.status())) {
    parts_.events.Warning(
        k8s::kClusters, cluster->meta, kReasonStatusRefused, "WriteStatus",
        fmt::format("The operator cannot manage this Cluster, because the API server rejects its status. "
                    "Install the CRDs that match the operator's version. The error was: {}",
                    Message(written.status())));
  }
  co_return written.status();
}

env::Task<Status> ClusterReconciler::Act(Ref cluster, ClusterSighting* seen) {
  std::vector<PlannedStep>& steps = seen->steps;
  Status refused;
  while (!steps.empty()) {
    const auto next = std::find_if(steps.begin(), steps.end(),
                                   [](const PlannedStep& step) { return !step.blocked() && !step.awaited; });
    if (next == steps.end()) co_return refused;
    const Status taken = co_await Take(cluster, seen->bootstrap, *next);
    if (HeldUp(*cluster, taken, &*next)) continue;
    if (!taken.ok()) {
      // The Degraded condition and its event report the failure if it persists.
      log::Info("operator", "Cluster {}: The step {} on {} failed and will be retried: {}",
                ToString(cluster->meta.name), next->shown.action, next->shown.object, Message(taken));
      Status failure = MakeStatus(taken.code(), "The step {} on {} failed: {}", next->shown.action,
                                  next->shown.object, Message(taken));
      if (!OthersGoOn(*next, taken)) co_return failure;
      if (refused.ok()) refused = std::move(failure);
      next->awaited = true;  // Retry it in the next pass.
      continue;
    }
    reporter_.StepDone(*cluster, *next);
    steps.erase(next);
  }
  co_return refused;
}

bool ClusterReconciler::HeldUp(const ClusterResource& cluster, const Status& taken, PlannedStep* step) {
  const bool refused = kafka::client::KafkaError(taken) == kafka::ErrorCode::kPolicyViolation;
  if (step->restarts == kNoNode || step->action == nullptr || !refused) return false;
  log::Info("operator", "Cluster {}: The restart of {} is postponed: {}", ToString(cluster.meta.name),
            step->shown.object, Message(taken));
  step->awaited = true;
  step->shown.blocked_by = Message(taken);
  return true;
}

// Checks that a new object's name is not taken. The informers only see objects with the operator's label, so
// an apply could otherwise take over a foreign object.
env::Task<Status> ClusterReconciler::CheckFree(std::string cluster_uid, const PlannedStep& step) {
  const StatusOr<k8s::Json> there = co_await parts_.client.Get(step.resource, step.name);
  if (absl::IsNotFound(there.status())) co_return OkStatus();
  DOHLE_CO_RETURN_IF_ERROR(there.status());
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(*there);
  DOHLE_CO_RETURN_IF_ERROR(meta.status());
  if (meta->ControlledBy(cluster_uid)) {
    // A Pod that was just created must keep its spec. The next pass detects any change.
    if (step.resource == k8s::kPods)
      co_return MakeStatus(StatusCode::kAlreadyExists, "the Pod already exists");
    co_return OkStatus();
  }
  co_return MakeStatus(
      StatusCode::kFailedPrecondition,
      "a {} with this name already exists and does not belong to this Cluster; delete or rename it",
      step.resource.kind);
}

env::Task<Status> ClusterReconciler::AskKafka(std::string bootstrap,
                                              std::shared_ptr<const KafkaAction> action) {
  // A process that was suspended may have lost its leadership, and its plan would be outdated.
  if (parts_.may_act && !parts_.may_act())
    co_return MakeStatus(StatusCode::kCancelled, "this operator is no longer the leader");
  co_return co_await parts_.kafka.Take(std::move(bootstrap), *action);
}

env::Task<Status> ClusterReconciler::Take(Ref cluster, std::string bootstrap, const PlannedStep& step) {
  if (step.kind == PlannedStep::Kind::kKafka) co_return co_await AskKafka(std::move(bootstrap), step.action);
  if (step.kind == PlannedStep::Kind::kApply) {
    if (step.fresh) {
      const Status free = co_await CheckFree(cluster->meta.uid, step);
      if (absl::IsAlreadyExists(free)) co_return OkStatus();
      DOHLE_CO_RETURN_IF_ERROR(free);
    }
    k8s::ApplyOptions options;
    options.field_manager = kFieldManager;
    const StatusOr<k8s::Json> applied = co_await parts_.client.Apply(step.resource, *step.body, options);
    if (!applied.ok()) co_return ExplainRefusal(step, applied.status());
    expected_.Expect(step.resource, step.name, k8s::FindString(*applied, "metadata.resourceVersion"));
    co_return OkStatus();
  }
  co_return co_await Delete(std::move(cluster), std::move(bootstrap), step);
}

env::Task<Status> ClusterReconciler::Delete(Ref cluster, std::string bootstrap, const PlannedStep& step) {
  // Validate the new Pod before requesting the permit, because a permit blocks the restart of other nodes.
  if (step.successor != nullptr) {
    const std::string field_manager(kFieldManager);
    const Status tried = co_await TryPod(&parts_.client, step.successor, field_manager);
    DOHLE_CO_RETURN_IF_ERROR(tried);
  }
  if (step.action != nullptr) {
    const Status permitted = co_await AskKafka(std::move(bootstrap), step.action);
    // Older brokers cannot forward a permit request for a controller, so the observed quorum has to suffice.
    const bool unknown = resources::IsDedicated(step.restarts.value()) &&
                         kafka::client::KafkaError(permitted) == kafka::ErrorCode::kInvalidRequest;
    if (!permitted.ok() && !unknown) co_return permitted;
    if (unknown) {
      parts_.events.Normal(k8s::kClusters, cluster->meta, "RestartWithoutPermit", step.shown.action,
                           fmt::format("Restarting {} without the active controller's permit, because the "
                                       "brokers are too old to forward the request: {}",
                                       step.shown.object, Message(permitted)));
    }
  }
  k8s::DeleteOptions options;
  options.uid = step.uid;
  options.grace_period_s = step.grace_s;
  const Status deleted = co_await parts_.client.Delete(step.resource, step.name, options);
  // The object has been replaced by one with another UID, so there is nothing left to delete.
  if (absl::IsAborted(deleted)) co_return OkStatus();
  if (!deleted.ok() && !absl::IsNotFound(deleted)) co_return deleted;
  expected_.Expect(step.resource, step.name, Expectations::kGone);
  co_return OkStatus();
}

}  // namespace dohle::reconcile
