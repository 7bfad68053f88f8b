#include "operator/reconcile/controllers/backup/backup_controller.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "operator/reconcile/common/api_delay.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/decide/tiering/object_storage_report.h"

namespace dohle::reconcile {
namespace {

constexpr int kBackupWorkers = 4;
// Changes that arrive during this time are handled in the same pass.
constexpr absl::Duration kBackupBatchDelay = absl::Seconds(1);
constexpr absl::Duration kBackupResync = absl::Seconds(5);
constexpr int64_t kMaxPointAgeMs = 180'000;  // An idle cluster makes one point a minute.
constexpr int kMaxUnreportedDelays = 3;

bool WantsBackup(const ClusterResource& cluster) {
  return cluster.spec.object_storage && cluster.spec.object_storage->backup;
}

}  // namespace

api::Condition BackupCondition(const StatusOr<backup::BackupStatus>& observed, const Status& attached,
                               int64_t now_ms) {
  const auto condition = [](const char* status, const char* reason, const std::string& message) {
    return api::Condition{kBackupCondition, status, reason, AsSentence(StatusText(InTermsOfSpec(message)))};
  };
  if (!observed.ok())
    return condition("Unknown", kReasonNotObserved,
                     fmt::format("The state of the backup is unknown: {}", Message(observed.status())));
  if (!observed->enabled)
    return condition("Unknown", kReasonStarting, "The backup starts when all nodes have restarted");
  if (!observed->error.empty() && observed->problem.empty())
    return condition("Unknown", kReasonNotObserved, observed->error);
  if (!observed->error.empty()) return condition("False", kReasonBackupFailing, observed->problem);
  std::string cause = observed->problem;
  if (!observed->stale.empty()) {
    const backup::StalePartitions& stale = observed->stale.front();
    cause += fmt::format("{}The latest point does not cover the partitions {} of topic {}: {}. {}",
                         cause.empty() ? "" : " ", stale.partitions, stale.topic, stale.cause, stale.advice);
  }
  const bool failing = !observed->problem.empty();
  const bool incomplete =
      !observed->stale.empty() ||
      (observed->last_point_time_ms > 0 && observed->last_point_time_ms != observed->last_time_ms);
  if (cause.empty()) cause = "The condition ObjectStorageReady shows whether the store works";
  if (observed->last_time_ms <= 0) {
    return failing ? condition("False", kReasonBackupFailing, "There is no complete restore point. " + cause)
                   : condition("False", kReasonStarting, "There is no complete restore point yet. " + cause);
  }
  const bool too_old = now_ms - observed->last_time_ms > kMaxPointAgeMs;
  if (too_old || failing || incomplete)
    return condition("False",
                     too_old   ? kReasonBackupFailing
                     : failing ? kReasonBackupFailing
                               : kReasonBackupIncomplete,
                     fmt::format("The last complete restore point is from {}. {}",
                                 k8s::FormatTime(observed->last_time_ms), cause));
  if (!attached.ok())
    return condition("False", kReasonBackupFailing,
                     fmt::format("The records are backed up, but not all Topics, Users and Secrets: {}",
                                 Message(attached)));
  if (observed->secrets_omitted)
    return condition("True", kReasonHealthy,
                     "The backup is current, but contains neither passwords nor Secrets. Set "
                     "spec.objectStorage.encryption to include them");
  return condition("True", kReasonHealthy, "The backup is current");
}

BackupController::BackupController(ControllerContext context, Dependencies dependencies)
    : context_(std::move(context)),
      dependencies_(std::move(dependencies)),
      controller_("backup", context_.executor, context_.env.random,
                  std::bind_front(&BackupController::Reconcile, this), context_.observer) {
  dependencies_.topics.AddHandler([this](const TopicRef& before, const TopicRef& after) {
    if (before != nullptr && after != nullptr && before->manifest == after->manifest &&
        before->status.topic_id == after->status.topic_id)
      return;
    DOHLE_CHECK(before != nullptr || after != nullptr);
    const TopicResource& topic = after != nullptr ? *after : *before;
    for (const auto& [name, state] : states_) {
      if (!topic.spec.cluster || name.ns == topic.meta.name.ns) ClusterChanged(name);
    }
  });
  dependencies_.users.AddHandler([this](const UserRef& before, const UserRef& after) {
    DOHLE_CHECK(before != nullptr || after != nullptr);
    const UserResource& user = after != nullptr ? *after : *before;
    ClusterChanged({user.meta.name.ns, user.spec.cluster});
  });
}

void BackupController::StartReconciling() {
  states_.clear();  // Another leader may have changed the attachments.
  if (!std::exchange(reconciling_, true)) controller_.Start(kBackupWorkers);
}

void BackupController::ClusterChanged(const k8s::ObjectName& cluster) {
  if (reconciling_) controller_.queue().AddAfter(cluster, kBackupBatchDelay);
}

int64_t BackupController::PointAgeMs(const ClusterResource& cluster, int64_t point_ms, State* state) const {
  const env::Clock& clock = context_.env.clock;
  if (const int64_t previous_ms = std::exchange(state->point_ms, point_ms); previous_ms != point_ms) {
    // After a restart of the operator, an old restore point would look new. If the stored status already
    // reports the same point as failing, keep treating it as too old. The times are compared loosely, because
    // the status rounds up to whole seconds.
    const api::Condition* stored = api::FindCondition(cluster.status.conditions, kBackupCondition);
    const bool was_too_old = previous_ms == 0 && stored != nullptr &&
                             stored->reason == kReasonBackupFailing && cluster.status.backup &&
                             std::abs(cluster.status.backup->last_point_ms - point_ms) < 1000;
    state->point_seen = clock.Now() + absl::Milliseconds(was_too_old ? -kMaxPointAgeMs - 1 : 0);
  }
  return absl::ToInt64Milliseconds(clock.Now() - state->point_seen);
}

env::Task<runtime::Reconciled> BackupController::Reconcile(k8s::ObjectName name) {
  if (context_.IsListing(name.ns)) co_return kBackupBatchDelay;
  const LocatedCluster located = dependencies_.locate(name);
  const ClusterResource* cluster = located.resource.get();
  if (cluster == nullptr || cluster->meta.deleting() || !WantsBackup(*cluster) || !context_.is_leader()) {
    states_.erase(name);
    co_return std::nullopt;
  }
  std::shared_ptr<State>& known = states_[name];
  if (known == nullptr || known->uid != cluster->meta.uid)
    known = std::make_shared<State>(
        State{cluster->meta.uid, AttachmentKeeper(context_), {}, cluster->status.backup});
  const std::shared_ptr<State> state = known;
  StatusOr<backup::BackupStatus> observed = UnavailableError("no broker is ready");
  Status attached;
  if (located.ignored) {
    observed = absl::UnavailableError("the operator does not manage this namespace");
  } else if (located.address && !cluster->status.cluster_id.empty()) {
    attached = co_await Attach(&located, state.get());
    observed = co_await dependencies_.kafka.DescribeBackup(*located.address);
  }
  state->delayed_syncs = IsApiDelay(attached) ? state->delayed_syncs + 1 : 0;
  if (state->delayed_syncs > 0 && state->delayed_syncs <= kMaxUnreportedDelays) co_return kBackupBatchDelay;
  const int64_t point_ms = observed.ok() ? observed->last_time_ms : 0;
  const int64_t age_ms = point_ms > 0 ? PointAgeMs(*cluster, point_ms, state.get()) : 0;
  const api::Condition condition = BackupCondition(observed, attached, point_ms + age_ms);
  const bool changed = std::exchange(state->condition, condition).reason != condition.reason;
  // The brokers create a restore point every few seconds. To save writes, update the status only when the
  // condition's reason changes or the reported point has become too old.
  if (observed.ok() && observed->last_time_ms > 0 &&
      (changed || !state->status ||
       std::abs(point_ms - state->status->last_point_ms) >= api::kHeartbeatIntervalMs / 2)) {
    // The status stores whole seconds. Round up, so that a restore to a time from the status includes the
    // restore point that this time stands for.
    const auto rounded_up = [](int64_t ms) { return (ms + 999) / 1000 * 1000; };
    state->status =
        api::BackupStatus{rounded_up(observed->first_time_ms), rounded_up(observed->last_time_ms)};
  }
  // If the backup is damaged, no complete restore point may be left. The status must then stop showing one.
  if (observed.ok() && observed->enabled && observed->error.empty() && observed->last_time_ms <= 0 &&
      state->status)
    state->status = api::BackupStatus{};
  // Many routine operations make the restore points incomplete for a moment, so that causes no warning.
  if (changed && condition.status == "False" && condition.reason != kReasonStarting &&
      condition.reason != kReasonBackupIncomplete)
    context_.events.Warning(k8s::kClusters, cluster->meta, condition.reason, "Backup", condition.message);
  if (changed) dependencies_.on_condition_changed(name);
  co_return ResyncInterval(kBackupResync,
                           dependencies_.topics.CountIn(name.ns) + dependencies_.users.CountIn(name.ns));
}

env::Task<Status> BackupController::Attach(const LocatedCluster* located, State* state) {
  DOHLE_CHECK(located->resource != nullptr && located->address.has_value());
  const k8s::ObjectName& name = located->resource->meta.name;
  if (!located->resource->errors.empty())
    co_return FailedPreconditionError("the spec of the Cluster is invalid");
  AttachmentInput input{located->resource};
  for (const auto& [key, topic] : dependencies_.topics.all()) {
    if (!topic->spec.cluster || (key.ns == name.ns && topic->spec.cluster == name.name))
      input.topics.push_back(topic);
  }
  for (const auto& [key, user] : dependencies_.users.Under(ToString(name))) input.users.push_back(user);
  if (located->credentials != nullptr) input.credentials_revision = located->credentials->revision;
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> client,
                            dependencies_.clients.Get(*located->address));
  co_return co_await state->keeper.Sync(client.get(), std::move(input));
}

void BackupController::Report(const ClusterResource& cluster, api::ClusterStatus& status) const {
  if (!WantsBackup(cluster)) return api::RemoveCondition(status.conditions, kBackupCondition);
  status.backup = cluster.status.backup;
  const auto found = states_.find(cluster.meta.name);
  if (found == states_.end() || found->second->uid != cluster.meta.uid ||
      found->second->condition.type.empty())
    return;
  status.backup = found->second->status;
  api::Condition condition = found->second->condition;
  condition.observed_generation = cluster.meta.generation;
  api::SetCondition(status.conditions, std::move(condition), context_.env.clock.WallTimeMs());
}

}  // namespace dohle::reconcile
