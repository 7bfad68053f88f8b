// Tests the admission and the closing of connections, in virtual time.
#include "broker/server/network/kafka_server.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "broker/server/network/testing/server_memory.h"
#include "lib/env/address_bytes.h"
#include "lib/env/one_shot.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/messages/request_header.h"

namespace dohle::server {
namespace {

// The client id selects the behaviour: "large" gets a response of 2 MiB, "poll" starts a long poll, and
// "muted" mutes the connection for a day.
env::Task<std::optional<kafka::EncodedMessage>> ServeAnything(RequestContext& context, std::string_view) {
  if (context.client_id.starts_with("broker-") && context.connection.mark_as_node)
    std::exchange(context.connection.mark_as_node, nullptr)();
  if (context.client_id == "muted") context.connection.muted_until = context.received_at + absl::Hours(24);
  if (context.client_id == "poll") {
    if (!context.ChargeMemory(10'000)) co_return std::nullopt;
    context.AllowNext();
    const auto ended = std::make_shared<env::OneShot<bool>>();
    context.end_long_poll = [signal = ended.get()] { signal->Set(true); };
    if (!context.connection.closed) co_await ended->WaitForever();
    context.end_long_poll = nullptr;
  }
  const std::string body(context.client_id == "large" ? 2 << 20 : 0, 'x');
  kafka::Writer writer(8 + body.size());
  writer.Int32(static_cast<int32_t>(4 + body.size()));
  writer.Int32(context.correlation_id);
  writer.Raw(body);
  co_return writer.Finish();
}

std::string HeartbeatFrame(std::string_view client_id = "", size_t body_bytes = 0) {
  kafka::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(kafka::ApiKey::kHeartbeat);
  header.request_api_version = 3;
  header.client_id = kafka::Text(client_id);
  kafka::Writer writer;
  writer.Int32(static_cast<int32_t>(EncodedSize(header, 1) + body_bytes));
  Encode(header, 1, writer);
  writer.Raw(std::string(body_bytes, 'x'));
  return writer.Finish().bytes;
}

class KafkaServerTest : public testing::Test {
 protected:
  static constexpr uint16_t kClientPort = 9092;
  static constexpr uint16_t kBrokerPort = 9093;

  ~KafkaServerTest() override {
    for (env::SimNode* node : {&node_, &one_, &two_}) node->Crash(env::SimNode::CrashKind::kProcess);
  }

  void Start(KafkaServerOptions options) {
    options.listeners = {{"CLIENTS", {"", kClientPort}}, {"BROKERS", {"", kBrokerPort}}};
    options.inter_broker_listener = "BROKERS";
    if (shared_listener_) options.listeners = {{"BROKERS", {"", kClientPort}}};
    options.connection_limits = [this] { return limits_; };
    server_ = std::make_unique<KafkaServer>(node_.env(), std::move(options));
    ASSERT_TRUE(server_->Start().ok());
    server_->Serve(dispatcher_);
  }

  struct Client {
    env::SimNode& node;
    std::unique_ptr<env::Connection> stream;
    size_t received = 0;
    bool ended = false;
    bool reads = true;
  };
  static env::Task<void> Receive(Client* client, uint16_t port) {
    env::Env& env = client->node.env();
    const env::Endpoint server{"server", port};
    auto stream = co_await env.transport.Connect(*env.executors.front(), server, absl::Seconds(1));
    EXPECT_TRUE(stream.ok()) << stream.status();
    if (!stream.ok()) co_return;
    client->stream = std::move(*stream);
    std::array<char, 100> buffer;
    while (!client->ended && client->reads) {
      const StatusOr<size_t> got = co_await env::ReadSome(*client->stream, buffer.data(), buffer.size());
      client->ended = !got.ok() || *got == 0;
      if (!client->ended) client->received += *got;
    }
  }
  static env::Task<void> Send(Client* client) {
    const std::string request = HeartbeatFrame();
    (void)co_await env::WriteAll(*client->stream, request);
  }

  // Opens a TCP connection. The server has not necessarily admitted it when the function returns.
  Client& Connect(env::SimNode& from, uint16_t port = kClientPort) {
    Client& client = clients_.emplace_back(Client{from, nullptr, 0, false});
    env::Spawn(*from.env().executors.front(), Receive(&client, port));
    EXPECT_TRUE(world_.RunUntil([&] { return client.stream != nullptr; }, absl::Seconds(1)));
    return client;
  }
  static env::Task<void> WriteBytes(Client* client, std::string bytes) {
    (void)co_await env::WriteAll(*client->stream, bytes);
  }
  Client& ConnectAndWrite(std::string bytes, bool reads = true) {
    Client& client = Connect(one_);
    client.reads = reads;
    env::Spawn(*one_.env().executors.front(), WriteBytes(&client, std::move(bytes)));
    return client;
  }
  void StartWithLittleMemory() {
    world_.network().set_partial_io(false);
    KafkaServerOptions options;
    options.memory_budget_bytes = 8 << 20;
    options.max_frame_bytes = 3 << 20;
    Start(std::move(options));
  }
  // Sends a request, and returns whether a response arrives within a second.
  bool IsServed(Client& client) {
    const size_t before = client.received;
    if (!client.ended) env::Spawn(*client.node.env().executors.front(), Send(&client));
    world_.RunFor(absl::Seconds(1));
    return client.received > before;
  }

  // Returns the number of clients that have received a response, including clients that had to wait first.
  int64_t Served() const {
    return std::count_if(clients_.begin(), clients_.end(), [](const Client& c) { return c.received > 0; });
  }
  void ConnectAndAsk(int clients, uint16_t port) {
    for (int i = 0; i < clients; ++i) env::Spawn(*one_.env().executors.front(), Send(&Connect(one_, port)));
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("server");
  env::SimNode& one_ = world_.AddNode("10.0.0.1");
  env::SimNode& two_ = world_.AddNode("10.0.0.2");
  ConnectionLimits limits_;
  bool shared_listener_ = false;  // Clients and brokers use the same listener.
  const Dispatcher dispatcher_{{{kafka::ApiKey::kHeartbeat, {3, 3}, {3, 3}, &ServeAnything}}};
  std::unique_ptr<KafkaServer> server_;
  std::deque<Client> clients_;
};

TEST_F(KafkaServerTest, IdleConnectionsAreClosed) {
  Start({});
  Client& client = Connect(one_);
  EXPECT_TRUE(IsServed(client));
  world_.RunFor(absl::Minutes(9));
  EXPECT_TRUE(IsServed(client));
  world_.RunFor(absl::Minutes(9));
  EXPECT_FALSE(client.ended);
  world_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(client.ended);
}

TEST_F(KafkaServerTest, ALongMuteDoesNotKeepAConnectionOpen) {
  Start({});
  Client& client = ConnectAndWrite(HeartbeatFrame("muted"));
  world_.RunFor(absl::Minutes(19));
  EXPECT_GT(client.received, 0u);
  EXPECT_FALSE(client.ended);
  world_.RunFor(absl::Minutes(3));
  EXPECT_TRUE(client.ended);
}

TEST_F(KafkaServerTest, NegativeIdleTimeoutDisablesClosing) {
  KafkaServerOptions options;
  options.max_idle_time = absl::Milliseconds(-1);
  Start(std::move(options));
  Client& client = Connect(one_);
  EXPECT_TRUE(IsServed(client));
  world_.RunFor(absl::Hours(24));
  EXPECT_TRUE(IsServed(client));
}

TEST_F(KafkaServerTest, ConnectionWaitsAtMaxConnections) {
  limits_.all = 2;
  Start({});
  Client& first = Connect(one_);
  Client& second = Connect(one_);
  Client& third = Connect(one_);
  EXPECT_TRUE(IsServed(first));
  EXPECT_TRUE(IsServed(second));
  EXPECT_FALSE(IsServed(third));
  EXPECT_FALSE(third.ended);
  first.stream->Close();
  world_.RunFor(absl::Seconds(1));
  EXPECT_GT(third.received, 0u) << "The client had already sent its request.";
  // The limit can change at run time.
  Client& fourth = Connect(one_);
  EXPECT_FALSE(IsServed(fourth));
  limits_.all = 3;
  EXPECT_TRUE(IsServed(fourth));
  limits_.all = 1;
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(server_->connection_count(), 1);
  EXPECT_TRUE(second.ended && third.ended) << "The least recently used connections are closed.";
  EXPECT_TRUE(IsServed(fourth));
}

TEST_F(KafkaServerTest, EnforcesPerListenerMaxConnections) {
  limits_.by_listener = {1, 5};
  Start({});
  Client& first = Connect(one_);
  Client& second = Connect(one_);
  Client& broker = Connect(one_, kBrokerPort);
  EXPECT_TRUE(IsServed(first));
  EXPECT_FALSE(IsServed(second));
  EXPECT_TRUE(IsServed(broker));
}

TEST_F(KafkaServerTest, ThrottlesConnectionCreationRate) {
  limits_.creation_rate = 2;
  limits_.windows.count = 3;
  Start({});
  ConnectAndAsk(20, kClientPort);
  world_.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(Served(), 4) << "The allowance of two windows is available.";
  ConnectAndAsk(10, kBrokerPort);
  world_.RunFor(absl::Milliseconds(50));
  EXPECT_EQ(Served(), 14) << "The broker-wide rate does not apply to other brokers.";
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(Served(), 18);
  limits_.creation_rate = 1000;
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Served(), 30);
}

TEST_F(KafkaServerTest, DropsThrottledConnectionsAfterLongWait) {
  limits_.creation_rate = 1;
  limits_.windows.count = 1;
  Start({});
  ConnectAndAsk(100, kClientPort);
  world_.RunFor(absl::Seconds(12));
  EXPECT_LT(Served(), 15);
  ConnectAndAsk(1, kClientPort);
  world_.RunFor(absl::Seconds(3));
  EXPECT_GT(clients_.back().received, 0) << "It must not wait a minute behind 85 other connections.";
}

TEST_F(KafkaServerTest, EnforcesPerListenerCreationRate) {
  limits_.creation_rate_by_listener = {1000, 1};
  limits_.windows.count = 2;
  Start({});
  ConnectAndAsk(3, kBrokerPort);
  ConnectAndAsk(10, kClientPort);
  world_.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(Served(), 11);
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(Served(), 13);
}

TEST_F(KafkaServerTest, EnforcesMaxConnectionsPerIp) {
  limits_.per_address = 1;
  limits_.per_address_overrides[env::AddressBytes("10.0.0.2")] = 2;
  Start({});
  Client& first = Connect(one_);
  EXPECT_TRUE(IsServed(first));
  EXPECT_FALSE(IsServed(Connect(one_)));
  EXPECT_TRUE(clients_.back().ended) << "The connection is refused instead of being queued.";
  EXPECT_TRUE(IsServed(Connect(two_)));
  EXPECT_TRUE(IsServed(Connect(two_, kBrokerPort)));
  EXPECT_FALSE(IsServed(Connect(two_)));
  first.stream->Close();
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(IsServed(Connect(one_)));
}

TEST_F(KafkaServerTest, InterBrokerConnectionEvictsClient) {
  limits_.all = 3;
  Start({});
  Client& busy = Connect(one_);
  Client& idle = Connect(one_);
  Client& broker = Connect(two_, kBrokerPort);
  EXPECT_TRUE(IsServed(broker));
  EXPECT_TRUE(IsServed(idle));
  EXPECT_TRUE(IsServed(busy));
  Client& incoming = Connect(two_, kBrokerPort);
  EXPECT_TRUE(IsServed(incoming));
  EXPECT_TRUE(idle.ended);
  EXPECT_EQ(server_->connection_count(), 3);
  for (Client* client : {&busy, &broker, &incoming}) EXPECT_TRUE(IsServed(*client));
  EXPECT_FALSE(IsServed(Connect(one_))) << "A new client does not evict another client.";
}

TEST_F(KafkaServerTest, ARequestThatTricklesIsClosed) {
  Start({});
  Client& client = ConnectAndWrite(HeartbeatFrame("", 100'000).substr(0, 50));
  for (int second = 0; second < 40 && !client.ended; ++second) {
    env::Spawn(*one_.env().executors.front(), WriteBytes(&client, "x"));
    world_.RunFor(absl::Seconds(1));
    EXPECT_TRUE(!client.ended || second >= 29) << "The connection was closed after " << second << " seconds.";
  }
  EXPECT_TRUE(client.ended);
  EXPECT_EQ(UsedMemoryBytes(*server_), 0u);
}

TEST_F(KafkaServerTest, AnUnreadResponseIsChargedUntilItsConnectionIsClosed) {
  Start({});
  ConnectAndWrite(HeartbeatFrame("large"), false);
  world_.RunFor(absl::Seconds(25));
  EXPECT_GT(UsedMemoryBytes(*server_), 2u << 20);
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(server_->connection_count(), 0);
  EXPECT_EQ(UsedMemoryBytes(*server_), 0u);
}

TEST_F(KafkaServerTest, UnreadResponsesStayWithinTheBudget) {
  StartWithLittleMemory();
  for (int i = 0; i < 20; ++i) {
    ConnectAndWrite(HeartbeatFrame("large") + HeartbeatFrame("large"), false);
    world_.RunFor(absl::Milliseconds(20));
    EXPECT_LT(UsedMemoryBytes(*server_), 11u << 20);
  }
  Client& ordinary = ConnectAndWrite(HeartbeatFrame("", 1 << 20));
  world_.RunFor(absl::Seconds(3));
  EXPECT_GT(ordinary.received, 0u);
}

TEST_F(KafkaServerTest, RequestsThatExceedTheBudgetTogetherAreAllServed) {
  StartWithLittleMemory();
  for (int i = 0; i < 12; ++i) ConnectAndWrite(HeartbeatFrame("", i % 2 == 0 ? 2'500'000 : 1'000'000));
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Served(), 12);
}

TEST_F(KafkaServerTest, StalledRequestsGiveWayToAClientWithTheSameAddress) {
  StartWithLittleMemory();
  for (int i = 0; i < 20; ++i) ConnectAndWrite(HeartbeatFrame("", 1'000'000).substr(0, 999'000));
  world_.RunFor(absl::Milliseconds(500));
  Client& ordinary = ConnectAndWrite(HeartbeatFrame("", 500'000));
  world_.RunFor(absl::Seconds(5));
  EXPECT_GT(ordinary.received, 0u);
}

TEST_F(KafkaServerTest, LongPollsEndWhenTheirClientDisconnects) {
  Start({});
  for (const size_t polls : {size_t{1}, 3 * kMaxInFlightRequestsPerConnection}) {
    std::string requests;
    for (size_t i = 0; i < polls; ++i) requests += HeartbeatFrame("poll");
    Client& client = ConnectAndWrite(requests);
    world_.RunFor(absl::Seconds(1));
    EXPECT_GT(UsedMemoryBytes(*server_), 0u);
    client.stream->Close();
    world_.RunFor(absl::Seconds(polls == 1 ? 1 : 30));
    EXPECT_EQ(UsedMemoryBytes(*server_), 0u);
    EXPECT_EQ(server_->connection_count(), 0);
  }
}

TEST_F(KafkaServerTest, OnlyTheNextRequestOfANodeEndsItsLongPoll) {
  Start({});
  Client& node = ConnectAndWrite(HeartbeatFrame("broker-1") + HeartbeatFrame("poll") + HeartbeatFrame());
  Client& consumer = ConnectAndWrite(HeartbeatFrame() + HeartbeatFrame("poll") + HeartbeatFrame());
  world_.RunFor(absl::Seconds(1));
  EXPECT_GT(consumer.received, 0u);
  EXPECT_EQ(node.received, 3 * consumer.received);
}

TEST_F(KafkaServerTest, NewConnectionsReplaceOldOnesWhenDescriptorsRunOut) {
  shared_listener_ = true;
  KafkaServerOptions options;
  options.max_descriptors = 20;
  Start(std::move(options));
  Client& follower = ConnectAndWrite(HeartbeatFrame("broker-2-fetcher-0"));
  for (int i = 0; i < 100; ++i) ConnectAndWrite(HeartbeatFrame());
  EXPECT_TRUE(IsServed(Connect(one_)));
  EXPECT_LE(server_->connection_count(), 20);
  EXPECT_TRUE(IsServed(follower));
}

TEST_F(KafkaServerTest, AFollowerIsAdmittedToASharedListenerThatIsFull) {
  shared_listener_ = true;
  limits_.all = 4;
  Start({});
  for (int i = 0; i < 600; ++i) Connect(one_);
  Client& client = ConnectAndWrite(HeartbeatFrame("consumer"));
  Client& follower = ConnectAndWrite(HeartbeatFrame("broker-2-fetcher-0"));
  world_.RunFor(absl::Seconds(1));
  EXPECT_GT(follower.received, 0u);
  EXPECT_EQ(client.received, 0u);
  EXPECT_EQ(server_->connection_count(), 4);
  EXPECT_TRUE(IsServed(follower));
}

TEST_F(KafkaServerTest, ShortIdleTimeoutAppliesToUnreadResponses) {
  KafkaServerOptions options;
  options.max_idle_time = absl::Seconds(3);
  Start(std::move(options));
  ConnectAndWrite(HeartbeatFrame("large"), false);
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(server_->connection_count(), 1);
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(server_->connection_count(), 0);
}

}  // namespace
}  // namespace dohle::server
