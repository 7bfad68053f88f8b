#include "broker/server/share_fetch/fetched_batches.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_batches.h"
#include "lib/env/memory_file.h"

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
  StatusOr<FetchedBatches> List(int64_t until, std::vector<storage::AbortedTransaction> aborted = {}) {
    return ListBatches({std::make_shared<env::MemoryFile>(log_), 0, log_.size()}, std::move(aborted),
                       Offset(until));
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
  for (const share::LogBatch& batch : fetched.batches) aborted.push_back(batch.aborted);
  EXPECT_EQ(aborted, (std::vector<bool>{true, false, false, true, false, false}));
}

}  // namespace
}  // namespace dohle::server
