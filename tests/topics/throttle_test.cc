// Tests the replication throttle on a cluster that the operator does not manage. The throttle must be set
// before the copying starts and removed after it ends, and the settings of other users must be preserved. The
// tests give individual brokers a very low rate, so that copying is slow if and only if the topic is
// throttled.
#include <gtest/gtest.h>

#include "lib/env/posix/testing/test_seed.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/one_record.h"
#include "tests/topics/topics_fixture.h"

namespace dohle::sim {
namespace {

using kafka::client::ConfigChange;
using Values = std::map<std::string, std::string>;

constexpr const char* kLeaders = "leader.replication.throttled.rate";
constexpr const char* kFollowers = "follower.replication.throttled.rate";
const Values kOperatorRates = {{kFollowers, "50000001"}, {kLeaders, "50000000"}};

class TopicThrottleTest : public testing::Test {
 protected:
  TopicThrottleTest()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        fixture_(seed_, 2),
        cluster_(fixture_.client()) {
    fixture_.kafka.external = true;
  }

  // Creates a topic with one replica and 100 KB of records.
  void MakeTopic() {
    fixture_.StartOperator();
    fixture_.Apply("orders", 1);
    ASSERT_TRUE(fixture_.RunUntil([this] { return fixture_.Ready("orders"); }, absl::Seconds(30)));
    const NodeId leader = fixture_.Topics()->at("orders").partitions[0].leader;
    // The records need current timestamps, or retention would delete them.
    const int64_t now_ms = fixture_.executor().clock().WallTimeMs();
    for (int i = 0; i < 100; ++i) {
      const std::string value(1000, 'x');
      const auto offset = fixture_.Do(kafka::client::ProduceOne(
          fixture_.client(), leader, {"orders", PartitionIndex(0)}, value, now_ms, 5000));
      ASSERT_TRUE(offset.ok()) << offset.status();
    }
  }
  // Sets the throttle rates of `broker`, or the cluster-wide defaults if `broker` is empty.
  void SetRates(const std::string& broker, const std::optional<std::string>& rate) {
    std::vector<ConfigChange> changes;
    for (const char* key : {kLeaders, kFollowers})
      changes.push_back({ConfigChange::Kind::kBroker, broker, key, rate});
    const Status set = fixture_.Do(cluster_.AlterConfigs(std::move(changes)));
    EXPECT_TRUE(set.ok()) << set;
  }
  bool HasCopiesInProgress() {
    const auto reassignments = fixture_.Do(cluster_.ListReassignments());
    EXPECT_TRUE(reassignments.ok()) << reassignments.status();
    return reassignments.ok() && !reassignments->empty();
  }
  Values Rates() {
    Values rates = fixture_.Do(cluster_.DescribeBrokerDefaults()).value_or(Values());
    std::erase_if(rates, [](const auto& config) { return !config.first.ends_with(".throttled.rate"); });
    return rates;
  }
  Values ConfigOfTopic() {
    std::vector<std::string> names = {"orders"};
    const auto configs = fixture_.Do(fixture_.admin().DescribeTopicConfigs(names));
    return configs[0].ok() ? Values(configs[0]->begin(), configs[0]->end()) : Values();
  }
  bool AwaitCopied() {
    return fixture_.RunUntil(
        [this] { return fixture_.Ready("orders") && fixture_.Find("orders")->status.replicas == 2; },
        absl::Seconds(30));
  }

  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  TopicsFixture fixture_;
  kafka::client::ClusterAdmin cluster_;
};

const Values kThrottledTopic = {{"follower.replication.throttled.replicas", "*"},
                                {"leader.replication.throttled.replicas", "*"}};

TEST_F(TopicThrottleTest, AppliesForWholeCopyAndSurvivesOperatorRestart) {
  MakeTopic();
  for (const char* broker : {"1", "2"}) SetRates(broker, "1000");
  fixture_.Apply("orders", 1, {}, "Delete", 2);
  fixture_.RunFor(absl::Seconds(20));
  EXPECT_TRUE(HasCopiesInProgress()) << "the copy finished faster than the throttle allows";
  EXPECT_EQ(Rates(), kOperatorRates);
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);

  fixture_.StopOperator();
  fixture_.StartOperator();
  fixture_.RunFor(absl::Seconds(15));
  EXPECT_TRUE(HasCopiesInProgress());
  EXPECT_EQ(Rates(), kOperatorRates);
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);

  // The copying finishes while no operator is running.
  fixture_.StopOperator();
  for (const char* broker : {"1", "2"}) SetRates(broker, std::nullopt);
  for (int i = 0; i < 60 && HasCopiesInProgress(); ++i) fixture_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(HasCopiesInProgress());
  EXPECT_EQ(Rates(), kOperatorRates);
  fixture_.StartOperator();
  ASSERT_TRUE(AwaitCopied());
  fixture_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), Values());
  EXPECT_EQ(ConfigOfTopic(), Values());
}

TEST_F(TopicThrottleTest, IsRemovedAfterTopicResourceIsDeleted) {
  MakeTopic();
  for (const char* broker : {"1", "2"}) SetRates(broker, "1000");
  fixture_.Apply("orders", 1, {}, "Retain", 2);
  fixture_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Rates(), kOperatorRates);
  fixture_.Remove("orders");
  fixture_.RunFor(absl::Seconds(5));
  EXPECT_TRUE(HasCopiesInProgress());
  EXPECT_EQ(ConfigOfTopic(), kThrottledTopic);
  for (const char* broker : {"1", "2"}) SetRates(broker, std::nullopt);
  for (int i = 0; i < 60 && HasCopiesInProgress(); ++i) fixture_.RunFor(absl::Seconds(1));
  fixture_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), Values());
  EXPECT_EQ(ConfigOfTopic(), Values());
}

TEST_F(TopicThrottleTest, PreservesThrottleOfOtherTools) {
  MakeTopic();
  SetRates("", "2000000");
  const Values theirs = Rates();
  ASSERT_EQ(theirs.size(), 2U);
  fixture_.Apply("orders", 1, {}, "Delete", 2);
  ASSERT_TRUE(AwaitCopied());
  fixture_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Rates(), theirs);
  EXPECT_EQ(ConfigOfTopic(), Values());
}

}  // namespace
}  // namespace dohle::sim
