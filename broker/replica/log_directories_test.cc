// Tests that a log's checkpoint entries are removed with the log, because the next log with the same name may
// belong to another topic. Also tests the reported space and failures.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <string_view>

#include "broker/replica/testing/test_replica_set.h"
#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/registry/log_directory.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::replica {
namespace {

class ReplicaCheckpointsTest : public ReplicaSetTest {
 protected:
  size_t EntriesOf(std::string_view checkpoint) {
    const std::string path = Path() + "/" + std::string(checkpoint);
    const auto offsets = storage::ReadOffsetCheckpoint(directory_.file_system(), path);
    EXPECT_TRUE(offsets.ok()) << offsets.status();
    return offsets.ok() ? offsets->size() : 0;
  }
  void Crash() {
    closes_logs_ = false;
    Stop();
    Start();
    closes_logs_ = true;
  }
};

// The operator replaces a disk after a device failure.
TEST_F(ReplicaSetTest, UnlistableLastDirectoryStopsTheBrokerWithoutADeviceFailure) {
  Status reported;
  replicas_->directories().set_on_fatal("/metadata",
                                        [&](std::string_view, const Status& failure) { reported = failure; });
  ASSERT_TRUE(directory_.file_system().Rename(Path(), SecondPath()).ok());
  Publish(true);
  EXPECT_TRUE(absl::IsNotFound(reported)) << reported;
  EXPECT_FALSE(env::IsDeviceFailure(reported));
}

TEST_F(ReplicaSetTest, FailedMetadataDirectoryStopsTheBrokerAlthoughAnotherDirectoryWorks) {
  Stop();
  AddDirectory();
  Start();
  const auto reported = std::make_shared<std::promise<Status>>();
  std::future<Status> cause = reported->get_future();
  replicas_->directories().set_on_fatal(
      Path(), [reported](std::string_view, const Status& failure) { reported->set_value(failure); });
  Publish(true);
  replicas_->directories().DirectoryFailed(
      kFirstDirectory, {"t", PartitionIndex(0)},
      env::MarkDeviceFailure(absl::DataLossError("the disk has failed")));
  ASSERT_EQ(cause.wait_for(std::chrono::seconds(20)), std::future_status::ready);
  EXPECT_TRUE(env::IsDeviceFailure(cause.get()));
}

TEST_F(ReplicaCheckpointsTest, RecreatedTopicInheritsNoCheckpoints) {
  CompactTopics();
  Publish(true);
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf);
  Publish();
  AppendOneKey(0);
  AppendOneKey(1);
  ASSERT_TRUE(Run(Find(0)->DeleteRecordsBefore(Offset(20), absl::ZeroDuration())).ok());
  Run(replicas_->compactor().CleanLogs());
  ASSERT_TRUE(Run(replicas_->directories().WriteCheckpoints()).ok());
  EXPECT_GT(EntriesOf(storage::kCleanerCheckpoint), 0U);
  Delete(kTopic, "t");
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf}, kSelf, kAgain);
  Publish();
  EXPECT_EQ(EntriesOf(storage::kCleanerCheckpoint), 0U);
  Append(0, kAgain);
  Crash();
  Publish(true);
  EXPECT_EQ(Summary(0, kAgain).log_start_offset, Offset(0));
  EXPECT_EQ(Summary(0, kAgain).log_end_offset, Offset(3));
}

TEST_F(ReplicaCheckpointsTest, AFollowerReportsItsLogStartOnlyAfterItIsStored) {
  Publish(true);
  Assign(0, {kSelf}, kSelf);
  Publish();
  Append(0);
  ASSERT_TRUE(Run(Find(0)->DeleteRecordsBefore(Offset(2), absl::ZeroDuration())).ok());
  Assign(0, {kSelf, kTwo}, kTwo);
  Publish();
  EXPECT_EQ(Run(Find(0)->follower().Position()).stored_log_start, Offset(0));
  const std::string obstacle = Path() + "/" + std::string(storage::kLogStartCheckpoint) + ".tmp";
  ASSERT_TRUE(directory_.file_system().CreateDirectories(obstacle + "/file").ok());
  EXPECT_FALSE(Run(replicas_->directories().WriteCheckpoints()).ok());
  EXPECT_EQ(Find(0)->local_log().stored_log_start(), Offset(0));
  ASSERT_TRUE(directory_.file_system().RemoveRecursively(obstacle).ok());
  Run(replicas_->directories().WriteRequestedCheckpoints());
  EXPECT_EQ(Run(Find(0)->follower().Position()).stored_log_start, std::nullopt);
  Crash();
  Publish(true);
  EXPECT_EQ(Summary(0).log_start_offset, Offset(2));
}

TEST_F(ReplicaCheckpointsTest, TopicRecreatedWhileBrokerIsDownInheritsNoCheckpoints) {
  Publish(true);
  Assign(0, {kSelf}, kSelf);
  Publish();
  for (int i = 0; i < 10; ++i) Append(0);
  ASSERT_TRUE(Run(Find(0)->DeleteRecordsBefore(Offset(20), absl::ZeroDuration())).ok());
  Stop();
  EXPECT_EQ(EntriesOf(storage::kLogStartCheckpoint), 1U);
  Delete(kTopic, "t");
  Assign(0, {kSelf}, kSelf, kAgain);
  Start();
  Publish(true);
  Append(0, kAgain);
  Crash();
  Publish(true);
  EXPECT_EQ(Summary(0, kAgain).log_start_offset, Offset(0));
  EXPECT_EQ(Summary(0, kAgain).log_end_offset, Offset(3));
}

// The follower fails to create its files when it restarts its log at the leader's log start offset.
TEST_F(ReplicaCheckpointsTest, DeletedLogWithoutFilesLeavesNoCheckpoints) {
  Publish(true);
  Assign(0, {kSelf, kTwo}, kSelf);
  Publish();
  Append(0);
  ASSERT_TRUE(Run(replicas_->directories().WriteCheckpoints()).ok());
  Assign(0, {kSelf, kTwo}, kTwo);
  Publish();
  // This non-empty directory blocks the creation of the first file.
  const std::string obstacle = Path() + "/t-0/00000000000000000040.log";
  ASSERT_TRUE(directory_.file_system().CreateDirectories(obstacle + "/x").ok());
  EXPECT_FALSE(Run(Find(0)->follower().RestartAt(Summary(0).leader_epoch, Offset(40))).ok());
  EXPECT_EQ(EntriesOf(storage::kRecoveryPointCheckpoint), 1U);
  Delete(kTopic, "t");
  Publish();
  EXPECT_EQ(EntriesOf(storage::kRecoveryPointCheckpoint), 0U);
}

TEST(ReportedSpaceTest, TheReserveKnowsEveryFullVolumeThatIsReported) {
  env::SimWorld world(1);
  env::SimNode& node = world.AddNode("node");
  env::Env& env = node.env();
  const DirectoryId id(1000, 0);
  node.disk().set_capacity(64'000);
  ASSERT_TRUE(storage::FormatLogDirectory(env.file_system, "/d", {"cluster", NodeId(1), id}, 0).ok());
  const auto logs = storage::LogRegistry::Open(env.file_system, env.random, {"/d"}).value();
  PartitionRegistry partitions;
  LogDirectories directories(env, *logs, partitions, 1);
  ASSERT_TRUE(env.file_system.WriteFileAtomically("/d/foreign", std::string(60'000, 'x')).ok());
  EXPECT_FALSE(directories.reserve(id).low());
  EXPECT_LT(env::RunInWorld(world, *env.executors.front(), directories.Describe()).value().at(0).usable_bytes,
            4000);
  EXPECT_TRUE(directories.reserve(id).low());
}

}  // namespace
}  // namespace dohle::replica
