#include "lib/kafka/client/topic_readers.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/streams_group_describe_request.h"
#include "lib/kafka/messages/streams_group_describe_response.h"

namespace dohle::kafka::client {
namespace {

// The cluster has one broker and the group "app". At first, that is a stopped classic group without offsets.
class TopicReadersTest : public testing::Test {
 protected:
  static constexpr uint16_t kPort = 9092;  // A port in the simulated network.

  TopicReadersTest() {
    world_.network().set_partial_io(false);
    auto& broker = metadata_.brokers.emplace_back();
    broker.host = "kafka";
    broker.port = kPort;
    for (const char* topic : {"__consumer_offsets", "clicks", "other"}) AddTopic(topic);
    cluster_.cluster_authorized_operations = 1 << 8;
    listed_.groups.emplace_back().group_id = "app";
    classic_.groups.emplace_back().group_id = "app";
    streams_.groups.emplace_back().group_id = "app";
    offsets_.groups.emplace_back().group_id = "app";
    Serve<MetadataRequest>(&metadata_);
    Serve<DescribeClusterRequest>(&cluster_);
    Serve<ListGroupsRequest>(&listed_);
    Serve<DescribeGroupsRequest>(&classic_);
    Serve<StreamsGroupDescribeRequest>(&streams_);
    Serve<OffsetFetchRequest>(&offsets_);
    Serve<DescribeConfigsRequest>(&settings_);
  }
  ~TopicReadersTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  template <typename Request, typename Response>
  void Serve(const Response* response) {
    broker_.On<Request, Response>([response](const Request&, int16_t) { return *response; });
  }
  void AddTopic(const std::string& name, int32_t partitions = 1) {
    auto& topic = metadata_.topics.emplace_back();
    topic.name = Text(std::string(name));
    for (int32_t index = 0; index < partitions; ++index) {
      topic.partitions.emplace_back().leader_id = 0;
      topic.partitions.back().partition_index = index;
    }
  }
  void Commit(const std::string& topic, const std::string& metadata = "") {
    auto& entry = offsets_.groups[0].topics.emplace_back();
    entry.name = std::string(topic);
    entry.partitions.emplace_back().metadata = Text(std::string(metadata));
  }
  void Subscribe(const std::string& assignor) {
    classic_.groups[0].protocol_data = std::string(assignor);
    classic_.groups[0].members.emplace_back().member_metadata =
        std::string("\0\0\0\0\0\1\0\6clicks\0\0\0\0", 18);
  }
  std::string Verdict(const std::string& topic = "clicks") {
    const TopicReaders readers = env::RunInWorld(world_, executor_, FindTopicReaders(client_)).value();
    const std::optional<GrowthObstacle> obstacle = FindGrowthObstacle(readers, topic);
    return !obstacle ? "free" : obstacle->certain ? "needed" : "unknown";
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("client");
  env::Executor& executor_ = *node_.env().executors[0];
  TestBroker broker_{world_.AddNode("kafka"), kPort};
  ClusterClient client_{node_.env().transport, executor_, {env::Endpoint{"kafka", kPort}}, {}};
  MetadataResponse metadata_;
  DescribeClusterResponse cluster_;
  ListGroupsResponse listed_;
  DescribeGroupsResponse classic_;
  StreamsGroupDescribeResponse streams_;
  OffsetFetchResponse offsets_;
  DescribeConfigsResponse settings_;
};

TEST_F(TopicReadersTest, APlainConsumerIsNoObstacle) {
  Subscribe("range");
  Commit("clicks", "a note of the application");
  AddTopic("application-totals-changelog");
  AddTopic("wide", 2);
  Commit("wide");
  EXPECT_EQ(Verdict("wide"), "free");
}

TEST_F(TopicReadersTest, FindsAllInputsOfAStreamsGroupEvenWithoutMembers) {
  listed_.groups[0].group_type = "streams";
  auto& part = streams_.groups[0].topology.emplace().subtopologies.emplace().emplace_back();
  part.source_topics.emplace_back("clicks");
  part.source_topics.emplace_back("views");
  EXPECT_EQ(Verdict("clicks"), "needed");
  EXPECT_EQ(Verdict("views"), "needed");
  EXPECT_EQ(Verdict("other"), "free");
}

TEST_F(TopicReadersTest, RecognisesTheClassicProtocolByItsAssignor) {
  Subscribe("stream");
  EXPECT_EQ(Verdict(), "needed");
  EXPECT_EQ(Verdict("other"), "free");
}

TEST_F(TopicReadersTest, RecognisesAStoppedApplicationByItsInternalTopics) {
  AddTopic("wide", 2);
  Commit("wide");
  EXPECT_EQ(Verdict("wide"), "free");
  AddTopic("app-totals-changelog");
  EXPECT_EQ(Verdict("wide"), "needed");
}

TEST_F(TopicReadersTest, RecognisesAStoppedApplicationByItsOffsets) {
  Commit("clicks", "AgAAAZQxYp3o");
  Commit("views");
  EXPECT_EQ(Verdict("views"), "needed");
}

TEST_F(TopicReadersTest, AnApplicationWithoutOffsetsMayReadAnyTopicOfItsSize) {
  AddTopic("wide", 2);
  AddTopic("app-totals-changelog");
  EXPECT_EQ(Verdict("clicks"), "needed");
  EXPECT_EQ(Verdict("wide"), "free");
  EXPECT_EQ(Verdict("new"), "unknown");
  Subscribe("stream");
  EXPECT_EQ(Verdict("other"), "free") << "the running application reads only clicks";
  AddTopic("gone-totals-changelog", 2);
  EXPECT_EQ(Verdict("wide"), "needed") << "the group has expired";
}

TEST_F(TopicReadersTest, ATopicThatIsOnlyNamedLikeAChangelogIsNoEvidence) {
  AddTopic("db-orders-changelog");
  EXPECT_EQ(Verdict(), "needed") << "the settings are unknown";
  auto& topic = settings_.results.emplace_back();
  topic.resource_name = "db-orders-changelog";
  EXPECT_EQ(Verdict(), "free");
  auto& setting = topic.configs.emplace_back();
  setting.config_source = 1;  // The topic itself has this setting.
  setting.name = "cleanup.policy";
  setting.value = Text(std::string("delete"));
  EXPECT_EQ(Verdict(), "free");
  setting.value = Text(std::string("compact,delete"));
  EXPECT_EQ(Verdict(), "needed");
  setting.name = "message.timestamp.type";
  setting.value = Text(std::string("CreateTime"));
  EXPECT_EQ(Verdict(), "needed");
  const TopicReaders readers = env::RunInWorld(world_, executor_, FindTopicReaders(client_)).value();
  EXPECT_EQ(FindGrowthObstacle(readers, "clicks").value().cause.find("delete"), std::string::npos);
}

TEST_F(TopicReadersTest, AStoppedApplicationMayMergeAnyTopicUpToItsSize) {
  AddTopic("known", 2);
  AddTopic("merged", 2);
  AddTopic("wide", 3);
  Commit("known");
  AddTopic("app-totals-changelog", 2);
  EXPECT_EQ(Verdict("merged"), "needed");
  EXPECT_EQ(Verdict("other"), "needed") << "a smaller input could outgrow the changelog";
  EXPECT_EQ(Verdict("wide"), "free");
  Subscribe("stream");
  EXPECT_EQ(Verdict("merged"), "free") << "a running application reveals all its inputs";
}

TEST_F(TopicReadersTest, AStoppedApplicationMayJoinWithoutAnInternalTopic) {
  Commit("clicks", "AgAAAZQxYp3o");
  EXPECT_EQ(Verdict("other"), "needed");
}

TEST_F(TopicReadersTest, AGroupWithAChangelogOfAnyLibraryDependsOnItsInputs) {
  Subscribe("range");
  AddTopic("changelog__application--default");
  EXPECT_EQ(Verdict(), "free") << "the changelog belongs to another group";
  AddTopic("changelog__app--default", 2);
  EXPECT_EQ(Verdict(), "needed");
  EXPECT_EQ(Verdict("other"), "free");
}

TEST_F(TopicReadersTest, ACompactedTopicOfTheGroupIsAChangelogIfItHasAsManyPartitions) {
  AddTopic("wide", 2);
  Commit("wide");
  Commit("clicks");
  AddTopic("app-table");
  auto& topic = settings_.results.emplace_back();
  topic.resource_name = "app-table";
  EXPECT_EQ(Verdict(), "free");
  auto& setting = topic.configs.emplace_back();
  setting.config_source = 1;  // The topic itself has this setting.
  setting.name = "cleanup.policy";
  setting.value = Text(std::string("compact"));
  EXPECT_EQ(Verdict(), "needed");
  EXPECT_EQ(Verdict("wide"), "free");
}

TEST_F(TopicReadersTest, AGroupWithTheConsumerProtocolCanHaveAChangelogToo) {
  listed_.groups[0].group_type = "Consumer";
  ConsumerGroupDescribeResponse described;
  described.groups.emplace_back().group_id = "app";
  described.groups[0].members.emplace_back().subscribed_topic_names.emplace_back("clicks");
  Serve<ConsumerGroupDescribeRequest>(&described);
  EXPECT_EQ(Verdict(), "free");
  AddTopic("app.changelog");
  EXPECT_EQ(Verdict(), "needed");
}

TEST_F(TopicReadersTest, QuixStreamsNamesItsInputEvenIfItsGroupHasExpired) {
  AddTopic("changelog__gone--clicks--default");
  EXPECT_EQ(Verdict(), "needed");
  EXPECT_EQ(Verdict("other"), "free");
}

TEST_F(TopicReadersTest, NamesTheProducersThatCannotFollowAPause) {
  metadata_.topics.erase(metadata_.topics.begin());
  metadata_.topics.resize(1);
  metadata_.topics[0].partitions[0].isr_nodes = {0};
  ListOffsetsResponse listed;
  auto& partition = listed.topics.emplace_back().partitions.emplace_back();
  Serve<ListOffsetsRequest>(&listed);
  const auto find = [&] {
    return env::RunInWorld(world_, executor_, FindProducerObstacle(client_, "clicks")).value();
  };
  EXPECT_EQ(find(), std::nullopt);
  partition.history = Text(std::string("sarama\nkafkajs"));
  EXPECT_TRUE(find().value().cause.starts_with("the producers kafkajs, sarama cannot follow"));
  partition.error_code = ToCode(ErrorCode::kNotLeaderOrFollower);
  EXPECT_FALSE(find().value().certain);
}

TEST_F(TopicReadersTest, InternalTopicsNeedNoReader) {
  for (const char* topic :
       {"gone-by-key-repartition", "gone-totals-changelog", "__transaction_state",
        "repartition__gone--clicks--by-user", "gone-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"})
    EXPECT_EQ(Verdict(topic), "needed") << topic;
  EXPECT_EQ(Verdict("product-changelog"), "free");
}

TEST_F(TopicReadersTest, ARebalanceHidesOnlyTheTopicsThatTheGroupMayRead) {
  classic_.groups[0].members.emplace_back();
  EXPECT_EQ(Verdict(), "unknown");
  Commit("other");
  EXPECT_EQ(Verdict(), "free");
  classic_.groups[0].members[0].client_id = "app-1-StreamThread-1-consumer";
  EXPECT_EQ(Verdict(), "unknown");
  EXPECT_EQ(Verdict("other"), "needed");
}

TEST_F(TopicReadersTest, AnyGapMakesTheReadersUnknown) {
  for (int16_t* error :
       {&listed_.error_code, &classic_.groups[0].error_code, &offsets_.groups[0].error_code}) {
    *error = ToCode(ErrorCode::kCoordinatorLoadInProgress);
    EXPECT_EQ(Verdict(), "unknown");
    *error = 0;
  }
  metadata_.topics[0].partitions[0].leader_id = -1;
  EXPECT_EQ(Verdict(), "unknown");
  metadata_.topics[0].partitions[0].leader_id = 0;
  EXPECT_EQ(Verdict(), "free");
  cluster_.cluster_authorized_operations = 0;
  EXPECT_EQ(Verdict(), "unknown");
}

TEST_F(TopicReadersTest, ALeaderThatHasNotLoadedItsGroupsProvesNothing) {
  listed_.groups.clear();
  int requests = 0, refused = 0;
  broker_.On<OffsetFetchRequest, OffsetFetchResponse>([&](const OffsetFetchRequest& request, int16_t) {
    OffsetFetchResponse response;
    auto& group = response.groups.emplace_back();
    group.group_id = Text::Copy(request.groups.at(0).group_id.view());
    if (++requests == refused) group.error_code = ToCode(ErrorCode::kNotCoordinator);
    return response;
  });
  EXPECT_EQ(Verdict(), "free");
  for (const int request : {1, 2}) {  // These precede and follow ListGroups.
    refused = requests + request;
    EXPECT_EQ(Verdict(), "unknown") << request;
  }
}

}  // namespace
}  // namespace dohle::kafka::client
