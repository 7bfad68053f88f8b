#include "lib/kafka/loss.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/dohle_losses.h"

namespace dohle::kafka {
namespace {

Loss SetAsideOrders() {
  return {"orders", Uuid(1, 2), 3, LossCause::kIncompleteLeader,         21,
          40,       5,          2, "/my data/100%\xff/orders-3.0-stray", 1000};
}

TEST(LossTest, TheTextKeepsAllFields) {
  Loss loss = SetAsideOrders();
  EXPECT_EQ(ParseLoss(FormatLoss(loss)), loss);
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
  ++second.broker;
  EXPECT_NE(LossIdOf(first), LossIdOf(second));
  first.set_aside = second.set_aside = "";
  ++second.time_ms;
  ++second.first_offset;
  EXPECT_EQ(LossIdOf(first), LossIdOf(second));
}

TEST(LossTest, TheDescriptionSaysWhatIsUnknown) {
  EXPECT_EQ(
      DescribeLoss({.topic = "a", .partition = 0, .cause = LossCause::kIncompleteLeader}),
      "At 1970-01-01T00:00:00Z, a-0 may have lost records at unknown offsets, because the replicas that "
      "had them were damaged or absent when a leader was elected.");
}

TEST(LossTest, TheEntriesOfAPartitionAreOneLoss) {
  const Loss possible{
      .topic = "a", .partition = 0, .cause = LossCause::kUnconfirmed, .first_offset = 9, .id = "1"};
  const Loss place{.topic = "a",
                   .partition = 0,
                   .cause = LossCause::kSetAside,
                   .first_offset = 0,
                   .end_offset = 20,
                   .id = "2"};
  Loss certain{.topic = "b",
               .partition = 0,
               .cause = LossCause::kNoIntactCopy,
               .first_offset = 3,
               .end_offset = 5,
               .id = "3"};
  std::vector<MergedLoss> merged = MergeLosses({place, possible, certain});
  ASSERT_EQ(merged.size(), 2u);
  EXPECT_TRUE(merged[0].is_certain && merged[0].id == "3");
  EXPECT_EQ(merged[1].entries, (std::vector{possible, place}));
  EXPECT_EQ(std::tuple(merged[1].is_certain, merged[1].first_offset, merged[1].end_offset),
            std::tuple(false, 9, -1));

  const std::string earlier_id = merged[1].id;
  certain.topic = "a";
  merged = MergeLosses({place, possible, certain});
  ASSERT_EQ(merged.size(), 1u);
  EXPECT_EQ(std::tuple(merged[0].is_certain, merged[0].first_offset, merged[0].end_offset),
            std::tuple(true, 3, -1));
  EXPECT_NE(merged[0].id, earlier_id);
  certain.acknowledged_ms = 1;
  EXPECT_EQ(MergeLosses({place, possible, certain}).size(), 2u);
}

}  // namespace
}  // namespace dohle::kafka
