#include "broker/replica/log_maintenance.h"

#include <gtest/gtest.h>

#include "broker/replica/producer_shares.h"
#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class LogMaintenanceTest : public LeadTest {};

TEST_F(LogMaintenanceTest, FailedRollDoesNotPreventRetention) {
  auto partition = Open(1);
  Lead(*partition, {1});
  ASSERT_TRUE(Run(AppendTo(partition, 1, false)).ok());
  ASSERT_TRUE(Run(AppendTo(partition, 5, false)).ok());
  auto shorter = std::make_shared<storage::LogConfig>(config_);
  shorter->segment_ms = 1;
  shorter->retention_ms = 1000;
  Begin([](std::shared_ptr<Partition> p, std::shared_ptr<const storage::LogConfig> c) -> env::Task<bool> {
    co_await p->SetConfig(std::move(c));
    co_return true;
  }(partition, shorter));
  Settle();
  node_.disk().AddFault({.op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  const auto deleted = Run(RollAndApplyRetention(*partition, 1'000'000));
  ASSERT_TRUE(deleted.ok()) << deleted.status();
  EXPECT_FALSE(deleted->empty());
}

TEST(ProducerSharesTest, NewIdsInOtherLogsDoNotDisplaceEstablishedProducers) {
  const ProducerCounts logs[] = {{5000, 0}, {5000, 0}, {5000, 300}, {10, 10}};
  EXPECT_EQ(ProducerShares(logs, 1000), (std::vector<size_t>{130, 130, 730, 10}));
  const ProducerCounts established[] = {{5000, 5000}, {5000, 5000}, {50, 0}};
  EXPECT_EQ(ProducerShares(established, 1000), (std::vector<size_t>{475, 475, 50}));
}

TEST_F(LogMaintenanceTest, DeletedSegmentsDoNotCountAsUnflushed) {
  config_.retention_ms = 1000;
  auto partition = Open(1);
  Lead(*partition, {1});
  ASSERT_TRUE(Run(AppendTo(partition, 3, false)).ok());
  EXPECT_GT(partition->local_log().unflushed_bytes(), 0U);
  ASSERT_TRUE(Run(RollAndApplyRetention(*partition, 1'000'000)).ok());
  EXPECT_EQ(partition->local_log().unflushed_bytes(), 0U);
}

}  // namespace
}  // namespace dohle::replica
