#include "broker/replica/partition/rejected_producers.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/replica/partition/partition.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::replica {
namespace {

constexpr ProducerId kProducer(7);

ProducerSequence BatchOf(ProducerId producer, int32_t base_sequence = 0, int16_t epoch = 0) {
  return {producer, ProducerEpoch(epoch), base_sequence};
}

TEST(RefusedProducersTest, ReturnsErrorForAtMostFourLaterBatches) {
  RejectedProducers refused;
  EXPECT_TRUE(refused.TakeError(kProducer).ok());
  refused.RecordRejection(BatchOf(kProducer), absl::ResourceExhaustedError("full"));
  EXPECT_TRUE(refused.TakeError(ProducerId(8)).ok());
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(absl::IsResourceExhausted(refused.TakeError(kProducer))) << i;
  EXPECT_TRUE(refused.TakeError(kProducer).ok());
  EXPECT_TRUE(refused.empty());
}

TEST(RefusedProducersTest, ReturnsMostRecentError) {
  RejectedProducers refused;
  refused.RecordRejection(BatchOf(kProducer), absl::ResourceExhaustedError("full"));
  refused.RecordRejection(BatchOf(kProducer), absl::UnavailableError("too few"));
  EXPECT_EQ(refused.size(), 1);
  EXPECT_TRUE(absl::IsUnavailable(refused.TakeError(kProducer)));
  refused.Forget(kProducer);
  EXPECT_TRUE(refused.TakeError(kProducer).ok());
}

TEST(RefusedProducersTest, LimitsNumberOfProducers) {
  RejectedProducers refused;
  for (int i = 0; i < 1000; ++i)
    refused.RecordRejection(BatchOf(ProducerId(i)), absl::UnavailableError("too few"));
  EXPECT_EQ(refused.size(), 64);
  EXPECT_TRUE(refused.TakeError(ProducerId(0)).ok());
  EXPECT_TRUE(absl::IsUnavailable(refused.TakeError(ProducerId(999))));
}

TEST(RefusedProducersTest, ReturnsErrorOnlyForBatchesAfterFirstRejectedOne) {
  RejectedProducers refused;
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, 5)).ok());
  refused.RecordRejection(BatchOf(kProducer, 5), absl::UnavailableError("too few"));
  refused.RecordRejection(BatchOf(kProducer, 7), absl::UnavailableError("too few"));
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, 4)).ok());
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, 5)).ok()) << "this is a retry of the rejected batch";
  EXPECT_FALSE(refused.TakeErrorBefore(BatchOf(kProducer, 6)).ok());
  EXPECT_FALSE(refused.TakeErrorBefore(BatchOf(kProducer, 9)).ok());
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, 9, 1)).ok()) << "a new epoch restarts the sequence";
  refused.RecordRejection(BatchOf(kProducer, 0, 1), absl::UnavailableError("too few"));
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, 9)).ok());
  EXPECT_FALSE(refused.TakeErrorBefore(BatchOf(kProducer, 9, 1)).ok());
}

TEST(RefusedProducersTest, SequencesWrap) {
  RejectedProducers refused;
  refused.RecordRejection(BatchOf(kProducer, INT32_MAX), absl::UnavailableError("too few"));
  EXPECT_TRUE(refused.TakeErrorBefore(BatchOf(kProducer, INT32_MAX - 1)).ok());
  EXPECT_FALSE(refused.TakeErrorBefore(BatchOf(kProducer, 0)).ok());
}

class RefusedByPartitionTest : public ::testing::Test {
 protected:
  RefusedByPartitionTest() : world_(1), node_(world_.AddNode("node-1")) {
    env::Env& env = node_.env();
    storage::LogOpenOptions options;
    options.file_system = &env.file_system;
    options.directory = "/data/t-0";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<const storage::LogConfig>();
    EXPECT_TRUE(env.file_system.CreateDirectories(options.directory).ok());
    storage::LoadedLog loaded;
    loaded.partition = options.partition;
    loaded.log = *storage::Log::Open(options);
    partition_ = std::make_shared<Partition>(NodeId(1), std::move(loaded), Offset(0), env.blocking_pool);
  }
  // The crash destroys the suspended coroutines while their partition still exists.
  ~RefusedByPartitionTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, *node_.env().executors.front(), std::move(task)).value();
  }
  void Lead(int32_t leader = 1, int32_t epoch = 0) {
    Leadership leadership;
    leadership.leader = NodeId(leader);
    leadership.leader_epoch = LeaderEpoch(epoch);
    leadership.in_sync_replicas = {NodeId(leader)};
    ASSERT_TRUE(Run(partition_->SetLeadership(std::move(leadership))).ok());
  }

  static env::Task<StatusOr<Appended>> Send(std::shared_ptr<Partition> partition, int32_t sequence) {
    std::string batch = storage::testing::ProducerBatchOf(kProducer.value(), 0, sequence, 1);
    const std::span<char> bytes(batch.data(), batch.size());
    const AppendOptions options;
    co_return co_await partition->Append(bytes, options);
  }
  StatusOr<Appended> Send(int32_t sequence) { return Run(Send(partition_, sequence)); }

  env::SimWorld world_;
  env::SimNode& node_;
  std::shared_ptr<Partition> partition_;
};

TEST_F(RefusedByPartitionTest, LaterBatchGetsDiskFullError) {
  Lead();
  ASSERT_TRUE(Send(0).ok());
  node_.disk().set_capacity(0);
  EXPECT_TRUE(absl::IsResourceExhausted(Send(1).status()));
  node_.disk().set_capacity(1 << 20);
  EXPECT_TRUE(absl::IsResourceExhausted(Send(2).status())) << "this error replaces the out-of-order error";
  for (const int32_t sequence : {1, 2, 3}) {
    const auto appended = Send(sequence);
    ASSERT_TRUE(appended.ok()) << appended.status();
  }
  EXPECT_EQ(ErrorCodeOf(Send(9).status()), kafka::ErrorCode::kOutOfOrderSequenceNumber)
      << "no earlier batch was rejected";
}

// A log accepts any sequence number from an unknown producer. If it accepted 2, then 0 and 1 would be out of
// order.
TEST_F(RefusedByPartitionTest, LaterBatchOfUnknownProducerIsRejected) {
  Lead();
  node_.disk().set_capacity(0);
  EXPECT_TRUE(absl::IsResourceExhausted(Send(0).status()));
  EXPECT_TRUE(absl::IsResourceExhausted(Send(1).status()));
  node_.disk().set_capacity(1 << 20);
  EXPECT_TRUE(absl::IsResourceExhausted(Send(2).status()));
  for (const int32_t sequence : {0, 1, 2, 3}) {
    const auto appended = Send(sequence);
    ASSERT_TRUE(appended.ok()) << appended.status();
  }
}

TEST_F(RefusedByPartitionTest, ExpiredProducerContinuesItsSequence) {
  Lead();
  node_.disk().set_capacity(0);
  EXPECT_TRUE(absl::IsResourceExhausted(Send(40).status()));
  node_.disk().set_capacity(1 << 20);
  for (const int32_t sequence : {40, 41}) {
    const auto appended = Send(sequence);
    ASSERT_TRUE(appended.ok()) << appended.status();
  }
}

TEST_F(RefusedByPartitionTest, LaterBatchGetsNotLeaderError) {
  Lead();
  ASSERT_TRUE(Send(0).ok());
  Lead(/*leader=*/2, /*epoch=*/1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Send(1).status()));
  Lead(/*leader=*/1, /*epoch=*/2);
  EXPECT_TRUE(absl::IsFailedPrecondition(Send(2).status()));
  EXPECT_EQ(ErrorCodeOf(Send(1).status()), kafka::ErrorCode::kNone);
  EXPECT_EQ(ErrorCodeOf(Send(2).status()), kafka::ErrorCode::kNone);
}

}  // namespace
}  // namespace dohle::replica
