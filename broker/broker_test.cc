// Starts a complete node in the simulation, and checks its shutdown and the APIs that it announces.
#include "broker/broker.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle {
namespace {

class ServedApisTest : public testing::Test {
 protected:
  static constexpr uint16_t kBrokerPort = 9092;
  static constexpr uint16_t kControllerPort = 9093;
  using Apis = std::map<int16_t, kafka::VersionRange>;

  void SetUp() override {
    auto config = server::LoadBrokerConfig({{"listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"},
                                            {"controller.listener.names", "CONTROLLER"},
                                            {"log.dirs", "/data"},
                                            {"metrics.port", "-1"}});
    ASSERT_TRUE(config.ok()) << config.status();
    broker_ = std::make_unique<Broker>(node_.env(), *std::move(config), "node", [](const Status&) {});
    const Status started = env::RunInWorld(world_, executor(), broker_->Start()).value();
    ASSERT_TRUE(started.ok()) << started;
  }
  ~ServedApisTest() override {
    if (broker_ != nullptr) {
      EXPECT_TRUE(env::RunInWorld(world_, executor(), broker_->StopAsync()));
    }
    node_.Crash(env::SimNode::CrashKind::kProcess);
  }

  env::Executor& executor() { return *node_.env().executors.front(); }

  Apis AnnouncedApis(uint16_t port) {
    auto open = kafka::client::BrokerConnection::Open(node_.env().transport, executor(), {"node", port}, {});
    const std::shared_ptr<kafka::client::BrokerConnection> connection =
        env::RunInWorld(world_, executor(), std::move(open)).value().value();
    auto call = connection->Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), 0);
    const auto response = env::RunInWorld(world_, executor(), std::move(call)).value().value();
    connections_.push_back(connection);
    Apis apis;
    for (const auto& api : response.message.api_keys) apis[api.api_key] = {api.min_version, api.max_version};
    return apis;
  }

  // Checks that each API has exactly the versions that Apache Kafka 4.4.0 reports, and that it is only served
  // on listeners on which Apache Kafka serves it.
  static void ExpectServedAsKafkaDoes(const Apis& apis, uint8_t listener) {
    ASSERT_FALSE(apis.empty());
    for (const auto& [key, versions] : apis) {
      const kafka::ApiInfo* info = kafka::FindApi(key);
      ASSERT_NE(info, nullptr);
      SCOPED_TRACE(info->name);
      // Old versions of librdkafka require Produce version 0 to be reported (KAFKA-18659).
      EXPECT_EQ(versions.min, info->key == kafka::ApiKey::kProduce ? 0 : info->versions.min);
      EXPECT_EQ(versions.max, info->versions.max - (info->latest_version_unstable ? 1 : 0));
      EXPECT_NE(info->listeners & listener, 0);
    }
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  std::unique_ptr<Broker> broker_;
  std::vector<std::shared_ptr<kafka::client::BrokerConnection>> connections_;
};

TEST_F(ServedApisTest, AreServedInKafkasVersions) {
  ExpectServedAsKafkaDoes(AnnouncedApis(kBrokerPort), kafka::kOnBroker);
  ExpectServedAsKafkaDoes(AnnouncedApis(kControllerPort), kafka::kOnController);
}

// The quorum and the brokers need every controller-only API (KIP-595, KIP-631, KIP-853).
TEST_F(ServedApisTest, ControllersServeTheQuorum) {
  const Apis apis = AnnouncedApis(kControllerPort);
  for (const kafka::ApiInfo& info : kafka::kApis) {
    if (info.listeners != kafka::kOnController) continue;
    EXPECT_TRUE(apis.contains(static_cast<int16_t>(info.key))) << info.name;
  }
}

TEST(BrokerStartTest, StopWhileOpeningStorageDoesNotWaitForTheQuorum) {
  env::SimWorld world(1);
  env::SimNode& node = world.AddNode("node");
  // No controller listens on the bootstrap server's port.
  auto config = server::LoadBrokerConfig(
      {{"process.roles", "broker"},
       {"node.id", "1"},
       {"dohle.cluster.id", "AAAAAAAAQACAAAAAAAAACg"},
       {"controller.quorum.bootstrap.servers", "node:9093"},
       {"listeners", "PLAINTEXT://:9092"},
       {"controller.listener.names", "CONTROLLER"},
       {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
       {"log.dirs", "/data"},
       {"metrics.port", "-1"}});
  ASSERT_TRUE(config.ok()) << config.status();
  env::Executor& executor = *node.env().executors.front();
  Broker broker(node.env(), *std::move(config), "node", [](const Status&) {});

  const env::Outcome<Status> started = env::Begin(executor, broker.Start());
  EXPECT_TRUE(env::RunInWorld(world, executor, broker.StopAsync()));
  const Status status = started->value_or(OkStatus());
  EXPECT_TRUE(absl::IsCancelled(status)) << status;
  node.Crash(env::SimNode::CrashKind::kProcess);
}

}  // namespace
}  // namespace dohle
