#include "broker/replica/maintenance_scheduler.h"

#include "broker/replica/repair/log_scrubber.h"
#include "broker/replica/repair/replica_rebuilder.h"
#include "broker/replica/repair/replica_repairer.h"
#include "broker/replica/replica_set.h"

namespace dohle::replica {
namespace {

// A sleeping job reads its interval again after this time, so that a dynamic change reaches it.
constexpr absl::Duration kMaxSleep = absl::Seconds(1);
// While producers wait for disk space, a shorter retention must take effect quickly.
constexpr absl::Duration kUrgentRetentionInterval = absl::Seconds(5);
constexpr int kReplicasPerUsualPause = 250;

env::Task<void> WriteAllCheckpoints(LogDirectories& directories) {
  co_await directories.TryWriteCheckpoints();
}

}  // namespace

void MaintenanceScheduler::Start(env::Executor& executor) {
  DOHLE_CHECK(!started_ && !stop_.stopped());
  started_ = true;
  const auto start = [&](Job job, Interval first, Interval interval) {
    ++running_;
    env::Spawn(executor, Repeat(std::move(job), std::move(first), std::move(interval)));
  };
  const auto after = [&](absl::Duration first, absl::Duration interval, Job job) {
    start(std::move(job), [first] { return first; }, [interval] { return interval; });
  };
  const auto every = [&](absl::Duration interval, Job job) { after(interval, interval, std::move(job)); };
  const absl::Duration initial_delay = absl::Milliseconds(settings_.log_initial_task_delay_ms);
  LogMaintenance& logs = replicas_.maintenance();
  const auto unless_urgent = [this](absl::Duration usual) -> Interval {
    return [this, usual] {
      return replicas_.directories().IsSpaceLow() ? std::min(usual, kUrgentRetentionInterval) : usual;
    };
  };
  start([&logs] { return logs.ApplyRetention(); }, unless_urgent(initial_delay),
        unless_urgent(absl::Milliseconds(settings_.log_retention_check_interval_ms)));
  every(absl::Seconds(1), [&logs] { return logs.ManageSpace(); });
  every(absl::Seconds(1), [&logs] { return logs.LimitProducers(kMaxProducersPerBroker); });
  after(initial_delay, absl::Milliseconds(settings_.log_flush_offset_checkpoint_interval_ms),
        [this] { return WriteAllCheckpoints(replicas_.directories()); });
  every(absl::Seconds(1), [this] { return replicas_.directories().WriteRequestedCheckpoints(); });
  every(absl::Seconds(1), [&logs] { return logs.FlushTails(); });
  every(absl::Seconds(1), [this] { return replicas_.directories().RemoveDueFiles(); });
  every(absl::Seconds(1), [this] { return replicas_.disposal().RemoveDue(); });
  start([this] { return replicas_.disposal().RemoveExpiredSetAside(); }, unless_urgent(absl::Minutes(10)),
        unless_urgent(absl::Minutes(10)));
  after(absl::Seconds(1), absl::Minutes(1), [this] { return replicas_.directories().MeasureSetAside(); });
  // An unused file is closed, and a new log without records gets its files, after one to two intervals.
  every(absl::Seconds(30), [&logs] { return logs.CloseIdleFiles(); });
  every(absl::Seconds(1), [&logs] { return logs.CreateFiles(); });
  // The burst that ReplicationQuota allows for moves must cover this interval.
  every(absl::Seconds(1), [this] { return replicas_.mover().MoveReplicas(); });
  every(absl::Milliseconds(settings_.replica_lag_time_max_ms) / 2,
        [this] { return replicas_.CheckFollowers(); });
  every(absl::Milliseconds(settings_.producer_id_expiration_check_interval_ms),
        [&logs] { return logs.ExpireProducers(); });
  every(absl::Milliseconds(250), [this] { return repairer_.RepairAll(); });
  every(absl::Milliseconds(250), [this] { return repairer_.RepairFromBackup(); });
  every(absl::Milliseconds(250), [this] { return rebuilder_.StartRebuilds(); });
  // These jobs open every log, so their pauses grow with the number of replicas.
  const auto scaled = [this](absl::Duration usual, absl::Duration longest) -> Interval {
    return
        [=, this] { return std::clamp(usual * replicas_.size() / kReplicasPerUsualPause, usual, longest); };
  };
  const Interval scrubs = scaled(absl::Seconds(30), absl::Minutes(10));
  const Interval key_scans = scaled(absl::Seconds(5), absl::Seconds(30));
  start([this] { return scrubber_.ScrubAll(); }, [] { return absl::Seconds(10); }, scrubs);
  start([this] { return scrubber_.FindKeys(); }, key_scans, key_scans);
  if (settings_.log_cleaner_enable)
    start([this] { return replicas_.compactor().CleanLogs(); }, cleaning_interval_, cleaning_interval_);
}

env::Task<void> MaintenanceScheduler::Repeat(Job job, Interval first, Interval interval) {
  bool due = co_await Pause(first);
  while (due) {
    co_await job();
    due = co_await Pause(interval);
  }
  if (--running_ == 0) ended_->Set(true);
}

env::Task<bool> MaintenanceScheduler::Pause(const Interval& interval) {
  absl::Duration slept;
  do {
    const absl::Duration sleep = std::clamp(interval() - slept, absl::ZeroDuration(), kMaxSleep);
    const bool stopped = co_await stop_.SleepFor(sleep);
    if (stopped) co_return false;
    slept += sleep;
  } while (slept < interval());
  co_return true;
}

env::Task<void> MaintenanceScheduler::Stop() {
  if (!std::exchange(started_, false)) co_return;
  replicas_.compactor().Stop();
  replicas_.mover().Stop();
  repairer_.Stop();
  rebuilder_.Stop();
  scrubber_.Stop();
  stop_.Stop();
  co_await ended_->WaitForever();
  DOHLE_CHECK(running_ == 0);
  co_await rebuilder_.WaitUntilIdle();
}

}  // namespace dohle::replica
