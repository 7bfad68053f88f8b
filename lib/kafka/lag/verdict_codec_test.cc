#include "lib/kafka/lag/verdict_codec.h"

#include <gtest/gtest.h>

#include <cmath>

namespace dohle::kafka::lag {
namespace {

GroupVerdict HotVerdict() {
  return {.verdict = Verdict::kFallsBehind,
          .bottleneck = Bottleneck::kHotPartition,
          .written_per_second = 300,
          .read_per_second = 120,
          .consumer_records_per_second = 100,
          .consumers_needed = 2,
          .topic = "orders",
          .partition = 7,
          .busiest = {"orders", 7, 250, 300},
          .has_backlog = true};
}

TEST(VerdictCodecTest, AClientGetsTheVerdictOfTheCoordinator) {
  const GroupVerdict decoded = DecodeVerdict(EncodeVerdict("g", HotVerdict()));
  EXPECT_EQ(VerdictText("g", decoded), VerdictText("g", HotVerdict()));
  EXPECT_EQ(decoded.consumer_records_per_second, 100);
  EXPECT_EQ(decoded.consumers_needed, 2);
  EXPECT_EQ(decoded.busiest.topic, "orders");
  EXPECT_EQ(decoded.busiest.partition, 7);
  EXPECT_EQ(decoded.busiest.per_second, 250);
  EXPECT_EQ(decoded.busiest.topic_per_second, 300);
  EXPECT_TRUE(decoded.has_backlog);
  EXPECT_EQ(decoded.catch_up_seconds, std::nullopt);
  EXPECT_EQ(DecodeVerdict(EncodeVerdict("g", {.verdict = Verdict::kStopped})).verdict, Verdict::kStopped);
}

TEST(VerdictCodecTest, AnUnknownNameOrAnInvalidFigureMakesTheVerdictUnknown) {
  auto renamed = EncodeVerdict("g", HotVerdict()), invalid = renamed;
  renamed.bottleneck = Text::Copy("Network");
  invalid.read_per_second = std::nan("");
  EXPECT_EQ(DecodeVerdict(renamed).verdict, Verdict::kUnknown);
  EXPECT_EQ(DecodeVerdict(invalid).verdict, Verdict::kUnknown);
}

}  // namespace
}  // namespace dohle::kafka::lag
