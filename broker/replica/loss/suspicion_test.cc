#include "broker/replica/loss/suspicion.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

// The partition has the offsets below 20 from epoch 3, and those up to 50 from epoch 5. The directory holds the offsets
// 25 to 39 from epoch 3.
class SuspicionTest : public ::testing::Test {
 protected:
  SuspicionTest() {
    evidence_.kept = KeptHistory{{}, Offset(50)};
    evidence_.kept->epochs.Assign(LeaderEpoch(3), Offset(0));
    evidence_.kept->epochs.Assign(LeaderEpoch(5), Offset(20));
    evidence_.content = {Offset(25), Offset(40), LeaderEpoch(3)};
  }
  std::string Verdict() const {
    const std::optional<kafka::Loss> loss = Judge(suspicion_, evidence_);
    return loss ? fmt::format("{} {}", LossCauseName(loss->cause), LostOffsetsText(*loss)) : "";
  }

  Suspicion suspicion_{Suspicion::Kind::kShortened, {.topic = "t", .partition = 0, .leader_epoch = 4}};
  LossEvidence evidence_;
};

TEST_F(SuspicionTest, AfterACleanElectionOnlyRecordsBelowTheHighWatermarkCount) {
  EXPECT_EQ(Verdict(), "");
  suspicion_.loss.end_offset = 20;
  EXPECT_EQ(Verdict(), "");
  suspicion_.loss.end_offset = 21;
  EXPECT_EQ(Verdict(), "log-shortened 20 to 39");
}

TEST_F(SuspicionTest, ARefillBeyondTheCheckpointOfACrashedLeaderProvesNothing) {
  evidence_.content = {};
  suspicion_.loss.end_offset = 15;
  EXPECT_EQ(Verdict(), "");
  suspicion_.loss.first_offset = 0;
  EXPECT_EQ(Verdict(), "log-shortened from 20 on");
  suspicion_.loss.end_offset = 21;
  EXPECT_EQ(Verdict(), "log-shortened from 20 on");
}

TEST_F(SuspicionTest, TheLossOfTheOnlyReplicaOutlivesItsReassignment) {
  evidence_ = {};
  suspicion_.loss.end_offset = 21;
  EXPECT_EQ(Verdict(), "");
  suspicion_.in_doubt = true;
  EXPECT_EQ(Verdict(), "log-shortened up to 20");
  suspicion_.kind = Suspicion::Kind::kEmptied;
  EXPECT_EQ(Verdict(), "disks-lost unknown");
}

TEST_F(SuspicionTest, RecordsBehindDamageAreLostUnlessAnotherReplicaHadThem) {
  suspicion_.in_doubt = true;
  EXPECT_EQ(Verdict(), "log-shortened 20 to 39");
  evidence_.kept->epochs.Assign(LeaderEpoch(3), Offset(0));
  evidence_.kept->epochs.TruncateFromEnd(Offset(20));
  evidence_.kept->epochs.Assign(LeaderEpoch(5), Offset(40));
  EXPECT_EQ(Verdict(), "");
  evidence_.content.last_epoch = LeaderEpoch(4);
  EXPECT_EQ(Verdict(), "log-shortened 25 to 39") << "the partition has other records at these offsets";
}

TEST_F(SuspicionTest, CorruptBatchesThatWereGivenUpAreAlwaysLost) {
  evidence_.content = {.first_offset = Offset(25), .end_offset = Offset(40), .corrupt = true};
  EXPECT_EQ(Verdict(), "corrupt-batch 25 to 39");
}

TEST_F(SuspicionTest, RecordsThatRetentionHasPassedAreNotLost) {
  suspicion_.in_doubt = true;
  evidence_.kept->epochs.TruncateFromStart(Offset(45));
  EXPECT_EQ(Verdict(), "");
}

TEST_F(SuspicionTest, TheUncommittedTailOfACrashedLeaderIsNoLoss) {
  evidence_.content.diverged_high_watermark = Offset(25);
  EXPECT_EQ(Verdict(), "");
  evidence_.doubtful_epoch = LeaderEpoch(2);
  EXPECT_EQ(Verdict(), "") << "the unclean election was before these records";
  evidence_.doubtful_epoch = LeaderEpoch(3);
  EXPECT_EQ(Verdict(), "diverged 25 to 39");
  evidence_.doubtful_epoch = kNoLeaderEpoch;
  evidence_.content.diverged_high_watermark = Offset(26);
  EXPECT_EQ(Verdict(), "diverged 25 to 39");
}

TEST_F(SuspicionTest, ADirectoryThatCannotBeReadIsALossWithUnknownOffsets) {
  evidence_.content = {};
  evidence_.unreadable = true;
  EXPECT_EQ(Verdict(), "log-shortened unknown");
}

TEST_F(SuspicionTest, ADamagedLineCostsOnlyItself) {
  suspicion_.outvoted = true;
  std::string damaged = FormatSuspicion(suspicion_);
  damaged[9] ^= 1;
  EXPECT_EQ(ParseSuspicions(damaged + "x\n" + FormatSuspicion(suspicion_)), std::vector{suspicion_});
}

}  // namespace
}  // namespace dohle::replica
