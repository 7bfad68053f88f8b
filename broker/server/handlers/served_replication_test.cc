// Tests producers and followers through a KafkaServer whose connections share a small memory budget.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/api/api_table.h"
#include "broker/server/handlers/testing/test_replication.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/kafka_server.h"
#include "broker/server/network/testing/server_memory.h"
#include "lib/kafka/client/connection.h"

namespace dohle::server {
namespace {

using kafka::client::BrokerConnection;

class ServedReplicationTest : public ReplicationHandlersTest {
 protected:
  static constexpr uint64_t kMemory = 1 << 20;
  static constexpr size_t kLarge = 100'000;
  inline static const env::Endpoint kBroker{"node-1", 9092};

  ServedReplicationTest()
      : clients_(world_.AddNode("clients")), requests_(server_metrics_), channel_({}, nullptr, env_) {
    ApiTable table(workers_, Forwarder(channel_, workers_, env_.clock), partitions_);
    AddProduceApi(table, produce_);
    AddFetchApi(table, fetch_);
    dispatcher_ = table.MakeDispatcher(ListenerRole::kBroker, &requests_);
    world_.network().set_partial_io(false);
    KafkaServerOptions options;
    options.listeners = {{"PLAINTEXT", {"", kBroker.port}}};
    options.memory_budget_bytes = kMemory;
    server_ = std::make_unique<KafkaServer>(env_, std::move(options));
    EXPECT_TRUE(server_->Start().ok());
    server_->Serve(*dispatcher_);
  }
  ~ServedReplicationTest() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    clients_.Crash(env::SimNode::CrashKind::kProcess);
  }

  // Holds the response to a request once it has arrived. Each request uses its own connection.
  template <typename Response>
  using Awaited = std::shared_ptr<std::optional<kafka::client::DecodedResponse<Response>>>;

  template <typename Response, typename Request>
  static env::Task<void> Exchange(env::Env* env, Request request, int16_t version,
                                  Awaited<Response> received) {
    kafka::client::ConnectionOptions options;
    auto connection =
        co_await BrokerConnection::Open(env->transport, *env->executors.front(), kBroker, std::move(options));
    EXPECT_TRUE(connection.ok()) << connection.status();
    if (!connection.ok()) co_return;
    auto response = co_await (*connection)->template Call<Response>(std::move(request), version);
    if (response.ok()) received->emplace(std::move(*response));
  }
  template <typename Response, typename Request>
  Awaited<Response> Send(Request request, int16_t version) {
    auto received = std::make_shared<std::optional<kafka::client::DecodedResponse<Response>>>();
    env::Env& env = clients_.env();
    env::Spawn(*env.executors.front(), Exchange<Response>(&env, std::move(request), version, received));
    return received;
  }

  Awaited<kafka::ProduceResponse> SendProduce(size_t bytes) {
    kafka::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = 20'000;
    auto& topic = request.topic_data.emplace_back();
    topic.name = "t";
    auto& partition = topic.partition_data.emplace_back();
    partition.records.emplace(storage::testing::SimpleBatch(1, env_.clock.WallTimeMs(), bytes));
    return Send<kafka::ProduceResponse>(std::move(request), 12);
  }
  Awaited<kafka::FetchResponse> SendFetch(std::shared_ptr<FetchCall> call) {
    return Send<kafka::FetchResponse>(std::move(call->request), 17);
  }

  Offset LogEnd() {
    Offset end = kNoOffset;
    env::Spawn(*env_.executors.front(),
               [](std::shared_ptr<replica::Partition> partition, Offset* to) -> env::Task<void> {
                 *to = (co_await partition->Summarize()).log_end_offset;
               }(partition_, &end));
    Settle();
    return end;
  }

  env::SimNode& clients_;
  RequestMetricsTable requests_;
  ControllerChannel channel_;
  std::unique_ptr<const Dispatcher> dispatcher_;
  std::unique_ptr<KafkaServer> server_;
};

TEST_F(ServedReplicationTest, WaitingProducesFreeMemoryForFollowerFetches) {
  constexpr int kProduces = 3 * kMemory / kLarge;
  std::vector<Awaited<kafka::ProduceResponse>> produces;
  for (int i = 0; i < kProduces; ++i) produces.push_back(SendProduce(kLarge));
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(LogEnd(), Offset(kProduces));
  EXPECT_LT(UsedMemoryBytes(*server_), kLarge);
  for (const auto& produce : produces) EXPECT_FALSE(produce->has_value());
  for (const int32_t follower : {2, 3}) SendFetch(NewFollowerFetch(follower, kProduces));
  world_.RunFor(absl::Seconds(1));
  for (const auto& produce : produces) {
    ASSERT_TRUE(produce->has_value());
    const auto& topic = (*produce)->message.responses.front();
    EXPECT_EQ(topic.name.view(), "t") << "The name must outlive the request that contained it.";
    EXPECT_EQ(topic.partition_responses.front().error_code, 0);
  }
  EXPECT_EQ(UsedMemoryBytes(*server_), 0u);
}

TEST_F(ServedReplicationTest, CountsFollowerAndConsumerFetchesSeparately) {
  for (const int32_t follower : {2, 3}) SendFetch(NewFollowerFetch(follower, 0));
  SendFetch(NewFetch(0));
  Settle();
  const std::string text = registry_.Collect(0);
  const auto counted = [&](const std::string& request, int times) {
    const std::string labels = "{request=\"" + request + "\",version=\"17\"} " + std::to_string(times) + "\n";
    return text.find("kafka_network_requestmetrics_requests_total" + labels) != std::string::npos;
  };
  EXPECT_TRUE(counted("Fetch", 3)) << text;
  EXPECT_TRUE(counted("FetchFollower", 2)) << text;
  EXPECT_TRUE(counted("FetchConsumer", 1)) << text;
}

// The other clients announce large requests but never send their bodies.
TEST_F(ServedReplicationTest, FollowersDontQueueBehindLargeRequests) {
  std::vector<std::unique_ptr<env::Connection>> silent;
  for (int i = 0; i < 3; ++i) {
    env::Spawn(*clients_.env().executors.front(),
               [](env::Env* env, std::vector<std::unique_ptr<env::Connection>>* to) -> env::Task<void> {
                 auto stream =
                     co_await env->transport.Connect(*env->executors.front(), kBroker, absl::Seconds(1));
                 const std::string_view size("\0\x0f\0\0", 4);
                 const Status sent = co_await env::WriteAll(**stream, size);
                 EXPECT_TRUE(sent.ok());
                 to->push_back(std::move(*stream));
               }(&clients_.env(), &silent));
  }
  Settle();
  EXPECT_EQ(UsedMemoryBytes(*server_), 0u);
  const auto fetch = SendFetch(NewFollowerFetch(2, 0));
  Settle();
  EXPECT_TRUE(fetch->has_value());
}

TEST_F(ServedReplicationTest, OnlyRegisteredFollowersUseTheReservedMemory) {
  const auto reserved_bytes_after = [&](int64_t broker_epoch) {
    auto call = NewFollowerFetch(2, 0, 10'000);
    call->request.replica_state.replica_epoch = broker_epoch;
    auto& partitions = call->request.topics.front().partitions;
    const auto partition = partitions.front();
    partitions.resize(100, partition);
    SendFetch(std::move(call));
    Settle();
    return server_->MemoryPools()[1].used_bytes;
  };
  EXPECT_EQ(reserved_bytes_after(7), 0);
  EXPECT_GT(reserved_bytes_after(102), 0);
}

}  // namespace
}  // namespace dohle::server
