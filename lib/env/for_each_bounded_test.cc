#include "lib/env/for_each_bounded.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "lib/env/executor.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"
#include "lib/env/time_slice.h"

namespace dohle::env {
namespace {

struct SliceCounters {
  int running = 0;
  int max_running = 0;
  int ended = 0;
  int ended_before_other_work = -1;
};

Task<void> WaitBriefly(SliceCounters* counters) {
  counters->max_running = std::max(counters->max_running, ++counters->running);
  co_await Sleep(absl::Milliseconds(1));
  --counters->running;
  ++counters->ended;
}

// Uses the processor for one whole slice. The first call also posts other work to the event loop.
Task<void> UseWholeSlice(SliceCounters* counters) {
  Executor& executor = *Executor::Current();
  if (counters->ended == 0)
    executor.Post([counters] { counters->ended_before_other_work = counters->ended; });
  const MonotonicTime end = executor.clock().Now() + absl::Nanoseconds(TimeSlice::kLengthNs);
  while (executor.clock().Now() < end) {
  }
  ++counters->ended;
  co_return;
}

SliceCounters RunTwentyTasks(Task<void> (*task)(SliceCounters*)) {
  PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  posix.Start();
  SliceCounters counters;
  RunAndWait(*posix.env().executors[0], ForEachBounded(20, 3, [&](size_t) { return task(&counters); }));
  posix.Stop();
  return counters;
}

TEST(ForEachBoundedTest, LimitsConcurrencyAndWaitsForAllTasks) {
  const SliceCounters counters = RunTwentyTasks(&WaitBriefly);
  EXPECT_EQ(counters.ended, 20);
  EXPECT_LE(counters.max_running, 3);
  EXPECT_GE(counters.max_running, 2);
}

TEST(ForEachBoundedTest, LetsOtherWorkRunBetweenTasksThatNeverWait) {
  const SliceCounters counters = RunTwentyTasks(&UseWholeSlice);
  EXPECT_EQ(counters.ended, 20);
  EXPECT_EQ(counters.ended_before_other_work, 2);
}

TEST(TimeSliceTest, EndsWhenTheWorkReachesItsLimit) {
  auto slice = TimeSlice::WithMaxWork(10);
  EXPECT_FALSE(slice.IsOver(9));
  EXPECT_TRUE(slice.IsOver());
}

}  // namespace
}  // namespace dohle::env
