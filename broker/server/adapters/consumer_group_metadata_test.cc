#include "broker/server/adapters/consumer_group_metadata.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/coordinator/state/group.h"
#include "broker/server/config/config_issues.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::server {
namespace {

using coordinator::GroupType;

class ImageConsumerMetadataTest : public testing::Test {
 protected:
  static constexpr TopicId kTopicId{1, 1};

  void SetPartitions(int32_t count, NodeId leader) {
    metadata::TopicImage topic;
    topic.name = "t";
    topic.id = kTopicId;
    metadata::PartitionRegistration partition;
    partition.leader = leader;
    partition.replicas = {NodeId(1), NodeId(2)};
    for (int32_t i = 0; i < count; ++i) {
      topic.partitions.Set(PartitionIndex(i), partition);
      changes_.partitions[kTopicId].insert(PartitionIndex(i));
    }
    image_.topics.by_id.Set(kTopicId, topic);
    image_.topics.ids.Set(topic.name, kTopicId);
  }

  static env::Task<bool> Apply(ImageConsumerMetadata* adapter, const metadata::MetadataUpdate* update) {
    const uint64_t before = adapter->version();
    co_await adapter->Publish(*update);
    co_return adapter->version() > before;
  }
  // Publishes `image_` with `changes_`, and returns whether the version has grown.
  bool Publish() {
    const metadata::MetadataUpdate update{cache_.Current(), std::make_shared<metadata::MetadataImage>(image_),
                                          std::exchange(changes_, {})};
    cache_.Set(update.after);
    return env::RunInWorld(world_, *node_.env().executors.front(), Apply(&adapter_, &update)).value();
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  metadata::MetadataImage image_;
  metadata::ImageChanges changes_;
  metadata::MetadataCache cache_;
  ConfigMap broker_settings_;
  ImageConsumerMetadata adapter_{cache_, [this] {
                                   std::vector<ConfigIssue> errors;
                                   return ReadGroupProtocols(*EffectiveValues::Parse(broker_settings_),
                                                             errors);
                                 }};
};

TEST_F(ImageConsumerMetadataTest, VersionFollowsPartitionsAndAclsButNotLeaders) {
  SetPartitions(2, NodeId(1));
  EXPECT_TRUE(Publish());
  const auto snapshot = adapter_.Topics();
  SetPartitions(2, NodeId(2));
  EXPECT_FALSE(Publish());
  SetPartitions(3, NodeId(2));
  EXPECT_TRUE(Publish());
  changes_.acls = true;
  EXPECT_TRUE(Publish());
  EXPECT_EQ(snapshot->Find("t")->partition_count, 2);
  EXPECT_EQ(adapter_.Topics()->Find("t")->partition_count, 3);
  EXPECT_THAT(snapshot->Names(), testing::ElementsAre("t"));
}

TEST_F(ImageConsumerMetadataTest, HashIncludesTheRacksOfRegisteredBrokers) {
  SetPartitions(2, NodeId(1));
  Publish();
  const int64_t without_racks = adapter_.Topics()->TopicHash("t");
  metadata::BrokerRegistration broker;
  broker.rack = "east";
  image_.cluster.brokers.Set(NodeId(2), broker);
  Publish();
  EXPECT_NE(adapter_.Topics()->TopicHash("t"), without_racks);
}

TEST_F(ImageConsumerMetadataTest, SettingsFollowTheGroupAndTheBroker) {
  using metadata::ConfigResourceType;
  image_.configs.by_resource.Set(metadata::ConfigsImage::Key(ConfigResourceType::kGroup, "g"),
                                 ConfigMap{{"consumer.session.timeout.ms", "50000"}});
  changes_.configs.insert({ConfigResourceType::kGroup, "g"});
  EXPECT_TRUE(Publish());
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kConsumer, "g").session_timeout_ms, 50'000);
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kConsumer, "other").session_timeout_ms, 45'000);
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kConsumer, "g").assignment_interval_ms, std::nullopt);

  changes_.configs.insert({ConfigResourceType::kBroker, ""});
  EXPECT_FALSE(Publish());
  broker_settings_["group.consumer.assignment.interval.ms"] = "1000";
  changes_.configs.insert({ConfigResourceType::kBroker, ""});
  EXPECT_TRUE(Publish());
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kConsumer, "g").assignment_interval_ms, 1000);
}

TEST_F(ImageConsumerMetadataTest, EachKindOfGroupHasItsOwnSettings) {
  image_.configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kGroup, "g"),
                                 ConfigMap{{"share.session.timeout.ms", "50000"},
                                           {"streams.session.timeout.ms", "55000"},
                                           {"streams.num.standby.replicas", "1"},
                                           {"streams.initial.rebalance.delay.ms", "7"}});
  Publish();
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kConsumer, "g").session_timeout_ms, 45'000);
  EXPECT_EQ(adapter_.SettingsOf(GroupType::kShare, "g").session_timeout_ms, 50'000);
  const coordinator::GroupSettings streams = adapter_.SettingsOf(GroupType::kStreams, "g");
  EXPECT_EQ(streams.session_timeout_ms, 55'000);
  EXPECT_EQ(streams.num_standby_replicas, 1);
  EXPECT_EQ(streams.initial_rebalance_delay_ms, 7);
}

}  // namespace
}  // namespace dohle::server
