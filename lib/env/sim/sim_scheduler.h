// SimScheduler keeps the virtual time of a simulation and decides which piece of work runs next. All work
// runs on the thread that calls Step(). If several executors, or a due timer and posted work, are ready at
// once, the seed decides the order. The same seed therefore always produces the same run. Time stands still
// while work is ready, and then jumps to the next timer.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "lib/base/xoshiro.h"
#include "lib/env/clock.h"
#include "lib/env/timer_queue.h"

namespace dohle::env {

class SimExecutor;

// A slow processor that several nodes can share. It runs one piece of work at a time, so further work delays all of them.
struct SimProcessor {
  // A function on a blocking pool, such as a step of a TLS handshake, costs this many times as much as `step`.
  static constexpr int kStepsPerBlockingWork = 20;

  absl::Duration step;  // The time that an executor needs for one piece of work.
  MonotonicTime free_at = {};
};

class SimScheduler {
 public:
  explicit SimScheduler(uint64_t seed) : random_(seed) {}
  SimScheduler(const SimScheduler&) = delete;

  MonotonicTime now() const { return now_; }
  // Runs `work` after `delay`, outside of any executor.
  void After(absl::Duration delay, absl::AnyInvocable<void()>&& work);

  // Register and unregister an executor when its node starts or crashes.
  void Add(SimExecutor* executor) { executors_.push_back(executor); }
  void Remove(SimExecutor* executor);

  // Runs one piece of work, and first advances the time if none is ready. Returns false if no work is due by
  // `limit`. The time does not advance in that case. Aborts after 20 million steps at the same time, because
  // that indicates a busy loop.
  bool Step(MonotonicTime limit);
  // Runs all work that is due by `limit`, and then advances the time to `limit`.
  void RunUntil(MonotonicTime limit);

  // Returns whether any work or timer is pending.
  bool Pending() { return FindReady() != MonotonicTime::Max(); }

  // Returns a hash of the scheduling decisions so far and of their times.
  uint64_t trace() const { return trace_; }
  Xoshiro& random() { return random_; }
  // Discards the work that After() has scheduled. The work of the executors is kept.
  void Clear() { events_.Clear(); }

 private:
  // Returns the time of the next piece of work, and stores the executors that are ready at that time in
  // `ready_`.
  MonotonicTime FindReady();
  // Mixes `word` into the hash that trace() returns.
  void Note(uint64_t word);

  Xoshiro random_;
  MonotonicTime now_;
  TimerQueue events_;
  std::vector<SimExecutor*> executors_;
  std::vector<SimExecutor*> ready_;
  uint64_t steps_without_time_ = 0;
  uint64_t trace_ = 0xcbf29ce484222325;
};

}  // namespace dohle::env
