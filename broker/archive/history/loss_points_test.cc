#include "broker/archive/history/loss_points.h"

#include <gtest/gtest.h>

namespace dohle::archive {
namespace {

TEST(LossPointsTest, OnlyTheRecordsOfTheLostEpochsCount) {
  const kafka::Loss loss{.first_offset = 20, .end_offset = 40, .leader_epoch = 3};
  BackupLog backup{.end_offset = Offset(20), .epochs = {{LeaderEpoch(3), Offset(0)}}};
  EXPECT_EQ(EndOfLostRecords(backup, loss), kNoOffset);
  backup.end_offset = Offset(30);
  EXPECT_EQ(EndOfLostRecords(backup, loss), Offset(30));
  backup.end_offset = Offset(50);
  EXPECT_EQ(EndOfLostRecords(backup, loss), Offset(40));
  backup.epochs.push_back({LeaderEpoch(5), Offset(20)});
  EXPECT_EQ(EndOfLostRecords(backup, loss), kNoOffset);
}

TEST(LossPointsTest, ALossWithUnknownOffsetsNeedsAnyRecord) {
  EXPECT_EQ(EndOfLostRecords({}, {}), kNoOffset);
  EXPECT_EQ(EndOfLostRecords({.end_offset = Offset(7)}, {}), Offset(7));
}

}  // namespace
}  // namespace dohle::archive
