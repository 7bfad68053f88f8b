#include "operator/reconcile/controllers/topic/topic_reassigner.h"

#include <algorithm>
#include <map>
#include <utility>

#include "operator/reconcile/common/kafka/kafka_admin_control.h"
#include "operator/reconcile/controllers/topic/topic_actions.h"
#include "operator/reconcile/controllers/topic/topic_plan.h"
#include "operator/reconcile/controllers/topic/topic_throttle.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"

namespace dohle::reconcile {

env::Task<Status> TopicReassigner::ObserveReplicas(KafkaClient* kafka,
                                                   const std::vector<TopicCandidate>* candidates,
                                                   TopicSnapshot* snapshot) {
  const bool needed = std::ranges::any_of(*candidates, [&](const TopicCandidate& candidate) {
    const auto topic = snapshot->topics.find(candidate.resource->KafkaName());
    return candidate.owns_topic() && topic != snapshot->topics.end() &&
           NeedsReplication(*candidate.resource, candidate.status(), topic->second, snapshot->observed);
  });
  const bool external = snapshot->observed.cluster.external;
  std::optional<std::map<std::string, std::string>> defaults;
  if (external && (needed || may_be_throttled_)) {
    auto described = co_await kafka->cluster_admin.DescribeBrokerDefaults();
    const bool hidden =
        absl::IsPermissionDenied(described.status()) || absl::IsUnimplemented(described.status());
    if (!described.ok() && !hidden) co_return described.status();
    if (described.ok()) defaults = *std::move(described);
  }
  const bool has_rate = defaults && ThrottleOf(*defaults) > 0;
  may_be_throttled_ = has_rate || (defaults && may_be_throttled_);
  if (!needed && !may_be_throttled_) co_return OkStatus();
  // If the pass only looks for leftover lists of throttled replicas, skip the reassignments and the sizes.
  // The operator then does not need the permissions to read them.
  std::vector<kafka::client::OngoingReassignment> reassignments;
  kafka::client::LogDirs dirs;
  if (needed || has_rate) {
    DOHLE_CO_ASSIGN_OR_RETURN(reassignments, co_await kafka->cluster_admin.ListReassignments());
  }
  DOHLE_CO_ASSIGN_OR_RETURN(const auto topics, co_await kafka->admin.ListTopics());
  if (needed || has_rate) dirs = co_await kafka->admin.DescribeLogDirs();
  snapshot->topology = TopologyOf(snapshot->cluster, topics, reassignments, {}, dirs);
  DiscountUploadedBytes(snapshot->observed.cluster.tiering, &snapshot->topology);
  snapshot->replication = ObserveReplication(snapshot->topology, dirs);
  if (external) co_await AddThrottledTopics(kafka->cluster_admin, &snapshot->topology);
  snapshot->topology.broker_defaults = std::move(defaults);
  co_return OkStatus();
}

env::Task<void> TopicReassigner::Reassign(KafkaClient* kafka, const TopicInputs* inputs,
                                          const TopicSnapshot* snapshot, TopicChanges* changes) {
  const ObservedCluster& observed = snapshot->observed;
  std::vector<TopicChange*> changing;
  StringMap<ReplicaTarget> wanted;
  for (TopicChange& change : *changes) {
    if (!change.failure.ok() || !change.decision.replicas) continue;
    changing.push_back(&change);
    wanted.emplace(change.input.resource->KafkaName(), *change.decision.replicas);
  }
  if ((changing.empty() && !may_be_throttled_) || !observed.observe_status.ok()) co_return;
  ReplicationStep step = PlanReplication(snapshot->topology, wanted, observed.cluster.max_moves_in_flight);
  for (TopicChange* change : changing) {
    if (!step.refusal.empty()) ReportBlocked(change->decision, change->input, observed, step.refusal);
  }
  // New replicas must not be copied before the replication throttle is set. Until then, their moves are left
  // out, and later passes try again.
  if (inputs->may_copy && !step.copied.empty() && !inputs->may_copy(step.copied))
    step = WithoutCopies(std::move(step));
  if (observed.cluster.external) {
    const bool may_copy = co_await Throttle(kafka, snapshot, step.copied);
    if (!may_copy) step = WithoutCopies(std::move(step));
  }
  if (step.moves.empty()) co_return;
  const Status started = co_await kafka->cluster_admin.AlterReassignments(std::move(step.moves));
  if (started.ok()) co_return;
  for (TopicChange* change : changing) FailChange(*change, observed, started);
}

env::Task<bool> TopicReassigner::Throttle(KafkaClient* kafka, const TopicSnapshot* snapshot,
                                          std::set<std::string> copied) {
  // Keep recent requests too, because Topics that are not part of this pass may also be waiting for the
  // throttle.
  const k8s::ObjectName cluster{.name = snapshot->observed.cluster.bootstrap};
  copies_.Request(cluster, copied);
  const TopicThrottle plan = PlanTopicThrottle(snapshot->topology, copies_.Requested(cluster));
  may_be_throttled_ = plan.throttle_active;
  if (plan.changes.changes.empty()) co_return plan.may_copy;
  const Status set = co_await kafka->cluster_admin.AlterConfigs(ToConfigChanges(plan.changes));
  // If the operator may move replicas but may not set a throttle, it copies without one.
  const bool denied = absl::IsPermissionDenied(set);
  may_be_throttled_ = !denied && (plan.throttle_active || !set.ok());
  co_return denied || (set.ok() && plan.may_copy);
}

}  // namespace dohle::reconcile
