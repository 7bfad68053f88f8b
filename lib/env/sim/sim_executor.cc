#include "lib/env/sim/sim_executor.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::env {

SimExecutor::SimExecutor(SimScheduler& scheduler, const Clock& clock) : scheduler_(scheduler), clock_(clock) {
  scheduler_.Add(this);
}

SimExecutor::~SimExecutor() {
  Kill();
  DropSpawnedTasks();
}

void SimExecutor::Post(absl::AnyInvocable<void()> work) {
  if (dead_) return;
  queue_.push_back(std::move(work));
  due_ = MonotonicTime();
}

void SimExecutor::Resume(std::coroutine_handle<> coroutine) {
  Post([coroutine] { coroutine.resume(); });
}

TimerId SimExecutor::RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) {
  if (dead_) return kNoTimer;
  DOHLE_CHECK(Current() == this);
  return timers_.Add(scheduler_.now() + std::max(delay, absl::ZeroDuration()), std::move(work));
}

void SimExecutor::Cancel(TimerId timer) {
  DOHLE_CHECK(Current() == this || dead_);
  timers_.Cancel(timer);
}

void SimExecutor::RunOne(Xoshiro& random) {
  const bool timer_due = timers_.Next() <= scheduler_.now();
  const bool take_timer = timer_due && (queue_.empty() || random.Below(2) == 0);
  absl::AnyInvocable<void()> work;
  if (take_timer) {
    work = timers_.Take();
  } else {
    work = std::move(queue_.front());
    queue_.pop_front();
  }
  if (processor_ != nullptr) processor_->free_at = scheduler_.now() + processor_->step;
  SetCurrent(this);
  work();
  work = nullptr;
  SetCurrent(nullptr);
  due_ = queue_.empty() ? timers_.Next() : MonotonicTime();
}

void SimExecutor::AdvanceUntil(const bool& done) {
  const MonotonicTime limit = scheduler_.now() + absl::Hours(1);
  while (!done) DOHLE_CHECK(scheduler_.Step(limit));
}

void SimExecutor::SetFrozen(bool frozen) {
  if (dead_ || std::exchange(frozen_, frozen) == frozen) return;
  frozen ? scheduler_.Remove(this) : scheduler_.Add(this);
}

void SimExecutor::Kill() {
  if (std::exchange(dead_, true)) return;
  scheduler_.Remove(this);
}

void SimExecutor::DropSpawnedTasks() {
  DestroySpawnedTasks();
  timers_.Clear();
  std::exchange(queue_, {}).clear();
}

}  // namespace dohle::env
