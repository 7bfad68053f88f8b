#include "broker/controller/tiered_topics.h"

#include <gmock/gmock.h>

#include "broker/controller/configs.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/metadata/object_storage_feature.h"

namespace dohle::controller {
namespace {

using ::testing::HasSubstr;

class TieredTopicsTest : public ::testing::Test {
 protected:
  using Type = metadata::ConfigResourceType;
  static constexpr char kEnable[] = "remote.storage.enable";

  TieredTopicsTest() {
    cluster_.config.dohle_object_storage_url = "s3://bucket";
    cluster_.AddBroker(1);
    GiveStore(1);
    cluster_.AddTopic("t", {testing::Ids({1})});
  }

  void GiveStore(int id) {
    metadata::BrokerRegistration broker = *cluster_.image().cluster.Broker(NodeId(id));
    broker.features[std::string(metadata::kObjectStorageFeature)] = {0, 1};
    cluster_.Set(broker);
  }
  // An empty value deletes its setting. Returns "OK" or the error message.
  std::string Alter(const metadata::ConfigMap& values,
                    const metadata::ConfigResource& resource = {Type::kTopic, "t"}) {
    std::vector<ConfigOperation> operations;
    for (const auto& [name, value] : values)
      operations.push_back(
          {name, value.empty() ? ConfigOperation::Type::kDelete : ConfigOperation::Type::kSet, value});
    RecordList records;
    const ApiError error = AlterResource(cluster_.Context(), resource, operations, false, &records);
    cluster_.Replay(records);
    return error.ok() ? "OK" : error.message.value_or("");
  }
  // Replaces all settings with none, and returns whether that was accepted.
  bool Clear(Type type, std::string_view name) {
    kafka::AlterConfigsRequest request;
    request.resources.push_back({static_cast<int8_t>(type), name, {}});
    const auto decision = AlterConfigs(cluster_.Context(), request);
    cluster_.Replay(decision.records);
    return decision.response.responses[0].error_code == 0;
  }
  std::string Stored(std::string_view topic) {
    const metadata::ConfigMap& configs = cluster_.image().configs.Topic(topic);
    return configs.contains(kEnable) ? configs.at(kEnable) : "unset";
  }
  // Creates a topic, and returns its remote.storage.enable.
  std::string Create(std::string_view name, const metadata::ConfigMap& values = {}) {
    kafka::CreateTopicsRequest request;
    request.topics.push_back({.name = name, .num_partitions = 1, .replication_factor = 1});
    for (const auto& [key, value] : values) request.topics[0].configs.push_back({key, value});
    const auto decision = CreateTopics(cluster_.Context(), request);
    cluster_.Replay(decision.records);
    return decision.response.topics[0].error_code == 0 ? Stored(name) : "refused";
  }

  testing::TestCluster cluster_;
};

TEST_F(TieredTopicsTest, NeedsObjectStorageOnTheController) {
  cluster_.config.dohle_object_storage_url.clear();
  EXPECT_THAT(Alter({{kEnable, " TRUE"}}), HasSubstr("Tiered Storage functionality is disabled"));
  EXPECT_EQ(Alter({{kEnable, "false"}}), "OK");
}

TEST_F(TieredTopicsTest, WaitsForEveryRegisteredBroker) {
  cluster_.config.dohle_object_storage_tier_by_default = true;
  cluster_.AddBroker(2, /*fenced=*/true);
  EXPECT_THAT(Alter({{kEnable, "true"}}), HasSubstr("broker 2 has no object storage"));
  EXPECT_EQ(Create("early"), "unset");
  EXPECT_TRUE(TierExistingTopics(cluster_.Context()).empty());
  GiveStore(2);
  cluster_.Replay(TierExistingTopics(cluster_.Context()));
  EXPECT_EQ(Stored("early"), "true");
  EXPECT_TRUE(TierExistingTopics(cluster_.Context()).empty());
  cluster_.AddBroker(3);
  EXPECT_EQ(Alter({{"retention.ms", "5"}}), "OK");
}

TEST_F(TieredTopicsTest, DefaultSkipsIneligibleTopics) {
  cluster_.config.dohle_object_storage_tier_by_default = true;
  EXPECT_EQ(Create("plain"), "true");
  EXPECT_EQ(Create("table", {{"cleanup.policy", "delete, compact"}}), "unset");
  EXPECT_EQ(Create("local", {{kEnable, "false"}}), "false");
  EXPECT_EQ(Create("conflicting", {{"local.retention.ms", "-1"}}), "unset");
  EXPECT_EQ(Create("__dohle_canary"), "unset");
  EXPECT_EQ(Create("__share_group_state", {{kEnable, "true"}}), "refused");
  EXPECT_EQ(TierExistingTopics(cluster_.Context()).size(), 1u);
}

TEST_F(TieredTopicsTest, UnawareClientsCannotEndTiering) {
  ASSERT_EQ(Alter({{kEnable, "true"}}), "OK");
  EXPECT_FALSE(Clear(Type::kTopic, "t"));
  EXPECT_THAT(Alter({{kEnable, ""}}), HasSubstr("It is invalid to disable"));
  cluster_.config.dohle_object_storage_tier_by_default = true;
  EXPECT_TRUE(Clear(Type::kTopic, "t"));
  EXPECT_EQ(Alter({{kEnable, ""}, {"remote.log.delete.on.disable", "true"}}), "OK");
  EXPECT_EQ(Stored("t"), "true");
}

TEST_F(TieredTopicsTest, ReplacingTheDefaultsKeepsTheArchiveId) {
  cluster_.SetConfig(Type::kBroker, "", "dohle.object.storage.archive.id", "id");
  EXPECT_TRUE(Clear(Type::kBroker, ""));
  EXPECT_EQ(cluster_.image().configs.Find(Type::kBroker, "").size(), 1u);
}

TEST_F(TieredTopicsTest, OnlyExplicitLocalRetentionConflicts) {
  ASSERT_EQ(Alter({{"log.local.retention.ms", "2000"}}, {Type::kBroker, ""}), "OK");
  EXPECT_EQ(Alter({{kEnable, "true"}, {"remote.log.copy.disable", "true"}}), "OK");
  EXPECT_EQ(Alter({{"retention.ms", "1000"}}), "OK");
  EXPECT_THAT(Alter({{"local.retention.ms", "2000"}}),
              HasSubstr("more than retention.ms property value: 1000"));
}

TEST_F(TieredTopicsTest, LoweredDefaultDoesNotBlockOtherChanges) {
  ASSERT_EQ(Alter({{kEnable, "true"}, {"local.retention.ms", "2000"}}), "OK");
  EXPECT_EQ(Alter({{"log.retention.ms", "1000"}}, {Type::kBroker, ""}), "OK");
  EXPECT_EQ(Alter({{"segment.ms", "5"}}), "OK");
  EXPECT_NE(Alter({{"local.retention.ms", "3000"}}), "OK");
}

TEST_F(TieredTopicsTest, TieredTopicNeverInheritsCompaction) {
  ASSERT_EQ(Alter({{kEnable, "true"}}), "OK");
  for (const char* broker : {"", "1"})
    EXPECT_THAT(Alter({{"log.cleanup.policy", "compact"}}, {Type::kBroker, broker}),
                HasSubstr("topic t inherits"));
  ASSERT_EQ(Alter({{"cleanup.policy", "delete"}}), "OK");
  EXPECT_EQ(Alter({{"log.cleanup.policy", "compact"}}, {Type::kBroker, "1"}), "OK");
  EXPECT_THAT(Alter({{"cleanup.policy", ""}}), HasSubstr("only supports topics with"));
}

TEST_F(TieredTopicsTest, RecallCannotEndDuringReassignment) {
  ASSERT_EQ(Alter({{kEnable, "true"}, {"dohle.remote.log.recall", "true"}}), "OK");
  PartitionRegistration partition = cluster_.Partition("t");
  partition.adding_replicas = testing::Ids({1});
  cluster_.SetPartition("t", 0, partition);
  EXPECT_THAT(Alter({{kEnable, "false"}, {"remote.log.delete.on.disable", "true"}}),
              HasSubstr("being reassigned"));
}

}  // namespace
}  // namespace dohle::controller
