// Tests moves of replicas between the log directories of their broker.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/replica/testing/test_replica_set.h"

namespace dohle::replica {
namespace {

using Names = std::vector<std::string>;

class ReplicaMovesTest : public ReplicaSetTest {
 protected:
  ReplicaMovesTest() {
    Stop();
    AddDirectory();
    Start();
    Publish(true);
  }
  // Creates a replica in the first directory, and appends records if this broker leads it.
  void Make(int32_t index, NodeId leader = kSelf) {
    ASSERT_TRUE(absl::IsUnavailable(MoveTo(index, kFirstDirectory)));
    Assign(index, {kSelf, kTwo}, leader);
    Publish();
    ASSERT_EQ(Find(index)->directory_id(), kFirstDirectory);
    for (int i = 0; leader == kSelf && i < 10; ++i) Append(index);
  }
  Status MoveTo(int32_t index, const DirectoryId& directory) {
    return Run(replicas_->mover().MoveTo({kTopic, PartitionIndex(index)}, directory));
  }
  void Crash() {
    closes_logs_ = false;
    Stop();
    Start();
    closes_logs_ = true;
    Publish(true);
  }
  // Returns the entry at this index in the result of DescribeDirectories().
  DirectorySummary Describe(size_t directory) {
    return Run(replicas_->directories().Describe()).at(directory);
  }
};

TEST_F(ReplicaMovesTest, AReplicaMovesWhileItIsUsed) {
  Make(0);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  EXPECT_EQ(DirectoriesIn(SecondPath()), Names{"t-0-future"});
  ASSERT_EQ(Describe(1).futures.size(), 1U);
  EXPECT_EQ(Describe(1).futures[0].second.offset_lag, 30);
  EXPECT_EQ(Describe(0).partitions.size(), 1U);
  Append(0);
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  EXPECT_FALSE(Find(0)->future_replica().active());
  EXPECT_FALSE(Run(Find(0)->flusher().BeginFlush(kFirstDirectory)).has_value())
      << "a sync of the old directory does not cover the log";
  EXPECT_EQ(Summary(0).log_end_offset, Offset(33));
  EXPECT_TRUE(Summary(0).leader);
  Append(0);
  EXPECT_EQ(Directories(), Names{"t-0-delete"});
  EXPECT_EQ(DirectoriesIn(SecondPath()), Names{"t-0"});
  EXPECT_TRUE(Describe(1).futures.empty());
  EXPECT_EQ(Describe(1).partitions.size(), 1U);
  // The new directory is reported to the controller.
  const auto unknown = replicas_->UnknownDirectories(*published_, 10);
  ASSERT_EQ(unknown.size(), 1U);
  EXPECT_EQ(unknown[0].directory_id, kSecondDirectory);
  Crash();
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(36));
}

// A broker that starts without the new directory must know that the replica was there.
TEST_F(ReplicaMovesTest, WaitsForControllerBeforeSwappingLogs) {
  Make(0);
  const auto know = [&](const DirectoryId& directory) {
    Change(0).directories.assign({directory, kFirstDirectory});
    Publish();
  };
  const auto told = [&] {
    const auto unknown = replicas_->UnknownDirectories(*published_, 10);
    return unknown.empty() ? DirectoryId() : unknown[0].directory_id;
  };
  know(kFirstDirectory);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  EXPECT_EQ(told(), DirectoryId());
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kFirstDirectory);
  EXPECT_EQ(told(), kSecondDirectory);
  know(kSecondDirectory);
  // The move is cancelled at the last moment.
  ASSERT_TRUE(MoveTo(0, kFirstDirectory).ok());
  EXPECT_EQ(told(), kFirstDirectory);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  EXPECT_EQ(told(), DirectoryId());
}

TEST_F(ReplicaMovesTest, MoveToCurrentDirectoryCancelsMove) {
  Make(0);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  EXPECT_EQ(DirectoriesIn(SecondPath()), Names{"t-0-future"}) << "the move is already in progress";
  ASSERT_TRUE(MoveTo(0, kFirstDirectory).ok());
  EXPECT_EQ(DirectoriesIn(SecondPath()), Names{"t-0-delete"});
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kFirstDirectory);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(30));
}

TEST_F(ReplicaMovesTest, ResumesMoveAfterCrash) {
  Make(0);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  ASSERT_EQ(Run(Find(0)->future_replica().CopyChunk(0)).next, MoveStep::Next::kReplace);
  Crash();
  EXPECT_EQ(Find(0)->directory_id(), kFirstDirectory);
  EXPECT_TRUE(Find(0)->future_replica().active());
  EXPECT_EQ(DirectoriesIn(SecondPath()), (Names{"t-0-delete", "t-0-future"}));
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(30));
}

TEST_F(ReplicaMovesTest, TopicDeletionRemovesBothLogs) {
  Make(0);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  ASSERT_EQ(Run(Find(0)->future_replica().CopyChunk(0)).next, MoveStep::Next::kReplace);
  Delete(kTopic, "t");
  Publish();
  EXPECT_EQ(Directories(), Names{"t-0-delete"});
  EXPECT_EQ(DirectoriesIn(SecondPath()), Names{"t-0-delete"});
  Run(replicas_->mover().MoveReplicas());
}

TEST_F(ReplicaMovesTest, CreatesReplicaInPreviouslyRequestedDirectory) {
  EXPECT_TRUE(absl::IsUnavailable(MoveTo(0, kSecondDirectory)));
  EXPECT_TRUE(absl::IsUnavailable(MoveTo(1, kSecondDirectory)));
  EXPECT_TRUE(absl::IsUnavailable(MoveTo(1, kFirstDirectory))) << "the latest request wins";
  for (int i = 0; i < 2; ++i) Assign(i, {kSelf, kTwo}, kTwo);
  Publish();
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  EXPECT_EQ(Find(1)->directory_id(), kFirstDirectory);
  EXPECT_TRUE(MoveTo(0, kSecondDirectory).ok());
}

// Otherwise, the copy could keep a record and miss its tombstone.
TEST_F(ReplicaMovesTest, CompactionWaitsForMove) {
  config_.cleanup_compact = true;
  config_.cleanup_delete = false;
  config_.segment_bytes = 1000;
  Crash();
  Make(0, kTwo);
  Assign(0, {kSelf}, kSelf);
  Publish();
  AppendOneKey(0);
  const uint64_t bytes = Summary(0).size_bytes;
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  Run(replicas_->compactor().CleanLogs());
  EXPECT_EQ(Summary(0).size_bytes, bytes);
  Run(replicas_->mover().MoveReplicas());
  EXPECT_EQ(Find(0)->directory_id(), kSecondDirectory);
  Run(replicas_->compactor().CleanLogs());
  EXPECT_LT(Summary(0).size_bytes, bytes / 2);
}

TEST_F(ReplicaMovesTest, DestinationFailureCancelsOnlyTheMove) {
  Make(0);
  ASSERT_TRUE(MoveTo(0, kSecondDirectory).ok());
  const Status broken = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the disk has failed"));
  replicas_->directories().DirectoryFailed(kSecondDirectory, Find(0)->name(), broken);
  while (Find(0)->future_replica().active()) (void)Run(replicas_->CheckHealth());
  EXPECT_FALSE(Summary(0).offline);
  Append(0);
  EXPECT_EQ(MoveTo(0, kSecondDirectory).code(), StatusCode::kDataLoss);
  EXPECT_EQ(Run(replicas_->directories().Find(SecondPath())).status().code(), StatusCode::kDataLoss);
  EXPECT_EQ(Run(replicas_->directories().Find("/elsewhere")).status().code(), StatusCode::kNotFound);
  EXPECT_EQ(*Run(replicas_->directories().Find(Path())), kFirstDirectory);
}

TEST_F(ReplicaMovesTest, RecreatedTopicAvoidsFailedDisk) {
  Make(0);
  const Status broken = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the disk has failed"));
  replicas_->directories().DirectoryFailed(kFirstDirectory, Find(0)->name(), broken);
  while (!Summary(0).offline) (void)Run(replicas_->CheckHealth());
  Delete(kTopic, "t");
  Assign(0, {kSelf, kTwo}, kSelf, kAgain);
  Publish();
  ASSERT_NE(Find(0, kAgain), nullptr);
  Append(0, kAgain);
  // The disk returns with the longer log of the deleted topic.
  Crash();
  ASSERT_NE(Find(0, kAgain), nullptr);
  EXPECT_EQ(Find(0, kAgain)->directory_id(), kSecondDirectory);
  EXPECT_EQ(Summary(0, kAgain).log_end_offset, Offset(3));
  EXPECT_EQ(Directories(), Names{"t-0-stray"});
}

}  // namespace
}  // namespace dohle::replica
