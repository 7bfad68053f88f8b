// Tests regular expressions through GroupCoordinator, which matches them outside the shard's lane.
#include <gtest/gtest.h>

#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/testing/coordinator_fixture.h"

namespace dohle::coordinator {
namespace {

class RegexSubscriptionsTest : public CoordinatorFixture {
 protected:
  RegexSubscriptionsTest() {
    env::Env& env = node_.env();
    coordinator_ = std::make_unique<GroupCoordinator>(
        config_, GroupCoordinator::Parts{env.clock, env.random, env.blocking_pool, log_, topics_,
                                         env.executors, &metadata_});
    ElectAll(1);
    world_.RunFor(absl::Seconds(1));
    request_.group_id = "g";
    request_.member_id = "a";
    request_.rebalance_timeout_ms = 10'000;
    request_.subscribed_topic_regex = "orders-[0-9]+";
    request_.topic_partitions.emplace();
  }

  // Sends heartbeats until the group has noticed all changes, and returns the names of the assigned topics.
  std::vector<std::string> AssignedTopics() {
    const TopicFilter may_describe = [this](std::string_view topic) { return topic != forbidden_; };
    for (int i = 0; i < 2; ++i) {
      world_.RunFor(absl::Seconds(2));
      responses_.push_back(
          Do(coordinator_->ConsumerGroupHeartbeat({"c", "/10.0.0.1"}, request_, 1, may_describe)));
      EXPECT_EQ(responses_.back().error_code, 0);
      request_.member_epoch = responses_.back().member_epoch;
    }
    const kafka::ConsumerGroupDescribeResponse described = Do(coordinator_->ConsumerGroupDescribe({"g"}));
    std::vector<std::string> names;
    for (const auto& topic : described.groups.at(0).members.at(0).assignment.topic_partitions)
      names.emplace_back(topic.topic_name.view());
    return names;
  }

  FakeConsumerMetadata metadata_;
  std::string forbidden_;
  kafka::ConsumerGroupHeartbeatRequest request_;
  std::vector<kafka::ConsumerGroupHeartbeatResponse> responses_;
};

TEST_F(RegexSubscriptionsTest, MatchesWholeNamesThatTheClientMayDescribe) {
  for (const char* name : {"orders-1", "orders-2", "orders-1-retry", "old-orders-1"})
    metadata_.SetTopic(name, 1);
  for (int i = 0; i < 2000; ++i) metadata_.SetTopic("other-" + std::to_string(i), 1);  // The job must yield.
  forbidden_ = "orders-2";
  EXPECT_EQ(AssignedTopics(), std::vector<std::string>({"orders-1"}));
  EXPECT_EQ(responses_[0].heartbeat_interval_ms, 50);
  EXPECT_EQ(responses_[1].heartbeat_interval_ms, 5'000);

  metadata_.SetTopic("orders-3", 1);
  EXPECT_EQ(AssignedTopics(), std::vector<std::string>({"orders-1", "orders-3"}));
  EXPECT_EQ(responses_[2].heartbeat_interval_ms, 50);

  forbidden_ = "orders-1";
  metadata_.SetSettings({});  // A changed ACL raises the version too.
  EXPECT_EQ(AssignedTopics(), std::vector<std::string>({"orders-2", "orders-3"}));
}

TEST_F(RegexSubscriptionsTest, RefusesAnExpressionWhoseProgramIsTooLarge) {
  std::string pattern;
  for (int i = 0; i < 100; ++i) pattern += "[ab]{1000}c";
  request_.subscribed_topic_regex = Own(pattern);
  EXPECT_EQ(Do(coordinator_->ConsumerGroupHeartbeat({}, request_, 1, nullptr)).error_code,
            Code(ErrorCode::kInvalidRegularExpression));
}

}  // namespace
}  // namespace dohle::coordinator
