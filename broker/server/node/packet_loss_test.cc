#include "broker/server/node/packet_loss.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>
#include <utility>

#include "lib/base/xoshiro.h"

namespace dohle::server {
namespace {

// The nodes 1 to 3 are voters, and node 4 only sends pings. The seed is fixed.
class PacketLossTest : public ::testing::Test {
 protected:
  using Delay =
      std::function<int64_t(int from, int to)>;  // Returns the round trip of a ping in milliseconds.
  using Verdicts = std::set<int>;

  void SetUp() override { Run(absl::Seconds(10), Lose(0, 0)); }

  // Makes `node`, or all nodes if it is 0, lose `share` of the packets in both directions.
  Delay Lose(int node, double share) {
    return [this, node, share](int from, int to) {
      const bool affected = node == 0 || from == node || to == node;
      return affected && (random_.Chance(share) || random_.Chance(share)) ? 201 : 1;
    };
  }
  // Returns all verdicts during `time`, with -1 for none. The node `starved` sends every third ping late.
  Verdicts Run(absl::Duration time, const Delay& delay, int starved = 0) {
    Verdicts verdicts;
    for (int64_t round = 0; round < time / kPingInterval; ++round) {
      now_ = now_ + kPingInterval;
      for (int from = 1; from <= 4; ++from) {
        LinkRatings ratings;
        for (int to = 1; to <= 3; ++to) {
          if (to == from) continue;
          LinkHistory& link = links_[{from, to}];
          link.Record(now_, absl::Milliseconds(from == starved && round % 3 == 0 ? 200 : 0),
                      absl::Milliseconds(delay(from, to)));
          ratings.push_back({NodeId(to), link.Rate(now_)});
        }
        detector_.OnRatings(NodeId(from), ratings, now_);
      }
      if (round % 4 == 0) verdicts.insert(detector_.Judge(now_).value());
    }
    return verdicts;
  }

  Xoshiro random_{1};
  env::MonotonicTime now_;
  std::map<std::pair<int, int>, LinkHistory> links_;
  LossDetector detector_;
};

TEST_F(PacketLossTest, ALossyNodeIsFoundAndForgivenOnlyAfterAMinute) {
  for (const int node : {1, 4}) {
    EXPECT_EQ(Run(absl::Seconds(30), Lose(node, 0.3)), (Verdicts{-1, node}));
    EXPECT_EQ(Run(absl::Minutes(10), Lose(node, 0.3)), Verdicts{node});
    EXPECT_EQ(Run(absl::Seconds(55), Lose(node, 0)), Verdicts{node});
    EXPECT_EQ(Run(absl::Seconds(20), Lose(node, 0)), (Verdicts{-1, node}));
  }
}

TEST_F(PacketLossTest, ASmallLossIsTolerated) {
  EXPECT_EQ(Run(absl::Minutes(10), Lose(1, 0.05)), Verdicts{-1});
}

TEST_F(PacketLossTest, AUniformLossBlamesNoNode) {
  for (const double share : {0.3, 0.02, 0.1, 0.0, 0.2, 0.5})
    EXPECT_EQ(Run(absl::Minutes(10), Lose(0, share)), Verdicts{-1}) << share;
}

TEST_F(PacketLossTest, ABusyVoterIsNotBlamed) {
  const auto busy = [this](int, int to) { return to == 1 && random_.Chance(0.5) ? 400 : 1; };
  EXPECT_EQ(Run(absl::Minutes(5), busy), Verdicts{-1});
}

TEST_F(PacketLossTest, AStarvedNodeIsNotBlamed) {
  EXPECT_EQ(Run(absl::Minutes(5), Lose(1, 0.3), /*starved=*/1), Verdicts{-1});
}

TEST_F(PacketLossTest, ANodeThatBecomesSlowIsNotBlamed) {
  EXPECT_EQ(Run(absl::Minutes(1), [](int from, int to) { return from == 1 || to == 1 ? 500 : 1; }),
            Verdicts{-1});
}

TEST_F(PacketLossTest, OneLossyLinkBlamesNeitherEnd) {
  const auto one_link = [this](int from, int to) { return from + to == 3 && random_.Chance(0.5) ? 201 : 1; };
  EXPECT_EQ(Run(absl::Minutes(5), one_link), Verdicts{-1});
}

}  // namespace
}  // namespace dohle::server
