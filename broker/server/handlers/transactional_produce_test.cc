// Tests how Produce verifies the first batch of a transaction (KIP-890).
#include <gtest/gtest.h>

#include "broker/server/handlers/testing/test_replication.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

class TransactionalProduceTest : public ReplicationHandlersTest {
 protected:
  static constexpr int64_t kProducer = 7;

  std::shared_ptr<ProduceCall> Start(int16_t version, int16_t epoch, int32_t sequence) {
    auto call = std::make_shared<ProduceCall>();
    call->frame = storage::testing::ProducerBatchOf(kProducer, epoch, sequence, 1, /*transactional=*/true);
    call->request.transactional_id = kafka::Text("id");
    call->request.acks = 1;
    auto& topic = call->request.topic_data.emplace_back();
    topic.name = "t";
    topic.partition_data.emplace_back().records.emplace(std::string_view(call->frame));
    return Begin(std::move(call), version, &HandleProduce, produce_);
  }
  ErrorCode Finish(const std::shared_ptr<ProduceCall>& call) {
    world_.RunFor(absl::Seconds(1));
    return call->response ? kafka::ErrorFromCode(Only(*call).error_code) : ErrorCode::kUnknownServerError;
  }
  ErrorCode Send(int16_t version, int16_t epoch, int32_t sequence) {
    return Finish(Start(version, epoch, sequence));
  }
  ErrorCode Abort(int16_t epoch, int8_t version, int32_t coordinator_epoch = 0) {
    const kafka::TransactionMarker marker{ProducerId(kProducer), ProducerEpoch(epoch), false,
                                          coordinator_epoch, version};
    const auto appended =
        env::RunInWorld(world_, *env_.executors.front(), partition_->AppendMarker(marker, 1));
    return replica::ErrorCodeOf(appended.value().status());
  }
  bool TransactionIsOpen() {
    return env::RunInWorld(world_, *env_.executors.front(), partition_->Summarize())
        .value()
        .oldest_transaction_timestamp_ms.has_value();
  }
};

TEST_F(TransactionalProduceTest, AsksTheCoordinatorOncePerTransaction) {
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNone);
  EXPECT_EQ(Send(11, 0, 1), ErrorCode::kNone);
  EXPECT_EQ(Abort(1, 2), ErrorCode::kNone);
  EXPECT_EQ(Send(12, 0, 2), ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(Send(12, 1, 0), ErrorCode::kNone);
  EXPECT_EQ(coordinator_.verify_only, (std::vector<bool>{true, false}));
  EXPECT_EQ(Abort(1, 2), ErrorCode::kInvalidProducerEpoch)
      << "a repeated marker must not end the next transaction";
}

TEST_F(TransactionalProduceTest, MapsTheCoordinatorsErrorsByVersion) {
  coordinator_.errors = {ErrorCode::kTransactionAbortable, ErrorCode::kTransactionAbortable,
                         ErrorCode::kProducerFenced, ErrorCode::kConcurrentTransactions,
                         ErrorCode::kConcurrentTransactions};
  EXPECT_EQ(Send(10, 0, 0), ErrorCode::kInvalidTxnState);
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kTransactionAbortable);
  EXPECT_EQ(Send(12, 0, 0), ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNotEnoughReplicas);
  EXPECT_FALSE(TransactionIsOpen());
  EXPECT_EQ(Send(12, 0, 0), ErrorCode::kNone) << "the leader retries after CONCURRENT_TRANSACTIONS";
}

TEST_F(TransactionalProduceTest, HoldsBackTheConnectionsNextRequestDuringVerification) {
  coordinator_.delay = absl::Milliseconds(500);
  const auto call = Start(12, 0, 0);
  Settle();
  EXPECT_FALSE(call->context->next_allowed());
  EXPECT_EQ(Finish(call), ErrorCode::kNone);
  EXPECT_TRUE(call->context->next_allowed());
}

TEST_F(TransactionalProduceTest, LaterBatchesDoNotOvertakeOneWhoseVerificationFailed) {
  coordinator_.errors = {ErrorCode::kNetworkException};
  EXPECT_EQ(Send(11, 0, 3), ErrorCode::kNotEnoughReplicas);
  for (int32_t sequence = 4; sequence < 8; ++sequence)
    EXPECT_EQ(Send(11, 0, sequence), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(Send(11, 0, 8), ErrorCode::kOutOfOrderSequenceNumber);
  for (int32_t sequence = 3; sequence < 9; ++sequence) EXPECT_EQ(Send(11, 0, sequence), ErrorCode::kNone);
}

TEST_F(TransactionalProduceTest, Version2MustBeginWithSequenceZero) {
  EXPECT_EQ(Send(12, 0, 5), ErrorCode::kOutOfOrderSequenceNumber);
}

TEST_F(TransactionalProduceTest, MarkerDuringVerificationRejectsTheBatch) {
  coordinator_.delay = absl::Milliseconds(500);
  const auto call = Start(11, 0, 0);
  Settle();
  EXPECT_EQ(Abort(0, 0), ErrorCode::kNone);
  EXPECT_EQ(Finish(call), ErrorCode::kInvalidTxnState);
  EXPECT_FALSE(TransactionIsOpen());
}

TEST_F(TransactionalProduceTest, MarkerOfThePreviousTransactionDoesNotRejectTheBatch) {
  coordinator_.delay = absl::Milliseconds(200);
  // A coordinator that sends WriteTxnMarkers in version 1 reports the transaction version 0.
  int16_t epoch = 0;
  for (const int8_t version : {int8_t{2}, int8_t{0}}) {
    const auto call = Start(12, ++epoch, 0);
    Settle();
    EXPECT_EQ(Abort(epoch, version), ErrorCode::kNone);
    EXPECT_EQ(Finish(call), ErrorCode::kNone);
  }
  EXPECT_EQ(coordinator_.verify_only.size(), 3u);
}

TEST_F(TransactionalProduceTest, NewEpochAbortsATransactionThatLostItsMarker) {
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNone);
  int16_t epoch = 0;
  for (const int16_t version : {int16_t{11}, int16_t{12}}) {
    const auto call = Start(version, ++epoch, 0);
    ASSERT_EQ(Finish(call), ErrorCode::kNone);
    EXPECT_EQ(Only(*call).base_offset, 2 * epoch) << "a marker must separate the transactions";
  }
}

TEST_F(TransactionalProduceTest, LostMarkerIsReportedOnlyIfTheAbortIsReplicated) {
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNone);
  EXPECT_EQ(Send(11, 0, 1), ErrorCode::kNone);
  marker_error_ = ErrorCode::kNotLeaderOrFollower;
  EXPECT_EQ(Send(11, 1, 0), ErrorCode::kNotEnoughReplicas);
  EXPECT_TRUE(lost_offsets_.empty()) << "a successor may have the marker";
  marker_error_ = ErrorCode::kNone;
  EXPECT_EQ(Send(11, 1, 0), ErrorCode::kNone);
  EXPECT_EQ(lost_offsets_, std::vector<std::string>{"0 to 1"});
}

TEST_F(TransactionalProduceTest, MarkerThatArrivesDuringTheVerificationIsNoLoss) {
  EXPECT_EQ(Send(12, 0, 0), ErrorCode::kNone);
  coordinator_.delay = absl::Milliseconds(300);
  const auto call = Start(12, 1, 0);
  Settle();
  EXPECT_EQ(Abort(1, 2), ErrorCode::kNone);
  EXPECT_EQ(Finish(call), ErrorCode::kNone);
  EXPECT_TRUE(lost_offsets_.empty());
}

TEST_F(TransactionalProduceTest, NewEpochNeedsTheConfirmationAndTheAbort) {
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNone);
  coordinator_.errors = {ErrorCode::kConcurrentTransactions};
  EXPECT_EQ(Send(11, 1, 0), ErrorCode::kNotEnoughReplicas);
  EXPECT_TRUE(TransactionIsOpen()) << "the real marker may still arrive";
  marker_error_ = ErrorCode::kKafkaStorageError;
  EXPECT_EQ(Send(11, 1, 0), ErrorCode::kNotEnoughReplicas);
  marker_error_ = ErrorCode::kNone;
  EXPECT_EQ(Send(11, 1, 0), ErrorCode::kNone);
}

TEST_F(TransactionalProduceTest, GuardDoesNotSurviveALeaderChange) {
  coordinator_.delay = absl::Milliseconds(500);
  const auto call = Start(11, 0, 0);
  Settle();
  Elect(NodeId(2), {1, 2, 3}, 1, 1);
  Elect(kNode, {1, 2, 3}, 2, 2);
  EXPECT_EQ(Finish(call), ErrorCode::kNotLeaderOrFollower);
  EXPECT_FALSE(TransactionIsOpen());
}

TEST_F(TransactionalProduceTest, DistrustsACoordinatorThatIsOlderThanTheLastMarker) {
  EXPECT_EQ(Abort(0, 0, /*coordinator_epoch=*/1), ErrorCode::kNone);
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNotEnoughReplicas);
  coordinator_.epoch = 1;
  EXPECT_EQ(Send(11, 0, 0), ErrorCode::kNone);
}

}  // namespace
}  // namespace dohle::server
