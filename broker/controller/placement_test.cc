#include "broker/controller/placement.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <set>

#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

using testing::SeededRandom;

TEST(Placement, ReportsErrorsWithKafkaMessages) {
  constexpr std::string_view kAllFenced =
      "All brokers are currently fenced, or have all their log directories cordoned.";
  SeededRandom random(1);
  Placement placement;
  const auto problem = [&](const std::vector<UsableBroker>& brokers, int32_t partitions, int16_t factor) {
    return PlaceReplicas(brokers, partitions, factor, random, &placement).message.value_or("");
  };
  EXPECT_EQ(problem({}, 1, 1), kAllFenced);
  const std::vector<UsableBroker> fenced{{NodeId(1), std::nullopt, true}};
  EXPECT_EQ(problem(fenced, 1, 1), kAllFenced);
  const std::vector<UsableBroker> one{{NodeId(1), std::nullopt, false}};
  EXPECT_EQ(problem(one, 1, 2),
            "The target replication factor of 2 cannot be reached because only 1 broker(s) are registered "
            "or some brokers have all their log directories cordoned.");
  EXPECT_EQ(problem(one, 3, 1), "");
  EXPECT_EQ(placement.size(), 3u);
}

TEST(Placement, PropertyReplicasAreDistinctAndLeadersLive) {
  EXPECT_TRUE(rc::check("placement", [] {
    SeededRandom random(*rc::gen::arbitrary<uint64_t>());
    const int brokers = *rc::gen::inRange(1, 9);
    const int racks = *rc::gen::inRange(1, 4);
    std::vector<UsableBroker> usable;
    std::set<NodeId> live;
    for (int i = 0; i < brokers; ++i) {
      const bool fenced = i > 0 && *rc::gen::inRange(0, 4) == 0;
      usable.push_back({NodeId(i), "rack" + std::to_string(i % racks), fenced});
      if (!fenced) live.insert(NodeId(i));
    }
    const auto replication_factor = static_cast<int16_t>(*rc::gen::inRange(1, brokers + 1));
    const int partitions = *rc::gen::inRange(1, 40);
    Placement placed;
    RC_ASSERT(PlaceReplicas(usable, partitions, replication_factor, random, &placed).ok());
    RC_ASSERT(placed.size() == static_cast<size_t>(partitions));
    for (const metadata::Replicas& replicas : placed) {
      const std::set<NodeId> distinct(replicas.begin(), replicas.end());
      RC_ASSERT(distinct.size() == static_cast<size_t>(replication_factor));
      RC_ASSERT(live.contains(replicas.front()));
    }
  }));
}

TEST(Placement, GrowthInSmallStepsStaysEven) {
  for (const int brokers : {3, 4, 6}) {
    for (int16_t factor = 1; factor <= 3; ++factor) {
      SeededRandom random(static_cast<uint64_t>(brokers * factor));
      std::vector<UsableBroker> usable;
      for (int i = 0; i < brokers; ++i) usable.push_back({NodeId(i), std::nullopt, false});
      Placement topic;
      std::vector<int> leaders(usable.size()), replicas(usable.size());
      for (int step = 0; step < 24; ++step) {
        SCOPED_TRACE(::testing::Message() << brokers << " brokers, " << factor << " replicas, step " << step);
        Placement added;
        ASSERT_TRUE(PlaceAddedReplicas(usable, topic, 1, factor, 1, random, &added).ok());
        topic.push_back(added.at(0));
        ++leaders[static_cast<size_t>(added[0][0].value())];
        for (const NodeId id : added[0]) ++replicas[static_cast<size_t>(id.value())];
        EXPECT_LE(std::ranges::max(leaders) - std::ranges::min(leaders), 1);
        EXPECT_LE(std::ranges::max(replicas) - std::ranges::min(replicas), 1);
      }
    }
  }
}

TEST(Placement, GrowthRespectsRacksAndFencedBrokers) {
  SeededRandom random(1);
  std::vector<UsableBroker> usable = {
      {NodeId(1), "a", false}, {NodeId(2), "a", false}, {NodeId(3), "b", false}, {NodeId(4), "c", true}};
  // Broker 9 is being drained, so it is not usable.
  const Placement existing = {testing::Ids({3, 2}), testing::Ids({2, 3}), testing::Ids({3, 9})};
  const auto place = [&](int16_t factor, int32_t min_isr) {
    Placement added;
    EXPECT_TRUE(PlaceAddedReplicas(usable, existing, 1, factor, min_isr, random, &added).ok());
    return added.at(0);
  };
  EXPECT_EQ(place(2, 1), testing::Ids({1, 3}));
  EXPECT_EQ(place(3, 2), testing::Ids({1, 3, 4}));
  EXPECT_EQ(place(3, 3), testing::Ids({1, 3, 2})) << "the partition must accept writes at once";
  for (UsableBroker& broker : usable) broker.rack.reset();
  EXPECT_EQ(place(3, 1), testing::Ids({1, 2, 3}));
}

}  // namespace
}  // namespace dohle::controller
