#include "broker/server/config/consumer_group_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/config/config_issues.h"

namespace dohle::server {
namespace {

class ConsumerGroupConfigTest : public testing::Test {
 protected:
  ConsumerGroupsConfig Read(const ConfigMap& settings) {
    return ReadConsumerGroups(EffectiveValues::Parse(settings).value(), errors_);
  }

  std::vector<ConfigIssue> errors_;
};

TEST_F(ConsumerGroupConfigTest, HasKafkasDefaults) {
  const ConsumerGroupsConfig config = Read({});
  EXPECT_TRUE(errors_.empty());
  EXPECT_TRUE(config.enabled && config.may_upgrade && config.may_downgrade);
  EXPECT_THAT(config.assignors, testing::ElementsAre("uniform", "range"));
  const ConsumerGroupTimes times = TimesOfGroup(config, {});
  EXPECT_EQ(times.session_timeout_ms, 45'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(times.assignment_interval_ms, 1'000);
  EXPECT_FALSE(times.assignment_interval_is_set);
}

TEST_F(ConsumerGroupConfigTest, ReadsProtocolsPolicyAndClassNames) {
  const ConsumerGroupsConfig config =
      Read({{"group.coordinator.rebalance.protocols", "classic"},
            {"group.consumer.migration.policy", "UpGrade"},
            {"group.consumer.assignors", "org.apache.kafka.coordinator.group.assignor.RangeAssignor,range"}});
  EXPECT_TRUE(errors_.empty());
  EXPECT_FALSE(config.enabled);
  EXPECT_TRUE(config.may_upgrade);
  EXPECT_FALSE(config.may_downgrade);
  EXPECT_THAT(config.assignors, testing::ElementsAre("range"));
}

TEST_F(ConsumerGroupConfigTest, RejectsCustomAssignorsAndSlowHeartbeats) {
  Read({{"group.consumer.assignors", "range,com.example.Mine"},
        {"group.consumer.heartbeat.interval.ms", "45000"}});
  ASSERT_EQ(errors_.size(), 2u);
  EXPECT_THAT(errors_[0].message, testing::HasSubstr("com.example.Mine"));
  EXPECT_THAT(errors_[1].message, testing::HasSubstr("must be less than"));
}

TEST_F(ConsumerGroupConfigTest, ClampsTheSettingsOfAGroupAndIgnoresGarbage) {
  const ConsumerGroupTimes times = TimesOfGroup(Read({}), {{"consumer.session.timeout.ms", " 90000"},
                                                           {"consumer.heartbeat.interval.ms", "soon"},
                                                           {"consumer.assignment.interval.ms", "1000"}});
  EXPECT_EQ(times.session_timeout_ms, 60'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
  EXPECT_TRUE(times.assignment_interval_is_set);
}

TEST_F(ConsumerGroupConfigTest, KeepsTheHeartbeatIntervalBelowTheSessionTimeout) {
  const ConsumerGroupTimes times = TimesOfGroup(Read({{"group.consumer.min.session.timeout.ms", "1000"}}),
                                                {{"consumer.session.timeout.ms", "2000"}});
  EXPECT_EQ(times.session_timeout_ms, 45'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
}

}  // namespace
}  // namespace dohle::server
