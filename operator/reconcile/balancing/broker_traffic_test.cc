#include "operator/reconcile/balancing/broker_traffic.h"

#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"
#include "operator/reconcile/balancing/testing/test_topology.h"

namespace dohle::reconcile {
namespace {

// Broker N leads partition N of topic "t" and receives 1,000 * (N + 1) bytes per second.
class BrokerTrafficTest : public testing::Test {
 protected:
  env::Task<StatusOr<TrafficPage>> FetchPage(std::string pod_ip) {
    ++requests_;
    if (pod_ip == silent_pod_) co_return MakeStatus(StatusCode::kUnavailable, "the broker does not answer");
    const int broker = std::stoi(pod_ip);
    TrafficPage page;
    TrafficPage::Partition& partition = page.topics["t"].partitions[broker];
    partition.bytes_in = 1000.0 * (broker + 1) * absl::ToDoubleSeconds(node_.env().clock.Now() - start_);
    co_return page;
  }

  // Measures and then lets `pause` pass.
  void Measure(absl::Duration pause) {
    std::vector<PodState> pods(2);
    for (size_t i = 0; i < pods.size(); ++i) {
      pods[i].id = NodeId(static_cast<int32_t>(i));
      pods[i].pod_ip = pods[i].uid = std::to_string(i);
      pods[i].ready = true;
    }
    env::Spawn(*node_.env().executors[0], traffic_.Measure({"ns", "quickstart"}, pods, &topology_));
    world_.RunFor(pause);
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("operator");
  const env::MonotonicTime start_ = node_.env().clock.Now();
  Topology topology_ = TopologyText("broker 0\nbroker 1\ntopic t\nt-0..1 over=0,1\n").topology;
  std::string silent_pod_;
  int requests_ = 0;
  BrokerTraffic traffic_{[this](std::string pod_ip) { return FetchPage(std::move(pod_ip)); },
                         node_.env().clock};
};

TEST_F(BrokerTrafficTest, MeasuresEachPartitionAndKeepsTheRatesOfASilentBroker) {
  Measure(absl::Seconds(1));
  Measure(absl::Seconds(10));
  EXPECT_NEAR(topology_.partitions[1].recent_traffic.in_bytes_per_second, 2000, 1);
  EXPECT_TRUE(topology_.traffic_pending);
  for (int i = 0; i < 4; ++i) Measure(absl::Seconds(10));
  silent_pod_ = "1";
  for (int i = 0; i < 10; ++i) Measure(absl::Seconds(10));
  EXPECT_FALSE(topology_.traffic_pending);
  EXPECT_NEAR(topology_.partitions[0].steady_traffic.in_bytes_per_second, 1000, 1);
  EXPECT_NEAR(topology_.partitions[1].steady_traffic.in_bytes_per_second, 2000, 1);
}

TEST_F(BrokerTrafficTest, FrequentReconcilesAndFencedBrokersCauseNoRequests) {
  topology_.brokers[1].fenced = true;
  for (int i = 0; i < 40; ++i) Measure(absl::Milliseconds(200));
  EXPECT_EQ(requests_, 2);
}

}  // namespace
}  // namespace dohle::reconcile
