#include "operator/reconcile/status/config_warnings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/membership/testing/test_objects.h"

namespace dohle::reconcile {
namespace {

class ConfigWarningsTest : public testing::Test, public EventSink {
 protected:
  void Normal(const k8s::Resource&, const k8s::ObjectMeta&, std::string_view, std::string_view,
              std::string) override {
    ADD_FAILURE() << "All events must be warnings.";
  }
  void Warning(const k8s::Resource&, const k8s::ObjectMeta&, std::string_view, std::string_view,
               std::string note) override {
    warnings_.push_back(std::move(note));
  }

  void Report(const ClusterResource& cluster) {
    const std::vector<api::Condition> before = conditions_;
    SetConfigWarnings(cluster, "", 1, &conditions_);
    EmitConfigWarnings(cluster, before, conditions_, this);
  }

  std::vector<api::Condition> conditions_;
  std::vector<std::string> warnings_;
};

TEST_F(ConfigWarningsTest, AnUnknownKeyIsReportedOnceUntilItIsCorrected) {
  const ClusterResource misspelt = TestCluster(R"({"config":{"log.retention.hourz":1}})");
  Report(misspelt);
  Report(misspelt);
  EXPECT_NE(api::FindCondition(conditions_, kUnknownConfigCondition), nullptr);
  Report(TestCluster(R"({"config":{"log.retention.hours":1}})"));
  EXPECT_TRUE(conditions_.empty());
  EXPECT_THAT(warnings_, testing::ElementsAre(testing::HasSubstr("Did you mean log.retention.hours?")));
}

TEST_F(ConfigWarningsTest, AKeptKeyIsReportedWithItsValue) {
  ClusterResource cluster = TestCluster();
  cluster.kept_config = {{"log.retention.hours", "720"}};
  Report(cluster);
  EXPECT_NE(api::FindCondition(conditions_, kConfigKeptCondition), nullptr);
  EXPECT_THAT(warnings_, testing::ElementsAre(testing::HasSubstr("log.retention.hours=720")));
}

}  // namespace
}  // namespace dohle::reconcile
