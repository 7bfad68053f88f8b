// Tests simulated quorums whose members have lost files, or have older versions of them, after all have stopped.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/metadata/testing/test_quorum.h"

namespace dohle::metadata {
namespace {

// The parameter is true for a static quorum.
class KraftLogDamageTest : public ::testing::TestWithParam<bool> {
 protected:
  using Files = std::map<std::string, std::string>;  // The key is the path.

  env::FileSystem& Disk(size_t i) { return quorum.node(i).env().file_system; }
  Files Save(size_t i) {
    Files files;
    for (const char* directory : {"/data", "/data/__cluster_metadata-0"}) {
      for (const auto& entry : Disk(i).List(directory).value_or(std::vector<env::DirectoryEntry>())) {
        const std::string path = env::JoinPath(directory, entry.name);
        if (!entry.is_directory) files[path] = *Disk(i).ReadFileToString(path);
      }
    }
    return files;
  }
  void Restore(size_t i, const Files& files) {
    ASSERT_EQ(Disk(i).RemoveRecursively("/data"), OkStatus());
    for (const auto& [path, content] : files) {
      ASSERT_EQ(Disk(i).CreateDirectories(env::ParentPath(path)), OkStatus());
      ASSERT_EQ(Disk(i).WriteFileAtomically(path, content), OkStatus());
    }
    quorum.node(i).disk().SyncAll();
  }
  void CutPower(std::initializer_list<size_t> nodes = {0, 1, 2}) {
    for (const size_t i : nodes) {
      if (!quorum.running(i)) continue;
      quorum.Crash(i, env::SimNode::CrashKind::kPower);
      quorum.node(i).Restart();
    }
  }
  void RunAll() {
    quorum.StartAll();
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
    ASSERT_TRUE(quorum.RunUntilCaughtUp());
  }
  // Leaves all nodes stopped. The nodes 0 and 1 have copies from before the last election.
  void RestoreTwoOlderCopies() {
    RunAll();
    CutPower();
    const Files older[] = {Save(0), Save(1)};
    RunAll();
    CutPower();
    for (size_t i = 0; i < 2; ++i) Restore(i, older[i]);
  }
  bool TwoElectALeader() {
    quorum.Start(0);
    quorum.Start(1);
    return quorum.RunUntilLeaderElected(absl::Seconds(20));
  }

  static testing::TestQuorumOptions WithSmallSegments() {
    testing::TestQuorumOptions options{.static_voters = GetParam()};
    options.config.metadata_log_segment_bytes = 1500;
    return options;
  }

  env::SimWorld world{41};
  testing::TestQuorum quorum{world, WithSmallSegments()};
};

TEST_P(KraftLogDamageTest, ANewQuorumWaitsForAllVoters) {
  EXPECT_FALSE(TwoElectALeader());
  quorum.Start(2);
  EXPECT_TRUE(quorum.RunUntilLeaderElected(absl::Seconds(1)));
}

TEST_P(KraftLogDamageTest, TwoReformattedVotersWaitForACopyOfTheSurvivor) {
  const Files formatted[] = {Save(0), Save(1)};
  RunAll();
  CutPower();
  for (size_t i = 0; i < 2; ++i) Restore(i, formatted[i]);
  for (int restarts = 0; restarts < 2; ++restarts) {
    quorum.StartAll();
    ASSERT_FALSE(quorum.RunUntilLeaderElected(absl::Seconds(20)));
    CutPower();
  }
  Files copy = Save(2);
  copy.erase("/data/metadata-progress");
  Restore(0, copy);
  RunAll();
}

TEST_P(KraftLogDamageTest, TheNewestLogWinsOverTwoOlderCopiesThatStartFirst) {
  RestoreTwoOlderCopies();
  quorum.Start(0);
  quorum.Start(1);
  ASSERT_FALSE(quorum.RunUntilLeaderElected(absl::Seconds(10)));
  RunAll();
}

TEST_P(KraftLogDamageTest, ALateNodeKeepsItsLogAndStopsIfTheLeaderHasAnotherHistory) {
  RestoreTwoOlderCopies();
  const Files before = Save(2);
  quorum.AllowAnotherHistory();
  ASSERT_TRUE(TwoElectALeader());
  ASSERT_TRUE(quorum.RunUntilAcknowledged(50));
  for (int restarts = 0; restarts < 2; ++restarts) {
    quorum.Start(2);
    ASSERT_TRUE(world.RunUntil([&] { return quorum.log(2).Describe().failed; }, absl::Seconds(30)));
    CutPower({2});
  }
  for (const auto& [path, content] : before) {
    if (!path.ends_with(".log")) continue;
    EXPECT_EQ(Save(2)[path], content) << path;
  }
}

TEST_P(KraftLogDamageTest, TheEpochOfTheLogComesFromItsBatches) {
  RunAll();
  const LeaderEpoch epoch = quorum.log(0).Describe().log_end_epoch;
  CutPower();
  ASSERT_EQ(Disk(0).WriteFileAtomically("/data/__cluster_metadata-0/leader-epoch-checkpoint", "0\n1\n9 0\n"),
            OkStatus());
  quorum.Start(0);
  EXPECT_EQ(quorum.log(0).Describe().log_end_epoch, epoch);
}

// Node 0 is damaged and node 1 lags, so the two must not elect a leader unless node 0 still has all records.
TEST_P(KraftLogDamageTest, AnyDamageOfOneFileLosesNothingAndIsRepaired) {
  RunAll();
  for (int round = 0; round < 25 && !HasFailure(); ++round) {
    Files older = Save(0);
    CutPower({1});
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
    if (round % 2 == 1) (void)quorum.TakeSnapshot(0);
    ASSERT_TRUE(quorum.RunUntilAcknowledged(3));
    CutPower();
    Files files = Save(0);
    // The newest files matter most, and they are sorted last.
    const auto file =
        std::prev(files.end(), world.random().Between(1, std::min<int64_t>(std::ssize(files), 14)));
    SCOPED_TRACE(fmt::format("round {} damages {}", round, file->first));
    std::string& content = file->second;
    const auto at = static_cast<size_t>(world.random().Between(0, std::ssize(content)));
    if (round % 5 == 0) content.clear();
    if (round % 5 == 1) content.resize(at);
    if (round % 5 == 2 && at < content.size()) content[at] ^= 2;
    if (round % 5 == 3) content = older[file->first];
    if (round % 5 == 4) files.erase(file);
    Restore(0, files);
    TwoElectALeader();
    RunAll();
    ASSERT_TRUE(quorum.RunUntilAcknowledged(10));
  }
}

INSTANTIATE_TEST_SUITE_P(StaticAndDynamic, KraftLogDamageTest, ::testing::Bool());

}  // namespace
}  // namespace dohle::metadata
