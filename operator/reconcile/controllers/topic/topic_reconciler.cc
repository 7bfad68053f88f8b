#include "operator/reconcile/controllers/topic/topic_reconciler.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/env/one_shot.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/controllers/topic/deletion_checks.h"
#include "operator/reconcile/controllers/topic/topic_actions.h"
#include "operator/reconcile/controllers/topic/topic_link.h"
#include "operator/reconcile/controllers/topic/topic_plan.h"
#include "operator/reconcile/controllers/topic/topic_restore.h"

namespace dohle::reconcile {
namespace {

// The minimum interval between full resyncs. It grows with the number of Topics (see resync_interval.h).
constexpr absl::Duration kMinTopicResyncInterval = absl::Seconds(10);
// The number of Topics whose configuration and measurements are refreshed in that interval, in rotation.
constexpr double kTopicsPerSlice = 500;
constexpr absl::Duration kThrottlePollInterval = absl::Seconds(1);
// The time for which requests to Kafka may keep a deleted Topic waiting.
constexpr absl::Duration kDeletionPatience = absl::Seconds(5);

env::Task<void> RunAndSignal(env::Task<Status> task, std::optional<Status>* result,
                             std::shared_ptr<env::OneShot<bool>>* done) {
  *result = co_await std::move(task);
  const auto signal = *done;
  if (signal != nullptr) signal->Set(true);
}

KafkaAddress AddressOfCluster(const KafkaCluster& cluster) { return {cluster.bootstrap, cluster.security}; }

// Returns the fields of `cluster` that affect Topics without pending work. A change of one of them triggers a
// full resync.
auto FieldsThatAffectTopics(const KafkaCluster& cluster) {
  return std::tuple(cluster.state, AddressOfCluster(cluster), cluster.brokers, cluster.ready_brokers,
                    cluster.default_replicas, cluster.outage, cluster.unwritable_topics);
}

bool HasNoWork(const TopicChange& change) {
  const TopicDecision& decision = change.decision;
  return !decision.has_actions() && !decision.annotate && !decision.requeue_after &&
         decision.events.empty() && decision.finalizer == TopicDecision::Finalizer::kKeep &&
         !change.record->status_write_failed() && SameStatus(decision.status, *change.input.status);
}

}  // namespace

TopicReconciler::TopicReconciler(env::Env& env, env::Executor& executor, k8s::Client& api, EventSink& events,
                                 TopicOwners& owners, std::function<bool()> is_leader)
    : transport_(env.transport),
      pool_(env.blocking_pool),
      executor_(executor),
      api_(api),
      owners_(owners),
      is_leader_(std::move(is_leader)),
      tracker_(executor.clock(), events),
      observer_(executor.clock(), owners),
      reassigner_(executor.clock()),
      writer_(api, events),
      sweeper_(executor.clock(), api, events, owners, [this] { return CanAct(); }) {}

void TopicReconciler::Close() {
  closed_ = true;
  if (kafka_ != nullptr) kafka_->client.Close();
}

env::Task<absl::Duration> TopicReconciler::RunOnce(TopicInputs inputs) {
  const bool cluster_changed = FieldsThatAffectTopics(inputs.cluster) != FieldsThatAffectTopics(cluster_);
  UseCluster(inputs);
  const bool full_resync = cluster_changed || Now() >= next_resync_ || unreachable_since_.has_value();
  const absl::Duration interval = ResyncInterval(kMinTopicResyncInterval, inputs.total_topics);
  std::optional<size_t> slice;
  if (full_resync)
    slice = static_cast<size_t>(kTopicsPerSlice * absl::FDivDuration(interval, kMinTopicResyncInterval));

  std::vector<TopicCandidate> candidates = tracker_.SelectCandidates(inputs, slice);
  TopicSnapshot snapshot;
  bool complete = true;
  if (!candidates.empty() || reassigner_.may_be_throttled())
    complete = co_await Reconcile(&inputs, full_resync, &candidates, &snapshot);
  if (!inputs.pending.empty() && CanAct()) {
    const Status swept = co_await YieldToDeletions(&inputs, Sweep(&inputs, &snapshot));
    swept.IgnoreError();  // The sweeper reports its failures itself.
  }
  if (closed_) co_return absl::InfiniteDuration();
  if (!complete) co_return absl::ZeroDuration();

  if (full_resync) {
    next_resync_ = Now() + interval;
    tracker_.AdvanceSlice(*slice);
    if (snapshot.has_all_topics) topics_ = std::move(snapshot.topics);
  }
  env::MonotonicTime next = std::min(next_resync_, tracker_.NextDue());
  if (reassigner_.may_be_throttled()) next = std::min(next, Now() + kThrottlePollInterval);
  co_return std::max(next - Now(), absl::ZeroDuration());
}

void TopicReconciler::UseCluster(const TopicInputs& inputs) {
  const KafkaCluster& cluster = inputs.cluster;
  cluster_ = cluster;
  const bool ready = cluster.state == KafkaCluster::State::kReady;
  // The connections to an external cluster must not outlive their credentials.
  const KafkaAddress address = ready ? AddressOfCluster(cluster) : KafkaAddress();
  if ((!ready && !cluster.external) || address == address_) return;
  address_ = address;
  if (kafka_ != nullptr) kafka_->client.Close();
  kafka_.reset();
  unreachable_since_.reset();
  // A previous operator process may have left a throttle behind.
  reassigner_.set_may_be_throttled(ready && cluster.external);
  if (!ready) return;
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = "dohle-operator";
  options.connection.request_timeout = absl::Seconds(30);
  ChargeResponses(inputs.shares, inputs.owner, options);
  const KafkaAddress owned{address.bootstrap, address.security, "", inputs.owner};
  const auto client =
      MakeKafkaClient(transport_, pool_, executor_, owned, std::move(options), inputs.lookups);
  unusable_ = client.status();
  if (client.ok()) kafka_ = *client;
}

env::Task<bool> TopicReconciler::Reconcile(const TopicInputs* inputs, bool full_resync,
                                           std::vector<TopicCandidate>* candidates, TopicSnapshot* snapshot) {
  ObservedCluster& observed = snapshot->observed;
  observed.cluster = cluster_;
  // Query Kubernetes before Kafka. An empty topic is deleted without a grace period, and it could receive
  // records if a slow API server delayed the deletion after the topic was found to be empty.
  co_await ObserveKubernetes(inputs, candidates, snapshot);
  if (cluster_.state == KafkaCluster::State::kReady) {
    observed.observe_status =
        co_await YieldToDeletions(inputs, Observe(inputs, full_resync, candidates, snapshot));
    if (closed_) co_return false;
    if (observed.observe_status.ok()) {
      unreachable_since_.reset();
    } else {
      // Without Topics, stop polling an unreachable cluster just to remove its throttle.
      if (inputs->topics.empty()) reassigner_.set_may_be_throttled(false);
      if (!unreachable_since_) unreachable_since_ = Now();
      observed.unreachable_for_ms = absl::ToInt64Milliseconds(Now() - *unreachable_since_);
    }
  }
  observed.now_ms = executor_.clock().WallTimeMs();
  TopicChanges changes;
  auto next = candidates->begin();
  while (next != candidates->end() && changes.size() < kMaxTopicsPerPass)
    Decide(*next++, *inputs, *snapshot, changes);
  co_await writer_.AddFinalizers(&changes);
  co_await ScheduleDeletions(inputs->deletions, &observed, &changes);
  co_await Act(inputs, snapshot, &changes);
  co_await writer_.WriteResults(&changes);
  for (const TopicChange& change : changes) RecordOutcome(change);
  co_return next == candidates->end();
}

env::Task<Status> TopicReconciler::Observe(const TopicInputs* inputs, bool full_resync,
                                           std::vector<TopicCandidate>* candidates, TopicSnapshot* snapshot) {
  if (kafka_ == nullptr) co_return unusable_;
  DOHLE_CO_RETURN_IF_ERROR(co_await observer_.Observe(kafka_.get(), full_resync, candidates, snapshot));
  DOHLE_CO_RETURN_IF_ERROR(co_await reassigner_.ObserveReplicas(kafka_.get(), candidates, snapshot));
  co_await ObserveTopicRestores(kafka_.get(), candidates, snapshot);
  co_await ObserveLink(kafka_.get(), candidates, snapshot);
  co_await ObserveReaders(kafka_.get(), candidates, inputs, snapshot);
  co_await FindEmptyTopics(kafka_.get(), candidates, snapshot);
  co_return OkStatus();
}

env::Task<void> TopicReconciler::ObserveKubernetes(const TopicInputs* inputs,
                                                   const std::vector<TopicCandidate>* candidates,
                                                   TopicSnapshot* snapshot) {
  ObservedCluster& observed = snapshot->observed;
  bool deletes = false, creates = false;
  for (const TopicCandidate& candidate : *candidates) {
    const TopicResource& resource = *candidate.resource;
    deletes = deletes || (resource.meta.deleting() && candidate.record->InputOf(resource).finalizer);
    creates = creates || candidate.status().topic_id.empty();
  }
  if (creates && inputs->check_quota) observed.quota = co_await inputs->check_quota();
  if (deletes)
    observed.scope_deleted =
        co_await IsTornDown(&api_, k8s::kTopics, candidates->front().resource->meta.name.ns);
}

env::Task<Status> TopicReconciler::Sweep(const TopicInputs* inputs, const TopicSnapshot* snapshot) {
  observer_.IgnoreDeleted(co_await sweeper_.Sweep(kafka_.get(), inputs, snapshot));
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::YieldToDeletions(const TopicInputs* inputs, env::Task<Status> task) {
  std::optional<Status> result;
  std::shared_ptr<env::OneShot<bool>> done;
  env::Spawn(executor_, RunAndSignal(std::move(task), &result, &done));
  while (!result) {
    done = std::make_shared<env::OneShot<bool>>();
    co_await done->WaitFor(kDeletionPatience);
    if (result || kafka_ == nullptr || !inputs->deletion_waiting || !inputs->deletion_waiting()) continue;
    kafka_->client.Close();
    address_ = KafkaAddress();  // The next pass connects again.
  }
  co_return *result;
}

// Appends a change for `candidate` if it needs an action or a write.
void TopicReconciler::Decide(const TopicCandidate& candidate, const TopicInputs& inputs,
                             const TopicSnapshot& snapshot, TopicChanges& changes) {
  const std::optional<TopicInput> input = PlannerInput(candidate, snapshot, inputs);
  if (!input) return candidate.record->RetryLater();
  TopicChange change{candidate.record, *input, DecideTopic(*input, snapshot.observed)};
  if (change.decision.release_claim) owners_.Release(*candidate.resource);
  if (HasNoWork(change)) return RecordOutcome(change);
  changes.push_back(std::move(change));
}

env::Task<void> TopicReconciler::Act(const TopicInputs* inputs, const TopicSnapshot* snapshot,
                                     TopicChanges* changes) {
  KafkaClient* const kafka = kafka_.get();
  const ObservedCluster* const observed = &snapshot->observed;
  const std::function<bool()> can_act = [this] { return CanAct(); };
  const Status cancelled = MakeStatus(StatusCode::kCancelled, "this operator is no longer the leader");
  // The operator may lose its leadership or shut down during any step, so each step checks again.
  if (CanAct()) {
    observer_.IgnoreDeleted(co_await ExecuteDeletions(kafka, observed, changes));
  } else {
    // The finalizers must stay, so that the next leader deletes these topics.
    for (TopicChange& change : *changes) {
      if (!change.decision.remove) continue;
      change.decision.finalizer = TopicDecision::Finalizer::kKeep;
      change.Abandon(cancelled);
    }
  }
  const bool creates = CanAct();
  if (creates) co_await ExecuteCreations(kafka, observed, changes);
  // Change the settings before adding partitions, because the settings determine whether the brokers preserve
  // the order of the keys.
  if (CanAct()) co_await ExecuteConfigChanges(kafka, observed, changes);
  if (CanAct()) co_await ExecuteGrowths(kafka, observed, changes, can_act);
  if (CanAct()) co_await reassigner_.Reassign(kafka, inputs, snapshot, changes);
  if (CanAct()) co_return;
  for (TopicChange& change : *changes) {
    // The planned status assumes that all actions have been performed, so it must not be written after a step
    // may have been skipped.
    const TopicDecision& decision = change.decision;
    const bool performed = !decision.has_actions() || decision.remove || (decision.create && creates);
    if (!performed && change.failure.ok()) change.Abandon(cancelled);
    change.failure.Update(cancelled);
  }
}

void TopicReconciler::RecordOutcome(const TopicChange& change) const {
  const bool unreachable = unreachable_since_.has_value() && cluster_.state == KafkaCluster::State::kReady;
  change.record->OnOutcome(change.input, change.decision, change.failure, unreachable);
}

}  // namespace dohle::reconcile
