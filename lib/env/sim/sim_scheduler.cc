#include "lib/env/sim/sim_scheduler.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/sim/sim_executor.h"

namespace dohle::env {
namespace {

// This many steps without time advancing indicate a busy loop.
constexpr uint64_t kStepsWithoutTime = 20'000'000;
constexpr uint64_t kFnvPrime = 0x100000001b3;

}  // namespace

void SimScheduler::Note(uint64_t word) { trace_ = (trace_ ^ word) * kFnvPrime; }

void SimScheduler::After(absl::Duration delay, absl::AnyInvocable<void()>&& work) {
  events_.Add(now_ + std::max(delay, absl::ZeroDuration()), std::move(work));
}

void SimScheduler::Remove(SimExecutor* executor) { std::erase(executors_, executor); }

MonotonicTime SimScheduler::FindReady() {
  MonotonicTime next = std::max(events_.Next(), now_);
  ready_.clear();
  for (SimExecutor* executor : executors_) {
    const MonotonicTime due = std::max(executor->due(), now_);
    if (due > next) continue;
    if (due < next) ready_.clear();
    next = due;
    ready_.push_back(executor);
  }
  return next;
}

bool SimScheduler::Step(MonotonicTime limit) {
  const MonotonicTime next = FindReady();
  if (next == MonotonicTime::Max() || next > limit) return false;
  steps_without_time_ = next == now_ ? steps_without_time_ + 1 : 0;
  DOHLE_CHECK(steps_without_time_ < kStepsWithoutTime);
  now_ = next;
  const bool event = events_.Next() <= now_;
  const uint64_t choice = random_.Below(ready_.size() + (event ? 1 : 0));
  Note(static_cast<uint64_t>(now_.nanoseconds()));
  Note(choice);
  if (choice == ready_.size()) {
    events_.Take()();
  } else {
    ready_[choice]->RunOne(random_);
  }
  return true;
}

void SimScheduler::RunUntil(MonotonicTime limit) {
  while (Step(limit)) {
  }
  now_ = std::max(now_, limit);
}

}  // namespace dohle::env
