// Runs the periodic tasks for the replicas: retention, compaction, background flushes, checkpoints, delayed
// removal, producer expiration, ISR checks, moves between log directories, scrubbing and repair.
//
// All tasks run on one executor. After Start(), Stop() must complete before the object is destroyed.
#pragma once

#include <atomic>
#include <functional>

#include "lib/env/executor.h"
#include "lib/env/stop_signal.h"

namespace dohle::replica {

class LogScrubber;
class ReplicaRepairer;
class ReplicaSet;

struct MaintenanceOptions {
  absl::Duration initial_delay = absl::Seconds(30);            // log.initial.task.delay.ms
  absl::Duration retention_check_interval = absl::Minutes(5);  // log.retention.check.interval.ms
  absl::Duration checkpoint_interval = absl::Minutes(1);       // log.flush.offset.checkpoint.interval.ms
  absl::Duration follower_check_interval = absl::Seconds(15);  // Half of replica.lag.time.max.ms.
  // producer.id.expiration.check.interval.ms
  absl::Duration producer_expiration_interval = absl::Minutes(10);
  // Returns log.cleaner.backoff.ms. It is called repeatedly during the pause, so that a change takes effect.
  std::function<absl::Duration()> cleaning_interval = [] { return absl::Seconds(15); };
  bool clean_logs = true;  // log.cleaner.enable
};

class MaintenanceScheduler {
 public:
  // `replicas`, `repairer` and `scrubber` must outlive this object.
  MaintenanceScheduler(MaintenanceOptions options, ReplicaSet& replicas, ReplicaRepairer& repairer,
                       LogScrubber& scrubber)
      : options_(std::move(options)), replicas_(replicas), repairer_(repairer), scrubber_(scrubber) {}

  // Starts the tasks. It may be called only once.
  void Start(env::Executor& executor);
  // Stops all tasks and waits until they have ended. It is safe to call this more than once.
  env::Task<void> Stop();

 private:
  using Interval = std::function<absl::Duration()>;
  using Job = std::function<env::Task<void>()>;

  // Runs `job` after the delay `first`, and then with pauses of `interval`, until Stop() is called.
  env::Task<void> Repeat(Job job, Interval first, Interval interval);
  // Sleeps for `interval`. Returns false if Stop() was called.
  env::Task<bool> Pause(const Interval& interval);

  const MaintenanceOptions options_;
  ReplicaSet& replicas_;
  ReplicaRepairer& repairer_;
  LogScrubber& scrubber_;
  env::StopSignal stop_;
  bool started_ = false;
  std::atomic<int> running_{0};
  const std::shared_ptr<env::OneShot<bool>> ended_ = std::make_shared<env::OneShot<bool>>();
};

}  // namespace dohle::replica
