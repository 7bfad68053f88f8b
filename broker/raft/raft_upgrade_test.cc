// Tests the upgrade from kraft.version 0 to 1, and the requests with which a follower changes its own entry
// in the voter set (KIP-853).
#include <gtest/gtest.h>

#include "broker/raft/testing/test_raft_node.h"

namespace dohle::raft {
namespace {

VoterSet StaticVoters() {
  VoterSet voters = Voters({1, 2, 3});
  for (Voter& voter : voters.voters) voter.key.directory_id = {};
  return voters;
}

// The leader of a quorum with static voters.
struct StaticLeader : TestRaftNode {
  StaticLeader() : TestRaftNode(StaticVoters()) {
    config.kraft_version = 0;
    Lead();
  }
  RaftError Raise(int16_t level = 1) {
    return raft->ChangeVoters(RaiseKraftVersionRequest{level, true}, now).response;
  }
};

TEST(RaftUpgrade, NeedsToKnowAllVoters) {
  StaticLeader one;
  EXPECT_EQ(one.Raise(), RaftError::kRequestTimedOut) << "no record of the leader's epoch is committed";
  EXPECT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(2)}, one.now).response,
            RaftError::kRequestTimedOut);
  one.FetchBy(2, 1, 1);
  EXPECT_EQ(one.Raise(), RaftError::kVoterNotFound);
  EXPECT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(2)}, one.now).response, RaftError::kNone);
  EXPECT_EQ(one.Raise(), RaftError::kVoterNotFound);
  Voter old = VoterOf(3);
  old.max_kraft_version = 0;
  EXPECT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{old}, one.now).response, RaftError::kNone);
  EXPECT_EQ(one.Raise(), RaftError::kUnsupportedVersion);
  EXPECT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(3)}, one.now).response, RaftError::kNone);
  EXPECT_EQ(one.Raise(), RaftError::kNone);
  EXPECT_EQ(one.Raise(0), RaftError::kNone) << "the version does not change";
  EXPECT_EQ(one.Raise(2), RaftError::kUnsupportedVersion);
  EXPECT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(4)}, one.now).response,
            RaftError::kVoterNotFound);
}

TEST(RaftUpgrade, WritesVotersAsReportedByUpdateVoter) {
  StaticLeader one;
  one.FetchBy(2, 1, 1);
  for (const int id : {2, 3}) one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(id)}, one.now);
  const ResponseWithEffects<RaftError> raised =
      one.raft->ChangeVoters(RaiseKraftVersionRequest{1, false}, one.now);
  ASSERT_EQ(raised.response, RaftError::kNone);
  const auto appended = Of<AppendVoters>(raised.effects);
  ASSERT_EQ(appended.size(), 1u);
  EXPECT_EQ(appended[0].kraft_version, 1);
  EXPECT_EQ(appended[0].voters, Voters({1, 2, 3}));
  EXPECT_EQ(one.Raise(), RaftError::kRequestTimedOut) << "another change is in progress";
  one.log.Append({LeaderEpoch(1), 0, appended[0].voters});
  one.Step(VotersChanged{appended[0].voters, Offset(1), 1});
  one.Step(Appended{});
  one.Step(Flushed{Offset(2)});
  const Effects committed = one.FetchBy(2, 2, 1).effects;
  ASSERT_EQ(Of<VoterChangeDone>(committed).size(), 1u);
  EXPECT_EQ(Of<VoterChangeDone>(committed)[0].error, RaftError::kNone);
  // The progress that was recorded without directory ids carries over to the new voter keys.
  for (const ReplicaProgress& voter : one.raft->Voters(one.now)) {
    EXPECT_FALSE(voter.key.directory_id.is_zero());
    EXPECT_EQ(voter.log_end_offset.has_value(), voter.key.id != NodeId(3));
  }
  EXPECT_TRUE(one.raft->Observers(one.now).empty());
  EXPECT_EQ(one.raft->ChangeVoters(RemoveVoterRequest{VoterOf(3).key}, one.now).response, RaftError::kNone);
}

TEST(RaftUpgrade, IsRevertedWhenItsRecordIsTruncated) {
  TestRaftNode one(StaticVoters());
  one.config.kraft_version = 0;
  one.Start();
  one.Follow(2, 1);
  one.Step(VotersChanged{Voters({2, 3}), Offset(1), 1});
  EXPECT_FALSE(one.raft->is_voter());
  one.Step(VotersChanged{StaticVoters(), kNoOffset, 0});
  EXPECT_TRUE(one.raft->is_voter());
  one.now += one.config.timeouts.fetch_timeout_ms;
  EXPECT_TRUE(one.raft->TakeOwnVoterChange(one.now).has_value());
}

TEST(RaftOwnChange, StaticVoterReportsToEachLeaderOnce) {
  TestRaftNode one(StaticVoters());
  one.config.kraft_version = 0;
  one.Start();
  EXPECT_FALSE(one.raft->TakeOwnVoterChange(one.now + 100'000)) << "there is no leader";
  for (const int epoch : {1, 2}) {
    one.Follow(2, epoch);
    EXPECT_FALSE(one.raft->TakeOwnVoterChange(one.now)) << "the leader does not accept changes yet";
    one.now += one.config.timeouts.fetch_timeout_ms;
    const auto change = one.raft->TakeOwnVoterChange(one.now);
    ASSERT_TRUE(change.has_value());
    EXPECT_EQ(std::get<UpdateVoterRequest>(*change).voter, VoterOf(1));
    EXPECT_FALSE(one.raft->TakeOwnVoterChange(one.now)) << "the change is in progress";
    one.now += one.config.timeouts.fetch_timeout_ms;
    EXPECT_TRUE(one.raft->TakeOwnVoterChange(one.now).has_value()) << "the earlier request had no effect";
    one.raft->OnOwnUpdateAccepted(LeaderEpoch(epoch));
    one.now += one.config.timeouts.fetch_timeout_ms;
    EXPECT_FALSE(one.raft->TakeOwnVoterChange(one.now));
  }
}

// Returns the request that node 1 sends to the leader, node 2, when its log contains `voters`.
std::optional<VoterChange> OwnRequest(const VoterSet& voters, bool auto_join,
                                      std::vector<VoterEndpoint> endpoints = VoterOf(1).endpoints) {
  TestRaftNode one(voters);
  one.config.auto_join = auto_join;
  one.config.local_endpoints = std::move(endpoints);
  one.Start();
  one.Follow(2, 1);
  one.now += one.config.timeouts.fetch_timeout_ms;
  return one.raft->TakeOwnVoterChange(one.now);
}

TEST(RaftOwnChange, VoterReportsChangedEndpoints) {
  EXPECT_FALSE(OwnRequest(Voters({1, 2, 3}), true));
  const auto moved = OwnRequest(Voters({1, 2, 3}), false, {{"CONTROLLER", "elsewhere", 9093}});
  ASSERT_TRUE(moved.has_value());
  EXPECT_EQ(std::get<UpdateVoterRequest>(*moved).voter.endpoints[0].host, "elsewhere");
}

TEST(RaftOwnChange, ControllerJoinsAutomatically) {
  EXPECT_FALSE(OwnRequest(Voters({2, 3}), false));
  EXPECT_FALSE(OwnRequest(Voters({2, 3}), true, {})) << "a broker has no controller endpoint";
  const auto joins = OwnRequest(Voters({2, 3}), true);
  ASSERT_TRUE(joins.has_value());
  EXPECT_EQ(std::get<AddVoterRequest>(*joins).voter, VoterOf(1));
  VoterSet with_lost_disk = Voters({1, 2, 3});
  with_lost_disk.voters[0].key.directory_id = DirectoryId(9, 9);
  const auto removes = OwnRequest(with_lost_disk, true);
  ASSERT_TRUE(removes.has_value());
  EXPECT_EQ(std::get<RemoveVoterRequest>(*removes).voter, with_lost_disk.voters[0].key);
  EXPECT_FALSE(OwnRequest(with_lost_disk, false));
}

}  // namespace
}  // namespace dohle::raft
