#include "operator/reconcile/decide/config/live_config_plan.h"

#include <gtest/gtest.h>

#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/observe/state/existing_settings.h"

namespace dohle::reconcile {
namespace {

std::string ToText(const LiveConfigPlan& plan) {
  std::string text;
  for (const auto& change : plan.changes) text += change.key + "=" + change.value.value_or("-") + " ";
  text += "|";
  for (const auto& [key, value] : plan.remembered) text += " " + key + "=" + value;
  return text;
}

std::string Plan(const ConfigValues& desired, const ConfigValues& remembered,
                 const std::optional<ConfigValues>& observed, const ConfigValues& fallback = {}) {
  return ToText(PlanLiveConfig(desired, remembered, observed, fallback));
}

TEST(LiveConfigPlanTest, SetsDesiredValues) {
  EXPECT_EQ(Plan({{"a", "1"}, {"b", "TRUE"}}, {}, ConfigValues{{"b", "true"}}), "a=1 | a=1 b=TRUE");
  EXPECT_EQ(Plan({{"a", "2"}}, {{"a", "1"}}, ConfigValues{{"a", "1"}}), "a=2 | a=2");
  EXPECT_EQ(Plan({{"a", "2"}}, {{"a", "2"}}, ConfigValues{{"a", "2"}}), "| a=2");
}

TEST(LiveConfigPlanTest, AcceptsTheSpellingOfTheBrokers) {
  const ConfigValues wanted = {{"log.cleanup.policy", "delete, compact,delete"}};
  const ConfigValues described = {{"log.cleanup.policy", "delete,compact"}};
  EXPECT_TRUE(PlanLiveConfig(wanted, wanted, described, {}).changes.empty());
  EXPECT_EQ(PlanLiveConfig({}, wanted, described, {}).changes.size(), 1U)
      << "the value is the operator's own";
}

TEST(LiveConfigPlanTest, RemovesOnlyItsOwnSettings) {
  EXPECT_EQ(Plan({}, {{"a", "1"}}, ConfigValues{{"a", "1"}, {"of.others", "x"}}), "a=- | a=1")
      << "the key is remembered until its removal has been observed";
  EXPECT_EQ(Plan({}, {{"a", "1"}}, ConfigValues{{"of.others", "x"}}), "|");
  EXPECT_EQ(Plan({}, {{"a", "1"}}, ConfigValues{{"a", "7"}}), "|") << "another client has changed the value";
}

TEST(LiveConfigPlanTest, UsesFallbackForRequiredKeys) {
  EXPECT_EQ(Plan({}, {{"m", "1"}}, ConfigValues{{"m", "1"}}, {{"m", "2"}}), "m=2 | m=1");
  EXPECT_EQ(Plan({}, {{"m", "1"}}, ConfigValues{{"m", "2"}}, {{"m", "2"}}), "|");
  EXPECT_EQ(Plan({}, {{"m", "2"}}, ConfigValues{{"m", "2"}}, {{"m", "2"}}), "|");
}

TEST(LiveConfigPlanTest, KeepsRecordWhileConfigIsUnknown) {
  EXPECT_EQ(Plan({{"a", "1"}}, {{"b", "2"}}, std::nullopt), "| a=1 b=2");
}

TEST(LiveConfigPlanTest, DynamicChangeRestartsNoBroker) {
  const ClusterResource before = TestCluster(R"({"brokers":3})");
  const ClusterResource after = TestCluster(R"({"brokers":3,"config":{"log.retention.ms":"1000"}})");
  const LiveObjects live = ConvergedObjects(before);
  std::vector<DesiredObject> desired = DesiredObjects(after, live, {});
  const auto steps = ApplyLiveConfig(after, live, ConfigValues(), {}, &desired);
  ASSERT_EQ(steps.size(), 1U);
  EXPECT_EQ(steps[0].description.reason,
            "the configuration changes without a restart: log.retention.ms=1000");
  EXPECT_EQ(reconcile::ToText(PlanCluster(TestCluster(), desired, live)),
            "Update ConfigMap/quickstart-config: metadata.annotations is out of date\n");
  desired = DesiredObjects(before, live, {});
  EXPECT_TRUE(ApplyLiveConfig(before, live, ConfigValues(), {}, &desired).empty());
  EXPECT_EQ(reconcile::ToText(PlanCluster(TestCluster(), desired, live)), "");
}

TEST(LiveConfigPlanTest, RecordsThrottleUntilItIsRemoved) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  const ConfigValues throttle = {{kLeaderThrottle, "1000"}, {kFollowerThrottle, "1000"}};
  std::vector<DesiredObject> desired = DesiredObjects(cluster, live, {});
  const auto set = ApplyLiveConfig(cluster, live, ConfigValues(), throttle, &desired);
  ASSERT_EQ(set.size(), 1U);
  EXPECT_EQ(set[0].request<AlterConfigs>()->changes.size(), 2U);
  EXPECT_TRUE(set[0].background());
  for (const DesiredObject& object : desired) {
    if (object.resource == k8s::kConfigMaps) Store(live, k8s::kConfigMaps, object.body);
  }
  EXPECT_EQ(RememberedLiveConfig(cluster, live), throttle);
  desired = DesiredObjects(cluster, live, {});
  EXPECT_TRUE(ApplyLiveConfig(cluster, live, throttle, throttle, &desired).empty());
  const auto reverted = ApplyLiveConfig(cluster, live, throttle, {}, &desired);
  ASSERT_EQ(reverted.size(), 1U);
  EXPECT_FALSE(reverted[0].request<AlterConfigs>()->changes[0].value);
  // A different value was set by another tool.
  EXPECT_TRUE(ApplyLiveConfig(cluster, live, ConfigValues{{kLeaderThrottle, "5"}}, {}, &desired).empty());
}

TEST(LiveConfigPlanTest, SetsThrottleInSeparateStep) {
  const ClusterResource cluster = TestCluster(R"({"brokers":3,"config":{"log.retention.ms":"soon"}})");
  const LiveObjects live = ConvergedObjects(cluster);
  std::vector<DesiredObject> desired = DesiredObjects(cluster, live, {});
  const auto steps = ApplyLiveConfig(cluster, live, ConfigValues(), {{kLeaderThrottle, "1000"}}, &desired);
  ASSERT_EQ(steps.size(), 2U);
  EXPECT_EQ(steps[0].description.reason,
            "the configuration changes without a restart: log.retention.ms=soon");
  EXPECT_FALSE(steps[0].background());
  EXPECT_EQ(steps[1].description.reason,
            "the configuration changes without a restart: leader.replication.throttled.rate=1000");
}

TEST(LiveConfigPlanTest, DynamicRetentionStaysUntilEveryBrokerHasTheStaticOne) {
  const ClusterResource before = TestCluster(R"({"brokers":3,"config":{"log.retention.ms":"-1"}})");
  const ClusterResource after = TestCluster(R"({"brokers":3,"config":{"log.retention.hours":"8760"}})");
  const ConfigValues observed = {{"log.retention.ms", "-1"}};
  const auto steps_with_pods_of = [&](const ClusterResource& running) {
    LiveObjects live = ConvergedObjects(running);
    std::vector<DesiredObject> desired = DesiredObjects(before, live, {});
    ApplyLiveConfig(before, live, observed, {}, &desired);
    for (const DesiredObject& object : desired) {
      if (object.resource == k8s::kConfigMaps) Store(live, object.resource, object.body);
    }
    desired = DesiredObjects(after, live, {});
    return ToText(ApplyLiveConfig(after, live, observed, {}, &desired));
  };
  EXPECT_EQ(steps_with_pods_of(before), "");
  EXPECT_NE(steps_with_pods_of(after).find("log.retention.ms back to its default"), std::string::npos);
}

}  // namespace
}  // namespace dohle::reconcile
