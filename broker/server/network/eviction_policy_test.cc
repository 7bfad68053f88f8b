#include "broker/server/network/eviction_policy.h"

#include <gtest/gtest.h>

#include <vector>

namespace dohle::server {
namespace {

using Indexes = std::vector<size_t>;
using ConnectionKind = OpenConnection::Kind;

TEST(ChooseMemoryVictimsTest, PrefersLargeHoldersThatHaveStalledForLong) {
  const std::vector<MemoryHolder> holders = {{1000, absl::Seconds(2)},
                                             {1000, absl::Seconds(9)},
                                             {3000, absl::Milliseconds(10)},
                                             {10, absl::Hours(1)},
                                             {2000, absl::Seconds(2)}};
  EXPECT_EQ(ChooseMemoryVictims(holders, 1500, absl::Seconds(1)), (Indexes{1, 4}));
  EXPECT_EQ(ChooseMemoryVictims(holders, 100'000, absl::Seconds(1)), (Indexes{1, 4, 0}));
}

TEST(ChooseMemoryVictimsTest, ChoosesASmallHolderThatBlocksOthers) {
  const std::vector<MemoryHolder> holders = {{9000, absl::ZeroDuration()}, {10, absl::Seconds(2), true}};
  EXPECT_EQ(ChooseMemoryVictims(holders, 0, absl::Seconds(1)), Indexes{1});
}

TEST(ChooseConnectionVictimsTest, TakesFromTheAddressWithTheMostConnections) {
  const std::vector<OpenConnection> connections = {{"a", ConnectionKind::kClient, env::MonotonicTime(1)},
                                                   {"b", ConnectionKind::kNode, env::MonotonicTime(2)},
                                                   {"b", ConnectionKind::kClient, env::MonotonicTime(4)},
                                                   {"b", ConnectionKind::kClient, env::MonotonicTime(3)}};
  EXPECT_EQ(ChooseConnectionVictims(connections, 9), (Indexes{3, 2}));
}

TEST(ChooseConnectionVictimsTest, PrefersSilentConnectionsOnlyIfThereAreMany) {
  std::vector<OpenConnection> connections(7, {"a", ConnectionKind::kClient, env::MonotonicTime(1)});
  connections.push_back({"a", ConnectionKind::kSilent, env::MonotonicTime(2)});
  EXPECT_EQ(ChooseConnectionVictims(connections, 1), Indexes{0});
  connections.resize(12, {"a", ConnectionKind::kSilent, env::MonotonicTime(3)});
  EXPECT_EQ(ChooseConnectionVictims(connections, 1), Indexes{7});
}

TEST(ChooseConnectionVictimsTest, ClaimingToBeANodeDoesNotProtectAFlood) {
  const std::vector<OpenConnection> connections(5, {"a", ConnectionKind::kNode, env::MonotonicTime(1)});
  EXPECT_EQ(ChooseConnectionVictims(connections, 1), Indexes{0});
}

}  // namespace
}  // namespace dohle::server
