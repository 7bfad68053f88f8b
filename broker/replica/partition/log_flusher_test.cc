#include "broker/replica/partition/log_flusher.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class LogFlusherTest : public LeadTest {
 protected:
  // Appends a record, and starts a flush that the test completes with EndFlush().
  void SetUp() override {
    Lead(*partition_, {1});
    ASSERT_TRUE(Run(AppendTo(partition_, 1, false)).ok());
    plan_ = Run(flusher_.BeginFlush(partition_->directory_id()));
    ASSERT_TRUE(plan_.has_value());
  }
  static env::Task<bool> EndFlush(LogFlusher& flusher, storage::FlushPlan plan, Status synced) {
    co_await flusher.EndFlush(std::move(plan), std::move(synced), 2000);
    co_return true;
  }

  const std::shared_ptr<Partition> partition_ = Open(1);
  LogFlusher& flusher_ = partition_->flusher();
  std::optional<storage::FlushPlan> plan_;
};

TEST_F(LogFlusherTest, LaterCallersShareTheFlushInProgress) {
  EXPECT_FALSE(Run(flusher_.BeginFlush(partition_->directory_id())).has_value());
  const auto flushed = Begin(flusher_.Flush(1000));
  Settle();
  EXPECT_FALSE(flushed->has_value());
  Run(EndFlush(flusher_, *std::move(plan_), OkStatus()));
  Settle();
  EXPECT_EQ(*flushed, OkStatus());
  EXPECT_EQ(partition_->local_log().unflushed_bytes(), 0U);
  // A second flush would have recorded the time of the waiting caller.
  EXPECT_EQ(partition_->local_log().unflushed_since_ms(), 2000);
}

TEST_F(LogFlusherTest, AFailedSyncFailsTheWaitingCallers) {
  const auto flushed = Begin(flusher_.Flush(1000));
  Settle();
  const Status broken = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the disk is broken"));
  Run(EndFlush(flusher_, *std::move(plan_), broken));
  Settle();
  EXPECT_EQ(*flushed, broken);
}

}  // namespace
}  // namespace dohle::replica
