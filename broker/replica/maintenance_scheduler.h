// Runs the periodic tasks for the replicas: retention, compaction, background flushes, checkpoints, delayed
// removal, producer expiration, ISR checks, moves between log directories, scrubbing, repair and rebuilds.
//
// All tasks run on one executor. After Start(), Stop() must complete before the object is destroyed.
#pragma once

#include <atomic>
#include <functional>

#include "lib/env/executor.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::replica {

class LogScrubber;
class ReplicaRebuilder;
class ReplicaRepairer;
class ReplicaSet;

class MaintenanceScheduler {
 public:
  using Interval = std::function<absl::Duration()>;

  // All references must outlive this object. `cleaning_interval` returns log.cleaner.backoff.ms. It is called
  // repeatedly during the pause, so that a change takes effect.
  MaintenanceScheduler(const kafka::BrokerSettings& settings, Interval cleaning_interval,
                       ReplicaSet& replicas, ReplicaRepairer& repairer, ReplicaRebuilder& rebuilder,
                       LogScrubber& scrubber)
      : settings_(settings),
        cleaning_interval_(std::move(cleaning_interval)),
        replicas_(replicas),
        repairer_(repairer),
        rebuilder_(rebuilder),
        scrubber_(scrubber) {}

  // Starts the tasks. It may be called only once.
  void Start(env::Executor& executor);
  // Stops all tasks and waits until they have ended. It is safe to call this more than once.
  env::Task<void> Stop();

 private:
  using Job = std::function<env::Task<void>()>;

  // Runs `job` after the delay `first`, and then with pauses of `interval`, until Stop() is called.
  env::Task<void> Repeat(Job job, Interval first, Interval interval);
  // Sleeps for `interval`. Returns false if Stop() was called.
  env::Task<bool> Pause(const Interval& interval);

  const kafka::BrokerSettings& settings_;
  const Interval cleaning_interval_;
  ReplicaSet& replicas_;
  ReplicaRepairer& repairer_;
  ReplicaRebuilder& rebuilder_;
  LogScrubber& scrubber_;
  env::StopSignal stop_;
  bool started_ = false;
  std::atomic<int> running_{0};
  const std::shared_ptr<env::OneShot<bool>> ended_ = std::make_shared<env::OneShot<bool>>();
};

}  // namespace dohle::replica
