// Tests quorums with several members in the simulator.
#include <gtest/gtest.h>

#include <cstdlib>

#include "broker/metadata/testing/test_quorum.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/feature_level_record.h"
#include "lib/kafka/messages/metadata_record.h"
#include "tests/support/test_scale.h"

namespace dohle::metadata {
namespace {

using testing::TestQuorum;
using testing::TestQuorumOptions;
using CrashKind = env::SimNode::CrashKind;

TEST(KraftLogCluster, ThreeVotersElectReplicateAndFailOver) {
  env::SimWorld world(1);
  TestQuorum quorum(world, {.voters = 3, .observers = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilLeaderElected(absl::Seconds(3)));
  const size_t first = *quorum.Leader();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(20));
  ASSERT_TRUE(quorum.RunUntilCaughtUp(absl::Seconds(2))) << "observers must catch up too";

  const env::MonotonicTime killed = world.now();
  quorum.Crash(first, CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilLeaderElected());
  EXPECT_LT(world.now() - killed, absl::Milliseconds(300)) << "the refused connection reveals the failure";
  EXPECT_NE(*quorum.Leader(), first);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(20));
  quorum.Start(first);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, IdleLeaderWritesNoOpsAfterWallClockJumpsBack) {
  env::SimWorld world(19);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  quorum.set_writing(false);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  const size_t leader = *quorum.Leader();
  Decide finalize = [](const WriteContext&) {
    kafka::FeatureLevelRecord record;
    record.name = kMetadataVersion;
    record.feature_level = kLatestMetadataVersion;
    return EncodedRecords{kafka::EncodeMetadataRecord(std::move(record), 0)};
  };
  env::Executor& executor = *quorum.node(leader).env().executors[0];
  const auto written = env::RunInWorld(world, executor, quorum.log(leader).Write(std::move(finalize)));
  ASSERT_TRUE(written && written->ok());
  quorum.node(leader).SetWallClock(-absl::Hours(1));
  const Offset before = quorum.log(leader).Describe().log_end_offset;
  world.RunFor(absl::Seconds(10));
  const Offset end = quorum.log(leader).Describe().log_end_offset;
  EXPECT_GE(end - before, 15);
  // The commit of the last NoOp record may only be reported together with the next one.
  for (size_t i = 0; i < quorum.size(); ++i) EXPECT_GE(quorum.log(i).applied_offset() + 3, end) << i;
}

TEST(KraftLogCluster, DetectsVanishedHostByTimeout) {
  env::SimWorld world(2);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  const size_t first = *quorum.Leader();
  quorum.Crash(first, CrashKind::kPower);
  ASSERT_TRUE(quorum.RunUntilLeaderElected(absl::Seconds(10)));
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  quorum.Start(first);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, StoppingLeaderHandsOver) {
  env::SimWorld world(3);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  const size_t first = *quorum.Leader();
  const env::MonotonicTime begun = world.now();
  const std::optional<Status> stopped = quorum.Stop(first);
  ASSERT_TRUE(stopped.has_value());
  EXPECT_TRUE(stopped->ok()) << *stopped;
  ASSERT_TRUE(world.RunUntil([&] { return quorum.Leader() && *quorum.Leader() != first; }, absl::Seconds(5)));
  EXPECT_LT(world.now() - begun, absl::Milliseconds(400));
}

TEST(KraftLogCluster, IsolatedLeaderStopsPromptly) {
  env::SimWorld world(4);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  const size_t first = *quorum.Leader();
  quorum.Isolate(first);
  world.RunFor(absl::Milliseconds(100));
  EXPECT_TRUE(quorum.Stop(first, absl::Seconds(1)).has_value());
  world.network().HealAll();
}

TEST(KraftLogCluster, PartitionedLeaderLosesUncommittedRecords) {
  env::SimWorld world(5);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  const size_t first = *quorum.Leader();
  quorum.Isolate(first);
  // The isolated leader keeps appending to its own log.
  ASSERT_TRUE(world.RunUntil(
      [&] {
        const auto leader = quorum.Leader();
        return leader && *leader != first;
      },
      absl::Seconds(20)));
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  world.RunFor(absl::Seconds(5));
  EXPECT_FALSE(quorum.log(first).leader()->is_local) << "the leader has lost its majority";
  world.network().HealAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, LaggingNodeFetchesSnapshot) {
  env::SimWorld world(6);
  TestQuorumOptions options;
  options.observers = 1;
  options.config.metadata_max_retention_bytes = 0;
  options.config.metadata_log_segment_bytes = 2000;
  TestQuorum quorum(world, options);
  for (size_t i = 0; i < 3; ++i) quorum.Start(i);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  quorum.Crash(2, CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(100));
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(quorum.RunUntilAcknowledged(50));
    for (size_t i = 0; i < 2; ++i) {
      const auto taken = quorum.TakeSnapshot(i);
      ASSERT_TRUE(taken.ok()) << taken.status();
    }
  }
  quorum.Start(2);
  quorum.Start(3);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  // The fetched snapshot is sufficient for the node to become the leader.
  quorum.Crash(*quorum.Leader(), CrashKind::kPower);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  for (size_t i = 2; i < 4; ++i) {
    quorum.Crash(i, CrashKind::kPower);
    quorum.Start(i);
  }
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, StaticVoters) {
  env::SimWorld world(7);
  TestQuorum quorum(world, {.voters = 3, .static_voters = true});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

// Returns the number of voters that have a directory ID in the leader's voter set.
size_t VotersWithDirectories(TestQuorum& quorum) {
  size_t known = 0;
  for (const raft::Voter& voter : quorum.log(*quorum.Leader()).Describe().voter_set.voters)
    known += voter.key.directory_id.is_zero() ? 0 : 1;
  return known;
}

TEST(KraftLogCluster, StaticVotersBecomeDynamicOnes) {
  env::SimWorld world(13);
  TestQuorum quorum(world, {.voters = 3, .observers = 1, .static_voters = true, .all_controllers = true});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  EXPECT_EQ(quorum.AddVoter(*quorum.Leader(), 3), 35) << "UNSUPPORTED_VERSION";
  EXPECT_TRUE(absl::IsFailedPrecondition(quorum.RaiseKraftVersion()))
      << "the followers have not reported their directory ids";
  EXPECT_EQ(VotersWithDirectories(quorum), 0u);
  // The voters must report their directory IDs to each new leader.
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.StartAll();
  Status possible = MakeStatus(StatusCode::kUnavailable, "not tried");
  for (int i = 0; i < 100 && !possible.ok(); ++i) {
    world.RunFor(absl::Milliseconds(200));
    possible = quorum.RaiseKraftVersion(/*validate_only=*/true);
  }
  ASSERT_TRUE(possible.ok()) << possible;
  EXPECT_EQ(quorum.log(0).cache().Current()->features.kraft_version, 0);
  const Status raised = quorum.RaiseKraftVersion();
  ASSERT_TRUE(raised.ok()) << raised;
  EXPECT_EQ(VotersWithDirectories(quorum), 3u);
  EXPECT_TRUE(quorum.RaiseKraftVersion().ok()) << "the version is already set";
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  for (size_t i = 0; i < 4; ++i) EXPECT_EQ(quorum.log(i).cache().Current()->features.kraft_version, 1) << i;
  // The voter set is now in the log, which takes precedence over the configuration.
  for (size_t i = 0; i < 4; ++i) quorum.Crash(i, CrashKind::kPower);
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  EXPECT_EQ(VotersWithDirectories(quorum), 3u);
  EXPECT_EQ(quorum.AddVoter(*quorum.Leader(), 3), 0);
  const size_t removed = *quorum.Leader() == 0 ? 1 : 0;
  EXPECT_EQ(quorum.RemoveVoter(*quorum.Leader(), removed), 0);
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
}

TEST(KraftLogCluster, ControllersJoinAutomatically) {
  env::SimWorld world(14);
  TestQuorum quorum(world, {.voters = 1, .observers = 2, .all_controllers = true, .auto_join = true});
  const auto voters_are = [&](size_t count) {
    return quorum.Leader() && VotersWithDirectories(quorum) == count &&
           quorum.log(*quorum.Leader()).Describe().voters.size() == count;
  };
  quorum.StartAll();
  ASSERT_TRUE(world.RunUntil([&] { return voters_are(3); }, absl::Seconds(30)));
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  // A voter loses its disk, and replaces its old entry in the voter set.
  const size_t lost = *quorum.Leader() == 2 ? 1 : 2;
  const DirectoryId before = quorum.directory_id(lost);
  quorum.ReplaceDisk(lost);
  const DirectoryId after = quorum.directory_id(lost);
  ASSERT_NE(before, after);
  quorum.Start(lost);
  const auto votes_again = [&] {
    if (!voters_are(3)) return false;
    const raft::VoterSet voters = quorum.log(*quorum.Leader()).Describe().voter_set;
    return voters.Find(NodeId(static_cast<int32_t>(lost) + 1))->key.directory_id == after;
  };
  ASSERT_TRUE(world.RunUntil(votes_again, absl::Seconds(30)));
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10)) << "the new voter counts toward the majority";
}

TEST(KraftLogCluster, FiveVotersSurviveTwoFailures) {
  env::SimWorld world(8);
  TestQuorum quorum(world, {.voters = 5});
  quorum.StartAll();
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
    quorum.Crash(*quorum.Leader(), i == 0 ? CrashKind::kProcess : CrashKind::kPower);
  }
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, RecoversAfterAllNodesLosePower) {
  env::SimWorld world(9);
  TestQuorum quorum(world, {.voters = 3, .observers = 1});
  for (int life = 0; life < 3; ++life) {
    quorum.StartAll();
    ASSERT_TRUE(quorum.RunUntilAcknowledged(20));
    for (size_t i = 0; i < quorum.size(); ++i) quorum.Crash(i, CrashKind::kPower);
  }
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

TEST(KraftLogCluster, VotersAreAddedAndRemoved) {
  env::SimWorld world(10);
  TestQuorum quorum(world, {.voters = 1, .observers = 2, .all_controllers = true});
  quorum.Start(0);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  EXPECT_EQ(quorum.AddVoter(0, 1), 7) << "the new voter is unreachable: REQUEST_TIMED_OUT";
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  world.RunFor(absl::Seconds(1));
  EXPECT_EQ(quorum.AddVoter(1, 2), 6) << "NOT_LEADER_OR_FOLLOWER";
  EXPECT_EQ(quorum.AddVoter(0, 1), 0);
  EXPECT_EQ(quorum.AddVoter(0, 1), 126) << "DUPLICATE_VOTER";
  EXPECT_EQ(quorum.AddVoter(0, 2), 0);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(quorum.log(i).Describe().voter_set.voters.size(), 3u);
  EXPECT_EQ(quorum.log(0).Describe().voters.size(), 3u);

  // The leader removes itself, and another voter takes over.
  EXPECT_EQ(quorum.RemoveVoter(0, 0), 0);
  ASSERT_TRUE(world.RunUntil([&] { return quorum.Leader() && *quorum.Leader() != 0; }, absl::Seconds(10)));
  EXPECT_EQ(quorum.RemoveVoter(*quorum.Leader(), 0), 127) << "VOTER_NOT_FOUND";
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  EXPECT_EQ(quorum.log(*quorum.Leader()).Describe().voter_set.voters.size(), 2u);
  // The changes are in the log, so they survive a crash of all nodes.
  for (size_t i = 0; i < 3; ++i) quorum.Crash(i, CrashKind::kPower);
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  EXPECT_NE(*quorum.Leader(), 0u);
}

TEST(KraftLogCluster, VoterReportsNewEndpointToLeader) {
  env::SimWorld world(11);
  TestQuorum quorum(world, {.voters = 3});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  const auto port_of = [&](size_t i) {
    const QuorumDescription described = quorum.log(*quorum.Leader()).Describe();
    const raft::Voter* voter = described.voter_set.Find(NodeId(static_cast<int32_t>(i) + 1));
    return voter->endpoints[0].port;
  };
  // Each voter changes its port in turn, including the leader.
  for (size_t i = 0; i < 3; ++i) {
    quorum.Crash(i, CrashKind::kProcess);
    quorum.set_port(i, 10'001);
    quorum.Start(i);
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
    ASSERT_TRUE(world.RunUntil([&] { return quorum.Leader() && port_of(i) == 10'001; }, absl::Seconds(10)))
        << i;
  }
  quorum.Crash(*quorum.Leader(), CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
}

TEST(KraftLogCluster, ListenersLearnTheNewEndpointOfTheLeader) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    env::SimWorld world(seed);
    TestQuorum quorum(world, {.voters = 3});
    quorum.StartAll();
    ASSERT_TRUE(quorum.RunUntilAcknowledged(3));
    quorum.set_writing(false);
    ASSERT_TRUE(quorum.RunUntilCaughtUp());
    for (size_t i = 0; i < 3; ++i) quorum.Crash(i, CrashKind::kProcess);
    for (size_t i = 1; i < 3; ++i) quorum.set_port(i, 10'001);
    quorum.StartAll();
    const auto all_agree = [&] {
      const auto& endpoints = quorum.log(0).leader()->endpoints;
      return quorum.Leader() && quorum.log(1).leader()->endpoints == endpoints &&
             quorum.log(2).leader()->endpoints == endpoints;
    };
    EXPECT_TRUE(world.RunUntil(all_agree, absl::Minutes(1)));
  }
}

TEST(KraftLogCluster, NewLeaderAbortsOpenTransaction) {
  env::SimWorld world(12);
  TestQuorum quorum(world, {.voters = 3, .observers = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  const size_t first = *quorum.Leader();
  EXPECT_FALSE(quorum.LeaveTransactionOpen(first, "half").ok());
  EXPECT_TRUE(quorum.log(first).Describe().failed);
  world.RunFor(absl::Milliseconds(100));
  quorum.Crash(first, CrashKind::kProcess);
  ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  quorum.Start(first);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  for (size_t i = 0; i < quorum.size(); ++i) EXPECT_FALSE(quorum.HasTopic(i, "half")) << i;
}

// Publishers treat the first image as complete. The broker sets aside partitions that it does not contain.
TEST(KraftLogCluster, FormerLeaderWithoutCommitsPublishesCompleteFirstImage) {
  env::SimWorld world(15);
  TestQuorum quorum(world, {.voters = 3, .name_bytes = 20'000});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(120)) << "the records need several replay steps";
  quorum.set_writing(false);
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
  const LeaderEpoch before = quorum.log(0).Describe().leader_epoch;
  for (size_t i = 0; i < 3; ++i) quorum.Crash(i, CrashKind::kProcess);

  quorum.Start(0);
  quorum.Start(1);
  const auto leads = [&](size_t i) {
    const QuorumDescription described = quorum.log(i).Describe();
    return described.leader_epoch > before && described.leader_id == NodeId(static_cast<int32_t>(i) + 1);
  };
  world.RunFor(absl::Seconds(12));  // The two voters wait for the third one.
  ASSERT_TRUE(world.RunUntil([&] { return leads(0) || leads(1); }, absl::Seconds(5)));
  const size_t first = leads(0) ? 0 : 1;
  quorum.Crash(1 - first, CrashKind::kProcess);
  ASSERT_TRUE(world.RunUntil([&] { return !leads(first); }, absl::Seconds(10)))
      << "the leader has no majority";
  EXPECT_EQ(quorum.log(first).applied_offset(), Offset(-1));

  for (size_t i = 0; i < 3; ++i) {
    if (i != first) world.network().CutBothWays(quorum.name(first), quorum.name(i));
  }
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilLeaderElected());
  ASSERT_NE(*quorum.Leader(), first);
  world.network().HealAll();
  ASSERT_TRUE(quorum.RunUntilCaughtUp());
}

void RunFaults(uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  env::SimWorld world(seed);
  Xoshiro& random = world.random();
  TestQuorumOptions options;
  options.voters = random.Chance(0.3) ? 5 : 3;
  options.observers = static_cast<int>(random.Below(2));
  options.static_voters = random.Chance(0.2);
  options.config.metadata_log_max_record_bytes_between_snapshots = random.Chance(0.5) ? 5'000 : 1'000'000;
  options.config.metadata_max_retention_bytes = random.Chance(0.5) ? 0 : 100'000;
  options.config.metadata_log_segment_bytes = 4'000;
  options.writers = 1 + static_cast<int>(random.Below(4));
  TestQuorum quorum(world, options);
  if (random.Chance(0.3)) world.network().set_loss_chance(0.02);
  quorum.MarkNetworkCut();
  quorum.set_pause(absl::Milliseconds(static_cast<int64_t>(5 + random.Below(40))));
  quorum.StartAll();
  for (int fault = 0; fault < 12; ++fault) {
    world.RunFor(absl::Milliseconds(static_cast<int64_t>(random.Below(3000))));
    const size_t i = random.Below(quorum.size());
    const size_t j = random.Below(quorum.size());
    switch (random.Below(9)) {
      case 0:
      case 1:
        if (quorum.running(i)) quorum.Crash(i, random.Chance(0.5) ? CrashKind::kPower : CrashKind::kProcess);
        break;
      case 2:
        if (i != j) world.network().CutBothWays(quorum.name(i), quorum.name(j));
        break;
      case 3:
        if (i != j) world.network().Cut(quorum.name(i), quorum.name(j));
        break;
      case 4:
        quorum.Isolate(i);
        break;
      case 5:
      case 6:
        world.network().HealAll();
        for (size_t node = 0; node < quorum.size(); ++node) quorum.node(node).disk().ClearFaults();
        break;
      case 7:
        quorum.node(i).disk().AddFault({.pattern = random.Chance(0.5) ? "*quorum-state*" : "*.log",
                                        .op = env::DiskOp::kWrite,
                                        .kind = env::DiskFaultKind::kNoSpace});
        break;
      default:
        if (i != j) world.network().ResetConnections(quorum.name(i), quorum.name(j));
    }
    if (options.static_voters && quorum.Leader() && random.Chance(0.3)) {
      (void)quorum.RaiseKraftVersion();
    }
    if (random.Chance(0.5) && !quorum.running(j)) quorum.Start(j);
  }
  world.network().HealAll();
  world.network().set_loss_chance(0);
  for (size_t node = 0; node < quorum.size(); ++node) quorum.node(node).disk().ClearFaults();
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(5, absl::Seconds(60))) << "there is no leader";
  ASSERT_TRUE(quorum.RunUntilCaughtUp(absl::Seconds(60)));
}

TEST(KraftLogCluster, RandomFaultsLoseNoAcknowledgedWriteAndKeepOneHistory) {
  for (const uint64_t seed : SimulationSeeds(2, 20)) {
    RunFaults(seed);
    if (::testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace dohle::metadata
