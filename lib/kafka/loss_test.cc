#include "lib/kafka/loss.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/dohle_losses.h"

namespace dohle::kafka {
namespace {

Loss SetAsideOrders() {
  return {"orders", Uuid(1, 2), 3, LossCause::kDiverged, 21, 40, 5, 2, "/my data/100%\xff/orders-3.0-stray",
          1000};
}

TEST(LossTest, TheTextKeepsAllFields) {
  Loss loss = SetAsideOrders();
  EXPECT_EQ(ParseLoss(FormatLoss(loss)), loss);
  loss.restore_point = Loss::RestorePoint{7, 900, 30};
  loss.count = 4;
  loss.acknowledged_ms = 2000;
  EXPECT_EQ(ParseLoss(FormatLoss(loss)), loss);
  EXPECT_TRUE(std::ranges::all_of(FormatLoss(loss), [](char c) { return c >= ' ' && c <= '~'; }));
  EXPECT_TRUE(FormatLoss(loss).starts_with(ToString(loss.topic_id)));
}

TEST(LossTest, AReportIsLimitedAndMustBeComplete) {
  const std::vector<Loss> losses(200, SetAsideOrders());
  const std::string bytes = EncodeLosses(losses);
  EXPECT_EQ(DecodeLosses(bytes, 200), losses);
  EXPECT_EQ(DecodeLosses(bytes, 3).size(), 3u);
  EXPECT_TRUE(DecodeLosses(bytes.substr(0, bytes.size() - 1), 200).empty());
  EXPECT_EQ(DecodeLosses(EncodeLosses(std::vector<Loss>(200)), 200).size(), 200u);
}

TEST(LossTest, TheValuesOfAReportAreChecked) {
  DohleLosses message;
  DohleLosses::Entry& entry = message.losses.emplace_back();
  entry.topic = entry.set_aside = std::string(100'000, 'a');
  entry.cause = "new";
  entry.count = -4;
  const Loss loss = DecodeLosses(EncodeVersionPrefixed(message, 0), 1).at(0);
  EXPECT_EQ(loss.topic.size(), 255u);
  EXPECT_EQ(loss.set_aside.size(), 1024u);
  EXPECT_EQ(loss.cause, LossCause::kUnknown);
  EXPECT_EQ(loss.count, 1);
}

TEST(LossTest, AnEntryThatIsNotUnderstoodStillCountsAsALoss) {
  for (const char* text : {"", "%", "id AAAC", "id AAEBAA"}) {
    const Loss loss = ParseLoss(text, "id");
    EXPECT_FALSE(loss.acknowledged());
    EXPECT_EQ(loss.count, 1);
    EXPECT_EQ(loss.cause, LossCause::kUnknown);
  }
}

TEST(LossTest, TheSizeIsBoundedAndTheIdSurvivesTheLimit) {
  Loss loss = SetAsideOrders();
  loss.set_aside = std::string(100'000, '\n');
  loss.topic = std::string(255, 't');
  EXPECT_LT(FormatLoss(loss).size(), 2u << 10);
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
