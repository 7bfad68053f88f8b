// The part of TopicReconciler that changes topics in Kafka.
#include <utility>

#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/kafka/kafka_admin_control.h"
#include "operator/reconcile/topic/partition_growth.h"
#include "operator/reconcile/topic/topic_reconciler.h"
#include "operator/reconcile/topic/topic_throttle.h"

namespace dohle::reconcile {
namespace {

const absl::Duration kRemovedTopicTtl = absl::Minutes(1);
// A transient failure is reported only after this many consecutive failures.
constexpr int kMaxUnreportedFailures = 3;

// Returns true for a transient error, after which the request may or may not have taken effect.
bool IsOutcomeUnknown(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsCancelled(status) ||
         absl::IsResourceExhausted(status);
}

}  // namespace

env::Task<void> TopicReconciler::ExecuteActions(Pass* pass) {
  // The operator may lose its leadership or shut down during any step, so each step checks again.
  if (CanAct()) co_await Delete(pass);
  if (CanAct()) co_await Create(pass);
  if (CanAct()) co_await Grow(pass);
  if (CanAct()) co_await Alter(pass);
  if (CanAct()) co_await Reassign(pass);
  if (CanAct()) co_return;
  for (Item& item : pass->items) {
    if (item.failure.ok())
      item.failure = MakeStatus(StatusCode::kCancelled, "this operator is no longer the leader");
  }
}

env::Task<void> TopicReconciler::Delete(Pass* pass) {
  std::vector<Item*> items;
  std::vector<TopicId> ids;
  for (Item& item : pass->items) {
    if (!item.failure.ok() || !item.decision.remove) continue;
    items.push_back(&item);
    ids.push_back(*item.decision.remove);
  }
  if (items.empty()) co_return;
  const std::vector<TopicId> requested_ids = ids;
  const std::vector<Status> results = co_await kafka_->admin.DeleteTopics(std::move(ids));
  for (size_t i = 0; i < items.size(); ++i) {
    if (results[i].ok() || absl::IsNotFound(results[i])) {
      removed_[requested_ids[i]] = Now() + kRemovedTopicTtl;
    } else {
      RecordFailure(*items[i], pass->observed, results[i]);
    }
  }
}

env::Task<void> TopicReconciler::Create(Pass* pass) {
  std::vector<Item*> items;
  std::vector<kafka::client::NewTopic> topics;
  for (Item& item : pass->items) {
    if (!item.failure.ok() || !item.decision.create) continue;
    items.push_back(&item);
    topics.push_back(*item.decision.create);
  }
  if (items.empty()) co_return;
  const std::vector<StatusOr<TopicId>> results = co_await kafka_->admin.CreateTopics(std::move(topics));
  for (size_t i = 0; i < items.size(); ++i) {
    Item& item = *items[i];
    if (results[i].ok()) {
      Complete(item.decision, item.input, pass->observed, *results[i]);
    } else if (absl::IsAlreadyExists(results[i].status())) {
      // The topic was not in the observation. The next pass decides whether to adopt it.
      item.decision.status = *item.input.status;
      item.decision.events.clear();
      item.failure = MakeStatus(StatusCode::kAborted, "{}", Message(results[i].status()));
    } else {
      if (IsOutcomeUnknown(results[i].status())) item.record->creation_unconfirmed = true;
      RecordFailure(item, pass->observed, results[i].status());
    }
  }
}

env::Task<void> TopicReconciler::Grow(Pass* pass) {
  std::vector<Item*> items;
  std::vector<PartitionGrowth> growths;
  for (Item& item : pass->items) {
    if (!item.failure.ok()) continue;
    std::optional<PartitionGrowth> growth = PlanGrowth(item.input, item.decision);
    if (!growth) continue;
    items.push_back(&item);
    growths.push_back(std::move(*growth));
  }
  if (items.empty()) co_return;
  std::function<bool()> is_leader = [this] { return CanAct(); };
  const std::vector<GrowthOutcome> outcomes =
      co_await GrowTopics(kafka_.get(), std::move(growths), std::move(is_leader));
  for (size_t i = 0; i < items.size(); ++i) {
    if (!outcomes[i].status.ok()) RecordFailure(*items[i], pass->observed, outcomes[i].status);
    if (outcomes[i].warning) items[i]->decision.events.push_back(*outcomes[i].warning);
  }
}

env::Task<void> TopicReconciler::Alter(Pass* pass) {
  std::vector<Item*> items;
  std::vector<kafka::client::TopicConfigChange> changes;
  for (Item& item : pass->items) {
    if (!item.failure.ok() || !item.decision.alter) continue;
    items.push_back(&item);
    changes.push_back(*item.decision.alter);
  }
  if (items.empty()) co_return;
  const std::vector<Status> results = co_await kafka_->admin.AlterTopicConfigs(std::move(changes));
  for (size_t i = 0; i < items.size(); ++i) {
    if (!results[i].ok()) RecordFailure(*items[i], pass->observed, results[i]);
  }
}

env::Task<void> TopicReconciler::Reassign(Pass* pass) {
  std::vector<Item*> items;
  StringMap<ReplicaTarget> wanted;
  for (Item& item : pass->items) {
    if (!item.failure.ok() || !item.decision.replicas) continue;
    items.push_back(&item);
    wanted.emplace(item.resource->KafkaName(), *item.decision.replicas);
  }
  if ((items.empty() && !throttled_) || !pass->observed.observe_status.ok()) co_return;
  ReplicationStep step =
      PlanReplication(pass->snapshot.topology, wanted, pass->observed.cluster.max_moves_in_flight);
  for (Item* item : items) {
    if (!step.refusal.empty()) ReportBlocked(item->decision, item->input, pass->observed, step.refusal);
  }
  // Copies must wait for the throttle. The Topics are polled until it is in place.
  const auto& may_copy = pass->inputs.may_copy;
  if (may_copy && !step.copied.empty() && !may_copy(step.copied)) step = WithoutCopies(std::move(step));
  if (cluster_.external) {
    const bool throttled = co_await Throttle(pass->snapshot.topology, step.copied);
    if (!throttled) step = WithoutCopies(std::move(step));
  }
  if (step.moves.empty()) co_return;
  const Status started = co_await kafka_->cluster_admin.AlterReassignments(std::move(step.moves));
  for (Item* item : items) {
    if (!started.ok()) RecordFailure(*item, pass->observed, started);
  }
}

env::Task<bool> TopicReconciler::Throttle(const Topology& topology, std::set<std::string> copied) {
  // Keep recent requests too, because Topics that are not part of this pass may also be waiting for the
  // throttle.
  copies_.Request(bootstrap_, copied);
  const TopicThrottle plan = PlanTopicThrottle(topology, copies_.Requested(bootstrap_));
  throttled_ = plan.throttle_active;
  if (plan.changes.changes.empty()) co_return plan.may_copy;
  const Status set = co_await kafka_->cluster_admin.AlterConfigs(ToConfigChanges(plan.changes));
  // If the operator may move replicas but may not set a throttle, it copies without one.
  const bool denied = absl::IsPermissionDenied(set);
  throttled_ = !denied && (plan.throttle_active || !set.ok());
  co_return denied || (set.ok() && plan.may_copy);
}

void TopicReconciler::RecordFailure(Item& item, const ObservedCluster& observed, const Status& error) {
  item.failure = error;
  const bool suppress_report = IsOutcomeUnknown(error) && item.record->failures < kMaxUnreportedFailures;
  if (suppress_report && !item.resource->meta.deleting()) {
    item.decision.status = *item.input.status;
    item.decision.events.clear();
  } else {
    Fail(item.decision, item.input, observed, error);
  }
}

void TopicReconciler::EmitEvents(const Item& item) {
  const bool ends =
      item.resource->meta.deleting() && item.decision.finalizer == TopicDecision::Finalizer::kRemove;
  if (ends && std::exchange(item.record->deletion_reported, true)) return;
  for (const TopicEvent& event : item.decision.events) {
    if (event.warning) {
      events_.Warning(k8s::kTopics, item.resource->meta, event.reason, "Reconcile", event.note);
    } else {
      events_.Normal(k8s::kTopics, item.resource->meta, event.reason, "Reconcile", event.note);
    }
  }
}

}  // namespace dohle::reconcile
