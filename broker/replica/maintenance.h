// The periodic work on the replicas: retention, background flush, checkpoints, delayed removal, producer
// expiration, scrubbing and repair.
//
// The work runs on one executor. Stop it before it is destroyed, if it was started.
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
  absl::Duration flush_interval = absl::Seconds(1);            // how often tails are looked at
  absl::Duration idle_file_interval = absl::Seconds(30);       // a file is closed after one or two of these
  absl::Duration new_log_interval = absl::Seconds(1);  // a new log gets its files after one or two of these
  absl::Duration follower_check_interval = absl::Seconds(15);  // half of replica.lag.time.max.ms
  // log.cleaner.backoff.ms; asked now and then while it rests.
  std::function<absl::Duration()> cleaning_interval = [] { return absl::Seconds(15); };
  absl::Duration move_interval =
      absl::Seconds(1);    // after which a move between directories begins, or goes on
  bool clean_logs = true;  // log.cleaner.enable
  absl::Duration removal_interval = absl::Seconds(10);  // how often delayed removals are looked at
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
  // Ends when nothing of it runs any more. Idempotent.
  env::Task<void> Stop();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace dohle::replica
