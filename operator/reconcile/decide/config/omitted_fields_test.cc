// Tests omitted_fields.h together with kept_config.h and existing_settings.h, as the reconciler combines
// them.
#include "operator/reconcile/observe/state/omitted_fields.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/observe/state/existing_settings.h"

namespace dohle::reconcile {
namespace {

class OmittedFieldsTest : public testing::Test {
 protected:
  // Resolves `spec` and records the result in the status, but does not change the live objects.
  ClusterResource Request(const std::string& spec) {
    ClusterResource cluster = TestCluster(spec);
    cluster.status = status_;
    cluster = WithExistingSettings(std::move(cluster), live_);
    status_.effective = EffectiveSettings(cluster);
    status_.observed_generation = 1;
    return cluster;
  }
  // Resolves `spec` and replaces the live objects with those that it describes.
  api::ClusterSpec Apply(const std::string& spec) {
    const ClusterResource cluster = Request(spec);
    EXPECT_EQ(api::ToString(cluster.errors), "") << spec;
    live_ = ConvergedObjects(cluster);
    return cluster.spec;
  }

  api::ClusterStatus status_;
  LiveObjects live_;
};

constexpr char kLargeCluster[] = R"({"brokers":5,"config":{"log.retention.hours":720},
  "controllers":{"mode":"Dedicated","replicas":5,"storage":{"size":"50Gi","storageClassName":"fast"}},
  "storage":{"volumes":[{"name":"logs","size":"1Ti","storageClassName":"fast"}]}})";

void ExpectLargeCluster(const api::ClusterSpec& spec) {
  EXPECT_EQ(spec.brokers, 5);
  ASSERT_TRUE(spec.controllers.dedicated());
  EXPECT_EQ(spec.controllers.replicas, 5);
  EXPECT_EQ(spec.controllers.size, "50Gi");
  EXPECT_EQ(spec.controllers.storage_class_name, "fast");
  ASSERT_EQ(spec.storage.volumes.size(), 1u);
  EXPECT_EQ(spec.storage.volumes[0].name, "logs");
  EXPECT_EQ(spec.storage.volumes[0].size, "1Ti");
  EXPECT_EQ(spec.storage.volumes[0].storage_class_name, "fast");
  EXPECT_THAT(spec.config, testing::ElementsAre(testing::Pair("log.retention.hours", "720")));
}

TEST_F(OmittedFieldsTest, ANewClusterGetsTheDefaults) {
  const api::ClusterSpec spec = Apply("{}");
  EXPECT_EQ(spec.brokers, 1);
  EXPECT_EQ(spec.storage.volumes.at(0).size, "10Gi");
  EXPECT_FALSE(spec.controllers.dedicated());
  EXPECT_EQ(
      TestCluster(R"({"autoscaling":{"minBrokers":3,"maxBrokers":5,"targetCpuPercent":50}})").spec.brokers,
      3);
}

TEST_F(OmittedFieldsTest, OmittedFieldsKeepTheirValues) {
  Apply(kLargeCluster);
  ExpectLargeCluster(
      Apply(R"({"controllers":{"mode":"Dedicated"},"storage":{"volumes":[{"name":"logs"}]}})"));
  ExpectLargeCluster(Apply("{}"));
  live_.clear();
  ExpectLargeCluster(Apply("null"));
}

TEST_F(OmittedFieldsTest, TheLiveObjectsReplaceAMissingStatus) {
  Apply(kLargeCluster);
  status_ = {};
  ExpectLargeCluster(Apply("{}"));
}

TEST_F(OmittedFieldsTest, TheOrderOfSeveralVolumesIsNeverGuessed) {
  Apply(R"({"storage":{"volumes":[{"name":"z"},{"name":"a"}]}})");
  EXPECT_EQ(Apply("{}").storage.volumes.at(0).name, "z");
  status_ = {};
  EXPECT_THAT(api::ToString(Request("{}").errors), testing::HasSubstr("in their original order"));
  EXPECT_EQ(status_.effective, "");
}

TEST_F(OmittedFieldsTest, AnExplicitValueStillReduces) {
  Apply(kLargeCluster);
  const api::ClusterSpec spec =
      Apply(R"({"brokers":3,"controllers":{"mode":"Combined"},"config":{"log.retention.ms":5},
    "storage":{"volumes":[{"name":"logs","size":"1Gi"}]}})");
  EXPECT_EQ(spec.brokers, 3);
  EXPECT_FALSE(spec.controllers.dedicated());
  EXPECT_EQ(spec.storage.volumes.at(0).size, "1Gi");
  EXPECT_THAT(spec.config, testing::ElementsAre(testing::Pair("log.retention.ms", "5")));
  EXPECT_FALSE(Apply("{}").controllers.dedicated());
}

TEST_F(OmittedFieldsTest, OmittingAFieldCancelsAChangeThatHasNotHappened) {
  Apply(kLargeCluster);
  Request(R"({"brokers":1,"storage":{"volumes":[{"name":"logs","size":"1Gi","storageClassName":"typo"}]}})");
  ExpectLargeCluster(Apply("{}"));
}

TEST_F(OmittedFieldsTest, AVolumeThatWasNeverListedIsNotRemoved) {
  Apply("{}");
  const api::ClusterSpec spec = Apply(R"({"storage":{"volumes":[{"name":"more"}]}})");
  ASSERT_EQ(spec.storage.volumes.size(), 2u);
  EXPECT_EQ(spec.storage.volumes[0].name, "data");
}

TEST_F(OmittedFieldsTest, AVolumeKeepsItsOwnGrowthLimitUntilItIsDisabled) {
  const auto has_own_limit = [this](const char* storage) {
    return Apply(fmt::format(R"({{"storage":{}}})", storage)).storage.volumes.at(0).auto_grow.has_value();
  };
  EXPECT_TRUE(has_own_limit(R"({"volumes":[{"name":"data","autoGrow":{"maxSize":"1Ti"}}]})"));
  EXPECT_TRUE(has_own_limit("{}"));
  EXPECT_TRUE(has_own_limit(R"({"volumes":[{"name":"data"}],"autoGrow":{"maxSize":"20Gi"}})"));
  EXPECT_FALSE(has_own_limit(R"({"volumes":[{"name":"data","autoGrow":{"enabled":false}}]})"));
  EXPECT_FALSE(has_own_limit(R"({"volumes":[{"name":"data"}]})"));
}

TEST_F(OmittedFieldsTest, VotersAndTheAutoscalersMinimumDoNotFall) {
  Apply(R"({"brokers":5,"controllers":{"replicas":5}})");
  EXPECT_EQ(Apply("{}").controllers.replicas, 5);
  constexpr char kNoMinimum[] = R"({"autoscaling":{"maxBrokers":9,"targetCpuPercent":50}})";
  EXPECT_EQ(Apply(kNoMinimum).autoscaling->min_brokers, 5);
  Apply(R"({"autoscaling":{"minBrokers":3,"maxBrokers":9,"targetCpuPercent":50}})");
  EXPECT_EQ(Apply(kNoMinimum).autoscaling->min_brokers, 3);
}

TEST_F(OmittedFieldsTest, AShorterRetentionThatWasOverriddenDoesNotTakeOver) {
  Request(R"({"config":{"log.retention.ms":-1,"log.retention.hours":1}})");
  for (int round = 0; round < 2; ++round) {
    EXPECT_THAT(Request(R"({"config":{"log.retention.hours":1}})").kept_config,
                testing::ElementsAre(testing::Pair("log.retention.ms", "-1")));
  }
  EXPECT_THAT(Request(R"({"config":{"log.retention.hours":2}})").kept_config, testing::IsEmpty());
}

TEST_F(OmittedFieldsTest, AKeyIsKeptOnlyIfItsDefaultWouldReduceIt) {
  const std::pair<const char*, bool> cases[] = {
      {R"("log.retention.ms":-1)", true},
      {R"("log.retention.ms":1000)", false},
      {R"("log.retention.ms":1000,"log.retention.hours":720)", false},
      {R"("log.retention.minutes":20000)", true},
      {R"("log.retention.bytes":1000)", false},
      {R"("log.cleanup.policy":"compact")", true},
      {R"("log.cleanup.policy":"compact,delete")", false},
      {R"("offsets.retention.minutes":43200)", true},
      {R"("default.replication.factor":5)", true},
      {R"("default.replication.factor":6)", false},
      {R"("default.replication.factor":2)", false},
      {R"("min.insync.replicas":3)", true},
      {R"("num.partitions":12)", false}};
  for (const auto& [entries, kept] : cases) {
    status_ = {};
    Request(fmt::format(R"({{"brokers":5,"config":{{{}}}}})", entries));
    EXPECT_EQ(!Request("{}").kept_config.empty(), kept) << entries;
    EXPECT_EQ(!Request("{}").spec.config.empty(), kept) << entries;
  }
}

TEST_F(OmittedFieldsTest, AnInvalidSpecDoesNotChangeWhatIsRemembered) {
  Apply(kLargeCluster);
  live_.clear();
  for (const char* spec : {"7", R"({"storage":7})", R"({"storage":{"volumes":[7]},"controllers":[]})"}) {
    EXPECT_FALSE(Request(spec).errors.empty()) << spec;
  }
  ExpectLargeCluster(Apply("{}"));
}

TEST_F(OmittedFieldsTest, RefusesTheClaimsOfAStaticQuorum) {
  const ClusterResource cluster = TestCluster();
  LiveObjects live = ConvergedObjects(cluster);
  EXPECT_TRUE(WithExistingSettings(cluster, live).errors.empty());
  Store(live, k8s::kPersistentVolumeClaims, *live["persistentvolumeclaims"].begin()->second->body,
        k8s::ReadJson(R"({"metadata":{"annotations":{"dohle.dev/controllers":"3"}}})"));
  EXPECT_NE(api::ToString(WithExistingSettings(cluster, live).errors).find("static quorum"),
            std::string::npos);
}

}  // namespace
}  // namespace dohle::reconcile
