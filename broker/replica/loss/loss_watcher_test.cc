#include "broker/replica/loss/loss_watcher.h"

#include "broker/metadata/losses.h"
#include "broker/replica/testing/test_replica_set.h"
#include "broker/storage/set_aside.h"
#include "broker/storage/set_aside_content.h"

namespace dohle::replica {
namespace {

// In each test, this broker has the only replica of t-0, with three batches of three records.
class LossWatcherTest : public ReplicaSetTest {
 protected:
  LossWatcherTest() {
    Register(Uuid(1, 1));
    Assign(0, {kSelf}, kSelf);
    Change(0).directories = {kFirstDirectory};
    Publish(/*everything=*/true);
    for (int i = 0; i < 3; ++i) Append(0);
  }
  // Restarts the broker, and calls `meanwhile` while it is down.
  void Restart(absl::FunctionRef<void()> meanwhile) {
    watcher_.reset();
    Stop();
    meanwhile();
    Start();
    watcher_.emplace(kSelf, Uuid(), posix_.env(), replicas_->directories(), *partitions_);
    Tell(/*everything=*/true);
    if (image_->topics.Find(kTopic) != nullptr) Assign(0, {kSelf}, kSelf);
    Tell();
  }
  // The first image shows the partition without a leader, as the registration of a broker does.
  void Tell(bool everything = false) {
    if (everything && image_->topics.Find(kTopic) != nullptr) Change(0).leader = kNoNode;
    const metadata::ImagePtr before = published_;
    metadata::ImageChanges changes = changes_;
    changes.everything = everything;
    Publish(everything);
    const metadata::MetadataUpdate update{before, published_, changes};
    Run(watcher_->Publish(update));
  }
  std::string Check() {
    losses_ = Run(watcher_->Check());
    std::ranges::sort(losses_, {}, &kafka::Loss::first_offset);
    std::string text;
    for (const kafka::Loss& loss : losses_)
      text += fmt::format("{} {};", LossCauseName(loss.cause), LostOffsetsText(loss));
    return text;
  }
  void Store(const std::vector<kafka::Loss>& losses) {
    metadata::ConfigMap entries;
    for (const kafka::Loss& loss : losses) entries[LossIdOf(loss)] = FormatLoss(loss);
    image_->configs.by_resource.Set(
        metadata::ConfigsImage::Key(metadata::ConfigResourceType::kUserRegistry, kafka::kLossesResourceName),
        entries);
    Tell();
  }
  env::FileSystem& files() { return directory_.file_system(); }
  std::string SegmentPath() const { return Path() + "/t-0/00000000000000000000.log"; }
  // Returns whether a directory with records remains after its time has passed.
  bool KeepsDirectory() {
    const int64_t later_ms = posix_.env().clock.WallTimeMs() + 2 * storage::kSetAsideRetentionMs;
    Run(replicas_->disposal().RemoveExpiredSetAside(later_ms));
    return std::ranges::count(Directories(), "t-0-stray") > 0;
  }
  void CrashWithADamagedSecondBatch() {
    closes_logs_ = false;
    Restart([&] {
      std::string bytes = *files().ReadFileToString(SegmentPath());
      bytes[bytes.size() / 3 * 2 - 1] ^= 1;
      ASSERT_TRUE(files().WriteFileAtomically(SegmentPath(), bytes).ok());
    });
  }
  // Appends one record of an idempotent producer.
  Status Produce(int32_t sequence) {
    const int64_t now_ms = posix_.env().clock.WallTimeMs();
    storage::testing::TestBatch one{
        .producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(0), .base_sequence = sequence};
    one.records.push_back({.key = "k", .value = "v", .timestamp_ms = now_ms});
    std::string batch = storage::testing::Encode(one);
    return Run(Find(0)->Append({batch.data(), batch.size()}, {.now_ms = now_ms})).status();
  }

  std::optional<LossWatcher> watcher_;
  std::vector<kafka::Loss> losses_;
};

TEST_F(LossWatcherTest, AnOrdinaryCrashIsNoLoss) {
  closes_logs_ = false;
  Restart([] {});
  EXPECT_EQ(Check(), "");
  Assign(1, {kSelf}, kSelf);
  Change(1).directories = {kFirstDirectory};
  Restart([] {});
  EXPECT_EQ(Check(), "") << "a new partition has no files yet";
}

TEST_F(LossWatcherTest, APowerFailureIsRememberedAcrossRestarts) {
  const auto is_confirmed = [&] {
    std::vector<LeaderlessLogs::Description> logs{{.topic_id = kTopic, .log_end_offset = 9}};
    watcher_->Annotate(logs);
    return logs[0].was_in_sync && !logs[0].lost_power;
  };
  const auto reboot = [&] {
    ASSERT_TRUE(files().WriteFileAtomically(env::JoinPath(Path(), kFindingsFile), "# boot earlier\n").ok());
  };
  Restart(reboot);
  EXPECT_TRUE(is_confirmed()) << "the shutdown was clean";
  closes_logs_ = false;
  Restart([] {});
  EXPECT_TRUE(is_confirmed()) << "the page cache has survived";
  Restart(reboot);
  EXPECT_FALSE(is_confirmed());
  Restart([] {});
  EXPECT_FALSE(is_confirmed());
}

TEST_F(LossWatcherTest, ADiskThatIsFormattedAgainWithTheSameIdIsALoss) {
  Restart([&] {
    ASSERT_TRUE(files().RemoveRecursively(Path()).ok());
    ASSERT_TRUE(storage::FormatLogDirectory(files(), Path(), {"cluster", kSelf, kFirstDirectory}, 0).ok());
  });
  EXPECT_EQ(Check(), "incomplete-leader from 0 on;");
}

TEST_F(LossWatcherTest, AnEmptiedReplicaThatACancelledMoveLeavesAloneIsALoss) {
  Restart([&] {
    ASSERT_TRUE(files().RemoveRecursively(Path()).ok());
    ASSERT_TRUE(storage::FormatLogDirectory(files(), Path(), {"cluster", kSelf, kFirstDirectory}, 0).ok());
    Change(0).replicas.push_back(NodeId(9));
    Change(0).directories.push_back(kUnassignedDirectory);
    Change(0).leader_recovery_state = metadata::LeaderRecoveryState::kRecovering;
  });
  EXPECT_EQ(Check(), "incomplete-leader from 0 on;");
}

TEST_F(LossWatcherTest, RecordsStayAsideUntilTheirLossIsAcknowledged) {
  CrashWithADamagedSecondBatch();
  ASSERT_EQ(Check(), "incomplete-leader from 3 on;");
  kafka::Loss loss = losses_[0];
  Restart([] {});
  EXPECT_EQ(Check(), "incomplete-leader from 3 on;");
  EXPECT_EQ(losses_, std::vector{loss});
  Store({loss});
  Restart([&] { ASSERT_TRUE(files().Remove(env::JoinPath(Path(), kFindingsFile)).ok()); });
  EXPECT_EQ(Check(), "");
  EXPECT_TRUE(KeepsDirectory());
  loss.acknowledged_ms = 1;
  Store({loss});
  EXPECT_EQ(Check(), "");
  EXPECT_FALSE(KeepsDirectory());
}

TEST_F(LossWatcherTest, AFindingIsUnreportedUntilTheMetadataHasIt) {
  CrashWithADamagedSecondBatch();
  EXPECT_GT(Run(watcher_->CountUnreported()), 0);
  ASSERT_EQ(Check(), "incomplete-leader from 3 on;");
  EXPECT_EQ(Run(watcher_->CountUnreported()), 1);
  Store(losses_);
  EXPECT_EQ(Check(), "");
  EXPECT_EQ(Run(watcher_->CountUnreported()), 0);
}

TEST_F(LossWatcherTest, AProducerContinuesAfterItsLostBatch) {
  ASSERT_TRUE(Produce(0).ok());
  // The current timestamp of that batch has started a new segment.
  const std::string path = Path() + "/t-0/00000000000000000009.log";
  const std::string kept = *files().ReadFileToString(path);
  ASSERT_TRUE(Produce(1).ok());
  Restart([&] { ASSERT_TRUE(files().WriteFileAtomically(path, kept).ok()); });
  EXPECT_EQ(Produce(2), OkStatus());
  EXPECT_EQ(Check(), "incomplete-leader 10 to 10;");
}

TEST_F(LossWatcherTest, ACrashWithoutALossKeepsTheSequenceNumbers) {
  ASSERT_TRUE(Produce(0).ok());
  closes_logs_ = false;
  Restart([] {});
  EXPECT_FALSE(Produce(2).ok());
  EXPECT_EQ(Produce(1), OkStatus());
}

TEST_F(LossWatcherTest, TheManifestRevealsAMissingLog) {
  Restart([&] { ASSERT_TRUE(files().RemoveRecursively(Path() + "/t-0").ok()); });
  EXPECT_EQ(Check(), "incomplete-leader 0 to 8;");
}

TEST_F(LossWatcherTest, TheRecoveryPointRevealsALossIfTheManifestIsCorrupt) {
  const auto corrupt_manifest = [&] {
    ASSERT_TRUE(files().WriteFileAtomically(Path() + "/dohle-log-manifest", "corrupt").ok());
  };
  Restart(corrupt_manifest);
  EXPECT_EQ(Check(), "") << "the log is complete";
  Restart([&] {
    corrupt_manifest();
    const std::string bytes = *files().ReadFileToString(SegmentPath());
    ASSERT_TRUE(files().WriteFileAtomically(SegmentPath(), bytes.substr(0, bytes.size() / 3)).ok());
  });
  EXPECT_EQ(Check(), "incomplete-leader from 3 on;");
}

TEST_F(LossWatcherTest, TheRecoveryPointRevealsALossIfTheManifestIsAsOldAsTheLog) {
  Restart([] {});
  std::map<std::string, std::string> backup;
  for (const std::string& path : {SegmentPath(), Path() + "/dohle-log-manifest"})
    backup[path] = *files().ReadFileToString(path);
  Append(0);
  Restart([&] {
    for (const auto& [path, bytes] : backup) ASSERT_TRUE(files().WriteFileAtomically(path, bytes).ok());
  });
  EXPECT_EQ(Check(), "incomplete-leader from 9 on;");
}

TEST_F(LossWatcherTest, AReplacedDiskIsRememberedAfterTheMetadataHasTheNewOne) {
  Restart([&] {
    ASSERT_TRUE(files().RemoveRecursively(Path()).ok());
    ASSERT_TRUE(storage::FormatLogDirectory(files(), Path(), {"cluster", kSelf, kSecondDirectory}, 0).ok());
  });
  Change(0).directories = {kSecondDirectory};
  Restart([] {});
  std::vector<LeaderlessLogs::Description> logs{{.topic_id = kTopic}};
  watcher_->Annotate(logs);
  EXPECT_TRUE(logs[0].incomplete);
  EXPECT_EQ(Check(), "incomplete-leader from 0 on;");
}

TEST_F(LossWatcherTest, TheLogOfATopicThatWasDeletedMeanwhileIsNoLoss) {
  Register(Uuid(1, 1));
  image_->cluster.brokers.FindMutable(kSelf)->epoch = BrokerEpoch(5);
  Restart([&] { Delete(kTopic, "t"); });
  EXPECT_GT(storage::MeasureStrayDirectories(files(), Path()), 0);
  EXPECT_EQ(Check(), "");
  EXPECT_FALSE(KeepsDirectory());
  EXPECT_EQ(storage::MeasureStrayDirectories(files(), Path()), 0);
}

TEST_F(LossWatcherTest, TheCopyOfAReassignedReplicaIsNoLoss) {
  const std::string copy = Path() + "/t-1." + std::string(32, '0') + "-stray";
  Assign(1, {NodeId(9)}, NodeId(9));
  Restart([&] {
    ASSERT_TRUE(files().CreateDirectories(copy).ok() && storage::DescribeSetAside(files(), copy, {}).ok());
    const std::string records = *files().ReadFileToString(SegmentPath());
    ASSERT_TRUE(files().WriteFileAtomically(copy + "/00000000000000000000.log", records).ok());
  });
  EXPECT_EQ(Check(), "");
}

TEST_F(LossWatcherTest, ALogThatTheRecoveredMetadataLacksIsALoss) {
  Register(Uuid());
  Restart([&] { Delete(kTopic, "t"); });
  ASSERT_EQ(Check(), "stray-log 0 to 8;");
  kafka::Loss loss = losses_.front();
  Store({loss});
  EXPECT_EQ(Check(), "");
  EXPECT_TRUE(KeepsDirectory());
  loss.acknowledged_ms = 1;
  Store({loss});
  EXPECT_EQ(Check(), "");
  EXPECT_FALSE(KeepsDirectory());
}

TEST_F(LossWatcherTest, EvidenceMustBeDurableInTheLogDirectoryOfItsReplica) {
  // A directory in the place of the temporary file makes each write fail.
  const std::string obstacle = std::string(kFindingsFile) + ".tmp";
  Restart([&] {
    AddDirectory();
    const std::string bytes = *files().ReadFileToString(SegmentPath());
    ASSERT_TRUE(files().WriteFileAtomically(SegmentPath(), bytes.substr(0, bytes.size() / 3)).ok());
  });
  ASSERT_TRUE(files().CreateDirectories(env::JoinPath(Path(), obstacle)).ok());
  ASSERT_TRUE(files().CreateDirectories(env::JoinPath(SecondPath(), obstacle)).ok());
  const kafka::Loss loss{"t", kTopic, 0, kafka::LossCause::kNoIntactCopy, 0, 3};
  EXPECT_FALSE(Run(watcher_->Record(loss)).ok());
  EXPECT_FALSE(Run(watcher_->JudgesLostEnd(kTopic, PartitionIndex(0))).ok());
  ASSERT_TRUE(files().RemoveRecursively(env::JoinPath(Path(), obstacle)).ok());
  EXPECT_TRUE(Run(watcher_->JudgesLostEnd(kTopic, PartitionIndex(0))).value_or(false));
  EXPECT_EQ(Run(watcher_->Record(loss)), OkStatus());
}

TEST_F(LossWatcherTest, ARecordedLossSurvivesAnImmediateCrash) {
  Restart([] {});
  const kafka::Loss loss{"t", kTopic, 0, kafka::LossCause::kNoIntactCopy, 3, 6};
  ASSERT_EQ(Run(watcher_->Record(loss)), OkStatus());
  closes_logs_ = false;
  Restart([] {});
  EXPECT_EQ(watcher_->PendingLosses(kTopic, PartitionIndex(0)).size(), 1u);
  EXPECT_EQ(Check(), "no-intact-copy 3 to 5;");
}

}  // namespace
}  // namespace dohle::replica
