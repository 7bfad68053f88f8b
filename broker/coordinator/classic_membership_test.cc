// Tests the three parts of the classic protocol on a bare ShardCore. The transcripts in testdata/ cover their
// responses in detail.
#include <gtest/gtest.h>

#include "broker/coordinator/classic/classic_join.h"
#include "broker/coordinator/classic/classic_sync.h"
#include "broker/coordinator/testing/shard_harness.h"

namespace dohle::coordinator {
namespace {

class ClassicProtocolTest : public testing::Test {
 protected:
  // Creates the group "g" with one member, which has joined the first generation and has not synced yet.
  ClassicProtocolTest() {
    kafka::JoinGroupRequest request;
    request.group_id = "g";
    request.session_timeout_ms = 10'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", "x"});
    join_.Join({1, 3, "c", "/a"}, request);
    core_.OnWritten(core_.TakeEffects().writes.at(0).position, 0);
    core_.now.monotonic = core_.timers.Next();
    membership_.OnTimer(group(), core_.timers.PopDue(core_.now.monotonic).value());
    joined_ = std::get<kafka::JoinGroupResponse>(core_.TakeEffects().replies.at(0).response);
  }

  ClassicGroup& group() { return *core_.Find<ClassicGroup>("g"); }
  // Sends the leader's assignment and returns the position of its write.
  WritePosition Sync() {
    kafka::SyncGroupRequest request;
    request.group_id = "g";
    request.generation_id = joined_.generation_id;
    request.member_id = joined_.member_id;
    sync_.Sync({2, 3, "c", "/a"}, request);
    return core_.TakeEffects().writes.at(0).position;
  }

  GroupConfig config_;
  CountingRandom random_;
  ShardCore core_{config_, random_, std::make_shared<GroupBudget>(1 << 20, 1 << 20)};
  ClassicMembership membership_{core_};
  ClassicJoin join_{core_, membership_};
  ClassicSync sync_{core_, membership_};
  kafka::JoinGroupResponse joined_;
};

TEST_F(ClassicProtocolTest, TheFirstMemberLeadsTheFirstGeneration) {
  EXPECT_EQ(joined_.generation_id, 1);
  EXPECT_EQ(joined_.leader, joined_.member_id);
  EXPECT_TRUE(group().Is(GroupState::kCompletingRebalance));
}

TEST_F(ClassicProtocolTest, CommitsAreAcceptedOnlyOnceTheAssignmentIsStored) {
  kafka::OffsetCommitRequest commit;
  commit.generation_id_or_member_epoch = joined_.generation_id;
  commit.member_id = joined_.member_id;
  const WritePosition position = Sync();
  EXPECT_EQ(membership_.AcceptCommit(group(), {}, commit, /*transactional=*/false),
            ErrorCode::kRebalanceInProgress);
  core_.OnWritten(position, 1);
  EXPECT_EQ(membership_.AcceptCommit(group(), {}, commit, /*transactional=*/false), ErrorCode::kNone);
}

TEST_F(ClassicProtocolTest, AFailedAssignmentStartsARebalance) {
  core_.OnWritesFailed(Sync(), ErrorCode::kNotEnoughReplicas);
  EXPECT_TRUE(group().Is(GroupState::kPreparingRebalance));
  EXPECT_EQ(group().generation(), 1);
}

TEST_F(ClassicProtocolTest, AGroupWithoutMembersBecomesEmptyInANewGeneration) {
  membership_.Remove(group(), joined_.member_id);
  membership_.Rebalance(group(), "test");
  EXPECT_TRUE(group().Is(GroupState::kEmpty));
  EXPECT_EQ(group().generation(), 2);
}

TEST(GroupGenerationTest, WrapsAroundToOne) {
  ClassicGroup group("g", 0);
  group.Restore(INT32_MAX, std::nullopt, std::nullopt, std::nullopt, 0, GroupState::kEmpty);
  group.TransitionTo(GroupState::kPreparingRebalance, 0);
  group.StartNextGeneration(0);
  EXPECT_EQ(group.generation(), 1);
}

}  // namespace

}  // namespace dohle::coordinator
