#include "lib/kafka/client/node_client.h"

#include <gtest/gtest.h>

#include "lib/env/run_on.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"

namespace dohle::kafka::client {
namespace {

class NodeClientTest : public testing::Test {
 protected:
  NodeClientTest() {
    world_.network().set_partial_io(false);
    broker_.On<HeartbeatRequest, HeartbeatResponse>(
        [](const HeartbeatRequest&, int16_t) { return std::optional(HeartbeatResponse()); }, {0, 2});
  }
  ~NodeClientTest() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    server_.Crash(env::SimNode::CrashKind::kProcess);
  }

  void Create(const NodeClientOptions& options, uint16_t port = 9092) {
    client_ = std::make_unique<NodeClient>(node_.env().transport, executor_, options,
                                           env::Endpoint{"server", port});
  }
  env::Task<Status> SendHeartbeat() {
    auto call = client_->Call<HeartbeatResponse>(HeartbeatRequest());
    co_return (co_await std::move(call)).status();
  }
  Status Heartbeat() { return env::RunInWorld(world_, executor_, SendHeartbeat()).value(); }
  void OnExecutor(absl::AnyInvocable<void()> function) {
    ASSERT_TRUE(env::RunInWorld(world_, executor_, env::CallOn(executor_, std::move(function))));
  }

  env::SimWorld world_{3};
  env::SimNode& node_ = world_.AddNode("client");
  env::SimNode& server_ = world_.AddNode("server");
  env::Executor& executor_ = *node_.env().executors.front();
  TestBroker broker_{server_, 9092};
  std::unique_ptr<NodeClient> client_;
};

TEST_F(NodeClientTest, ConcurrentCallsShareOneNegotiatedConnection) {
  Create({});
  env::Begin(executor_, SendHeartbeat());
  EXPECT_EQ(Heartbeat(), OkStatus());
  EXPECT_EQ(broker_.connections, 1);
  EXPECT_EQ(broker_.asked.at(0).version, 2);
}

TEST_F(NodeClientTest, UsesTheNewestVersionWithoutNegotiation) {
  Create({.negotiation = Negotiation::kNone});
  EXPECT_EQ(Heartbeat(), OkStatus());
  EXPECT_EQ(broker_.asked.at(0).version, HeartbeatRequest::kVersions.max);
}

TEST_F(NodeClientTest, BacksOffUntilTheAddressChanges) {
  Create({.backoff = Backoff::FromMs(1000, 8000)}, /*port=*/1);
  EXPECT_TRUE(env::IsRefused(Heartbeat()));
  world_.RunFor(absl::Milliseconds(1500));
  EXPECT_FALSE(client_->backing_off());
  EXPECT_TRUE(env::IsRefused(Heartbeat()));
  world_.RunFor(absl::Milliseconds(1500));
  EXPECT_TRUE(client_->backing_off());
  OnExecutor([this] { client_->SetEndpoint(env::Endpoint{"server", 9092}); });
  EXPECT_EQ(Heartbeat(), OkStatus());
}

TEST_F(NodeClientTest, ReportsALostConnectionAtOnceAndReconnectsWithoutBackoff) {
  Create({.backoff = Backoff::FromMs(8000, 8000), .lost_connection_code = StatusCode::kAborted});
  EXPECT_EQ(Heartbeat(), OkStatus());
  broker_.delay = absl::Seconds(5);
  const auto lost = env::Begin(executor_, SendHeartbeat());
  world_.RunFor(absl::Seconds(1));
  world_.network().ResetConnections("client", "server");
  world_.RunFor(absl::Milliseconds(50));
  ASSERT_TRUE(lost->has_value());
  EXPECT_TRUE(absl::IsAborted(**lost)) << **lost;
  EXPECT_EQ(Heartbeat(), OkStatus());
}

TEST_F(NodeClientTest, ASlowNodeIsReachedWithFewConnectionsAndNoCallerWaitsLongerToConnect) {
  Create({.connection = {.connect_timeout = absl::Seconds(1), .request_timeout = absl::Seconds(1)}});
  broker_.delay = absl::Seconds(7);
  int failures = 0;
  for (env::MonotonicTime began = world_.now(); !Heartbeat().ok(); began = world_.now()) {
    ASSERT_LT(++failures, 20);
    EXPECT_LT(world_.now() - began, absl::Milliseconds(1100));
  }
  EXPECT_EQ(broker_.connections, 4);
  broker_.delay = absl::ZeroDuration();
  world_.RunFor(Patience::kMemory);
  EXPECT_EQ(client_->Stretch(absl::Seconds(1)), absl::Seconds(1));
}

TEST_F(NodeClientTest, AnUnreachableNodeEarnsNoPatience) {
  Create({.connection = {.connect_timeout = absl::Seconds(1)}});
  world_.network().CutBothWays("client", "server");
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(absl::IsDeadlineExceeded(Heartbeat()));
  EXPECT_FALSE(client_->connecting());
}

TEST_F(NodeClientTest, DestructionFailsACallThatWaitsForAnUnreachableNode) {
  Create({});
  world_.network().CutBothWays("client", "server");
  const auto waiting = env::Begin(executor_, SendHeartbeat());
  world_.RunFor(absl::Seconds(1));
  ASSERT_FALSE(waiting->has_value());
  OnExecutor([this] { client_.reset(); });
  world_.RunFor(absl::Milliseconds(10));
  ASSERT_TRUE(waiting->has_value());
  EXPECT_TRUE(absl::IsUnavailable(**waiting)) << **waiting;
  world_.RunFor(absl::Minutes(1));  // The abandoned attempt ends without the client.
}

}  // namespace
}  // namespace dohle::kafka::client
