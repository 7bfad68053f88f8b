// Tests what followers and consumers can read from a partition.
#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class LogReaderTest : public LeadTest {};

TEST_F(LogReaderTest, FollowersReadToTheEndConsumersToTheHighWatermark) {
  auto partition = Open(1);
  Lead(*partition, {1, 2});
  ASSERT_TRUE(Run(AppendTo(partition, 1, false)).ok());
  EXPECT_GT(Fetch(*partition, 2, 0).records.length, 0u);
  FetchOptions consumer;
  consumer.max_bytes = 1 << 20;
  EXPECT_EQ(Run(partition->Fetch(consumer, nullptr)).records.length, 0u);
  Fetch(*partition, 2, 1);
  EXPECT_GT(Run(partition->Fetch(consumer, nullptr)).records.length, 0u);
}

TEST_F(LogReaderTest, AFetchLoadsUnflushedRecordsThatWereEvicted) {
  auto partition = Open(1);
  Lead(*partition, {1, 2});
  ASSERT_TRUE(Run(AppendTo(partition, 1, false)).ok());
  storage::testing::TestBatch batch;
  batch.records.emplace_back().value = std::string(200'000, 'v');
  std::string bytes = storage::testing::Encode(batch);
  ASSERT_TRUE(Run(partition->Append({bytes.data(), bytes.size()}, {})).ok());
  node_.disk().set_cold_read_chance(1);
  // Only the first blocking read fails, which shows whether the fetch or the sender makes that read.
  env::DiskFault fault;
  fault.op = env::DiskOp::kRead;
  fault.times = 1;
  node_.disk().AddFault(fault);
  const env::FileSlice records = Fetch(*partition, 2, 1).records;
  ASSERT_EQ(records.length, bytes.size());
  EXPECT_TRUE(records.file->ReadAt(records.position, bytes.data(), bytes.size()).ok());
}

TEST_F(LogReaderTest, ALeaderThatMayBeDeposedServesOnlyOtherBrokers) {
  auto partition = Open(1);
  Lead(*partition, {1, 2});
  context_.may_be_deposed = [](bool) { return true; };
  FetchOptions options;
  options.only_from_leader = false;
  const FetchedPartition refused = Run(partition->Fetch(options, nullptr));
  EXPECT_EQ(ErrorCodeOf(refused.status), kafka::ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(refused.leader, kNoNode);
  EXPECT_FALSE(Run(partition->CheckEpochAndBounds(kNoLeaderEpoch)).ok());
  options.from_debugging_replica = true;
  EXPECT_TRUE(Run(partition->Fetch(options, nullptr)).status.ok());
  EXPECT_TRUE(Fetch(*partition, 2, 0).status.ok());
}

TEST_F(LogReaderTest, RefusesFollowersAsKafkaDoes) {
  auto partition = Open(1);
  Lead(*partition, {1, 2}, 1, 5);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 2, 0, 4).status), kafka::ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 2, 0, 6).status), kafka::ErrorCode::kUnknownLeaderEpoch);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 9, 0, 5).status), kafka::ErrorCode::kUnknownLeaderEpoch);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 9, 0, -1).status), kafka::ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 2, 7, 5).status), kafka::ErrorCode::kOffsetOutOfRange);
  brokers_[NodeId(2)].epoch = BrokerEpoch(200);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 2, 0, 5).status), kafka::ErrorCode::kNotLeaderOrFollower)
      << "the fetch was sent before the follower restarted";
  Lead(*partition, {1, 2}, 2, 6, 1);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 3, 0, 5).status), kafka::ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition, 3, 0, 6).status), kafka::ErrorCode::kNotLeaderOrFollower);
}

TEST_F(LogReaderTest, ConsumersMayReadFromFollowers) {
  auto leader = Open(1);
  auto follower = Open(2);
  Lead(*leader, {1, 2});
  Lead(*follower, {1, 2});
  ASSERT_TRUE(Run(AppendTo(leader, 3, false)).ok());
  Follow(*leader, *follower, 2);
  FetchOptions consumer;
  consumer.max_bytes = 1 << 20;
  EXPECT_EQ(ErrorCodeOf(Run(follower->Fetch(consumer, nullptr)).status),
            kafka::ErrorCode::kNotLeaderOrFollower);
  consumer.only_from_leader = false;
  auto waiter = std::make_shared<FetchWaiter>(1);
  EXPECT_EQ(Run(follower->Fetch(consumer, waiter)).records.length, 0u)
      << "the follower does not know of the commit yet";
  Follow(*leader, *follower, 2);
  EXPECT_TRUE(waiter->woken());
  const FetchedPartition fetched = Run(follower->Fetch(consumer, nullptr));
  EXPECT_GT(fetched.records.length, 0u);
  EXPECT_EQ(fetched.high_watermark, Offset(3));
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(AppendTo(follower, 1, false)).status()));
}

TEST_F(LogReaderTest, AFollowersLongPollWakesOnAppend) {
  auto partition = Open(1);
  Lead(*partition, {1, 2});
  FetchOptions options;
  options.max_bytes = 1 << 20;
  options.follower.emplace();
  options.follower->fetch.follower = NodeId(2);
  auto waiter = std::make_shared<FetchWaiter>(1);
  auto consumer = std::make_shared<FetchWaiter>(1);
  Run(partition->Fetch(options, waiter));
  Run(partition->Fetch(FetchOptions{}, consumer));
  ASSERT_TRUE(Run(AppendTo(partition, 1, false)).ok());
  EXPECT_TRUE(waiter->woken());
  EXPECT_FALSE(consumer->woken());
  Fetch(*partition, 2, 1);
  EXPECT_TRUE(consumer->woken());
}

// A restart and a truncation rebuild the producer state from the batches. Its transactions must count as
// replicated without waiting for another append.
TEST_F(LogReaderTest, FinishedTransactionsOfAnIdlePartitionAreReadable) {
  auto partition = Open(1);
  Lead(*partition, {1});
  AppendOptions coordinator;
  coordinator.origin = storage::AppendOrigin::kCoordinator;
  for (std::string bytes : {storage::testing::ProducerBatchOf(7, 0, 0, 3, true),
                            storage::testing::MarkerBatch(7, 0, false), storage::testing::SimpleBatch(1)}) {
    const std::span<char> batch(bytes.data(), bytes.size());
    ASSERT_TRUE(Run(partition->Append(batch, coordinator)).ok());
  }
  const auto last_stable = [&] {
    return Run(partition->CheckEpochAndBounds(kNoLeaderEpoch, false))->last_stable_offset;
  };
  EXPECT_EQ(last_stable(), Offset(5));
  Run(partition->Release()).reset();  // This simulates a crash.
  partition = Open(1, Offset(5));
  Lead(*partition, {1});
  EXPECT_EQ(last_stable(), Offset(5));
  Lead(*partition, {1, 2}, 2, 1, 1);
  ASSERT_TRUE(
      Run(partition->follower().TruncateToDiverging(LeaderEpoch(1), {LeaderEpoch(0), Offset(4)})).ok());
  EXPECT_EQ(last_stable(), Offset(4));
}

}  // namespace
}  // namespace dohle::replica
