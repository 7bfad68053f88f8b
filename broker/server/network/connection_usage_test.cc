#include "broker/server/network/connection_usage.h"

#include <gtest/gtest.h>

#include "lib/kafka/messages/api_keys.h"

namespace dohle::server {
namespace {

constexpr TopicId kGrownTopic{1, 1};
constexpr TopicId kUnchangedTopic{1, 2};

TEST(ConnectionUsageTest, EndsOnlyTheKnownClientsOfTheTopic) {
  ConnectionUsage usage;
  usage.OnProduce(kUnchangedTopic, /*idempotent=*/true);
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, true}, "librdkafka"));
  usage.OnRead(kGrownTopic);
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, false}, "apache-kafka-java"));
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false}, "other"));
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, true}, "other"));
}

TEST(ConnectionUsageTest, OnlyJavaAndLibrdkafkaWithAcksFollowAGrowth) {
  ConnectionUsage usage;
  EXPECT_TRUE(usage.FollowsKeyGrowth("apache-kafka-java"));
  EXPECT_TRUE(usage.FollowsKeyGrowth("confluent-kafka-python"));
  for (const char* software : {"", "kgo", "sarama"}) EXPECT_FALSE(usage.FollowsKeyGrowth(software));
  usage.OnProduceWithoutAcks();
  EXPECT_FALSE(usage.FollowsKeyGrowth("apache-kafka-java"));
}

TEST(ConnectionUsageTest, NeverEndsAProducerThatCouldLoseASend) {
  ConnectionUsage usage;
  usage.OnProduce(kGrownTopic, /*idempotent=*/true);
  for (const char* software : {"", "sarama", "kafka-python"})
    EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, true}, software)) << software;
  usage.OnProduceWithoutAcks();
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, true}, "apache-kafka-java"));
}

TEST(ConnectionUsageTest, SparesAConnectionWhoseRequestsMayNotBeRepeated) {
  ConnectionUsage admin;
  admin.OnRead(kGrownTopic);
  admin.OnRequest(static_cast<int16_t>(kafka::ApiKey::kCreatePartitions));
  EXPECT_FALSE(admin.ShouldEnd({kGrownTopic, true}, "apache-kafka-java"));

  ConnectionUsage producer;
  producer.OnRead(kGrownTopic);
  producer.OnProduce(kUnchangedTopic, /*idempotent=*/false);
  EXPECT_FALSE(producer.ShouldEnd({kGrownTopic, true}, "apache-kafka-java"));
  producer.OnProduce(kGrownTopic, /*idempotent=*/false);
  EXPECT_FALSE(producer.ShouldEnd({kGrownTopic, false}, "apache-kafka-java"));
  EXPECT_TRUE(producer.ShouldEnd({kGrownTopic, true}, "apache-kafka-java"));
}

TEST(ConnectionUsageTest, AnOrdinaryGrowthEndsTheDefaultProducersThatLoseNothing) {
  ConnectionUsage usage;
  usage.OnProduce(kGrownTopic, /*idempotent=*/true);
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, false}, "kgo"));
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, false}, "librdkafka"));
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false}, "sarama"));
  usage.OnProduceWithoutAcks();
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false}, "librdkafka"));
}

TEST(ConnectionUsageTest, AnOrdinaryGrowthSparesEveryProducerThatMayNotRetry) {
  for (const char* software : {"librdkafka", "apache-kafka-java", "kgo"}) {
    ConnectionUsage usage;
    usage.OnRead(kGrownTopic);
    EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false}, software)) << software;
    usage.OnProduce(kGrownTopic, /*idempotent=*/false);
    EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false}, software)) << software;
  }
}

TEST(ConnectionUsageTest, OneBrokerKeepsTheConnectionsOfLibrdkafkaUnlessRecordsWouldBeLate) {
  ConnectionUsage usage;
  usage.OnRequest(static_cast<int16_t>(kafka::ApiKey::kFetch));
  usage.OnRead(kGrownTopic);
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, false, false}, "librdkafka"));
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, false, true}, "apache-kafka-java"));
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, true, true}, "confluent-kafka-go"));
  usage.OnProduce(kGrownTopic, /*idempotent=*/true);
  EXPECT_FALSE(usage.ShouldEnd({kGrownTopic, false, true}, "librdkafka"));
  EXPECT_TRUE(usage.ShouldEnd({kGrownTopic, true, true}, "librdkafka"));
}

}  // namespace
}  // namespace dohle::server
