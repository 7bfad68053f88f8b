// Runs the periodic tasks for the replicas: retention, compaction, background flushes, checkpoints, delayed
// removal, producer expiration, ISR checks, moves between log directories, scrubbing and repair.
//
// All tasks run on one executor. After Start(), Stop() must complete before the object is destroyed.
#pragma once

#include <functional>
#include <memory>

#include "absl/time/time.h"
#include "lib/env/executor.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"

namespace dohle::replica {

class LogScrubber;
class ReplicaRepairer;
class ReplicaSet;

struct MaintenanceOptions {
  absl::Duration initial_delay = absl::Seconds(30);            // log.initial.task.delay.ms
  absl::Duration retention_check_interval = absl::Minutes(5);  // log.retention.check.interval.ms
  absl::Duration checkpoint_interval = absl::Minutes(1);       // log.flush.offset.checkpoint.interval.ms
  absl::Duration flush_interval = absl::Seconds(1);            // The interval of the background flush.
  // An unused file is closed after one to two of these intervals.
  absl::Duration idle_file_interval = absl::Seconds(30);
  // A new log without records gets its files after one to two of these intervals.
  absl::Duration new_log_interval = absl::Seconds(1);
  absl::Duration follower_check_interval = absl::Seconds(15);  // Half of replica.lag.time.max.ms.
  // Returns log.cleaner.backoff.ms. It is called repeatedly during the pause, so that a change takes effect.
  std::function<absl::Duration()> cleaning_interval = [] { return absl::Seconds(15); };
  // The interval at which moves between log directories are started or continued.
  absl::Duration move_interval = absl::Seconds(1);
  bool clean_logs = true;                               // log.cleaner.enable
  absl::Duration removal_interval = absl::Seconds(10);  // The interval at which due files are removed.
  absl::Duration producer_expiration_interval =
      absl::Minutes(10);                                     // producer.id.expiration.check.interval.ms
  absl::Duration repair_interval = absl::Milliseconds(250);  // The delay before reported damage is handled.
  absl::Duration first_scrub_delay = absl::Seconds(10);
  absl::Duration scrub_pause = absl::Seconds(30);  // The pause between two passes of the scrubber.
};

class Maintenance {
 public:
  // `replicas`, `repairer` and `scrubber` must outlive this object.
  Maintenance(MaintenanceOptions options, ReplicaSet& replicas, ReplicaRepairer& repairer,
              LogScrubber& scrubber);
  ~Maintenance();

  void Start(env::Executor& executor);
  // Stops all tasks and waits until they have ended. It is safe to call this more than once.
  env::Task<void> Stop();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace dohle::replica
