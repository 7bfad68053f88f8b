#include "lib/env/posix/loop_group.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <iostream>
#include <random>

#include "lib/env/posix/posix_connection.h"
#include "lib/env/posix/testing/test_seed.h"

namespace dohle::env {
namespace {

void ObserveEach(ThreadCountPolicy& policy, double utilization, absl::Duration elapsed) {
  policy.Observe(std::vector(static_cast<size_t>(policy.threads()), utilization), elapsed);
}

TEST(ThreadCountPolicy, DoublesTheThreadsUpToTheMaximumWhileTheyAreBusy) {
  ThreadCountPolicy policy(6);
  ObserveEach(policy, 0.5, absl::Minutes(1));
  EXPECT_EQ(policy.threads(), 1);
  for (const int expected : {2, 4, 6, 6}) {
    ObserveEach(policy, 0.9, absl::Milliseconds(25));
    EXPECT_EQ(policy.threads(), expected);
  }
}

TEST(ThreadCountPolicy, HalvesTheThreadsOnlyAfterAnUninterruptedCalmPeriod) {
  ThreadCountPolicy policy(4);
  for (int i = 0; i < 2; ++i) ObserveEach(policy, 1, absl::Milliseconds(25));
  ObserveEach(policy, 0.1, absl::Milliseconds(900));
  ObserveEach(policy, 0.3, absl::Milliseconds(25));
  ObserveEach(policy, 0.1, absl::Milliseconds(900));
  EXPECT_EQ(policy.threads(), 4);
  ObserveEach(policy, 0.1, absl::Milliseconds(100));
  EXPECT_EQ(policy.threads(), 2);
}

TEST(ThreadCountPolicy, KeepsTheThreadsWhileOneOfThemIsBusy) {
  ThreadCountPolicy policy(4);
  for (int i = 0; i < 2; ++i) ObserveEach(policy, 1, absl::Milliseconds(25));
  policy.Observe(std::vector{0.7, 0.0, 0.0, 0.0}, absl::Minutes(1));
  EXPECT_EQ(policy.threads(), 4);
}

TEST(ThreadCountPolicy, DoesNotMergeTwoThreadsThatWouldBeBusyTogether) {
  ThreadCountPolicy policy(4);
  for (int i = 0; i < 2; ++i) ObserveEach(policy, 1, absl::Milliseconds(25));
  policy.Observe(std::vector{0.35, 0.0, 0.35, 0.0}, absl::Minutes(1));
  EXPECT_EQ(policy.threads(), 4);
}

TEST(ThreadCountPolicy, DoesNotMistakeTheCostOfAMoveForLoad) {
  ThreadCountPolicy policy(2);
  ObserveEach(policy, 1, absl::Milliseconds(25));
  ObserveEach(policy, 0, ThreadCountPolicy::kCalmPeriod);
  ObserveEach(policy, 1, ThreadCountPolicy::kSettlingPeriod);
  EXPECT_EQ(policy.threads(), 1);
  ObserveEach(policy, 1, absl::Milliseconds(25));
  EXPECT_EQ(policy.threads(), 2);
}

// This clock runs at a multiple of the real speed. Utilization is CPU time divided by this clock's time, so a slow
// clock makes every thread seem busy, and a fast one makes it seem idle, however loaded the machine is.
class ScaledClock : public Clock {
 public:
  int64_t WallTimeMs() const override { return 0; }
  MonotonicTime Now() const override {
    const std::lock_guard<std::mutex> lock(mutex_);
    const auto real = std::chrono::steady_clock::now();
    now_ns_ +=
        static_cast<int64_t>(speed_ * static_cast<double>((real - std::exchange(read_at_, real)).count()));
    return MonotonicTime(now_ns_);
  }
  void SetSpeed(double speed) {
    const std::lock_guard<std::mutex> lock(mutex_);
    speed_ = speed;
  }
  void Advance(absl::Duration duration) {
    const std::lock_guard<std::mutex> lock(mutex_);
    now_ns_ += absl::ToInt64Nanoseconds(duration);
  }

 private:
  mutable std::mutex mutex_;
  mutable std::chrono::steady_clock::time_point read_at_ = std::chrono::steady_clock::now();
  mutable int64_t now_ns_ = 0;
  double speed_ = 1;
};

// Returns the thread that runs `loop`.
LoopThread* ThreadOf(EventLoop& loop) {
  std::promise<LoopThread*> thread;
  loop.Post([&] { thread.set_value(LoopThread::Current()); });
  return thread.get_future().get();
}

void KeepBusy(EventLoop& loop, const std::atomic<bool>& busy) {
  if (busy) loop.Post([&] { KeepBusy(loop, busy); });
}

TEST(LoopGroup, SpreadsItsLoopsUnderLoadAndGathersThemAfterwards) {
  std::atomic<bool> busy = true;
  ScaledClock clock;
  clock.SetSpeed(0);
  LoopGroup group(clock, 2, /*adaptive=*/true);
  EventLoop& first = *group.loops()[0];
  EventLoop& second = *group.loops()[1];
  group.Start();
  EXPECT_EQ(ThreadOf(first), ThreadOf(second));
  KeepBusy(second, busy);
  clock.SetSpeed(0.1);
  while (ThreadOf(first) == ThreadOf(second)) continue;
  busy = false;
  clock.SetSpeed(100);
  while (ThreadOf(first) != ThreadOf(second)) continue;
}

TEST(LoopGroup, SpreadsItsLoopsAfterATurnHasBlocked) {
  ScaledClock clock;
  clock.SetSpeed(0);
  LoopGroup group(clock, 2, /*adaptive=*/true);
  EventLoop& first = *group.loops()[0];
  EventLoop& second = *group.loops()[1];
  group.Start();
  LoopThread* const shared = ThreadOf(first);
  // Like a throttled write, the turn lasts long but needs almost no CPU time.
  second.Post([&clock] { clock.Advance(absl::Seconds(10)); });
  while (ThreadOf(second) == shared) continue;
  EXPECT_EQ(ThreadOf(first), shared);
  EXPECT_EQ(shared->StalledTime(), absl::Seconds(10));
}

TEST(LoopGroup, PausesAllThreadsWhileOneIsBlocked) {
  ScaledClock clock;
  clock.SetSpeed(0);
  LoopGroup group(clock, 3, /*adaptive=*/false);
  group.Start();
  std::promise<void> blocked;
  std::promise<void> release;
  group.loops()[0]->Post([&] {
    blocked.set_value();
    release.get_future().get();
  });
  blocked.get_future().get();
  while (group.paused_threads() < 2) {
    clock.Advance(LoopGroup::kMaxTurn);
    for (const auto& loop : group.loops()) loop->Post([] {});
  }
  // The paused threads must not wait for each other, however long their pause lasts.
  clock.Advance(LoopGroup::kMaxTurn);
  release.set_value();
  while (group.paused_threads() > 0) continue;
  for (const auto& loop : group.loops()) EXPECT_NE(ThreadOf(*loop), nullptr);
  group.Stop();
}

// Moves each loop to a random thread at every review.
class RandomPlacement final : public LoopThread::Placement {
 public:
  MonotonicTime Review(const LoopThread&, MonotonicTime now) override { return now; }
  LoopThread& ThreadFor(const EventLoop&, size_t, LoopThread& current) override {
    const std::lock_guard<std::mutex> lock(mutex_);
    LoopThread& target = *threads[random_() % threads.size()];
    if (&target != &current) ++moves;
    return target;
  }

  std::vector<std::unique_ptr<LoopThread>> threads;
  std::atomic<int> moves{0};

 private:
  std::mutex mutex_;
  std::mt19937_64 random_{TestSeed()};
};

// Returns every byte to the peer. With each byte, it also posts a numbered item to `other` and starts a timer.
Task<void> Echo(EventLoop* loop, int fd, EventLoop* other, std::atomic<int>* finished) {
  loop->connections.fetch_add(1);
  PosixConnection connection(*loop, UniqueFd(fd), {});
  const auto received = std::make_shared<int>(0);
  char byte = 0;
  for (int sent = 0; (co_await ReadExactly(connection, &byte, 1)).ok(); ++sent) {
    EXPECT_EQ(Executor::Current(), loop);
    other->Post([=] {
      EXPECT_EQ(Executor::Current(), other);
      EXPECT_EQ((*received)++, sent);
      ++*finished;
    });
    loop->RunAfter(absl::Milliseconds(1), [=] {
      EXPECT_EQ(Executor::Current(), loop);
      ++*finished;
    });
    EXPECT_TRUE((co_await WriteAll(connection, {&byte, 1})).ok());
  }
}

TEST(LoopThread, MovingLoopsLoseNoEventOrTimerAndKeepTheOrderOfPosts) {
  constexpr size_t kLoops = 3;
  std::cout << "DOHLE_SEED=" << TestSeed() << "\n";
  ScaledClock clock;
  clock.SetSpeed(300);
  std::atomic<int> finished{0};
  RandomPlacement placement;
  std::vector<std::unique_ptr<EventLoop>> loops;
  for (size_t i = 0; i < kLoops; ++i) {
    LoopThread& thread = *placement.threads.emplace_back(std::make_unique<LoopThread>(clock, 0, &placement));
    thread.Add(*loops.emplace_back(std::make_unique<EventLoop>(clock, thread)));
  }
  std::vector<UniqueFd> peers;
  for (size_t i = 0; i < kLoops; ++i) {
    int ends[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    ASSERT_EQ(::fcntl(ends[0], F_SETFL, 0), 0);
    peers.emplace_back(ends[0]);
    Spawn(*loops[i], Echo(loops[i].get(), ends[1], loops[(i + 1) % kLoops].get(), &finished));
  }
  for (const auto& thread : placement.threads) thread->Start();
  int expected = 0;
  for (; expected < 20'000 || placement.moves < 2000; expected += 2 * kLoops) {
    char byte = 'x';
    for (const UniqueFd& peer : peers) EXPECT_EQ(::write(peer.get(), &byte, 1), 1);
    for (const UniqueFd& peer : peers) EXPECT_EQ(::read(peer.get(), &byte, 1), 1);
  }
  while (finished < expected) std::this_thread::yield();
  for (const auto& thread : placement.threads) thread->Stop();
  EXPECT_EQ(finished, expected);
}

}  // namespace
}  // namespace dohle::env
