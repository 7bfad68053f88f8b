#include "broker/server/share_fetch/fetched_batches.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_batches.h"
#include "lib/env/memory_file.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::server {
namespace {

using storage::testing::MarkerBatch;
using storage::testing::ProducerBatchOf;
using storage::testing::SimpleBatch;

class FetchedBatchesTest : public testing::Test {
 protected:
  // Appends the batch at the given offset, and returns its bytes.
  std::string Append(int64_t offset, std::string batch) {
    kafka::StoreBigEndian(batch.data(), offset);
    log_ += batch;
    return batch;
  }
  StatusOr<FetchedBatches> List(int64_t until, std::vector<storage::AbortedTransaction> aborted = {},
                                int64_t from = 0) {
    return ListBatches({std::make_shared<env::MemoryFile>(log_), 0, log_.size()}, std::move(aborted),
                       Offset(from), Offset(until));
  }
  // Appends a batch that covers the offsets [first, last], but has records only at `offsets`.
  void AppendCompacted(int64_t first, int64_t last, const std::vector<int64_t>& offsets) {
    kafka::RecordBatchBuilder builder({.base_offset = Offset(first), .codec = kafka::Codec::kGzip});
    for (const int64_t offset : offsets) builder.AppendAt(Offset(offset), 1000, "key", "value");
    builder.ExtendTo(Offset(last));
    log_ += builder.Build().value();
  }
  // Returns the offsets that a group can acquire, as "first-last ".
  std::string Deliverable(int64_t from, int64_t until) {
    const FetchedBatches fetched = List(until, {}, from).value();
    std::string text;
    for (const share::LogBatch& batch : fetched.batches) {
      if (!batch.skipped) text += fmt::format("{}-{} ", batch.first.value(), batch.last.value());
    }
    return text;
  }

  std::string log_;
};

TEST_F(FetchedBatchesTest, ASliceHasOnlyTheBatchesOfItsOffsets) {
  Append(0, SimpleBatch(5));
  const std::string second = Append(10, SimpleBatch(5));
  const std::string third = Append(15, SimpleBatch(5));
  Append(20, SimpleBatch(5));
  const FetchedBatches fetched = List(/*until=*/16).value();
  EXPECT_EQ(fetched.batches.size(), 3);
  EXPECT_EQ(env::BytesInMemory(fetched.SliceOf(Offset(11), Offset(14))), second);
  EXPECT_EQ(env::BytesInMemory(fetched.SliceOf(Offset(14), Offset(15))), second + third);
}

TEST_F(FetchedBatchesTest, AnIncompleteBatchEndsTheList) {
  Append(0, SimpleBatch(5));
  Append(5, SimpleBatch(5));
  log_.pop_back();
  EXPECT_EQ(List(100).value().batches.size(), 1);
}

TEST_F(FetchedBatchesTest, AnAbortedTransactionEndsWithTheMarkerOfItsProducer) {
  const auto transactional = [](int64_t producer) { return ProducerBatchOf(producer, 0, 0, 1, true); };
  Append(0, transactional(7));
  Append(1, transactional(8));
  Append(2, MarkerBatch(8, 0, /*abort=*/false));
  Append(3, transactional(7));
  Append(4, MarkerBatch(7, 0, /*abort=*/true));
  Append(5, transactional(7));
  const FetchedBatches fetched = List(100, {{ProducerId(7), Offset(0)}}).value();
  std::vector<bool> aborted;
  for (const share::LogBatch& batch : fetched.batches) aborted.push_back(batch.skipped);
  EXPECT_EQ(aborted, (std::vector<bool>{true, false, false, true, false, false}));
}

TEST_F(FetchedBatchesTest, TheFirstDeliverableOffsetHasARecord) {
  AppendCompacted(0, 2999, {});
  Append(3000, MarkerBatch(7, 0, /*abort=*/false));
  AppendCompacted(3001, 8999, {5000, 7000});
  AppendCompacted(9000, 9999, {});
  Append(10'000, SimpleBatch(5));
  EXPECT_EQ(Deliverable(0, 10), "5000-8999 ");
  EXPECT_EQ(Deliverable(0, 20'000), "5000-8999 10000-10004 ");
  EXPECT_EQ(Deliverable(5001, 5001), "7000-8999 ");
  EXPECT_EQ(Deliverable(7001, 7001), "10000-10004 ");
}

TEST_F(FetchedBatchesTest, ADamagedBatchIsNotTakenForAnEmptyOne) {
  Append(0, SimpleBatch(5));
  kafka::StoreBigEndian<int32_t>(log_.data() + storage::kBatchHeaderBytes - sizeof(int32_t), 0);
  EXPECT_EQ(Deliverable(0, 100), "0-4 ");
}

}  // namespace
}  // namespace dohle::server
