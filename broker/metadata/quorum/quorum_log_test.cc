#include "broker/metadata/quorum/quorum_log.h"

#include <gtest/gtest.h>

#include "broker/metadata/quorum/testing/test_quorum_log.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::metadata {
namespace {

using QuorumLogTest = QuorumLogFixture;

TEST_F(QuorumLogTest, BatchThatExtendsBeyondTheLogIsDamage) {
  ASSERT_TRUE(quorum_log.AppendLeaderChange({LeaderEpoch(1)}, {}).ok());
  constexpr uint64_t kLowByteOfLastOffsetDelta = 26;
  ASSERT_TRUE(sim_node.disk().Corrupt("/data/__cluster_metadata-0/00000000000000000000.log",
                                      kLowByteOfLastOffsetDelta));
  const MetadataStore::Sink ignore = [](const kafka::RecordBatchView&) { return OkStatus(); };
  EXPECT_EQ(quorum_log.store().Read(Offset(0), Offset(1), 1000, ignore).status().code(),
            StatusCode::kDataLoss);
}

TEST_F(QuorumLogTest, VotersFollowAppendsAndTruncations) {
  raft::VoterSet voters;
  voters.voters.push_back({{NodeId(1), DirectoryId(7, 1)}, {{"CONTROLLER", "one", 9093}}});
  ASSERT_TRUE(quorum_log.AppendLeaderChange({LeaderEpoch(1)}, {}).ok());
  ASSERT_TRUE(quorum_log.AppendVoters({voters, 1}, LeaderEpoch(1)).ok());
  EXPECT_EQ(quorum_log.LatestVoters().voters, voters);
  EXPECT_EQ(quorum_log.LatestVoters().offset, Offset(1));
  const std::string batch = *quorum_log.store().ReadBytes(Offset(1), Offset(3), 1000);

  const auto truncated = env::RunInWorld(world, *node.executors[0], quorum_log.TruncateTo(Offset(1)));
  EXPECT_TRUE(truncated->ok());
  EXPECT_TRUE(quorum_log.LatestVoters().voters.voters.empty());

  const auto changes = quorum_log.AppendFetched(batch, LeaderEpoch(1));
  ASSERT_TRUE(changes.ok());
  ASSERT_EQ(changes->size(), 1u);
  EXPECT_EQ(changes->front().voters, voters);
  EXPECT_EQ(quorum_log.AppendFetched(batch, LeaderEpoch(1)).status().code(), StatusCode::kInvalidArgument)
      << "the batch no longer continues the log";
}

TEST_F(QuorumLogTest, WritesLeaveTheEventLoopWhileTheDiskIsSlow) {
  env::Executor& loop = *node.executors[0];
  const auto writes_on_loop_after_sync = [&](absl::Duration sync_time) {
    sim_node.SetBlockingDelay(sync_time, sync_time);
    EXPECT_TRUE(env::RunInWorld(world, loop, quorum_log.Sync(quorum_log.PlanProgress()))->ok());
    bool on_loop = false;
    const auto write = [&] {
      on_loop = env::Executor::Current() == &loop;
      return DataLossError("failed");
    };
    EXPECT_TRUE(absl::IsDataLoss(*env::RunInWorld(world, loop, quorum_log.RunWrite(write))));
    return on_loop;
  };
  EXPECT_TRUE(writes_on_loop_after_sync(absl::Milliseconds(1)));
  EXPECT_FALSE(writes_on_loop_after_sync(absl::Milliseconds(50)));
  EXPECT_FALSE(writes_on_loop_after_sync(absl::Milliseconds(1)));
  world.RunFor(absl::Seconds(10));
  EXPECT_TRUE(writes_on_loop_after_sync(absl::Milliseconds(1)));
}

TEST_F(QuorumLogTest, DiskRemainsSlowDuringALongSync) {
  env::Executor& loop = *node.executors[0];
  sim_node.SetBlockingDelay(absl::Seconds(20), absl::Seconds(20));
  EXPECT_TRUE(env::RunInWorld(world, loop, quorum_log.Sync(quorum_log.PlanProgress()))->ok());
  const auto synced = env::Begin(loop, quorum_log.Sync(quorum_log.PlanProgress()));
  world.RunFor(absl::Seconds(10));
  const auto write = [&] {
    EXPECT_NE(env::Executor::Current(), &loop);
    return OkStatus();
  };
  EXPECT_TRUE(env::RunInWorld(world, loop, quorum_log.RunWrite(write))->ok());
  EXPECT_TRUE(world.RunUntil([&] { return synced->has_value(); }, absl::Seconds(30)));
}

class QuorumLogTruncationTest : public QuorumLogFixture {
 protected:
  // Appends a LeaderChange record, and a batch that sets the voters at the offsets 1 and 2.
  void AppendVoters() {
    raft::VoterSet voters;
    voters.voters.push_back({{NodeId(1), DirectoryId(7, 1)}, {{"CONTROLLER", "one", 9093}}});
    ASSERT_TRUE(quorum_log.AppendLeaderChange({LeaderEpoch(1)}, {}).ok());
    ASSERT_TRUE(quorum_log.AppendVoters({voters, 1}, LeaderEpoch(1)).ok());
  }
};

TEST_F(QuorumLogTruncationTest, RemovesTheVotersOfABatchThatContainsTheOffset) {
  AppendVoters();
  EXPECT_TRUE(env::RunInWorld(world, *node.executors[0], quorum_log.TruncateTo(Offset(2)))->ok());
  EXPECT_EQ(quorum_log.store().end_offset(), Offset(1));
  EXPECT_EQ(quorum_log.LatestVoters().offset, kNoOffset);
}

TEST_F(QuorumLogTruncationTest, VotersMatchTheLogAfterADiskError) {
  AppendVoters();
  sim_node.disk().AddFault(
      {quorum_log.store().directory(), env::DiskOp::kSync, env::DiskFaultKind::kNoSpace});
  (void)env::RunInWorld(world, *node.executors[0], quorum_log.TruncateTo(Offset(1)));
  EXPECT_LT(quorum_log.LatestVoters().offset, quorum_log.store().end_offset());
}

}  // namespace
}  // namespace dohle::metadata
