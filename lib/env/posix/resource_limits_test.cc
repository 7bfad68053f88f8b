#include "lib/env/posix/resource_limits.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/unique_fd.h"
#include "lib/env/run_and_wait.h"

namespace dohle::env {
namespace {

class ResourceLimitsTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }

  std::string root_ = testing::TempDir() + "limits.XXXXXX";
};

TEST_F(ResourceLimitsTest, FindsNoLimitsWithoutControlGroups) {
  const ResourceLimits limits = ReadResourceLimits(root_);
  EXPECT_EQ(limits.cores, std::nullopt);
  EXPECT_EQ(limits.memory_bytes, std::nullopt);
}

TEST_F(ResourceLimitsTest, TakesTheLowestLimitOfAllAncestorsInVersion2) {
  Write("/proc/self/cgroup", "0::/pods/broker\n");
  Write("/sys/fs/cgroup/pods/cpu.max", "250000 100000\n");
  Write("/sys/fs/cgroup/pods/memory.max", "2147483648\n");
  Write("/sys/fs/cgroup/pods/broker/cpu.max", "max 100000\n");
  Write("/sys/fs/cgroup/pods/broker/memory.max", "1073741824\n");
  const ResourceLimits limits = ReadResourceLimits(root_);
  EXPECT_EQ(limits.cores, 2.5);
  EXPECT_EQ(limits.memory_bytes, int64_t{1} << 30);
}

TEST_F(ResourceLimitsTest, ReadsTheTopOfAContainersMountInVersion1) {
  Write("/proc/self/cgroup", "4:cpu,cpuacct:/docker/abc\n3:memory:/docker/abc\nnot a group\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000\n");
  Write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n");
  Write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  const ResourceLimits limits = ReadResourceLimits(root_);
  EXPECT_EQ(limits.cores, 0.5);
  EXPECT_EQ(limits.memory_bytes, std::nullopt);
}

TEST(ReadProcessorTimes, CountsTheWorkOfAnEventLoop) {
  if (!std::filesystem::exists("/proc/self/schedstat"))
    GTEST_SKIP() << "The kernel has no scheduler statistics.";
  PosixEnv posix({.event_loops = 1, .io_threads = 1, .own_process = false});
  posix.Start();
  Executor& loop = *posix.env().executors.front();
  const auto work = [](const Executor& executor) -> Task<void> {
    while (executor.BusyTime() < absl::Milliseconds(50)) continue;
    co_return;
  };
  RunAndWait(loop, work(loop));
  const ProcessorTimes times = ReadProcessorTimes(1);
  EXPECT_GE(times.used, absl::Milliseconds(50));
  ASSERT_EQ(times.runnable_loops.size(), 1U);
  EXPECT_GE(times.runnable_loops.begin()->second, absl::Milliseconds(40));
  EXPECT_TRUE(ReadProcessorTimes(0).runnable_loops.empty());
  posix.Stop();
}

TEST(UsableCores, RoundsTheLimitUpAndNeverExceedsTheMachine) {
  const int all = UsableCores({});
  EXPECT_EQ(UsableCores({.cores = 0.1}), 1);
  EXPECT_EQ(UsableCores({.cores = 1.1}), std::min(all, 2));
  EXPECT_EQ(UsableCores({.cores = 1e6}), all);
}

TEST_F(ResourceLimitsTest, AnEnlargedPipeAcceptsAMebibyteThatIsNotRead) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_NONBLOCK | O_CLOEXEC), 0);
  const UniqueFd read_end(ends[0]);
  const UniqueFd write_end(ends[1]);
  EnlargePipe(write_end.get());
  const std::string text(1 << 20, 'x');
  EXPECT_EQ(::write(write_end.get(), text.data(), text.size()), static_cast<ssize_t>(text.size()));
}

}  // namespace
}  // namespace dohle::env
