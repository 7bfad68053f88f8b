#include "broker/metadata/quorum/unanswered_fetches.h"

#include <gtest/gtest.h>

namespace dohle::metadata {
namespace {

TEST(UnansweredFetchesTest, WarnsOnlyAboutAnUnbrokenSeriesOfFailures) {
  UnansweredFetches fetches;
  EXPECT_FALSE(fetches.OnFailure("a", Offset(5), 0));
  EXPECT_FALSE(fetches.OnFailure("a", Offset(5), 9'999));
  fetches.OnRefusal("b");
  EXPECT_TRUE(fetches.OnFailure("a", Offset(5), 10'000));
  EXPECT_FALSE(fetches.OnFailure("a", Offset(5), 10'001));
  fetches.OnRefusal("a");
  EXPECT_FALSE(fetches.OnFailure("a", Offset(5), 30'000));
  fetches.OnSuccess();
  EXPECT_FALSE(fetches.OnFailure("a", Offset(5), 50'000));
  EXPECT_FALSE(fetches.OnFailure("a", Offset(9), 70'000)) << "the node has led in between";
}

}  // namespace
}  // namespace dohle::metadata
