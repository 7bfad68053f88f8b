#include "operator/reconcile/observe/scraping/broker_page.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

BrokerPage ParsePage(std::string_view text, size_t piece_size = 7) {
  BrokerPage page;
  MetricsParser parser = BrokerPageParser(&page);
  for (size_t at = 0; at < text.size(); at += piece_size) parser.Feed(text.substr(at, piece_size));
  parser.Finish();
  return page;
}

TEST(BrokerPageTest, ReadsWhetherReplicasAreDamaged) {
  EXPECT_TRUE(ParsePage("dohle_log_damaged_replicas 2\n").has_damaged_replicas);
  EXPECT_FALSE(ParsePage("dohle_log_damaged_replicas 0\n").has_damaged_replicas);
}

TEST(BrokerPageTest, ReadsTheOrderOfKeys) {
  const BrokerPage page =
      ParsePage(R"(dohle_partition_matching_keys{topic="t",partition="0",partitioner="fnv1a"} 5
dohle_partition_matching_keys{topic="t",partition="1",partitioner="fnv1a"} 7
dohle_partition_matching_keys{topic="t",partition="0",partitioner="crc32"} -1
dohle_partition_matching_keys{topic="t",partition="1",partitioner="crc32"} 7
dohle_partition_late_records_total{topic="t",partition="1"} 4000
dohle_partition_producer_at_risk{topic="t",partition="1",client_id="sarama"} 1
dohle_consumergroup_withheld_partition{consumergroup="g",topic="t",partition="3"} 1
)");
  const KeyOrderMeasurement& order = page.key_orders.at("t");
  EXPECT_EQ(order.partitions, 2);
  EXPECT_EQ(order.matching_keys, (std::array{0, kafka::kKeysMismatch, 12}));
  EXPECT_EQ(order.late_records, 4000);
  EXPECT_TRUE(order.producers_at_risk.contains("sarama"));
  EXPECT_EQ(order.withheld.at({3, "g"}), 1);
}

TEST(BrokerPageTest, ReadsAPageThatIsSplitAtAnyPosition) {
  constexpr std::string_view kText = R"(# TYPE process_cpu_seconds_total counter
process_cpu_seconds_total 12.5
process_cpu_seconds_total_of_another 99
process_start_time_seconds 1700000000.5
dohle_busy_seconds_total{resource="disk"} 1.5
dohle_busy_seconds_total{resource="processor"} 7
kafka_server_brokertopicmetrics_bytesin_total 107
kafka_server_brokertopicmetrics_bytesin_total{a="b,}",topic="x\"y"} 1e3 1700000000
kafka_server_brokertopicmetrics_bytesout_total{topic="t",} 5
dohle_partition_bytes_in_total{topic="t",partition="0"} 3
dohle_partition_bytes_out_total{topic="t",partition="1"} 4
dohle_partition_keys{topic="t",partition="0"} 0
dohle_partition_keys{topic="t",partition="1"} -1
dohle_partition_keys{topic="t",partition="2"} 1
dohle_consumergroup_start_offset{consumergroup="g",topic="t",partition="9"} 42)";
  for (size_t size = 1; size <= kText.size(); ++size) {
    const BrokerPage page = ParsePage(kText, size);
    EXPECT_EQ(page.cpu_seconds, 12.5);
    EXPECT_EQ(page.processor_busy_seconds, 7);
    EXPECT_EQ(page.disk_busy_seconds, 1.5);
    EXPECT_EQ(page.start_time_ms, 1'700'000'000'500);
    EXPECT_EQ(page.bytes_in, 107);
    EXPECT_EQ(page.bytes_out, std::nullopt);
    EXPECT_EQ(page.TopicOrEmpty("x\"y").bytes.in, 1000);
    EXPECT_EQ(page.start_offsets.at("g").at("t").at(9), 42);
    const BrokerPage::Topic& topic = page.TopicOrEmpty("t");
    EXPECT_EQ(topic.bytes.out, 5);
    ASSERT_EQ(topic.partitions.size(), 3u);
    EXPECT_EQ(topic.partitions.at(0).bytes.in, 3);
    EXPECT_EQ(topic.partitions.at(1).bytes.out, 4);
    for (const auto& [index, partition] : topic.partitions) EXPECT_EQ(partition.keyless, index == 0);
  }
}

// The operator charges two such pages for each of up to 100 brokers to a share of 256 MiB.
TEST(BrokerPageTest, APageWith1000TopicsIsSmall) {
  std::string text;
  for (int i = 0; i < 1000; ++i)
    text += "dohle_partition_keys{topic=\"topic-" + std::to_string(i) + "\",partition=\"0\"} 0\n";
  const BrokerPage page = ParsePage(text, text.size());
  EXPECT_GT(page.estimated_bytes, 1000 * (sizeof(BrokerPage::Topic) + sizeof(BrokerPage::Partition)));
  EXPECT_LT(page.estimated_bytes, size_t{350'000});
}

TEST(BrokerPageTest, IgnoresMalformedLines) {
  const std::string name = "kafka_server_brokertopicmetrics_bytesin_total";
  for (const char* rest :
       {"{", "{}", "{} 5", "{topic} 5", "{topic=\"} 5", "{topic=\"a\"", "{topic=\"a\"}", "{topic=\"a\"} x",
        "{topic=\"a\"} -1", "{topic=\"a\"} NaN", "{topic=\"a\"} +Inf", "{topic=\"\"} 5", "{topic=\"a\\"}) {
    EXPECT_TRUE(ParsePage(name + rest).topics.empty()) << rest;
    EXPECT_EQ(ParsePage(name + rest + "\n" + name + "{topic=\"b\"} 1\r\n").topics.size(), 1u) << rest;
  }
}

}  // namespace
}  // namespace dohle::reconcile
