// Tests the replication throttle on a cluster that the operator does not manage. The throttle must be set
// before the copying starts and removed after it ends, and the settings of other users must be preserved. The
// tests give individual brokers a very low rate, so that copying is slow if and only if the topic is
// throttled.
#include <gtest/gtest.h>

#include "lib/env/posix/test_seed.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/one_record.h"
#include "tests/topics/world.h"

namespace dohle::sim {
namespace {

using kafka::client::ConfigChange;
using Values = std::map<std::string, std::string>;

constexpr const char* kLeaders = "leader.replication.throttled.rate";
constexpr const char* kFollowers = "follower.replication.throttled.rate";
const Values kOurs = {{kFollowers, "50000001"}, {kLeaders, "50000000"}};

class TopicThrottleTest : public testing::Test {
 protected:
  TopicThrottleTest()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        world_(seed_, 2),
        cluster_(world_.client()) {
    world_.kafka.foreign = true;
  }

  // Creates a topic with one replica and 100 KB of records.
  void MakeTopic() {
    world_.StartOperator();
    world_.Apply("orders", 1);
    ASSERT_TRUE(world_.RunUntil([this] { return world_.Ready("orders"); }, absl::Seconds(30)));
    const NodeId leader = world_.Topics()->at("orders").partitions[0].leader;
    // The records need current timestamps, or retention would delete them.
    const int64_t now_ms = world_.executor().clock().WallTimeMs();
    for (int i = 0; i < 100; ++i) {
      const std::string value(1000, 'x');
      const auto offset = world_.Do(kafka::client::ProduceOne(
          world_.client(), leader, {"orders", PartitionIndex(0)}, value, now_ms, 5000));
      ASSERT_TRUE(offset.ok()) << offset.status();
    }
  }
  // Sets the throttle rates of `broker`, or the cluster-wide defaults if `broker` is empty.
  void SetRates(const std::string& broker, const std::optional<std::string>& rate) {
    std::vector<ConfigChange> changes;
    for (const char* key : {kLeaders, kFollowers})
      changes.push_back({ConfigChange::Kind::kBroker, broker, key, rate});
    const Status set = world_.Do(cluster_.AlterConfigs(std::move(changes)));
    EXPECT_TRUE(set.ok()) << set;
  }
  bool Copies() {
    const auto reassignments = world_.Do(cluster_.ListReassignments());
    EXPECT_TRUE(reassignments.ok()) << reassignments.status();
    return reassignments.ok() && !reassignments->empty();
  }
  Values Rates() {
    Values rates = world_.Do(cluster_.DescribeBrokerDefaults()).value_or(Values());
    std::erase_if(rates, [](const auto& config) { return !config.first.ends_with(".throttled.rate"); });
    return rates;
  }
  Values ConfigOfTopic() {
    std::vector<std::string> names = {"orders"};
    const auto configs = world_.Do(world_.admin().DescribeTopicConfigs(names));
    return configs[0].ok() ? Values(configs[0]->begin(), configs[0]->end()) : Values();
  }
  bool CopiedSoon() {
    return world_.RunUntil(
        [this] { return world_.Ready("orders") && world_.Find("orders")->status.replicas == 2; },
        absl::Seconds(30));
  }

  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  TopicsWorld world_;
  kafka::client::ClusterAdmin cluster_;
};

const Values kThrottledTopic = {{"follower.replication.throttled.replicas", "*"},
                                {"leader.replication.throttled.replicas", "*"}};

TEST_F(TopicThrottleTest, AppliesForWholeCopyAndSurvivesOperatorRestart) {
  MakeTopic();
  for (const char* broker : {"1", "2"}) SetRates(broker, "1000");
  world_.Apply("orders", 1, {}, "Delete", 2);
  world_.RunFor(absl::Seconds(20));
  EXPECT_TRUE(Copies()) << "the copy finished faster than the throttle allows";
  EXPECT_EQ(Rates(), kOurs);
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);

  world_.StopOperator();
  world_.StartOperator();
  world_.RunFor(absl::Seconds(15));
  EXPECT_TRUE(Copies());
  EXPECT_EQ(Rates(), kOurs);
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);

  // The copying finishes while no operator is running.
  world_.StopOperator();
  for (const char* broker : {"1", "2"}) SetRates(broker, std::nullopt);
  for (int i = 0; i < 60 && Copies(); ++i) world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(Copies());
  EXPECT_EQ(Rates(), kOurs);
  world_.StartOperator();
  ASSERT_TRUE(CopiedSoon());
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), Values());
  EXPECT_EQ(ConfigOfTopic(), Values());
}

TEST_F(TopicThrottleTest, IsRemovedAfterTopicResourceIsDeleted) {
  MakeTopic();
  for (const char* broker : {"1", "2"}) SetRates(broker, "1000");
  world_.Apply("orders", 1, {}, "Retain", 2);
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Rates(), kOurs);
  world_.Remove("orders");
  world_.RunFor(absl::Seconds(5));
  EXPECT_TRUE(Copies());
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);
  for (const char* broker : {"1", "2"}) SetRates(broker, std::nullopt);
  for (int i = 0; i < 60 && Copies(); ++i) world_.RunFor(absl::Seconds(1));
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), Values());
  EXPECT_EQ(ConfigOfTopic(), Values());
}

TEST_F(TopicThrottleTest, WhatOthersSetStays) {
  MakeTopic();
  SetRates("", "2000000");
  const Values theirs = Rates();
  ASSERT_EQ(theirs.size(), 2U);
  world_.Apply("orders", 1, {}, "Delete", 2);
  ASSERT_TRUE(CopiedSoon());
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), theirs);
  EXPECT_EQ(ConfigOfTopic(), Values());
}

}  // namespace
}  // namespace dohle::sim
