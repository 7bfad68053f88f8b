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
#include "operator/reconcile/cluster/pod_dry_run.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/config/existing_settings.h"
#include "operator/reconcile/config/replication_defaults.h"
#include "operator/reconcile/healing/controller_healing.h"
#include "operator/reconcile/healing/heal_steps.h"
#include "operator/reconcile/healing/wipe_history.h"
#include "operator/reconcile/membership/controller_membership.h"
#include "operator/reconcile/membership/controller_volume_replacement.h"
#include "operator/reconcile/membership/desired_objects.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/membership/membership_steps.h"
#include "operator/reconcile/membership/volume_replacement_steps.h"
#include "operator/reconcile/rolling/controller_roll.h"
#include "operator/reconcile/rolling/roll_steps.h"
#include "operator/reconcile/state/claim_state.h"
#include "operator/reconcile/upgrading/upgrade_steps.h"
#include "operator/reconcile/volumes/volume_steps.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {

namespace {

constexpr absl::Duration kObserveTimeoutWithMissingBrokers = absl::Seconds(3);
constexpr absl::Duration kRollPoll = absl::Milliseconds(200);
// Returns the polling interval during a rolling restart. The restart continues when all replicas are in sync
// again, and no notification announces that.
absl::Duration RollPollInterval(const Topology& topology) {
  return std::min(ResyncInterval(kRollPoll, topology.partitions.size()), kClusterPoll);
}

void Append(std::vector<PlannedStep> more, std::vector<PlannedStep>* steps) {
  steps->insert(steps->end(), std::make_move_iterator(more.begin()), std::make_move_iterator(more.end()));
}

}  // namespace

ClusterReconciler::ClusterReconciler(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      expected_(dependencies_.clock),
      versions_(dependencies_.fetch_version),
      traffic_(dependencies_.fetch_traffic, dependencies_.clock),
      rolls_(dependencies_.kafka, dependencies_.clock),
      reporter_(dependencies_.events, dependencies_.clock) {}

env::Task<runtime::Reconciled> ClusterReconciler::Reconcile(k8s::ObjectName name) {
  Ref cluster = dependencies_.clusters.Get(name);
  if (cluster == nullptr) {
    reporter_.Forget(name);
    step_failures_.erase(name);
    versions_.Forget(name);
    traffic_.Forget(name);
    balance_histories_.erase(name);
    rolls_.Forget(name);
    health_.erase(name);
    co_return std::nullopt;
  }
  // The garbage collector deletes the owned objects, and the operator has no finalizer on Clusters.
  if (cluster->meta.deleting()) co_return std::nullopt;
  cluster = std::make_shared<const ClusterResource>(WithExistingSettings(*cluster, dependencies_.live(name)));
  if (cluster->brokers_omitted && cluster->errors.empty()) {
    const Status stored = co_await WriteBrokerCount(&dependencies_.client, cluster);
    // In both cases the Cluster has a newer version, which is reconciled next.
    if (stored.ok() || absl::IsAborted(stored)) co_return std::optional(kRollPoll);
    if (!absl::IsCancelled(stored))
      log::Warning("operator", "Cluster {}: Cannot write spec.brokers: {}", ToString(name), Message(stored));
  }

  const env::MonotonicTime observed_at = dependencies_.clock.Now();
  ClusterObservation observation = co_await Observe(cluster);
  // Keep reporting a failed step until it succeeds, so that the status does not flap with each attempt.
  if (!observation.steps.empty()) observation.step_failure = step_failures_[name];
  health_[name].due_steps = CountDue(observation.steps);
  api::ClusterStatus status = reporter_.Report(observed_at, &observation);
  const Status written = co_await WriteStatus(cluster, status);
  if (absl::IsCancelled(written)) {
    // Another operator is the leader, and it executes and reports these steps.
    health_[name].due_steps = 0;
    co_return std::optional(kClusterResync);
  }
  if (!written.ok()) co_return written;
  const bool catches_up = status.phase == "Updating" && status.under_replicated_partitions > 0;
  absl::Duration resync = catches_up ? RollPollInterval(observation.topology) : Resync(observation.topology);
  // Poll, because no notification announces that the last copy has ended and the throttle can be removed.
  if (observation.throttle_bytes_per_second > 0 || observation.operation)
    resync = std::min(resync, kClusterPoll);
  if (observation.steps.empty() || cluster->spec.paused) {
    const bool idle = status.phase == "Ready" || status.phase == "Paused" || status.phase == "Invalid" ||
                      status.phase == "Hibernated";
    co_return std::optional(idle || catches_up ? resync : Poll(observation));
  }
  const bool long_wait = std::all_of(observation.steps.begin(), observation.steps.end(),
                                     [](const PlannedStep& step) { return step.long_wait; });
  observation.step_failure = co_await ExecuteSteps(cluster, &observation);
  step_failures_[name] = observation.step_failure;
  if (!observation.step_failure.ok()) {
    status = reporter_.Report(observed_at, &observation);
    DOHLE_CO_RETURN_IF_ERROR(co_await WriteStatus(cluster, std::move(status)));
    co_return observation.step_failure;
  }
  co_return std::optional(long_wait ? resync : Poll(observation));
}

absl::Duration ClusterReconciler::Poll(const ClusterObservation& observation) const {
  return rolls_.IsRolling(observation.cluster->meta.name) && observation.roll_halted.empty()
             ? RollPollInterval(observation.topology)
             : kClusterPoll;
}

absl::Duration ClusterReconciler::Resync(const Topology& topology) const {
  const size_t partitions = topology.partitions.size() * dependencies_.clusters.all().size();
  return std::min(ResyncInterval(kClusterResync, partitions), kMaxClusterResync);
}

env::Task<ClusterObservation> ClusterReconciler::Observe(Ref cluster) {
  ClusterObservation observation;
  observation.cluster = cluster.get();
  observation.observe_status = MakeStatus(StatusCode::kFailedPrecondition, "no broker is ready");
  const std::vector<PodState> pods = LiveBrokerPods(*cluster, dependencies_.live(cluster->meta.name));
  std::vector<std::string> addresses;
  for (const PodState& pod : pods) {
    if (pod.ready) addresses.push_back(ProbeAddress(*cluster, pod));
  }
  // A missing broker may be the only controller, in which case the others do not respond. Use a short
  // timeout, so that the missing Pod is recreated soon.
  const bool all_brokers_ready = std::ssize(addresses) >= cluster->spec.brokers;
  const absl::Duration timeout =
      all_brokers_ready ? absl::InfiniteDuration() : kObserveTimeoutWithMissingBrokers;
  const std::string last_responder = health_[cluster->meta.name].last_responder;
  std::stable_partition(addresses.begin(), addresses.end(),
                        [&](const std::string& address) { return address == last_responder; });
  for (const std::string& address : addresses) {
    // Run the canary first, so that the observed state of the replicas is as fresh as possible.
    co_await rolls_.RunCanaryIfDue(cluster, address);
    env::Task<StatusOr<Topology>> observe_task = dependencies_.kafka.Observe(address);
    StatusOr<Topology> topology = co_await env::Within(timeout, std::move(observe_task));
    observation.observe_status = topology.status();
    if (!topology.ok()) continue;
    observation.topology = *std::move(topology);
    health_[cluster->meta.name].unreachable_voters.Observe(
        dependencies_.clock.Now().nanoseconds() / 1'000'000, &observation.topology.quorum);
    observation.summary = Summarize(observation.topology);
    observation.bootstrap = health_[cluster->meta.name].last_responder = address;
    observation.features = co_await dependencies_.kafka.DescribeFeatures(address);
    break;
  }
  const std::vector<PodState> with_version = LivePods(*cluster, dependencies_.live(cluster->meta.name));
  const std::vector<std::string> versions = co_await versions_.Get(cluster->meta.name, with_version);
  if (observation.observe_status.ok())
    co_await traffic_.Measure(cluster->meta.name, pods, &observation.topology);
  if (dependencies_.options.addressing == resources::Addressing::kDns) {
    const LiveObjects before = dependencies_.live(cluster->meta.name);
    observation.racks = co_await FindRacks(&dependencies_.client, cluster, before);
  }
  const LiveObjects for_nodes = dependencies_.live(cluster->meta.name);
  const NodeStates nodes =
      co_await FindNodeStates(&dependencies_.client, for_nodes, dependencies_.clock.WallTimeMs());
  // Read the objects after all requests, so that the plan is based on the latest state.
  const LiveObjects live = dependencies_.live(cluster->meta.name);
  DropStaleObservers(*cluster, live, dependencies_.clock.WallTimeMs(), &observation.topology.quorum);
  observation.membership =
      ComputeMembership(*cluster, live, observation.observe_status.ok() ? &observation.topology : nullptr);
  observation.pods = BrokerPods(*cluster, observation.membership, live);
  observation.controllers = ControllerPods(*cluster, observation.membership, live);
  for (size_t i = 0; i < with_version.size(); ++i) observation.versions[with_version[i].broker] = versions[i];
  observation.listeners = ListenerAddresses(*cluster, live, dependencies_.options);
  observation.upgrade = cluster->status.upgrade;
  if (cluster->errors.empty()) Plan(*cluster, live, nodes, &observation);
  co_return observation;
}

std::map<k8s::ObjectName, int64_t> ClusterReconciler::DueSteps() const {
  std::map<k8s::ObjectName, int64_t> steps;
  for (const auto& [name, health] : health_) steps[name] = health.due_steps;
  return steps;
}

void ClusterReconciler::Plan(const ClusterResource& cluster, const LiveObjects& live, const NodeStates& nodes,
                             ClusterObservation* observation) {
  const Topology* topology = observation->observe_status.ok() ? &observation->topology : nullptr;
  std::vector<PodState> all_pods = observation->pods;
  all_pods.insert(all_pods.end(), observation->controllers.begin(), observation->controllers.end());
  std::vector<PlannedStep> scale =
      PlanScale(cluster, observation->membership, all_pods, topology, dependencies_.options.addressing);
  Append(PlanClaimRemoval(cluster, observation->membership, live), &scale);
  Append(PlanControllerClaimRemoval(cluster, observation->membership, live), &scale);
  Append(VolumeReplacementSteps(cluster, observation->membership, live, topology), &scale);
  Append(ControllerVolumeReplacementSteps(cluster, observation->membership, live, topology), &scale);
  std::vector<DesiredObject> desired =
      DesiredObjects(cluster, observation->membership, live, dependencies_.options);
  AddRacks(observation->racks, live, &desired);
  if (topology != nullptr) HoldEvictions(cluster, *topology, &desired);
  const std::optional<ConfigValues> observed = topology != nullptr ? topology->broker_defaults : std::nullopt;
  // This must precede the ConfigMap, which records the throttle.
  BalanceSteps moves = PlanMoves(cluster, *observation, RememberedLiveConfig(cluster, live));
  if (dependencies_.copies != nullptr)
    dependencies_.copies->Permit(ToString(cluster.meta.name), moves.permitted);
  observation->balance = std::move(moves.status);
  observation->throttle_bytes_per_second = moves.throttle;
  observation->moves = moves.remaining;
  std::vector<PlannedStep> settings =
      ApplyLiveConfig(cluster, live, observed, ThrottleConfigs(moves.throttle), &desired);
  const VolumeStates volumes =
      FindVolumes(cluster, observation->membership, live, topology, dependencies_.clock.WallTimeMs());
  SizeClaims(cluster.spec.storage, volumes, &desired);
  observation->steps = PlanCluster(cluster.meta.name.name, cluster.meta.uid, desired, live);
  std::vector<PlannedStep> growth = ExtractGrowthSteps(cluster, volumes, &observation->steps);
  PlanRemounts(cluster, volumes, live, &observation->steps);
  ApplyReplicationDefaults({cluster, live, observation->pods, topology,
                            static_cast<int32_t>(observation->membership.members.size()),
                            dependencies_.copies != nullptr &&
                                !dependencies_.copies->Requested(ToString(cluster.meta.name)).empty(),
                            dependencies_.clock.WallTimeMs()},
                           &observation->steps);
  PlanRestarts(cluster, ScalingRestartBlocker(observation->membership, scale), observation);
  // A setting must be recorded before it is applied. Otherwise the operator would mistake its own throttle
  // for that of another tool, and copy without throttling the topics.
  const k8s::ObjectName config_map{cluster.meta.name.ns, resources::ConfigMapName(cluster.meta.name.name)};
  const bool record_pending =
      expected_.Pending(k8s::kConfigMaps, config_map) &&
      std::any_of(observation->steps.begin(), observation->steps.end(), [&](const PlannedStep& step) {
        return step.resource == k8s::kConfigMaps && step.name == config_map;
      });
  for (PlannedStep& step : settings) step.waiting = record_pending;
  Append(std::move(settings), &observation->steps);
  ExplainStoppingBrokers(cluster, observation->membership, &observation->steps);
  ExplainControllers(cluster, observation->membership, topology, dependencies_.clock.WallTimeMs(),
                     &observation->steps);
  RequirePermitForStop(cluster, observation->membership, topology, dependencies_.clock.WallTimeMs(),
                       &observation->steps);
  Append(std::move(scale), &observation->steps);
  DropMovesDuringRoll(observation->steps, !observation->membership.leaving.empty(), &moves.steps);
  Append(std::move(moves.steps), &observation->steps);
  PlanHealing(cluster, live, nodes, observation);
  Append(PlanUpgradeSteps(cluster, dependencies_.options, dependencies_.clock.WallTimeMs(), observation),
         &observation->steps);
  Append(std::move(growth), &observation->steps);
  Append(RefusedControllers(cluster, observation->membership), &observation->steps);
  for (PlannedStep& step : observation->steps) {
    step.waiting = step.waiting || expected_.Pending(step.resource, step.name);
  }
  if (!observation->membership.refusal.empty())
    observation->steps.insert(observation->steps.begin(), RefusedScaling(cluster, observation->membership));
}

void ClusterReconciler::PlanHealing(const ClusterResource& cluster, const LiveObjects& live,
                                    const NodeStates& nodes, ClusterObservation* observation) {
  HealingInput input = BuildHealingInput(cluster, observation->membership, observation->pods, live, nodes,
                                         observation->observe_status.ok() ? &observation->topology : nullptr,
                                         dependencies_.clock.WallTimeMs());
  AddControllers(cluster, observation->membership, observation->controllers, live, nodes,
                 dependencies_.clock.WallTimeMs(), &input);
  ReadWipeHistory(cluster, live, &input);
  HealingTracker& watch = health_[cluster.meta.name].watch;
  watch.Observe(dependencies_.clock.Now().nanoseconds() / 1'000'000, &input);
  HealPlan plan = reconcile::PlanHealing(input);
  watch.RecordPlan(plan);
  RecordWipes(cluster, live, &plan, &observation->steps);
  AddHealing(plan, cluster, dependencies_.clock.WallTimeMs(), &observation->steps);
  observation->node_problems = std::move(plan.node_problems);
}

BalanceSteps ClusterReconciler::PlanMoves(const ClusterResource& cluster,
                                          const ClusterObservation& observation,
                                          const ConfigValues& remembered) {
  const Membership& membership = observation.membership;
  BalanceSteps none;
  none.status = cluster.status.balance;
  ThrottleState throttle;
  if (const auto& defaults = observation.topology.broker_defaults)
    throttle = ObserveThrottle(*defaults, remembered);
  if (dependencies_.copies != nullptr)
    throttle.requested_topics = dependencies_.copies->Requested(ToString(cluster.meta.name));
  // No throttle will be set in these cases, so topics must not wait for one.
  if (cluster.spec.paused || membership.quorum.standalone()) none.permitted = throttle.requested_topics;
  if (!observation.observe_status.ok() || cluster.spec.hibernated || membership.quorum.standalone())
    return none;
  throttle.busiest_broker = MaxBrokerTraffic(observation.topology);
  throttle.copied_produce_rate = MaxCopiedProduceRate(observation.topology);
  const bool all_ready = std::all_of(observation.pods.begin(), observation.pods.end(),
                                     [](const PodState& pod) { return pod.ready && !pod.deleting; });
  // Replicas do not move during a rolling restart, so they need no throttle either.
  const bool settled = membership.fenced.empty() && !membership.volume_replacements.broker && all_ready &&
                       !rolls_.IsRolling(cluster.meta.name) &&
                       observation.pods.size() == membership.members.size();
  std::optional<BalanceGoals> goals = GoalsOf(membership, observation.topology);
  const bool leaves = !membership.leaving.empty();
  if (membership.members.size() < 2 || (leaves ? goals->drained.empty() : !settled)) goals.reset();
  if (goals) {
    // A broker whose volumes are being replaced comes back, so it still counts.
    const auto staying = static_cast<int32_t>(membership.members.size() - membership.leaving.size());
    goals->replication_factors = InternalReplicationFactors(cluster.spec, observation.topology, staying);
    BalanceHistory& history = balance_histories_[cluster.meta.name];
    history.Observe(observation.topology, *goals, dependencies_.clock.Now().nanoseconds() / 1'000'000);
    goals->moved = history.moved();
    goals->moves_settled = history.settled();
    goals->pending = history.pending();
  }
  BalanceSteps planned = PlanBalance(cluster, observation.topology, std::move(goals), throttle);
  if (planned.pending) balance_histories_[cluster.meta.name].set_pending(*std::move(planned.pending));
  if (leaves || !settled) planned.status = std::move(none.status);
  planned.permitted.merge(none.permitted);
  for (const PlannedStep& step : planned.steps) {
    const auto* moves = step.action == nullptr ? nullptr : std::get_if<ReassignPartitions>(step.action.get());
    if (moves != nullptr) balance_histories_[cluster.meta.name].RecordStarted(observation.topology, *moves);
  }
  return planned;
}

void ClusterReconciler::PlanRestarts(const ClusterResource& cluster, const std::string& pause,
                                     ClusterObservation* observation) {
  const k8s::ObjectName& name = cluster.meta.name;
  const std::vector<RollBroker> brokers = RollBrokers(
      observation->pods, observation->steps,
      [&](const std::string& pod) { return expected_.Pending(k8s::kPods, {name.ns, pod}); }, name.name);
  const Topology* topology = observation->observe_status.ok() ? &observation->topology : nullptr;
  const RollLimits limits = LimitsOf(cluster.spec, static_cast<int32_t>(brokers.size()));
  const std::string hold = rolls_.HoldReason(*observation, brokers);
  const ControllerRoll controllers = PlanControllerRoll(
      {cluster.spec, observation->membership, observation->controllers, topology,
       [&](NodeId id) {
         return expected_.Pending(k8s::kPods, {name.ns, resources::ControllerPodName(name.name, id.value())});
       },
       hold, pause, limits.ready_timeout_ms, dependencies_.clock.WallTimeMs()},
      &observation->steps);
  const std::string wait = pause.empty() ? controllers.pause : pause;
  RollPlan roll =
      PlanRoll(brokers, topology, limits, dependencies_.clock.WallTimeMs(), hold.empty() ? wait : hold);
  // Waiting for another operation, such as scaling, does not count as a halted restart.
  if (hold.empty() && roll.halted == wait) roll.halted.clear();
  if (roll.halted.empty()) roll.halted = controllers.halted;
  ApplyRoll(roll, cluster, dependencies_.clock.WallTimeMs(), &observation->steps);
  observation->roll_halted = roll.halted;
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
  const StatusOr<k8s::Json> written = co_await dependencies_.client.Apply(k8s::kClusters, object, options);
  // The Cluster was deleted in the meantime.
  if (absl::IsNotFound(written.status())) co_return OkStatus();
  // The CRDs of another version reject the status. The reconciler must not act then, because the status holds
  // state that it depends on.
  if (absl::IsInvalidArgument(written.status())) {
    dependencies_.events.Warning(
        k8s::kClusters, cluster->meta, kReasonStatusRefused, "WriteStatus",
        fmt::format("The operator cannot manage this Cluster, because the API server rejects its status. "
                    "Install the CRDs that match the operator's version. The error was: {}",
                    Message(written.status())));
  }
  co_return written.status();
}

env::Task<Status> ClusterReconciler::ExecuteSteps(Ref cluster, ClusterObservation* observation) {
  std::vector<PlannedStep>& steps = observation->steps;
  Status refused;
  while (!steps.empty()) {
    const auto next = std::find_if(steps.begin(), steps.end(),
                                   [](const PlannedStep& step) { return !step.blocked() && !step.waiting; });
    if (next == steps.end()) co_return refused;
    const Status result = co_await Execute(cluster, observation->bootstrap, *next);
    if (PostponeIfPermitRefused(*cluster, result, &*next)) continue;
    if (!result.ok()) {
      // The Degraded condition and its event report the failure if it persists.
      log::Info("operator", "Cluster {}: The step {} on {} failed and will be retried: {}",
                ToString(cluster->meta.name), next->description.action, next->description.object,
                Message(result));
      Status failure = MakeStatus(result.code(), "The step {} on {} failed: {}", next->description.action,
                                  next->description.object, Message(result));
      if (!CanContinueAfter(*next, result)) co_return failure;
      if (refused.ok()) refused = std::move(failure);
      next->waiting = true;  // Retry it in the next pass.
      continue;
    }
    reporter_.StepDone(*cluster, *next);
    steps.erase(next);
  }
  co_return refused;
}

bool ClusterReconciler::PostponeIfPermitRefused(const ClusterResource& cluster, const Status& result,
                                                PlannedStep* step) {
  const bool refused = kafka::client::KafkaError(result) == kafka::ErrorCode::kPolicyViolation;
  if (step->restarts == kNoNode || step->action == nullptr || !refused) return false;
  log::Info("operator", "Cluster {}: The restart of {} is postponed: {}", ToString(cluster.meta.name),
            step->description.object, Message(result));
  step->waiting = true;
  step->description.blocked_by = Message(result);
  return true;
}

// Checks that a new object's name is not taken. The informers only see objects with the operator's label, so
// an apply could otherwise take over a foreign object.
env::Task<Status> ClusterReconciler::CheckNameIsFree(std::string cluster_uid, const PlannedStep& step) {
  const StatusOr<k8s::Json> existing = co_await dependencies_.client.Get(step.resource, step.name);
  if (absl::IsNotFound(existing.status())) co_return OkStatus();
  DOHLE_CO_RETURN_IF_ERROR(existing.status());
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(*existing);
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

env::Task<Status> ClusterReconciler::SendKafkaAction(std::string bootstrap,
                                                     std::shared_ptr<const KafkaAction> action) {
  // A process that was suspended may have lost its leadership, and its plan would be outdated.
  if (dependencies_.is_leader && !dependencies_.is_leader())
    co_return MakeStatus(StatusCode::kCancelled, "this operator is no longer the leader");
  co_return co_await dependencies_.kafka.Execute(std::move(bootstrap), *action);
}

env::Task<Status> ClusterReconciler::Execute(Ref cluster, std::string bootstrap, const PlannedStep& step) {
  if (step.kind == PlannedStep::Kind::kKafka)
    co_return co_await SendKafkaAction(std::move(bootstrap), step.action);
  if (step.kind == PlannedStep::Kind::kApply) {
    if (step.creates) {
      const Status free = co_await CheckNameIsFree(cluster->meta.uid, step);
      if (absl::IsAlreadyExists(free)) co_return OkStatus();
      DOHLE_CO_RETURN_IF_ERROR(free);
    }
    k8s::ApplyOptions options;
    options.field_manager = kFieldManager;
    const StatusOr<k8s::Json> applied =
        co_await dependencies_.client.Apply(step.resource, *step.body, options);
    if (!applied.ok()) co_return ExplainRejection(step, applied.status());
    expected_.Expect(step.resource, step.name, k8s::FindString(*applied, "metadata.resourceVersion"));
    co_return OkStatus();
  }
  co_return co_await Delete(std::move(cluster), std::move(bootstrap), step);
}

env::Task<Status> ClusterReconciler::Delete(Ref cluster, std::string bootstrap, const PlannedStep& step) {
  // Validate the new Pod before requesting the permit, because a permit blocks the restart of other nodes.
  if (step.replacement_pod != nullptr) {
    const std::string field_manager(kFieldManager);
    const Status tried = co_await DryRunPod(&dependencies_.client, step.replacement_pod, field_manager);
    DOHLE_CO_RETURN_IF_ERROR(tried);
  }
  if (step.action != nullptr) {
    const Status permitted = co_await SendKafkaAction(std::move(bootstrap), step.action);
    // Older brokers cannot forward a permit request for a controller, so the observed quorum has to suffice.
    const bool unknown = resources::IsDedicated(step.restarts.value()) &&
                         kafka::client::KafkaError(permitted) == kafka::ErrorCode::kInvalidRequest;
    if (!permitted.ok() && !unknown) co_return permitted;
    if (unknown) {
      dependencies_.events.Normal(
          k8s::kClusters, cluster->meta, "RestartWithoutPermit", step.description.action,
          fmt::format("Restarting {} without the active controller's permit, because the "
                      "brokers are too old to forward the request: {}",
                      step.description.object, Message(permitted)));
    }
  }
  k8s::DeleteOptions options;
  options.uid = step.uid;
  options.grace_period_s = step.grace_s;
  const Status deleted = co_await dependencies_.client.Delete(step.resource, step.name, options);
  // The object has been replaced by one with another UID, so there is nothing left to delete.
  if (absl::IsAborted(deleted)) co_return OkStatus();
  if (!deleted.ok() && !absl::IsNotFound(deleted)) co_return deleted;
  expected_.Expect(step.resource, step.name, Expectations::kGone);
  co_return OkStatus();
}

}  // namespace dohle::reconcile
