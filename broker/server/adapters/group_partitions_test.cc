#include "broker/server/adapters/group_partitions.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/image.h"
#include "broker/replica/partition/partition.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/adapters/internal_topic_log.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/config/internal_topics.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using metadata::MetadataImage;

constexpr NodeId kSelf{1}, kNextLeader{2};
constexpr TopicId kOffsets{0, 7};
constexpr Uuid kBefore{0, 1}, kOurs{0, 2};

class EmptyLog : public coordinator::PartitionLog {
 public:
  env::Task<StatusOr<Offset>> Append(PartitionIndex, std::string) override { co_return Offset(0); }
  size_t MaxBatchBytes(PartitionIndex) const override { return 1 << 20; }
  env::Task<StatusOr<Chunk>> Read(PartitionIndex, Offset, size_t) override {
    Chunk chunk;
    chunk.at_end = true;
    co_return chunk;
  }
};

class NoTopics : public coordinator::TopicLookup {
 public:
  std::optional<Topic> Find(std::string_view) const override { return std::nullopt; }
  std::optional<std::string> NameOf(const Uuid&) const override { return std::nullopt; }
};

class GroupPublisherTest : public testing::Test {
 protected:
  GroupPublisherTest() {
    coordinator::GroupConfig config;
    config.offsets_topic_num_partitions = 1;
    env::Env& env = node_.env();
    groups_ = std::make_unique<coordinator::GroupCoordinator>(
        config, coordinator::GroupCoordinator::Parts{env.clock, env.random, env.blocking_pool, log_, topics_,
                                                     env.executors});
    publisher_ = std::make_unique<GroupPublisher>(kSelf, kOurs, *groups_);
  }

  static env::Task<void> Publish(GroupPublisher& publisher, const metadata::MetadataUpdate& update) {
    co_await publisher.Publish(update);
  }
  // Publishes an image in which `leader` leads all partitions of __consumer_offsets, and in which this broker
  // is registered with `incarnation`.
  void Publish(NodeId leader, int32_t leader_epoch, const Uuid& incarnation, bool everything,
               const TopicId& id = kOffsets) {
    auto image = std::make_shared<MetadataImage>();
    metadata::TopicImage topic;
    topic.name = kConsumerOffsetsTopic;
    topic.id = id;
    metadata::PartitionRegistration partition;
    partition.leader = leader;
    partition.leader_epoch = LeaderEpoch(leader_epoch);
    for (int32_t i = 0; i < partitions_; ++i) topic.partitions.Set(PartitionIndex(i), partition);
    if (id != TopicId()) {
      image->topics.by_id.Set(id, topic);
      image->topics.ids.Set(topic.name, id);
    }
    metadata::BrokerRegistration registration;
    registration.id = kSelf;
    registration.incarnation_id = incarnation;
    image->cluster.brokers.Set(kSelf, registration);
    metadata::MetadataUpdate update;
    update.before = std::exchange(published_, image);
    update.after = image;
    update.changes.everything = everything;
    for (int32_t i = 0; id != TopicId() && leader_ != std::pair(leader, leader_epoch) && i < partitions_; ++i)
      update.changes.partitions[id].insert(PartitionIndex(i));
    if (topic_ != TopicId() && topic_ != id)
      update.changes.deleted_topics.emplace(topic_, kConsumerOffsetsTopic);
    leader_ = {leader, leader_epoch};
    topic_ = id;
    env::Spawn(*node_.env().executors.front(), Publish(*publisher_, update));
    world_.RunFor(absl::Seconds(1));
  }

  static env::Task<void> Beat(coordinator::GroupCoordinator& groups, std::string_view group,
                              ErrorCode* said) {
    kafka::HeartbeatRequest request;
    request.group_id = group;
    request.member_id = std::string_view("nobody");
    const auto response = co_await groups.Heartbeat(request, 4);
    *said = kafka::ErrorFromCode(response.error_code);
  }
  // Returns whether this broker coordinates `group`. Only the coordinator responds with UNKNOWN_MEMBER_ID.
  bool Coordinates(std::string_view group = "group") {
    ErrorCode said = ErrorCode::kNone;
    env::Spawn(*node_.env().executors.front(), Beat(*groups_, group, &said));
    world_.RunFor(absl::Seconds(1));
    EXPECT_TRUE(said == ErrorCode::kUnknownMemberId || said == ErrorCode::kNotCoordinator)
        << kafka::Name(said);
    return said == ErrorCode::kUnknownMemberId;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker-1");
  EmptyLog log_;
  NoTopics topics_;
  std::unique_ptr<coordinator::GroupCoordinator> groups_;
  std::unique_ptr<GroupPublisher> publisher_;
  metadata::ImagePtr published_ = std::make_shared<MetadataImage>();
  std::pair<NodeId, int32_t> leader_{kNoNode, 0};
  TopicId topic_;
  int32_t partitions_ = 1;
};

TEST_F(GroupPublisherTest, CoordinatesNothingBeforeTheRegistration) {
  Publish(kSelf, 3, kBefore, true);
  EXPECT_FALSE(Coordinates());
  Publish(kSelf, 3, kOurs, false);
  EXPECT_TRUE(Coordinates());
  Publish(kNextLeader, 4, kOurs, false);
  EXPECT_FALSE(Coordinates());
  Publish(kSelf, 5, kOurs, false);
  EXPECT_TRUE(Coordinates());
}

TEST_F(GroupPublisherTest, ResignsWhenSnapshotNamesAnotherLeader) {
  Publish(kSelf, 3, kOurs, true);
  EXPECT_TRUE(Coordinates());
  Publish(kSelf, 3, kOurs, true);
  EXPECT_TRUE(Coordinates());
  Publish(kNextLeader, 4, kOurs, true);
  EXPECT_FALSE(Coordinates());
}

// The topic may have been created with a different setting, by Dohle or by Apache Kafka. Groups must stay in
// their existing partitions.
TEST_F(GroupPublisherTest, TakesPartitionCountFromExistingTopic) {
  EXPECT_EQ(groups_->partition_count(), 1);
  partitions_ = 4;
  Publish(kSelf, 3, kOurs, true);
  EXPECT_EQ(groups_->partition_count(), 4);
  for (const char* group : {"a", "b", "c", "d", "e"}) {
    EXPECT_EQ(groups_->PartitionFor(group), kafka::PartitionForGroup(group, 4));
    EXPECT_TRUE(Coordinates(group)) << group;
  }
}

TEST_F(GroupPublisherTest, ReloadsWhenOffsetsTopicIsRecreated) {
  Publish(kSelf, 12, kOurs, true);
  EXPECT_TRUE(Coordinates());
  Publish(kSelf, 12, kOurs, false, TopicId());
  EXPECT_FALSE(Coordinates());
  Publish(kSelf, 0, kOurs, false, TopicId(0, 8));
  EXPECT_TRUE(Coordinates());
  partitions_ = 2;
  Publish(kSelf, 0, kOurs, false, TopicId(0, 9));  // The topic is deleted and recreated within one update.
  EXPECT_EQ(groups_->partition_count(), 2);
  EXPECT_TRUE(Coordinates());
}

// This broker leads the only partition of __consumer_offsets, and has no other partition.
class InternalTopicLogTest : public testing::Test {
 protected:
  InternalTopicLogTest()
      : log_(partitions_, topic_metrics_, node_.env().clock, node_.env().blocking_pool,
             kConsumerOffsetsTopic) {}
  // The crash destroys the coroutines that use the partition before the partition itself is destroyed.
  ~InternalTopicLogTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  void Open(const storage::LogConfig& config) {
    storage::LogOpenOptions options;
    options.file_system = &node_.env().file_system;
    options.directory = "/data/__consumer_offsets-0";
    options.partition = {std::string(kConsumerOffsetsTopic), PartitionIndex(0)};
    options.config = std::make_shared<const storage::LogConfig>(config);
    storage::LoadedLog loaded;
    loaded.partition = options.partition;
    loaded.topic_id = kOffsets;
    loaded.log = storage::Log::Begin(options, kOffsets);
    const auto partition =
        std::make_shared<replica::Partition>(kSelf, std::move(loaded), Offset(0), node_.env().blocking_pool);
    partitions_.Add({partition});
    replica::Leadership alone;
    alone.leader = kSelf;
    alone.leader_epoch = LeaderEpoch(0);
    alone.replicas = alone.in_sync_replicas = {kSelf};
    EXPECT_TRUE(Run(partition->SetLeadership(alone)).ok());
  }

  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, *node_.env().executors.front(), std::move(task)).value();
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker-1");
  metrics::Registry registry_;
  ServerMetrics server_metrics_{registry_};
  TopicMetricsTable topic_metrics_{server_metrics_};
  replica::PartitionRegistry partitions_;
  InternalTopicLog log_;
};

TEST_F(InternalTopicLogTest, RejectsBatchLargerThanSegment) {
  storage::LogConfig config;
  config.segment_bytes = 1000;
  Open(config);
  EXPECT_EQ(log_.MaxBatchBytes(PartitionIndex(0)), 1000U);
  const auto refused = Run(log_.Append(PartitionIndex(0), storage::testing::SimpleBatch(1, 1, 2000)));
  EXPECT_TRUE(absl::IsResourceExhausted(refused.status())) << refused.status();
  const auto taken = Run(log_.Append(PartitionIndex(0), storage::testing::SimpleBatch(1, 1, 500)));
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_EQ(*taken, Offset(0));
}

TEST_F(InternalTopicLogTest, ACoordinatorLoadsNoLogThatNeedsARebuild) {
  Open({});
  ASSERT_TRUE(Run(log_.Append(PartitionIndex(0), storage::testing::SimpleBatch(1))).ok());
  EXPECT_TRUE(Run(log_.Read(PartitionIndex(0), Offset(0), 1 << 20)).ok());
  storage::Log& stored = partitions_.All().front()->local_log().log();
  ASSERT_TRUE(
      stored.StoreCompaction({.compacted = true, .removed_end = Offset(1), .needs_rebuild = true}).ok());
  EXPECT_TRUE(absl::IsUnavailable(Run(log_.Read(PartitionIndex(0), Offset(0), 1 << 20)).status()));
}

TEST(ImageTopicLookupTest, APinnedLookupKeepsItsImage) {
  metadata::MetadataCache cache;
  const std::weak_ptr<const MetadataImage> first = cache.Current();
  const ImageTopicLookup lookup(cache);
  std::shared_ptr<const coordinator::TopicLookup> pinned = lookup.Pin();
  cache.Set(std::make_shared<const MetadataImage>());
  EXPECT_FALSE(first.expired());
  pinned = nullptr;
  EXPECT_TRUE(first.expired());
}

}  // namespace
}  // namespace dohle::server
