// Tests how WriteQueue admits writes and combines them into batches.
#include <gtest/gtest.h>

#include "broker/coordinator/runtime/testing/fake_partition_log.h"
#include "broker/coordinator/runtime/write_queue.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::coordinator {
namespace {

class WriteQueueTest : public testing::Test {
 protected:
  kafka::ErrorCode Push(size_t value_bytes) {
    return queue_.Push({++position_, {{"key", std::string(value_bytes, 'x')}}});
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("broker").env();
  FakePartitionLog log_;
  const ShardParts parts_{env_.clock, env_.blocking_pool, log_, "topic", kafka::Codec::kNone, 1000};
  WriteQueue queue_{PartitionIndex(0), parts_};
  WritePosition position_ = 0;
};

TEST_F(WriteQueueTest, SplitsBatchesBetweenWrites) {
  log_.max_batch_bytes = 1000;
  for (int i = 0; i < 3; ++i) ASSERT_EQ(Push(400), kafka::ErrorCode::kNone);
  EXPECT_EQ(Push(1000), kafka::ErrorCode::kRecordListTooLarge);
  EXPECT_EQ(queue_.TakeBatch().last, 2u);
  EXPECT_EQ(queue_.TakeBatch().last, 3u);
  EXPECT_TRUE(queue_.empty());
}

TEST_F(WriteQueueTest, LargeWritesLeaveRoomForSmallOnes) {
  for (int i = 0; i < 4; ++i) ASSERT_EQ(Push(512 << 10), kafka::ErrorCode::kNone);
  EXPECT_EQ(Push(512 << 10), kafka::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_FALSE(queue_.full());
  EXPECT_EQ(Push(100), kafka::ErrorCode::kNone);
}

}  // namespace

}  // namespace dohle::coordinator
