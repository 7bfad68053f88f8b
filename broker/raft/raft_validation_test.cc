// Tests that implausible messages change no durable state, and that the legitimate exceptions still work.
#include <gtest/gtest.h>

#include "broker/raft/epoch_limit.h"
#include "broker/raft/testing/test_raft_node.h"

namespace dohle::raft {
namespace {

constexpr int kLast = INT32_MAX;
constexpr OffsetAndEpoch kLongLog{Offset(100), LeaderEpoch(1)};

KnownLeader Leader(int id, int epoch) { return {NodeId(id), LeaderEpoch(epoch), VoterOf(id).endpoints}; }

Effects Redirect(TestRaftNode& one, int leader, int epoch) {
  return one.Step(FetchResponseReceived{
      NodeId(2), {RaftError::kFencedLeaderEpoch, Leader(leader, epoch), kNoOffset, {}, {}}});
}

TEST(RaftValidation, NoMessageMovesTheEpochFarAhead) {
  for (const int epoch : {kLast, kLast - 1, kLast - 1'000'000}) {
    TestRaftNode one(Voters({1, 2, 3}));
    one.Lead();
    const ElectionState before = one.raft->election();
    EXPECT_FALSE(one.Votes(2, epoch, false, kLongLog));
    EXPECT_FALSE(one.Votes(2, epoch, true, kLongLog));
    one.Follow(2, epoch);
    (void)one.raft->EndQuorumEpoch({NodeId(2), LeaderEpoch(epoch), {}, {}}, one.now);
    EXPECT_TRUE(Redirect(one, 2, epoch).empty());
    EXPECT_EQ(one.raft->election(), before);
    EXPECT_TRUE(one.raft->is_leader());
  }
}

TEST(RaftValidation, RepeatedRequestsRaiseTheEpochByOnePerSecond) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Start();
  for (int i = 0; i < 10'000; ++i, ++one.now) {
    for (const int step : {1'000'000, 1000, 10, 1}) one.Follow(2, one.raft->epoch().value() + step);
  }
  EXPECT_GE(one.raft->epoch().value(), EpochLimit::kMaxRequestEpochs);
  EXPECT_LE(one.raft->epoch().value(), EpochLimit::kMaxRequestEpochs + 10);
}

TEST(RaftValidation, RepeatedResponsesLeaveTheReserve) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Start();
  Redirect(one, 2, kFirstReservedEpoch.value());
  for (int i = 0; i < 1000; ++i) Redirect(one, 2, one.raft->epoch().value() + 100'000);
  EXPECT_EQ(one.raft->epoch() - kFirstReservedEpoch, EpochLimit::kMaxReservedEpochs);
}

TEST(RaftValidation, ANodeThatWasAwayLearnsTheEpochFromAResponse) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Start();
  one.Follow(3, 50'000'000);
  EXPECT_EQ(one.raft->epoch(), LeaderEpoch(0));
  Redirect(one, 3, 50'000'000);
  EXPECT_EQ(one.raft->epoch(), LeaderEpoch(50'000'000));
  EXPECT_EQ(one.raft->fetch_target().leader, NodeId(3));
}

TEST(RaftValidation, TheLastEpochDoesNotOverflow) {
  for (const VoterSet& voters : {Voters({1}), Voters({1, 2, 3})}) {
    TestRaftNode one(voters, {kLastEpoch, NodeId(1), std::nullopt});
    one.Start();
    for (int i = 0; i < 10; ++i) one.PassTo(one.now + 5000);
    EXPECT_EQ(one.raft->epoch(), kLastEpoch);
    EXPECT_FALSE(one.raft->is_leader());
  }
}

TEST(RaftValidation, ANonVoterCannotDisturbAQuorumThatHasALeader) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Start();
  one.Follow(2, 1);
  one.FetchFromLeader();
  const ElectionState before = one.raft->election();
  EXPECT_FALSE(one.Votes(9, 2, false, kLongLog));
  EXPECT_EQ(one.raft->BeginQuorumEpoch({Leader(9, 2), one.config.local}, one.now).response.error,
            RaftError::kInvalidRequest);
  EXPECT_EQ(one.raft->EndQuorumEpoch({NodeId(9), LeaderEpoch(2), {}, {}}, one.now).response.error,
            RaftError::kInvalidRequest);
  one.Follow(1, 2);  // The request claims to come from the node itself.
  EXPECT_EQ(one.raft->election(), before);
}

TEST(RaftValidation, AVoterThatWasAddedUnnoticedCanBeElected) {
  TestRaftNode one(Voters({1, 2, 3}), {LeaderEpoch(1), kNoNode, std::nullopt}, {1});
  one.Start();
  const VoteRequest without_directory{VoterOf(4).key, LeaderEpoch(2), kLongLog, false, {}};
  EXPECT_FALSE(one.raft->Vote(without_directory, one.now).response.granted);
  one.Follow(4, 2);
  EXPECT_EQ(one.raft->epoch(), LeaderEpoch(1));
  EXPECT_FALSE(one.Votes(4, 2, false, one.log.End())) << "an equal log has the same voters";
  EXPECT_TRUE(one.Votes(4, 2, false, kLongLog));
  (void)one.raft->BeginQuorumEpoch({Leader(4, 2), one.config.local}, one.now);
  EXPECT_EQ(one.raft->fetch_target().leader, NodeId(4));
}

TEST(RaftValidation, ARequestCannotRedirectFetches) {
  const std::vector<VoterEndpoint> elsewhere{{"CONTROLLER", "elsewhere", 1}, {"OTHER", "elsewhere", 2}};
  for (const bool static_voters : {true, false}) {
    TestRaftNode one(Voters({1, 2, 3}));
    one.config.kraft_version = static_voters ? 0 : 1;
    one.Start();
    one.Follow(2, 1);
    one.FetchFromLeader();
    (void)one.raft->BeginQuorumEpoch({{NodeId(2), LeaderEpoch(static_voters ? 2 : 1), elsewhere}, {}},
                                     one.now);
    EXPECT_EQ(one.raft->fetch_target().endpoints, VoterOf(2).endpoints);
  }
}

TEST(RaftValidation, TheRealLeaderCorrectsAForgedOne) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Start();
  one.Follow(3, 1);
  Redirect(one, 2, 1);
  EXPECT_EQ(one.raft->fetch_target().leader, NodeId(2));
}

TEST(RaftValidation, AnImpossibleSnapshotIsNotFetched) {
  TestRaftNode one(Voters({1, 2, 3}), {LeaderEpoch(1), kNoNode, std::nullopt}, {1, 1, 1});
  one.Start();
  one.Follow(2, 2);
  one.Step(FetchResponseReceived{NodeId(2), {RaftError::kNone, Leader(2, 2), Offset(3), {}, {}}});
  const auto fetches = [&](int64_t offset, int epoch) {
    const OffsetAndEpoch snapshot{Offset(offset), LeaderEpoch(epoch)};
    const FetchResponse response{RaftError::kNone, Leader(2, 2), Offset(3), {}, snapshot};
    return !Of<FetchSnapshot>(one.Step(FetchResponseReceived{NodeId(2), response})).empty();
  };
  EXPECT_FALSE(fetches(2, 1)) << "it lacks a committed record";
  EXPECT_FALSE(fetches(10, 3)) << "its epoch is newer than the leader's";
  EXPECT_FALSE(fetches(INT64_MAX, 2));
  EXPECT_TRUE(fetches(10, 2));
}

TEST(RaftValidation, AnOffsetBeyondTheLogEndCommitsNothing) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  for (const int64_t offset : {int64_t{2}, INT64_MAX}) {
    EXPECT_TRUE(one.FetchBy(2, offset, 1).response.diverging.has_value());
    EXPECT_TRUE(one.FetchBy(3, offset, 0).response.diverging.has_value());
  }
  EXPECT_EQ(one.raft->high_watermark(), kNoOffset);
}

TEST(RaftValidation, TheNumberOfObserversIsBounded) {
  TestRaftNode one(Voters({1, 2, 3}));
  one.Lead();
  one.FetchBy(2, 1, 1);
  for (int id = 100; id < 2200; ++id) one.FetchBy(id, 1, 1);
  EXPECT_LT(one.raft->Observers(one.now).size(), 2000u);
  EXPECT_EQ(one.raft->Voters(one.now)[1].log_end_offset, Offset(1));
}

TEST(RaftValidation, AForgedDirectoryOfAStaticVoterIsNotStored) {
  VoterSet configured = Voters({1, 2});
  for (Voter& voter : configured.voters) voter.key.directory_id = {};
  TestRaftNode one(configured);
  one.config.kraft_version = 0;
  one.Lead();
  one.FetchBy(2, 1, 1);
  Voter forged = VoterOf(2);
  forged.key.directory_id = DirectoryId(6, 6);
  ASSERT_EQ(one.raft->ChangeVoters(UpdateVoterRequest{forged}, one.now).response, RaftError::kNone);
  one.FetchBy(2, 1, 1);
  const std::vector<AppendVoters> written =
      Of<AppendVoters>(one.raft->ChangeVoters(RaiseKraftVersionRequest{1, false}, one.now).effects);
  ASSERT_EQ(written.size(), 1u);
  EXPECT_EQ(written[0].voters, Voters({1, 2}));
}

}  // namespace
}  // namespace dohle::raft
