// Tests balancing by traffic and the spreading of leaders through MakeBalancePlan. A failure of a random test
// prints its seed, and DOHLE_SEED=N runs only that seed.
#include <gtest/gtest.h>

#include <cmath>
#include <numeric>

#include "operator/reconcile/decide/balancing/testing/test_topology.h"
#include "operator/reconcile/decide/balancing/traffic_history.h"

namespace dohle::reconcile {
namespace {

// Returns by what fraction the client traffic of a broker differs from the mean, at most.
double TrafficImbalance(const Topology& topology) {
  double worst = 0;
  for (const auto rate : {&ClientTraffic::in_bytes_per_second, &ClientTraffic::out_bytes_per_second}) {
    std::vector<double> loads(topology.brokers.size());
    for (const PartitionInfo& p : topology.partitions)
      loads[static_cast<size_t>(p.leader.value())] += p.steady_traffic.*rate;
    const double mean = std::accumulate(loads.begin(), loads.end(), 0.0) / static_cast<double>(loads.size());
    for (const double load : loads) worst = std::max(worst, mean > 0 ? std::abs(load / mean - 1) : 0);
  }
  return worst;
}

// Returns the difference between the most and the fewest leaders that brokers have of a topic.
int LeaderGap(const Topology& topology, uint32_t topic) {
  std::vector<int> leaders(topology.brokers.size());
  for (const PartitionInfo& p : topology.partitions)
    leaders[static_cast<size_t>(p.leader.value())] += p.topic == topic;
  return std::ranges::max(leaders) - std::ranges::min(leaders);
}

// Carries out a plan with the default goals, and checks that nothing is left to do afterwards.
Topology Balanced(const Topology& topology) {
  Topology reached = TopologyAfterPlan(topology, MakeBalancePlan(topology, {}));
  const BalancePlan again = MakeBalancePlan(reached, {});
  EXPECT_TRUE(again.empty()) << ToText(reached, again);
  return reached;
}

// Appends a topic whose replicas are on random brokers.
void AddRandomTopic(std::mt19937_64& random, const std::vector<ClientTraffic>& traffic, int replicas,
                    Topology* topology) {
  for (const ClientTraffic& rates : traffic) {
    PartitionInfo partition;
    partition.topic = static_cast<uint32_t>(topology->topics.size());
    partition.index = static_cast<int32_t>(&rates - traffic.data());
    partition.steady_traffic = rates;
    partition.bytes = static_cast<int64_t>(60 * rates.in_bytes_per_second);
    while (std::ssize(partition.replicas) < replicas) {
      const NodeId id(Below(random, static_cast<int>(topology->brokers.size())));
      if (!Has(partition.replicas, id)) partition.replicas.push_back(id);
    }
    partition.in_sync = partition.replicas;
    partition.leader = partition.replicas[0];
    topology->partitions.push_back(partition);
  }
  topology->topics.push_back({.name = fmt::format("t{}", topology->topics.size())});
}

Topology EmptyCluster(int brokers) {
  Topology topology;
  for (int b = 0; b < brokers; ++b) topology.brokers.push_back(BrokerInRack(b, 0));
  return topology;
}

// Returns partitions of very different rates that can be divided perfectly: each broker's share is cut at
// random.
std::vector<ClientTraffic> DivisibleTraffic(std::mt19937_64& random, int brokers, bool independent_reads) {
  std::vector<ClientTraffic> traffic;
  for (int b = 0; b < brokers; ++b) {
    std::vector<ClientTraffic> parts(static_cast<size_t>(1 + Below(random, 4)));
    double in = 0, out = 0;
    for (ClientTraffic& part : parts) {
      in += part.in_bytes_per_second = 1 + Below(random, 10);
      out += part.out_bytes_per_second = independent_reads ? 1 + Below(random, 10) : part.in_bytes_per_second;
    }
    for (const ClientTraffic& part : parts)
      traffic.push_back({1e6 * part.in_bytes_per_second / in, 2e6 * part.out_bytes_per_second / out});
  }
  return traffic;
}

TEST(TrafficGoalTest, TrafficConvergesWhereThePartitionsAllowItAndIdleTopicsAreSpread) {
  RunSeeds(30, 300, [](std::mt19937_64& random) {
    const int brokers = Below(random, 2) == 0 ? 3 : 5, replicas = 1 + Below(random, 3);
    Topology topology = EmptyCluster(brokers);
    AddRandomTopic(random, DivisibleTraffic(random, brokers, Below(random, 2) == 0), replicas, &topology);
    AddRandomTopic(random, std::vector<ClientTraffic>(static_cast<size_t>(2 + Below(random, 12))), replicas,
                   &topology);
    const Topology reached = Balanced(topology);
    EXPECT_LE(TrafficImbalance(reached), 0.1);
    EXPECT_LE(LeaderGap(reached, 1), 1);
  });
}

TEST(TrafficGoalTest, EvenlyBusyTopicsAreAllSpread) {
  RunSeeds(50, 200, [](std::mt19937_64& random) {
    const int brokers = 2 + Below(random, 5), replicas = std::min(brokers, 1 + Below(random, 3));
    Topology topology = EmptyCluster(brokers);
    for (int t = Below(random, 3); t >= 0; --t) {
      const double rate = 1e5 * (1 + Below(random, 3));
      const auto partitions = static_cast<size_t>(brokers * (1 + Below(random, 3)));
      AddRandomTopic(random, std::vector<ClientTraffic>(partitions, {rate, rate}), replicas, &topology);
    }
    const Topology reached = Balanced(topology);
    EXPECT_LE(TrafficImbalance(reached), 0.1);
    for (uint32_t t = 0; t < reached.topics.size(); ++t) EXPECT_EQ(LeaderGap(reached, t), 0) << "topic " << t;
  });
}

// Most of these loads cannot be balanced, which is when a planner is most tempted to chase noise.
TEST(TrafficGoalTest, NoisySamplesOfASteadyLoadCauseNoFurtherMoves) {
  RunSeeds(8, 40, [](std::mt19937_64& random) {
    const int brokers = Below(random, 2) == 0 ? 3 : 5;
    std::lognormal_distribution<double> skew(0, 0.6 * Below(random, 3) + 0.001);
    std::vector<ClientTraffic> truth(static_cast<size_t>(3 + Below(random, 12)));
    for (ClientTraffic& rates : truth)
      rates.in_bytes_per_second = rates.out_bytes_per_second = 1e6 * skew(random);
    Topology topology = EmptyCluster(brokers);
    AddRandomTopic(random, truth, Below(random, 2) == 0 ? 1 : 3, &topology);
    TrafficHistory history;
    std::normal_distribution<double> noise(1, 0.02);
    for (int round = 0; round < 30; ++round) {
      std::vector<TrafficSample> samples;
      for (int p = 0; p < std::ssize(truth); ++p) {
        const double spike = p == 0 && round >= 20 && round < 23 ? 10 : 1;
        const double rate = truth[static_cast<size_t>(p)].in_bytes_per_second * noise(random) * spike;
        samples.push_back({"t0", p, {rate, rate}});
      }
      history.AddRound(topology, samples);
      history.Fill(&topology);
      const BalancePlan plan = MakeBalancePlan(topology, {});
      EXPECT_TRUE(round == 4 || plan.moves.empty()) << "round " << round << "\n" << ToText(topology, plan);
      topology = TopologyAfterPlan(topology, plan);
    }
  });
}

constexpr char kBalancedByTraffic[] = R"(broker 0
broker 1
topic a
a-0 0,1 in=3M
a-1 1,0 in=1M
a-2 1,0 in=1M
a-3 1,0 in=1M
)";

TEST(TrafficGoalTest, SpreadingDoesNotFightTraffic) {
  EXPECT_TRUE(MakeBalancePlan(TopologyText(kBalancedByTraffic).topology, {}).empty());
}

TEST(TrafficGoalTest, UnknownTrafficDoesNotUndoABalance) {
  Topology topology = TopologyText(kBalancedByTraffic).topology;
  TrafficHistory().Fill(&topology);
  EXPECT_EQ(
      ToText(topology, MakeBalancePlan(topology, {})),
      "waits: balancing continues automatically when the traffic of all partitions has been measured\n");
  topology.traffic_pending = false;
  EXPECT_EQ(MakeBalancePlan(topology, {}).moves.size(), 1U) << "An idle topic must be spread.";
}

TEST(TrafficGoalTest, UnknownSizesCauseNoMoves) {
  Topology topology = TopologyText("broker 0\nbroker 1\ntopic a\na-0..3 over=0\n").topology;
  topology.brokers[0].log_dirs.emplace_back();
  EXPECT_EQ(ToText(topology, MakeBalancePlan(topology, {})),
            "waits: balancing waits until broker 1 reports the sizes of its replicas\n");
}

TEST(TrafficGoalTest, AReplicaThatWasMovedEarlierMayMoveAgainForTraffic) {
  TopologyText text("broker 0\nbroker 1\ntopic a\na-0..1 over=0 in=1M\na-2..3 over=1\n");
  for (int32_t p = 0; p < 4; ++p) text.goals.moved[{"a", p}] = {NodeId(p / 2)};
  EXPECT_TRUE(MakeBalancePlan(text.topology, text.goals).moves.empty())
      << "The earlier balance is still in progress.";
  text.goals.moves_settled = true;
  EXPECT_EQ(TrafficImbalance(TopologyAfterPlan(text.topology, MakeBalancePlan(text.topology, text.goals))),
            0);
}

TEST(TrafficGoalTest, LeadershipIsPassedAlongAChainInsteadOfCopying) {
  const TopologyText text(
      "broker 0\nbroker 1\nbroker 2\ntopic a\na-0 0,1 bytes=1G\na-1 0,1 bytes=1G\na-2 1,2 bytes=1G\n"
      "topic b\nb-0 2 bytes=1G\ntolerance 70\n");
  const BalancePlan plan = MakeBalancePlan(text.topology, text.goals);
  EXPECT_EQ(plan.bytes, 0);
  EXPECT_EQ(LeaderGap(TopologyAfterPlan(text.topology, plan), 0), 0);
}

}  // namespace
}  // namespace dohle::reconcile
