// Implements the periodic methods of Partition: flushing, retention, compaction and checkpoints.
#include <algorithm>
#include <utility>

#include "broker/replica/partition.h"
#include "broker/replica/safe_end.h"
#include "lib/base/log.h"

namespace dohle::replica {
namespace {

// Repeats `step` on an I/O thread until the cleaner has completed it, and waits for the throttle in between.
env::Task<Status> RunThrottled(env::BlockingPool& pool, const storage::LogCleaner& cleaner,
                               IoThrottle& throttle, absl::FunctionRef<Status()> step) {
  do {
    Status stepped = co_await env::RunBlocking<Status>(pool, step);
    if (!stepped.ok()) co_return stepped;
    const bool continues = co_await throttle.Consume(cleaner.step_bytes());
    if (!continues) co_return MakeStatus(StatusCode::kCancelled, "the compaction was stopped");
  } while (!cleaner.step_complete());
  co_return OkStatus();
}

}  // namespace

env::Task<Status> Partition::FlushTo(Offset offset, int64_t now_ms) {
  for (;;) {
    storage::FlushPlan plan;
    std::shared_ptr<env::OneShot<bool>> other_flush;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (gone()) co_return NotLeaderError();
      // The target is limited to the log end, because no flush will ever reach offsets that were truncated.
      if (log_->recovery_point() >= std::min(offset, log_->log_end_offset())) co_return OkStatus();
      if (flushing_) {
        // This is a group commit. Callers wait for the sync that is in progress, and one of them then syncs
        // for all.
        other_flush = std::make_shared<env::OneShot<bool>>();
        flush_waiters_.push_back(other_flush);
      } else {
        auto planned = log_->PlanFlush();
        if (!planned.ok()) {
          ReportFailure("flush", planned.status());
          co_return planned.status();
        }
        plan = std::move(*planned);
        flushing_ = true;
      }
    }
    if (other_flush != nullptr) {
      co_await other_flush->WaitForever();
      continue;
    }
    auto execute = [this, &plan] { return flush_times_.Measure([&plan] { return plan.Execute(); }); };
    Status flushed = co_await env::RunBlocking<Status>(pool_, execute);
    co_await EndFlush(std::move(plan), flushed, now_ms);
    if (!flushed.ok()) co_return flushed;
  }
}

env::Task<std::optional<storage::FlushPlan>> Partition::BeginFlush(DirectoryId directory) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone() || flushing_ || directory != directory_id()) co_return std::nullopt;
  auto planned = log_->PlanFlush(storage::Log::FlushBy::kFileSystem);
  if (!planned.ok()) {
    ReportFailure("flush", planned.status());
    co_return std::nullopt;
  }
  flushing_ = true;
  co_return *std::move(planned);
}

env::Task<void> Partition::EndFlush(storage::FlushPlan plan, Status synced, int64_t now_ms) {
  std::vector<std::shared_ptr<env::OneShot<bool>>> waiters;
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    flushing_ = false;
    waiters.swap(flush_waiters_);
    if (synced.ok() && !gone()) {
      log_->MarkFlushed(plan, now_ms);
      TrackUnflushed(now_ms, true);
      // The flush may also cover records from before this broker became the leader, which no append reports
      // as durable.
      if (leads()) UpdateDurableEnd(SafeEnd(*log_), notifications);
    }
    if (!synced.ok()) ReportFailure("flush", synced);
  }
  Notify(std::move(notifications));
  for (const auto& waiter : waiters) waiter->Set(true);
}

void Partition::TrackUnflushed(int64_t now_ms, bool flushed) {
  const bool first = unflushed_bytes_.exchange(log_->unflushed_bytes(), std::memory_order_relaxed) == 0;
  if (first || flushed) unflushed_since_ms_.store(now_ms, std::memory_order_relaxed);
}

env::Task<Status> Partition::CreateFilesOf(storage::Log& log) {
  auto create = [&log] { return log.CreateFiles(); };
  Status created = co_await env::RunBlocking<Status>(pool_, create);
  if (!created.ok()) ReportFailure("creation of the log", created);
  co_return created;
}

env::Task<Status> Partition::CreateFiles() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone() || log_->has_files()) co_return OkStatus();
  co_return co_await CreateFilesOf(*log_);
}

env::Task<void> Partition::CloseIdleFiles(int64_t now_ms) {
  storage::FlushPlan plan;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (log_ != nullptr) log_->CloseIdleFiles();
    // The background flush visits only logs with new records, but a roll or a truncation writes files too.
    if (gone() || flushing_ || log_->unflushed_bytes() > 0 || !log_->has_unsynced_files()) co_return;
    auto planned = log_->PlanFlush();
    if (!planned.ok()) {
      ReportFailure("flush", planned.status());
      co_return;
    }
    plan = std::move(*planned);
    flushing_ = true;
  }
  auto execute = [&plan] { return plan.Execute(); };
  Status synced = co_await env::RunBlocking<Status>(pool_, execute);
  co_await EndFlush(std::move(plan), std::move(synced), now_ms);
}

env::Task<void> Partition::ExpireProducers(int64_t now_ms) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!gone()) log_->ExpireProducers(now_ms);
}

env::Task<Status> Partition::Flush(int64_t now_ms) {
  Offset end;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (gone()) co_return NotLeaderError();
    end = log_->log_end_offset();
  }
  co_return co_await FlushTo(end, now_ms);
}

env::Task<StatusOr<std::vector<std::string>>> Partition::Maintain(int64_t now_ms) {
  Status maintained;
  std::vector<std::string> deleted;
  std::optional<storage::FlushPlan> plan;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (gone()) co_return UnavailablePartitionError();
    // This runs on an I/O thread, because it reads timestamps from files that may not be cached.
    auto maintain = [this, now_ms]() -> Status {
      Status rolled = log_->MaybeRoll(now_ms);
      if (env::IsDeviceFailure(rolled)) return rolled;
      // On a full disk, a roll fails until retention has deleted old segments.
      Status retained = log_->ApplyRetention(now_ms, high_watermark_).status();
      return retained.ok() ? rolled : retained;
    };
    const Offset old_start = log_->log_start_offset();
    const size_t old_segments = log_->segment_count();
    maintained = co_await env::RunBlocking<Status>(pool_, maintain);
    if (log_->log_start_offset() != old_start) MarkChanged();
    damage_.Trim(log_->log_start_offset(), log_->log_end_offset());
    RequestVerificationAfter(maintained);
    PublishDamage();
    unflushed_bytes_.store(log_->unflushed_bytes(), std::memory_order_relaxed);
    if (env::IsDeviceFailure(maintained)) {
      ReportFailure("retention", maintained);
      co_return maintained;
    }
    deleted = log_->TakeDeletedFiles();
    // Thousands of partitions can roll in one pass, and each keeps its written files open until a sync.
    const bool changed = log_->segment_count() != old_segments || log_->log_start_offset() != old_start;
    if (changed && !flushing_ && log_->has_unsynced_files()) {
      StatusOr<storage::FlushPlan> planned = log_->PlanFlush();
      if (planned.ok()) plan = *std::move(planned);
      if (!plan) ReportFailure("flush", planned.status());
      flushing_ = plan.has_value();
    }
  }
  if (plan) {
    auto execute = [&plan] { return plan->Execute(); };
    Status synced = co_await env::RunBlocking<Status>(pool_, execute);
    co_await EndFlush(*std::move(plan), std::move(synced), now_ms);
  }
  if (maintained.ok()) co_return deleted;
  if (deleted.empty()) co_return maintained;
  log::Warning("replica", "Retention did not complete for {}: {}", ToString(name_), Message(maintained));
  co_return deleted;
}

Status Partition::CheckCleaning() const {
  if (gone()) return UnavailablePartitionError();
  if (damage_.HasRepairableDamage())
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is being repaired", ToString(name_));
  if (future_ == nullptr) return OkStatus();
  return MakeStatus(StatusCode::kFailedPrecondition, "{} is being moved to another log directory",
                    ToString(name_));
}

env::Task<StatusOr<storage::Cleanliness>> Partition::ComputeCleanliness(int64_t now_ms) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  DOHLE_CO_RETURN_IF_ERROR(CheckCleaning());
  auto judge = [this, now_ms] {
    return storage::LogCleaner::MeasureCleanliness(*log_, cleaned_to_, high_watermark_, now_ms);
  };
  const storage::LogConfig& config = log_->config();
  // MeasureCleanliness() reads files only if the topic has a compaction lag.
  if (config.min_compaction_lag_ms == 0 && config.max_compaction_lag_ms == INT64_MAX) co_return judge();
  co_return co_await env::RunBlocking<StatusOr<storage::Cleanliness>>(pool_, judge);
}

env::Task<StatusOr<storage::CleaningResult>> Partition::Clean(Offset checkpointed,
                                                              storage::CleaningLimits limits,
                                                              storage::HashKey hash_key, int64_t now_ms,
                                                              const std::atomic<bool>& stop,
                                                              IoThrottle& throttle) {
  std::unique_ptr<storage::LogCleaner> round;
  DirectoryId directory;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CO_RETURN_IF_ERROR(CheckCleaning());
    directory = directory_id();
    auto plan = [&]() -> Status {
      // Recovery treats a gap above the checkpointed recovery point as a lost tail. The log's own recovery
      // point is higher after a later flush, and lower after a truncation.
      const Offset flushed = std::min({high_watermark_, log_->recovery_point(), checkpointed});
      auto judged = storage::LogCleaner::MeasureCleanliness(*log_, cleaned_to_, flushed, now_ms);
      if (!judged.ok()) return judged.status();
      auto planned = storage::LogCleaner::Plan(*log_, *judged, limits, hash_key, now_ms);
      if (planned.ok()) round = std::move(*planned);
      return planned.status();
    };
    Status planned = co_await env::RunBlocking<Status>(pool_, plan);
    if (env::IsDeviceFailure(planned)) ReportFailure("compaction", planned);
    if (!planned.ok()) co_return planned;
  }
  auto map = [&] { return round->BuildOffsetMap(stop, throttle.step_bytes()); };
  auto clean = [&] { return round->CleanGroup(stop, throttle.step_bytes()); };
  Status done = co_await RunThrottled(pool_, *round, throttle, map);
  while (done.ok() && !round->done()) {
    done = co_await RunThrottled(pool_, *round, throttle, clean);
    if (!done.ok()) break;
    env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CO_RETURN_IF_ERROR(CheckCleaning());
    auto install = [&] { return round->Install(*log_); };
    done = co_await env::RunBlocking<Status>(pool_, install);
    if (env::IsDeviceFailure(done)) {
      // The log may lack segments now, so it must be offline before the next fetch enters the lane.
      ReportFailure("compaction", done);
      co_return done;
    }
  }
  env::LaneGuard in_lane = co_await lane_.Enter();
  // If the log has moved during the round, the error does not concern its current directory.
  if (env::IsDeviceFailure(done) && !gone() && directory == directory_id()) ReportFailure("compaction", done);
  RequestVerificationAfter(done);
  if (!done.ok()) co_return done;
  if (gone()) co_return UnavailablePartitionError();
  // The log may have been truncated since the last segment was installed.
  cleaned_to_ = std::min(round->cleaned_to(), log_->log_end_offset());
  co_return round->result();
}

env::Task<std::vector<storage::PartitionCheckpoint>> Partition::Checkpoints() {
  std::vector<storage::PartitionCheckpoint> checkpoints;
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone()) co_return checkpoints;
  storage::PartitionCheckpoint& checkpoint = checkpoints.emplace_back();
  checkpoint.partition = name_;
  checkpoint.directory_id = directory_id();
  checkpoint.recovery_point = log_->recovery_point();
  if (log_->needs_log_start_checkpoint()) checkpoint.log_start_offset = log_->log_start_offset();
  checkpoint.high_watermark = high_watermark_;
  checkpoint.cleaned_to = cleaned_to_;
  if (future_ == nullptr) co_return checkpoints;
  // The next start uses the entry for the future log only if the copy is complete and has replaced the
  // current log.
  storage::PartitionCheckpoint future = checkpoint;
  future.directory_id = future_->log->directory_id();
  future.recovery_point = future_->log->progress().recovery_point;
  future.log_start_offset = log_->log_start_offset();
  if (future.cleaned_to) future.cleaned_to = std::min(*future.cleaned_to, future.recovery_point);
  checkpoints.push_back(std::move(future));
  co_return checkpoints;
}

}  // namespace dohle::replica
