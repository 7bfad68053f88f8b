// Measures how long a quorum takes to elect a new leader. All times are simulated. Messages take 1 to 3 ms,
// disk syncs take 1 to 4 ms, and all nodes notice when the connections of a dead process are reset.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/raft/testing/sim_cluster.h"
#include "tests/support/test_scale.h"

namespace dohle::raft {
namespace {

constexpr int64_t kWithinMs = 10'000;

struct Failover {
  std::unique_ptr<SimCluster> cluster;
  NodeId killed = kNoNode;

  // Creates a cluster that has a stable leader and committed records.
  explicit Failover(SimOptions options) : cluster(std::make_unique<SimCluster>(options)) {
    cluster->StartAll();
    EXPECT_TRUE(cluster->RunUntil([&] { return cluster->leader().has_value(); }, kWithinMs));
    cluster->RunFor(1000 + static_cast<int64_t>(options.seed % 97));
    killed = *cluster->leader();
    cluster->Write(killed);
    cluster->RunFor(200);
  }

  // Returns the time until a new leader has committed a record of its own epoch.
  int64_t MeasureMs() {
    const int64_t began = cluster->now_ms();
    EXPECT_TRUE(cluster->RunUntil(
        [&] {
          const std::optional<NodeId> leader = cluster->leader();
          return leader.has_value() && *leader != killed &&
                 cluster->raft(*leader).high_watermark() > cluster->raft(*leader).epoch_start_offset();
        },
        kWithinMs));
    EXPECT_FALSE(cluster->violation().has_value()) << *cluster->violation();
    return cluster->now_ms() - began;
  }
};

// Runs `measure` with many seeds and returns the sorted results.
std::vector<int64_t> Times(int voters, const std::function<int64_t(Failover*)>& measure) {
  std::vector<int64_t> times;
  for (const uint64_t seed : Seeds(30, 200)) {
    SimOptions options;
    options.seed = seed;
    options.nodes = voters;
    options.voters = voters;
    Failover failover(options);
    times.push_back(measure(&failover));
  }
  std::sort(times.begin(), times.end());
  return times;
}

void Print(const char* what, const std::vector<int64_t>& times) {
  fmt::print("{}: median {} ms, p99 {} ms, longest {} ms\n", what, times[times.size() / 2],
             times[times.size() * 99 / 100], times.back());
}

class RaftFailoverTime : public testing::TestWithParam<int> {};

TEST_P(RaftFailoverTime, AfterLeaderIsKilled) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    failover->cluster->Kill(failover->killed);
    return failover->MeasureMs();
  });
  Print("killed leader", times);
  EXPECT_LT(times[times.size() / 2], 100);
  EXPECT_LT(times.back(), 500);
}

TEST_P(RaftFailoverTime, AfterLeaderShutsDown) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    failover->cluster->Stop(failover->killed);
    return failover->MeasureMs();
  });
  Print("stopped leader", times);
  EXPECT_LT(times.back(), 500);
}

TEST_P(RaftFailoverTime, AfterLeaderIsKilledAndRestartsImmediately) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    failover->cluster->Kill(failover->killed);
    failover->cluster->RunFor(5);
    failover->cluster->Start(failover->killed);
    failover->killed = kNoNode;
    return failover->MeasureMs();
  });
  Print("leader started again", times);
  EXPECT_LT(times.back(), 500);
}

// One follower notices the failure 100 ms after the others.
TEST_P(RaftFailoverTime, AfterLeaderIsKilledAndOneFollowerNoticesLate) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    SimCluster& cluster = *failover->cluster;
    const std::vector<NodeId> ids = cluster.ids();
    const NodeId late = ids.back() == failover->killed ? ids.front() : ids.back();
    cluster.Cut(failover->killed, late);
    cluster.Kill(failover->killed);
    cluster.RunFor(100);
    cluster.Heal();
    cluster.ReportPeerDeath(late, failover->killed);
    return 100 + failover->MeasureMs();
  });
  Print("one late", times);
  EXPECT_LT(times.back(), 800);
}

// A cluster whose nodes all start together does not wait for an election timeout.
TEST_P(RaftFailoverTime, AfterFirstStart) {
  std::vector<int64_t> times;
  for (const uint64_t seed : Seeds(30, 200)) {
    SimOptions options;
    options.seed = seed;
    options.nodes = options.voters = GetParam();
    SimCluster cluster(options);
    cluster.StartAll();
    const int64_t began = cluster.now_ms();
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.leader().has_value(); }, kWithinMs));
    times.push_back(cluster.now_ms() - began);
  }
  std::sort(times.begin(), times.end());
  Print("first start", times);
  EXPECT_LT(times.back(), 500);
}

// No connection is reset, so the followers must wait for the fetch timeout, as in Kafka.
TEST_P(RaftFailoverTime, AfterLeaderIsPartitioned) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    for (const NodeId id : failover->cluster->ids()) {
      failover->cluster->Cut(id, failover->killed);
      failover->cluster->Cut(failover->killed, id);
    }
    return failover->MeasureMs();
  });
  Print("cut off", times);
  EXPECT_LT(times.back(), 8000);
}

// A round trip takes longer than the first pre-vote rounds last, as it may on an overloaded machine.
TEST_P(RaftFailoverTime, WhenMessagesAreSlow) {
  const std::vector<int64_t> times = Times(GetParam(), [](Failover* failover) {
    failover->cluster->conditions().min_delay_ms = 120;
    failover->cluster->conditions().max_delay_ms = 130;
    failover->cluster->Kill(failover->killed);
    return failover->MeasureMs();
  });
  Print("slow messages", times);
  EXPECT_LT(times.back(), 8000);
}

INSTANTIATE_TEST_SUITE_P(Voters, RaftFailoverTime, testing::Values(3, 5));

}  // namespace
}  // namespace dohle::raft
