#include "broker/metadata/quorum/batch_checks.h"

#include <gtest/gtest.h>

#include <string>

#include "broker/metadata/control_records.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {
namespace {

std::string NoOpRecord() { return kafka::EncodeMetadataRecord(kafka::NoOpRecord(), 0); }

kafka::BatchOptions BatchAt(int64_t offset, int32_t epoch) {
  kafka::BatchOptions options;
  options.base_offset = Offset(offset);
  options.partition_leader_epoch = LeaderEpoch(epoch);
  return options;
}

std::string MetadataBatch(int64_t offset, int32_t epoch, const std::string& value = NoOpRecord()) {
  kafka::RecordBatchBuilder builder(BatchAt(offset, epoch));
  builder.Append(0, std::nullopt, value);
  return *builder.Build();
}

// The follower's log ends at offset 10 in epoch 3, and the leader's epoch is 5.
StatusOr<std::string_view> CheckFetched(const std::string& records) {
  return CheckFetchedBatches(records, {Offset(10), LeaderEpoch(3)}, LeaderEpoch(5));
}

TEST(BatchChecks, AcceptsWholeBatchesInSequence) {
  const std::string whole = MetadataBatch(10, 3) + MetadataBatch(11, 5);
  const std::string records = whole + MetadataBatch(12, 5).substr(0, 30);
  const StatusOr<std::string_view> accepted = CheckFetched(records);
  ASSERT_TRUE(accepted.ok()) << accepted.status();
  EXPECT_EQ(*accepted, whole);
}

TEST(BatchChecks, RefusesGapsAndImpossibleEpochs) {
  EXPECT_FALSE(CheckFetched(MetadataBatch(11, 3)).ok());
  EXPECT_FALSE(CheckFetched(MetadataBatch(10, 3) + MetadataBatch(12, 3)).ok());
  EXPECT_FALSE(CheckFetched(MetadataBatch(10, 2)).ok());
  EXPECT_FALSE(CheckFetched(MetadataBatch(10, 4) + MetadataBatch(11, 3)).ok());
  EXPECT_FALSE(CheckFetched(MetadataBatch(10, INT32_MAX)).ok());
}

TEST(BatchChecks, RefusesRecordsThatCannotBeLoaded) {
  EXPECT_FALSE(CheckFetched(MetadataBatch(10, 3, NoOpRecord().substr(0, 3))).ok());
  std::string damaged = MetadataBatch(10, 3);
  damaged.back() ^= 1;
  EXPECT_FALSE(CheckFetched(damaged).ok());
  EXPECT_FALSE(CheckChecksums(damaged).ok());

  kafka::BatchOptions options = BatchAt(10, 3);
  options.control = true;
  kafka::RecordBatchBuilder no_voters(options);
  AppendVotersRecord({}, 0, &no_voters);
  EXPECT_FALSE(CheckFetched(*no_voters.Build()).ok());
}

}  // namespace
}  // namespace dohle::metadata
