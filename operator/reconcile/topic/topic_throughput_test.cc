#include "operator/reconcile/topic/topic_throughput.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

class TopicThroughputTest : public testing::Test {
 protected:
  // Adds a measurement of topic t, five seconds after the previous one.
  void Measure(const std::vector<std::optional<int64_t>>& ends, std::vector<BrokerCounters> brokers = {}) {
    kafka::lag::TopicBounds topic{"t", id_, {}};
    for (const std::optional<int64_t>& end : ends) {
      topic.partitions.push_back(end ? std::optional(kafka::lag::LogBounds{0, *end}) : std::nullopt);
    }
    now_ms_ += 5000;
    throughput_.Add(now_ms_, {topic}, std::move(brokers));
  }
  static BrokerCounters Page(std::string address, double bytes_in, int64_t start_time_ms = 1) {
    return {std::move(address), start_time_ms, {{"t", {bytes_in, 0}}}};
  }
  Throughput Rates() const { return throughput_.Of("t").value(); }

  TopicThroughput throughput_;
  TopicId id_{1, 1};
  int64_t now_ms_ = 1'000'000;
};

TEST_F(TopicThroughputTest, CountsNewPartitionsFromTheirStartAndFallsToZero) {
  Measure({1000, std::nullopt});
  EXPECT_FALSE(throughput_.Of("t").has_value());
  Measure({1050, 7000});
  EXPECT_EQ(Rates().records_in, 10) << "the first end of an old partition is only a base";
  Measure({1060, 7010, 30});
  EXPECT_EQ(Rates().records_in, 10);
  for (int i = 0; i < 3; ++i) Measure({1060, 7010, 30});
  EXPECT_EQ(Rates().records_in, 0);
}

TEST_F(TopicThroughputTest, ARecreatedTopicStartsAtZero) {
  Measure({1000});
  id_ = TopicId(2, 2);
  Measure({50});
  EXPECT_EQ(Rates().records_in, 10);
  throughput_.Add(now_ms_ + 5000, {}, {});
  EXPECT_FALSE(throughput_.Of("t").has_value());
}

TEST_F(TopicThroughputTest, StaysConstantThroughLeaderMovesAndRestarts) {
  Measure({0}, {Page("a", 9000), {"b", 1, {}}});
  Measure({0}, {Page("a", 9200), Page("b", 300)});
  EXPECT_EQ(Rates().bytes_in, 100) << "a broker that has just become a leader";
  Measure({0}, {Page("b", 800)});
  EXPECT_EQ(Rates().bytes_in, 100) << "a broker that has stopped";
  Measure({0}, {Page("c", 400, now_ms_), Page("b", 900)});
  EXPECT_EQ(Rates().bytes_in, 100) << "a broker that has restarted with a new address";
  Measure({0}, {Page("c", 500, now_ms_), Page("b", 900)});
  EXPECT_EQ(Rates().bytes_in, 100) << "a restarted broker whose counter has passed its old value";
  Measure({0}, {Page("d", 1e9), Page("b", 1400)});
  EXPECT_EQ(Rates().bytes_in, 100) << "an old process that is seen for the first time";
}

}  // namespace
}  // namespace dohle::reconcile
