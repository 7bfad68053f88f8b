// Limits the disk traffic of a background task to a rate that can change while the task waits.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "lib/env/clock.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"

namespace dohle::replica {

// One coroutine at a time calls Consume(). All other methods may be called from any thread.
class IoThrottle {
 public:
  // Returns the current limit in bytes per second. Zero pauses the task, and a negative value means no limit.
  using Rate = std::function<double()>;

  // `clock` must outlive the throttle. A null `rate` means no limit.
  IoThrottle(const env::Clock& clock, Rate rate) : clock_(clock), rate_(std::move(rate)) {}

  // Returns how many bytes the task should process between two calls of Consume().
  uint64_t step_bytes() const;
  bool paused() const { return BytesPerSecond() == 0; }

  // Records that the task has processed `bytes`, and waits until the rate allows it to continue. A changed
  // rate takes effect within a quarter of a second. Returns false after Stop(). The caller must hold no lane.
  env::Task<bool> Consume(uint64_t bytes);

  // Ends the current wait and all later ones.
  void Stop() { stop_.Stop(); }
  bool stopped() const { return stop_.stopped(); }

 private:
  double BytesPerSecond() const;

  const env::Clock& clock_;
  const Rate rate_;
  env::StopSignal stop_;
  double debt_bytes_ = 0;
  env::MonotonicTime paid_until_ = clock_.Now();
};

}  // namespace dohle::replica
