#include "operator/reconcile/controllers/cluster/cluster_reconciler.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/log.h"
#include "lib/base/status.h"
#include "lib/env/limited_log.h"
#include "lib/env/with_timeout.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/api/encode.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/act/broker_count_writer.h"
#include "operator/reconcile/common/api_delay.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/decide/adoption/adoption.h"
#include "operator/reconcile/decide/adoption/cluster_deletion.h"
#include "operator/reconcile/decide/adoption/restore_record.h"
#include "operator/reconcile/decide/maintenance/window_schedule.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/recovery/recovery_steps.h"
#include "operator/reconcile/observe/state/existing_settings.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/reconcile/observe/state/records_lost.h"
#include "operator/reconcile/report/cluster_status.h"
#include "operator/resources/object_storage_config.h"

namespace dohle::reconcile {

namespace {

constexpr absl::Duration kSamplePoll = absl::Seconds(2);
constexpr absl::Duration kRollPoll = absl::Milliseconds(200);
// Returns the polling interval during a rolling restart. The restart continues when all replicas are in sync
// again, and no notification announces that.
absl::Duration RollPollInterval(const Topology& topology) {
  return std::min(ResyncInterval(kRollPoll, topology.partitions.size()), kClusterPoll);
}

// Returns the time from `now_ms` until a maintenance window opens or closes, or until the certificates need
// attention. It may be infinite.
absl::Duration UntilNextChange(const api::ClusterStatus& status, const CertificateReport& certificates,
                               int64_t now_ms) {
  const std::optional<int64_t> window_ms =
      status.maintenance ? NextWindowChangeMs(*status.maintenance) : std::nullopt;
  const int64_t change_ms = std::min(window_ms.value_or(INT64_MAX), certificates.next_pass_ms);
  return change_ms == INT64_MAX ? absl::InfiniteDuration()
                                : absl::Milliseconds(std::max<int64_t>(change_ms - now_ms, 1));
}

bool IsCatchingUp(const api::ClusterStatus& status) {
  const int64_t* lagging = status.under_replicated_partitions.get();
  return status.phase == api::ClusterPhase::kUpdating && lagging != nullptr && *lagging > 0;
}

// Returns true if a step has failed for a reason that says nothing about the Cluster's health. Either this
// operator has lost its leader election Lease, or the API server is temporarily unavailable while all Pods
// are ready. The status shows such a failure only if it lasts for a minute (see stall_tracker.h).
bool IsOnlyDelayed(const ClusterObservation& observation) {
  if (absl::IsCancelled(observation.step_failure)) return true;
  const auto failed = std::ranges::find_if(observation.plan.steps, &PlannedStep::runnable);
  return IsApiDelay(observation.step_failure) && failed != observation.plan.steps.end() &&
         failed->object() != nullptr && std::ranges::all_of(observation.pods, &PodState::ready);
}

}  // namespace

ClusterReconciler::ClusterReconciler(const ControllerContext& context, ClusterDependencies dependencies,
                                     const runtime::Informer<ClusterResource>& clusters, LiveLookup live,
                                     CredentialStore& credentials,
                                     std::function<void(const k8s::ObjectName&)> request_pass)
    : context_(context),
      dependencies_(std::move(dependencies)),
      clusters_(clusters),
      live_(std::move(live)),
      credentials_(credentials),
      request_pass_(std::move(request_pass)),
      expected_(context_.env.clock),
      rolls_(dependencies_.kafka, context_.env.clock),
      reporter_(context_.events, context_.env.clock),
      executor_({context_.client, dependencies_.kafka, expected_, reporter_, context_.is_leader}) {}

void ClusterReconciler::PollBrokers() {
  for (const auto& [name, state] : states_) state.kafka->PollBrokers();
}

env::Task<runtime::Reconciled> ClusterReconciler::Reconcile(k8s::ObjectName name) {
  const env::MonotonicTime began = context_.env.clock.Now();
  Ref cluster = clusters_.Get(name);
  // A Cluster that was deleted and recreated between two passes must not inherit the old state.
  const auto known = states_.find(name);
  if (cluster == nullptr || (known != states_.end() && known->second.uid != cluster->meta.uid)) {
    reporter_.Forget(name);
    rolls_.Forget(name);
    states_.erase(name);
    credentials_.Set(name, nullptr);
  }
  // The operator ignores a namespace whose objects exceed its share of the cache. Topics and Users are left
  // out of this check, so that too many of them cannot keep a Cluster from being repaired.
  std::string why = context_.WhyIgnored(name.ns, {k8s::kTopics.plural, k8s::kUsers.plural});
  if (!why.empty()) {
    if (context_.IsListing(name.ns)) co_return std::optional(kClusterPoll);
    if (cluster != nullptr) {
      Status reported = co_await ReportIgnored(cluster, std::move(why));
      // A deleted Cluster is still finalized, because such Clusters may be the objects that fill the
      // namespace's share of the cache. A claim that is missing from the cache is kept.
      if (cluster->meta.deleting()) {
        const LiveObjects cached = live_(name);
        reported = co_await FinalizeCluster(&context_.client, &context_.events, cluster.get(), &cached);
      }
      if (!reported.ok() && !absl::IsCancelled(reported)) co_return reported;
    } else if (ObjectsOfKind(live_(name), k8s::kPersistentVolumeClaims).empty()) {
      co_return std::nullopt;  // There are no claims to release later.
    }
    co_return std::optional(kClusterResync);
  }
  const LiveObjects live = live_(name);
  if (cluster == nullptr || cluster->meta.deleting()) {
    const Status finalized =
        co_await FinalizeCluster(&context_.client, &context_.events, cluster.get(), &live);
    if (!finalized.ok() && !absl::IsCancelled(finalized)) co_return finalized;
    co_return std::nullopt;
  }
  ClusterResource resolved = WithExistingSettings(*cluster, live);
  if (resolved.errors.empty())
    resolved.errors = resources::CheckArchiveDirectory(resolved.spec, dependencies_.options);
  const auto effective = std::make_shared<ClusterResource>(std::move(resolved));
  cluster = effective;
  if (!context_.is_leader()) reporter_.ForgetWaits(name);
  const StatusOr<bool> prepared = co_await Prepare(cluster, &live);
  if (!prepared.ok()) co_return co_await FailWithoutPlan(cluster, prepared.status());
  if (!*prepared) co_return std::optional(kClusterPoll);
  // If the spec omits `brokers`, the operator writes that field. It does so even for a paused Cluster,
  // because the scale subresource fails without the field.
  if (cluster->brokers_omitted && cluster->errors.empty()) {
    const Status stored = co_await WriteBrokerCount(&context_.client, cluster);
    // In both cases the Cluster has a newer version, which is reconciled next.
    if (stored.ok() || absl::IsAborted(stored)) co_return std::optional(kRollPoll);
    if (!absl::IsCancelled(stored))
      log::Warning("operator", "Cluster {}: Cannot finish writing spec.brokers: {}", ToString(name),
                   Message(stored));
  }

  State& state = StateOf(*cluster);
  if (!state.awaited) co_await state.restorer.Prepare(effective.get(), &live);
  // The operator loads its client certificate before it contacts the brokers. Without the certificate, it
  // would mistake a healthy Cluster for an unreachable one.
  if (!state.awaited && state.restorer.report().preparation.empty() && UsesCertificates(*cluster, live)) {
    co_await state.certificates.Load(cluster);
    if (const Status unread = state.certificates.first_read_failure(); IsApiDelay(unread))
      co_return co_await FailWithoutPlan(cluster, unread);
  }
  std::optional<KafkaObservation> kafka =
      state.kafka->Take(cluster, OperatorSecurity(credentials_, cluster->meta), began);
  if (!kafka) co_return std::optional(runtime::kUnfinished);
  co_return co_await Converge(std::move(cluster), *std::move(kafka));
}

env::Task<Status> ClusterReconciler::ReportIgnored(Ref cluster, std::string why) {
  // The credentials of deleted Users must be revoked even in an ignored namespace. That needs the operator's
  // client certificate, which an operator that has just started has not loaded yet.
  co_await StateOf(*cluster).certificates.Load(cluster);
  StateOf(*cluster).due_steps = 0;
  co_return co_await WriteStatus(cluster, reporter_.ReportIgnored(*cluster, std::move(why)));
}

env::Task<Status> ClusterReconciler::FailWithoutPlan(Ref cluster, Status error) {
  const Status own = context_.is_leader() ? error : OkStatus();
  if (!StateOf(*cluster).unplanned.Record(own, context_.env.clock.Now().nanoseconds() / 1'000'000))
    co_return error;
  const std::string why = AsSentence(fmt::format(
      "The operator has been unable to read or adopt the Cluster's objects for more than a minute: {}",
      Message(error)));
  const Status written =
      co_await WriteStatus(cluster, reporter_.ReportIgnored(*cluster, why, kReasonStepFailed));
  written.IgnoreError();  // The pass is repeated in any case.
  co_return error;
}

env::Task<StatusOr<bool>> ClusterReconciler::Prepare(Ref cluster, const LiveObjects* live) {
  k8s::Client* client = &context_.client;
  StatusOr<std::optional<PlannedStep>> awaited = co_await AwaitRestore(client, cluster.get(), live);
  if (!awaited.ok()) co_return awaited.status();
  StateOf(*cluster).awaited = *awaited;
  if (!cluster->errors.empty() || cluster->spec.paused) co_return true;
  const StatusOr<bool> incomplete = co_await AdoptObjects(client, cluster.get(), live);
  if (incomplete.value_or(false)) co_return false;
  Status result = incomplete.status();
  if (absl::IsDataLoss(result)) {
    StateOf(*cluster).awaited =
        BlockedStep({"AdoptClaims", ObjectText(*cluster), "a node would start without a part of its data"},
                    Obstacle::NeedsUser(std::string(Message(result)), kReasonForeignVolume));
    co_return true;
  }
  // A new quorum must not form while it is unknown whether prepared claims hold an existing cluster.
  if (!result.ok() && !ObserveNodes(*cluster, *live).quorum) {
    if (IsApiDelay(result)) co_return result;
    const std::string obstacle = fmt::format(
        "no node starts until the operator has adopted the claims that may hold an existing cluster; correct "
        "this error: {}",
        Message(result));
    StateOf(*cluster).awaited =
        BlockedStep({"AdoptClaims", ObjectText(*cluster), "a new quorum would ignore existing data"},
                    Obstacle::NeedsUser(obstacle, kReasonStepFailed));
    co_return true;
  }
  k8s::Json patch = RestoreRecordPatch(*cluster, *live);
  if (result.ok() && !awaited->has_value() && !patch.is_null())
    result = co_await k8s::Patch(client, k8s::kClusters, cluster->meta.name, std::move(patch));
  // The next pass tries again. A failure must not keep this pass from repairing the Cluster.
  if (!result.ok() && !IsApiDelay(result) && !absl::IsAborted(result)) {
    log::LimitedWarning("operator", "Cluster {}: Cannot adopt its objects or update its restore record: {}",
                        ToString(cluster->meta.name), Message(result));
  }
  co_return true;
}

env::Task<runtime::Reconciled> ClusterReconciler::Converge(Ref cluster, KafkaObservation kafka) {
  const env::MonotonicTime observed_at = kafka.began;
  State& state = StateOf(*cluster);
  ClusterSnapshot observed = co_await ObserveAndPlan(cluster, std::move(kafka), &state);
  ClusterObservation& observation = observed.observation;
  // The observation can take seconds. If the Cluster was since deleted with --cascade=orphan, this plan would
  // restore the owner references, and the garbage collector would then delete every Pod.
  const Ref latest = clusters_.Get(cluster->meta.name);
  if (latest == nullptr || latest->meta.uid != cluster->meta.uid || latest->meta.deleting())
    co_return std::optional(kRollPoll);
  state.unplanned = FailureTimer();
  // Keep reporting a failed step until it succeeds, so that the status does not flap with each attempt.
  // An empty plan means that the step is no longer needed.
  if (observation.plan.steps.empty()) state.step_failure = OkStatus();
  observation.step_failure = state.step_failure;
  state.due_steps = CountDue(observation.plan.steps);
  api::ClusterStatus status = reporter_.Report(observed_at, &observation);
  const Status written = co_await WriteStatus(cluster, status);
  if (absl::IsCancelled(written)) {
    // Another operator is the leader, and it executes and reports these steps.
    state.due_steps = 0;
    co_return std::optional(kClusterResync);
  }
  if (!written.ok()) co_return written;
  const absl::Duration resync = IdleDelay(observation, status);
  if (observation.plan.steps.empty() || cluster->spec.paused) {
    const bool idle = IsReadyApartFromLosses(status) || status.phase == api::ClusterPhase::kPaused ||
                      status.phase == api::ClusterPhase::kInvalid ||
                      status.phase == api::ClusterPhase::kHibernated;
    co_return std::optional(idle || IsCatchingUp(status) ? resync : Poll(observation));
  }
  const bool long_wait = std::ranges::all_of(observation.plan.steps, &PlannedStep::long_wait);
  observation.step_failure = co_await executor_.Execute(cluster, observation.bootstrap, state.kafka.get(),
                                                        &state.planner.rewrites(), &observation.plan.steps);
  if (IsOnlyDelayed(observation)) co_return observation.step_failure;
  state.step_failure = observation.step_failure;
  if (!observation.step_failure.ok()) {
    status = reporter_.Report(observed_at, &observation);
    DOHLE_CO_RETURN_IF_ERROR(co_await WriteStatus(cluster, std::move(status)));
    co_return observation.step_failure;
  }
  co_return std::optional(long_wait ? resync : Poll(observation));
}

ClusterReconciler::State& ClusterReconciler::StateOf(const ClusterResource& cluster) {
  if (const auto known = states_.find(cluster.meta.name); known != states_.end()) return known->second;
  const ClusterDependencies& d = dependencies_;
  const KafkaObserver::Dependencies kafka{context_,
                                          d,
                                          rolls_,
                                          expected_,
                                          live_,
                                          observations_,
                                          std::bind_front(request_pass_, cluster.meta.name)};
  State state{cluster.meta.uid,
              std::make_shared<KafkaObserver>(kafka),
              ClusterObserver(context_, d, live_),
              ClusterPlanner({context_.env.clock, d.options, expected_, rolls_, d.copies}),
              CertificateKeeper({context_.client, context_.events, context_.env.clock, d.options,
                                 credentials_, d.fetch_certificates}),
              RestoreDriver(context_, d.options, cluster)};
  return states_.emplace(cluster.meta.name, std::move(state)).first->second;
}

env::Task<ClusterSnapshot> ClusterReconciler::ObserveAndPlan(Ref cluster, KafkaObservation kafka,
                                                             State* state) {
  LiveObjects live = live_(cluster->meta.name);
  CertificateReport certificates;
  const RestoreReport& restore = state->restorer.report();
  if (!state->awaited && restore.preparation.empty())
    certificates = co_await state->certificates.Reconcile(cluster, std::move(live));
  if (kafka.restore_progress && cluster->restore_point)
    state->restorer.OnProgress(*cluster, *kafka.restore_progress);
  ClusterSnapshot observed = co_await state->observer.Observe(cluster, std::move(kafka));
  observed.observation.restore = restore;
  // The rest of this function must not use co_await. The objects could change during a suspension, and the
  // plan must be based on the latest ones.
  state->certificates.Review(*cluster, observed.observation.membership, observed.live, &certificates);
  observed.observation.certificates = std::move(certificates);
  ClusterPlan& plan = observed.observation.plan;
  // These parts of the status hold state, which must survive a pass that plans nothing.
  plan = {.upgrade = cluster->status.upgrade, .quorum_recovery = cluster->status.quorum_recovery};
  if (state->awaited) {
    plan.steps.push_back(*state->awaited);
    plan.node_problems.push_back(ProblemOf(*state->awaited->obstacle));
  } else if (!restore.preparation.empty()) {
    plan.steps = restore.preparation;
  } else if (cluster->errors.empty()) {
    const RecoveryState recovery = state->planner.PlanRecovery(observed);
    LetSurvivorVote(recovery, &observed.observation.membership);
    plan = state->planner.Plan(observed, recovery);
  }
  co_return observed;
}

absl::Duration ClusterReconciler::IdleDelay(const ClusterObservation& observation,
                                            const api::ClusterStatus& status) const {
  absl::Duration resync = IsCatchingUp(status) ? RollPollInterval(observation.topology) : Resync(observation);
  resync =
      std::min(resync, UntilNextChange(status, observation.certificates, context_.env.clock.WallTimeMs()));
  // Poll, because no notification announces that the last copy has ended and the throttle can be removed.
  if (observation.plan.throttle_bytes_per_second > 0 || observation.operation)
    resync = std::min(resync, kClusterPoll);
  // Balancing waits for the next sample of the brokers' metrics.
  if (observation.topology.droppable_unknown) resync = std::min(resync, kSamplePoll);
  return resync;
}

absl::Duration ClusterReconciler::Poll(const ClusterObservation& observation) const {
  return rolls_.IsRolling(observation.cluster->meta.name) && observation.plan.roll_halted.empty() &&
                 observation.stalled.empty()
             ? RollPollInterval(observation.topology)
             : kClusterPoll;
}

absl::Duration ClusterReconciler::Resync(const ClusterObservation& observation) const {
  const size_t partitions =
      observation.topology.partitions.size() * clusters_.CountIn(observation.cluster->meta.name.ns);
  return std::min(ResyncInterval(kClusterResync, partitions), kMaxClusterResync);
}

std::map<k8s::ObjectName, int64_t> ClusterReconciler::DueSteps() const {
  std::map<k8s::ObjectName, int64_t> steps;
  for (const auto& [name, state] : states_) steps[name] = state.due_steps;
  return steps;
}

env::Task<Status> ClusterReconciler::WriteStatus(Ref cluster, api::ClusterStatus status) {
  const int64_t now_ms = context_.env.clock.WallTimeMs();
  if (status_hook_) status_hook_(*cluster, status);
  status.heartbeat_ms = cluster->status.heartbeat_ms;
  // The heartbeat lies in the future if a clock has been set back.
  const bool recent = std::abs(now_ms - status.heartbeat_ms) < api::kHeartbeatIntervalMs;
  if (recent && api::EncodeStatus(status) == api::EncodeStatus(cluster->status)) co_return OkStatus();
  status.heartbeat_ms = now_ms;
  const Status written = co_await k8s::ApplyStatus(&context_.client, k8s::kClusters, cluster->meta,
                                                   api::EncodeStatus(std::move(status)));
  // The Cluster was deleted in the meantime.
  if (absl::IsNotFound(written)) co_return OkStatus();
  // The CRDs of another version reject the status. The reconciler must not act then, because the status holds
  // state that it depends on.
  if (absl::IsInvalidArgument(written)) {
    context_.events.Warning(
        k8s::kClusters, cluster->meta, "StatusRefused", "WriteStatus",
        fmt::format("The operator cannot manage this Cluster, because the API server rejects its status. "
                    "Install the CRDs that match the operator's version. The error was: {}",
                    Message(written)));
  }
  co_return written;
}

}  // namespace dohle::reconcile
