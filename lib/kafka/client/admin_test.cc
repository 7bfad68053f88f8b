#include "lib/kafka/client/admin.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/messages/create_acls_request.h"
#include "lib/kafka/messages/create_acls_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/describe_log_dirs_request.h"
#include "lib/kafka/messages/describe_log_dirs_response.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::kafka::client {
namespace {

TEST(SplitTest, RespectsCountAndCost) {
  EXPECT_EQ(SplitByCost({}, 3, 10), std::vector<Slice>{});
  EXPECT_EQ(SplitByCost({1, 1, 1, 1}, 3, 10), (std::vector<Slice>{{0, 3}, {3, 4}}));
  EXPECT_EQ(SplitByCost({5, 5, 1, 20, 1}, 3, 10), (std::vector<Slice>{{0, 2}, {2, 3}, {3, 4}, {4, 5}}));
  EXPECT_EQ(SplitByCount(5, 2), (std::vector<Slice>{{0, 2}, {2, 4}, {4, 5}}));
}

class AdminTest : public testing::Test {
 protected:
  AdminTest() {
    world_.network().set_partial_io(false);
    broker_ = std::make_unique<TestBroker>(server_, 9092);
    broker_->On<MetadataRequest, MetadataResponse>([](const MetadataRequest&, int16_t) {
      MetadataResponse response;
      auto& broker = response.brokers.emplace_back();
      broker.host = "server";
      broker.port = 9092;
      response.controller_id = 0;
      return std::optional(response);
    });
    ClusterClientOptions options;
    options.connection.request_timeout = absl::Seconds(5);
    client_ = std::make_unique<ClusterClient>(node_.env().transport, executor(),
                                              *ParseBootstrapServers("server:9092"), options);
    admin_ = std::make_unique<Admin>(*client_);
  }
  ~AdminTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }
  env::Executor& executor() { return *node_.env().executors.front(); }

  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, executor(), std::move(task)).value();
  }

  env::SimWorld world_{5};
  env::SimNode& server_ = world_.AddNode("server");
  env::SimNode& node_ = world_.AddNode("client");
  std::unique_ptr<TestBroker> broker_;
  std::unique_ptr<ClusterClient> client_;
  std::unique_ptr<Admin> admin_;
};

TEST_F(AdminTest, SplitsTopicCreationToFitControllerLimit) {
  std::vector<size_t> sizes;
  broker_->On<CreateTopicsRequest, CreateTopicsResponse>([&](const CreateTopicsRequest& request, int16_t) {
    sizes.push_back(request.topics.size());
    CreateTopicsResponse response;
    for (const auto& topic : request.topics) {
      auto& result = response.topics.emplace_back();
      result.name = Text::Copy(topic.name);
      result.topic_id = Uuid(0, 1000);
      if (topic.name.view() == "t7") {
        result.error_code = 36;
        result.error_message = Text("Topic 't7' already exists.");
      }
    }
    // The first response omits one topic.
    if (sizes.size() == 1) response.topics.pop_back();
    return std::optional(response);
  });
  std::vector<NewTopic> topics;
  for (int i = 0; i < 2500; ++i)
    topics.push_back({"t" + std::to_string(i), i < 2000 ? 9 : 1, 1, {{"a", "b"}}});
  const auto results = Run(admin_->CreateTopics(std::move(topics)));
  EXPECT_EQ(sizes, (std::vector<size_t>{727, 727, 1000, 46}));
  ASSERT_EQ(results.size(), 2500u);
  for (size_t i = 0; i < results.size(); ++i) EXPECT_EQ(results[i].ok(), i != 7 && i != 726) << i;
  EXPECT_EQ(Message(results[7].status()), "TOPIC_ALREADY_EXISTS: Topic 't7' already exists.");
  EXPECT_EQ(KafkaError(results[7].status()), ErrorCode::kTopicAlreadyExists);
  EXPECT_EQ(results[726].status().code(), StatusCode::kUnavailable);
}

TEST_F(AdminTest, SendsNoAclForARangeToABrokerThatWouldIgnoreIt) {
  std::string stored;
  broker_->On<CreateAclsRequest, CreateAclsResponse>([&](const CreateAclsRequest& request, int16_t) {
    CreateAclsResponse response;
    for (const auto& creation : request.creations) {
      stored += creation.host.view();
      response.results.emplace_back();
    }
    return std::optional(response);
  });
  std::vector<Acl> acls(2);
  acls[0].host = "10.0.0.0/8";
  acls[1].host = "10.0.0.1";
  SecurityAdmin admin(*client_);
  const std::vector<Status> results = Run(admin.CreateAcls(acls));
  EXPECT_EQ(KafkaError(results.at(0)), ErrorCode::kUnsupportedVersion);
  EXPECT_TRUE(results.at(1).ok());
  EXPECT_EQ(stored, "10.0.0.1");
}

TEST_F(AdminTest, AssignmentOverridesPartitionAndReplicaCounts) {
  std::vector<std::vector<int32_t>> requested;
  broker_->On<CreateTopicsRequest, CreateTopicsResponse>([&](const CreateTopicsRequest& request, int16_t) {
    const auto& topic = request.topics.at(0);
    requested.push_back({topic.num_partitions, topic.replication_factor});
    for (const auto& partition : topic.assignments) {
      requested.push_back({partition.partition_index});
      requested.back().insert(requested.back().end(), partition.broker_ids.begin(),
                              partition.broker_ids.end());
    }
    CreateTopicsResponse response;
    response.topics.emplace_back().name = Text::Copy(topic.name);
    return std::optional(response);
  });
  NewTopic topic{"t", 5, 2};
  topic.assignment = {{NodeId(3), NodeId(1)}, {NodeId(2), NodeId(3)}};
  EXPECT_TRUE(Run(admin_->CreateTopics({topic}))[0].ok());
  EXPECT_EQ(requested, (std::vector<std::vector<int32_t>>{{-1, -1}, {0, 3, 1}, {1, 2, 3}}));
}

TEST_F(AdminTest, UnavailablePreferredReplicaIsNotAnError) {
  int16_t error = 0;
  broker_->On<ElectLeadersRequest, ElectLeadersResponse>([&](const ElectLeadersRequest&, int16_t) {
    ElectLeadersResponse response;
    auto& result = response.replica_election_results.emplace_back().partition_result.emplace_back();
    result.error_code = error;
    return std::optional(response);
  });
  ClusterAdmin admin(*client_);
  for (const ErrorCode fine : {ErrorCode::kElectionNotNeeded, ErrorCode::kPreferredLeaderNotAvailable}) {
    error = ToCode(fine);
    EXPECT_TRUE(Run(admin.ElectPreferredLeaders({{"t", 0}})).ok()) << error;
  }
  error = ToCode(ErrorCode::kUnknownTopicOrPartition);
  EXPECT_FALSE(Run(admin.ElectPreferredLeaders({{"t", 0}})).ok());
}

TEST_F(AdminTest, SplitsElectionsThatExceedTheLimitOfTheController) {
  std::vector<int> sizes;  // A request for all partitions has the size -1.
  broker_->On<ElectLeadersRequest, ElectLeadersResponse>([&](const ElectLeadersRequest& request, int16_t) {
    const auto& topics = request.topic_partitions;
    sizes.push_back(topics ? static_cast<int>(topics->at(0).partitions.size()) : -1);
    return std::optional(ElectLeadersResponse());
  });
  ClusterAdmin admin(*client_);
  std::vector<std::pair<std::string, int32_t>> partitions;
  for (int32_t i = 0; i < 10'001; ++i) partitions.emplace_back("t", i);
  EXPECT_TRUE(Run(admin.ElectPreferredLeaders(partitions)).ok());
  EXPECT_TRUE(Run(admin.ElectPreferredLeaders({})).ok());
  EXPECT_EQ(sizes, (std::vector{2000, 2000, 2000, 2000, 2000, 1, -1}));
}

TEST_F(AdminTest, FailedRequestFailsAllRemainingItems) {
  int requests = 0;
  broker_->On<CreateTopicsRequest, CreateTopicsResponse>(
      [&](const CreateTopicsRequest& request, int16_t) -> std::optional<CreateTopicsResponse> {
        if (++requests == 2) return std::nullopt;
        CreateTopicsResponse response;
        for (const auto& topic : request.topics) response.topics.emplace_back().name = Text::Copy(topic.name);
        return response;
      });
  std::vector<NewTopic> topics(3000);
  for (size_t i = 0; i < topics.size(); ++i) topics[i].name = std::to_string(i);
  const auto results = Run(admin_->CreateTopics(std::move(topics)));
  EXPECT_EQ(requests, 2);
  EXPECT_TRUE(results[0].ok());
  EXPECT_TRUE(results[999].ok());
  EXPECT_EQ(results[1000].status().code(), StatusCode::kDeadlineExceeded);
  EXPECT_EQ(results[2999].status().code(), StatusCode::kDeadlineExceeded);
}

TEST_F(AdminTest, DescribeTopicConfigsReturnsOnlyTopicOverrides) {
  broker_->On<DescribeConfigsRequest, DescribeConfigsResponse>([](const DescribeConfigsRequest& request,
                                                                  int16_t) {
    DescribeConfigsResponse response;
    for (const auto& resource : request.resources) {
      auto& result = response.results.emplace_back();
      result.resource_name = Text::Copy(resource.resource_name);
      for (const auto& [name, source] :
           {std::pair("retention.ms", 1), std::pair("segment.ms", 5), std::pair("max.message.bytes", 4)}) {
        auto& config = result.configs.emplace_back();
        config.name = name;
        config.value = Text("12");
        config.config_source = static_cast<int8_t>(source);
      }
    }
    return std::optional(response);
  });
  std::vector<std::string> names = {"a"};
  const auto results = Run(admin_->DescribeTopicConfigs(std::move(names)));
  ASSERT_TRUE(results.at(0).ok()) << results[0].status();
  EXPECT_EQ(*results[0], (TopicConfigs{{"retention.ms", "12"}}));
}

TEST_F(AdminTest, QueriesNewlyAddedBrokers) {
  int brokers = 1;
  broker_->On<MetadataRequest, MetadataResponse>([&](const MetadataRequest&, int16_t) {
    MetadataResponse response;
    for (int id = 0; id < brokers; ++id) {
      auto& broker = response.brokers.emplace_back();
      broker.node_id = id;
      broker.host = "server";
      broker.port = 9092;
    }
    return std::optional(response);
  });
  broker_->On<DescribeLogDirsRequest, DescribeLogDirsResponse>([](const DescribeLogDirsRequest&, int16_t) {
    DescribeLogDirsResponse response;
    response.results.emplace_back();
    return std::optional(response);
  });
  broker_->On<ListGroupsRequest, ListGroupsResponse>([](const ListGroupsRequest&, int16_t) {
    ListGroupsResponse response;
    response.groups.emplace_back();
    return std::optional(response);
  });
  for (brokers = 1; brokers < 3; ++brokers) {
    EXPECT_EQ(Run(admin_->DescribeLogDirs()).dirs.size(), brokers);
    EXPECT_EQ(Run(admin_->ListGroups()).groups.size(), brokers);
  }
  // The time of the request must not grow with the number of brokers.
  brokers = 4;
  broker_->delay = absl::Seconds(1);
  EXPECT_EQ(Run(admin_->DescribeLogDirs()).dirs.size(), brokers);
  EXPECT_EQ(broker_->peak_in_flight, 4);
}

TEST_F(AdminTest, UnreachableClusterFailsEveryItem) {
  server_.Crash(env::SimNode::CrashKind::kProcess);
  std::vector<std::string> names = {"a", "b"};
  for (const auto& result : Run(admin_->DescribeTopics(names))) {
    EXPECT_EQ(result.status().code(), StatusCode::kUnavailable);
  }
  for (const auto& result : Run(admin_->FetchOffsets(names))) {
    EXPECT_EQ(result.status().code(), StatusCode::kUnavailable);
  }
  EXPECT_EQ(Run(admin_->ListGroups()).status.code(), StatusCode::kUnavailable);
  EXPECT_EQ(Run(admin_->DescribeLogDirs()).status.code(), StatusCode::kUnavailable);
}

TEST_F(AdminTest, ListsNoHiddenTopicAsOneWithoutPartitions) {
  broker_->On<MetadataRequest, MetadataResponse>([](const MetadataRequest&, int16_t) {
    MetadataResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = Text("orders");
    topic.error_code = ToCode(ErrorCode::kLeaderNotAvailable);
    return std::optional(response);
  });
  const Status status = Run(admin_->ListTopics()).status();
  EXPECT_NE(Message(status).find("its growth"), std::string::npos) << status;
}

TEST_F(AdminTest, SkipsAStoppedBrokerThatMetadataStillLists) {
  broker_->On<MetadataRequest, MetadataResponse>([](const MetadataRequest&, int16_t) {
    MetadataResponse response;
    for (const int32_t id : {0, 1}) {
      auto& broker = response.brokers.emplace_back();
      broker.node_id = id;
      broker.host = "server";
      broker.port = 9092 + id;
    }
    return std::optional(response);
  });
  broker_->On<DescribeClusterRequest, DescribeClusterResponse>([](const DescribeClusterRequest&, int16_t) {
    DescribeClusterResponse response;
    response.brokers.emplace_back().broker_id = 1;
    response.brokers.back().is_fenced = true;
    return std::optional(response);
  });
  broker_->On<ListGroupsRequest, ListGroupsResponse>(
      [](const ListGroupsRequest&, int16_t) { return std::optional(ListGroupsResponse()); });
  EXPECT_EQ(Run(admin_->ListGroups()).status, OkStatus());
}

}  // namespace
}  // namespace dohle::kafka::client
