// Tests the loading of damaged consumer groups, and of groups of an unknown kind.
#include <gtest/gtest.h>

#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/testing/consumer_text.h"
#include "broker/coordinator/testing/shard_harness.h"
#include "broker/coordinator/testing/shard_text.h"
#include "lib/kafka/codec.h"

namespace dohle::coordinator {
namespace {

Record OpaqueRecord(int16_t type, std::string_view group_id, std::string_view member_id = "") {
  kafka::Writer key;
  key.Int16(type);
  key.String(group_id, false);
  if (!member_id.empty()) key.String(member_id, false);
  return {key.Finish().bytes, "opaque"};
}

class ConsumerReplayTest : public testing::Test {
 protected:
  void AppendMember(std::string_view id, std::string_view partitions,
                    std::optional<std::string> instance_id = {}) {
    ConsumerMember member;
    member.id = id;
    member.metadata.topics = {"t1"};
    member.metadata.instance_id = std::move(instance_id);
    member.current.epoch = 5;
    for (const AssignedPartition& partition : ParsePartitionSet(partitions))
      member.current.assigned.push_back({partition, 5});
    harness_.AppendToLog(MemberRecord("g", member));
    harness_.AppendToLog(GroupEpochRecord("g", 5, 0));
    harness_.AppendToLog(TargetRecord("g", id, ParsePartitionSet(partitions)));
    harness_.AppendToLog(TargetEpochRecord("g", 5, 0));
    harness_.AppendToLog(CurrentAssignmentRecord("g", member));
  }
  void AppendOffset() { harness_.AppendToLog(OffsetRecord("g", "t1", 0, {})); }

  static constexpr std::string_view kRemovalOfA =
      "  > current g a tombstone\n  > target g a tombstone\n  > member g a tombstone\n"
      "  > group-epoch g 6\n  > target-epoch g 5\n";
  ShardHarness harness_{GroupConfig()};
};

TEST_F(ConsumerReplayTest, AnUnreadableRecordRemovesOnlyItsMember) {
  AppendOffset();
  AppendMember("a", "t1-0+t1-1");
  AppendMember("b", "t1-2+t1-3");
  harness_.AppendToLog(OpaqueRecord(kCurrentAssignmentRecordType, "g", "a"));
  harness_.tolerate_unreadable_records();
  EXPECT_EQ(harness_.Run("reload"), kRemovalOfA);
  EXPECT_TRUE(harness_.Run("consume member=a epoch=5").starts_with("consume: UNKNOWN_MEMBER_ID"));
  EXPECT_TRUE(harness_.Run("consume member=b epoch=5").ends_with("[t1-0+t1-1+t1-2+t1-3]\n"));
  EXPECT_EQ(harness_.Run("fetch"), "fetch: fetched NONE t1-0=0\n");
}

TEST_F(ConsumerReplayTest, TheNewerClaimOfAPartitionWins) {
  AppendMember("a", "t1-0+t1-1");
  AppendMember("b", "t1-1");
  EXPECT_EQ(harness_.Run("reload"), kRemovalOfA);
}

TEST_F(ConsumerReplayTest, TheNewerClaimOfAnInstanceIdWins) {
  AppendMember("a", "t1-0", "i");
  AppendMember("b", "t1-1", "i");
  EXPECT_EQ(harness_.Run("reload"), kRemovalOfA);
}

// Apache Kafka 4.3.1 fails to load these logs (KAFKA-21117).
TEST_F(ConsumerReplayTest, TheNewestRecordDecidesTheTypeOfAGroup) {
  ClassicGroup classic("g", 0);
  classic.Restore(3, "consumer", std::nullopt, std::nullopt, 0, GroupState::kEmpty);
  harness_.AppendToLog(GroupRecord(classic, {}));
  AppendMember("a", "t1-0");
  EXPECT_EQ(harness_.Run("reload"), "");
  EXPECT_EQ(harness_.Run("list"), "g consumer Stable consumer\n");
  harness_.AppendToLog(GroupRecord(classic, {}));
  EXPECT_EQ(harness_.Run("reload"), "");
  EXPECT_EQ(harness_.Run("list"), "g consumer Empty classic\n");
  harness_.Run("delete-groups groups=g");
  harness_.Run("reload");
  EXPECT_EQ(harness_.Run("list"), "");
}

TEST_F(ConsumerReplayTest, GroupsOfAnUnknownKindNeverExpire) {
  harness_.tolerate_unreadable_records();
  harness_.AppendToLog(OpaqueRecord(99, "future"));
  harness_.AppendToLog(OffsetRecord("future", "t1", 0, {}));
  harness_.AppendToLog(OffsetRecord("simple", "t1", 0, {}));
  harness_.Run("reload");
  EXPECT_EQ(harness_.Run("advance ms=700000000"),
            "  > offset simple t1-0 tombstone\n  > group simple tombstone\n");
  EXPECT_EQ(harness_.Run("list"), "future  Empty classic\n");
}

}  // namespace
}  // namespace dohle::coordinator
