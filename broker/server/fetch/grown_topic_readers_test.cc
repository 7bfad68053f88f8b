#include "broker/server/fetch/grown_topic_readers.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class GrownTopicReadersTest : public testing::Test {
 protected:
  static constexpr TopicId kOrders{1, 1};
  using Readers = std::map<std::pair<int32_t, std::string>, int64_t>;

  void Fetch(GrownTopicReaders::Connection& connection, const std::vector<FetchPartitionKey>& partitions) {
    if (!readers_.WantsReport(connection, now_)) return;
    readers_.Report(connection, "app", partitions, [this](std::string_view) { return may_read_; }, now_);
  }
  Readers Count() { return readers_.Count(now_).at(0).readers; }

  GrownTopicReaders readers_;
  GrownTopicReaders::Connection first_, second_;
  env::MonotonicTime now_{0};
  bool may_read_ = true;
};

TEST_F(GrownTopicReadersTest, CountsTheConnectionsThatAreStillFetching) {
  EXPECT_FALSE(readers_.WantsReport(first_, now_));
  readers_.OnGrowth(kOrders, "orders", 1, now_);
  Fetch(first_, {{"orders", {}, PartitionIndex(0)}, {"other", {}, PartitionIndex(0)}});
  Fetch(second_, {{"", kOrders, PartitionIndex(0)}, {"", kOrders, PartitionIndex(1)}});
  EXPECT_EQ(Count(), (Readers{{{0, "app"}, 2}, {{1, "app"}, 1}}));
  first_.reset();
  now_ = now_ + GrownTopicReaders::kReaderLifetime;
  Fetch(second_, {{"", kOrders, PartitionIndex(1)}});
  EXPECT_EQ(Count(), (Readers{{{1, "app"}, 1}}));
  second_.reset();
  EXPECT_EQ(Count(), Readers());
}

TEST_F(GrownTopicReadersTest, IgnoresAClientThatMayNotRead) {
  readers_.OnGrowth(kOrders, "orders", 1, now_);
  may_read_ = false;
  Fetch(first_, {{"orders", {}, PartitionIndex(0)}});
  EXPECT_EQ(Count(), Readers());
}

TEST_F(GrownTopicReadersTest, RemembersTheFirstOfSeveralGrowthsForADay) {
  readers_.OnGrowth(kOrders, "orders", 2, now_);
  readers_.OnGrowth(kOrders, "orders", 4, now_);
  EXPECT_EQ(readers_.Count(now_).at(0).partitions_before, 2);
  readers_.OnGrowth(TopicId(1, 2), "orders", 3, now_);
  EXPECT_EQ(readers_.Count(now_).at(0).partitions_before, 3) << "the topic has been recreated";
  now_ = now_ + GrownTopicReaders::kTopicLifetime;
  EXPECT_TRUE(readers_.Count(now_).empty());
  EXPECT_FALSE(readers_.WantsReport(first_, now_));
}

TEST_F(GrownTopicReadersTest, CountsAConsumerThatFetchesItsPartitionsInTurn) {
  readers_.OnGrowth(kOrders, "orders", 1, now_);
  for (const int32_t partition : {0, 1, 2, 0}) Fetch(first_, {{"orders", {}, PartitionIndex(partition)}});
  EXPECT_EQ(Count(), (Readers{{{0, "app"}, 1}, {{1, "app"}, 1}, {{2, "app"}, 1}}));
  EXPECT_FALSE(readers_.WantsReport(first_, now_));
}

TEST_F(GrownTopicReadersTest, ReportsNothingInsteadOfIncompleteCounts) {
  readers_.OnGrowth(kOrders, "orders", 1, now_);
  std::vector<FetchPartitionKey> flood;
  while (flood.size() <= GrownTopicReaders::kMaxEntries)
    flood.push_back({"", kOrders, PartitionIndex(static_cast<int32_t>(flood.size()))});
  Fetch(first_, flood);
  EXPECT_TRUE(readers_.Count(now_).empty());
}

}  // namespace
}  // namespace dohle::server
