#include "lib/base/patience.h"

#include <gtest/gtest.h>

namespace dohle {
namespace {

using absl::Seconds;

TEST(PatienceTest, KeepsTheTimeoutOfACalmPeer) {
  Patience patience;
  patience.Record(Seconds(1), Seconds(0));
  EXPECT_EQ(patience.Stretch(Seconds(2), Seconds(1)), Seconds(2));
}

TEST(PatienceTest, EachTimeoutDoublesTheNextOneUpToTheLimit) {
  Patience patience;
  absl::Duration now;
  for (const int expected : {2, 4, 8, 16, 30, 30}) {
    const absl::Duration timeout = patience.Stretch(Seconds(2), now);
    EXPECT_EQ(timeout, Seconds(expected));
    now += timeout;
    patience.Record(timeout, now);
  }
  EXPECT_EQ(patience.Stretch(Seconds(40), now), Seconds(40));
}

TEST(PatienceTest, FallsBackToALaterDelayAndThenToTheTimeout) {
  Patience patience;
  patience.Record(Seconds(8), Seconds(0));
  patience.Record(Seconds(3), Seconds(30));
  patience.Record(Seconds(0), Seconds(40));
  EXPECT_EQ(patience.Stretch(Seconds(2), Seconds(59)), Seconds(16));
  EXPECT_EQ(patience.Stretch(Seconds(2), Seconds(60)), Seconds(6));
  patience.Record(Seconds(0), Seconds(70));
  EXPECT_EQ(patience.Stretch(Seconds(2), Seconds(89)), Seconds(6));
  EXPECT_EQ(patience.Stretch(Seconds(2), Seconds(90)), Seconds(2));
}

}  // namespace
}  // namespace dohle
