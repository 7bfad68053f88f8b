// Tests the loading of damaged consumer groups, and of the groups that Dohle does not serve.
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

TEST_F(ConsumerReplayTest, GroupsThatAreNotServedNeverExpire) {
  harness_.tolerate_unreadable_records();
  AppendOffset();
  harness_.AppendToLog(OpaqueRecord(17, "g"));
  harness_.AppendToLog(OpaqueRecord(11, "share"));
  harness_.AppendToLog(OpaqueRecord(99, "future"));
  harness_.AppendToLog(OffsetRecord("future", "t1", 0, {}));
  harness_.AppendToLog(OffsetRecord("simple", "t1", 0, {}));
  harness_.Run("reload");
  EXPECT_EQ(harness_.Run("advance ms=700000000"),
            "  > offset simple t1-0 tombstone\n  > group simple tombstone\n");
  EXPECT_EQ(harness_.Run("list"),
            "future  Empty classic\ng streams Empty streams\nshare share Empty share\n");
  EXPECT_EQ(harness_.Run("join group=share"), "join: INCONSISTENT_GROUP_PROTOCOL member=\n");
  for (const std::string group : {"g", "share"}) {
    EXPECT_EQ(harness_.Run("consume member=m epoch=0 topics=t1 group=" + group),
              "consume: GROUP_ID_NOT_FOUND Group " + group + " is not a consumer group.\n");
  }
}

TEST_F(ConsumerReplayTest, AStreamsGroupIsReplacedOnlyAfterTheSessionsOfItsMembers) {
  AppendOffset();
  for (const int16_t type : std::initializer_list<int16_t>{17, 20, 23})
    harness_.AppendToLog(OpaqueRecord(type, "g"));
  for (const int16_t type : std::initializer_list<int16_t>{19, 21, 22})
    harness_.AppendToLog(OpaqueRecord(type, "g", "m"));
  harness_.Run("reload");
  EXPECT_EQ(harness_.Run("join"), "join: INCONSISTENT_GROUP_PROTOCOL member=\n");
  EXPECT_EQ(harness_.Run("delete-groups groups=g"), "delete-groups: deleted g=NON_EMPTY_GROUP\n");
  harness_.Run("advance ms=60000");
  const size_t first = harness_.log().size();
  harness_.Run("join");
  std::vector<int16_t> types;
  for (size_t i = first; i < harness_.log().size(); ++i)
    types.push_back(kafka::CoordinatorRecordType(harness_.log()[i].record.key));
  EXPECT_EQ(types, (std::vector<int16_t>{22, 21, 20, 19, 17, 23, 2})) << "Apache Kafka needs this order";
  EXPECT_EQ(harness_.Run("fetch"), "fetch: fetched NONE t1-0=0\n");
}

}  // namespace
}  // namespace dohle::coordinator
