#include "broker/controller/restart_permits.h"

#include <gtest/gtest.h>

#include "broker/controller/configs.h"
#include "broker/controller/elections.h"
#include "broker/controller/heartbeats.h"
#include "broker/controller/registrations.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

using metadata::ConfigResourceType;
using testing::Ids;
using testing::TestCluster;

class RestartPermitsTest : public ::testing::Test {
 protected:
  RestartPermitsTest() {
    cluster_.AddBrokers({0, 1, 2, 3, 4, 5});
    cluster_.AddTopic("t", {Ids({0, 1, 2}), Ids({3, 4, 5})});
    cluster_.SetConfig(ConfigResourceType::kTopic, "t", "min.insync.replicas", "2");
  }

  int64_t Minute() const { return 60'000; }
  void Advance(int64_t ms) {
    cluster_.now_ms += ms;
    RecordList records;
    timers_.Expire(cluster_.Context(), &records);
    cluster_.Replay(records);
  }
  void Add(kafka::IncrementalAlterConfigsRequest* request, std::string broker, std::string value,
           int8_t op = 0) {
    auto& resource = request->resources.emplace_back();
    resource.resource_type = 4;
    resource.resource_name = std::move(broker);
    auto& config = resource.configs.emplace_back();
    config.name = std::string(kRestartPermit);
    config.config_operation = op;
    config.value = kafka::Text(std::move(value));
  }
  // Requests a permit. Returns an empty string if it is granted, or else the error code and the message.
  std::string RequestPermit(int broker, int64_t duration_ms) {
    kafka::IncrementalAlterConfigsRequest request;
    Add(&request, std::to_string(broker), std::to_string(duration_ms));
    const auto decision = IncrementalAlterConfigs(cluster_.Context(), request);
    timers_.OnRecords(cluster_.Context(), decision.records);
    cluster_.Replay(decision.records);
    return Text(decision.response.responses.at(0));
  }
  std::string RequestPermit(int broker) { return RequestPermit(broker, Minute()); }
  template <typename Result>
  static std::string Text(const Result& result) {
    if (result.error_code == 0) return "";
    return fmt::format("{}: {}", kafka::Name(static_cast<ErrorCode>(result.error_code)),
                       result.error_message.has_value() ? result.error_message->view() : "");
  }
  void RegisterController(int id, uint64_t incarnation) {
    kafka::ControllerRegistrationRequest request;
    request.controller_id = id;
    request.incarnation_id = Uuid(7, incarnation);
    const auto decision = controller::RegisterController(cluster_.Context(), request);
    EXPECT_EQ(decision.response.error_code, 0);
    cluster_.Replay(decision.records);
  }
  bool Holds(int broker) { return HoldsPermit(cluster_.Context(), NodeId(broker)); }
  void Shrink(int partition, std::initializer_list<int> isr) {
    auto registration = cluster_.Partition("t", partition);
    registration.isr = Ids(isr);
    cluster_.SetPartition("t", partition, registration);
  }

  TestCluster cluster_;
  PermitTimers timers_;
};

TEST_F(RestartPermitsTest, GrantsOnePermitPerPartition) {
  EXPECT_EQ(RequestPermit(0), "");
  EXPECT_TRUE(Holds(0));
  EXPECT_EQ(RequestPermit(1),
            "POLICY_VIOLATION: Restarting broker 1 while other nodes (0) hold restart permits would leave "
            "partition t-0 with 1 in-sync replica(s), but min.insync.replicas is 2.");
  EXPECT_FALSE(Holds(1));
  EXPECT_EQ(RequestPermit(3), "");
  EXPECT_EQ(RequestPermit(0), "") << "a permit can be extended";
}

TEST_F(RestartPermitsTest, Expires) {
  EXPECT_EQ(RequestPermit(0), "");
  Advance(60'000);
  EXPECT_FALSE(Holds(0));
  EXPECT_EQ(RequestPermit(1), "");
}

TEST_F(RestartPermitsTest, AnExtensionAndANewControllerStartTheDurationAgain) {
  EXPECT_EQ(RequestPermit(0), "");
  Advance(59'000);
  EXPECT_EQ(RequestPermit(0), "");
  cluster_.wall_ms += 600'000;
  Advance(59'000);
  EXPECT_TRUE(Holds(0));
  timers_ = PermitTimers();
  Advance(0);
  Advance(59'999);
  EXPECT_TRUE(Holds(0));
  Advance(1);
  EXPECT_FALSE(Holds(0));
}

TEST_F(RestartPermitsTest, CanBeReleased) {
  EXPECT_EQ(RequestPermit(0), "");
  EXPECT_EQ(RequestPermit(0, 0), "");
  EXPECT_FALSE(Holds(0));
  EXPECT_EQ(RequestPermit(1), "");
}

TEST_F(RestartPermitsTest, EndsWhenNewIncarnationRegisters) {
  EXPECT_EQ(RequestPermit(0), "");
  kafka::BrokerRegistrationRequest request;
  request.broker_id = 0;
  request.cluster_id = std::string(cluster_.config.cluster_id);
  request.incarnation_id = cluster_.image().cluster.Broker(NodeId(0))->incarnation_id;
  request.log_dirs = {TestCluster::DirectoryOf(0)};
  for (const auto& [name, range] : metadata::BrokerSupportedFeatures()) {
    auto& feature = request.features.emplace_back();
    feature.name = std::string(name);
    feature.min_supported_version = range.min;
    feature.max_supported_version = range.max;
  }
  const BrokerSessions sessions(9'000);
  const auto register_it = [&] {
    const auto decision = RegisterBroker(cluster_.Context(), sessions, request);
    EXPECT_EQ(decision.response.error_code, 0);
    cluster_.Replay(decision.records);
  };
  register_it();
  EXPECT_TRUE(Holds(0)) << "the same process has not been restarted yet";
  request.incarnation_id = Uuid(9, 99);
  register_it();
  EXPECT_FALSE(Holds(0));
  EXPECT_FALSE(cluster_.image().configs.Find(ConfigResourceType::kBroker, "0").contains(kRestartPermit));
}

TEST_F(RestartPermitsTest, FencedBrokerCountsAsDown) {
  cluster_.SetFenced(2, true);
  EXPECT_NE(RequestPermit(0), "");
  EXPECT_EQ(RequestPermit(3), "");
  // A broker that is not in the ISR can always get a permit.
  Shrink(0, {0, 1});
  EXPECT_EQ(RequestPermit(2), "");
}

TEST_F(RestartPermitsTest, OutOfSyncReplicaDoesNotCount) {
  Shrink(0, {0, 1});
  EXPECT_NE(RequestPermit(0), "");
  EXPECT_EQ(RequestPermit(2), "") << "the lagging broker itself may restart";
}

TEST_F(RestartPermitsTest, PartitionWithoutRedundancyRequiresExclusivePermit) {
  cluster_.AddTopic("single", {Ids({5})});
  cluster_.AddTopic("strict", {Ids({0, 3})});
  cluster_.SetConfig(ConfigResourceType::kTopic, "strict", "min.insync.replicas", "2");
  EXPECT_EQ(RequestPermit(5), "");
  EXPECT_EQ(RequestPermit(0),
            "POLICY_VIOLATION: Restarting broker 0 while other nodes (5) hold restart permits would leave "
            "partition strict-0 with 1 in-sync replica(s), but min.insync.replicas is 2.");
  EXPECT_EQ(RequestPermit(5, 0), "");
  EXPECT_EQ(RequestPermit(0), "");
  EXPECT_NE(RequestPermit(5), "");
}

TEST_F(RestartPermitsTest, TheQuorumKeepsItsMajority) {
  cluster_.voters = {{NodeId(0), true}, {NodeId(3), true}, {NodeId(5), true}};
  EXPECT_EQ(RequestPermit(0), "");
  EXPECT_EQ(RequestPermit(3),
            "POLICY_VIOLATION: Restarting broker 3 while other nodes (0) hold restart permits would leave "
            "the metadata quorum without a majority: only 1 of 3 voters would be available and caught up.");
  EXPECT_EQ(RequestPermit(4), "");
  Advance(60'000);
  cluster_.voters[1].caught_up = false;
  EXPECT_NE(RequestPermit(5), "");
  EXPECT_EQ(RequestPermit(3), "") << "the majority does not depend on the lagging voter";
  Advance(60'000);
  cluster_.voters = {{NodeId(0), true}};
  EXPECT_EQ(RequestPermit(0), "");
}

TEST_F(RestartPermitsTest, AppliesToDedicatedControllers) {
  for (const int id : {1000, 1001, 1002}) RegisterController(id, 1);
  cluster_.voters = {{NodeId(1000), true}, {NodeId(1001), true}, {NodeId(1002), true}};
  EXPECT_EQ(RequestPermit(1000), "");
  EXPECT_EQ(
      RequestPermit(1001),
      "POLICY_VIOLATION: Restarting controller 1001 while other nodes (1000) hold restart permits would "
      "leave the metadata quorum without a majority: only 1 of 3 voters would be available and caught up.");
  EXPECT_EQ(RequestPermit(0), "") << "brokers don't vote";
  RegisterController(1000, 1);
  EXPECT_TRUE(Holds(1000)) << "the same process has not been restarted yet";
  RegisterController(1000, 2);
  EXPECT_FALSE(Holds(1000));
  EXPECT_EQ(RequestPermit(1001), "");
}

TEST_F(RestartPermitsTest, RequestMustNameExactlyOneExistingNode) {
  kafka::IncrementalAlterConfigsRequest request;
  Add(&request, "0", std::to_string(Minute()));
  Add(&request, "3", std::to_string(Minute()));
  Add(&request, "", std::to_string(Minute()));
  Add(&request, "7", std::to_string(Minute()));
  const auto decision = IncrementalAlterConfigs(cluster_.Context(), request);
  std::string answers;
  for (const auto& result : decision.response.responses) answers += Text(result) + "\n";
  EXPECT_EQ(answers,
            "\nINVALID_REQUEST: A request can acquire only one restart permit.\nINVALID_CONFIG: "
            "dohle.restart.permit.ms can only be set for an individual broker or "
            "controller.\nBROKER_ID_NOT_REGISTERED: No node with id 7 found.\n");
  EXPECT_EQ(decision.records.size(), 1u);
}

TEST_F(RestartPermitsTest, RejectsInvalidDurations) {
  EXPECT_NE(RequestPermit(0, kMaxPermitMs + 1), "");
  kafka::IncrementalAlterConfigsRequest request;
  Add(&request, "0", "soon");
  EXPECT_EQ(Text(IncrementalAlterConfigs(cluster_.Context(), request).response.responses.at(0)),
            "INVALID_CONFIG: dohle.restart.permit.ms must be a duration in milliseconds, but it is 'soon'.");
}

TEST_F(RestartPermitsTest, AlterConfigsKeepsPermit) {
  EXPECT_EQ(RequestPermit(0), "");
  kafka::AlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = 4;
  resource.resource_name = std::string("0");
  const auto decision = AlterConfigs(cluster_.Context(), request);
  EXPECT_EQ(decision.response.responses.at(0).error_code, 0);
  cluster_.Replay(decision.records);
  EXPECT_TRUE(Holds(0));
}

// If a permit holder were elected, the leadership would have to move again immediately.
TEST_F(RestartPermitsTest, PermitHolderIsElectedOnlyAsLastResort) {
  auto partition = cluster_.Partition("t", 0);
  partition.leader = NodeId(1);
  cluster_.SetPartition("t", 0, partition);
  EXPECT_EQ(ElectPreferred(cluster_.Context()).records.size(), 1u);
  EXPECT_EQ(RequestPermit(0), "");
  EXPECT_EQ(ElectPreferred(cluster_.Context()).records.size(), 0u);
  RecordList records;
  EXPECT_TRUE(FenceBroker(cluster_.Context(), NodeId(1), &records));
  cluster_.Replay(records);
  EXPECT_EQ(cluster_.Partition("t", 0).leader, NodeId(2)) << "broker 0 is preferred, but it holds a permit";
  records.clear();
  EXPECT_TRUE(FenceBroker(cluster_.Context(), NodeId(2), &records));
  cluster_.Replay(records);
  EXPECT_EQ(cluster_.Partition("t", 0).leader, NodeId(0)) << "no other replica can lead";
}

}  // namespace
}  // namespace dohle::controller
