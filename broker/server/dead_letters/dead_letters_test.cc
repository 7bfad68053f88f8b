#include "broker/server/dead_letters/dead_letters.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "fmt/format.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class DeadLettersTest : public testing::Test {
 protected:
  // Appends a batch with the given values by offset. The key of a record is "k" and its offset.
  void Append(const std::map<int64_t, std::string>& values, kafka::Codec codec = kafka::Codec::kNone) {
    kafka::RecordBatchBuilder builder({.base_offset = Offset(values.begin()->first), .codec = codec});
    const kafka::RecordHeader headers[] = {{"own", "header"}};
    for (const auto& [offset, value] : values)
      builder.AppendAt(Offset(offset), 1, fmt::format("k{}", offset), value, headers);
    log_ += *builder.Build();
  }
  StatusOr<std::vector<DeadLetterBatch>> Build(int64_t first, int64_t last, int64_t copy_from = 0) {
    const share::DeadLetterRange ranges[] = {{Offset(first), Offset(last), 2, true}};
    return BuildDeadLetters({"workers", {"jobs", PartitionIndex(4)}, ranges, Offset(copy_from), log_}, topic_,
                            1 << 20, 77);
  }
  // Returns the letters as "partition:offset:key:value".
  std::vector<std::string> Letters(int64_t first, int64_t last, int64_t copy_from = 0) {
    const std::vector<DeadLetterBatch> batches = *Build(first, last, copy_from);
    std::vector<std::string> letters;
    for (const DeadLetterBatch& batch : batches) {
      EXPECT_LE(batch.bytes.size(), topic_.max_batch_bytes);
      const kafka::RecordBatchView view(batch.bytes);
      int64_t covered = 0;
      for (const share::DeadLetterRange& range : batch.ranges) covered += range.size();
      EXPECT_EQ(covered, view.record_count());
      auto reader = kafka::RecordReader::Open(view, 1 << 20);
      for (kafka::Record record; reader->Next(&record);) {
        letters.push_back(fmt::format("{}:{}:{}:{:.3}", batch.partition.value(),
                                      *record.headers.Decode()[2].value, record.key.value_or("-"),
                                      record.value.value_or("-")));
      }
    }
    return letters;
  }

  DeadLetterTopic topic_{.partitions = 3, .max_batch_bytes = 10'000};
  std::string log_;
};

TEST_F(DeadLettersTest, ALetterHasTheHeadersOfApacheKafkaAndTheCurrentTime) {
  Append({{5, "a"}});
  const DeadLetterBatch batch = Build(5, 5)->front();
  auto reader = kafka::RecordReader::Open(kafka::RecordBatchView(batch.bytes), 1 << 20);
  kafka::Record record;
  ASSERT_TRUE(reader->Next(&record));
  EXPECT_EQ(record.timestamp_ms, 77);
  const std::vector<kafka::RecordHeader> expected{
      {"__dlq.errors.topic", "jobs"},       {"__dlq.errors.partition", "4"},
      {"__dlq.errors.offset", "5"},         {"__dlq.errors.group", "workers"},
      {"__dlq.errors.delivery.count", "2"}, {"__dlq.errors.message", "Offset rejected by client."}};
  EXPECT_EQ(record.headers.Decode(), expected);
}

TEST_F(DeadLettersTest, AMissingOrHugeRecordGetsOnlyHeaders) {
  Append({{1, "a"}, {3, "b"}}, kafka::Codec::kGzip);
  Append({{5, std::string(10'000, 'x')}, {6, "c"}, {7, "d"}});
  EXPECT_THAT(Letters(0, 6, /*copy_from=*/1),
              ElementsAre("1:0:-:-", "1:1:k1:a", "1:2:-:-", "1:3:k3:b", "1:4:-:-", "1:5:-:-", "1:6:k6:c"));
}

TEST_F(DeadLettersTest, TheLettersEndWithTheReadOrTheBatchSize) {
  Append({{0, std::string(9000, 'a')}, {1, std::string(4000, 'b')}, {2, "c"}});
  EXPECT_THAT(Letters(0, 9), ElementsAre("1:0:k0:aaa"));
  EXPECT_THAT(Letters(1, 9), ElementsAre("1:1:k1:bbb", "1:2:k2:c"));
}

TEST_F(DeadLettersTest, ADamagedBatchIsNeverCopied) {
  Append({{0, "a"}});
  Append({{1, "b"}});
  log_.back() ^= 1;
  EXPECT_THAT(Letters(0, 1), ElementsAre("1:0:k0:a"));
  EXPECT_TRUE(absl::IsDataLoss(Build(1, 1).status()));
}

TEST_F(DeadLettersTest, ALetterWithoutAKeyDoesNotEndangerOthersInACompactedTopic) {
  topic_.compacted = true;
  Append({{0, "a"}, {2, "b"}});
  EXPECT_EQ(Build(0, 2)->size(), 2U);
  EXPECT_THAT(Letters(0, 2), ElementsAre("1:1:-:-", "1:0:k0:a", "1:2:k2:b"));
}

TEST_F(DeadLettersTest, ATopicThatKeepsTheOrderOfKeysGetsEachKeyInItsPartition) {
  topic_.partitioner = kafka::Partitioner::kMurmur2;
  for (int64_t offset = 0; offset < 9; ++offset) Append({{offset, "a"}});
  const std::vector<std::string> letters = Letters(0, 8);
  for (int offset = 0; offset < 9; ++offset) {
    const uint32_t partition = kafka::KeyHash(*topic_.partitioner, fmt::format("k{}", offset)) % 3;
    EXPECT_THAT(letters, testing::Contains(fmt::format("{0}:{1}:k{1}:a", partition, offset)));
  }
}

TEST(DeadLetterRefusalTest, TheTopicNeedsThePrefixAndMustOptIn) {
  kafka::BrokerSettings broker;
  kafka::TopicSettings topic;
  EXPECT_THAT(std::string(DeadLetterRefusal("dlq.a", nullptr, broker)), HasSubstr("does not exist"));
  broker.errors_deadletterqueue_auto_create_topics_enable = true;
  EXPECT_EQ(DeadLetterRefusal("dlq.a", nullptr, broker), "");
  EXPECT_THAT(std::string(DeadLetterRefusal("dlq.a", &topic, broker)), HasSubstr("group.enable=true"));
  topic.errors_deadletterqueue_group_enable = true;
  EXPECT_EQ(DeadLetterRefusal("dlq.a", &topic, broker), "");
  EXPECT_THAT(std::string(DeadLetterRefusal("a", &topic, broker)), HasSubstr("prefix"));
  broker.errors_deadletterqueue_topic_name_prefix = "";
  EXPECT_EQ(DeadLetterRefusal("a", &topic, broker), "");
  EXPECT_NE(DeadLetterRefusal("__a", &topic, broker), "");
  EXPECT_NE(DeadLetterRefusal("", &topic, broker), "");
}

}  // namespace
}  // namespace dohle::server
