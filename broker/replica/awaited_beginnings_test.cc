#include "broker/replica/awaited_beginnings.h"

#include <gtest/gtest.h>

#include <set>

namespace dohle::replica {
namespace {

TEST(AwaitedBeginningsTest, WaitsOnlyOncePerProducer) {
  AwaitedBeginnings beginnings;
  EXPECT_TRUE(beginnings.MayCome(ProducerId(1), 1000));
  EXPECT_TRUE(beginnings.MayCome(ProducerId(1), 1000 + AwaitedBeginnings::kMostWaitMs - 1));
  EXPECT_FALSE(beginnings.MayCome(ProducerId(1), 1000 + AwaitedBeginnings::kMostWaitMs));
  EXPECT_FALSE(beginnings.MayCome(ProducerId(1), 1000 + 2 * AwaitedBeginnings::kMostWaitMs));
}

// Each producer retries until its batch is accepted. Evicting a producer must not restart its wait.
TEST(AwaitedBeginningsTest, WaitIsBoundedForAnyNumberOfProducers) {
  AwaitedBeginnings beginnings;
  std::set<int64_t> refused;
  for (int64_t id = 0; id < 3000; ++id) refused.insert(id);
  for (int64_t now_ms = 0; now_ms <= AwaitedBeginnings::kMostWaitMs; now_ms += 500)
    std::erase_if(refused, [&](int64_t id) { return !beginnings.MayCome(ProducerId(id), now_ms); });
  EXPECT_EQ(refused.size(), 0U);
}

}  // namespace
}  // namespace dohle::replica
