#include "operator/reconcile/controllers/user/user_controller.h"

#include <algorithm>
#include <utility>
#include <vector>
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {
namespace {

// The number of Clusters of one namespace whose Users are reconciled at once. An unreachable one occupies a worker.
constexpr int kUserWorkers = 16;
// Changes that arrive during these delays are handled in the same pass.
constexpr absl::Duration kUserBatchDelay = absl::Milliseconds(100);
constexpr absl::Duration kClusterChangeDelay = absl::Milliseconds(500);

k8s::ObjectName ClusterOfUser(const UserResource& user) { return {user.meta.name.ns, user.spec.cluster}; }

// Returns false for an update that has changed only the status or the labels.
bool NeedsUserPass(const UserResource& before, const UserResource& after) {
  return before.meta.uid != after.meta.uid || before.meta.generation != after.meta.generation ||
         before.annotations_hash != after.annotations_hash || before.meta.deleting() != after.meta.deleting();
}

UserCluster UserClusterOf(const LocatedCluster& located) {
  if (located.resource == nullptr && located.ignored) return {.outage = located.outage};
  if (located.resource == nullptr || located.resource->meta.deleting()) return {};
  const api::Certificates& settings = located.resource->spec.certificates;
  return {
      .meta = located.resource->meta,
      .address = located.address,
      .issuer = {located.credentials, int64_t{settings.validity_seconds} * 1000, settings.renew_at_percent},
      .cluster_id = located.resource->status.cluster_id,
      .outage = located.outage};
}

}  // namespace

UserController::UserController(ControllerContext context, KafkaClients& kafka, ClusterLookup locate)
    : context_(std::move(context)),
      kafka_(kafka),
      locate_(std::move(locate)),
      users_(context_.client, context_.env.random, context_.ScopeOf(k8s::kUsers), &ReadUserResource),
      controller_("user", context_.executor, context_.env.random,
                  std::bind_front(&UserController::Reconcile, this), context_.observer) {
  users_.SetIndex([](const UserResource& user) { return ToString(ClusterOfUser(user)); });
  users_.AddHandler([this](const UserRef& before, const UserRef& after) {
    if (before != nullptr && after != nullptr && !NeedsUserPass(*before, *after)) return;
    const bool gone = before != nullptr && (after == nullptr || after->meta.uid != before->meta.uid);
    if (gone && reconciling_ && context_.is_leader())
      ReconcilerOf(ClusterOfUser(*before))->OnDeleted(*before);
    if (before != nullptr) Wake(ClusterOfUser(*before), kUserBatchDelay);
    if (after != nullptr) Wake(ClusterOfUser(*after), kUserBatchDelay);
  });
}

void UserController::Watch(env::StopSignal& stop) { env::Spawn(context_.executor, users_.Run(stop)); }

void UserController::StartReconciling() {
  if (stopped_) return;
  // Another operator may have changed Secrets and statuses since this one was last the leader.
  reconcilers_.clear();
  if (!std::exchange(reconciling_, true)) controller_.Start(kUserWorkers);
  for (const auto& [name, user] : users_.all()) Wake(ClusterOfUser(*user), kUserBatchDelay);
}

env::Task<void> UserController::Stop() {
  stopped_ = true;
  users_.Interrupt();
  co_await controller_.Stop();
}

void UserController::ClusterChanged(const k8s::ObjectName& cluster) {
  const auto found = reconcilers_.find(cluster);
  if (found == reconcilers_.end() || !found->second->idle()) return Wake(cluster, kClusterChangeDelay);
  const UserCluster located = UserClusterOf(locate_(cluster));
  // Drop the idle reconciler if the Cluster no longer exists or has no cluster id yet. A new Cluster may
  // start on the volumes of an earlier one, whose principals a new reconciler must then examine.
  if (!located.meta || located.cluster_id.empty()) reconcilers_.erase(found);
}

void UserController::Wake(const k8s::ObjectName& cluster, absl::Duration delay) {
  if (reconciling_) controller_.queue().AddAfter(cluster, delay);
}

std::shared_ptr<UserReconciler> UserController::ReconcilerOf(const k8s::ObjectName& cluster) {
  std::shared_ptr<UserReconciler>& stored = reconcilers_[cluster];
  if (stored == nullptr) {
    stored = std::make_shared<UserReconciler>(context_.env, context_.client, kafka_, context_.events,
                                              [this] { return CanAct(); });
  }
  return stored;
}

env::Task<runtime::Reconciled> UserController::Reconcile(k8s::ObjectName cluster) {
  if (!CanAct()) co_return std::nullopt;
  // An incomplete list would make the missing Users look deleted.
  if (!users_.synced() || context_.IsListing(cluster.ns)) co_return kClusterChangeDelay;
  const std::shared_ptr<UserReconciler> reconciler = ReconcilerOf(cluster);
  std::vector<UserRef> users;
  for (const auto& [name, user] : users_.Under(ToString(cluster))) users.push_back(user);
  UserCluster located = UserClusterOf(locate_(cluster));
  located.lacks_users =
      context_.shares != nullptr && context_.shares->Ignores(cluster.ns, k8s::kUsers.plural);
  const bool exists = located.meta.has_value();
  runtime::Reconciled result = co_await reconciler->RunOnce(std::move(located), std::move(users));
  if (!exists && reconciler->idle()) reconcilers_.erase(cluster);
  // The back-off after errors grows to half a minute, which is too long for a revocation.
  if (!result.ok() && reconciler->pending_revocations() > 0) Wake(cluster, absl::Seconds(1));
  co_return result;
}

std::optional<int64_t> UserController::CountOutdated(const k8s::ObjectName& cluster,
                                                     const std::string& revision) const {
  if (!users_.synced()) return std::nullopt;
  if (context_.shares != nullptr && context_.shares->Ignores(cluster.ns, k8s::kUsers.plural))
    return std::nullopt;
  const UserTracker untouched;
  const auto found = reconcilers_.find(cluster);
  const UserTracker& tracker = found == reconcilers_.end() ? untouched : found->second->tracker();
  return std::ranges::count_if(users_.Under(ToString(cluster)), [&](const auto& entry) {
    return tracker.IsOutdated(*entry.second, revision);
  });
}

std::vector<std::string> UserController::Suspended(const k8s::ObjectName& cluster) const {
  const auto found = reconcilers_.find(cluster);
  return found == reconcilers_.end() ? std::vector<std::string>() : found->second->suspended();
}

void UserController::Collect(runtime::MetricSink& sink) const {
  const auto labels = [](const UserResource& user) {
    return runtime::MetricLabels{{"namespace", user.meta.name.ns},
                                 {"dohle_cluster", user.spec.cluster},
                                 {"user", user.meta.name.name}};
  };
  sink.Gauge("dohle_user_ready", "1 if a User's condition Ready is True, and 0 otherwise.");
  for (const auto& [name, user] : users_.all()) {
    const api::Condition* ready = api::FindCondition(user->status.conditions, kReadyCondition);
    sink.Sample(labels(*user), ready != nullptr && ready->status == "True" ? 1 : 0);
  }
  sink.Gauge("dohle_user_certificate_expiry_timestamp_seconds",
             "The Unix time at which the certificate in a User's Secret expires.");
  for (const auto& [name, user] : users_.all()) {
    if (user->status.certificate_expiry_ms != 0)
      sink.Sample(labels(*user), static_cast<double>(user->status.certificate_expiry_ms) / 1000);
  }
  sink.Gauge("dohle_cluster_pending_revocations",
             "The number of deleted Users whose revocation is incomplete.");
  if (!context_.is_leader()) return;
  for (const auto& [name, reconciler] : reconcilers_) {
    sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}},
                static_cast<double>(reconciler->pending_revocations()));
  }
}

}  // namespace dohle::reconcile
