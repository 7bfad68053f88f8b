#include "broker/server/node/silence_timer.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class SilenceTimerTest : public testing::Test {
 protected:
  void PingAfter(int64_t gap_ms) {
    now_ = now_ + absl::Milliseconds(gap_ms);
    timer_.OnPing(now_);
  }
  // Runs the checks until the verdict, and returns how long that took. The first check that is due after
  // `stall_after_ms` runs `stall_ms` late.
  int64_t MsUntilVerdict(int64_t stall_after_ms = 0, int64_t stall_ms = 0) {
    const env::MonotonicTime began = now_;
    for (auto due = timer_.Check(now_, now_); due.has_value(); due = timer_.Check(*due, now_)) {
      now_ = *due;
      if (now_ - began < absl::Milliseconds(stall_after_ms)) continue;
      now_ = now_ + absl::Milliseconds(stall_ms);
      stall_ms = 0;
    }
    return absl::ToInt64Milliseconds(now_ - began);
  }

  env::MonotonicTime now_{1'000'000'000};
  SilenceTimer timer_{now_};
};

TEST_F(SilenceTimerTest, ReportsSilenceAfterRegularPings) {
  for (int i = 0; i < 10; ++i) PingAfter(250);
  EXPECT_EQ(MsUntilVerdict(), 1400);
}

TEST_F(SilenceTimerTest, StartsAgainAfterItsOwnThreadHasStalled) {
  EXPECT_EQ(MsUntilVerdict(1300, 60'000), 1300 + 60'000 + 1400);
}

TEST_F(SilenceTimerTest, IgnoresOrdinarySchedulingDelays) { EXPECT_EQ(MsUntilVerdict(700, 150), 1400); }

TEST_F(SilenceTimerTest, ToleratesTwiceARecentGap) {
  PingAfter(1200);
  for (int i = 0; i < 200; ++i) PingAfter(250);
  EXPECT_EQ(MsUntilVerdict(), 2400);
}

TEST_F(SilenceTimerTest, ForgetsAGapAfterAMinute) {
  PingAfter(1200);
  for (int i = 0; i < 240; ++i) PingAfter(250);
  EXPECT_EQ(MsUntilVerdict(), 1400);
}

TEST_F(SilenceTimerTest, AnOutageDoesNotDelayTheNextVerdict) {
  PingAfter(10'000);
  EXPECT_EQ(MsUntilVerdict(), 1400);
}

TEST_F(SilenceTimerTest, NodeIsOverdueAfterTwoMissedPings) {
  EXPECT_FALSE(timer_.IsOverdue(now_ + absl::Milliseconds(749)));
  EXPECT_TRUE(timer_.IsOverdue(now_ + absl::Milliseconds(750)));
}

}  // namespace
}  // namespace dohle::server
