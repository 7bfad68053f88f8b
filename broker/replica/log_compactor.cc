#include "broker/replica/log_compactor.h"

#include "lib/base/log.h"

namespace dohle::replica {
namespace {

using storage::LogCleaner;

// Each step of a compaction claims its disk space in advance, so a step must be small compared with the space
// that the broker keeps in reserve.
constexpr uint64_t kMaxCleaningStepBytes = 1 << 20;

// Calls `step` on an I/O thread until the cleaner has completed its current phase. Between the calls, it
// pauses as long as the disk and `throttle` require.
env::Task<Status> RunThrottled(const LocalLog& local, const LogCleaner& cleaner, IoThrottle& throttle,
                               absl::FunctionRef<Status()> step) {
  PacedWriter writer(local.pacer());
  do {
    Status stepped = co_await env::RunBlocking<Status>(local.pool(), step);
    if (!stepped.ok()) co_return stepped;
    co_await writer.Pace(cleaner.output());
    const bool continues = co_await throttle.Consume(cleaner.step_bytes());
    if (!continues) co_return MakeStatus(StatusCode::kCancelled, "the compaction was stopped");
  } while (!cleaner.step_complete());
  co_return OkStatus();
}

bool ReaderHoldsTombstones(const Partition& partition) {
  return partition.local_log().HoldsTombstones(partition.role().context().NowMs());
}

// Returns OK if the log may be compacted now, and otherwise the reason. It runs in the partition's lane.
Status CheckCompactable(Partition& partition) {
  if (!partition.local_log().usable()) return partition.local_log().UnusableError();
  DOHLE_RETURN_IF_ERROR(partition.local_log().CheckNotRestoring());
  if (partition.local_log().damage().HasRepairableDamage())
    return FailedPreconditionError("{} is being repaired", ToString(partition.name()));
  // Compaction waits for a rebuild only while that rebuild makes progress, which it shows by holding the
  // tombstones. A stuck rebuild would otherwise let the log grow for ever.
  if (partition.local_log().needs_rebuild() && ReaderHoldsTombstones(partition))
    return FailedPreconditionError("{} is being rebuilt", ToString(partition.name()));
  if (!partition.future_replica().active()) return OkStatus();
  return FailedPreconditionError("{} is being moved to another log directory", ToString(partition.name()));
}

// A repair or a rebuild can bring back records that compaction had removed, after which the whole log must be
// compacted again. This function records that such a round has completed.
Status EndRecompaction(storage::Log& log) {
  storage::CompactionState state = log.compaction();
  state.needs_recompaction = false;
  return log.StoreCompaction(state);
}

// Determines how much of the log can be compacted.
env::Task<StatusOr<storage::Cleanliness>> MeasureCleanliness(Partition& partition, int64_t now_ms) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckCompactable(partition));
  auto measure = [&] {
    const Offset end = std::min(local.high_watermark(), local.compaction_limit());
    return LogCleaner::MeasureCleanliness(local.log(), local.cleaned_to(), end, now_ms);
  };
  const storage::LogConfig& config = local.log().config();
  // The measurement reads files only if the topic has a compaction lag.
  if (config.min_compaction_lag_ms == 0 && config.max_compaction_lag_ms == INT64_MAX) co_return measure();
  co_return co_await OnIoThread(local.pool(), measure);
}

}  // namespace

env::Task<StatusOr<storage::CleaningResult>> CompactLog(Partition& partition, Offset checkpointed,
                                                        storage::CleaningLimits limits,
                                                        storage::HashKey hash_key, int64_t now_ms,
                                                        const std::atomic<bool>& stop, IoThrottle& throttle) {
  LocalLog& local = partition.local_log();
  env::LaneGuard planning = co_await local.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckCompactable(partition));
  const DirectoryId directory = local.directory_id();
  const uint64_t generation = local.log().segments().generation();
  const bool recompacts = local.log().compaction().needs_recompaction;
  const bool held = ReaderHoldsTombstones(partition);
  if (held) limits.extra_retention_ms = kMaxTombstoneHoldMs;
  std::unique_ptr<LogCleaner> round;
  auto plan = [&]() -> Status {
    // Compaction must stay below the checkpointed recovery point, because log recovery treats a gap above it
    // as the end of the intact records. It must also stay below the log's current recovery point, which a
    // truncation may have lowered.
    const Offset end = std::min(
        {local.high_watermark(), local.log().recovery_point(), checkpointed, local.compaction_limit()});
    DOHLE_ASSIGN_OR_RETURN(const auto cleanliness,
                           LogCleaner::MeasureCleanliness(local.log(), local.cleaned_to(), end, now_ms));
    DOHLE_ASSIGN_OR_RETURN(round, LogCleaner::Plan(local.log(), cleanliness, limits, hash_key, now_ms));
    return OkStatus();
  };
  Status done = co_await OnIoThread(local.pool(), plan);
  if (env::IsDeviceFailure(done)) local.ReportFailure("compaction", done);
  if (!done.ok()) co_return done;
  planning.Leave();

  auto map = [&] { return round->BuildOffsetMap(stop, throttle.step_bytes()); };
  auto clean = [&]() -> Status {
    const uint64_t bytes = std::min(throttle.step_bytes(), kMaxCleaningStepBytes);
    DOHLE_RETURN_IF_ERROR(local.ClaimSpace(storage::SpaceUse::kCompaction, bytes));
    return round->CleanGroup(stop, bytes);
  };
  done = co_await RunThrottled(local, *round, throttle, map);
  while (done.ok() && !round->done()) {
    done = co_await RunThrottled(local, *round, throttle, clean);
    if (!done.ok()) break;
    env::LaneGuard installing = co_await local.EnterLane();
    DOHLE_CO_RETURN_IF_ERROR(CheckCompactable(partition));
    if (!held && round->removes_expired() && ReaderHoldsTombstones(partition))
      co_return FailedPreconditionError("a reader needs the tombstones of {}", ToString(partition.name()));
    done = co_await OnIoThread(local.pool(), [&] { return round->Install(local.log()); });
    if (env::IsDeviceFailure(done)) {
      // The log may lack segments now, so it must be offline before the next fetch enters the lane.
      local.ReportFailure("compaction", done);
      co_return done;
    }
  }

  env::LaneGuard finishing = co_await local.EnterLane();
  // If the log has moved during the round, the error does not concern its current directory.
  if (env::IsDeviceFailure(done) && local.usable() && directory == local.directory_id())
    local.ReportFailure("compaction", done);
  local.RequestVerificationAfter(done);
  if (!done.ok()) co_return done;
  if (!local.usable()) co_return local.UnusableError();
  // The cleaner checkpoint must not cover segments that were not installed.
  DOHLE_CHECK(round->done());
  local.OnCompaction(round->cleaned_to());
  if (recompacts && generation == local.log().segments().generation()) {
    done = co_await OnIoThread(local.pool(), [&] { return EndRecompaction(local.log()); });
    if (env::IsDeviceFailure(done)) local.ReportFailure("compaction", done);
    if (!done.ok()) co_return done;
  }
  co_return round->result();
}

env::Task<std::shared_ptr<Partition>> LogCompactor::FindDirtiest() {
  std::shared_ptr<Partition> dirtiest;
  double ratio = -1;
  double max_ratio = 0;
  for (const auto& partition : partitions_.All()) {
    const auto config = partition->config();
    if (!config->cleanup_compact || uncleanable_.contains(partition)) continue;
    auto cleanliness = co_await MeasureCleanliness(*partition, env_.clock.WallTimeMs());
    if (!cleanliness.ok()) continue;
    max_ratio = std::max(max_ratio, cleanliness->ratio());
    if (!cleanliness->due(config->min_cleanable_dirty_ratio) || cleanliness->ratio() <= ratio) continue;
    if (skipped_logs_.contains(partition->name()) || unwritable_.contains(partition->directory_id()))
      continue;
    ratio = cleanliness->ratio();
    dirtiest = partition;
  }
  max_dirty_ratio_ = max_ratio;
  last_check_ms_ = MonotonicMs();
  co_return dirtiest;
}

// The log is flushed and its recovery point is checkpointed first. Compaction creates gaps, and recovery
// treats a gap above the checkpointed recovery point as a lost tail.
env::Task<StatusOr<storage::CleaningResult>> LogCompactor::Clean(Partition& partition) {
  DOHLE_CO_RETURN_IF_ERROR(co_await partition.flusher().Flush(env_.clock.WallTimeMs()));
  // The recovery point is read before the checkpoint is written. A value that is read afterwards could be
  // higher than the stored one, because a concurrent flush can raise it at any time.
  const std::vector<storage::PartitionCheckpoint> checkpoints = co_await partition.Checkpoints();
  const Offset checkpointed = checkpoints.empty() ? Offset(0) : checkpoints.front().recovery_point;
  Status written = co_await directories_.WriteCheckpoints(partition.directory_id());
  if (!written.ok()) {
    unwritable_.insert(partition.directory_id());
    co_return written;
  }
  const storage::CleaningLimits limits{memory_bytes_()};
  const storage::HashKey hash_key{env_.random.Next(), env_.random.Next()};
  co_return co_await CompactLog(partition, checkpointed, limits, hash_key, env_.clock.WallTimeMs(), stopped_,
                                throttle_);
}

env::Task<void> LogCompactor::CleanLogs() {
  skipped_logs_.clear();
  unwritable_.clear();
  std::erase_if(uncleanable_, [](const auto& entry) {
    const std::shared_ptr<Partition> partition = entry.first.lock();
    return partition == nullptr || partition->local_log().repair_count() != entry.second;
  });
  while (!stopped_) {
    std::shared_ptr<Partition> partition = co_await FindDirtiest();
    if (partition == nullptr) co_return;
    const uint32_t repair_count = partition->local_log().repair_count();
    // The checkpoint records that a compaction is in progress. After a crash, the broker then does not
    // mistake the replaced segments for lost ones.
    partition->local_log().set_compacting(true);
    auto cleaned = co_await Clean(*partition);
    partition->local_log().set_compacting(false);
    if (!cleaned.ok()) {
      if (absl::IsCancelled(cleaned.status())) co_return;
      skipped_logs_.insert(partition->name());
      // The partition was deleted, or it is being moved, repaired or copied.
      if (absl::IsFailedPrecondition(cleaned.status())) continue;
      // Other failures, such as a concurrent truncation or a full disk, are retried by the next call.
      if (absl::IsDataLoss(cleaned.status())) uncleanable_.emplace(partition, repair_count);
      log::Warning("replica", "Cannot compact {}{}: {}", ToString(partition->name()),
                   absl::IsDataLoss(cleaned.status()) ? " until it is repaired or the broker restarts" : "",
                   Message(cleaned.status()));
      continue;
    }
    log::Info("replica", "Compacted {} from {} segments with {} bytes to {} segments with {} bytes.",
              ToString(partition->name()), cleaned->segments_before, cleaned->bytes_before,
              cleaned->segments_after, cleaned->bytes_after);
    Status written = co_await directories_.WriteCheckpoints(partition->directory_id());
    if (!written.ok()) log::Error("replica", "Cannot write cleaner-offset-checkpoint: {}", Message(written));
  }
}

}  // namespace dohle::replica
