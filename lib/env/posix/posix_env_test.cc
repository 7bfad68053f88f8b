#include "lib/env/posix/posix_env.h"

#include <gtest/gtest.h>
#include <malloc.h>
#include <signal.h>

#include <atomic>
#include <chrono>
#include <future>
#include <latch>
#include <memory>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "lib/env/one_shot.h"
#include "lib/env/posix/free_memory.h"
#include "lib/env/sleep.h"

namespace dohle::env {
namespace {

PosixEnv::Options Small(int loops = 2) {
  return {.event_loops = loops, .io_threads = 2, .own_process = false};
}

TEST(PosixEnv, PostsFromOutsideRunInOrderOnTheLoopsThread) {
  PosixEnv posix(Small());
  posix.Start();
  Executor* executor = posix.env().executors[1];
  std::vector<int> order;
  std::promise<void> done;
  for (int i = 0; i < 1000; ++i) {
    executor->Post([&, i] {
      EXPECT_EQ(Executor::Current(), executor);
      order.push_back(i);
      if (i == 999) done.set_value();
    });
  }
  done.get_future().wait();
  for (int i = 0; i < 1000; ++i) EXPECT_EQ(order[static_cast<size_t>(i)], i);
}

TEST(PosixEnv, TimersRunInOrderAndNotBeforeTheirTime) {
  PosixEnv posix(Small(1));
  posix.Start();
  Executor* executor = posix.env().executors[0];
  const Clock& clock = posix.env().clock;
  std::vector<int> order;
  std::promise<absl::Duration> done;
  executor->Post([&] {
    // Each delay counts from its own call. If the thread is preempted between the calls, the deadlines can be
    // in another order, so the timers are set again.
    for (;;) {
      const MonotonicTime begun = clock.Now();
      const TimerId timers[] = {executor->RunAfter(absl::Milliseconds(20),
                                                   [&, begun] {
                                                     order.push_back(3);
                                                     done.set_value(clock.Now() - begun);
                                                   }),
                                executor->RunAfter(absl::Milliseconds(5), [&] { order.push_back(2); }),
                                executor->RunAfter(absl::ZeroDuration(), [&] { order.push_back(1); })};
      if (clock.Now() - begun < absl::Milliseconds(5)) break;
      for (const TimerId timer : timers) executor->Cancel(timer);
    }
    const TimerId cancelled = executor->RunAfter(absl::Milliseconds(1), [&] { order.push_back(-1); });
    executor->Cancel(cancelled);
    executor->RunAfter(absl::InfiniteDuration(), [&] { order.push_back(-2); });
  });
  EXPECT_GE(done.get_future().get(), absl::Milliseconds(20));
  EXPECT_EQ(order, (std::vector<int>{1, 2, 3}));
}

Task<void> SleepThen(absl::Duration delay, std::promise<void>* done) {
  co_await Sleep(delay);
  done->set_value();
}

TEST(PosixEnv, SleepResumesCaller) {
  PosixEnv posix(Small(1));
  posix.Start();
  std::promise<void> done;
  Spawn(*posix.env().executors[0], SleepThen(absl::Milliseconds(1), &done));
  done.get_future().wait();
}

Task<void> RunOnPool(BlockingPool* pool, std::promise<bool>* elsewhere) {
  const std::thread::id here = std::this_thread::get_id();
  const std::thread::id there =
      co_await RunBlocking<std::thread::id>(*pool, [] { return std::this_thread::get_id(); });
  elsewhere->set_value(there != here && std::this_thread::get_id() == here);
}

TEST(PosixEnv, BlockingWorkRunsOnPoolAndResumesOnExecutor) {
  PosixEnv posix(Small(1));
  posix.Start();
  for (int i = 0; i < 20; ++i) {
    std::promise<bool> elsewhere;
    Spawn(*posix.env().executors[0], RunOnPool(&posix.env().blocking_pool, &elsewhere));
    EXPECT_TRUE(elsewhere.get_future().get());
  }
}

Task<void> Dial(Env* env, Endpoint endpoint, std::promise<Status>* ended) {
  const auto connection = co_await env->transport.Connect(*env->executors[0], endpoint, absl::Minutes(10));
  ended->set_value(connection.status());
}

TEST(PosixEnv, UnresponsiveNameServerDoesNotBlockIoThreads) {
  std::promise<void> response;
  std::atomic<int> lookups = 0;
  PosixEnv::Options options = Small(1);
  options.resolve = [&, answered = response.get_future().share()](const Endpoint& endpoint) {
    ++lookups;
    answered.wait();
    return MakeStatus(StatusCode::kUnavailable, "{} is unknown", endpoint.host);
  };
  PosixEnv posix(options);
  posix.Start();
  std::vector<std::promise<Status>> dials(16);
  for (size_t i = 0; i < dials.size(); ++i) {
    const Endpoint endpoint{"name-" + std::to_string(i % 8), 1};
    Spawn(*posix.env().executors[0], Dial(&posix.env(), endpoint, &dials[i]));
  }
  std::promise<bool> elsewhere;
  Spawn(*posix.env().executors[0], RunOnPool(&posix.env().blocking_pool, &elsewhere));
  std::future<bool> ran = elsewhere.get_future();
  EXPECT_EQ(ran.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  response.set_value();
  ran.wait();
  for (auto& dial : dials) EXPECT_EQ(dial.get_future().get().code(), StatusCode::kUnavailable);
  EXPECT_EQ(lookups, 8) << "Only one lookup per name runs at a time.";
}

TEST(PosixEnv, UnresponsiveNameServerDoesNotDelayShutdown) {
  std::promise<void> requested;
  std::promise<void> response;
  std::promise<void> gone;
  PosixEnv::Options options = Small(1);
  // `gone` is set when the last copy of the resolver is destroyed, which belongs to the lookup thread.
  options.resolve = [&requested, answered = response.get_future().share(),
                     last = std::shared_ptr<void>(nullptr, [&gone](void*) { gone.set_value(); })](
                        const Endpoint& endpoint) {
    requested.set_value();
    answered.wait();
    return MakeStatus(StatusCode::kUnavailable, "{} is unknown", endpoint.host);
  };
  auto posix = std::make_unique<PosixEnv>(std::move(options));
  posix->Start();
  std::promise<Status> dial;
  Spawn(*posix->env().executors[0], Dial(&posix->env(), {"name", 1}, &dial));
  requested.get_future().wait();
  std::future<void> ended = std::async(std::launch::async, [&] { posix.reset(); });
  EXPECT_EQ(ended.wait_for(std::chrono::minutes(1)), std::future_status::ready);
  response.set_value();
  ended.wait();
  gone.get_future().wait();
}

TEST(PosixEnv, PoolUsesSeveralThreads) {
  PosixEnv posix(Small(1));
  posix.Start();
  std::promise<void> first;
  std::promise<void> both;
  posix.env().blocking_pool.Submit([&] {
    first.get_future().wait();
    both.set_value();
  });
  posix.env().blocking_pool.Submit([&] { first.set_value(); });
  both.get_future().wait();
}

TEST(PosixEnv, LightWorkLeavesThreadsOfABurstIdle) {
  constexpr int kThreads = 32;
  std::latch burst(kThreads);
  PosixEnv posix(Small(1));
  BlockingPool& pool = posix.env().blocking_pool.Dedicated("burst", kThreads);
  for (int i = 0; i < kThreads; ++i) pool.Submit([&] { burst.arrive_and_wait(); });
  burst.wait();
  std::set<std::thread::id> used;
  for (int i = 0; i < 400; ++i) {
    if (i == 200) used.clear();  // The threads of the burst were still returning at first.
    std::packaged_task<void()> work([&] { used.insert(std::this_thread::get_id()); });
    const std::future<void> done = work.get_future();
    pool.Submit(std::move(work));
    done.wait();
  }
  EXPECT_LT(std::ssize(used), kThreads);
}

TEST(PosixEnv, IdleAndEndedThreadsReturnFreeMemory) {
  constexpr size_t kBufferBytes = 8 << 20;
  if (mallinfo2().arena == 0) GTEST_SKIP() << "A sanitizer has replaced the allocator.";
  LimitFreeMemory();
  PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  void* volatile kept = nullptr;
  // Frees a buffer at the end of the thread's heap, and two buffers before `kept`. Returns the size of all heaps.
  const auto fragment_heap = [&] {
    std::packaged_task<size_t()> work([&] {
      // In the second call, small allocations may have taken a part of the gap.
      const size_t bytes = kept == nullptr ? kBufferBytes : kBufferBytes - (1 << 20);
      void* volatile first = malloc(bytes);
      void* volatile second = malloc(bytes);
      if (kept == nullptr) kept = malloc(kBufferBytes);
      void* volatile last = malloc(kBufferBytes);
      for (void* buffer : {first, second, last}) free(buffer);
      return mallinfo2().arena;
    });
    std::future<size_t> heap_bytes = work.get_future();
    posix.env().blocking_pool.Submit(std::move(work));
    return heap_bytes.get();
  };
  size_t before = fragment_heap();
  const auto has_shrunk = [&] { return mallinfo2().arena + kBufferBytes / 2 < before; };
  const auto deadline = std::chrono::steady_clock::now() + kHeapTrimInterval;
  while (!has_shrunk() && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_TRUE(has_shrunk());

  before = fragment_heap();
  posix.Stop();
  EXPECT_TRUE(has_shrunk());
  free(kept);
}

TEST(PosixEnv, ADedicatedPoolRunsWhileAnotherIsBlocked) {
  std::promise<void> first;
  std::promise<void> both;
  PosixEnv posix(Small(1));
  BlockingPool& pool = posix.env().blocking_pool;
  EXPECT_EQ(&pool.Dedicated("a", 1), &pool.Dedicated("a", 1));
  pool.Dedicated("a", 1).Submit([&] {
    first.get_future().wait();
    both.set_value();
  });
  pool.Dedicated("b", 1).Submit([&] { first.set_value(); });
  both.get_future().wait();
}

TEST(PosixEnv, StopDestroysSuspendedCoroutines) {
  auto owned = std::make_shared<int>(1);
  {
    PosixEnv posix(Small());
    posix.Start();
    std::promise<void> ready;
    auto wait = [](std::shared_ptr<int> /*kept*/, std::promise<void>* begun) -> Task<void> {
      begun->set_value();
      co_await Sleep(absl::Hours(1));
    };
    Spawn(*posix.env().executors[1], wait(owned, &ready));
    ready.get_future().wait();
    EXPECT_EQ(owned.use_count(), 2);
    posix.Stop();
    EXPECT_EQ(owned.use_count(), 1);
    posix.env().executors[0]->Post([owned] {});
    posix.env().blocking_pool.Submit([owned] {});
    EXPECT_EQ(owned.use_count(), 1);
  }
}

TEST(PosixEnv, RandomDiffersBetweenThreads) {
  PosixEnv posix(Small(1));
  std::set<uint64_t> seen;
  std::mutex mutex;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 100; ++i) {
        const uint64_t value = posix.env().random.Next();
        const std::lock_guard<std::mutex> lock(mutex);
        seen.insert(value);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(seen.size(), 400u);
}

TEST(PosixEnv, ClockAgreesWithTheSystem) {
  PosixEnv posix(Small(1));
  const int64_t earlier_ms = absl::ToUnixMillis(absl::Now());
  const int64_t wall_ms = posix.env().clock.WallTimeMs();
  const int64_t later_ms = absl::ToUnixMillis(absl::Now());
  EXPECT_GE(wall_ms, earlier_ms - 2000);
  EXPECT_LE(wall_ms, later_ms + 2000);
  const MonotonicTime before = posix.env().clock.Now();
  EXPECT_LE(before, posix.env().clock.Now());
}

// The test runs in a child process, because it changes the signal mask.
TEST(PosixEnvDeathTest, WaitForTerminationReturnsSigterm) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        PosixEnv posix({.event_loops = 1, .io_threads = 1});
        posix.Start();
        posix.env().executors[0]->Post([&] { posix.RequestTermination(); });
        const int signal = posix.WaitForTermination();
        posix.Stop();
        std::_Exit(signal == SIGTERM ? 7 : 1);
      },
      testing::ExitedWithCode(7), "");
}

}  // namespace
}  // namespace dohle::env
