#include "lib/env/for_each_bounded.h"

#include <memory>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/time_slice.h"

namespace dohle::env {
namespace {

struct SlicedRun {
  size_t running = 0;
  std::shared_ptr<OneShot<bool>> task_ended;
};

Task<void> RunAndNotify(Task<void> task, std::shared_ptr<SlicedRun> run) {
  co_await std::move(task);
  --run->running;
  if (run->task_ended != nullptr) std::exchange(run->task_ended, nullptr)->Set(true);
}

Task<void> WaitForFewerThan(size_t limit, std::shared_ptr<SlicedRun> run) {
  while (run->running >= limit) {
    const auto task_ended = std::make_shared<OneShot<bool>>();
    run->task_ended = task_ended;
    co_await task_ended->WaitForever();
  }
}

}  // namespace

Task<void> ForEachBounded(size_t count, size_t limit, absl::AnyInvocable<Task<void>(size_t)> work) {
  DOHLE_CHECK(limit > 0 || count == 0);
  const auto run = std::make_shared<SlicedRun>();
  TimeSlice slice;
  for (size_t i = 0; i < count; ++i) {
    if (run->running >= limit) co_await WaitForFewerThan(limit, run);
    if (slice.IsOver()) co_await slice.Pause();
    ++run->running;
    Spawn(*Executor::Current(), RunAndNotify(work(i), run));
  }
  co_await WaitForFewerThan(1, run);
}

}  // namespace dohle::env
