#include "broker/replica/partition/future_replica.h"

namespace dohle::replica {
namespace {

using storage::FutureLog;

constexpr std::string_view kMove = "move to another log directory";

}  // namespace

DirectoryId FutureReplica::announced_directory_id() const {
  const std::shared_ptr<const DirectoryId> announced = announced_.load();
  return announced == nullptr ? local_.directory_id() : *announced;
}

void FutureReplica::InvalidateFrom(Offset offset) {
  if (future_ != nullptr) future_->OnTruncation(offset);
}

void FutureReplica::ReportFutureLogFailure(const Status& failure) {
  if (listener_ == nullptr) return;
  if (env::IsDeviceFailure(failure))
    return listener_->DirectoryFailed(future_->directory_id(), local_.name(), failure);
  listener_->RequestFailed(local_.name(), kMove, failure);
}

std::unique_ptr<FutureLog> FutureReplica::TakeFuture() {
  DOHLE_CHECK(!copying_ && waiters_.empty());
  announced_.store(nullptr);
  writer_.MoveTo(nullptr);
  active_.store(false, std::memory_order_relaxed);
  return std::move(future_);
}

env::Task<std::unique_ptr<FutureLog>> FutureReplica::Begin(std::unique_ptr<FutureLog> future) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CHECK(active() == (future_ != nullptr));
  if (!local_.usable() || active() || future->directory_id() == local_.directory_id()) co_return future;
  future_ = std::move(future);
  if (listener_ != nullptr) writer_.MoveTo(listener_->PacerOf(future_->directory_id()));
  // The controller must not learn about a destination before the copy has caught up.
  DOHLE_CHECK(announced_.load() == nullptr);
  active_.store(true, std::memory_order_relaxed);
  co_return nullptr;
}

env::Task<std::unique_ptr<FutureLog>> FutureReplica::Cancel(std::optional<DirectoryId> to) {
  for (;;) {
    env::LaneGuard in_lane = co_await local_.EnterLane();
    if (future_ == nullptr || (to && !MovesTo(*to))) co_return nullptr;
    if (!copying_) co_return TakeFuture();
    const auto copied = waiters_.emplace_back(std::make_shared<env::OneShot<bool>>());
    in_lane.Leave();
    co_await copied->WaitForever();
  }
}

env::Task<MoveStep> FutureReplica::CopyChunk(int64_t now_ms) {
  MoveStep step;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CHECK(!copying_);
  if (!local_.usable() || future_ == nullptr) co_return step;
  FutureLog& future = *future_;
  step.to = future.directory_id();
  // The copy would skip missing records without an error, so the move waits for the repair.
  if (local_.damage().HasRepairableDamage()) co_return step;
  StatusOr<FutureLog::Chunk> chunk = future.Next(local_.log(), /*may_block=*/false);
  if (absl::IsUnavailable(chunk.status()))
    chunk = co_await OnIoThread(local_.pool(), [&] { return future.Next(local_.log(), /*may_block=*/true); });
  if (!chunk.ok()) {
    local_.ReportFailure(kMove, chunk.status());
    local_.RequestVerificationAfter(chunk.status());
    co_return step;
  }
  copying_ = true;
  in_lane.Leave();

  FutureLog::Outcome copied;
  if (listener_ != nullptr && chunk->records.length > 0)
    copied.future = listener_->ClaimSpace(step.to, storage::SpaceUse::kNewRecords, chunk->records.length);
  if (copied.ok()) copied = co_await OnIoThread(local_.pool(), [&] { return future.Copy(*chunk, now_ms); });
  co_await writer_.Pace(&future.log().segments().active());

  env::LaneGuard in_lane_again = co_await local_.EnterLane();
  DOHLE_CHECK(copying_ && future_.get() == &future);
  copying_ = false;
  const auto waiters = std::exchange(waiters_, {});
  // If the log was truncated during the copy, the bytes that were read may be invalid, which is not damage.
  const bool outdated = future.truncated_since();
  const Offset before = future.progress().end_offset;
  future.FinishCopy(*chunk, copied);
  if (!copied.current.ok() && !outdated) local_.ReportFailure(kMove, copied.current);
  if (!outdated) local_.RequestVerificationAfter(copied.current);
  if (!copied.future.ok()) ReportFutureLogFailure(copied.future);
  if (copied.ok()) step.bytes = chunk->records.length;
  if (copied.ok() && chunk->last) {
    step.next = MoveStep::Next::kReplace;
  } else if (outdated || (copied.ok() && future.progress().end_offset != before)) {
    step.next = MoveStep::Next::kCopy;
  }
  in_lane_again.Leave();
  for (const auto& waiter : waiters) waiter->Set(true);
  co_return step;
}

env::Task<void> FutureReplica::Announce(DirectoryId to) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (local_.usable() && MovesTo(to)) announced_.store(std::make_shared<const DirectoryId>(to));
}

env::Task<std::unique_ptr<storage::Log>> FutureReplica::ReplaceLog(DirectoryId to, Uuid unique,
                                                                   int64_t now_ms) {
  for (;;) {
    env::LaneGuard in_lane = co_await local_.EnterLane();
    DOHLE_CHECK(!copying_);
    if (!local_.usable() || !MovesTo(to) || local_.damage().HasRepairableDamage()) co_return nullptr;
    // If a flush is in progress, the logs are swapped only after it has ended, because its result must be
    // applied to the log for which it was started.
    if (const auto flushed = flusher_.JoinFlush()) {
      in_lane.Leave();
      co_await flushed->WaitForever();
      continue;
    }
    const FutureLog::Outcome replaced = co_await local_.ReplaceWith(*future_, unique, now_ms);
    if (!replaced.current.ok()) local_.ReportFailure(kMove, replaced.current);
    if (!replaced.future.ok() && !absl::IsAborted(replaced.future)) ReportFutureLogFailure(replaced.future);
    if (!replaced.ok()) co_return nullptr;
    std::unique_ptr<storage::Log> old = TakeFuture()->TakeLog();
    // The swap has synced the whole log, so no flush will follow. A leader whose high watermark was waiting
    // for a flush must therefore advance it now.
    Notifications notifications;
    role_.OnSynced(notifications);
    LeaveAndNotify(in_lane, std::move(notifications));
    co_return old;
  }
}

}  // namespace dohle::replica
