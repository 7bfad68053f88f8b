#include "broker/replica/partition/errors.h"

#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

TEST(ErrorsTest, RefusalCarriesEveryKafkaError) {
  for (const kafka::ErrorInfo& error : kafka::AllErrors()) {
    if (error.code == kafka::ErrorCode::kNone) continue;
    EXPECT_EQ(ErrorCodeOf(Refusal(error.code)), error.code);
    EXPECT_EQ(Message(Refusal(error.code)), error.name);
  }
}

TEST(ErrorsTest, StorageErrorsAreNotMistakenForMissingReplicas) {
  EXPECT_EQ(ErrorCodeOf(absl::UnavailableError("would block")), kafka::ErrorCode::kKafkaStorageError);
  EXPECT_FALSE(IsCommitted(absl::AbortedError("the log has changed")));
  EXPECT_FALSE(IsCommitted(Refusal(kafka::ErrorCode::kNotEnoughReplicas)));
  EXPECT_TRUE(IsCommitted(Refusal(kafka::ErrorCode::kNotEnoughReplicasAfterAppend)));
}

TEST(ErrorsTest, OnlyTheRejectionsOfTheLogRejectABatch) {
  using enum kafka::ErrorCode;
  for (const auto error : {kOutOfOrderSequenceNumber, kInvalidProducerEpoch, kInvalidTxnState,
                           kTransactionCoordinatorFenced, kUnknownProducerId, kRecordListTooLarge})
    EXPECT_TRUE(IsBatchRejected(Refusal(error))) << kafka::Name(error);
  EXPECT_FALSE(IsBatchRejected(Refusal(kNotEnoughReplicas)));
  EXPECT_FALSE(IsBatchRejected(absl::InternalError("unknown")));
}

}  // namespace
}  // namespace dohle::replica
