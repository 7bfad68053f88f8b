// Tests that large, repetitive or implausible requests produce neither harmful records nor huge responses.
#include "broker/controller/request_limits.h"

#include "broker/controller/alter_partition.h"
#include "broker/controller/client_request_queue.h"
#include "broker/controller/configs.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/decision_runner.h"
#include "broker/controller/elections.h"
#include "broker/controller/features.h"
#include "broker/controller/heartbeats.h"
#include "broker/controller/reassignments.h"
#include "broker/controller/registrations.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

class RequestLimitsTest : public ::testing::Test {
 protected:
  RequestLimitsTest() {
    cluster.AddBrokers({1, 2, 3});
    topic_id = cluster.AddTopic("demo", {testing::Ids({1, 2})});
  }

  testing::TestCluster cluster;
  TopicId topic_id;
};

TEST_F(RequestLimitsTest, RefusesToEncodeTextThatJavaReadsDifferently) {
  for (const char* name : {"\xc3\xa4", "u\xff"}) {
    kafka::ConfigRecord config;
    config.resource_name = name;
    kafka::UserScramCredentialRecord credential;
    credential.name = name;
    kafka::ClientQuotaRecord quota;
    quota.entity.push_back({"user", kafka::Text(name)});
    kafka::RegisterBrokerRecord broker;
    broker.end_points.emplace_back().host = name;
    for (const VersionedRecord& record : RecordList{{config, 0}, {credential, 0}, {quota, 0}, {broker, 0}})
      EXPECT_EQ(EncodeRecords({record}).ok(), name[0] != 'u');
  }
}

TEST_F(RequestLimitsTest, RefusesRegistrationsThatNoNodeSends) {
  kafka::BrokerRegistrationRequest valid;
  valid.listeners.emplace_back().name = "PLAINTEXT";
  ASSERT_TRUE(CheckLimits(valid).ok());
  std::vector<kafka::BrokerRegistrationRequest> invalid(7, valid);
  invalid[0].broker_id = -1;
  invalid[1].listeners[0].host = std::string(256, 'h');
  invalid[2].listeners[0].security_protocol = 4;
  invalid[3].listeners.push_back(valid.listeners[0]);
  invalid[4].rack = kafka::Text(std::string(kMaxRackBytes + 1, 'r'));
  invalid[5].log_dirs.resize(kMaxLogDirectories + 1);
  invalid[6].features.emplace_back().min_supported_version = 1;
  for (size_t i = 0; i < invalid.size(); ++i) {
    EXPECT_EQ(CheckLimits(invalid[i]).code, ErrorCode::kInvalidRegistration) << i;
  }
}

TEST_F(RequestLimitsTest, RefusesImplausibleHeartbeats) {
  const auto error_of = [&](const kafka::BrokerHeartbeatRequest& request) {
    const HeartbeatDecision decision =
        DecideHeartbeat(cluster.Context(), BrokerSessions(9000), Offset(0), request);
    EXPECT_TRUE(decision.records.empty());
    return kafka::ErrorFromCode(decision.response.error_code);
  };
  kafka::BrokerHeartbeatRequest request;
  request.broker_id = 1;
  request.broker_epoch = 10;
  request.cordoned_log_dirs.emplace(kMaxLogDirectories + 1);
  EXPECT_EQ(error_of(request), ErrorCode::kInvalidRequest);
  request.cordoned_log_dirs.reset();
  request.current_metadata_offset = INT64_MAX;
  EXPECT_EQ(error_of(request), ErrorCode::kNotController);
}

TEST_F(RequestLimitsTest, ARepeatedPartitionChangesOnlyOnce) {
  kafka::AlterPartitionRequest shrink;
  shrink.broker_id = 1;
  shrink.broker_epoch = 10;
  shrink.topics.emplace_back().topic_id = topic_id;
  shrink.topics[0].partitions.resize(3);
  for (auto& partition : shrink.topics[0].partitions) partition.new_isr = {1};
  EXPECT_EQ(AlterPartition(cluster.Context(), shrink, 2).records.size(), 1u);

  kafka::AlterPartitionReassignmentsRequest reassign;
  reassign.topics.emplace_back().name = "demo";
  reassign.topics[0].partitions.resize(2);
  reassign.topics[0].partitions[0].replicas = std::vector<int32_t>{1, 3};
  reassign.topics[0].partitions[1].replicas = std::vector<int32_t>{2};
  const auto decision = AlterPartitionReassignments(cluster.Context(), reassign);
  ASSERT_EQ(decision.records.size(), 1u);
  cluster.Replay(decision.records);

  kafka::ListPartitionReassignmentsRequest list;
  list.topics.emplace().emplace_back().name = "demo";
  list.topics->front().partition_indexes.assign(100, 0);
  EXPECT_EQ(ListPartitionReassignments(cluster.Context(), list).response.topics.at(0).partitions.size(), 1u);
}

TEST_F(RequestLimitsTest, ALongTopicNameIsNotRepeatedForEveryPartition) {
  kafka::ElectLeadersRequest request;
  auto& topic = request.topic_partitions.emplace().emplace_back();
  topic.topic = std::string(30'000, 'x');
  topic.partitions = {0, 1, 1};
  const auto decision = ElectLeaders(cluster.Context(), request);
  const auto& results = decision.response.replica_election_results.at(0).partition_result;
  ASSERT_EQ(results.size(), 2u);
  EXPECT_LT(results[0].error_message->size(), 100u);
}

TEST_F(RequestLimitsTest, ConfigChangesStopAtTheRecordLimit) {
  kafka::IncrementalAlterConfigsRequest request;
  for (int group = 0; group < 3; ++group) {
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<int8_t>(metadata::ConfigResourceType::kGroup);
    // The records of the first group would repeat its name until they exceed a batch.
    resource.resource_name = group == 0 ? std::string(30'000, 'g') : std::to_string(group);
    for (int i = 0; i < 6000; ++i) {
      auto& config = resource.configs.emplace_back();
      config.name = std::to_string(i);
      config.value = kafka::Text("1");
    }
  }
  const auto decision = IncrementalAlterConfigs(cluster.Context(), request);
  EXPECT_EQ(decision.records.size(), 6000u);
  EXPECT_EQ(decision.response.responses.at(0).error_code, kafka::ToCode(ErrorCode::kPolicyViolation));
  EXPECT_EQ(decision.response.responses.at(1).error_code, 0);
  EXPECT_EQ(decision.response.responses.at(2).error_code, kafka::ToCode(ErrorCode::kPolicyViolation));
}

TEST_F(RequestLimitsTest, RefusesTooManyReplicasBeforePlacingThem) {
  for (int id = 4; id <= 40; ++id) cluster.AddBroker(id);
  kafka::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "wide";
  topic.num_partitions = 9000;
  topic.replication_factor = 40;
  EXPECT_EQ(CreateTopics(cluster.Context(), request).response.topics.at(0).error_code,
            kafka::ToCode(ErrorCode::kPolicyViolation));
}

TEST_F(RequestLimitsTest, CountsReplicasOfTheDefaultReplicationFactor) {
  for (int id = 4; id <= 40; ++id) cluster.AddBroker(id);
  cluster.config.default_replication_factor = 40;
  kafka::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = "wide";
  topic.num_partitions = 9000;
  topic.replication_factor = -1;
  EXPECT_EQ(CreateTopics(cluster.Context(), request).response.topics.at(0).error_code,
            kafka::ToCode(ErrorCode::kPolicyViolation));
}

TEST_F(RequestLimitsTest, RefusesARepeatedFeature) {
  kafka::UpdateFeaturesRequest request;
  for (int i = 0; i < 2; ++i) request.feature_updates.emplace_back().feature = "unknown";
  EXPECT_EQ(UpdateFeatures(cluster.Context(), request, 1, {}).response.error_code,
            kafka::ToCode(ErrorCode::kInvalidRequest));
}

TEST_F(RequestLimitsTest, RecordsThatContradictTheImageAreNotReplayable) {
  kafka::RemoveTopicRecord record;
  record.topic_id = topic_id;
  const std::string removal = kafka::EncodeMetadataRecord(record, 0);
  EXPECT_TRUE(CheckReplayable(cluster.image(), {removal}).ok());
  EXPECT_FALSE(CheckReplayable(cluster.image(), {removal, removal}).ok());
  EXPECT_FALSE(CheckReplayable(cluster.image(), {removal.substr(0, 8)}).ok());
  EXPECT_NE(cluster.image().topics.Find(topic_id), nullptr);
}

TEST(ClientRequestQueueTest, ServesTicketsInOrderAndSkipsAbandonedOnes) {
  const auto queue = std::make_shared<ClientRequestQueue>();
  ClientRequestQueue::Ticket first(queue), abandoned(queue), last(queue);
  EXPECT_TRUE(first.WaitForTurn().await_ready());
  abandoned.Release();
  EXPECT_FALSE(last.WaitForTurn().await_ready());
  first.Release();
  EXPECT_TRUE(last.WaitForTurn().await_ready());
}

}  // namespace
}  // namespace dohle::controller
