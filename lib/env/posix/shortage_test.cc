// The linker redirects two functions of the C library to this file, so that the tests can make them fail.

#include "lib/env/posix/shortage.h"

#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <latch>

#include "lib/env/posix/loop_thread.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/thread_pool.h"

namespace {

// The number of further calls that fail.
std::atomic<int> g_refused_threads{0};
std::atomic<int> g_refused_watches{0};

bool Refuses(std::atomic<int>& remaining) { return remaining > 0 && remaining-- > 0; }

}  // namespace

// NOLINTBEGIN: The linker prescribes these names.
extern "C" {
int __real_pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*);
int __real_epoll_ctl(int, int, int, epoll_event*);

int __wrap_pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                          void* argument) {
  return Refuses(g_refused_threads) ? EAGAIN : __real_pthread_create(thread, attributes, run, argument);
}

int __wrap_epoll_ctl(int epoll, int operation, int fd, epoll_event* event) {
  if (operation != EPOLL_CTL_ADD || !Refuses(g_refused_watches))
    return __real_epoll_ctl(epoll, operation, fd, event);
  errno = ENOSPC;
  return -1;
}
}
// NOLINTEND

namespace dohle::env {
namespace {

class ShortageTest : public testing::Test {
 protected:
  ~ShortageTest() override { g_refused_threads = g_refused_watches = 0; }

  PosixEnv posix_{{.event_loops = 1, .io_threads = 1, .own_process = false}};
};

void SubmitAgainAndAgain(ThreadPool& pool) {
  pool.Submit([&pool] { SubmitAgainAndAgain(pool); });
}

TEST_F(ShortageTest, PoolsWithoutThreadsTakeTurnsOnTheReserve) {
  posix_.Start();
  g_refused_threads = INT32_MAX;
  std::latch done(100);
  ThreadPool busy(1), other(4);
  SubmitAgainAndAgain(busy);
  for (int i = 0; i < 100; ++i) other.Submit([&] { done.count_down(); });
  done.wait();
  EXPECT_LT(g_refused_threads, INT32_MAX);
}

TEST_F(ShortageTest, APoolGetsItsOwnThreadWhenTheShortageHasEnded) {
  posix_.Start();
  g_refused_threads = INT32_MAX;
  std::latch began(1), release(1), done(1);
  ThreadPool blocked(1), other(1);
  blocked.Submit([&] {
    began.count_down();
    release.wait();
  });
  began.wait();
  g_refused_threads = 0;
  other.Submit([&] { done.count_down(); });
  done.wait();
  release.count_down();
}

TEST_F(ShortageTest, ANewEventLoopWaitsForItsResources) {
  g_refused_watches = 2;
  PosixEnv second({.event_loops = 1, .io_threads = 1, .own_process = false});
  EXPECT_EQ(g_refused_watches, 0);
  g_refused_threads = 2;
  second.Start();
  EXPECT_EQ(g_refused_threads, 0);
}

// Counts `seen` down when its descriptor is readable.
class ReadableEvent final : public EventLoop::Handler {
 public:
  void OnEvents(uint32_t events) override {
    uint64_t count = 0;
    if ((events & EPOLLIN) != 0 && ::read(fd.get(), &count, sizeof(count)) > 0) seen.count_down();
  }

  const UniqueFd fd{::eventfd(1, EFD_NONBLOCK)};
  std::latch seen{1};
};

TEST_F(ShortageTest, AnEventArrivesAfterALackOfWatches) {
  ReadableEvent event;
  auto& loop = static_cast<EventLoop&>(*posix_.env().executors[0]);
  posix_.Start();
  g_refused_watches = 3;
  loop.Post([&] { EXPECT_TRUE(loop.Watch(event.fd.get(), &event)); });
  event.seen.wait();
  EXPECT_EQ(g_refused_watches, 0);
  posix_.Stop();
}

TEST_F(ShortageTest, ALoopArrivesOnItsThreadDespiteALackOfWatches) {
  ReadableEvent event;
  LoopThread thread(posix_.env().clock, 0, nullptr);
  EventLoop loop(posix_.env().clock, thread);
  ASSERT_TRUE(loop.Watch(event.fd.get(), &event));
  g_refused_watches = 3;
  thread.Add(loop);
  thread.Start();
  event.seen.wait();
  thread.Stop();
}

}  // namespace
}  // namespace dohle::env
