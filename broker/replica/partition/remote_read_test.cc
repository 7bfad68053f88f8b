// Tests a partition whose offsets 0 to 9 are remote, and whose local log has the offsets 10 to 12.
#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"
#include "broker/storage/remote_log.h"
#include "broker/storage/testing/test_directory.h"
#include "broker/storage/tiered/remote_prefix.h"

namespace dohle::replica {
namespace {

// Serves the records of another log.
struct FakeRemoteLog : storage::RemoteLog {
  StatusOr<std::optional<storage::ReadResult>> TryRead(const storage::RemoteReadPlan& plan,
                                                       const std::shared_ptr<env::OneShot<bool>>&) override {
    reads.push_back(plan.options);
    DOHLE_RETURN_IF_ERROR(failure);
    return log->Read({plan.options.offset, plan.options.max_bytes, plan.local_start}).value();
  }
  env::Task<storage::TimestampSearch::Result> Search(const storage::RemoteReadPlan&,
                                                     storage::RemoteSearch) override {
    co_return std::nullopt;
  }

  std::unique_ptr<storage::Log> log;
  std::vector<storage::ReadOptions> reads;
  Status failure;
};

class RemoteReadTest : public LeadTest {
 protected:
  RemoteReadTest() {
    remote_->log = LoadLog(9).log;
    EXPECT_TRUE(remote_->log->Append(remote_batch_, storage::AppendOrigin::kClient, LeaderEpoch(0), 0).ok());
    std::unique_ptr<storage::Log> log = LoadLog(1).log;
    EXPECT_TRUE(log->RestartAfter({Offset(0), Offset(10)}).ok());
    log->AttachRemote(remote_);
    partition_ = PartitionOf(1, std::move(log), Offset(0));
    Lead(*partition_, {1});
    EXPECT_TRUE(Run(Produce(partition_, 3)).ok());
  }

  env::Task<FetchedPartition> Consume(int64_t offset) {
    return partition_->Fetch({.offset = Offset(offset), .max_bytes = 1 << 20}, nullptr);
  }
  storage::Log& log() { return partition_->local_log().log(); }

  std::string remote_batch_ = storage::testing::SimpleBatch(10);
  const std::shared_ptr<FakeRemoteLog> remote_ = std::make_shared<FakeRemoteLog>();
  std::shared_ptr<Partition> partition_;
};

TEST_F(RemoteReadTest, ConsumerGetsAPlanThatOutlivesTheLog) {
  EXPECT_GT(Run(Consume(10)).records.length, 0u);
  FetchedPartition old = Run(Consume(9));
  ASSERT_NE(old.remote_read, nullptr) << old.status;
  EXPECT_TRUE(remote_->reads.empty());
  EXPECT_EQ(old.remote_read->epochs, log().epochs().entries());
  Run(partition_->Release()).reset();
  ASSERT_TRUE(ReadRemote(old, UINT64_MAX, nullptr));
  EXPECT_EQ(storage::testing::ReadSlice(old.records), remote_batch_);
  EXPECT_EQ(old.log_start_offset, Offset(0));
  EXPECT_EQ(old.high_watermark, Offset(13));
}

TEST_F(RemoteReadTest, FailureLeavesTheLocalLogAlone) {
  remote_->failure = absl::UnavailableError("corrupt");
  FetchedPartition old = Run(Consume(0));
  ASSERT_TRUE(ReadRemote(old, UINT64_MAX, nullptr));
  EXPECT_EQ(ErrorCodeOf(old.status), kafka::ErrorCode::kKafkaStorageError);
  EXPECT_FALSE(partition_->local_log().needs_repair());
  EXPECT_TRUE(Run(Consume(10)).status.ok());
}

TEST_F(RemoteReadTest, OtherReadersSeeOnlyTheLocalLog) {
  EXPECT_EQ(ErrorCodeOf(Fetch(*partition_, 2, 9).status), kafka::ErrorCode::kOffsetMovedToTieredStorage);
  const FetchedPartition repair = Run(partition_->Fetch({.from_debugging_replica = true}, nullptr));
  EXPECT_EQ(ErrorCodeOf(repair.status), kafka::ErrorCode::kOffsetOutOfRange);
  EXPECT_TRUE(absl::IsOutOfRange(log().Read({.offset = Offset(9)}).status()));
  EXPECT_TRUE(remote_->reads.empty());
}

TEST_F(RemoteReadTest, DeletionRaisesTheLocalStartOnlyAfterPassingIt) {
  ASSERT_TRUE(log().AdvanceLogStartOffset(Offset(5)).ok());
  EXPECT_EQ(log().local_start_offset(), Offset(10));
  EXPECT_EQ(ErrorCodeOf(Run(Consume(4)).status), kafka::ErrorCode::kOffsetOutOfRange);
  EXPECT_TRUE(Run(Consume(5)).status.ok());
  ASSERT_TRUE(log().AdvanceLogStartOffset(Offset(11)).ok());
  EXPECT_EQ(log().local_start_offset(), Offset(11));
  EXPECT_EQ(Run(partition_->Checkpoints()).at(0).log_start_offset, Offset(11));
}

TEST_F(RemoteReadTest, TruncationOfTheLocalRecordsKeepsTheRemoteOnes) {
  ASSERT_TRUE(log().TruncateTo(Offset(11)).ok());
  EXPECT_EQ(log().log_start_offset(), Offset(0));
  EXPECT_EQ(log().log_end_offset(), Offset(10));
}

TEST_F(RemoteReadTest, MoveCopiesTheLocalRecordsAndKeepsTheRemoteOnes) {
  storage::LogOpenOptions options = OptionsOf(2);
  options.directory += "-future";
  storage::FutureLog future(storage::Log::Begin(options, TopicId(0, 7)), DirectoryId(0, 2));
  std::unique_ptr<storage::Log> moved = Run(partition_->Release());
  ASSERT_TRUE(future.Replace(moved, Uuid(1, 1), 0).ok());
  EXPECT_EQ(moved->local_start_offset(), Offset(10));
  EXPECT_EQ(moved->Read({.may_read_remote = true}).value().remote->source, remote_);
}

}  // namespace
}  // namespace dohle::replica
