#include "broker/storage/registry/recovered_tail.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::storage {
namespace {

constexpr int kRecords = 3;

class RecoveredTailTest : public ::testing::Test {
 protected:
  RecoveredTailTest() {
    config_.flush_messages = 1;
    EXPECT_TRUE(file_system().CreateDirectories("/d").ok());
    EXPECT_TRUE(file_system().SyncDirectory("/").ok());
  }
  env::FileSystem& file_system() { return node_.env().file_system; }
  void Open(int count) {
    logs_.clear();
    for (int i = 0; i < count; ++i) {
      LogOpenOptions options;
      options.file_system = &file_system();
      options.directory = fmt::format("/d/t-{}", i);
      options.partition = {"t", PartitionIndex(i)};
      options.config = std::make_shared<LogConfig>(config_);
      EXPECT_TRUE(file_system().CreateDirectories(options.directory).ok());
      logs_.push_back(*Log::Open(options));
    }
  }
  // Leaves `count` logs in the state of a process that has died between the appends and their flushes.
  void LeaveTails(int count) {
    Open(count);
    for (const auto& log : logs_) {
      std::string batch = testing::SimpleBatch(kRecords);
      ASSERT_TRUE(log->Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(0), 1).ok());
    }
    node_.Crash(env::SimNode::CrashKind::kProcess);
    node_.Restart();
    Open(count);
  }
  std::vector<Status> Flush(env::FileSystemSyncer* together) {
    std::vector<Log*> logs;
    for (const auto& log : logs_) logs.push_back(log.get());
    return FlushRecoveredTails(logs, together, 2);
  }
  // The check is repeated, because the simulated disk may keep unflushed data by chance.
  void ExpectSafe(bool together, int count) {
    for (int round = 0; round < 10; ++round) {
      LeaveTails(count);
      auto whole = *file_system().OpenSyncer("/d");
      for (const Status& flushed : Flush(together ? whole.get() : nullptr))
        EXPECT_TRUE(flushed.ok()) << flushed;
      for (const auto& log : logs_) EXPECT_EQ(SafeEndOffset(*log), log->log_end_offset());
      const Offset end = logs_.front()->log_end_offset();
      logs_.clear();
      node_.Crash(env::SimNode::CrashKind::kPower);
      node_.Restart();
      Open(count);
      for (const auto& log : logs_) EXPECT_EQ(log->log_end_offset(), end) << log->directory();
    }
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node-1");
  LogConfig config_;
  std::vector<std::unique_ptr<Log>> logs_;
};

TEST_F(RecoveredTailTest, SurvivesPowerFailure) { ExpectSafe(false, 2); }

TEST_F(RecoveredTailTest, FlushesManyLogsWithOneFileSystemSync) { ExpectSafe(true, 20); }

TEST_F(RecoveredTailTest, SkipsFlushWhenFlushMessagesIsNotReached) {
  config_.flush_messages = kRecords + 1;
  LeaveTails(1);
  EXPECT_EQ(SafeEndOffset(*logs_.front()), Offset(kRecords));
  for (const Status& flushed : Flush(nullptr)) EXPECT_TRUE(flushed.ok());
  EXPECT_EQ(logs_.front()->recovery_point(), Offset(0));
}

TEST_F(RecoveredTailTest, FailedSyncDoesNotAdvanceSafeEndOffset) {
  LeaveTails(2);
  node_.disk().AddFault({.pattern = "/d/t-1/*.log", .op = env::DiskOp::kSync});
  const std::vector<Status> flushed = Flush(nullptr);
  EXPECT_TRUE(flushed[0].ok());
  EXPECT_TRUE(env::IsDeviceFailure(flushed[1]));
  EXPECT_EQ(SafeEndOffset(*logs_[1]), Offset(0));
}

}  // namespace
}  // namespace dohle::storage
