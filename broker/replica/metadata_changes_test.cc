#include "broker/replica/metadata_changes.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_replica_set.h"

namespace dohle::replica {
namespace {

class MetadataChangesTest : public ReplicaSetTest {
 protected:
  // Publishes a topic of which this broker has the partitions 0 and 1, but not 2.
  void SetUp() override {
    Assign(0, {kSelf}, kSelf);
    Assign(1, {kSelf, kTwo}, kSelf);
    Assign(2, {kTwo}, kTwo);
    Publish();
  }
  // Returns the update that the next Publish() would apply.
  metadata::MetadataUpdate NextUpdate() {
    metadata::MetadataUpdate update;
    update.before = published_;
    update.after = image_;
    update.changes = changes_;
    return update;
  }
};

TEST_F(MetadataChangesTest, ListsOnlyPartitionsOfThisBroker) {
  Change(1);
  Change(2);
  const metadata::MetadataUpdate update = NextUpdate();
  const std::vector<AssignedPartition> changed = ChangedPartitions(update, kSelf, /*all=*/false);
  ASSERT_EQ(changed.size(), 1U);
  EXPECT_EQ(changed.front().partition, PartitionIndex(1));
  EXPECT_EQ(ChangedPartitions(update, kSelf, /*all=*/true).size(), 2U);
}

TEST_F(MetadataChangesTest, FindsReassignedAndDeletedPartitions) {
  Assign(1, {kTwo}, kTwo);
  EXPECT_EQ(RemovedPartitions(NextUpdate(), kSelf, *partitions_), std::vector{Find(1)});
  Delete(kTopic, "t");
  EXPECT_EQ(RemovedPartitions(NextUpdate(), kSelf, *partitions_), partitions_->All());
}

TEST_F(MetadataChangesTest, ALogBelongsToATopicUnlessItHasAnotherId) {
  const TopicPartition own{"t", PartitionIndex(0)};
  EXPECT_EQ(TopicIdOfLog(*image_, kSelf, own, kTopic), kTopic);
  EXPECT_EQ(TopicIdOfLog(*image_, kSelf, own, TopicId()), kTopic);
  EXPECT_FALSE(TopicIdOfLog(*image_, kSelf, own, kAgain).has_value());
  EXPECT_FALSE(TopicIdOfLog(*image_, kSelf, {"t", PartitionIndex(2)}, kTopic).has_value());
}

}  // namespace
}  // namespace dohle::replica
