#include "broker/server/metrics/busy_time.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class BusyTimeTest : public ::testing::Test {
 protected:
  BusyTimeTest() { busy_.Observe(now_, times_); }

  // Lets `seconds` pass, and takes a reading.
  void Pass(double seconds) {
    now_ = now_ + absl::Seconds(seconds);
    totals_ = busy_.Observe(now_, times_);
  }
  double processor_seconds() const { return absl::ToDoubleSeconds(totals_.processor); }
  double disk_seconds() const { return absl::ToDoubleSeconds(totals_.disk); }

  env::MonotonicTime now_;
  ResourceTimes times_{.processor = {.cores = 8, .used = absl::Seconds(3), .runnable_loops = {{7, {}}}},
                       .disks = {absl::Seconds(5), absl::Seconds(0)}};
  BusyTime busy_;
  BusyTime::Totals totals_;
};

TEST_F(BusyTimeTest, RelatesTheCpuTimeToTheCurrentLimit) {
  times_.processor.used += absl::Seconds(20);
  Pass(10);
  EXPECT_NEAR(processor_seconds(), 2.5, 1e-6);
  times_.processor.cores = 0.1;
  times_.processor.used += absl::Seconds(0.6);
  Pass(10);
  EXPECT_NEAR(processor_seconds(), 8.5, 1e-6);
  times_.processor.used += absl::Seconds(1.1);
  Pass(10);
  EXPECT_NEAR(processor_seconds(), 18.5, 1e-6) << "The rate must not exceed 1.";
}

TEST_F(BusyTimeTest, OneLoopCountsOnlyIfItIsHardlyEverIdle) {
  times_.processor.used += absl::Seconds(6);
  times_.processor.runnable_loops[7] += absl::Seconds(6);
  Pass(10);
  EXPECT_NEAR(processor_seconds(), 0.75, 1e-6);
  // Other processes take the cores, so the loop waits for most of the time.
  times_.processor.used += absl::Seconds(2);
  times_.processor.runnable_loops[7] += absl::Seconds(10);
  Pass(10);
  EXPECT_NEAR(processor_seconds(), 10.75, 1e-6);
}

TEST_F(BusyTimeTest, FrequentReadingsDoNotCutOffTheBurstsOfAControlGroup) {
  times_.processor.cores = 0.1;
  for (int i = 0; i < 1000; ++i) {
    if (i % 10 == 0) times_.processor.used += absl::Milliseconds(8);
    const double before = processor_seconds();
    Pass(0.01);
    EXPECT_GE(processor_seconds(), before);
  }
  EXPECT_NEAR(processor_seconds(), 8, 0.1);
}

TEST_F(BusyTimeTest, FollowsTheBusiestDiskOfEachInterval) {
  times_.disks[0] += absl::Seconds(9);
  times_.disks[1] += absl::Seconds(1);
  Pass(10);
  EXPECT_EQ(disk_seconds(), 9);
  times_.disks[1] += absl::Seconds(4);
  Pass(10);
  EXPECT_EQ(disk_seconds(), 13);
}

}  // namespace
}  // namespace dohle::server
