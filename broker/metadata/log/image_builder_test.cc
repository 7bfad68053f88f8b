#include "broker/metadata/log/image_builder.h"

#include <gtest/gtest.h>

#include "broker/metadata/quorum/testing/test_quorum_log.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {
namespace {

class ImageBuilderTest : public QuorumLogFixture {
 protected:
  // Appends `count` topics in one batch as the leader, and seals them as one update.
  void AppendTopic(uint64_t first_number, uint64_t count = 1) {
    EncodedRecords records;
    for (uint64_t number = first_number; number < first_number + count; ++number) {
      kafka::TopicRecord record;
      record.name = "topic-" + std::to_string(number);
      record.topic_id = TopicId(7, number);
      records.push_back(kafka::EncodeMetadataRecord(std::move(record), 0));
    }
    ASSERT_TRUE(quorum_log.AppendRecords(records, LeaderEpoch(1), 0).ok());
    ASSERT_TRUE(images.ApplyAppended(records, 1, LeaderEpoch(1), 0).ok());
    images.Seal();
  }

  ImageBuilder images{quorum_log};
};

TEST_F(ImageBuilderTest, ReturnsOnlyCommittedUpdatesAndRewindsTheOthers) {
  ASSERT_TRUE(images.Load().ok());
  AppendTopic(1);
  AppendTopic(2);
  EXPECT_FALSE(images.Next(Offset(0), Offset(0), true).value());
  const std::optional<MetadataUpdate> first = images.Next(Offset(1), Offset(1), true).value();
  ASSERT_TRUE(first);
  EXPECT_TRUE(first->changes.everything);
  EXPECT_FALSE(images.Next(Offset(1), Offset(1), true).value());
  images.Rewind();
  EXPECT_EQ(images.image().topics.by_id.size(), 1u);
  const std::optional<MetadataUpdate> second = images.Next(Offset(2), Offset(2), false).value();
  ASSERT_TRUE(second);
  EXPECT_EQ(second->before, first->after);
  EXPECT_EQ(second->changes.created_topics.size(), 1u);
}

TEST_F(ImageBuilderTest, FirstImageContainsAllThatTheLeaderHasCommitted) {
  ASSERT_TRUE(images.Load().ok());
  AppendTopic(1);
  AppendTopic(2);
  images.Rewind();
  EXPECT_FALSE(images.Next(Offset(1), std::nullopt, false).value());
  EXPECT_FALSE(images.Next(Offset(1), Offset(2), false).value());
  EXPECT_EQ(images.Next(Offset(2), Offset(2), false).value().value().after->topics.by_id.size(), 2u);
}

TEST_F(ImageBuilderTest, WaitsWhileTheHighWatermarkIsInsideABatch) {
  ASSERT_TRUE(images.Load().ok());
  AppendTopic(1);
  AppendTopic(2, /*count=*/3);
  images.Rewind();
  ASSERT_TRUE(images.Next(Offset(1), Offset(1), false).value());
  const StatusOr<std::optional<MetadataUpdate>> inside = images.Next(Offset(3), Offset(3), false);
  ASSERT_TRUE(inside.ok()) << inside.status();
  EXPECT_FALSE(*inside);
  EXPECT_EQ(images.Next(Offset(4), Offset(4), false).value().value().after->topics.by_id.size(), 4u);
}

}  // namespace
}  // namespace dohle::metadata
