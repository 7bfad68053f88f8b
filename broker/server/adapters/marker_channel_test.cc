#include "broker/server/adapters/marker_channel.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::server {
namespace {

class MarkerChannelTest : public testing::Test {
 protected:
  using Request = kafka::WriteTxnMarkersRequest;
  using Response = kafka::WriteTxnMarkersResponse;
  using Error = kafka::ErrorCode;
  static constexpr NodeId kLocal{1}, kRemote{2};

  MarkerChannelTest() {
    world_.network().set_partial_io(false);
    cache_.Set(Image(/*fenced=*/false));
    Serve({1, 2});
  }
  ~MarkerChannelTest() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    remote_node_.Crash(env::SimNode::CrashKind::kProcess);
  }

  static metadata::ImagePtr Image(bool fenced) {
    auto image = std::make_shared<metadata::MetadataImage>();
    metadata::BrokerRegistration broker;
    broker.id = kRemote;
    broker.fenced = fenced;
    broker.endpoints.push_back({"INTERNAL", "remote", 9092, 0});
    image->cluster.brokers.Set(kRemote, broker);
    return image;
  }
  // The broker rejects the markers of producer 13, and omits those of producer 14 from its response.
  void Serve(kafka::VersionRange versions) {
    const auto respond = [this](const Request& request, int16_t) {
      request_sizes_.push_back(request.markers.size());
      Response response;
      for (const auto& marker : request.markers) {
        if (marker.producer_id == 14) continue;
        response.markers.emplace_back().producer_id = marker.producer_id;
        const Error error = marker.producer_id == 13 ? Error::kInvalidProducerEpoch : Error::kNone;
        response.markers.back().topics.push_back({"t", {{0, kafka::ToCode(error)}}});
      }
      return std::optional(response);
    };
    remote_.On<Request, Response>(respond, versions);
  }
  static env::Task<Error> WriteLocal(std::string_view, PartitionIndex, kafka::TransactionMarker) {
    co_return Error::kKafkaStorageError;
  }
  env::Task<Error> Write(int64_t producer, NodeId leader) {
    coordinator::MarkerJob job{PartitionIndex(0), "a", {}, {}, unloaded_};
    job.marker.producer_id = ProducerId(producer);
    std::vector<coordinator::MarkerTarget> targets(1, {"t", PartitionIndex(0), leader});
    co_await channel_.Write(job, targets);
    co_return targets.front().error;
  }
  env::Outcome<Error> Start(int64_t producer, NodeId leader = kRemote) {
    return env::Begin(*node_.env().executors.back(), Write(producer, leader));
  }
  // Starts ten writes to a broker that takes a second for each request.
  std::vector<env::Outcome<Error>> StartSlowWrites() {
    remote_.delay = absl::Seconds(1);
    std::vector<env::Outcome<Error>> outcomes;
    for (int64_t producer = 0; producer < 10; ++producer) outcomes.push_back(Start(producer));
    world_.RunFor(absl::Milliseconds(500));
    return outcomes;
  }
  env::Task<void> Fence() {
    channel_.DisconnectFencedBrokers(*Image(/*fenced=*/true));
    co_return;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("local", 2);
  env::SimNode& remote_node_ = world_.AddNode("remote");
  kafka::client::TestBroker remote_{remote_node_, 9092};
  std::vector<size_t> request_sizes_;
  metadata::MetadataCache cache_;
  const std::shared_ptr<std::atomic<bool>> unloaded_ = std::make_shared<std::atomic<bool>>(false);
  MarkerChannel channel_{{kLocal, "INTERNAL", absl::Seconds(30), &WriteLocal}, node_.env(), cache_};
};

TEST_F(MarkerChannelTest, ReportsTheResultOfEachMarker) {
  const auto written = Start(12), rejected = Start(13), omitted = Start(14), local = Start(15, kLocal);
  const auto unknown = Start(16, NodeId(3));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(*written, Error::kNone);
  EXPECT_EQ(*rejected, Error::kInvalidProducerEpoch);
  EXPECT_EQ(*omitted, Error::kNetworkException);
  EXPECT_EQ(*local, Error::kKafkaStorageError);
  EXPECT_EQ(*unknown, Error::kNetworkException);
  EXPECT_EQ(remote_.asked.at(0).version, 2);
}

TEST_F(MarkerChannelTest, UsesTheVersionOfAnOlderBroker) {
  Serve({0, 1});
  Start(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(remote_.asked.at(0).version, 1);
}

TEST_F(MarkerChannelTest, CombinesTheMarkersThatWaitForAConnection) {
  const auto outcomes = StartSlowWrites();
  world_.RunFor(absl::Seconds(3));
  for (const auto& outcome : outcomes) EXPECT_EQ(*outcome, Error::kNone);
  EXPECT_EQ(request_sizes_, std::vector<size_t>{10});
  EXPECT_EQ(remote_.connections, 4);
}

TEST_F(MarkerChannelTest, DropsTheMarkersOfAnUnloadedShard) {
  const auto outcomes = StartSlowWrites();
  *unloaded_ = true;
  world_.RunFor(absl::Seconds(3));
  for (const auto& outcome : outcomes) EXPECT_EQ(*outcome, Error::kNetworkException);
  EXPECT_TRUE(remote_.asked.empty());
}

TEST_F(MarkerChannelTest, DoesNotWaitForAFencedBroker) {
  const auto outcomes = StartSlowWrites();
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(remote_.asked.size(), 1U);
  env::Spawn(*node_.env().executors.front(), Fence());
  world_.RunFor(absl::Milliseconds(100));
  for (const auto& outcome : outcomes) EXPECT_EQ(*outcome, Error::kNetworkException);
}

}  // namespace
}  // namespace dohle::server
