#include "broker/replica/former_replicas.h"

#include <gmock/gmock.h>

#include "broker/replica/testing/test_replica_set.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {
namespace {

// In each test, a replica with three records has just moved to another broker.
class FormerReplicasTest : public ReplicaSetTest {
 protected:
  void SetUp() override {
    Publish(true);
    Reassign({kSelf}, kSelf);
    Append(0);
    Reassign({kTwo}, kTwo);
  }
  void Reassign(std::vector<NodeId> replicas, NodeId leader) {
    Assign(0, std::move(replicas), leader);
    Publish();
  }
  std::vector<std::string> DirectoriesAfter(int seconds) {
    Run(replicas_->former().RemoveDue(posix_.env().clock.Now() + absl::Seconds(seconds)));
    return Directories();
  }
};

TEST_F(FormerReplicasTest, TheDelayBeginsAgainWhileThePartitionHasNoLeader) {
  Reassign({kTwo}, kNoNode);
  EXPECT_THAT(DirectoriesAfter(1000), ::testing::ElementsAre("t-0-delete"));
  Reassign({kTwo}, kTwo);
  EXPECT_THAT(DirectoriesAfter(1001), ::testing::ElementsAre("t-0-delete"));
  EXPECT_THAT(DirectoriesAfter(1061), ::testing::IsEmpty());
}

TEST_F(FormerReplicasTest, TheLogIsDescribedAndServesAgain) {
  EXPECT_TRUE(replicas_->leaderless_logs()->empty());
  Reassign({kTwo}, kNoNode);
  EXPECT_EQ(replicas_->leaderless_logs()->at(0).log_end_offset, 3);
  Reassign({kTwo, kSelf}, kNoNode);
  Reassign({kTwo, kSelf}, kSelf);
  Append(0);
  EXPECT_THAT(DirectoriesAfter(1000), ::testing::ElementsAre("t-0"));
  Stop();
  Start();
  Assign(0, {kTwo, kSelf}, kNoNode);
  Publish(true);
  EXPECT_EQ(replicas_->leaderless_logs()->at(0).log_end_offset, 6);
}

TEST_F(FormerReplicasTest, ACleanRestartSetsTheLogAsideWhileThePartitionHasNoLeader) {
  Reassign({kTwo}, kNoNode);
  Stop();
  Start();
  Publish(true);
  EXPECT_THAT(Directories(), ::testing::ElementsAre("t-0-stray"));
}

TEST_F(FormerReplicasTest, AReplicaThatMovesBackIsCopiedFromItsLeader) {
  Reassign({kTwo, kSelf}, kTwo);
  Reassign({kTwo, kSelf}, kNoNode);
  EXPECT_EQ(replicas_->leaderless_logs()->at(0).log_end_offset, 0);
}

TEST_F(FormerReplicasTest, TheLogIsSetAsideIfAnElectionHasLostRecordsWithoutIt) {
  const kafka::Loss loss{.topic = "t",
                         .topic_id = kTopic,
                         .partition = 0,
                         .cause = kafka::LossCause::kDisksLost,
                         .time_ms = posix_.env().clock.WallTimeMs()};
  image_->configs.by_resource.Set(
      metadata::ConfigsImage::Key(metadata::ConfigResourceType::kUserRegistry, kafka::kLossesResourceName),
      {{LossIdOf(loss), FormatLoss(loss)}});
  Publish();
  EXPECT_THAT(DirectoriesAfter(61), ::testing::ElementsAre("t-0-stray"));
}

}  // namespace
}  // namespace dohle::replica
