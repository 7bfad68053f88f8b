// StopSignal provides an interruptible sleep, so that a periodic coroutine can be stopped without waiting for
// the end of its interval.
//
//   while (!co_await stop.SleepFor(interval)) { ... }
//
// The class is thread-safe, and any number of coroutines may sleep on it.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::env {

class StopSignal {
 public:
  // Sleeps for `duration` and returns false. Returns true early if Stop() is called or has been called
  // before.
  Task<bool> SleepFor(absl::Duration duration);
  // Wakes all sleeping coroutines, and makes all future sleeps return immediately. Safe to call more than
  // once.
  void Stop();
  bool stopped() const;

 private:
  mutable std::mutex mutex_;
  bool stopped_ = false;
  std::vector<std::weak_ptr<OneShot<bool>>> sleepers_;
};

}  // namespace dohle::env
