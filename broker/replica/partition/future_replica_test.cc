#include "broker/replica/partition/future_replica.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class FutureReplicaTest : public LeadTest {
 protected:
  void SetUp() override {
    Lead(*partition_, {1});
    ASSERT_TRUE(Run(AppendTo(partition_, 3, false)).ok());
    ASSERT_EQ(Run(move_.Begin(FutureIn(kDestination, 8))), nullptr);
  }
  // Returns an empty future log. `disk` selects its path.
  std::unique_ptr<storage::FutureLog> FutureIn(DirectoryId directory, int32_t disk) {
    return std::make_unique<storage::FutureLog>(LoadLog(disk).log, directory);
  }
  static env::Task<bool> Announce(FutureReplica& future_replica) {
    co_await future_replica.Announce(kDestination);
    co_return true;
  }

  static constexpr DirectoryId kDestination{5, 1}, kOtherDestination{5, 2};
  const std::shared_ptr<Partition> partition_ = Open(1);
  FutureReplica& move_ = partition_->future_replica();
};

TEST_F(FutureReplicaTest, RejectsASecondMove) {
  EXPECT_NE(Run(move_.Begin(FutureIn(kOtherDestination, 9))), nullptr);
  EXPECT_EQ(Run(move_.Cancel(kOtherDestination)), nullptr);
  EXPECT_TRUE(move_.active());
}

TEST_F(FutureReplicaTest, CancellingWithdrawsTheAnnouncement) {
  EXPECT_EQ(move_.announced_directory_id(), partition_->directory_id());
  Run(Announce(move_));
  EXPECT_EQ(move_.announced_directory_id(), kDestination);
  EXPECT_NE(Run(move_.Cancel()), nullptr);
  EXPECT_EQ(move_.announced_directory_id(), partition_->directory_id());
}

TEST_F(FutureReplicaTest, ARedirectedMoveIgnoresTheStepsForItsOldDestination) {
  const DirectoryId source = partition_->directory_id();
  ASSERT_NE(Run(move_.Cancel()), nullptr);
  ASSERT_EQ(Run(move_.Begin(FutureIn(kOtherDestination, 9))), nullptr);
  Run(Announce(move_));
  EXPECT_EQ(move_.announced_directory_id(), source);
  EXPECT_EQ(Run(move_.ReplaceLog(kDestination, Uuid(), 1000)), nullptr);
  EXPECT_EQ(partition_->directory_id(), source);
  EXPECT_TRUE(move_.active());
}

TEST_F(FutureReplicaTest, CancellingWaitsForTheChunkThatIsBeingCopied) {
  const auto step = Begin(move_.CopyChunk(1000));
  const std::unique_ptr<storage::FutureLog> future = Run(move_.Cancel());
  ASSERT_NE(future, nullptr);
  EXPECT_EQ(future->progress().end_offset, Offset(3));
  Settle();
  EXPECT_EQ(step->value().next, MoveStep::Next::kReplace);
}

}  // namespace
}  // namespace dohle::replica
