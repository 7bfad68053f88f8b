#include "broker/server/api/forwarding.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "broker/server/node/controller_channel.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/default_principal_data.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"

namespace dohle::server {
namespace {

using kafka::EnvelopeRequest;
using kafka::EnvelopeResponse;

constexpr int16_t kVersion = 3;  // The version of the CreatePartitions request.

// Simulates a broker and a fake active controller on another node that responds to Envelope requests.
class ForwardingTest : public testing::Test {
 protected:
  ForwardingTest()
      : world_(11),
        node_(world_.AddNode("broker")),
        host_(world_.AddNode("controller")),
        controller_(host_, 9093),
        channel_(ControllerChannelOptions{"2", {"CONTROLLER"}}, nullptr, node_.env()),
        workers_(node_.env().blocking_pool, /*io_threads=*/0),
        forwarder_(channel_, workers_, node_.env().clock) {
    world_.network().set_partial_io(false);
    controller_.On<EnvelopeRequest, EnvelopeResponse>([this](const EnvelopeRequest& request, int16_t) {
      data_ = request.request_data.view();
      principal_ = request.request_principal->view();
      host_bytes_ = request.client_host_address.view();
      EnvelopeResponse response;
      response.error_code = error_;
      response.response_data.reset();
      if (error_ == 0) response.response_data = kafka::Text::Copy(response_);
      return std::optional(response);
    });
    metadata::QuorumLeader leader;
    leader.id = NodeId(1);
    leader.endpoints = {{"CONTROLLER", "controller", 9093}};
    env::Spawn(executor(), ReportLeader(&channel_, std::move(leader)));
    connection_.client_host = "10.1.2.3";
  }
  ~ForwardingTest() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    host_.Crash(env::SimNode::CrashKind::kProcess);
  }

  env::Executor& executor() { return *node_.env().executors.front(); }
  static env::Task<void> ReportLeader(ControllerChannel* channel, metadata::QuorumLeader leader) {
    co_await channel->OnLeaderChange(std::move(leader));
  }
  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, executor(), std::move(task)).value();
  }
  static env::Task<std::optional<kafka::EncodedMessage>> ServeLocally(RequestContext&, std::string_view) {
    kafka::EncodedMessage response;
    response.bytes = "local";
    co_return std::move(response);
  }
  // Serves the request with a local handler whose response is "local".
  std::optional<kafka::EncodedMessage> Serve(RequestContext& context) {
    const auto accept = [](RequestContext&, std::string_view) { return true; };
    return Run(forwarder_.ServeOnActiveController(context, context.frame(), accept, &ServeLocally));
  }

  env::SimWorld world_;
  env::SimNode& node_;
  env::SimNode& host_;
  kafka::client::TestBroker controller_;
  ControllerChannel channel_;
  RecordWorkers workers_;
  const Forwarder forwarder_;
  ConnectionInfo connection_;
  std::string data_, principal_, host_bytes_;  // The fields of the most recent Envelope request.
  std::string response_;
  int16_t error_ = 0;
};

TEST_F(ForwardingTest, ForwardsRequestUnchanged) {
  std::string frame = "header and body";
  response_ = "header and answer";
  RequestContext context(connection_, frame, node_.env().clock.Now());
  const std::optional<kafka::EncodedMessage> response = Serve(context);
  ASSERT_TRUE(response);
  EXPECT_EQ(response->bytes, std::string("\0\0\0\x11", 4) + response_);
  EXPECT_EQ(data_, frame);
  EXPECT_EQ(host_bytes_, "\x0a\x01\x02\x03");
  kafka::DefaultPrincipalData principal;
  ASSERT_TRUE(kafka::DecodeVersionPrefixed(principal_, &principal).ok());
  EXPECT_EQ(principal.type.view(), "User");
  EXPECT_EQ(principal.name.view(), "ANONYMOUS");
  EXPECT_FALSE(context.close_reason().has_value());
}

TEST_F(ForwardingTest, ClosesConnectionWhenControllerRejectsEnvelope) {
  std::string frame = "x";
  error_ = static_cast<int16_t>(kafka::ErrorCode::kUnsupportedVersion);
  RequestContext context(connection_, frame, node_.env().clock.Now());
  const std::optional<kafka::EncodedMessage> response = Serve(context);
  EXPECT_FALSE(response);
  EXPECT_TRUE(context.close_reason().has_value());
}

// If no controller becomes active in time, the local handler must report the error.
TEST_F(ForwardingTest, ServesLocallyWhenNoControllerBecomesActive) {
  std::string frame = "x";
  error_ = static_cast<int16_t>(kafka::ErrorCode::kNotController);
  RequestContext context(connection_, frame, node_.env().clock.Now());
  const env::MonotonicTime before = node_.env().clock.Now();
  const std::optional<kafka::EncodedMessage> response = Serve(context);
  ASSERT_TRUE(response);
  EXPECT_EQ(response->bytes, "local");
  EXPECT_GE(node_.env().clock.Now() - before, kForwardTimeout);
}

TEST_F(ForwardingTest, ForwardsPartOfRequest) {
  kafka::ResponseHeader header;
  header.correlation_id = 9;
  kafka::CreatePartitionsResponse response;
  response.results.emplace_back().name = "moved";
  response_ =
      kafka::EncodeToBytes(header, kafka::ResponseHeaderVersion(kafka::ApiKey::kCreatePartitions, kVersion)) +
      kafka::EncodeToBytes(response, kVersion);
  std::string frame = "the whole";
  RequestContext context(connection_, frame, node_.env().clock.Now());
  context.api_version = kVersion;
  context.correlation_id = 9;
  context.client_id = "me";
  kafka::CreatePartitionsRequest part;
  part.timeout_ms = 77;
  auto forwarded = Run(forwarder_.ForwardPart<kafka::CreatePartitionsResponse>(context, part));
  ASSERT_TRUE(forwarded.ok()) << forwarded.status();
  ASSERT_EQ(forwarded->results.size(), 1u);
  EXPECT_EQ(forwarded->results[0].name.view(), "moved");
  kafka::Reader reader(data_);
  kafka::RequestHeader sent;
  ASSERT_TRUE(
      Decode(reader, kafka::RequestHeaderVersion(kafka::ApiKey::kCreatePartitions, kVersion), &sent).ok());
  EXPECT_EQ(sent.client_id->view(), "me");
  kafka::CreatePartitionsRequest body;
  ASSERT_TRUE(Decode(reader, kVersion, &body).ok());
  EXPECT_EQ(body.timeout_ms, 77);
}

}  // namespace
}  // namespace dohle::server
