#include "broker/replica/partition/restored_log.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::replica {
namespace {

// The only replica of a mirror, which has copied two records of producer 7.
class MirroredLogTest : public ::testing::Test {
 protected:
  void SetUp() override {
    config_.dohle_link_source = "{}";
    config_.retention_ms = 1;
    EXPECT_TRUE(node_.env().file_system.CreateDirectories("/data/t-0").ok());
    Open(LeaderEpoch(0));
    RestoredLog copied(*partition_, LeaderEpoch(0));
    ASSERT_TRUE(Await(copied.Append(storage::testing::ProducerBatchOf(7, 0, 0, 2), Offset(0), 0)).ok());
  }
  void Open(LeaderEpoch epoch) {
    storage::LogOpenOptions options;
    options.file_system = &node_.env().file_system;
    options.directory = "/data/t-0";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<storage::LogConfig>(config_);
    storage::LoadedLog loaded;
    loaded.partition = options.partition;
    loaded.log = *storage::Log::Open(options);
    partition_ =
        std::make_shared<Partition>(NodeId(1), std::move(loaded), Offset(0), node_.env().blocking_pool);
    Leadership leadership;
    leadership.leader = NodeId(1);
    leadership.leader_epoch = epoch;
    leadership.in_sync_replicas = {NodeId(1)};
    EXPECT_TRUE(Await(partition_->SetLeadership(std::move(leadership))).ok());
  }
  template <typename T>
  T Await(env::Task<T> task) {
    return *env::RunInWorld(world_, *node_.env().executors.front(), std::move(task));
  }
  StatusOr<Appended> ProduceTheCopiedBatch() {
    std::string batch = storage::testing::ProducerBatchOf(7, 0, 0, 2);
    return Await(partition_->Append(batch, {}));
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  storage::LogConfig config_;
  std::shared_ptr<Partition> partition_;
};

TEST_F(MirroredLogTest, RefusesAllWritesOfClients) {
  using kafka::ErrorCode;
  EXPECT_EQ(ErrorCodeOf(ProduceTheCopiedBatch().status()), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(ErrorCodeOf(Await(partition_->BeginVerification({ProducerId(8), ProducerEpoch(0), 0})).status()),
            ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(ErrorCodeOf(Await(partition_->AppendMarker({ProducerId(7), ProducerEpoch(0)}, 0)).status()),
            ErrorCode::kUnsupportedForMessageFormat);
  EXPECT_EQ(ErrorCodeOf(Await(partition_->DeleteRecordsBefore(Offset(1), absl::ZeroDuration())).status()),
            ErrorCode::kPolicyViolation);
}

TEST_F(MirroredLogTest, ServesConsumersAndLetsThoseAheadOfTheLinkRetry) {
  EXPECT_GT(Await(partition_->Fetch({.offset = Offset(0), .max_bytes = 1000}, nullptr)).records.length, 0u);
  EXPECT_EQ(ErrorCodeOf(Await(partition_->Fetch({.offset = Offset(3)}, nullptr)).status),
            kafka::ErrorCode::kNotLeaderOrFollower);
}

TEST_F(MirroredLogTest, DeletesRecordsOnlyBelowTheStartOfTheSource) {
  storage::Log& stored = partition_->local_log().log();
  ASSERT_TRUE(stored.Roll(0).ok());
  EXPECT_EQ(*stored.ApplyRetention(1'000'000, Offset(2)), 0);
  RestoredLog copied(*partition_, LeaderEpoch(0));
  ASSERT_TRUE(Await(copied.Append("", Offset(2), 0)).ok());
  EXPECT_EQ(*stored.ApplyRetention(1'000'000, Offset(2)), 1);
}

TEST_F(MirroredLogTest, ForgetsTheProducersInASnapshotFromBeforeThePromotion) {
  ASSERT_TRUE(Await(partition_->Release())->Close().ok());
  config_.dohle_link_source.clear();
  Open(LeaderEpoch(storage::kRestoreEpochGap));
  const StatusOr<Appended> appended = ProduceTheCopiedBatch();
  ASSERT_TRUE(appended.ok());
  EXPECT_EQ(appended->first_offset, Offset(2));
}

}  // namespace
}  // namespace dohle::replica
