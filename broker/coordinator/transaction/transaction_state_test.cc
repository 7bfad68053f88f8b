#include "broker/coordinator/transaction/transaction_state.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"

namespace dohle::coordinator {
namespace {

TransactionState PreparedAtLastEpoch() {
  TransactionState state;
  state.producer_id = state.previous_producer_id = ProducerId(7);
  state.next_producer_id = ProducerId(8);
  state.epoch = INT16_MAX;
  state.client_transaction_version = 2;
  state.status = TransactionStatus::kPrepareCommit;
  state.timeout_ms = 256;
  state.start_ms = 1;
  state.update_ms = 2;
  state.partitions["t"] = {3};
  return state;
}

TEST(TransactionRecordTest, HasKafkasLayoutInBothVersions) {
  const TransactionState state = PreparedAtLastEpoch();
  const Record flexible = TransactionRecord("a", &state, 2);
  EXPECT_EQ(absl::BytesToHexString(flexible.key), "0000000161");
  EXPECT_EQ(absl::BytesToHexString(*flexible.value),
            "000100000000000000077fff0000010002"  // The version, the producer, the timeout and the status.
            "020274020000000300"                  // The partitions.
            "00000000000000020000000000000001"    // The times of the update and the start.
            "03000800000000000000070108000000000000000802020002");  // The three tagged fields.
  EXPECT_EQ(absl::BytesToHexString(*TransactionRecord("a", &state, 0).value),
            "000000000000000000077fff0000010002"
            "000000010001740000000100000003"
            "00000000000000020000000000000001");
}

TEST(TransactionRecordTest, RejectsStatesThatNoCoordinatorWrites) {
  for (const auto damage : {+[](TransactionState& state) { state.status = TransactionStatus::kDead; },
                            +[](TransactionState& state) { state.epoch = -1; },
                            +[](TransactionState& state) { state.producer_id = kNoProducerId; }}) {
    TransactionState state = PreparedAtLastEpoch();
    EXPECT_TRUE(DecodeTransactionValue(*TransactionRecord("a", &state, 2).value).ok());
    damage(state);
    EXPECT_FALSE(DecodeTransactionValue(*TransactionRecord("a", &state, 2).value).ok());
  }
}

TEST(TransactionRecordTest, SortsThePartitionsThatApacheKafkaWrites) {
  TransactionState state = PreparedAtLastEpoch();
  state.partitions["t"] = {9, 3, 9, 5};
  EXPECT_EQ(DecodeTransactionValue(*TransactionRecord("a", &state, 2).value)->partitions,
            (PartitionSet{{"t", {3, 5, 9}}}));
}

TEST(TransactionRecordTest, ReportsAnIdThatIsTooLong) {
  EXPECT_TRUE(TransactionRecord(std::string(40'000, 'a'), nullptr, 2).encoding_failed);
}

}  // namespace
}  // namespace dohle::coordinator
