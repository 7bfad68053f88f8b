#include "cli/topic/classic_assignors.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

TEST(ClassicAssignorsTest, RangeSplitsEachTopicAmongItsSubscribers) {
  const std::set<std::string> both = {"a", "b"}, only_a = {"a"};
  const auto result =
      AssignPartitions("range", {both, only_a, both, {}}, {{"a", 5}, {"b", 1}, {"unread", 2}});
  ASSERT_EQ(result.size(), 4u);
  EXPECT_EQ(result[0], (MemberPartitions{{"a", {0, 1}}, {"b", {0}}}));
  EXPECT_EQ(result[1], (MemberPartitions{{"a", {2, 3}}}));
  EXPECT_EQ(result[2], (MemberPartitions{{"a", {4}}}));
  EXPECT_TRUE(result[3].empty());
}

TEST(ClassicAssignorsTest, RoundRobinContinuesAcrossTopics) {
  const std::set<std::string> both = {"a", "b"};
  const auto result = AssignPartitions("roundrobin", {both, both}, {{"a", 3}, {"b", 1}});
  EXPECT_EQ(result[0], (MemberPartitions{{"a", {0, 2}}}));
  EXPECT_EQ(result[1], (MemberPartitions{{"a", {1}}, {"b", {0}}}));
}

}  // namespace
}  // namespace dohle::cli
