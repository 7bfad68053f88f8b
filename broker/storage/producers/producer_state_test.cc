// Tests the rules for transactional producers, with state from memory, from a snapshot and from a replay.
#include "broker/storage/producers/producer_state.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"

namespace dohle::storage::testing {
namespace {

enum class ProducerStateSource { kMemory, kSnapshot, kReplay, kPreviousLeader };

class ProducerRulesTest : public LogFixture, public ::testing::WithParamInterface<ProducerStateSource> {
 protected:
  using ErrorCode = kafka::ErrorCode;

  ProducerRulesTest() { Open(); }

  void Interrupt() {
    if (GetParam() == ProducerStateSource::kSnapshot) Restart();
    if (GetParam() == ProducerStateSource::kReplay) Crash();
    if (GetParam() == ProducerStateSource::kPreviousLeader) ++epoch_;
  }
  AppendResult Send(int16_t epoch, int32_t sequence, AppendOrigin origin = AppendOrigin::kClient) {
    return Append(ProducerBatchOf(9, epoch, sequence, 1, /*transactional=*/true), origin);
  }
  ErrorCode Forge(int16_t epoch) { return Append(ProducerBatchOf(9, epoch, 0, 1)).rejection; }
  ErrorCode Abort(int16_t epoch, int32_t coordinator_epoch = 0) {
    return Append(MarkerBatch(9, epoch, /*abort=*/true, coordinator_epoch), AppendOrigin::kCoordinator)
        .rejection;
  }
};

TEST_P(ProducerRulesTest, AbortedBatchesHaveNoDuplicates) {
  Send(0, 0);
  Interrupt();
  Send(0, 1);
  Abort(0);
  for (int32_t sequence = 2; sequence < 10; ++sequence) {
    Interrupt();
    EXPECT_EQ(Send(0, 0).rejection, ErrorCode::kUnknownProducerId);
    EXPECT_EQ(Send(0, 1).rejection, ErrorCode::kUnknownProducerId);
    if (sequence > 2) {
      EXPECT_TRUE(Send(0, sequence - 1).duplicate);
    }
    EXPECT_GT(Send(0, sequence).bytes, 0u);
  }
}

TEST_P(ProducerRulesTest, EveryBatchOfATransactionWithItsOwnEpochCanBeRetried) {
  constexpr AppendOrigin kOrigin = AppendOrigin::kClientWithEpochPerTransaction;
  Send(0, 0, kOrigin);
  Abort(1);
  for (int32_t sequence = 0; sequence < 3; ++sequence) Send(1, sequence, kOrigin);
  Interrupt();
  EXPECT_EQ(Send(0, 0, kOrigin).rejection, ErrorCode::kInvalidProducerEpoch);
  EXPECT_TRUE(Send(1, 0, kOrigin).duplicate);
}

// DeleteRecords leaves such a log if it removes a transaction up to its marker.
TEST_P(ProducerRulesTest, AMarkerAloneDoesNotDetermineTheNextSequence) {
  Abort(4);
  Interrupt();
  EXPECT_EQ(Send(4, 5, AppendOrigin::kClientWithEpochPerTransaction).rejection,
            ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(Send(5, 5).rejection, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_GT(Send(4, 5).bytes, 0u);
  EXPECT_EQ(Send(4, 7).rejection, ErrorCode::kOutOfOrderSequenceNumber);
}

TEST_P(ProducerRulesTest, IdempotentBatchDoesNotFenceAMarker) {
  EXPECT_EQ(Forge(30'000), ErrorCode::kNone);
  Interrupt();
  EXPECT_EQ(Abort(0), ErrorCode::kNone);
  Interrupt();
  EXPECT_EQ(Forge(30'000), ErrorCode::kInvalidTxnState);
  EXPECT_GT(Send(0, 0).bytes, 0u);
}

TEST_P(ProducerRulesTest, IdempotentBatchDoesNotReplaceATransactionalOne) {
  EXPECT_EQ(Forge(0), ErrorCode::kNone);
  Interrupt();
  EXPECT_GT(Send(0, 0).bytes, 0u);
  Interrupt();
  EXPECT_EQ(Forge(0), ErrorCode::kInvalidTxnState);
}

TEST_P(ProducerRulesTest, NewProducerEpochCorrectsTheCoordinatorEpoch) {
  Abort(0, /*coordinator_epoch=*/1000);
  Interrupt();
  EXPECT_EQ(Abort(0), ErrorCode::kTransactionCoordinatorFenced);
  EXPECT_EQ(Abort(1), ErrorCode::kNone);
  EXPECT_EQ(Abort(1), ErrorCode::kNone);
}

INSTANTIATE_TEST_SUITE_P(Sources, ProducerRulesTest,
                         ::testing::Values(ProducerStateSource::kMemory, ProducerStateSource::kSnapshot,
                                           ProducerStateSource::kReplay,
                                           ProducerStateSource::kPreviousLeader));

}  // namespace
}  // namespace dohle::storage::testing
