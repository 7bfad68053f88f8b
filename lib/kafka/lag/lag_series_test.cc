#include "lib/kafka/lag/lag_series.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::kafka::lag {
namespace {

using ::testing::ElementsAre;

// Returns each sample of `series` as the values of its labels, followed by its own value.
std::vector<std::string> SamplesOfFourGroups(LagSeries series) {
  LagSnapshot snapshot;
  snapshot.groups = {
      {.group = "a", .verdict = {.verdict = Verdict::kKeepsUp, .consumers_needed = 1}},
      {.group = "b",
       .verdict = {.verdict = Verdict::kCatchesUp, .catch_up_seconds = 90, .consumers_needed = 2}},
      {.group = "c",
       .verdict = {.verdict = Verdict::kFallsBehind,
                   .bottleneck = Bottleneck::kConsumers,
                   .consumers_needed = 5}},
      {.group = "d"}};
  std::vector<std::string> samples;
  VisitSamples(snapshot, series, {}, [&](const SampleLabels& labels, double value) {
    std::string& sample = samples.emplace_back();
    for (const auto& label : labels) sample.append(label.second).append(" ");
    sample += fmt::format("{}", value);
  });
  return samples;
}

TEST(LagSeriesTest, EachGroupHasOneVerdict) {
  EXPECT_THAT(
      SamplesOfFourGroups(LagSeries::kVerdict),
      ElementsAre("a KeepsUp None 1", "b CatchesUp None 1", "c FallsBehind Consumers 1", "d Unknown None 1"));
}

TEST(LagSeriesTest, AnUnknownFigureOfAVerdictIsNotZero) {
  EXPECT_THAT(SamplesOfFourGroups(LagSeries::kConsumersNeeded), ElementsAre("a 1", "b 2", "c 5", "d nan"));
  EXPECT_THAT(SamplesOfFourGroups(LagSeries::kCatchUpSeconds), ElementsAre("a 0", "b 90", "c inf", "d nan"));
}

}  // namespace
}  // namespace dohle::kafka::lag
