#include "broker/archive/restore_control/cluster_restorer.h"

#include <algorithm>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/restore_control/cluster_decisions.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kPhasePollInterval = absl::Milliseconds(100);
constexpr absl::Duration kMinRestoreRetryDelay = absl::Seconds(3);
constexpr size_t kMaxRestoreErrorBytes = 4'000;

bool HasTopicsToFill(const metadata::MetadataImage& image) {
  return std::ranges::any_of(image.topics.ids, [&](const auto& topic) {
    const std::optional<backup::TopicRestore> origin = TopicRestoreOf(image, topic.first);
    return origin && origin->with_cluster;
  });
}

bool HasPartialTopics(const metadata::MetadataImage& image, int64_t time_ms) {
  return std::ranges::any_of(image.topics.ids, [&](const auto& topic) {
    const auto result = TopicRestoreOf(image, topic.first, kafka::kRestoreResultProperty);
    // Compare the times, because the restored settings of a topic can include the result of an earlier
    // cluster restore.
    return result && result->with_cluster && result->time_ms == time_ms && result->partial();
  });
}

}  // namespace

env::Task<void> ClusterRestorer::Run(env::StopSignal& stop) {
  while (!stop.stopped()) {
    const metadata::ImagePtr image = context_.metadata.Current();
    if (image->features.metadata_version() > 0 && !IsRestoreBefore(*image, RestorePhase::kComplete)) break;
    const std::optional<backup::ClusterRestore> before = ClusterRestoreOf(*image);
    absl::Duration pause = kPhasePollInterval;
    if (before && context_.runner.is_active()) {
      const env::MonotonicTime began = context_.env.clock.Now();
      backup::ClusterRestore state = *before;
      state.error = state.waiting_for = "";
      const Status status = co_await Advance(state);
      if (stop.stopped()) break;
      if (!status.ok()) {
        (absl::IsUnavailable(status) ? state.waiting_for : state.error) =
            Message(status).substr(0, kMaxRestoreErrorBytes);
        // Pause for about as long as the failed attempt took. An attempt can be expensive, because it may
        // send a request for each object of the restore point.
        pause = std::clamp(context_.env.clock.Now() - began, kMinRestoreRetryDelay, absl::Minutes(1));
      }
      if (state != *before) co_await Record(*before, state);
    }
    co_await stop.SleepFor(pause);
  }
  loaded_.reset();
}

env::Task<Status> ClusterRestorer::Advance(backup::ClusterRestore& state) {
  if (state.phase == RestorePhase::kSelecting) co_return co_await Select(state);
  if (state.phase == RestorePhase::kFilling) {
    const metadata::ImagePtr image = context_.metadata.Current();
    if (HasTopicsToFill(*image)) co_return OkStatus();
    state.phase = RestorePhase::kComplete;
    state.partial |= HasPartialTopics(*image, state.time_ms);
    co_return OkStatus();
  }
  if (state.same_archive != (context_.stores.own == context_.stores.source)) {
    co_return FailedPreconditionError(
        "dohle.restore.url or dohle.object.storage.url has changed since the restore began. Revert the "
        "change, or begin again with empty volumes.");
  }
  if (state.phase == RestorePhase::kCreating) co_return co_await Create(state);
  const Status taken = context_.journal == nullptr ? OkStatus() : context_.journal->SettledCatalog().status();
  state.waiting_for = Message(taken).substr(0, kMaxRestoreErrorBytes);
  if (taken.ok()) state.phase = RestorePhase::kFilling;
  co_return OkStatus();
}

env::Task<Status> ClusterRestorer::Select(backup::ClusterRestore& state) {
  DOHLE_CO_ASSIGN_OR_RETURN(loaded_, co_await PlanClusterRestore(context_.env, context_.settings,
                                                                 context_.stores, context_.cluster_id));
  state.phase = RestorePhase::kCreating;
  state.point = loaded_->point().sequence;
  state.time_ms = loaded_->point().time_ms;
  state.archive_id = loaded_->archive_id;
  state.same_archive = context_.stores.own == context_.stores.source;
  state.secrets_omitted = loaded_->metadata.secrets_omitted;
  state.partial = !loaded_->stale.empty();
  co_return OkStatus();
}

env::Task<Status> ClusterRestorer::Reload(const backup::ClusterRestore& state) {
  DOHLE_CO_ASSIGN_OR_RETURN(const History history,
                            co_await History::Open(*context_.stores.source, &context_.env.blocking_pool));
  if (history.state().last.archive_id != state.archive_id) {
    co_return FailedPreconditionError(
        "The restore began with another archive. Revert dohle.restore.url, or begin again with empty "
        "volumes.");
  }
  backup::Request request;
  request.point = state.point;
  request.allow_partial = state.partial || context_.settings.dohle_restore_allow_partial;
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedPoint loaded, co_await LoadPoint(context_.env, history, request));
  if (request.allow_partial)
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckClusterObjects(history, loaded, /*allow_partial=*/true));
  loaded_ = std::move(loaded);
  co_return OkStatus();
}

env::Task<Status> ClusterRestorer::Create(backup::ClusterRestore& state) {
  Status status;
  if (!loaded_ || loaded_->point().sequence != state.point || loaded_->archive_id != state.archive_id)
    status = co_await Reload(state);
  if (!status.ok()) co_return status;
  DOHLE_CHECK(loaded_ && loaded_->point().sequence == state.point);
  status = CheckRestoreBrokers(*context_.metadata.Current(), context_.settings, loaded_->metadata);
  if (absl::IsUnavailable(status)) {
    state.waiting_for = Message(status);
    co_return OkStatus();
  }
  if (!status.ok()) co_return status;
  RestoreBatches batches(*loaded_, state.same_archive);
  controller::DecisionRunner::Decide decide = [&](const controller::DecisionContext& context) {
    // Write nothing if another controller has completed this phase meanwhile. Clients may have changed the
    // metadata since, and their changes must not be overwritten.
    if (!IsRestoreBefore(context.image, RestorePhase::kTakingOver)) return controller::Changes();
    StatusOr<metadata::RecordList> records = batches.Next(context);
    status = records.status();
    if (!records.ok() || records->empty()) return controller::Changes();
    return controller::Changes{*std::move(records), /*more=*/true};
  };
  const Status written = co_await context_.runner.Write(std::move(decide));
  status.Update(written);
  if (!status.ok()) co_return status;
  state.notes = DescribeDifferences(*loaded_, *context_.metadata.Current());
  state.partial |= loaded_->older_metadata_ms >= 0;
  state.first_producer_id = context_.metadata.Current()->next_producer_id.value();
  state.phase = RestorePhase::kTakingOver;
  co_return OkStatus();
}

env::Task<void> ClusterRestorer::Record(const backup::ClusterRestore& before,
                                        const backup::ClusterRestore& after) {
  bool current = false;
  controller::DecisionRunner::Decide decide = [&](const controller::DecisionContext& context) {
    controller::Changes changes;
    current = ClusterRestoreOf(context.image) == before;
    if (current) {
      changes.records.push_back(controller::ConfigChange(
          {metadata::ConfigResourceType::kBroker, ""}, kafka::kRestoreStateProperty, backup::Encode(after)));
    }
    return changes;
  };
  const Status written = co_await context_.runner.Write(std::move(decide));
  if (!written.ok() || !current) co_return;
  const std::string& url = context_.settings.dohle_restore_url;
  if (!after.error.empty()) log::Error("restore", "Cannot restore the cluster from {}: {}", url, after.error);
  if (!after.waiting_for.empty()) log::Info("restore", "The restore is waiting. {}", after.waiting_for);
  if (after.phase == before.phase) co_return;
  if (after.phase == RestorePhase::kCreating) {
    log::Info("restore", "Restoring the cluster from {} to point {} of {}.", url, after.point,
              backup::FormatTime(after.time_ms));
  } else if (after.phase == RestorePhase::kTakingOver) {
    for (const std::string& note : after.notes) log::Warning("restore", "{}", note);
  } else if (after.phase == RestorePhase::kComplete) {
    log::Info("restore", "The cluster has been restored{}.", after.partial ? " partially" : "");
  }
}

}  // namespace dohle::archive
