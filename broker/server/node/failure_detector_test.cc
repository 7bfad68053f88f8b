#include "broker/server/node/failure_detector.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/controller/testing/test_node.h"
#include "lib/env/sleep.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {
namespace {

struct HeartbeatConnection {
  std::function<void()> on_end;
};

using controller::testing::TestNode;

constexpr NodeId kOther{2};
constexpr int kTimeoutMs = 20'000;

// Runs a controller at which a second broker is registered. A listener of the test acts as that broker.
class FailureDetectorTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(node_.Format().ok());
    ASSERT_TRUE(node_.Begin().ok());
    const auto keep = [this](std::unique_ptr<env::Connection> stream) {
      accepted_.push_back(std::move(stream));
    };
    auto listener = node_.env().transport.Listen({"127.0.0.1", 0}, {node_.env().executors.data(), 1}, keep);
    ASSERT_TRUE(listener.ok());
    listener_ = std::move(*listener);
    detector_ = std::make_unique<FailureDetector>(NodeId(1), "PLAINTEXT", node_.controller(),
                                                  node_.log().cache(), node_.env());
    Register(Uuid(7, 7), 0);
  }
  void TearDown() override {
    // The accepted connections belong to the executor's thread, and none may arrive after they are closed.
    listener_.reset();
    node_.Await(Drop(&accepted_));
  }
  static env::Task<bool> Drop(std::vector<std::unique_ptr<env::Connection>>* accepted) {
    accepted->clear();
    co_return true;
  }

  kafka::BrokerRegistrationRequest Request(Uuid incarnation) {
    kafka::BrokerRegistrationRequest request;
    request.broker_id = kOther.value();
    request.cluster_id = "4L6g3nShT-eMCtK--X86sw";
    request.incarnation_id = incarnation;
    auto& listener = request.listeners.emplace_back();
    listener.name = "PLAINTEXT";
    listener.host = "127.0.0.1";
    listener.port = listener_->local().port;
    for (const auto& [name, range] : metadata::BrokerSupportedFeatures()) {
      auto& feature = request.features.emplace_back();
      feature.name = name;
      feature.min_supported_version = range.min;
      feature.max_supported_version = range.max;
    }
    request.rack.reset();
    request.log_dirs = {Uuid(5, 5)};
    return request;
  }
  // Registers the broker and expects the error code `error`. On success, a heartbeat also unfences the
  // broker.
  void Register(Uuid incarnation, int16_t error) {
    const auto request = Request(incarnation);
    auto response = node_.Await(node_.controller().RegisterBroker(request));
    ASSERT_TRUE(response.ok());
    ASSERT_EQ(response->error_code, error);
    if (error != 0) return;
    kafka::BrokerHeartbeatRequest beat;
    beat.broker_id = kOther.value();
    beat.broker_epoch = response->broker_epoch;
    beat.current_metadata_offset = node_.image().provenance.last_contained_offset.value();
    auto heard = node_.Await(node_.controller().BrokerHeartbeat(beat));
    ASSERT_TRUE(heard.ok());
    ASSERT_FALSE(heard->is_fenced);
  }

  // These helpers are coroutines, so that they run on the executor's thread as real connections do.
  static env::Task<bool> Watch(FailureDetector* detector, HeartbeatConnection* connection) {
    detector->WatchConnection(kOther, connection->on_end);
    co_return true;
  }
  static env::Task<bool> End(HeartbeatConnection* connection) {
    std::exchange(connection->on_end, nullptr)();
    co_return true;
  }
  static env::Task<bool> FencedWithin(TestNode* node, int ms) {
    for (int i = 0; i < ms; ++i) {
      const metadata::ImagePtr image = node->log().cache().Current();
      if (image->cluster.Broker(kOther)->fenced) co_return true;
      co_await env::Sleep(absl::Milliseconds(1));
    }
    co_return false;
  }
  bool Fenced(int within_ms) { return node_.Await(FencedWithin(&node_, within_ms)); }

  TestNode node_;
  std::vector<std::unique_ptr<env::Connection>> accepted_;
  std::unique_ptr<env::Listener> listener_;
  std::unique_ptr<FailureDetector> detector_;
};

TEST_F(FailureDetectorTest, FencesBrokerThatDisconnectsAndRefusesConnections) {
  HeartbeatConnection connection;
  node_.Await(Watch(detector_.get(), &connection));
  ASSERT_TRUE(connection.on_end);
  listener_->Stop();
  node_.Await(End(&connection));
  EXPECT_TRUE(Fenced(kTimeoutMs));
}

TEST_F(FailureDetectorTest, DoesNotFenceBrokerThatStillListens) {
  HeartbeatConnection connection;
  node_.Await(Watch(detector_.get(), &connection));
  node_.Await(End(&connection));
  // This is long enough for the probe, and much shorter than the session timeout.
  EXPECT_FALSE(Fenced(500));
  // The session is still valid, so another process can register only after FenceIfDisconnected().
  Register(Uuid(8, 8), static_cast<int16_t>(kafka::ErrorCode::kDuplicateBrokerRegistration));
  EXPECT_TRUE(node_.Await(detector_->FenceIfDisconnected(kOther)));
  Register(Uuid(8, 8), 0);
}

TEST_F(FailureDetectorTest, DoesNotFenceBrokerWithRemainingConnection) {
  HeartbeatConnection first;
  HeartbeatConnection second;
  node_.Await(Watch(detector_.get(), &first));
  node_.Await(Watch(detector_.get(), &second));
  node_.Await(End(&first));
  EXPECT_FALSE(node_.Await(detector_->FenceIfDisconnected(kOther)));
}

env::Task<bool> ProbeAllBrokers(FailureDetector* detector) {
  detector->ProbeAllBrokers();
  co_return true;
}

TEST_F(FailureDetectorTest, NewActiveControllerProbesAllBrokers) {
  listener_->Stop();
  node_.Await(ProbeAllBrokers(detector_.get()));
  EXPECT_TRUE(Fenced(kTimeoutMs));
}

TEST_F(FailureDetectorTest, NewActiveControllerForgetsEarlierDisconnections) {
  HeartbeatConnection connection;
  node_.Await(Watch(detector_.get(), &connection));
  node_.Await(End(&connection));
  node_.Await(ProbeAllBrokers(detector_.get()));
  EXPECT_FALSE(Fenced(500));  // This is long enough for the probes to finish.
  EXPECT_FALSE(node_.Await(detector_->FenceIfDisconnected(kOther)));
}

}  // namespace
}  // namespace dohle::server
