#include "broker/replica/omitted_logs.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_replica_set.h"

namespace dohle::replica {
namespace {

class OmittedLogsTest : public ReplicaSetTest {
 protected:
  // Writes three records to partition 0 in the second log directory.
  void Prepare(std::vector<NodeId> replicas) {
    AddDirectory();
    Restart(/*with_second=*/true);
    const size_t count = replicas.size();
    Assign(0, std::move(replicas), kSelf);
    for (size_t i = 0; i < count; ++i) Change(0).directories.push_back(kSecondDirectory);
    Publish();
    Append(0);
  }
  void Restart(bool with_second) {
    Stop();
    second_directory_ = with_second;
    Start();
    Publish(true);
  }
};

TEST_F(OmittedLogsTest, TheOnlyReplicaWaitsForItsDirectory) {
  Prepare({kSelf});
  for (int i = 0; i < 2; ++i) {
    Restart(/*with_second=*/false);
    EXPECT_EQ(Find(0), nullptr);
  }
  Assign(1, {kSelf}, kSelf);
  Publish();
  EXPECT_NE(Find(1), nullptr) << "A new partition is served.";
  Restart(/*with_second=*/true);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(3));
}

TEST_F(OmittedLogsTest, AReplicaIsRefilledOnceAnotherOneIsComplete) {
  Prepare({kSelf, kTwo});
  Assign(0, {kSelf, kTwo}, kNoNode);
  Change(0).isr = {};
  Restart(/*with_second=*/false);
  EXPECT_EQ(Find(0), nullptr);
  EXPECT_TRUE(replicas_->leaderless_logs()->empty()) << "The controller must wait for this log.";
  Assign(0, {kSelf, kTwo}, kTwo);
  Change(0).isr = {kTwo};
  Publish();
  EXPECT_NE(Find(0), nullptr);
  Restart(/*with_second=*/false);
  EXPECT_TRUE(logs_->omitted_directories().empty());
}

TEST_F(OmittedLogsTest, AForgottenDirectoryIsGivenUp) {
  Prepare({kSelf});
  Restart(/*with_second=*/false);
  ASSERT_TRUE(logs_->ForgetOmitted(kSecondDirectory).ok());
  Restart(/*with_second=*/false);
  EXPECT_NE(Find(0), nullptr);
}

TEST_F(OmittedLogsTest, ThePartialCopyOfAMoveDoesNotReplaceTheOmittedLog) {
  Prepare({kSelf});
  ASSERT_TRUE(Run(replicas_->mover().MoveTo({kTopic, PartitionIndex(0)}, kFirstDirectory)).ok());
  Restart(/*with_second=*/false);
  EXPECT_EQ(Find(0), nullptr);
  Restart(/*with_second=*/true);
  EXPECT_EQ(Summary(0).log_end_offset, Offset(3));
}

}  // namespace
}  // namespace dohle::replica
