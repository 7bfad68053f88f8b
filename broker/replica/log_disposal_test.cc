#include "broker/replica/log_disposal.h"

#include <gmock/gmock.h>

#include "broker/replica/testing/test_replica_set.h"
#include "broker/storage/set_aside.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::replica {
namespace {

TEST(MayRemoveSetAsideTest, NeitherTimeNorAFullDiskIsEvidence) {
  constexpr int64_t kHour = 3'600'000, kWeek = storage::kSetAsideRetentionMs;
  const struct {
    const char* name;
    SetAsideFacts facts;
    bool removed;
  } kCases[] = {
      // clang-format off
      //                                   age        last   outdated full   retention
      {"a week old",                      {kWeek,     false, false,   false, -1},        true},
      {"almost a week old",               {kWeek - 1, false, false,   false, 0},         false},
      {"a clock that was set back",       {-kHour,    false, false,   true,  0},         false},
      {"no descriptor",                   {{},        false, false,   true,  0},         false},
      {"a last copy",                     {kWeek,     true,  false,   false, -1},        false},
      {"a last copy on a full disk",      {kWeek,     true,  false,   true,  0},         false},
      {"outdated metadata",               {kWeek,     false, true,    false, -1},        false},
      {"outdated metadata, full disk",    {kWeek,     false, true,    true,  0},         false},
      {"a full disk, no retention",       {kHour,     false, false,   true,  -1},        false},
      {"a full disk, within retention",   {kHour,     false, false,   true,  kHour + 1}, false},
      {"a full disk, beyond retention",   {kHour,     false, false,   true,  kHour},     true},
      {"a full disk, a longer retention", {kWeek,     false, false,   true,  2 * kWeek}, true},
      {"a full disk, a deleted topic",    {0,         false, false,   true,  0},         true},
      // clang-format on
  };
  for (const auto& [name, facts, removed] : kCases) EXPECT_EQ(MayRemoveSetAside(facts), removed) << name;
}

// In each test, a replica with three records has just moved to another broker.
class LogDisposalTest : public ReplicaSetTest {
 protected:
  void SetUp() override {
    Publish(true);
    Reassign({kSelf}, kSelf);
    Append(0);
    Reassign({kTwo}, kTwo);
  }
  void Reassign(std::vector<NodeId> replicas, NodeId leader) {
    Assign(0, std::move(replicas), leader);
    Publish();
  }
  std::vector<std::string> DirectoriesAfter(int seconds) {
    Run(replicas_->disposal().RemoveDue(posix_.env().clock.Now() + absl::Seconds(seconds)));
    return Directories();
  }
  std::string PathOfLog() {
    const std::vector<env::DirectoryEntry> entries = *log_file_system_.List(Path());
    const auto log =
        std::ranges::find_if(entries, [](const auto& entry) { return entry.name.starts_with("t-0."); });
    DOHLE_CHECK(log != entries.end());
    return env::JoinPath(Path(), log->name);
  }
  int32_t CountLastCopies() { return Run(replicas_->disposal().CountLastCopies()); }
  void FillDisk() {
    // A claim lowers the estimate of the free space without writing anything.
    LogDirectories& directories = replicas_->directories();
    const auto space = Run(directories.Describe()).at(0);
    const auto bytes = static_cast<uint64_t>(
        space.usable_bytes - kafka::VolumeReserveBytes(static_cast<uint64_t>(space.total_bytes)));
    ASSERT_TRUE(directories.ClaimSpace(kFirstDirectory, storage::SpaceUse::kCompaction, bytes).ok());
  }
  std::vector<std::string> DirectoriesAfterAWeek() {
    Run(replicas_->disposal().RemoveExpiredSetAside(posix_.env().clock.WallTimeMs() +
                                                    2 * storage::kSetAsideRetentionMs));
    return Directories();
  }
  void Restart() {
    Stop();
    Start();
    Publish(true);
  }
  void ListLoss(bool acknowledged = false) {
    const kafka::Loss loss{.topic = "t",
                           .topic_id = kTopic,
                           .partition = 0,
                           .cause = kafka::LossCause::kIncompleteLeader,
                           .time_ms = posix_.env().clock.WallTimeMs(),
                           .acknowledged_ms = acknowledged ? 1 : 0};
    Store(loss);
  }
  void Store(const kafka::Loss& loss) {
    image_->configs.by_resource.Set(
        metadata::ConfigsImage::Key(metadata::ConfigResourceType::kUserRegistry, kafka::kLossesResourceName),
        {{LossIdOf(loss), FormatLoss(loss)}});
    Publish();
  }
};

TEST_F(LogDisposalTest, TheLogIsRemovedAfterItsDelay) {
  EXPECT_THAT(DirectoriesAfter(30), ::testing::ElementsAre("t-0-delete"));
  EXPECT_THAT(DirectoriesAfter(61), ::testing::IsEmpty());
}

TEST_F(LogDisposalTest, TheLogIsSetAsideIfThePartitionHasNoLeader) {
  Reassign({kTwo}, kNoNode);
  EXPECT_TRUE(replicas_->leaderless_logs()->empty());
  EXPECT_EQ(CountLastCopies(), 1);
  EXPECT_THAT(DirectoriesAfter(1), ::testing::ElementsAre("t-0-stray"));
  EXPECT_EQ(CountLastCopies(), 1);
  Reassign({kTwo}, kTwo);
  EXPECT_THAT(DirectoriesAfter(1000), ::testing::ElementsAre("t-0-stray"));
  EXPECT_EQ(CountLastCopies(), 0);
}

TEST_F(LogDisposalTest, ACleanRestartSetsTheLogAsideWhileThePartitionHasNoLeader) {
  Reassign({kTwo}, kNoNode);
  Restart();
  EXPECT_THAT(Directories(), ::testing::ElementsAre("t-0-stray"));
}

TEST_F(LogDisposalTest, ALogWithADamagedTopicIdSurvivesARestart) {
  ASSERT_TRUE(log_file_system_
                  .WriteFileAtomically(env::JoinPath(PathOfLog(), storage::kPartitionMetadataFile),
                                       storage::EncodePartitionMetadata(TopicId(4, 4)))
                  .ok());
  Reassign({kTwo}, kNoNode);
  Restart();
  EXPECT_THAT(Directories(), ::testing::ElementsAre("t-0-stray"));
  EXPECT_EQ(CountLastCopies(), 1);
}

TEST_F(LogDisposalTest, ALogWithoutATopicIdSurvivesARestartAndAFullDiskUntilThereIsALeader) {
  ASSERT_TRUE(log_file_system_.Remove(env::JoinPath(PathOfLog(), storage::kPartitionMetadataFile)).ok());
  Reassign({kTwo}, kNoNode);
  Restart();
  EXPECT_EQ(CountLastCopies(), 1);
  FillDisk();
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::ElementsAre("t-0-stray"));
  Reassign({kTwo}, kTwo);
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::IsEmpty());
}

TEST_F(LogDisposalTest, AReplicaThatMovesBackStartsEmpty) {
  Reassign({kTwo, kSelf}, kNoNode);
  EXPECT_EQ(replicas_->leaderless_logs()->at(0).log_end_offset, 0);
  EXPECT_THAT(DirectoriesAfter(61), ::testing::Contains("t-0-stray"));
}

TEST_F(LogDisposalTest, TheLogIsSetAsideIfAnElectionHasLostRecordsWithoutIt) {
  EXPECT_EQ(CountLastCopies(), 0);
  ListLoss();
  EXPECT_EQ(CountLastCopies(), 1);
  EXPECT_THAT(DirectoriesAfter(61), ::testing::ElementsAre("t-0-stray"));
  EXPECT_EQ(CountLastCopies(), 1);
}

TEST_F(LogDisposalTest, ALossThatIsOnlyCountedMayBelongToAnyPartition) {
  Store({.cause = kafka::LossCause::kNotListed, .time_ms = posix_.env().clock.WallTimeMs(), .count = 1});
  EXPECT_THAT(DirectoriesAfter(61), ::testing::ElementsAre("t-0-stray"));
  EXPECT_EQ(CountLastCopies(), 1);
}

TEST_F(LogDisposalTest, AFullDiskKeepsTheLogUntilTheLossIsAcknowledged) {
  ListLoss();
  FillDisk();
  ASSERT_THAT(DirectoriesAfter(0), ::testing::ElementsAre("t-0-stray"));
  ASSERT_THAT(DirectoriesAfterAWeek(), ::testing::ElementsAre("t-0-stray"));
  ListLoss(/*acknowledged=*/true);
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::IsEmpty());
}

TEST_F(LogDisposalTest, TheLogDoesNotExpireBecauseTheReplicaHasMovedBack) {
  ListLoss();
  ASSERT_THAT(DirectoriesAfter(61), ::testing::ElementsAre("t-0-stray"));
  Reassign({kTwo, kSelf}, kTwo);
  FillDisk();
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::Contains("t-0-stray"));
}

TEST_F(LogDisposalTest, TheLogDoesNotExpireWhileTheMetadataMayBeOutdated) {
  Reassign({kTwo}, kNoNode);
  bool outdated = true;
  ReplicationContext context;
  context.may_be_outdated = [&outdated] { return outdated; };
  context.executor = posix_.env().executors.front();
  context.clock = &posix_.env().clock;
  replication_ = &context;
  Restart();
  Reassign({kSelf}, kSelf);
  Append(0);
  Reassign({kTwo}, kTwo);
  FillDisk();
  DirectoriesAfter(1000);
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::UnorderedElementsAre("t-0-delete", "t-0-stray"));
  outdated = false;
  DirectoriesAfter(2000);
  EXPECT_THAT(DirectoriesAfterAWeek(), ::testing::IsEmpty());
  replication_ = nullptr;
  Restart();
}

TEST_F(LogDisposalTest, TheLogIsSetAsideEvenIfItHasNoMark) {
  ASSERT_TRUE(log_file_system_.Remove(env::JoinPath(PathOfLog(), storage::kSetAsideFile)).ok());
  ListLoss();
  EXPECT_THAT(DirectoriesAfter(61), ::testing::ElementsAre("t-0-stray"));
}

TEST_F(LogDisposalTest, OnlySomeOriginsAreALossByThemselves) {
  using enum storage::SetAsideDescriptor::Origin;
  const auto kind_of = [&](storage::SetAsideDescriptor::Origin origin, TopicId topic, int64_t end = 9) {
    const storage::SetAsideDescriptor descriptor{origin, topic, Offset(0), Offset(end)};
    const auto loss = LossOfSetAside(*image_, kSelf, {"path", {"t", PartitionIndex(0)}, topic, descriptor});
    return loss ? kafka::LossKindName(loss->is_certain()) : "none";
  };
  const TopicId deleted(9, 9);
  for (const auto origin : {kDiverged, kCorrupt, kUnknownLog}) EXPECT_EQ(kind_of(origin, kTopic), "certain");
  EXPECT_EQ(kind_of(kUnusableObject, kTopic), "possible");
  EXPECT_EQ(kind_of(kDiverged, deleted), "none");
  EXPECT_EQ(kind_of(kUnknownLog, deleted), "certain");
  for (const auto origin : {kPrecaution, kCutOff}) EXPECT_EQ(kind_of(origin, kTopic), "none");
  Store({"t", kTopic, 0, kafka::LossCause::kUnconfirmed, /*first_offset=*/5});
  for (const auto origin : {kPrecaution, kCutOff}) EXPECT_EQ(kind_of(origin, kTopic), "possible");
  EXPECT_EQ(kind_of(kCutOff, kTopic, /*end=*/5), "none");
}

TEST_F(LogDisposalTest, TheTopicIdIdentifiesALogWhoseNameIsShortened) {
  Reassign({kTwo}, kNoNode);
  const std::string path = PathOfLog();
  const std::string renamed = Path() + "/short" + path.substr(path.rfind("-0."));
  ASSERT_TRUE(log_file_system_.Rename(path, renamed).ok());
  EXPECT_TRUE(MayBeLastCopy(log_file_system_, *image_, renamed));
}

TEST_F(LogDisposalTest, AFullDiskStillWaitsUntilAFailureOfTheSuccessorsWouldBeKnown) {
  FillDisk();
  EXPECT_THAT(DirectoriesAfter(0), ::testing::ElementsAre("t-0-delete"));
  EXPECT_THAT(DirectoriesAfter(16), ::testing::IsEmpty());
}

TEST_F(LogDisposalTest, AFullDiskRemovesARecentCopyOnlyAfterItsTopicWasDeleted) {
  Reassign({kTwo}, kNoNode);
  DirectoriesAfter(0);
  Reassign({kTwo}, kTwo);
  FillDisk();
  const int64_t soon_ms = posix_.env().clock.WallTimeMs() + 1000;
  Run(replicas_->disposal().RemoveExpiredSetAside(soon_ms));
  EXPECT_THAT(Directories(), ::testing::ElementsAre("t-0-stray"));
  Delete(kTopic, "t");
  Publish();
  Run(replicas_->disposal().RemoveExpiredSetAside(soon_ms));
  EXPECT_THAT(Directories(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace dohle::replica
