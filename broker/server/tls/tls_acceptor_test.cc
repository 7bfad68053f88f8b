// Tests a KafkaServer with a TLS listener on the simulated network.
#include "broker/server/tls/tls_acceptor.h"

#include <gtest/gtest.h>

#include <deque>

#include "broker/server/network/kafka_server.h"
#include "broker/server/network/testing/counting_connection.h"
#include "broker/server/tls/optional_tls.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/tls/session.h"
#include "lib/tls/testing/test_certificates.h"
#include "lib/tls/tls_transport.h"

namespace dohle::server {
namespace {

// Responds with the principal of the connection and a line break, without any framing.
env::Task<std::optional<kafka::EncodedMessage>> ServePrincipal(RequestContext& context, std::string_view) {
  EXPECT_EQ(context.connection.security_protocol, kafka::SecurityProtocol::kSsl);
  kafka::Writer writer;
  writer.Raw(context.connection.principal.ToString() + "\n");
  co_return writer.Finish();
}

class TlsAcceptorTest : public ::testing::Test {
 protected:
  static constexpr size_t kMaxUnfinished = 8;

  explicit TlsAcceptorTest(bool optional = false) {
    auto credentials = std::make_shared<Credentials>();
    credentials->context = ContextOf("server");
    credentials->principal_mapper = *tls::PrincipalMapper::Parse("RULE:CN=(a.*)/$1/U");
    env::Env& env = server_node_.env();
    const TlsAcceptor acceptor({.listener = "SSL"}, env.executors,
                               std::make_shared<FairWorkerPool>(env.blocking_pool, 1), kMaxUnfinished);
    KafkaServerOptions options;
    options.listeners = {
        {"SSL", {"", 9093}, kafka::SecurityProtocol::kSsl, [=, this](std::unique_ptr<env::Connection> raw) {
           return acceptor.Accept(std::make_unique<CountingConnection>(std::move(raw), acknowledgements_),
                                  credentials);
         }}};
    if (optional) options.listeners[0].secure = WithOptionalTls(options.listeners[0].secure);
    options.inter_broker_listener = "SSL";
    options.connection_limits = [this] { return limits_; };
    server_ = std::make_unique<KafkaServer>(env, std::move(options));
    EXPECT_TRUE(server_->Start().ok());
    server_->Serve(dispatcher_);
  }
  ~TlsAcceptorTest() override {
    for (env::SimNode* node : {&server_node_, &client_node_}) node->Crash(env::SimNode::CrashKind::kProcess);
  }

  std::shared_ptr<const tls::Context> ContextOf(const std::string& name) {
    return *tls::Context::Create(tls::MutualTls(tls::Issue({name}, &authority_), authority_));
  }

  // Connects and writes `bytes`. If `wait` is true, returns the first line of the response, or "<closed>".
  env::Task<std::string> Exchange(env::Transport* transport, std::string bytes, bool wait) {
    const env::Endpoint endpoint{"server", 9093};
    auto connection = co_await transport->Connect(executor_, endpoint, absl::Seconds(5));
    if (!connection.ok()) co_return "<closed>";
    env::Connection& stream = *connections_.emplace_back(std::move(*connection));
    (void)co_await env::WriteAll(stream, bytes);
    std::string line;
    for (char byte = 0; wait; line += byte) {
      const Status read = co_await env::ReadExactly(stream, &byte, 1);
      if (!read.ok()) co_return "<closed>";
      if (byte == '\n') break;
    }
    co_return line;
  }
  // An empty `name` connects in plaintext.
  std::string PrincipalOf(const std::string& name, std::string_view client_id = "") {
    kafka::RequestHeader header;
    header.request_api_key = static_cast<int16_t>(kafka::ApiKey::kHeartbeat);
    header.request_api_version = 3;
    header.client_id = kafka::Text(client_id);
    kafka::Writer writer;
    writer.Int32(static_cast<int32_t>(EncodedSize(header, 1)));
    Encode(header, 1, writer);
    tls::TlsTransport transport(client_node_.env().transport, client_node_.env().blocking_pool,
                                [&] { return ContextOf(name); });
    env::Transport* used = name.empty() ? &client_node_.env().transport : &transport;
    return env::RunInWorld(world_, executor_, Exchange(used, writer.Finish().bytes, true), absl::Seconds(5))
        .value_or("<waiting>");
  }
  void SendRaw(const std::string& bytes) {
    env::RunInWorld(world_, executor_, Exchange(&client_node_.env().transport, bytes, false));
  }
  std::string ClientHello() {
    std::string hello;
    tls::Session(*ContextOf("any"), "server", tls::kTestNowMs).Handshake("", hello).IgnoreError();
    return hello;
  }
  int64_t OpenAfter(absl::Duration duration) {
    world_.RunFor(duration);
    return server_->connection_count();
  }

  env::SimWorld world_{env::TestSeed()};
  env::SimNode& server_node_ = world_.AddNode("server");
  env::SimNode& client_node_ = world_.AddNode("client");
  env::Executor& executor_ = *client_node_.env().executors.front();
  const tls::Identity authority_ = tls::NewAuthority("CA");
  ConnectionLimits limits_;
  int acknowledgements_ = 0;
  const Dispatcher dispatcher_{{{kafka::ApiKey::kHeartbeat, {3, 3}, {3, 3}, &ServePrincipal}}};
  std::unique_ptr<KafkaServer> server_;
  std::deque<std::unique_ptr<env::Connection>> connections_;
};

TEST_F(TlsAcceptorTest, RequestsHaveTheMappedPrincipal) {
  EXPECT_EQ(PrincipalOf("alice"), "User:ALICE");
  EXPECT_EQ(PrincipalOf("bob"), "<closed>") << "no rule matches";
  EXPECT_EQ(OpenAfter(2 * kHandshakeTimeout), 1);
}

TEST_F(TlsAcceptorTest, AcknowledgesTheFirstRecordOfAnIncompleteRequest) {
  tls::TlsTransport transport(client_node_.env().transport, client_node_.env().blocking_pool,
                              [&] { return ContextOf("alice"); });
  env::RunInWorld(world_, executor_, Exchange(&transport, std::string("\0\0\0\x20half", 8), false));
  ASSERT_EQ(OpenAfter(absl::Seconds(1)), 1);
  EXPECT_GE(acknowledgements_, 1);
}

TEST_F(TlsAcceptorTest, ClosesOtherProtocolsAndHugeHellosAtOnce) {
  SendRaw(std::string("\0\0\0\x0a\0\x12", 6));
  SendRaw("GET / HTTP/1.1\r\n");
  SendRaw(std::string("\x16\x03\x01\0\x04\x01\x01\xff\xff", 9));
  EXPECT_EQ(OpenAfter(absl::Seconds(1)), 0);
}

TEST_F(TlsAcceptorTest, LimitsUnfinishedHandshakesAndStillServesOthers) {
  const std::string hello = ClientHello();
  for (int i = 0; i < 30; ++i) SendRaw(hello);
  SendRaw("");
  SendRaw(hello.substr(0, 20));
  EXPECT_EQ(OpenAfter(absl::Seconds(2)), static_cast<int64_t>(kMaxUnfinished) + 2);
  EXPECT_EQ(PrincipalOf("alice"), "User:ALICE");
  EXPECT_EQ(OpenAfter(kHandshakeTimeout), 1);
}

TEST_F(TlsAcceptorTest, RecognizesAFollowerWhenClientsHaveUsedUpTheConnections) {
  limits_.all = 1;
  EXPECT_EQ(PrincipalOf("alice"), "User:ALICE");
  EXPECT_EQ(PrincipalOf("alice"), "<waiting>");
  EXPECT_EQ(PrincipalOf("a-broker", "broker-2-fetcher-0"), "User:A-BROKER");
}

class OptionalTlsTest : public TlsAcceptorTest {
 protected:
  OptionalTlsTest() : TlsAcceptorTest(/*optional=*/true) {}
};

TEST_F(OptionalTlsTest, ServesBothProtocolsOnOnePort) {
  EXPECT_EQ(PrincipalOf("alice"), "User:ALICE");
  EXPECT_EQ(PrincipalOf(""), "User:ANONYMOUS");
  EXPECT_EQ(PrincipalOf("bob"), "<closed>") << "a failed handshake must not fall back to plaintext";
  SendRaw("");
  EXPECT_EQ(OpenAfter(absl::Seconds(1)), 3);
  EXPECT_EQ(OpenAfter(kHandshakeTimeout), 2) << "only the silent connection is closed";
}

TEST_F(OptionalTlsTest, RecognizesFollowersOfBothProtocols) {
  limits_.all = 1;
  EXPECT_EQ(PrincipalOf(""), "User:ANONYMOUS");
  EXPECT_EQ(PrincipalOf("", "broker-2-fetcher-0"), "User:ANONYMOUS");
  EXPECT_EQ(PrincipalOf("a-broker", "broker-3-fetcher-0"), "User:A-BROKER");
}

TEST_F(OptionalTlsTest, StopsWhileAConnectionHasSentNothing) {
  SendRaw("");
  ASSERT_EQ(OpenAfter(absl::Seconds(1)), 1);
  ASSERT_TRUE(env::RunInWorld(world_, *server_node_.env().executors.front(), server_->Stop()));
  server_ = nullptr;
  world_.RunFor(absl::Minutes(1));
}

TEST_F(TlsAcceptorTest, StopsWhileHandshakesAreOnTheWorkers) {
  server_node_.SetBlockingDelay(absl::Seconds(2), absl::Seconds(2));
  for (int i = 0; i < 3; ++i) SendRaw(ClientHello());
  ASSERT_EQ(OpenAfter(absl::Milliseconds(500)), 3);
  ASSERT_TRUE(env::RunInWorld(world_, *server_node_.env().executors.front(), server_->Stop()));
  EXPECT_EQ(OpenAfter(absl::Milliseconds(1)), 0);
  server_ = nullptr;
  world_.RunFor(absl::Minutes(1));
}

}  // namespace
}  // namespace dohle::server
