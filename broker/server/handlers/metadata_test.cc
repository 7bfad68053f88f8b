// Tests the Metadata handler, mainly while a broker fails.
#include "broker/server/handlers/metadata.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/metadata/testing/fake_metadata_log.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/departed_brokers.h"
#include "broker/server/node/suspected_brokers.h"
#include "lib/env/env.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::server {
namespace {

using kafka::MetadataRequest;
using kafka::MetadataResponse;

const TopicId kTopic(1, 2);
constexpr NodeId kSelf(1), kDead(2), kNext(3);
constexpr absl::Duration kLinger = absl::Seconds(9), kTestTimeout = absl::Seconds(1);

class MetadataHandlerTest : public testing::Test {
 protected:
  MetadataHandlerTest()
      : world_(1),
        env_(world_.AddNode("node-1").env()),
        live_config_(*LoadBrokerConfig({})),
        departed_(env_.clock, kLinger),
        suspected_(env_.clock, kTestTimeout),
        channel_({}, nullptr, env_) {
    connection_.listener_name = "PLAINTEXT";
    Publish(kDead, false);
  }

  // Publishes an image in which `leader` leads the topic's partition, and in which kDead is fenced if
  // `fenced` is true.
  void Publish(NodeId leader, bool fenced) {
    auto image = std::make_shared<metadata::MetadataImage>();
    for (const NodeId id : {kSelf, kDead, kNext}) {
      metadata::BrokerRegistration broker;
      broker.id = id;
      broker.fenced = id == kDead && fenced;
      broker.endpoints.push_back({"PLAINTEXT", "host", 9092, 0});
      image->cluster.brokers.Set(id, broker);
    }
    metadata::PartitionRegistration partition;
    partition.leader = leader;
    partition.replicas = {kDead, kNext};
    metadata::TopicImage topic;
    topic.name = "t";
    topic.id = kTopic;
    topic.partitions.Set(PartitionIndex(0), partition);
    image->topics.ids.Set("t", kTopic);
    image->topics.by_id.Set(kTopic, topic);
    metadata::MetadataUpdate update{metadata_log_.cache().Current(), image, {}};
    update.changes.brokers.insert(kDead);
    departed_.RecordChanges(update);
    metadata_log_.SetImage(image);
    suspected_.RecordChanges(update);
  }

  struct Call {
    MetadataRequest request;
    std::unique_ptr<RequestContext> context;
    std::optional<MetadataResponse> response;
  };
  std::shared_ptr<Call> Begin(MetadataRequest request) {
    auto call = std::make_shared<Call>();
    call->request = std::move(request);
    call->request.allow_auto_topic_creation = false;
    call->context = std::make_unique<RequestContext>(connection_, std::span<char>(), env_.clock.Now());
    call->context->api_version = 12;
    env::Spawn(*env_.executors.front(), Serve(call));
    return call;
  }
  std::shared_ptr<Call> RequestTopic(const char* topic) {
    MetadataRequest request;
    request.topics.emplace().emplace_back().name = kafka::Text::Copy(topic);
    auto call = Begin(std::move(request));
    world_.RunFor(absl::Milliseconds(1));
    return call;
  }
  void PublishTopics(uint64_t count) {
    auto image = std::make_shared<metadata::MetadataImage>(*metadata_log_.cache().Current());
    for (uint64_t i = 0; i < count; ++i) {
      metadata::TopicImage topic;
      topic.id = TopicId(3, i);
      topic.name = "many-" + std::to_string(i);
      topic.partitions.Set(PartitionIndex(0), metadata::PartitionRegistration());
      image->topics.ids.Set(topic.name, topic.id);
      image->topics.by_id.Set(topic.id, topic);
    }
    metadata_log_.SetImage(std::move(image));
  }
  void PublishGrowths(const std::string& growths, int32_t partitions) {
    auto image = std::make_shared<metadata::MetadataImage>(*metadata_log_.cache().Current());
    metadata::TopicImage topic = *image->topics.Find(kTopic);
    const metadata::PartitionRegistration first = *topic.Partition(PartitionIndex(0));
    for (int32_t index = 1; index < partitions; ++index) topic.partitions.Set(PartitionIndex(index), first);
    image->topics.by_id.Set(kTopic, topic);
    metadata::ConfigMap settings;
    settings[std::string(kafka::kPartitionerProperty)] = "murmur2";
    settings[std::string(kafka::kGrowthsProperty)] = growths;
    image->configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kTopic, "t"),
                                   settings);
    image->provenance.last_contained_log_time_ms = env_.clock.WallTimeMs();
    metadata_log_.SetImage(std::move(image));
  }
  env::Task<void> Serve(std::shared_ptr<Call> call) {
    const MetadataComponents components{
        live_config_.startup_config(), cluster_id_, metadata_log_, channel_, departed_, suspected_};
    call->response.emplace(co_await HandleMetadata(*call->context, call->request, components));
  }
  static NodeId LeaderIn(const Call& call) {
    return NodeId(call.response->topics.front().partitions.front().leader_id);
  }

  env::SimWorld world_;
  env::Env& env_;
  LiveConfig live_config_;
  metadata::FakeMetadataLog metadata_log_;
  DepartedBrokers departed_;
  SuspectedBrokers suspected_;
  ControllerChannel channel_;
  const std::string cluster_id_ = "cluster";
  ConnectionInfo connection_;
};

TEST_F(MetadataHandlerTest, WaitsForAPreparedGrowthAndHidesTheLeadersOfClosedChildren) {
  connection_.client_software_name = "apache-kafka-java";
  PublishGrowths("2>4", 2);
  const auto call = RequestTopic("t");
  EXPECT_FALSE(call->response);
  PublishGrowths("2>4:7,?", 4);
  world_.RunFor(absl::Milliseconds(20));
  ASSERT_TRUE(call->response);
  const auto& partitions = call->response->topics.front().partitions;
  ASSERT_EQ(partitions.size(), 4U);
  EXPECT_EQ(partitions[2].leader_id, kDead.value());
  EXPECT_EQ(partitions[3].leader_id, -1);
  EXPECT_EQ(partitions[3].error_code, 0) << "Platformatic's consumer stops after four errors";
}

TEST_F(MetadataHandlerTest, OtherLibrariesNeverSeeAClosedChild) {
  PublishGrowths("2>4:7,?", 4);
  for (const char* software : {"", "sarama", "platformatic-kafka", "dohle"}) {
    connection_.client_software_name = software;
    const auto call = RequestTopic("t");
    ASSERT_TRUE(call->response) << software;
    EXPECT_EQ(call->response->topics.front().partitions.back().leader_id, kDead.value()) << software;
  }
}

TEST_F(MetadataHandlerTest, NeverRevealsTheOldCountOfAPreparedGrowth) {
  PublishGrowths("2>4", 2);
  const auto first = RequestTopic("t");
  world_.RunFor(absl::Seconds(5));
  const auto second = RequestTopic("t");
  for (const auto& call : {first, second}) {
    ASSERT_TRUE(call->response);
    EXPECT_EQ(call->response->topics.front().error_code,
              kafka::ToCode(kafka::ErrorCode::kLeaderNotAvailable));
    EXPECT_TRUE(call->response->topics.front().partitions.empty());
  }
}

TEST_F(MetadataHandlerTest, ListsFailedBrokerUntilLingerExpires) {
  Publish(kNext, true);
  const auto soon = RequestTopic("t");
  ASSERT_TRUE(soon->response);
  EXPECT_EQ(LeaderIn(*soon), kNext);
  EXPECT_EQ(soon->response->brokers.size(), 3U);
  world_.RunFor(kLinger);
  const auto later = RequestTopic("t");
  ASSERT_TRUE(later->response);
  EXPECT_EQ(later->response->brokers.size(), 2U);
}

TEST_F(MetadataHandlerTest, WaitsForNewLeaderWhenLeaderIsSuspected) {
  suspected_.OnConnectionLost(kDead);
  const auto call = RequestTopic("t");
  EXPECT_FALSE(call->response);
  EXPECT_TRUE(call->context->next_allowed());
  Publish(kNext, true);
  world_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(call->response);
  EXPECT_EQ(LeaderIn(*call), kNext);
}

TEST_F(MetadataHandlerTest, ReturnsOldLeaderAfterSuspicionTimeout) {
  suspected_.OnConnectionLost(kDead);
  const auto call = RequestTopic("t");
  world_.RunFor(kTestTimeout);
  ASSERT_TRUE(call->response);
  EXPECT_EQ(LeaderIn(*call), kDead);
}

TEST_F(MetadataHandlerTest, YieldsWhileDescribingManyTopics) {
  PublishTopics(5000);
  MetadataRequest request;
  request.topics.reset();
  const auto call = Begin(std::move(request));
  env::Executor& executor = *env_.executors.front();
  int turns = 0;
  std::function<void()> take_turn = [&] {
    if (call->response) return;
    ++turns;
    executor.Post(take_turn);
  };
  executor.Post(take_turn);
  world_.RunFor(absl::Milliseconds(1));
  ASSERT_TRUE(call->response);
  EXPECT_EQ(call->response->topics.size(), 5001U);
  EXPECT_GE(turns, 5);
}

TEST_F(MetadataHandlerTest, DoesNotWaitForTopicsOfOtherLeaders) {
  Publish(kNext, false);
  suspected_.OnConnectionLost(kDead);
  EXPECT_TRUE(RequestTopic("t")->response);
  EXPECT_TRUE(RequestTopic("unknown")->response);
}

TEST_F(MetadataHandlerTest, ListsFencedBrokersIfAllAreFenced) {
  auto image = std::make_shared<metadata::MetadataImage>(*metadata_log_.cache().Current());
  for (const NodeId id : {kSelf, kDead, kNext}) {
    metadata::BrokerRegistration broker = *image->cluster.Broker(id);
    broker.fenced = true;
    image->cluster.brokers.Set(id, broker);
  }
  metadata_log_.SetImage(image);
  const auto call = RequestTopic("t");
  ASSERT_TRUE(call->response.has_value());
  EXPECT_EQ(call->response->brokers.size(), 3U);
}

}  // namespace
}  // namespace dohle::server
