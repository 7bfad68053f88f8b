// SimExecutor is an executor of a simulated node. It has no thread, and SimScheduler runs its work.
#pragma once

#include <algorithm>
#include <deque>

#include "lib/env/executor.h"
#include "lib/env/sim/sim_scheduler.h"

namespace dohle::env {

class SimExecutor : public Executor {
 public:
  SimExecutor(SimScheduler& scheduler, const Clock& clock);
  ~SimExecutor() override;

  void Post(absl::AnyInvocable<void()> work) override;
  void Resume(std::coroutine_handle<> coroutine) override;
  TimerId RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) override;
  void Cancel(TimerId timer) override;
  const Clock& clock() const override { return clock_; }
  // Runs the whole simulation. Aborts if `done` is still false after a simulated hour.
  void AdvanceUntil(const bool& done) override;

  // A frozen executor keeps its work and its timers, but runs none of them.
  void SetFrozen(bool frozen);
  // See SimNode::SetProcessor().
  void SetProcessor(SimProcessor* processor) { processor_ = processor; }

  // Returns the time of the next piece of work. The time is in the past if work was posted, and Max() if
  // there is no work.
  MonotonicTime due() const { return processor_ == nullptr ? due_ : std::max(due_, processor_->free_at); }
  // Runs either the next posted function or the next due timer. If both exist, `random` chooses.
  void RunOne(Xoshiro& random);

  // Stops the executor when its node crashes. It runs nothing more and discards new work. Call Kill() on all
  // executors of the node before calling DropSpawnedTasks(), which destroys the suspended coroutines.
  void Kill();
  void DropSpawnedTasks();
  bool dead() const { return dead_; }

 private:
  SimScheduler& scheduler_;
  const Clock& clock_;
  std::deque<absl::AnyInvocable<void()>> queue_;
  TimerQueue timers_;
  MonotonicTime due_ = MonotonicTime::Max();
  SimProcessor* processor_ = nullptr;
  bool frozen_ = false;
  bool dead_ = false;
};

}  // namespace dohle::env
