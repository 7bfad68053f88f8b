#include "tests/sim/groups/checkers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dohle::sim::groups {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class GroupCheckersTest : public testing::Test {
 protected:
  using Kind = OffsetOperation::Kind;

  static MonotonicTime At(int seconds) { return MonotonicTime() + absl::Seconds(seconds); }
  static TopicPartition Partition(int32_t index) { return {"t", PartitionIndex(index)}; }
  // Adds an operation that takes one second.
  void Add(Kind kind, const char* member, int64_t offset, int second) {
    partition_.offsets.push_back({kind, member, offset, At(second), At(second + 1)});
  }
  std::vector<std::string> Violations() const { return CheckGroupHistory(history_); }

  GroupHistory history_;
  PartitionHistory& partition_ = history_.partitions[Partition(0)];
};

TEST_F(GroupCheckersTest, TenuresMayTouchButNotOverlap) {
  partition_.tenures = {{"a", At(0), At(5)}, {"empty", At(3), At(3)}, {"b", At(5), At(9)}};
  EXPECT_THAT(Violations(), IsEmpty());
  partition_.tenures.push_back({"c", At(8), At(10)});
  EXPECT_THAT(Violations(), ElementsAre("t-0: b and c both own it at 8.000 s"));
}

TEST_F(GroupCheckersTest, RecordsMayBeRepeatedButNotSkipped) {
  partition_.processed = {{"a", 0, 5}, {"b", 2, 3}, {"a", 5, 7}};
  EXPECT_THAT(Violations(), IsEmpty());
  partition_.processed.push_back({"c", 9, 10});
  EXPECT_THAT(Violations(), ElementsAre("t-0: c skipped the records from 7 to 8"));
}

TEST_F(GroupCheckersTest, AFetchReturnsTheCommitsThatEndedBeforeIt) {
  Add(Kind::kAcknowledgedCommit, "a", 5, 0);
  Add(Kind::kFetch, "b", 0, 0);
  Add(Kind::kUncertainCommit, "a", 9, 2);
  Add(Kind::kFetch, "b", 5, 4);
  EXPECT_THAT(Violations(), IsEmpty());
  Add(Kind::kFetch, "b", 4, 6);
  EXPECT_THAT(Violations(),
              ElementsAre("t-0: a committed offset 5 at 1.000 s, but b fetched offset 4 at 7.000 s"));
}

TEST_F(GroupCheckersTest, AnOldOwnerCannotCommit) {
  Add(Kind::kAcknowledgedCommit, "b", 5, 0);
  Add(Kind::kAcknowledgedCommit, "a", 3, 2);
  EXPECT_THAT(Violations(), testing::SizeIs(1));
}

TEST_F(GroupCheckersTest, OnlyALateCommitOfTheSameMemberCanLowerTheOffset) {
  Add(Kind::kUncertainCommit, "a", 3, 0);
  Add(Kind::kAcknowledgedCommit, "a", 5, 2);
  Add(Kind::kFetch, "b", 3, 4);
  EXPECT_THAT(Violations(), IsEmpty());
  Add(Kind::kAcknowledgedCommit, "b", 7, 6);
  Add(Kind::kFetch, "c", 3, 8);
  EXPECT_THAT(Violations(), testing::SizeIs(1));
}

TEST_F(GroupCheckersTest, ASettledGroupOwnsEverySubscribedPartitionOnce) {
  const auto find = [](std::set<TopicPartition> of_a, std::set<TopicPartition> of_b, bool balanced) {
    return FindUnsettledAssignment({{"a", {"t"}, of_a}, {"b", {"t"}, of_b}}, {{"t", 2}, {"other", 1}},
                                   balanced);
  };
  EXPECT_EQ(find({Partition(0)}, {Partition(1)}, true), "");
  EXPECT_EQ(find({Partition(0)}, {}, false), "t-1 has no owner");
  EXPECT_EQ(find({Partition(0), Partition(1)}, {Partition(1)}, false), "b should not own t-1");
  EXPECT_EQ(find({Partition(0), Partition(1)}, {Partition(2)}, false), "b should not own t-2");
  EXPECT_EQ(find({Partition(0), Partition(1)}, {}, false), "");
  EXPECT_EQ(find({Partition(0), Partition(1)}, {}, true), "a owns 2 partitions, but b owns 0");
  EXPECT_EQ(FindUnsettledAssignment({{"a", {"t"}, {}}, {"b", {}, {Partition(0)}}}, {{"t", 1}}, false),
            "b should not own t-0");
}

TEST_F(GroupCheckersTest, ABacklogRemainsUntilTheRecordsAreProcessedAndCommitted) {
  Add(Kind::kAcknowledgedCommit, "a", 5, 0);
  EXPECT_EQ(FindBacklog(history_, Partition(0), 5),
            "t-0 has 5 records, of which 0 are processed and 5 are committed");
  partition_.processed = {{"a", 0, 6}};
  EXPECT_EQ(FindBacklog(history_, Partition(0), 5), "");
  EXPECT_NE(FindBacklog(history_, Partition(0), 6), "");
}

}  // namespace
}  // namespace dohle::sim::groups
