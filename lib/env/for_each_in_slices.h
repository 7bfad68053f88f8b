// Runs many tasks concurrently, like ForEachBounded, but starts them in time slices (time_slice.h).
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"
#include "lib/env/time_slice.h"

namespace dohle::env {
namespace internal {

struct SlicedRun {
  size_t running = 0;
  std::shared_ptr<OneShot<bool>> task_ended;
};

inline Task<void> RunAndNotify(Task<void> task, std::shared_ptr<SlicedRun> run) {
  co_await std::move(task);
  --run->running;
  if (run->task_ended != nullptr) std::exchange(run->task_ended, nullptr)->Set(true);
}

inline Task<void> WaitForFewerThan(size_t limit, std::shared_ptr<SlicedRun> run) {
  while (run->running >= limit) {
    const auto task_ended = std::make_shared<OneShot<bool>>();
    run->task_ended = task_ended;
    co_await task_ended->WaitForever();
  }
}

}  // namespace internal

// Starts work(0) to work(count - 1) in this order on the caller's executor, and returns when all have ended.
// At most `limit` (> 0) of them are in progress at a time. `work` must be a plain function that returns a
// Task<void>, not a coroutine.
template <typename Work>
Task<void> ForEachInSlices(size_t count, size_t limit, Work work) {
  const auto run = std::make_shared<internal::SlicedRun>();
  TimeSlice slice;
  for (size_t i = 0; i < count; ++i) {
    if (run->running >= limit) co_await internal::WaitForFewerThan(limit, run);
    if (slice.IsOver()) co_await slice.Pause();
    ++run->running;
    Spawn(*Executor::Current(), internal::RunAndNotify(work(i), run));
  }
  co_await internal::WaitForFewerThan(1, run);
}

}  // namespace dohle::env
