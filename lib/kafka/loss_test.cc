#include "lib/kafka/loss.h"

#include <gtest/gtest.h>

namespace dohle::kafka {
namespace {

Loss SetAsideOrders() {
  return {"orders", Uuid(1, 2), 3, LossCause::kDiverged, 21, 40, 5, 2, "/my data/100%\xff/orders-3.0-stray",
          1000};
}

TEST(LossTest, TheTextKeepsAllFields) {
  Loss loss = SetAsideOrders();
  EXPECT_EQ(ParseLoss(FormatLoss(loss)), loss);
  const std::string text = WithAcknowledgement(WithRestorePoint(FormatLoss(loss), {7, 900, 30}), 2000);
  loss.restore_point = Loss::RestorePoint{7, 900, 30};
  loss.acknowledged_ms = 2000;
  EXPECT_EQ(ParseLoss(text), loss);
  EXPECT_EQ(FormatLoss(loss), text);
}

TEST(LossTest, AnEntryThatIsNotUnderstoodStillCountsAsALoss) {
  for (const char* text : {"", "%", "topic=%2 cause=new count=-4 acknowledged-ms=x later=1"}) {
    const Loss loss = ParseLoss(text, "id");
    EXPECT_FALSE(loss.acknowledged());
    EXPECT_EQ(loss.count, 1);
    EXPECT_EQ(loss.cause, LossCause::kUnknown);
  }
}

TEST(LossTest, TheSizeIsBoundedAndTheIdSurvivesTheLimit) {
  Loss loss = SetAsideOrders();
  loss.set_aside = std::string(100'000, '\n');
  EXPECT_LT(FormatLoss(loss).size(), 5u << 10);
  EXPECT_EQ(LossIdOf(ParseLoss(FormatLoss(loss))), LossIdOf(loss));
}

TEST(LossTest, RepeatedReportsHaveOneIdUnlessTheyNameAnotherDirectory) {
  Loss first = SetAsideOrders(), second = first;
  ++second.time_ms;
  EXPECT_NE(LossIdOf(first), LossIdOf(second));
  first.set_aside = second.set_aside = "";
  ++second.broker;
  ++second.first_offset;
  EXPECT_EQ(LossIdOf(first), LossIdOf(second));
}

TEST(LossTest, TheDescriptionSaysWhatIsUnknown) {
  EXPECT_EQ(DescribeLoss({.topic = "a", .partition = 0, .cause = LossCause::kUncleanElection}),
            "At 1970-01-01T00:00:00Z, a-0 may have lost records at unknown offsets, because a leader was "
            "elected that may lack them.");
}

}  // namespace
}  // namespace dohle::kafka
