// Tests the group requests of the coordinator in the simulator.
#include <gtest/gtest.h>

#include "broker/coordinator/state/group_limits.h"
#include "broker/coordinator/testing/coordinator_fixture.h"
#include "lib/kafka/group_partition.h"

namespace dohle::coordinator {
namespace {

using GroupCoordinatorTest = CoordinatorFixture;

TEST_F(GroupCoordinatorTest, RunsFullGroupLifecycle) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  kafka::JoinGroupRequest join = NewMember();
  const RequestOrigin origin{"c", "/127.0.0.1"};
  kafka::JoinGroupResponse first = Do(coordinator_->JoinGroup(origin, join, 9));
  ASSERT_EQ(first.error_code, Code(ErrorCode::kMemberIdRequired));
  join.member_id = first.member_id;
  const env::MonotonicTime before = world_.now();
  const kafka::JoinGroupResponse joined = Do(coordinator_->JoinGroup(origin, join, 9));
  ASSERT_EQ(joined.error_code, 0);
  EXPECT_EQ(joined.generation_id, 1);
  EXPECT_GE(world_.now() - before, absl::Milliseconds(100)) << "the initial delay";
  kafka::SyncGroupRequest sync;
  sync.group_id = "g";
  sync.generation_id = 1;
  sync.member_id = joined.member_id;
  EXPECT_EQ(Do(coordinator_->SyncGroup(sync, 5)).error_code, Code(ErrorCode::kInconsistentGroupProtocol));
  sync.assignments.push_back({joined.member_id, "mine"});
  const kafka::SyncGroupResponse synced = Do(coordinator_->SyncGroup(sync, 3));
  EXPECT_EQ(synced.error_code, 0);
  EXPECT_EQ(synced.assignment.view(), "mine");
  // The member survives when the shard is reloaded from the log.
  ResignAll(2);
  ElectAll(3);
  world_.RunFor(absl::Seconds(1));
  std::vector<std::string_view> ids = {"g", "nobody"};
  kafka::DescribeGroupsResponse described = Do(coordinator_->DescribeGroups(ids, 6));
  ASSERT_EQ(described.groups.size(), 2u);
  const auto& g = described.groups[0].group_id.view() == "g" ? described.groups[0] : described.groups[1];
  EXPECT_EQ(g.group_state.view(), "Stable");
  ASSERT_EQ(g.members.size(), 1u);
  EXPECT_EQ(g.members[0].member_assignment.view(), "mine");
  EXPECT_EQ(g.members[0].client_host.view(), "/127.0.0.1");
  // The member sends no heartbeats, so a timer expires its session.
  world_.RunFor(absl::Seconds(7));
  ids = {"g"};
  EXPECT_EQ(Do(coordinator_->DescribeGroups(ids, 6)).groups.at(0).group_state.view(), "Empty");
  EXPECT_EQ(Do(coordinator_->DeleteGroups(ids)).results.at(0).error_code, 0);
  EXPECT_EQ(Do(coordinator_->DeleteGroups(ids)).results.at(0).error_code, Code(ErrorCode::kGroupIdNotFound));
}

TEST_F(GroupCoordinatorTest, AVisitorSeesAllGroups) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  for (int i = 0; i < 300; ++i) EXPECT_EQ(CommitError(Commit("g" + std::to_string(i), i)), 0);
  std::map<std::string, int64_t> seen;
  const GroupCoordinator::GroupVisitor visitor = [&](PartitionIndex partition, const GroupView& view) {
    EXPECT_EQ(partition, coordinator_->PartitionFor(view.group.id()));
    ASSERT_EQ(view.offsets.size(), 1u);
    EXPECT_GT(view.offsets[0].committed->commit_timestamp_ms, 0);
    seen[view.group.id()] = view.offsets[0].committed->offset;
  };
  env::Spawn(*node_.env().executors[0], coordinator_->VisitGroups(visitor));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(seen.size(), 300u);
  EXPECT_EQ(seen["g77"], 77);
}

TEST_F(GroupCoordinatorTest, RefusesAMemberWhoseIdWouldBeTooLong) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const std::string longest(32'730, 'x');
  const std::string too_long = longest + "x";
  kafka::JoinGroupRequest join = NewMember();
  EXPECT_EQ(Do(coordinator_->JoinGroup({longest, "/a"}, join, 9)).member_id.size(), 32'767u);
  EXPECT_EQ(Do(coordinator_->JoinGroup({too_long, "/a"}, join, 2)).error_code,
            Code(ErrorCode::kUnknownServerError));
  join.group_instance_id = kafka::Text(too_long);
  EXPECT_EQ(Do(coordinator_->JoinGroup({"c", "/a"}, join, 9)).error_code,
            Code(ErrorCode::kUnknownServerError));
}

TEST_F(GroupCoordinatorTest, GroupsWhoseTombstonesExceedABatchAreDeletedAndExpire) {
  config_.offsets_retention_minutes = 5;
  Start();
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.max_batch_bytes = 100'000;
  std::vector<std::string> ids;
  for (int i = 0; i < 120; ++i) {
    ids.push_back(std::string(30'000, 'g') + std::to_string(i));
    for (int32_t partition = 0; partition < 3; ++partition)
      ASSERT_EQ(CommitError(Commit(ids.back(), 1, partition)), 0);
  }
  const kafka::DeleteGroupsResponse deleted = Do(coordinator_->DeleteGroups({ids.begin(), ids.begin() + 60}));
  ASSERT_EQ(deleted.results.size(), 60u);
  for (const auto& result : deleted.results) EXPECT_EQ(result.error_code, 0);
  world_.RunFor(absl::Minutes(11));
  EXPECT_EQ(coordinator_->Stats().memory_bytes, 0u);
}

TEST(GroupPartition, MatchesJavaStringHash) {
  // The expected values come from java.lang.String.hashCode().
  EXPECT_EQ(kafka::JavaHash(""), 0);
  EXPECT_EQ(kafka::JavaHash("a"), 97);
  EXPECT_EQ(kafka::JavaHash("polygenelubricants"), INT32_MIN);
  EXPECT_EQ(kafka::JavaHash("\xc3\xa4"), 228);                         // One UTF-16 code unit.
  EXPECT_EQ(kafka::JavaHash("\xf0\x9f\x90\xa6"), 55357 * 31 + 56358);  // A surrogate pair.
  EXPECT_EQ(kafka::PartitionForGroup("polygenelubricants", 50), PartitionIndex(0));
  // Apache Kafka stored these groups in partition 3 of 5.
  EXPECT_EQ(kafka::PartitionForGroup("g-classic", 5), PartitionIndex(3));
  EXPECT_EQ(kafka::PartitionForGroup("g-new", 5), PartitionIndex(3));
}

}  // namespace

}  // namespace dohle::coordinator
