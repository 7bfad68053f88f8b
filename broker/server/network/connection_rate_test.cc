#include "broker/server/network/connection_rate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

namespace dohle::server {
namespace {

class ConnectionRateTest : public testing::Test {
 protected:
  // Returns how many connections are served within `time` if another connection is always waiting.
  int ServedWithin(absl::Duration time, int64_t per_second) {
    const env::MonotonicTime end = now_ + time;
    for (int served = 0;; ++served) {
      if (!turn_) turn_ = rate_.Take(per_second, windows_, now_);
      if (*turn_ > end) {
        now_ = end;
        return served;
      }
      now_ = std::max(now_, *turn_);
      turn_.reset();
    }
  }

  RateWindows windows_;
  ConnectionRate rate_;
  env::MonotonicTime now_{1'000'000'000'000};
  std::optional<env::MonotonicTime> turn_;  // The admission time of the waiting connection.
};

TEST_F(ConnectionRateTest, EnforcesAverageRate) {
  EXPECT_EQ(ServedWithin(absl::ZeroDuration(), 20), 200)
      << "The allowance of the previous ten windows is available.";
  EXPECT_EQ(ServedWithin(absl::Seconds(100), 20), 2000);
  now_ = now_ + absl::Hours(1);
  EXPECT_EQ(ServedWithin(absl::ZeroDuration(), 20), 201)
      << "The allowance is capped, and one connection was waiting.";
}

TEST_F(ConnectionRateTest, NewRateAppliesToNextConnection) {
  EXPECT_EQ(ServedWithin(absl::Seconds(10), 1), 20);
  EXPECT_EQ(ServedWithin(absl::Seconds(10), 1000), 9001);
  EXPECT_EQ(ServedWithin(absl::Seconds(10), 10), 100);
}

TEST_F(ConnectionRateTest, DelayIsAtMostOneWindow) {
  windows_ = {2, absl::Seconds(3)};
  EXPECT_EQ(ServedWithin(absl::ZeroDuration(), 0), 1);
  EXPECT_EQ(ServedWithin(absl::Seconds(30), 0), 10);
}

TEST_F(ConnectionRateTest, DoesNotThrottleWithoutLimit) {
  for (int i = 0; i < 100'000; ++i) ASSERT_LE(rate_.Take(INT32_MAX, windows_, now_), now_);
}

}  // namespace
}  // namespace dohle::server
