// Refresher repeats a load in the background: periodically, with a backoff after a failure, and on demand.
// However many callers demand a load, they cause at most one in each `min_interval`.
//
// Start() and Stop() must run on the same executor, on which the loads run too. The other methods are
// thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "lib/base/backoff.h"
#include "lib/base/status.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/executor.h"
#include "lib/env/running_tasks.h"
#include "lib/env/task.h"

namespace dohle::oauth {

inline constexpr Backoff kDefaultLoadBackoff{absl::Milliseconds(100), absl::Seconds(10)};

class Refresher {
 public:
  // Loads and stores a value, and returns the time until the next periodic load.
  using Load = std::function<env::Task<StatusOr<absl::Duration>>()>;

  // `subject` names the value in the log.
  Refresher(std::string subject, absl::Duration min_interval, Backoff backoff, Load load)
      : subject_(std::move(subject)),
        min_interval_(min_interval),
        backoff_(backoff),
        load_(std::move(load)) {}

  // Starts the first load.
  void Start(env::Executor& executor);
  // Waits for a load that is in progress.
  env::Task<void> Stop();

  // Asks for a load without waiting for it.
  void Demand();
  // Asks for a load, and returns true once one that began after the call has succeeded. Returns false if it
  // fails, if it has not ended two seconds after `min_interval`, or after Stop().
  env::Task<bool> DemandAndWait();

 private:
  env::Task<void> Run(const env::Clock& clock, env::RunningTasks::Hold hold);

  const std::string subject_;
  const absl::Duration min_interval_;
  const Backoff backoff_;
  const Load load_;
  // The loads are numbered from 1. These are the latest ones in each state.
  std::atomic<int64_t> demanded_ = 0;
  std::atomic<int64_t> begun_ = 0;
  std::atomic<int64_t> succeeded_ = 0;
  std::atomic<int64_t> ended_ = 0;
  std::atomic<bool> stopped_ = false;
  env::AutoResetEvent wake_up_;
  env::RunningTasks running_;
};

}  // namespace dohle::oauth
