#include "broker/replica/partition/first_batch_tracker.h"

#include <gtest/gtest.h>

#include <set>

namespace dohle::replica {
namespace {

TEST(AwaitedBeginningsTest, WaitsOnlyOncePerProducer) {
  FirstBatchTracker first_batches;
  EXPECT_TRUE(first_batches.ShouldWaitForEarlierBatch(ProducerId(1), 1000));
  EXPECT_TRUE(
      first_batches.ShouldWaitForEarlierBatch(ProducerId(1), 1000 + FirstBatchTracker::kMaxWaitMs - 1));
  EXPECT_FALSE(first_batches.ShouldWaitForEarlierBatch(ProducerId(1), 1000 + FirstBatchTracker::kMaxWaitMs));
  EXPECT_FALSE(
      first_batches.ShouldWaitForEarlierBatch(ProducerId(1), 1000 + 2 * FirstBatchTracker::kMaxWaitMs));
}

// Each producer retries until its batch is accepted. Evicting a producer must not restart its wait.
TEST(AwaitedBeginningsTest, WaitIsBoundedForAnyNumberOfProducers) {
  FirstBatchTracker first_batches;
  std::set<int64_t> refused;
  for (int64_t id = 0; id < 3000; ++id) refused.insert(id);
  for (int64_t now_ms = 0; now_ms <= FirstBatchTracker::kMaxWaitMs; now_ms += 500)
    std::erase_if(refused, [&](int64_t id) {
      return !first_batches.ShouldWaitForEarlierBatch(ProducerId(id), now_ms);
    });
  EXPECT_EQ(refused.size(), 0U);
}

}  // namespace
}  // namespace dohle::replica
