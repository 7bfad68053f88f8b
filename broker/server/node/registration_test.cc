// Tests the registration requests that a broker sends to a fake controller.
#include "broker/server/node/registration.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/testing/fake_metadata_log.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/own_broker_epoch.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"

namespace dohle::server {
namespace {

constexpr NodeId kSelf{2};
constexpr uint16_t kControllerPort = 9093;

class RegistrationTest : public testing::Test {
 protected:
  RegistrationTest()
      : node_(world_.AddNode("broker")),
        host_(world_.AddNode("controller")),
        controller_(host_, kControllerPort),
        channel_(ControllerChannelOptions{"2", {"CONTROLLER"}}, nullptr, node_.env()) {
    world_.network().set_partial_io(false);
    controller_.On<kafka::BrokerRegistrationRequest, kafka::BrokerRegistrationResponse>(
        [this](const kafka::BrokerRegistrationRequest& request, int16_t) {
          told_.push_back(request.log_dirs);
          kafka::BrokerRegistrationResponse response;
          response.broker_epoch = 7;
          return std::optional(response);
        });
    controller_.On<kafka::BrokerHeartbeatRequest, kafka::BrokerHeartbeatResponse>(
        [this](const kafka::BrokerHeartbeatRequest&, int16_t) {
          ++heartbeats_;
          kafka::BrokerHeartbeatResponse response;
          response.is_fenced = false;
          return std::optional(response);
        });
    RegistrationOptions options;
    options.node_id = kSelf;
    options.log_dirs = directories_;
    registration_ =
        std::make_unique<Registration>(std::move(options), epoch_, channel_, metadata_, node_.env());
  }
  ~RegistrationTest() override {
    for (env::SimNode* node : {&node_, &host_}) node->Crash(env::SimNode::CrashKind::kProcess);
  }

  static env::Task<void> Begin(ControllerChannel* channel, Registration* registration, Status* registered) {
    metadata::QuorumLeader leader;
    leader.id = NodeId(1);
    leader.epoch = LeaderEpoch(1);
    leader.endpoints = {{"CONTROLLER", "controller", kControllerPort}};
    co_await channel->OnLeaderChange(std::move(leader));
    *registered = co_await registration->Register();
    registration->StartHeartbeats();
  }
  // Publishes an image in which this broker is registered with `directories`.
  void Publish(int16_t metadata_version, std::vector<DirectoryId> directories) {
    auto image = std::make_shared<metadata::MetadataImage>();
    image->features.finalized[std::string(metadata::kMetadataVersion)] = metadata_version;
    metadata::BrokerRegistration own;
    own.id = kSelf;
    own.incarnation_id = registration_->incarnation_id();
    own.log_dirs = std::move(directories);
    image->cluster.brokers.Set(kSelf, own);
    metadata_.SetImage(std::move(image));
  }
  void AwaitHeartbeats(int more) {
    const int expected = heartbeats_ + more;
    EXPECT_TRUE(world_.RunUntil([&] { return heartbeats_ >= expected; }, absl::Minutes(1)));
  }

  const std::vector<DirectoryId> directories_{DirectoryId(5, 1), DirectoryId(5, 2)};
  env::SimWorld world_{5};
  env::SimNode& node_;
  env::SimNode& host_;
  kafka::client::TestBroker controller_;
  metadata::FakeMetadataLog metadata_;
  OwnBrokerEpoch epoch_;
  ControllerChannel channel_;
  std::unique_ptr<Registration> registration_;
  std::vector<std::vector<DirectoryId>> told_;  // The log directories in each registration request.
  int heartbeats_ = 0;
};

// Registration records cannot store log directories below metadata.version 3.7-IV2.
TEST_F(RegistrationTest, RegistersDirectoriesAgainAfterMetadataVersionUpgrade) {
  Publish(16, {});
  Status registered = MakeStatus(StatusCode::kUnknown, "under way");
  env::Spawn(*node_.env().executors.front(), Begin(&channel_, registration_.get(), &registered));
  AwaitHeartbeats(5);
  EXPECT_TRUE(registered.ok()) << registered;
  EXPECT_EQ(told_.size(), 1U);
  Publish(17, {});
  ASSERT_TRUE(world_.RunUntil([&] { return told_.size() > 1; }, absl::Seconds(10)));
  EXPECT_EQ(told_.back(), directories_);
  Publish(17, directories_);
  AwaitHeartbeats(5);
  EXPECT_EQ(told_.size(), 2U);
}

}  // namespace
}  // namespace dohle::server
