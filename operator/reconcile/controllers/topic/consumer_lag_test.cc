#include "operator/reconcile/controllers/topic/consumer_lag.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

// Each partition's lag in seconds is a tenth of its lag in records.
kafka::lag::TopicLag GroupLagOf(std::string group, std::string topic,
                                std::vector<std::optional<int64_t>> records) {
  kafka::lag::TopicLag lag{std::move(group), std::move(topic), {}};
  for (const std::optional<int64_t>& count : records) {
    kafka::lag::PartitionLag& partition = lag.partitions.emplace_back();
    partition.partition = static_cast<int32_t>(lag.partitions.size()) - 1;
    partition.records = count;
    if (count) partition.seconds = static_cast<double>(*count) / 10;
  }
  return lag;
}

TEST(ConsumerLagTest, TheLargestLagIsACompleteSumOverPartitions) {
  kafka::lag::LagSnapshot snapshot;
  snapshot.lags = {GroupLagOf("a", "orders", {30, 0}), GroupLagOf("b", "offline", {10, std::nullopt}),
                   GroupLagOf("b", "orders", {40, 30}), GroupLagOf("c", "orders", {0, 0})};
  snapshot.groups = {{"a", 1, 0}, {"b", 3, 1, kafka::lag::GroupType::kShare}, {"c", 0, 0}};
  const auto largest = LargestLags(snapshot);
  ASSERT_TRUE(largest.at("orders").has_value());
  EXPECT_EQ(largest.at("orders")->members, 3);
  EXPECT_EQ(largest.at("orders")->group, "b");
  EXPECT_EQ(largest.at("orders")->records, 70);
  EXPECT_EQ(largest.at("orders")->seconds, 4);
  EXPECT_FALSE(largest.at("offline").has_value());
}

TEST(ConsumerLagTest, AStuckGroupWithFewRecordsIsNotHiddenByABusyOne) {
  kafka::lag::LagSnapshot snapshot;
  snapshot.lags = {GroupLagOf("busy", "orders", {100, 0}), GroupLagOf("stuck", "orders", {0, 1})};
  snapshot.lags[1].partitions[1].seconds = 35;
  snapshot.groups = {{"busy", 1}, {"stuck", 2}};
  snapshot.groups[1].verdict = {
      .verdict = kafka::lag::Verdict::kStuck, .consumers_needed = 2, .topic = "orders"};
  const api::TopicLag largest = LargestLags(snapshot).at("orders").value();
  EXPECT_EQ(largest.group, "stuck");
  EXPECT_EQ(largest.verdict, "Stuck");
  EXPECT_EQ(largest.bottleneck, "");
  EXPECT_EQ(largest.consumers_needed, 2);
}

TEST(ConsumerLagTest, AnOffsetBeyondTheEndIsNeverHidden) {
  kafka::lag::LagSnapshot snapshot;
  snapshot.lags = {GroupLagOf("a", "orders", {50, 0}), GroupLagOf("b", "orders", {0, std::nullopt}),
                   GroupLagOf("c", "orders", {std::nullopt, 0})};
  snapshot.lags[1].partitions[1].beyond_end = 4980;
  const std::optional<api::TopicLag> largest = LargestLags(snapshot).at("orders");
  ASSERT_TRUE(largest.has_value());
  EXPECT_EQ(largest->group, "b");
  EXPECT_EQ(largest->records, -4980);
}

}  // namespace
}  // namespace dohle::reconcile
