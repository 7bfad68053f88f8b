// Tests the repair of a damaged metadata log in simulated quorums.
#include "broker/metadata/quorum/log_repair.h"

#include <gtest/gtest.h>

#include <string>

#include "broker/metadata/quorum/log_inspection.h"
#include "broker/metadata/snapshot.h"
#include "broker/metadata/testing/test_quorum.h"

namespace dohle::metadata {
namespace {

constexpr char kLogDirectory[] = "/data/__cluster_metadata-0";
constexpr char kFirstSegment[] = "/data/__cluster_metadata-0/00000000000000000000.log";
constexpr char kRepairMarker[] = "/data/__cluster_metadata-0/repair-in-progress";

env::FileSystem& FilesOf(testing::TestQuorum& quorum, size_t i) { return quorum.node(i).env().file_system; }

// Stops a member cleanly, flips a bit in the middle of the file at `path`, and returns the damaged content.
std::string StopAndDamage(testing::TestQuorum& quorum, size_t i, const std::string& path) {
  EXPECT_EQ(quorum.Stop(i), OkStatus());
  quorum.Crash(i, env::SimNode::CrashKind::kProcess);
  quorum.node(i).Restart();
  std::string content = *FilesOf(quorum, i).ReadFileToString(path);
  content[content.size() / 2] ^= 1;
  EXPECT_TRUE(FilesOf(quorum, i).WriteFileAtomically(path, content).ok());
  return content;
}

TEST(LogRepairTest, ADamagedVoterVotesOnlyAfterItHasCaughtUp) {
  for (const bool static_voters : {false, true}) {
    env::SimWorld world(31);
    testing::TestQuorum quorum(world, {.voters = 3, .static_voters = static_voters});
    quorum.StartAll();
    ASSERT_TRUE(quorum.RunUntilAcknowledged(20));
    const size_t leader = *quorum.Leader();
    const size_t damaged = (leader + 1) % 3;
    // Only the leader and the damaged voter have the next records.
    quorum.Crash((leader + 2) % 3, env::SimNode::CrashKind::kProcess);
    ASSERT_TRUE(quorum.RunUntilAcknowledged(100));
    StopAndDamage(quorum, damaged, kFirstSegment);
    quorum.Crash(leader, env::SimNode::CrashKind::kProcess);
    quorum.Start(damaged);
    quorum.Start((leader + 2) % 3);
    world.RunFor(absl::Seconds(10));
    ASSERT_FALSE(quorum.Leader()) << "the new leader would lack acknowledged records";

    quorum.Start(leader);
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
    ASSERT_TRUE(
        world.RunUntil([&] { return !FilesOf(quorum, damaged).Exists(kRepairMarker); }, absl::Seconds(10)));
    ASSERT_TRUE(quorum.RunUntilCaughtUp());
    quorum.Crash(*quorum.Leader(), env::SimNode::CrashKind::kProcess);
    EXPECT_TRUE(quorum.RunUntilAcknowledged(10)) << "the repaired voter is needed for a majority";
  }
}

TEST(LogRepairTest, ADamagedSnapshotIsReplacedOnVotersAndObservers) {
  env::SimWorld world(32);
  testing::TestQuorum quorum(world, {.voters = 3, .observers = 1});
  quorum.StartAll();
  for (const size_t i : {size_t{0}, size_t{3}}) {
    ASSERT_TRUE(quorum.RunUntilAcknowledged(50));
    ASSERT_TRUE(quorum.RunUntilCaughtUp());
    const StatusOr<raft::OffsetAndEpoch> snapshot = quorum.TakeSnapshot(i);
    ASSERT_TRUE(snapshot.ok()) << snapshot.status();
    StopAndDamage(quorum, i, env::JoinPath(kLogDirectory, SnapshotFileName(*snapshot)));
    quorum.Start(i);
    EXPECT_TRUE(FilesOf(quorum, i).Exists(kRepairMarker));
    EXPECT_TRUE(quorum.RunUntilCaughtUp());
  }
}

TEST(ProgressFileTest, RetriesAFailedWriteAndSurvivesADamagedSlot) {
  env::SimWorld world(34);
  env::SimNode& node = world.AddNode("node", 1);
  env::FileSystem& files = node.env().file_system;
  ProgressFile file(files, "/data", "shop");
  const auto commit = [&file](int64_t offset) {
    return file.Update([offset](QuorumProgress& progress) { progress.log.committed = Offset(offset); });
  };
  const auto loaded = [&files](const char* cluster_id) {
    return ProgressFile(files, "/data", cluster_id).Load()->value_or(QuorumProgress()).log.committed.value();
  };
  ASSERT_FALSE(commit(5).ok()) << "The log directory does not exist yet.";
  ASSERT_EQ(files.CreateDirectories("/data"), OkStatus());
  for (const int64_t offset : {5, 6, 7}) {
    ASSERT_EQ(commit(offset), OkStatus());
    EXPECT_EQ(loaded("shop"), offset);
    node.disk().set_capacity(node.disk().used_bytes());
  }
  EXPECT_EQ(loaded("another cluster"), 0);
  ASSERT_TRUE(node.disk().Corrupt(file.path(), 40, 1));
  EXPECT_EQ(loaded("shop"), 6);
}

TEST(ReconcileElectionTest, ForgetsNoVote) {
  using State = raft::ElectionState;
  const raft::ReplicaKey self{NodeId(1), {}};
  const raft::ReplicaKey other{NodeId(3), {}};
  const State copy{LeaderEpoch(5), kNoNode, raft::ReplicaKey{NodeId(2), {}}};
  EXPECT_EQ(ReconcileElection({}, copy, self), copy);
  EXPECT_EQ(ReconcileElection({LeaderEpoch(5), kNoNode, other}, copy, self), copy);
  EXPECT_EQ(ReconcileElection({LeaderEpoch(7), other.id, other}, copy, self),
            (State{LeaderEpoch(7), kNoNode, other}));
  EXPECT_EQ(ReconcileElection({LeaderEpoch(7), self.id, {}}, copy, self),
            (State{LeaderEpoch(7), kNoNode, self}));
}

TEST(InspectLogTest, FindsEveryShorteningAndEveryFlippedBit) {
  env::SimWorld world(35);
  testing::TestQuorum quorum(world, {.voters = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(2));
  ASSERT_EQ(quorum.Stop(0), OkStatus());
  const QuorumDescription state = quorum.log(0).Describe();
  const auto damage = [&](const std::string& content) {
    EXPECT_EQ(FilesOf(quorum, 0).WriteFileAtomically(kFirstSegment, content), OkStatus());
    const raft::OffsetAndEpoch synced{state.log_end_offset, state.log_end_epoch};
    return InspectLog(FilesOf(quorum, 0), kLogDirectory, synced)->damage;
  };
  const std::string intact = *FilesOf(quorum, 0).ReadFileToString(kFirstSegment);
  EXPECT_EQ(damage(intact), "");
  for (size_t bit = 0; bit < intact.size() * 8; ++bit) {
    std::string flipped = intact;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << bit % 8));
    ASSERT_NE(damage(flipped), "") << bit;
    ASSERT_NE(damage(intact.substr(0, bit / 8)), "") << bit;
  }
}

TEST(LogRepairTest, TheOnlyCopyIsLeftAsItIs) {
  env::SimWorld world(33);
  testing::TestQuorum quorum(world, {.voters = 1});
  quorum.StartAll();
  ASSERT_TRUE(quorum.RunUntilAcknowledged(20));
  const std::string content = StopAndDamage(quorum, 0, kFirstSegment);
  MetadataLogOptions options;
  options.file_system = &FilesOf(quorum, 0);
  options.transport = &quorum.node(0).env().transport;
  options.bootstrap_servers = {{"localhost", 9093}};
  options.log_dir = "/data";
  ProgressFile progress(*options.file_system, options.log_dir, std::string(testing::kClusterId));
  const Status status = LogRepair(options, progress).CheckAndPrepare();
  EXPECT_TRUE(absl::IsDataLoss(status)) << status;
  EXPECT_NE(Message(status).find(kFirstSegment), std::string::npos) << status;
  EXPECT_EQ(*FilesOf(quorum, 0).ReadFileToString(kFirstSegment), content);
}

}  // namespace
}  // namespace dohle::metadata
