#include "broker/server/monitoring/partition_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/testing/test_sanitized.h"
#include "tests/support/processor_time.h"

namespace dohle::server {
namespace {

// Formats topics of ten partitions. This broker leads the even ones, and only the very first lacks replicas.
std::string FormatTopics(int topics) {
  metadata::MetadataImage image;
  std::vector<PartitionSample> samples;
  for (int t = 0; t < topics; ++t) {
    metadata::TopicImage topic;
    topic.id = TopicId(1, t);
    for (int i = 0; i < 10; ++i) {
      metadata::PartitionRegistration registration;
      registration.replicas = registration.isr = {NodeId(1), NodeId(2), NodeId(3)};
      if (samples.empty()) registration.isr = {NodeId(1)};
      topic.partitions.Set(PartitionIndex(i), registration);
      PartitionSample& sample = samples.emplace_back();
      sample.partition = {"topic-" + std::to_string(t), PartitionIndex(i)};
      sample.topic_id = topic.id;
      sample.size_bytes = (samples.size() - 1) * 100;
      sample.leader = i % 2 == 0;
      sample.min_insync_replicas = 2;
    }
    image.topics.by_id.Set(topic.id, topic);
  }
  samples[0].retention = {.limit_seconds = 60, .expiry_time_seconds = 1002.5};
  samples[0].oldest_transaction_timestamp_ms = 599'999;
  samples[2].oldest_transaction_timestamp_ms = 600'000;
  metrics::Exposition out;
  WritePartitionMetrics(samples, image, /*now_ms=*/1'000'000, /*max_transaction_ms=*/100'000, out);
  return out.Take();
}

TEST(PartitionMetricsTest, WritesSeriesThatDashboardsQuery) {
  const std::string text = FormatTopics(60);
  for (const char* line : {
           "kafka_log_log_size{topic=\"topic-59\",partition=\"9\"} 59900\n",
           "kafka_cluster_partition_underminisr{topic=\"topic-0\",partition=\"0\"} 1\n",
           "kafka_cluster_partition_underminisr{topic=\"topic-0\",partition=\"2\"} 0\n",
           "kafka_topic_partitions{topic=\"topic-7\"} 10\n",
           "kafka_server_replicamanager_leadercount 300\n",
           "kafka_server_replicamanager_partitioncount 600\n",
           "kafka_server_replicamanager_underreplicatedpartitions 1\n",
           "kafka_server_replicamanager_partitionswithlatetransactionscount 1\n",
           "dohle_partition_retention_headroom_seconds{topic=\"topic-0\",partition=\"0\"} 3\n",
           "dohle_topic_retention_seconds{topic=\"topic-0\"} 60\n",
       }) {
    EXPECT_THAT(text, ::testing::HasSubstr(line));
  }
}

// The limit applies to processor time. It is far above the usual value, so that a slow machine passes.
TEST(PartitionMetricsTest, FormatsTenThousandPartitionsQuickly) {
  if (kSanitized) GTEST_SKIP() << "Sanitizers dominate the measured time.";
  const double start_s = ProcessorSeconds();
  FormatTopics(1000);
  EXPECT_LT(ProcessorSeconds() - start_s, 5);
}

}  // namespace
}  // namespace dohle::server
