#include "operator/reconcile/balancing/traffic_page.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

// Returns the lines that brokers of every version write for a partition of topic "t" that they lead.
std::string LeaderLogMetrics(int partition, int start, int end, int bytes) {
  return fmt::format(
      "kafka_log_log_size{{topic=\"t\",partition=\"{0}\"}} {3}\n"
      "kafka_topic_partition_current_offset{{topic=\"t\",partition=\"{0}\"}} {2}\n"
      "kafka_topic_partition_oldest_offset{{topic=\"t\",partition=\"{0}\"}} {1}\n",
      partition, start, end, bytes);
}

std::string TopicCounters(int in, int out) {
  return fmt::format(
      "kafka_server_brokertopicmetrics_bytesin_total 999999\n"
      "kafka_server_brokertopicmetrics_bytesin_total{{topic=\"t\"}} {}\n"
      "kafka_server_brokertopicmetrics_bytesout_total{{topic=\"t\"}} {}\n",
      in, out);
}

std::string CountedPartition(int partition, int in, int out) {
  return LeaderLogMetrics(partition, 0, 0, 0) +
         fmt::format(
             "dohle_partition_bytes_in_total{{topic=\"t\",partition=\"{0}\"}} {1}\n"
             "dohle_partition_bytes_out_total{{topic=\"t\",partition=\"{0}\"}} {2}\n",
             partition, in, out);
}

TrafficPage ParseInPieces(std::string_view text) {
  TrafficPageReader reader;
  for (size_t i = 0; i < text.size(); i += 7) reader.Feed(text.substr(i, 7));
  return reader.Finish();
}

// Returns "partition:in/out " for each sample between two pages that are 10 s apart.
std::string RatesText(const std::string& before, const std::string& after) {
  std::string text;
  for (const TrafficSample& s : TrafficBetween(ParseInPieces(before), ParseInPieces(after), 10))
    text += fmt::format("{}:{:g}/{:g} ", s.partition, s.traffic.in_bytes_per_second,
                        s.traffic.out_bytes_per_second);
  return text;
}

TEST(TrafficPageTest, UsesTheCountersOfEachPartition) {
  EXPECT_EQ(RatesText(CountedPartition(0, 100, 0) + CountedPartition(1, 0, 50),
                      CountedPartition(0, 1100, 0) + CountedPartition(1, 10, 9050)),
            "0:100/0 1:1/900 ");
}

TEST(TrafficPageTest, HasNoSampleAfterARestartOrALeaderChange) {
  EXPECT_EQ(RatesText(CountedPartition(0, 5000, 0), CountedPartition(0, 10, 0) + CountedPartition(1, 900, 0)),
            "");
  EXPECT_EQ(RatesText(TopicCounters(5000, 0) + LeaderLogMetrics(0, 0, 1, 10),
                      TopicCounters(10, 0) + LeaderLogMetrics(0, 0, 2, 20)),
            "");
  EXPECT_EQ(RatesText(TopicCounters(0, 0) + LeaderLogMetrics(0, 0, 0, 0) + LeaderLogMetrics(1, 0, 0, 0),
                      TopicCounters(900, 0) + LeaderLogMetrics(0, 0, 1, 10)),
            "");
}

TEST(TrafficPageTest, DividesTheTopicsBytesOfAnOlderBrokerByLogGrowth) {
  const std::string follower = "kafka_log_log_size{topic=\"t\",partition=\"2\"} 77777\n";
  EXPECT_EQ(RatesText(LeaderLogMetrics(0, 0, 0, 0) + LeaderLogMetrics(1, 0, 0, 0),
                      TopicCounters(1000, 2000) + LeaderLogMetrics(0, 0, 1, 900) +
                          LeaderLogMetrics(1, 0, 10, 100) + follower),
            "0:90/180 1:10/20 ");
}

TEST(TrafficPageTest, UsesOffsetsWhileRetentionShrinksALog) {
  EXPECT_EQ(RatesText(LeaderLogMetrics(0, 0, 100, 1000) + LeaderLogMetrics(1, 0, 0, 0),
                      TopicCounters(1000, 0) + LeaderLogMetrics(0, 140, 190, 500) +
                          LeaderLogMetrics(1, 0, 10, 100)),
            "0:90/0 1:10/0 ");
}

TEST(TrafficPageTest, IgnoresMalformedLines) {
  for (const char* value : {"NaN", "+Inf", "inf", "-1", ""}) {
    const std::string line = R"(kafka_topic_partition_current_offset{topic="t",partition="0"} )";
    EXPECT_TRUE(ParseInPieces(line + value).topics.empty()) << value;
  }
  EXPECT_TRUE(ParseInPieces("kafka_log_log_size{topic=\"\n" + std::string(100'000, '{')).topics.empty());
}

}  // namespace
}  // namespace dohle::reconcile
