#include "lib/env/auto_reset_event.h"

#include <gtest/gtest.h>

#include <future>

#include "lib/env/posix/posix_env.h"

namespace dohle::env {
namespace {

Task<void> Hear(AutoResetEvent* wake_up, absl::Duration timeout, int times, std::promise<void>* done) {
  for (int i = 0; i < times; ++i) co_await wake_up->WaitFor(timeout);
  done->set_value();
}

class AutoResetEventTest : public testing::Test {
 protected:
  AutoResetEventTest() : posix_({.event_loops = 1, .io_threads = 1, .own_process = false}) { posix_.Start(); }
  void Start(absl::Duration timeout, int times = 1) {
    Spawn(*posix_.env().executors[0], Hear(&wake_up_, timeout, times, &done_));
  }
  // The limit only detects a hang.
  bool Ended() { return done_.get_future().wait_for(std::chrono::minutes(1)) == std::future_status::ready; }
  AutoResetEvent wake_up_;
  std::promise<void> done_;
  PosixEnv posix_;
};

TEST_F(AutoResetEventTest, RemembersSignalSentBeforeWait) {
  wake_up_.Notify();
  wake_up_.Notify();
  Start(absl::InfiniteDuration());
  EXPECT_TRUE(Ended());
}

TEST_F(AutoResetEventTest, SignalEndsWait) {
  Start(absl::InfiniteDuration());
  wake_up_.Notify();
  EXPECT_TRUE(Ended());
}

TEST_F(AutoResetEventTest, WaitEndsAfterTimeout) {
  Start(absl::Milliseconds(1), 3);
  EXPECT_TRUE(Ended());
}

}  // namespace
}  // namespace dohle::env
