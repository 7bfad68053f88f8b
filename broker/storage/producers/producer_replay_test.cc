#include "broker/storage/producers/producer_replay.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using ProducerReplayTest = testing::SegmentsFixture;

TEST_F(ProducerReplayTest, ContinuesFromTheLatestSnapshotBelowTheLogEnd) {
  AddSegment({});
  Append(testing::ProducerBatchOf(7, 0, 0, 2, /*transactional=*/true));
  ProducerSnapshotFiles snapshots(directory_);
  ProducerStates states;
  std::vector<Offset> suspects;
  const auto replay = [&](Offset end) {
    return ReplayProducers(segments_, {Offset(0), end, end, 0}, 0, INT64_MAX, snapshots, states, suspects);
  };
  ASSERT_TRUE(replay(end_).ok() && snapshots.Take(states).ok());
  Append(testing::MarkerBatch(7, 0, /*abort=*/true));
  ASSERT_TRUE(replay(end_).ok() && snapshots.Take(states).ok());
  const std::vector<AbortedTransactionEntry> aborted = {{ProducerId(7), Offset(0), Offset(2), Offset(3)}};
  std::vector<AbortedTransactionEntry> indexed;
  const auto collect = [&indexed](const AbortedTransactionEntry& entry) {
    indexed.push_back(entry);
    return true;
  };
  ASSERT_TRUE(VisitTransactionIndex(segments_.at(0).place(), Offset(0), false, collect).ok());
  EXPECT_EQ(indexed, aborted);
  EXPECT_FALSE(states.HasOngoingTransaction(ProducerId(7), ProducerEpoch(0)));

  ASSERT_TRUE(replay(Offset(2)).ok());
  EXPECT_TRUE(states.HasOngoingTransaction(ProducerId(7), ProducerEpoch(0)));
  EXPECT_FALSE(file_system_.Exists(PathOf(3, kSnapshotSuffix)));
  EXPECT_TRUE(suspects.empty());
}

}  // namespace
}  // namespace dohle::storage
