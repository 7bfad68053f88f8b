#include "broker/archive/tiering/set_aside_chunks.h"

#include <gtest/gtest.h>

namespace dohle::archive {
namespace {

TEST(SetAsideChunksTest, EachTruncationIsReportedOnceAndHeldUntilItIsAcknowledged) {
  ArchivedLog archived;
  archived.set_aside = {{Offset(0), Offset(10), 1, 11, 0, 500}, {Offset(10), Offset(20), 2, 12, 0, 600}};
  archived.chunks = {{Offset(0), Offset(4), 1, 11, 0, 500}};
  std::vector<kafka::Loss> stored;
  const auto review = [&] { return ReviewSetAside({}, "t", archived, stored, /*now_ms=*/550); };
  ASSERT_TRUE(review().unreported);
  stored.push_back(*review().unreported);
  EXPECT_EQ(LostOffsetsText(stored[0]), "4 to 19");
  EXPECT_FALSE(review().unreported || review().acknowledged);
  stored[0].acknowledged_ms = 1;
  EXPECT_TRUE(review().acknowledged);
  archived.set_aside.erase(archived.set_aside.begin());
  EXPECT_TRUE(review().acknowledged) << "the expiry of one chunk is no new loss";
  archived.set_aside.push_back({Offset(10), Offset(15), 3, 13, 0, 900});
  ASSERT_TRUE(review().unreported);
  EXPECT_EQ(LostOffsetsText(*review().unreported), "10 to 14");
  EXPECT_FALSE(review().acknowledged);
}

}  // namespace
}  // namespace dohle::archive
