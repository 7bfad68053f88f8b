#include "broker/archive/backup/backup_uploader.h"

#include "broker/archive/catalog/backup_change.h"
#include "broker/replica/log_compactor.h"
#include "broker/replica/testing/test_lead.h"
#include "lib/base/crc32c.h"
#include "lib/env/sleep.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {
namespace {

struct ReadOnlyCatalog : CatalogClient {
  std::shared_ptr<const Catalog> Current() const override { return std::make_shared<const Catalog>(catalog); }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override { co_return Current(); }
  env::Task<Status> Commit(LogChange) override { co_return absl::UnimplementedError("only rounds commit"); }
  env::Task<Status> CheckUpload(PackId) override { co_return refusal; }
  void SetRecordsMissing(bool) override {}
  ArchiveHealth Health() const override { return {ArchiveProblem::kNone}; }

  Catalog catalog{.sequence = 0};
  Status refusal;
};

// Broker 1 leads three real partitions. A pack holds about 12 batches, and a segment about 30.
class BackupUploaderTest : public replica::LeadTest {
 protected:
  using Stale = std::map<int, StaleCause>;
  static constexpr uint32_t kPackBytes = 1000;

  BackupUploaderTest() {
    config_.segment_bytes = 2500;
    for (int index = 0; index < 3; ++index) {
      storage::LoadedLog loaded = LoadLog(index);
      loaded.partition.partition = PartitionIndex(index);
      loaded.topic_id = topic_id_;
      partitions_.Add({std::make_shared<replica::Partition>(NodeId(1), std::move(loaded), Offset(0),
                                                            node_.env().blocking_pool, storage::FlushTimes(),
                                                            nullptr, &context_)});
      Lead(partition(index), {1});
    }
    uploader_.Start();
  }
  ~BackupUploaderTest() override {
    store_->Stop();
    Await(uploader_.Stop());
  }

  void Await(env::Task<void> task) {
    EXPECT_TRUE(env::RunInWorld(world_, *context_.executor, std::move(task)));
  }
  replica::Partition& partition(int index = 0) { return *partitions_.Find("t", PartitionIndex(index)); }
  storage::Log& log(int index = 0) { return partition(index).local_log().log(); }
  const BackupLog& backup(int index = 0) {
    return *catalog_.catalog.FindBackup({topic_id_, PartitionIndex(index)});
  }
  void Configure() { Await(partition().SetConfig(std::make_shared<storage::LogConfig>(config_))); }
  void Write(int batches, int index = 0) {
    for (int i = 0; i < batches; ++i) {
      std::string batch = storage::testing::Encode({.records = {{"a", "1"}, {std::to_string(i % 20), "2"}}});
      EXPECT_TRUE(Run(partition(index).Append(batch, {})).ok());
    }
  }
  void Compact() {
    const std::atomic<bool> stop{false};
    replica::IoThrottle throttle(node_.env().clock, nullptr);
    EXPECT_TRUE(Run(partition().flusher().Flush(0)).ok());
    EXPECT_EQ(Run(CompactLog(partition(), log().log_end_offset(), {}, {1, 2}, 0, stop, throttle)).status(),
              OkStatus());
  }
  env::Task<bool> HoldLane(absl::Duration time) {
    const env::LaneGuard in_lane = co_await partition().local_log().EnterLane();
    co_await env::Sleep(time);
    co_return true;
  }
  env::Task<bool> ConsumeQuota(uint64_t bytes) {
    quota_bytes_ += bytes;
    co_return true;
  }

  void Sample(absl::Duration limit = absl::Milliseconds(40)) {
    const env::MonotonicTime began = node_.env().clock.Now();
    Await(uploader_.SampleGroupOffsets());
    Await(uploader_.SampleTopics());
    EXPECT_LT(node_.env().clock.Now() - began, limit);
  }
  Stale UploadAndCommit() {
    const env::MonotonicTime began = node_.env().clock.Now();
    const UploadedCut cut = Run(uploader_.Upload(absl::Seconds(4)));
    upload_time_ = node_.env().clock.Now() - began;
    EXPECT_LT(upload_time_, absl::Seconds(4.1));
    EXPECT_EQ(cut.sampled.size(), 3);
    ++catalog_.catalog.sequence;
    for (const BackupChange& change : cut.changes)
      EXPECT_EQ(ApplyBackupChange(catalog_.catalog, change), OkStatus());
    Stale stale;
    for (const StalePartition& entry : cut.stale) stale[entry.partition.index.value()] = entry.cause;
    world_.RunFor(absl::Seconds(5) - upload_time_);
    return stale;
  }
  Stale Round() {
    Sample();
    return UploadAndCommit();
  }
  // Runs a round whose changes are not committed, and returns the stale partitions of its report. If `refuse` is
  // false, the round makes no point at all.
  std::vector<StalePartition> FailedRound(bool refuse) {
    Sample();
    const UploadedCut cut = Run(uploader_.Upload(absl::Seconds(4)));
    RestorePoint point{.sequence = ++catalog_.catalog.sequence};
    for (const BackupChange& change : cut.changes)
      point.stale.push_back({change.partition, StaleCause::kUploadFailed});
    if (refuse) catalog_.catalog.point = std::make_shared<const RestorePoint>(point);
    world_.RunFor(absl::Seconds(5));
    return cut.stale;
  }
  size_t PacksWithRecords() {
    return std::ranges::count_if(bucket_.objects(),
                                 [](const auto& object) { return object.second.size() > 60; });
  }
  static Stale First(StaleCause cause) { return {{0, cause}}; }

  // Expects that the backup soon has exactly the bytes of the log.
  void ExpectCopy(int index = 0) {
    for (int rounds = 0; !Round().empty(); ++rounds) ASSERT_LT(rounds, 30);
    std::string stored, local;
    for (const Extent& extent : backup(index).extents) {
      const std::string& pack = bucket_.objects().at(PackKey(extent.range.pack));
      EXPECT_LE(pack.size(), kPackBytes);
      const std::string bytes = pack.substr(extent.range.position, extent.range.bytes);
      EXPECT_EQ(Crc32c(bytes), extent.range.crc);
      stored += bytes;
    }
    for (size_t i = 0; i < log(index).segment_count(); ++i) {
      storage::Segment& segment = log(index).segments().at(i);
      local += *storage::ReadIntoMemory({*segment.FileToRead(), 0, segment.size()});
    }
    EXPECT_TRUE(stored == local) << stored.size() << " instead of " << local.size() << " bytes";
  }

  const TopicId topic_id_{0, 7};
  uint64_t quota_bytes_ = 0;
  absl::Duration upload_time_;
  object_store::SimBucket bucket_{world_};
  const std::unique_ptr<object_store::ObjectStore> store_ = bucket_.NewClient();
  ReadOnlyCatalog catalog_;
  replica::PartitionRegistry partitions_;
  bool losses_are_full_ = false;
  std::vector<kafka::Loss> losses_;
  BackupUploader uploader_{{.consume_quota = [this](uint64_t bytes) { return ConsumeQuota(bytes); },
                            .pack_bytes = kPackBytes,
                            .stored_losses = [this](const TopicId&, PartitionIndex) { return losses_; },
                            .report_loss =
                                [this](kafka::Loss loss) {
                                  loss.id = kafka::LossIdOf(loss);
                                  if (!losses_are_full_) losses_.push_back(std::move(loss));
                                }},
                           node_.env(),
                           partitions_,
                           catalog_,
                           *store_};
};

TEST_F(BackupUploaderTest, SharesOnePackThatEndsAtTheCutAndLeavesItAfterAnHour) {
  for (int index = 0; index < 3; ++index) Write(2, index);
  Sample();
  Write(1);
  EXPECT_EQ(UploadAndCommit(), Stale());
  EXPECT_EQ(backup().end_offset, Offset(4));
  for (int index = 0; index < 3; ++index) ExpectCopy(index);
  EXPECT_EQ(bucket_.counts().total(), 2);
  world_.RunFor(absl::Hours(1));
  Round();
  ExpectCopy();
  ASSERT_EQ(backup().extents.size(), 1);
  EXPECT_FALSE(backup().extents[0].shared);
}

TEST_F(BackupUploaderTest, ABusyPartitionUploadsItsOwnPacksInParallel) {
  // This is the scale of 200 MB/s, with a store that takes 64 MB/s on each connection.
  bucket_.faults().min_delay = bucket_.faults().max_delay = absl::Milliseconds(250);
  config_.segment_bytes = 64 * kPackBytes;
  Configure();
  for (int round = 0; round < 3; ++round) {
    Write(60 * 12);
    EXPECT_EQ(Round(), Stale());
  }
  ExpectCopy();
  EXPECT_TRUE(std::ranges::none_of(backup().extents, &Extent::shared));
  EXPECT_EQ(quota_bytes_, 0);
}

TEST_F(BackupUploaderTest, ABacklogDelaysNoOtherPartitionAndSurvivesAnElection) {
  bucket_.faults().min_delay = bucket_.faults().max_delay = absl::Seconds(1);
  Write(2000);
  for (int round = 0; round < 4; ++round) {
    Write(1, 1);
    EXPECT_EQ(Round(), First(StaleCause::kUploading));
  }
  EXPECT_LT(upload_time_, absl::Seconds(2));
  EXPECT_GT(quota_bytes_, 0);
  const std::vector<Extent> before = backup().extents;
  Lead(partition(), {1}, 1, /*leader_epoch=*/1);
  ExpectCopy();
  EXPECT_EQ(backup().extents.at(before.size() - 1), before.back());
}

TEST_F(BackupUploaderTest, CatchesUpAfterAnOutageWithAnUnreliableStore) {
  bucket_.faults().outage = absl::UnavailableError("down");
  for (const int batches : {1, 500}) {
    Write(batches);
    EXPECT_EQ(Round(), First(StaleCause::kUploadFailed));
  }
  bucket_.faults() = {.error = 0.3, .lost_response = 0.2};
  ExpectCopy();
}

TEST_F(BackupUploaderTest, ALastingRefusalCostsTwoCopies) {
  catalog_.refusal = absl::UnauthenticatedError("another key");
  Write(3);
  for (int round = 0; round < 100; ++round) FailedRound(/*refuse=*/true);
  EXPECT_EQ(PacksWithRecords(), 2u);
  EXPECT_EQ(FailedRound(/*refuse=*/true).at(0).cause, StaleCause::kUploadFailed);
  catalog_.refusal = OkStatus();
  ExpectCopy();
}

TEST_F(BackupUploaderTest, ARefusalThatAProbeDoesNotMeetIsRetriedMoreAndMoreRarely) {
  Write(3);
  for (int round = 0; round < 100; ++round) FailedRound(/*refuse=*/true);
  EXPECT_LE(PacksWithRecords(), 11u);
}

TEST_F(BackupUploaderTest, RoundsThatFailCostNoCopy) {
  Write(3);
  for (int round = 0; round < 20; ++round) FailedRound(/*refuse=*/false);
  ExpectCopy();
  EXPECT_EQ(PacksWithRecords(), 1u);
}

TEST_F(BackupUploaderTest, ABusyLaneIsNotStale) {
  Round();
  Write(1);
  Begin(HoldLane(absl::Milliseconds(250)));
  Settle();
  Sample(absl::Milliseconds(260));
  EXPECT_EQ(UploadAndCommit(), Stale());
}

TEST_F(BackupUploaderTest, AHangingLaneAffectsOnlyItsPartition) {
  Round();
  Write(1);
  Write(1, 1);
  Begin(HoldLane(absl::Seconds(1)));
  Settle();
  Sample(absl::Milliseconds(400));
  Sample();                         // The repeated cut does not wait again.
  world_.RunFor(absl::Seconds(2));  // The late sample must not count.
  EXPECT_EQ(UploadAndCommit(), First(StaleCause::kBrokerSilent));
  Write(1, 1);
  Sample();
  Begin(HoldLane(absl::Seconds(20)));
  Settle();
  EXPECT_EQ(UploadAndCommit(), First(StaleCause::kUploading));
  ExpectCopy();
}

TEST_F(BackupUploaderTest, WaitsForTheHighWatermarkOfANewLeaderAndForARestore) {
  Lead(partition(), {1, 2}, 1, 1);
  Write(1);
  Lead(partition(), {1, 2}, 2, 2);
  Lead(partition(), {1, 2}, 1, 3);
  EXPECT_EQ(Round(), First(StaleCause::kLeaderChanging));
  Fetch(partition(), 2, 2, 3);
  ExpectCopy();
  config_.dohle_restore_source = "source";
  Configure();
  EXPECT_EQ(Round(), First(StaleCause::kRestoring));
}

TEST_F(BackupUploaderTest, AFullListOfLossesIsNoChangeOfTheLeader) {
  Write(2);
  Round();
  Lead(partition(), {2}, 2, 1);
  ASSERT_EQ(Run(partition().follower().TruncateToDiverging(LeaderEpoch(1), {LeaderEpoch(0), Offset(2)})),
            OkStatus());
  Lead(partition(), {1}, 1, 2);
  losses_are_full_ = true;
  for (int round = 0; round < 3; ++round) EXPECT_EQ(Round(), First(StaleCause::kUploading));
  EXPECT_EQ(backup().end_offset, Offset(4));
  losses_are_full_ = false;
  for (int round = 0; round < 3; ++round) Round();
  EXPECT_EQ(backup().end_offset, Offset(2));
}

TEST_F(BackupUploaderTest, ReplacesRecordsWhoseOffsetsAndEpochWereUsedAgain) {
  Write(1);
  Lead(partition(), {1}, 1, 1);
  Write(2);
  Round();
  // The log returns to its first batch, and uses the epoch 1 for other records.
  Lead(partition(), {2}, 2, 2);
  ASSERT_EQ(Run(partition().follower().TruncateToDiverging(LeaderEpoch(2), {LeaderEpoch(0), Offset(2)})),
            OkStatus());
  std::string other = storage::testing::SimpleBatch(4);
  kafka::SetBaseOffset(other.data(), Offset(2));
  kafka::SetPartitionLeaderEpoch(other.data(), LeaderEpoch(1));
  ASSERT_TRUE(log().AppendReplicated(other, 0).ok());
  Lead(partition(), {1}, 1, 3);
  bucket_.faults().outage = absl::UnavailableError("down");
  EXPECT_EQ(Round(), First(StaleCause::kUploadFailed));
  bucket_.faults() = {};
  ExpectCopy();
  ASSERT_EQ(losses_.size(), 1u);
  EXPECT_EQ(LostOffsetsText(losses_[0]), "2 to 5");
}

TEST_F(BackupUploaderTest, RefusesADamagedBatchUntilTheLogStartPassesIt) {
  Write(1);
  Round();
  Write(1);
  const std::string_view garbage[] = {"?"};
  ASSERT_TRUE((*log().segments().active().file())->WriteAt(log().size_bytes() - 2, garbage).ok());
  Write(2);
  Write(1, 1);
  EXPECT_EQ(Round(), First(StaleCause::kDamaged));
  EXPECT_EQ(backup().end_offset, Offset(2));
  EXPECT_TRUE(partition().local_log().needs_repair());
  Run(partition().DeleteRecordsBefore(Offset(5), absl::Milliseconds(1))).IgnoreError();
  EXPECT_EQ(Round(), Stale());
  EXPECT_EQ(backup().start_offset, Offset(5));
  EXPECT_EQ(backup().extents.at(0).base_offset, Offset(4));
}

TEST_F(BackupUploaderTest, TheCleanerWaitsForALimitedTimeAndThenASnapshotReplacesTheBackup) {
  config_.cleanup_compact = true;
  Configure();
  Write(40);
  Round();
  Write(200);
  world_.RunFor(absl::Minutes(16));
  Compact();
  EXPECT_GT(partition().local_log().cleaned_to(), Offset(0));
  EXPECT_LE(partition().local_log().cleaned_to(), backup().end_offset);
  world_.RunFor(absl::Minutes(16));
  Compact();
  EXPECT_GT(partition().local_log().cleaned_to(), backup().end_offset);
  // The records, and not the settings, show that compaction has intervened.
  config_.cleanup_compact = false;
  Configure();
  EXPECT_EQ(Round(), First(StaleCause::kUploading));
  Write(1);
  ExpectCopy();
  EXPECT_FALSE(backup().extents.front().dense);
}

TEST_F(BackupUploaderTest, StopsWhileUploadsHang) {
  bucket_.faults().unreachable = {""};
  Write(500);
  Write(1, 1);
  EXPECT_EQ(Round().size(), 2);
}

}  // namespace
}  // namespace dohle::archive
