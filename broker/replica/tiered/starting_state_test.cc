// Tests the follower's side. tiered_log_test.cc tests the leader's.
#include "broker/replica/tiered/starting_state.h"

#include "broker/replica/testing/fake_uploads.h"
#include "broker/replica/testing/test_replica_fetchers.h"
#include "broker/storage/tiered/tier_state.h"

namespace dohle::replica {
namespace {

// The leader has the offsets 0 to 39 in four segments, and producer 7 has written only to the first one.
class StartingStateTest : public ReplicaFetchersTest {
 protected:
  StartingStateTest() {
    std::string batch = storage::testing::ProducerBatchOf(7, 0, 0, 10);
    EXPECT_TRUE(source_.Append(batch, storage::AppendOrigin::kClient, LeaderEpoch(0), 1000).ok());
    for (int epoch = 1; epoch <= 3; ++epoch) {
      EXPECT_TRUE(source_.Roll(0).ok());
      AppendTo(Lead(0, epoch), LeaderEpoch(epoch), 10);
    }
    leader_.led[Key(0)].high_watermark = Offset(40);
  }
  void Tier(bool skips, bool recalls = false) {
    auto config = std::make_shared<storage::LogConfig>();
    config->remote_storage_enable = true;
    config->followers_skip_uploaded = skips;
    config->dohle_remote_log_recall = recalls;
    Run(Replica(0)->SetConfig(config));
  }
  void ExpectLocalStart(int64_t offset) {
    world_.RunFor(absl::Seconds(2));
    EXPECT_EQ(End(0), source_.log_end_offset());
    EXPECT_EQ(logs_[0]->local_start_offset(), Offset(offset));
    EXPECT_EQ(logs_[0]->log_start_offset(), source_.log_start_offset());
    EXPECT_EQ(logs_[0]->epochs().entries(), source_.epochs().entries());
    EXPECT_TRUE(logs_[0]->KnowsProducer(ProducerId(7)));
  }
  // Lets the leader drop records that the follower lacks, and returns the number of the follower's stray directories.
  int64_t CountSetAsideAfterReturn() {
    Tier(/*skips=*/false);
    Follow({0}, 3);
    ExpectLocalStart(0);
    AppendTo(Lead(0, 3), LeaderEpoch(3), 10);
    EXPECT_TRUE(source_.Roll(0).ok());
    AppendTo(Lead(0, 3), LeaderEpoch(3), 10);
    EXPECT_TRUE(source_.DropSegmentsBelow(Offset(50)).ok());
    ExpectLocalStart(50);
    const std::vector<env::DirectoryEntry> entries = follower_node_.env().file_system.List("/data").value();
    return std::ranges::count_if(entries, [](const auto& entry) { return entry.name.ends_with("-stray"); });
  }

  storage::Log& source_ = Lead(0);
};

TEST_F(StartingStateTest, FollowerBelowTheLogStartBeginsAtTheLocalStartOnceItKnowsTheTopicIsTiered) {
  ASSERT_TRUE(source_.DropSegmentsBelow(Offset(20)).ok() && source_.AdvanceLogStartOffset(Offset(5)).ok());
  Follow({0}, 3);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(End(0), Offset(5));
  Tier(/*skips=*/false);
  ExpectLocalStart(20);
  EXPECT_EQ(logs_[0]->HasKeys(), std::nullopt);
}

TEST_F(StartingStateTest, EmptyFollowerWaitsForTheUploadWithoutDelayingOtherPartitions) {
  leader_.led[Key(0)].uploading = true;
  Lead(1, 3);
  Tier(/*skips=*/true);
  Follow({0, 1}, 3);
  world_.RunFor(absl::Seconds(1));
  AppendTo(Lead(1, 3), LeaderEpoch(3), 1);
  EXPECT_TRUE(CatchesUp(1, absl::Milliseconds(100)));
  EXPECT_EQ(End(0), Offset(0));
  world_.network().ResetConnections("leader", "follower");
  leader_.led[Key(0)].uploading = false;
  ExpectLocalStart(30);
}

TEST_F(StartingStateTest, AReturningFollowerDeletesTheSegmentsWhoseObjectsItsLeaderHasVerified) {
  EXPECT_EQ(CountSetAsideAfterReturn(), 0);
}

TEST_F(StartingStateTest, AReturningFollowerKeepsTheRecordsOfAnUnusableObject) {
  Replica(0);
  logs_[0]->tier().listener = std::make_shared<FakeUploads>(/*unusable=*/true);
  EXPECT_EQ(CountSetAsideAfterReturn(), 1);
}

TEST_F(StartingStateTest, AReturningFollowerKeepsItsSegmentsIfThePartitionHasLostRecords) {
  context_.has_loss_since = [](const TopicId&, PartitionIndex, LeaderEpoch epoch) {
    return epoch <= LeaderEpoch(3);
  };
  EXPECT_EQ(CountSetAsideAfterReturn(), 1);
}

TEST_F(StartingStateTest, FollowerCopiesEverythingDuringARecall) {
  Tier(/*skips=*/true, /*recalls=*/true);
  Follow({0}, 3);
  ExpectLocalStart(0);
}

TEST_F(StartingStateTest, DivergenceWithinTheRemoteRecordsKeepsTheLogStart) {
  Tier(/*skips=*/true);
  Follow({0}, 3);
  ExpectLocalStart(30);
  ASSERT_TRUE(source_.TruncateTo(Offset(20)).ok());
  AppendTo(Lead(0, 4), LeaderEpoch(4), 25);
  Follow({0}, 4);
  ExpectLocalStart(20);
}

}  // namespace
}  // namespace dohle::replica
