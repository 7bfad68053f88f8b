#include "lib/oauth/refresher.h"

#include <algorithm>

#include "lib/env/clock.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"

namespace dohle::oauth {

void Refresher::Start(env::Executor& executor) {
  env::Spawn(executor, Run(executor.clock(), running_.Take()));
}

env::Task<void> Refresher::Stop() {
  stopped_ = true;
  wake_up_.Notify();
  co_await running_.WaitUntilIdle();
}

void Refresher::Demand() {
  const int64_t next = begun_ + 1;
  int64_t previous = demanded_;
  while (previous < next && !demanded_.compare_exchange_weak(previous, next)) {
  }
  wake_up_.Notify();
}

env::Task<bool> Refresher::DemandAndWait() {
  // Polling keeps no state for a waiter, and waiters need not have authenticated.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  const int64_t wanted = begun_ + 1;
  Demand();
  absl::Duration patience = min_interval_ + absl::Seconds(2);
  for (; ended_ < wanted && !stopped_ && patience > absl::ZeroDuration(); patience -= kPollInterval)
    co_await env::Sleep(kPollInterval);
  co_return succeeded_ >= wanted;
}

env::Task<void> Refresher::Run(const env::Clock& clock, env::RunningTasks::Hold /*hold*/) {
  int64_t failures = 0;
  while (!stopped_) {
    const env::MonotonicTime began_at = clock.Now();
    const int64_t number = ++begun_;
    const StatusOr<absl::Duration> loaded = co_await load_();
    if (loaded.ok()) {
      succeeded_ = number;
      failures = 0;
    } else {
      log::LimitedWarning("sasl", "Failed to fetch {}: {}. The previous value, if any, stays in use.",
                          subject_, Message(loaded.status()));
    }
    ended_ = number;
    const absl::Duration period = (clock.Now() - began_at) +
                                  loaded.value_or(std::max(backoff_.Delay(failures), absl::Milliseconds(10)));
    if (!loaded.ok()) ++failures;
    while (!stopped_) {
      const absl::Duration due = demanded_ > number ? std::min(period, min_interval_) : period;
      const absl::Duration remaining = due - (clock.Now() - began_at);
      if (remaining <= absl::ZeroDuration()) break;
      co_await wake_up_.WaitFor(std::min(remaining, absl::Hours(1)));
    }
  }
}

}  // namespace dohle::oauth
