#include "lib/base/repeated_lines.h"

#include <gtest/gtest.h>

namespace dohle::log {
namespace {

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

}  // namespace
}  // namespace dohle::log
