#include "broker/server/config/group_protocols_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/server/config/config_issues.h"

namespace dohle::server {
namespace {

class GroupProtocolsConfigTest : public testing::Test {
 protected:
  GroupProtocolsConfig Read(const ConfigMap& settings) {
    return ReadGroupProtocols(EffectiveValues::Parse(settings).value(), errors_);
  }

  std::vector<ConfigIssue> errors_;
};

TEST_F(GroupProtocolsConfigTest, HasKafkasDefaults) {
  const GroupProtocolsConfig config = Read({});
  EXPECT_TRUE(errors_.empty());
  EXPECT_TRUE(config.consumer.enabled && config.may_upgrade && config.may_downgrade);
  EXPECT_THAT(config.assignors, testing::ElementsAre("uniform", "range"));
  const GroupTimes times = TimesOfGroup(config.consumer, {});
  EXPECT_EQ(times.session_timeout_ms, 45'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
  EXPECT_EQ(times.assignment_interval_ms, 1'000);
  EXPECT_FALSE(times.assignment_interval_is_set);
}

TEST_F(GroupProtocolsConfigTest, ReadsProtocolsPolicyAndClassNames) {
  const GroupProtocolsConfig config =
      Read({{"group.coordinator.rebalance.protocols", "classic"},
            {"group.consumer.migration.policy", "UpGrade"},
            {"group.consumer.assignors", "org.apache.kafka.coordinator.group.assignor.RangeAssignor,range"}});
  EXPECT_TRUE(errors_.empty());
  EXPECT_FALSE(config.consumer.enabled);
  EXPECT_TRUE(config.may_upgrade);
  EXPECT_FALSE(config.may_downgrade);
  EXPECT_THAT(config.assignors, testing::ElementsAre("range"));
}

TEST_F(GroupProtocolsConfigTest, RejectsCustomAssignorsAndSlowHeartbeats) {
  Read({{"group.consumer.assignors", "range,com.example.Mine"},
        {"group.consumer.heartbeat.interval.ms", "45000"}});
  ASSERT_EQ(errors_.size(), 2u);
  EXPECT_THAT(errors_[0].message, testing::HasSubstr("com.example.Mine"));
  EXPECT_THAT(errors_[1].message, testing::HasSubstr("must be less than"));
}

TEST_F(GroupProtocolsConfigTest, ClampsTheSettingsOfAGroupAndIgnoresGarbage) {
  const GroupTimes times = TimesOfGroup(Read({}).consumer, {{"consumer.session.timeout.ms", " 90000"},
                                                            {"consumer.heartbeat.interval.ms", "soon"},
                                                            {"consumer.assignment.interval.ms", "1000"}});
  EXPECT_EQ(times.session_timeout_ms, 60'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
  EXPECT_TRUE(times.assignment_interval_is_set);
}

TEST_F(GroupProtocolsConfigTest, KeepsTheHeartbeatIntervalBelowTheSessionTimeout) {
  const GroupTimes times = TimesOfGroup(Read({{"group.consumer.min.session.timeout.ms", "1000"}}).consumer,
                                        {{"consumer.session.timeout.ms", "2000"}});
  EXPECT_EQ(times.session_timeout_ms, 45'000);
  EXPECT_EQ(times.heartbeat_interval_ms, 5'000);
}

TEST_F(GroupProtocolsConfigTest, EachProtocolHasItsOwnKeys) {
  const GroupProtocolsConfig config = Read({{"group.share.heartbeat.interval.ms", "6000"},
                                            {"group.coordinator.rebalance.protocols", "classic,consumer"}});
  EXPECT_TRUE(config.share.enabled);
  EXPECT_FALSE(config.streams.enabled);
  const ConfigMap overrides = {{"streams.heartbeat.interval.ms", "7000"},
                               {"share.delivery.count.limit", "25"}};
  EXPECT_EQ(TimesOfGroup(config.consumer, overrides).heartbeat_interval_ms, 5'000);
  EXPECT_EQ(TimesOfGroup(config.share, overrides).heartbeat_interval_ms, 6'000);
  EXPECT_EQ(TimesOfGroup(config.streams, overrides).heartbeat_interval_ms, 7'000);
  EXPECT_EQ(ValueOfGroup(config.share_delivery_count_limit, overrides, "share.delivery.count.limit"), 10);
  EXPECT_EQ(ValueOfGroup(config.share_delivery_count_limit, {}, "share.delivery.count.limit"), 5);
}

TEST_F(GroupProtocolsConfigTest, RejectsDuplicateTagsButNotDuplicateAssignors) {
  Read({{"group.streams.rack.aware.assignment.tags", "zone, zone"},
        {"group.share.assignors", "simple,simple"}});
  ASSERT_EQ(errors_.size(), 1u);
  EXPECT_THAT(errors_[0].message, testing::HasSubstr("duplicate tag keys"));
}

TEST_F(GroupProtocolsConfigTest, RejectsCustomAssignorsOfShareGroups) {
  Read({{"group.share.assignors", "com.example.Mine"}});
  ASSERT_EQ(errors_.size(), 1u);
  EXPECT_THAT(errors_[0].message, testing::HasSubstr("Use simple."));
}

}  // namespace
}  // namespace dohle::server
