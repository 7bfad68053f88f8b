#include "broker/replica/partition/log_flusher.h"

namespace dohle::replica {

env::Task<StatusOr<storage::FlushPlan>> LogFlusher::Plan(storage::Log::FlushBy by) {
  DOHLE_CHECK(local_.usable());
  DOHLE_CHECK(!flushing_ && waiters_.empty());
  const auto make_plan = [this, &by] { return local_.log().PlanFlush(by); };
  StatusOr<storage::FlushPlan> plan;
  if (local_.log().PlanFlushMayBlock() || local_.IsDiskBusy()) {
    plan = co_await OnIoThread(local_.append_pool(), make_plan);
  } else {
    plan = make_plan();
  }
  if (!plan.ok()) local_.ReportFailure("flush", plan.status());
  flushing_ = plan.ok();
  if (flushing_) local_.set_syncing_bytes(plan->bytes);
  co_return plan;
}

std::shared_ptr<env::OneShot<bool>> LogFlusher::JoinFlush() {
  return flushing_ ? waiters_.emplace_back(std::make_shared<env::OneShot<bool>>()) : nullptr;
}

env::Task<Status> LogFlusher::FlushTo(Offset offset, int64_t now_ms) {
  for (;;) {
    env::LaneGuard in_lane = co_await local_.EnterLane();
    if (!local_.usable()) co_return local_.NotLeaderError();
    // The target is limited to the log end, because no flush will ever reach offsets that were truncated.
    if (local_.log().recovery_point() >= std::min(offset, local_.log().log_end_offset()))
      co_return OkStatus();
    // If a sync is in progress, all callers wait for it. The first one that still needs a sync afterwards
    // starts the next one, which also covers the others.
    if (const auto other_flush = JoinFlush()) {
      in_lane.Leave();
      co_await other_flush->WaitForever();
      continue;
    }
    DOHLE_CO_ASSIGN_OR_RETURN(storage::FlushPlan plan, co_await Plan(storage::Log::FlushBy::kFiles));
    in_lane.Leave();
    auto execute = [this, &plan] { return times_.Measure([&plan] { return plan.Execute(); }); };
    Status flushed = co_await OnIoThread(local_.pool(), execute);
    co_await EndFlush(std::move(plan), flushed, now_ms);
    if (!flushed.ok()) co_return flushed;
  }
}

env::Task<Status> LogFlusher::Flush(int64_t now_ms) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!local_.usable()) co_return local_.NotLeaderError();
  const Offset end = local_.log().log_end_offset();
  in_lane.Leave();
  co_return co_await FlushTo(end, now_ms);
}

env::Task<std::optional<storage::FlushPlan>> LogFlusher::BeginFlush(DirectoryId directory) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!local_.usable() || flushing_ || directory != local_.directory_id()) co_return std::nullopt;
  StatusOr<storage::FlushPlan> plan = co_await Plan(storage::Log::FlushBy::kFileSystem);
  if (!plan.ok()) co_return std::nullopt;
  co_return *std::move(plan);
}

env::Task<void> LogFlusher::EndFlush(storage::FlushPlan plan, Status synced, int64_t now_ms) {
  Notifications notifications;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CHECK(flushing_);
  flushing_ = false;
  local_.set_syncing_bytes(0);
  const auto waiters = std::exchange(waiters_, {});
  if (!synced.ok()) {
    local_.ReportFailure("flush", synced);
  } else if (local_.usable()) {
    const auto mark = [&] { local_.log().MarkFlushed(plan, now_ms); };
    if (local_.log().MarkFlushedMayBlock()) {
      co_await OnIoThread(local_.append_pool(), mark);
    } else {
      mark();
    }
    local_.OnFlush(now_ms);
    // The flush may allow the leader's high watermark to advance. It can cover records from before this
    // broker became the leader, and no append would report those as durable.
    role_.OnSynced(notifications);
  }
  LeaveAndNotify(in_lane, std::move(notifications));
  for (const auto& waiter : waiters) waiter->Set(true);
}

env::Task<std::optional<storage::FlushPlan>> LogFlusher::PlanSyncOfOpenFiles() {
  if (flushing_ || !local_.log().has_unsynced_files()) co_return std::nullopt;
  StatusOr<storage::FlushPlan> plan = co_await Plan(storage::Log::FlushBy::kFiles);
  co_return plan.ok() ? std::optional(*std::move(plan)) : std::nullopt;
}

env::Task<void> LogFlusher::SyncOpenFiles(storage::FlushPlan plan, int64_t now_ms) {
  Status synced = co_await OnIoThread(local_.pool(), [&plan] { return plan.Execute(); });
  co_await EndFlush(std::move(plan), std::move(synced), now_ms);
}

}  // namespace dohle::replica
