// Tests the limits on the work and the state that a client can cause in a log.
#include <gtest/gtest.h>

#include "broker/storage/batch_validator.h"
#include "broker/storage/producers/producer_state.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"
#include "broker/storage/timestamp_search.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::storage {
namespace {

// Returns a batch of three records of 1 MB each, with the timestamps `first_timestamp_ms`, + 1 and + 2.
std::string ThreeMegabyteBatch(kafka::Codec codec, int64_t first_timestamp_ms = 1000) {
  kafka::BatchOptions options;
  options.codec = codec;
  kafka::RecordBatchBuilder builder(options);
  for (int i = 0; i < 3; ++i) builder.Append(first_timestamp_ms + i, "key", std::string(1'000'000, 'v'));
  return builder.Build().value();
}

class ClientLimitsTest : public testing::LogFixture {
 protected:
  ValidationResult Validate(std::string& batch, size_t max_decompressed_bytes) {
    return ValidateProduced({batch.data(), batch.size()}, config_, 11, 1000, {"orders", PartitionIndex(0)},
                            max_decompressed_bytes);
  }
};

TEST_F(ClientLimitsTest, ValidationStopsAtTheLimitAndCanBeRepeated) {
  for (const auto codec :
       {kafka::Codec::kGzip, kafka::Codec::kSnappy, kafka::Codec::kLz4, kafka::Codec::kZstd}) {
    std::string batch = ThreeMegabyteBatch(codec);
    const ValidationResult stopped = Validate(batch, 100'000);
    EXPECT_EQ(stopped.error, kafka::ErrorCode::kMessageTooLarge);
    EXPECT_TRUE(stopped.exceeded_decompression_limit);
    EXPECT_LT(stopped.decompressed_bytes, 200'000u);
    const ValidationResult complete = Validate(batch, 4'000'000);
    EXPECT_TRUE(complete.ok()) << complete.message;
    EXPECT_GT(complete.decompressed_bytes, 3'000'000u);
  }
}

TEST_F(ClientLimitsTest, RecompressedBatchMustFitMaxMessageBytes) {
  std::string batch = ThreeMegabyteBatch(kafka::Codec::kZstd);
  config_.compression = CompressionPolicy::kNone;
  const ValidationResult rejected = Validate(batch, 4'000'000);
  EXPECT_EQ(rejected.error, kafka::ErrorCode::kMessageTooLarge);
  EXPECT_FALSE(rejected.exceeded_decompression_limit);
  config_.max_message_bytes = 4'000'000;
  EXPECT_TRUE(Validate(batch, 4'000'000).rewritten == ThreeMegabyteBatch(kafka::Codec::kNone));
}

TEST_F(ClientLimitsTest, SearchLeavesExpensiveBatchesToTheCaller) {
  Open();
  Append(ThreeMegabyteBatch(kafka::Codec::kZstd));
  DeferredRecordSearch deferred;
  EXPECT_FALSE(log_->OffsetForTimestamp(1002, Offset(3), &deferred).ok());
  ASSERT_TRUE(deferred.pending());
  deferred.RunPending(2'000'000);
  ASSERT_TRUE(deferred.pending());
  deferred.RunPending(4'000'000);
  ASSERT_FALSE(deferred.pending());
  EXPECT_EQ(log_->OffsetForTimestamp(1002, Offset(3), &deferred).value()->offset, Offset(2));

  // A result must not be used for another batch at the same offset.
  ASSERT_TRUE(log_->TruncateTo(Offset(0)).ok());
  Append(ThreeMegabyteBatch(kafka::Codec::kZstd, 1001));
  EXPECT_FALSE(log_->OffsetForTimestamp(1002, Offset(3), &deferred).ok());
  ASSERT_TRUE(deferred.pending());
  deferred.RunPending(4'000'000);
  EXPECT_EQ(log_->OffsetForTimestamp(1002, Offset(3), &deferred).value()->offset, Offset(1));
}

TEST_F(ClientLimitsTest, SearchForTheGreatestTimestampIsDeferredToo) {
  Open();
  Append(ThreeMegabyteBatch(kafka::Codec::kZstd));
  const env::FileSlice location = log_->Read({.max_bytes = 1 << 20, .upper_bound = Offset(3)})->records;
  const std::string batch = Read(0);
  DeferredRecordSearch deferred;
  EXPECT_FALSE(deferred.Search(batch, location, {std::nullopt, Offset(0), Offset(2)}).ok());
  ASSERT_TRUE(deferred.pending());
  deferred.RunPending(4'000'000);
  EXPECT_EQ(deferred.Search(batch, location, {std::nullopt, Offset(0), Offset(2)}).value()->timestamp_ms,
            1001);
}

TEST_F(ClientLimitsTest, InventedProducerIdsDoNotEvictEstablishedProducers) {
  constexpr int64_t kIdle = 1;
  constexpr int64_t kActive = 2;
  constexpr int64_t kTransactional = 3;
  ProducerStates states;
  BatchHeader header = DecodeBatchHeader(testing::ProducerBatchOf(kTransactional, 0, 0, 1, true).data());
  states.Apply(header, std::nullopt);
  header = DecodeBatchHeader(testing::ProducerBatchOf(kIdle, 0, 0, 1).data());
  const auto write = [&](int64_t id) {
    header.producer_id = ProducerId(id);
    header.base_offset = header.base_offset + 1;
    states.Apply(header, std::nullopt);
  };
  write(kIdle);
  for (int64_t id = 10; id < 60'000; ++id) {
    // This producer starts in the middle of the flood, and then pauses.
    if (id == 10'000 || id == 10'001) write(kActive);
    write(id);
    ASSERT_LE(states.producers().size(), ProducerStates::kMaxProducers + 1);
  }
  states.EvictIdleProducers(8);
  EXPECT_EQ(states.producers().size(), 9);
  for (const int64_t id : {kIdle, kActive, kTransactional, int64_t{59'999}})
    EXPECT_TRUE(states.producers().contains(ProducerId(id))) << id;
}

}  // namespace
}  // namespace dohle::storage
