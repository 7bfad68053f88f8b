#include "cli/group/offset_plan.h"

#include <gtest/gtest.h>

#include "cli/group/offsets_csv.h"

namespace dohle::cli {
namespace {

using enum OffsetGoal::Kind;

TopicPartition Orders(int32_t index) { return {"orders", PartitionIndex(index)}; }

LogRanges OrderRanges() { return {{{Orders(0), {10, 20}}, {Orders(1), {}}}, {}}; }

TEST(OffsetPlanTest, KeepsEveryGoalWithinTheLog) {
  const struct {
    OffsetGoal goal;
    int64_t offset;
    bool clamped;
  } cases[] = {{{kStart}, 10, false},          {{kEnd}, 20, false},       {{kOffset, 20}, 20, false},
               {{kOffset, 9}, 10, true},       {{kShift, -1}, 14, false}, {{kShift, INT64_MAX}, 20, true},
               {{kShift, INT64_MIN}, 10, true}};
  for (const auto& expected : cases) {
    const auto plan = PlanOffsets({{Orders(0), expected.goal}}, {{Orders(0), 15}}, OrderRanges());
    ASSERT_TRUE(plan.ok());
    EXPECT_EQ(plan->at(0).new_offset, expected.offset);
    EXPECT_EQ(plan->at(0).clamped, expected.clamped);
  }
}

TEST(OffsetPlanTest, RefusesToGuess) {
  EXPECT_TRUE(
      absl::IsFailedPrecondition(PlanOffsets({{Orders(0), {kShift, 1}}}, {}, OrderRanges()).status()));
  EXPECT_TRUE(absl::IsUnavailable(PlanOffsets({{Orders(1), {kEnd}}}, {}, OrderRanges()).status()));
  EXPECT_TRUE(absl::IsNotFound(PlanOffsets({{Orders(2), {kEnd}}}, {}, OrderRanges()).status()));
}

TEST(OffsetPlanTest, NoticesOnlyForeignChangesOfItsPartitions) {
  const std::vector<OffsetChange> plan = {{Orders(0), 15, 16}};
  EXPECT_TRUE(CheckPlanIsCurrent(plan, {{Orders(0), 15}, {Orders(1), 3}}).ok());
  EXPECT_TRUE(CheckPlanIsCurrent(plan, {{Orders(0), 16}}).ok());
  EXPECT_FALSE(CheckPlanIsCurrent(plan, {{Orders(0), 17}}).ok());
  EXPECT_FALSE(CheckPlanIsCurrent(plan, {}).ok());
}

TEST(OffsetsCsvTest, SelectsAQuotedGroup) {
  const auto offsets =
      ParseOffsetsCsv("\n\"a,\"\"b\",\"orders\",0,5\r\nother,orders,0,6\norders,1,7", "a,\"b");
  ASSERT_TRUE(offsets.ok());
  EXPECT_EQ(FormatOffsetsCsv(*offsets), "orders,0,5\norders,1,7\n");
}

TEST(OffsetsCsvTest, RejectsMalformedFiles) {
  for (const char* text : {"", "t,0", "t,0,-1", "t,x,1", ",0,1", "t,0,\"1", "t,0,1\nt,0,2", "t,0,1\nt,1,2,",
                           "other,t,0,1", "g,t,0,1,2"})
    EXPECT_FALSE(ParseOffsetsCsv(text, "g").ok()) << text;
}

}  // namespace
}  // namespace dohle::cli
