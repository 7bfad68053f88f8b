#include "broker/server/metrics/process_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

TEST(ProcessMetricsTest, SupportsMachinesWithManyProcessorsAndLargePages) {
  env::SimWorld world(1);
  env::FileSystem& file_system = world.AddNode("node").env().file_system;
  ASSERT_TRUE(file_system.CreateDirectories("/proc/self").ok());
  // The process started 300 ticks after the boot, and has 10 resident pages of 64 KiB.
  ASSERT_TRUE(file_system
                  .WriteFileAtomically("/proc/self/stat",
                                       "1 (dohle) S 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 4 0 300 9000 10 0\n")
                  .ok());
  ASSERT_TRUE(
      file_system.WriteFileAtomically("/proc/self/status", "Name:\tdohle\nVmRSS:\t     640 kB\n").ok());
  ASSERT_TRUE(
      file_system.WriteFileAtomically("/proc/stat", "intr " + std::string(20'000, '0') + "\nbtime 1000\n")
          .ok());

  metrics::Exposition out;
  WriteProcessMetrics(file_system, out);
  EXPECT_THAT(out.text(), ::testing::HasSubstr("\nprocess_start_time_seconds 1003\n"));
  EXPECT_THAT(out.text(), ::testing::HasSubstr("\nprocess_resident_memory_bytes 655360\n"));
}

}  // namespace
}  // namespace dohle::server
