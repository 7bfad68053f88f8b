// Tests replication on the leader and on followers, and changes of the voter set.
#include <gtest/gtest.h>

#include "broker/raft/testing/test_raft_node.h"

namespace dohle::raft {
namespace {

// ---- The leader

TEST(RaftLeader, CommitsRecordsReplicatedToMajority) {
  TestRaftNode one(Voters({1, 2, 3, 4, 5}), {LeaderEpoch(1), kNoNode, std::nullopt}, {1});
  one.config.persisted.epoch = LeaderEpoch(1);
  one.Start();
  one.PassTo(one.raft->deadline_ms());
  for (const bool pre_vote : {true, false}) {
    for (const int voter : {2, 3}) {
      const VoteRequest request{one.config.local, one.raft->epoch(), one.log.End(), pre_vote, {}};
      one.Step(VoteResponseReceived{
          VoterOf(voter).key, request, {RaftError::kNone, {kNoNode, one.raft->epoch(), {}}, true}});
    }
  }
  ASSERT_TRUE(one.raft->is_leader());
  EXPECT_EQ(one.raft->epoch_start_offset(), Offset(1));
  one.log.Append({LeaderEpoch(2), 0, std::nullopt});
  one.Step(Appended{});
  one.FetchBy(2, 2, 2);
  // A majority has the record of epoch 1, but that alone does not commit it.
  EXPECT_TRUE(one.FetchBy(3, 1, 1).effects.empty());
  const ResponseWithEffects<FetchResponse> last = one.FetchBy(4, 2, 2);
  EXPECT_TRUE(last.effects.empty());  // The leader is the third replica, and it has not flushed yet.
  EXPECT_EQ(last.response.high_watermark, kNoOffset);
  EXPECT_EQ(Of<AdvanceHighWatermark>(one.Step(Flushed{Offset(2)}))[0].offset, Offset(2));
  EXPECT_EQ(one.FetchBy(5, 1, 1).response.high_watermark, Offset(2));
}

TEST(RaftLeader, ReportsDivergenceOrSnapshotInFetchResponse) {
  TestRaftNode one(Voters({1, 2, 3}), {LeaderEpoch(3), kNoNode, std::nullopt}, {1, 1, 3});
  one.Lead();
  const OffsetAndEpoch end_of_1{Offset(2), LeaderEpoch(1)};
  EXPECT_FALSE(one.FetchBy(2, 2, 1).response.diverging.has_value());
  EXPECT_EQ(one.FetchBy(2, 4, 1).response.diverging, end_of_1);
  EXPECT_EQ(one.FetchBy(2, 5, 2).response.diverging, end_of_1);
  const auto error = [&](int epoch, int64_t offset, int last) {
    return one.raft->Fetch({VoterOf(2).key, LeaderEpoch(epoch), Offset(offset), LeaderEpoch(last)}, kNow)
        .response.error;
  };
  EXPECT_EQ(error(3, 0, 0), RaftError::kFencedLeaderEpoch);
  EXPECT_EQ(error(5, 0, 0), RaftError::kUnknownLeaderEpoch);
  EXPECT_EQ(error(4, -1, 0), RaftError::kInvalidRequest);
  EXPECT_EQ(error(4, 0, 5), RaftError::kInvalidRequest);
  one.log.TakeSnapshot(Offset(3));
  const OffsetAndEpoch snapshot{Offset(3), LeaderEpoch(3)};
  EXPECT_EQ(one.FetchBy(2, 0, 0).response.snapshot, snapshot);
  EXPECT_EQ(one.FetchBy(2, 2, 1).response.snapshot, snapshot);
  EXPECT_EQ(one.FetchBy(2, 3, 2).response.snapshot, snapshot);
  EXPECT_FALSE(one.FetchBy(2, 3, 3).response.snapshot.has_value());
}

TEST(RaftLeader, ResignsWithoutItsMajority) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  const int64_t began = one.now;
  one.now += 2000;
  one.FetchBy(2, 1, 1);
  one.PassTo(began + 3000);
  EXPECT_TRUE(one.raft->is_leader());
  one.FetchBy(9, 1, 1);  // A fetch by an observer does not count.
  one.PassTo(began + 5000);
  EXPECT_EQ(one.raft->role(), Role::kResigned);
}

TEST(RaftLeader, StepsDownOnNewerEpoch) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  EXPECT_TRUE(one.Votes(2, 9, false, one.log.End()));
  EXPECT_EQ(one.raft->role(), Role::kUnattached);
  EXPECT_TRUE(one.raft->Voters(kNow).empty());
}

// ---- Followers

TEST(RaftFollower, AppendsTruncatesOrFetchesSnapshotAsLeaderDirects) {
  TestRaftNode one(Voters({1, 2, 3}), {LeaderEpoch(3), kNoNode, std::nullopt}, {1, 1, 2, 3});
  one.Start();
  one.Follow(2, 4);
  const KnownLeader leader{NodeId(2), LeaderEpoch(4), {}};
  const auto answered = [&](FetchResponse response) {
    return one.Step(FetchResponseReceived{NodeId(2), response});
  };
  const Effects records = answered({RaftError::kNone, leader, Offset(2), {}, {}});
  EXPECT_EQ(Of<AcceptRecords>(records).size(), 1u);
  EXPECT_EQ(Of<AdvanceHighWatermark>(records)[0].offset, Offset(2));
  const OffsetAndEpoch diverging{Offset(3), LeaderEpoch(2)};
  EXPECT_EQ(Of<TruncateTo>(answered({RaftError::kNone, leader, Offset(2), diverging, {}}))[0].offset,
            Offset(3));
  one.log.TruncateTo(Offset(3));
  one.Step(Truncated{});
  // Committed records are never truncated.
  const OffsetAndEpoch below{Offset(1), LeaderEpoch(1)};
  EXPECT_TRUE(answered({RaftError::kNone, leader, Offset(2), below, {}}).empty());
  const OffsetAndEpoch snapshot{Offset(20), LeaderEpoch(4)};
  EXPECT_EQ(Of<FetchSnapshot>(answered({RaftError::kNone, leader, Offset(20), {}, snapshot}))[0].id,
            snapshot);
  one.log.Install({snapshot, Voters({1, 2, 3})});
  EXPECT_EQ(Of<AdvanceHighWatermark>(one.Step(Truncated{}))[0].offset, Offset(20));
}

TEST(RaftFollower, ObserverDiscoversLeaderAndNeverStartsElection) {
  TestRaftNode one(Voters({2, 3, 4}));
  one.Start();
  EXPECT_EQ(one.raft->fetch_target().kind, FetchTarget::Kind::kBootstrapServer);
  EXPECT_TRUE(one.PassTo(kNow + 100'000).empty());
  const KnownLeader leader{NodeId(3), LeaderEpoch(2), VoterOf(3).endpoints};
  one.Step(FetchResponseReceived{kNoNode, {RaftError::kFencedLeaderEpoch, leader, kNoOffset, {}, {}}});
  EXPECT_EQ(one.raft->fetch_target().leader, NodeId(3));
  one.PassTo(kNow + 200'000);
  EXPECT_EQ(one.raft->role(), Role::kFollower);
  EXPECT_EQ(one.raft->fetch_target().kind, FetchTarget::Kind::kBootstrapServer);
}

// ---- Changes of the voter set

TEST(RaftVoters, AreAddedWhenCaughtUpOneAtATime) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  const auto add = [&](int id) { return one.raft->ChangeVoters(AddVoterRequest{VoterOf(id)}, one.now); };
  EXPECT_EQ(add(4).response, RaftError::kRequestTimedOut);  // There is no high watermark yet.
  one.FetchBy(2, 1, 1);
  EXPECT_EQ(add(3).response, RaftError::kDuplicateVoter);
  EXPECT_EQ(add(4).response, RaftError::kRequestTimedOut);  // Node 4 has never fetched.
  one.FetchBy(4, 1, 1);
  const ResponseWithEffects<RaftError> added = add(4);
  EXPECT_EQ(added.response, RaftError::kNone);
  ASSERT_EQ(Of<AppendVoters>(added.effects)[0].voters, Voters({1, 2, 3, 4}));
  EXPECT_EQ(one.raft->ChangeVoters(RemoveVoterRequest{VoterOf(2).key}, one.now).response,
            RaftError::kRequestTimedOut);
  one.log.Append({LeaderEpoch(1), 0, Voters({1, 2, 3, 4})});
  one.Step(VotersChanged{Voters({1, 2, 3, 4}), Offset(1)});
  one.Step(Appended{});
  one.Step(Flushed{Offset(2)});
  EXPECT_TRUE(one.FetchBy(2, 2, 1).effects.empty());  // Two of four voters are not a majority.
  const Effects done = one.FetchBy(4, 2, 1).effects;
  EXPECT_EQ(Of<VoterChangeDone>(done)[0].error, RaftError::kNone);
  EXPECT_EQ(one.raft->Voters(one.now).size(), 4u);
}

TEST(RaftVoters, TimeoutOfAChangeIsNotReportedWithTheNextChange) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  one.FetchBy(2, 1, 1);
  const auto remove = [&] { return one.raft->ChangeVoters(RemoveVoterRequest{VoterOf(3).key}, one.now); };
  ASSERT_EQ(remove().response, RaftError::kNone);  // The record is never appended, as with a full disk.
  one.now += one.config.timeouts.request_timeout_ms;
  one.FetchBy(2, 1, 1);
  const ResponseWithEffects<RaftError> early = remove();
  EXPECT_EQ(early.response, RaftError::kRequestTimedOut);
  EXPECT_TRUE(early.effects.empty());
  EXPECT_EQ(Of<VoterChangeDone>(one.Step(TimerExpired{})).size(), 1u);
  const ResponseWithEffects<RaftError> next = remove();
  EXPECT_EQ(next.response, RaftError::kNone);
  EXPECT_TRUE(Of<VoterChangeDone>(next.effects).empty());
}

TEST(RaftVoters, RejectsAddingReplacedDirectory) {
  TestRaftNode one(Voters({1, 2}));
  one.Lead();
  one.FetchBy(2, 1, 1);
  one.FetchBy(4, 1, 1);
  Voter renewed = VoterOf(4);
  renewed.key.directory_id = DirectoryId(4, 99);
  one.raft->Fetch({renewed.key, one.raft->epoch(), Offset(0), LeaderEpoch(0)}, one.now);
  EXPECT_EQ(one.raft->ChangeVoters(AddVoterRequest{VoterOf(4)}, one.now).response,
            RaftError::kRequestTimedOut);
  EXPECT_EQ(one.raft->ChangeVoters(AddVoterRequest{renewed}, one.now).response,
            RaftError::kRequestTimedOut);  // The new directory has not caught up yet.
  one.raft->Fetch({renewed.key, one.raft->epoch(), Offset(1), LeaderEpoch(1)}, one.now);
  EXPECT_EQ(one.raft->ChangeVoters(AddVoterRequest{renewed}, one.now).response, RaftError::kNone);
}

// Kafka's leader starts this timer before the second voter joins (LeaderState.timeUntilCheckQuorumExpires).
TEST(RaftVoters, CheckQuorumTimerRestartsWhenSecondVoterJoins) {
  TestRaftNode one(Voters({1}));
  one.Start();
  one.log.Append({LeaderEpoch(1), 0, std::nullopt});
  one.Step(Appended{});
  one.Step(Flushed{one.log.End().offset});
  one.PassTo(one.now + 60'000);
  one.FetchBy(2, 1, 1);
  ASSERT_EQ(one.raft->ChangeVoters(AddVoterRequest{VoterOf(2)}, one.now).response, RaftError::kNone);
  one.log.Append({LeaderEpoch(1), 0, Voters({1, 2})});
  one.Step(VotersChanged{Voters({1, 2}), Offset(1)});
  one.Step(Appended{});
  one.Step(Flushed{Offset(2)});
  const int64_t joined = one.now;
  one.PassTo(joined + 1);
  ASSERT_TRUE(one.raft->is_leader());
  EXPECT_EQ(Of<VoterChangeDone>(one.FetchBy(2, 2, 1).effects)[0].error, RaftError::kNone);
  one.PassTo(joined + 2000);
  ASSERT_TRUE(one.raft->is_leader());
  // From now on, check-quorum applies as usual.
  one.PassTo(joined + 4000);
  EXPECT_EQ(one.raft->role(), Role::kResigned);
}

TEST(RaftVoters, RemovedLeaderIsNotCountedAndResignsAfterCommit) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  one.FetchBy(2, 1, 1);
  EXPECT_EQ(one.raft->ChangeVoters(RemoveVoterRequest{{NodeId(2), DirectoryId(9, 9)}}, one.now).response,
            RaftError::kVoterNotFound);
  EXPECT_EQ(one.raft->ChangeVoters(RemoveVoterRequest{VoterOf(1).key}, one.now).response, RaftError::kNone);
  one.log.Append({LeaderEpoch(1), 0, Voters({2, 3})});
  one.Step(VotersChanged{Voters({2, 3}), Offset(1)});
  one.Step(Appended{});
  one.Step(Flushed{Offset(2)});
  EXPECT_TRUE(one.FetchBy(2, 2, 1).effects.empty());  // One of two voters is not a majority.
  const Effects done = one.FetchBy(3, 2, 1).effects;
  EXPECT_EQ(Of<VoterChangeDone>(done)[0].error, RaftError::kNone);
  EXPECT_EQ(one.raft->role(), Role::kResigned);
  one.PassTo(one.raft->deadline_ms());
  one.PassTo(one.raft->deadline_ms() == INT64_MAX ? one.now : one.raft->deadline_ms());
  while (one.raft->role() == Role::kResigned) one.PassTo(one.now + 500);
  EXPECT_EQ(one.raft->role(), Role::kUnattached);
  EXPECT_EQ(one.raft->epoch(), LeaderEpoch(2));
}

TEST(RaftVoters, AreStaticWithVersion0) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.config.kraft_version = 0;
  one.Lead();
  one.FetchBy(2, 1, 1);
  EXPECT_EQ(one.raft->ChangeVoters(AddVoterRequest{VoterOf(4)}, one.now).response,
            RaftError::kUnsupportedVersion);
  EXPECT_EQ(one.raft->ChangeVoters(RemoveVoterRequest{VoterOf(2).key}, one.now).response,
            RaftError::kUnsupportedVersion);
  const ResponseWithEffects<RaftError> told = one.raft->ChangeVoters(UpdateVoterRequest{VoterOf(2)}, one.now);
  EXPECT_EQ(told.response, RaftError::kNone);
  EXPECT_TRUE(Of<AppendVoters>(told.effects).empty());
  EXPECT_EQ(Of<VoterChangeDone>(told.effects).size(), 1u);
}

TEST(RaftVoters, AreUpdatedInPlace) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  one.FetchBy(2, 1, 1);
  Voter moved = VoterOf(2);
  moved.endpoints[0].host = "elsewhere";
  const ResponseWithEffects<RaftError> updated = one.raft->ChangeVoters(UpdateVoterRequest{moved}, one.now);
  EXPECT_EQ(updated.response, RaftError::kNone);
  EXPECT_EQ(Of<AppendVoters>(updated.effects)[0].voters.voters[1], moved);
}

}  // namespace
}  // namespace dohle::raft
