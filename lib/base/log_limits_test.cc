#include "lib/base/log_limits.h"

#include <gtest/gtest.h>

namespace dohle::log {
namespace {

TEST(RateLimitTest, CountsTheLinesThatItSuppresses) {
  RateLimit limit(2);
  int written = 0;
  for (int i = 0; i < 7; ++i) written += limit.Admit(absl::Seconds(100 + i));
  EXPECT_EQ(written, 2);
  EXPECT_TRUE(limit.IsWindowOpen(absl::Seconds(159)));
  EXPECT_FALSE(limit.IsWindowOpen(absl::Seconds(160)));
  EXPECT_EQ(limit.TakeSuppressed(), 5);
  EXPECT_EQ(limit.TakeSuppressed(), 0);
  EXPECT_TRUE(limit.Admit(absl::Seconds(160)));
}

TEST(RepeatedLinesTest, WritesFewCopiesInADayAndAccountsForTheOthers) {
  constexpr int64_t kDay = 86'400;
  RepeatedLines lines;
  int64_t written = 0, omitted = 0;
  for (int64_t second = 1; second <= kDay; ++second) {
    ASSERT_EQ(lines.Admit(static_cast<size_t>(second), second), 0) << "a different line is always written";
    const std::optional<int64_t> admitted = lines.Admit(0, second);
    written += admitted ? 1 : 0;
    omitted += admitted.value_or(0);
  }
  EXPECT_EQ(written, 48);
  EXPECT_EQ(lines.Admit(0, kDay + RepeatedLines::kForgetSeconds), kDay - written - omitted);
  EXPECT_EQ(lines.Admit(0, kDay + RepeatedLines::kForgetSeconds), 0) << "the line is new after a pause";
}

TEST(RepeatedLinesTest, DropsOldLinesUnlessCopiesWereOmitted) {
  RepeatedLines lines;
  for (int64_t i = 0; i < RepeatedLines::kBurst - 1; ++i) lines.Admit(0, 1000);
  for (int64_t i = 0; i < RepeatedLines::kBurst + 5; ++i) lines.Admit(1, 1000);
  for (size_t hash = 2; hash < 300; ++hash) lines.Admit(hash, 2000);
  EXPECT_EQ(lines.Admit(1, 2000), 5);
  // Only a clock that is set back reveals whether the first line is still stored.
  EXPECT_EQ(lines.Admit(0, 1000), 0);
  EXPECT_EQ(lines.Admit(0, 1000), 0);
}

}  // namespace
}  // namespace dohle::log
