// Implements the methods of Partition that move its log to another log directory while it is in use
// (KIP-113).
#include <utility>

#include "broker/replica/partition.h"
#include "broker/replica/safe_end.h"

namespace dohle::replica {
namespace {

using storage::FutureLog;

constexpr std::string_view kMove = "move to another log directory";

}  // namespace

void Partition::ReportFutureLogFailure(const Status& failure) {
  if (listener_ == nullptr) return;
  if (env::IsDeviceFailure(failure)) {
    listener_->DirectoryFailed(future_->log->directory_id(), name_, failure);
  } else {
    listener_->RequestFailed(name_, kMove, failure);
  }
}

env::Task<std::unique_ptr<FutureLog>> Partition::BeginMove(std::unique_ptr<FutureLog> future) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const bool refused = gone() || future_ != nullptr || future->directory_id() == directory_id();
  if (refused) co_return future;
  future_ = std::make_unique<Future>();
  future_->log = std::move(future);
  moving_.store(true, std::memory_order_relaxed);
  co_return nullptr;
}

env::Task<std::unique_ptr<FutureLog>> Partition::EndMove(std::optional<DirectoryId> to) {
  for (;;) {
    std::shared_ptr<env::OneShot<bool>> copied;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (future_ == nullptr || (to && *to != future_->log->directory_id())) co_return nullptr;
      if (!future_->copying) {
        std::unique_ptr<FutureLog> log = std::move(future_->log);
        future_.reset();
        moving_.store(false, std::memory_order_relaxed);
        announced_id_ = directory_id_.load();
        co_return log;
      }
      copied = std::make_shared<env::OneShot<bool>>();
      future_->waiters.push_back(copied);
    }
    co_await copied->WaitForever();
  }
}

env::Task<MoveStep> Partition::CopyToFuture(int64_t now_ms) {
  MoveStep step;
  FutureLog* log = nullptr;
  FutureLog::Chunk chunk;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (gone() || future_ == nullptr) co_return step;
    step.to = future_->log->directory_id();
    // The copy would skip missing records without an error, so the move waits for the repair.
    if (damage_.HasRepairableDamage()) co_return step;
    log = future_->log.get();
    StatusOr<FutureLog::Chunk> next = log->Next(*log_, /*may_block=*/false);
    if (absl::IsUnavailable(next.status())) {
      auto read = [&] { return log->Next(*log_, /*may_block=*/true); };
      next = co_await env::RunBlocking<StatusOr<FutureLog::Chunk>>(pool_, read);
    }
    if (!next.ok()) {
      ReportFailure(kMove, next.status());
      RequestVerificationAfter(next.status());
      co_return step;
    }
    chunk = *std::move(next);
    future_->copying = true;
  }
  auto copy = [&] { return log->Copy(chunk, now_ms); };
  const FutureLog::Outcome copied = co_await env::RunBlocking<FutureLog::Outcome>(pool_, copy);
  std::vector<std::shared_ptr<env::OneShot<bool>>> waiters;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    future_->copying = false;
    waiters.swap(future_->waiters);
    // If the log was truncated during the copy, the bytes that were read may be invalid, which is not damage.
    const bool outdated = log->truncated_since();
    const Offset before = log->progress().end_offset;
    log->FinishCopy(chunk, copied);
    if (!copied.current.ok() && !outdated) ReportFailure(kMove, copied.current);
    if (!outdated) RequestVerificationAfter(copied.current);
    if (!copied.future.ok()) ReportFutureLogFailure(copied.future);
    if (copied.ok()) step.bytes = chunk.records.length;
    if (copied.ok() && chunk.last) {
      step.next = MoveStep::Next::kReplace;
    } else if (outdated || (copied.ok() && log->progress().end_offset != before)) {
      step.next = MoveStep::Next::kCopy;
    }
  }
  for (const auto& waiter : waiters) waiter->Set(true);
  co_return step;
}

env::Task<void> Partition::AnnounceMove() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone() || future_ == nullptr || announced_directory_id() == future_->log->directory_id()) co_return;
  directories_.push_front(future_->log->directory_id());
  announced_id_ = &directories_.front();
}

env::Task<std::unique_ptr<storage::Log>> Partition::ReplaceLog(Uuid unique, int64_t now_ms) {
  for (;;) {
    Notifications notifications;
    std::unique_ptr<storage::Log> old;
    std::shared_ptr<env::OneShot<bool>> flushed;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (gone() || future_ == nullptr || damage_.HasRepairableDamage()) co_return nullptr;
      if (flushing_) {
        // The replacement waits for the flush, whose result must be applied to the log that it was planned
        // for.
        flushed = std::make_shared<env::OneShot<bool>>();
        flush_waiters_.push_back(flushed);
      } else {
        old = co_await ReplaceNow(unique, now_ms, notifications);
      }
    }
    if (flushed == nullptr) {
      Notify(std::move(notifications));
      co_return old;
    }
    co_await flushed->WaitForever();
  }
}

env::Task<std::unique_ptr<storage::Log>> Partition::ReplaceNow(Uuid unique, int64_t now_ms,
                                                               Notifications& notifications) {
  auto replace = [&] { return future_->log->Replace(log_, unique, now_ms); };
  const FutureLog::Outcome replaced = co_await env::RunBlocking<FutureLog::Outcome>(pool_, replace);
  if (!replaced.ok()) {
    if (!replaced.current.ok()) ReportFailure(kMove, replaced.current);
    if (!replaced.future.ok() && !absl::IsAborted(replaced.future)) ReportFutureLogFailure(replaced.future);
    co_return nullptr;
  }
  std::unique_ptr<storage::Log> old = future_->log->TakeLog();
  directories_.push_front(future_->log->directory_id());
  directory_id_ = &directories_.front();
  announced_id_ = &directories_.front();
  future_.reset();
  moving_.store(false, std::memory_order_relaxed);
  MarkChanged();
  SyncStateWithLog();
  TrackUnflushed(now_ms, /*flushed=*/true);
  // The new log is completely synced, so no later flush would advance the high watermark.
  if (leads()) UpdateDurableEnd(SafeEnd(*log_), notifications);
  co_return old;
}

}  // namespace dohle::replica
