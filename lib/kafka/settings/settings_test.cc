#include "lib/kafka/settings/settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "lib/kafka/settings/config_def.h"

namespace dohle::kafka {
namespace {

TEST(Settings, FieldsStartWithTheDefaultsOfTheirRows) {
  const BrokerSettings broker;
  EXPECT_EQ(broker.offsets_topic_replication_factor, 3);
  EXPECT_EQ(broker.log_cleaner_io_max_bytes_per_second, std::numeric_limits<double>::max());
  EXPECT_EQ(broker.dohle_log_level, "info");
  EXPECT_TRUE(broker.log_dirs.empty());
  EXPECT_EQ(broker.topic_defaults.max_compaction_lag_ms, INT64_MAX);
  EXPECT_EQ(broker.topic_defaults.compression, CompressionPolicy::kProducer);
  EXPECT_TRUE(broker.topic_defaults.cleanup_delete);
  EXPECT_FALSE(broker.topic_defaults.cleanup_compact);
}

TEST(Settings, SetChangesOnlyTheNamedField) {
  TopicSettings topic;
  topic.Set("retention.ms", "5");
  topic.Set("retention_bytes", "6");
  topic.Set("preallocate", "true");
  TopicSettings expected;
  expected.retention_ms = 5;
  EXPECT_EQ(topic, expected);
}

TEST(Settings, FieldsAcceptEveryCanonicalDouble) {
  const ConfigKey& key = *FindBrokerKey("log.cleaner.io.max.bytes.per.second");
  BrokerSettings broker;
  for (const char* text : {"NaN", "-Infinity", "1e999", "4.9e-324", "-0", "0x1p3"}) {
    const std::string value = ParseConfigValue(key, text).value();
    broker.Set(key.name, value);
    EXPECT_EQ(JavaDouble(broker.log_cleaner_io_max_bytes_per_second), value);
  }
}

TEST(Settings, ATopicRowDeclaresItsBrokerSynonym) {
  const ConfigKey* key = FindBrokerKey("log.cleaner.max.compaction.lag.ms");
  ASSERT_NE(key, nullptr);
  EXPECT_EQ(key->mode, UpdateMode::kClusterWide);
  EXPECT_EQ(DefaultOf(*key), "9223372036854775807");
  EXPECT_FALSE(ParseConfigValue(*key, "0").ok());
  EXPECT_TRUE(key->Has(ConfigKey::kRetention));
}

TEST(Settings, ASynonymWithItsOwnRowKeepsItsColumns) {
  const ConfigKey& key = *FindBrokerKey("log.retention.hours");
  EXPECT_EQ(DefaultOf(key), "168");
  EXPECT_TRUE(key.read_only());
  EXPECT_TRUE(key.Has(ConfigKey::kRetention));
  EXPECT_THAT(key.Synonyms(), testing::ElementsAre("log.retention.ms", "log.retention.minutes", key.name));
}

}  // namespace
}  // namespace dohle::kafka
