// Tests simulated quorums whose members have full or slow disks.
#include <gtest/gtest.h>

#include "broker/metadata/testing/test_quorum.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {
namespace {

using testing::TestQuorum;
using testing::TestQuorumOptions;
using CrashKind = env::SimNode::CrashKind;

TEST(KraftLogDisk, VoterWithFullDiskVotesAgainWhenSpaceIsFreed) {
  env::SimWorld world(16);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  const size_t first = *quorum.Leader();
  const size_t full = (first + 1) % 3;
  env::SimDisk& disk = quorum.node(full).disk();
  disk.set_capacity(disk.used_bytes());
  quorum.Crash(first, CrashKind::kProcess);
  world.RunFor(absl::Seconds(10));
  EXPECT_FALSE(quorum.Leader()) << "one of the two voters can neither vote nor lead";
  EXPECT_FALSE(quorum.log(full).Describe().failed);

  // The other two voters form a majority, and the voter with the full disk still learns of the new leader.
  quorum.Start(first);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_NE(*quorum.Leader(), full);
  const NodeId leader(static_cast<int32_t>(*quorum.Leader()) + 1);
  EXPECT_TRUE(world.RunUntil([&] { return quorum.log(full).leader()->id == leader; }, absl::Seconds(10)));

  disk.set_capacity(uint64_t{1} << 40);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10)) << "the node's vote is needed";
}

TEST(KraftLogDisk, ElectedVoterWithFullDiskStepsDown) {
  env::SimWorld world(17);
  TestQuorum quorum(world, {.voters = 5});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.set_writing(false);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  // Two of the followers can store a vote, but cannot append the first record of a new leader.
  std::vector<size_t> full;
  for (size_t i = 0; i < 5 && full.size() < 2; ++i) {
    if (i != *quorum.Leader()) full.push_back(i);
  }
  for (const size_t i : full) {
    quorum.node(i).disk().AddFault(
        {.pattern = "*.log", .op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  }
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  quorum.set_writing(true);
  world.RunFor(absl::Seconds(5));
  for (const size_t i : full) {
    EXPECT_FALSE(quorum.log(i).Describe().failed) << i;
    quorum.node(i).disk().ClearFaults();
  }
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogDisk, LeaderHandsOverWhenItsDiskFills) {
  env::SimWorld world(20);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  const size_t full = *quorum.Leader();
  env::SimDisk& disk = quorum.node(full).disk();
  disk.set_capacity(disk.used_bytes());
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  EXPECT_NE(*quorum.Leader(), full);
  EXPECT_FALSE(quorum.log(full).leader()->is_local);
  EXPECT_FALSE(quorum.log(full).Describe().failed);

  disk.set_capacity(uint64_t{1} << 40);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogDisk, ElectionRateIsBoundedWhenAllDisksAreFull) {
  env::SimWorld world(21);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  // All voters can store a vote, but no leader can append its first record.
  for (size_t i = 0; i < 3; ++i) {
    quorum.node(i).disk().AddFault(
        {.pattern = "*.log", .op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  }
  const LeaderEpoch before = quorum.log(0).Describe().leader_epoch;
  world.RunFor(absl::Seconds(10));
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_FALSE(quorum.log(i).Describe().failed) << i;
    quorum.node(i).disk().ClearFaults();
  }
  // Each voter is elected about once per election timeout.
  EXPECT_LT(quorum.log(0).Describe().leader_epoch - before, 50);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogDisk, OnlyVoterLeadsWhenSpaceIsFreed) {
  env::SimWorld world(18);
  TestQuorum quorum(world, {.voters = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.Crash(0, CrashKind::kProcess);
  quorum.node(0).Restart();
  quorum.node(0).disk().AddFault(
      {.pattern = "*quorum-state*", .op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  quorum.Start(0);
  world.RunFor(absl::Seconds(10));
  EXPECT_FALSE(quorum.Leader());
  quorum.node(0).disk().ClearFaults();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  EXPECT_TRUE(quorum.Stop(0)->ok());
}

TEST(KraftLogDisk, BrokerOnlyNodeSyncsLogPeriodically) {
  env::SimWorld world(20);
  TestQuorum quorum(world, {.voters = 3, .observers = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  // The fault reveals the number of syncs, because only the eleventh one fails.
  const int fault =
      quorum.node(3).disk().AddFault({.pattern = "*.log", .op = env::DiskOp::kSync, .skip = 10});
  ASSERT_TRUE(quorum.RunUntilAcknowledged(50));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  EXPECT_FALSE(quorum.log(3).Describe().failed);
  EXPECT_TRUE(world.RunUntil([&] { return quorum.log(3).Describe().failed; }, absl::Seconds(30)));
  quorum.node(3).disk().RemoveFault(fault);
  // The broker fetches the records that it loses in a power failure again.
  quorum.set_writing(false);
  quorum.Crash(3, CrashKind::kPower);
  quorum.Start(3);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogDisk, FollowerSurvivesASyncWithoutFileDescriptors) {
  env::SimWorld world(21);
  TestQuorum quorum(world, {.voters = 1, .observers = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(1));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  // The first sync must open the directory, because the segment is new.
  const int fault = quorum.node(1).disk().AddFault(
      {.pattern = "*metadata-0", .op = env::DiskOp::kSync, .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_FALSE(world.RunUntil([&] { return quorum.log(1).Describe().failed; }, absl::Seconds(5)));
  quorum.node(1).disk().RemoveFault(fault);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogDisk, LargeNewBatchIsFetchedWithoutAnIoThread) {
  constexpr int kRecords = 2000;
  env::SimWorld world(22);
  TestQuorum quorum(world, {.voters = 1, .observers = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.set_writing(false);
  world.RunFor(absl::Seconds(10));
  const Offset before = quorum.log(1).Describe().log_end_offset;
  quorum.node(0).SetBlockingDelay(absl::Seconds(1), absl::Seconds(1));
  Decide large = [](const WriteContext&) {
    return EncodedRecords(kRecords, kafka::EncodeMetadataRecord(kafka::NoOpRecord(), 0));
  };
  const auto written = env::Begin(*quorum.node(0).env().executors[0], quorum.log(0).Write(std::move(large)));
  world.RunFor(absl::Milliseconds(500));
  EXPECT_GE(quorum.log(1).Describe().log_end_offset - before, kRecords);
  EXPECT_TRUE(world.RunUntil([&] { return written->has_value(); }, absl::Seconds(30)));
}

// Sets up three voters whose logs start after a snapshot, and an observer that has not started yet.
class KraftLogSnapshotTest : public ::testing::Test {
 protected:
  static TestQuorumOptions Options() {
    TestQuorumOptions options;
    options.observers = 1;
    options.config.metadata_max_retention_bytes = 0;
    options.config.metadata_log_segment_bytes = 2000;
    return options;
  }
  void SetUp() override {
    for (size_t i = 0; i < 3; ++i) quorum.Start(i);
    for (int round = 0; round < 2; ++round) {
      ASSERT_TRUE(quorum.RunUntilAcknowledged(50));
      for (size_t i = 0; i < 3; ++i) ASSERT_TRUE(quorum.TakeSnapshot(i).ok());
    }
    quorum.set_writing(false);
  }

  env::SimWorld world{19};
  TestQuorum quorum{world, Options()};
};

TEST_F(KraftLogSnapshotTest, IsInstalledOnSlowDisk) {
  // The delay is longer than the fetch timeout.
  quorum.node(3).SetBlockingDelay(absl::Seconds(3), absl::Seconds(4));
  quorum.Start(3);
  EXPECT_TRUE(quorum.RunUntilCaughtUp(absl::Minutes(2)));
}

TEST_F(KraftLogSnapshotTest, IsInstalledWithoutSpaceForNewSegment) {
  quorum.Start(3);
  quorum.node(3).disk().AddFault(
      {.pattern = "*.log", .op = env::DiskOp::kOpen, .kind = env::DiskFaultKind::kNoSpace});
  world.RunFor(absl::Seconds(3));
  EXPECT_FALSE(quorum.log(3).Describe().failed);
  EXPECT_GT(quorum.log(3).Describe().log_end_offset, Offset(0)) << "the node has the snapshot";
  quorum.node(3).disk().ClearFaults();
  EXPECT_TRUE(quorum.RunUntilCaughtUp());
}

TEST_F(KraftLogSnapshotTest, IsFetchedAgainIfRenameFails) {
  quorum.Start(3);
  quorum.node(3).disk().AddFault(
      {.pattern = "*.part", .op = env::DiskOp::kRename, .kind = env::DiskFaultKind::kNoSpace});
  world.RunFor(absl::Seconds(3));
  EXPECT_FALSE(quorum.log(3).Describe().failed);
  EXPECT_EQ(quorum.log(3).Describe().log_end_offset, Offset(0));
  quorum.node(3).disk().ClearFaults();
  EXPECT_TRUE(quorum.RunUntilCaughtUp());
}

}  // namespace
}  // namespace dohle::metadata
