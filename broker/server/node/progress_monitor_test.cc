#include "broker/server/node/progress_monitor.h"

#include <gtest/gtest.h>

#include "lib/env/sim/sim_file_system.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

class ProgressMonitorTest : public ::testing::Test {
 protected:
  ProgressMonitorTest() {
    monitor_.Start([this](const std::string&) { return offline_; });
  }
  void SetDiskDelay(absl::Duration delay) { node_.SetBlockingDelay(delay, delay); }
  bool HangsWithin(absl::Duration time) {
    return world_.RunUntil([this] { return monitor_.DiskHangs(); }, time);
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  bool offline_ = false;
  ProgressMonitor monitor_{node_.env(), {"/data"}};
};

TEST_F(ProgressMonitorTest, SlowDiskDoesNotHang) {
  SetDiskDelay(absl::Seconds(25));
  EXPECT_FALSE(HangsWithin(absl::Minutes(5)));
}

TEST_F(ProgressMonitorTest, ReportsAHangingDiskUntilItResponds) {
  SetDiskDelay(absl::Seconds(60));
  ASSERT_TRUE(HangsWithin(absl::Seconds(36)));
  EXPECT_EQ(Message(monitor_.Check()), "the disk of /data does not respond");
  world_.RunFor(absl::Seconds(31));
  EXPECT_TRUE(monitor_.Check().ok());
}

TEST_F(ProgressMonitorTest, ABlockedWriteHangsSoonerThanASync) {
  // The time passes inside the call, as it does for a thread that is blocked.
  struct FrozenFileSystem : env::SimFileSystem {
    using env::SimFileSystem::SimFileSystem;
    StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
      while_blocked();
      return env::SimFileSystem::Open(path, mode);
    }
    std::function<void()> while_blocked;
  } files(node_.disk(), node_.env().clock);
  struct ManualPool : env::BlockingPool {
    void Submit(absl::AnyInvocable<void()> work) override { submitted = std::move(work); }
    absl::AnyInvocable<void()> submitted;
  } pool;
  env::Env& real = node_.env();
  env::Env frozen{real.clock, real.random, files, real.transport, pool, real.executors};
  ProgressMonitor monitor(frozen, {"/data"});
  monitor.Start([](const std::string&) { return false; });
  ASSERT_TRUE(world_.RunUntil([&] { return pool.submitted != nullptr; }));
  files.while_blocked = [&] {
    world_.RunFor(absl::Seconds(8));
    EXPECT_FALSE(monitor.DiskHangs());
    world_.RunFor(absl::Seconds(2));
    EXPECT_TRUE(monitor.DiskHangs());
  };
  pool.submitted();
  EXPECT_FALSE(monitor.DiskHangs());
  node_.Crash(env::SimNode::CrashKind::kProcess);
}

TEST_F(ProgressMonitorTest, IgnoresAnOfflineDirectory) {
  SetDiskDelay(absl::Hours(1));
  ASSERT_TRUE(HangsWithin(absl::Seconds(36)));
  offline_ = true;
  world_.RunFor(absl::Seconds(2));
  EXPECT_FALSE(HangsWithin(absl::Minutes(5)));
}

}  // namespace
}  // namespace dohle::server
