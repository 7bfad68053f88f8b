// Tests how an uncleanly elected leader gets the records that only the bucket has.
#include <gmock/gmock.h>

#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/reader/testing/test_archive.h"
#include "broker/archive/refill/partition_refill.h"
#include "broker/archive/refill/refill_plan.h"
#include "broker/archive/refill/refiller.h"
#include "broker/metadata/leader_recovery.h"
#include "broker/replica/fetcher/log_truncation.h"
#include "broker/replica/partition/archive_leader.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/storage/segment_transfer.h"
#include "lib/base/crc32c.h"

namespace dohle::archive {
namespace {

using kafka::ErrorCode;
using storage::testing::MarkerBatch;
using storage::testing::ProducerBatchOf;
using storage::testing::SimpleBatch;
using ::testing::HasSubstr;
using RefillAction = RefillStep::Action;

constexpr PartitionId kId{TopicId(0, 7), PartitionIndex(0)};
constexpr int32_t kElectedEpoch = 9;

// Each character of `text` is the leader epoch of one record, and a dot is a record that has been deleted.
storage::ArchivedRange RangeIn(std::string_view text) {
  storage::ArchivedRange range{Offset(std::ranges::count(text, '.')), Offset(std::ssize(text))};
  for (Offset offset = range.start_offset; offset < range.end_offset; ++offset) {
    const LeaderEpoch epoch(text[static_cast<size_t>(offset.value())] - '0');
    if (range.epochs.empty() || range.epochs.back().epoch != epoch) range.epochs.push_back({epoch, offset});
  }
  return range;
}

RefillStep PlanFor(std::string_view local, std::string_view chunks, std::string_view backed_up = "") {
  const storage::ArchivedRange own = RangeIn(local), remote = RangeIn(chunks), saved = RangeIn(backed_up);
  storage::LogConfig config;
  config.remote_storage_enable = true;
  const replica::ObservedLog log{.config = std::make_shared<const storage::LogConfig>(config),
                                 .leader_epoch = LeaderEpoch(8),
                                 .log_start = own.start_offset,
                                 .local_start = own.start_offset,
                                 .log_end = own.end_offset,
                                 .epochs = own.epochs};
  ArchivedLog archived{.start_offset = remote.start_offset, .epochs = remote.epochs};
  if (!remote.epochs.empty()) archived.chunks.push_back({remote.start_offset, remote.end_offset});
  const BackupLog backup{
      .start_offset = saved.start_offset, .end_offset = saved.end_offset, .epochs = saved.epochs};
  return PlanRefill(log, {archived, backup});
}

RefillStep Step(RefillStep::Action action, int64_t offset = 0, int64_t end = 0) {
  return {action, Offset(offset), Offset(end)};
}

TEST(RefillPlanTest, TheNewerAndThenTheLongerCopyWins) {
  EXPECT_EQ(PlanFor("", ""), Step(RefillAction::kNone));
  EXPECT_EQ(PlanFor("", "..1122"), Step(RefillAction::kAdoptChunks, 2, 6));
  EXPECT_EQ(PlanFor(".11", "111122"), Step(RefillAction::kAdoptChunks, 1, 6));
  EXPECT_EQ(PlanFor("112222", "1122"), Step(RefillAction::kNone));
  EXPECT_EQ(PlanFor("113", "112222"), Step(RefillAction::kNone));
  EXPECT_EQ(PlanFor("111111", "1122"), Step(RefillAction::kTruncate, 2));
  EXPECT_EQ(PlanFor("111111", "2222"), Step(RefillAction::kDiscard));
  EXPECT_EQ(PlanFor("", "99"), Step(RefillAction::kNone));
}

TEST(RefillPlanTest, ExpiredOffsetsAreNotUsedAgain) {
  EXPECT_EQ(PlanFor("", "...."), Step(RefillAction::kAdoptChunks, 4, 4));
  EXPECT_EQ(PlanFor("11", "...."), Step(RefillAction::kDiscard));
  EXPECT_EQ(PlanFor("..", "1111"), Step(RefillAction::kDiscard));
}

TEST(RefillPlanTest, TheBackupContinuesTheChunks) {
  EXPECT_EQ(PlanFor("", "1111", ".11122"), Step(RefillAction::kAdoptChunks, 1, 4));
  EXPECT_EQ(PlanFor(".111", "1111", ".11122"), Step(RefillAction::kCopyBackup, 4, 6));
  EXPECT_EQ(PlanFor("1122", "1122", "111111"), Step(RefillAction::kNone));
  EXPECT_EQ(PlanFor("", "111111", "1122"), Step(RefillAction::kCopyBackup, 0, 4));
  EXPECT_EQ(PlanFor("", "11", "...."), Step(RefillAction::kCopyBackup, 0, 4));
  EXPECT_EQ(PlanFor("", "...", ".1111"), Step(RefillAction::kCopyBackup, 0, 5));
}

std::string FirstCommit() {
  JournalCommit commit;
  commit.header.sequence = 0;
  return EncodeCommit(commit);
}

// Returns metadata in which broker 1 was elected uncleanly.
metadata::MetadataImage ImageOfElection(const std::string& archive_id) {
  metadata::MetadataImage image;
  metadata::BrokerRegistration broker{.id = NodeId(1)};
  broker.features[std::string(metadata::kObjectStorageFeature)] = {};
  image.cluster.brokers.Set(broker.id, broker);
  metadata::TopicImage topic{.name = "t", .id = kId.topic_id};
  topic.partitions.Set(kId.index, {.replicas = {NodeId(1)},
                                   .leader = NodeId(1),
                                   .leader_recovery_state = metadata::LeaderRecoveryState::kRecovering,
                                   .leader_epoch = LeaderEpoch(kElectedEpoch)});
  image.topics.by_id.Set(topic.id, topic);
  image.configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kBroker, ""),
                                metadata::ConfigMap{{std::string(kArchiveIdProperty), archive_id}});
  return image;
}

class RefillTest : public replica::LeadTest {
 protected:
  RefillTest() { archive_.bucket.objects()[JournalKey(kCommitPrefix, 0)] = FirstCommit(); }
  ~RefillTest() override { world_.RunFor(absl::Minutes(1)); }

  // Appends `batch` to the lost leader's log, and returns it as it was stored.
  std::string Write(std::string batch, int32_t epoch = 3) {
    kafka::SetBaseOffset(batch.data(), original_->log_end_offset());
    kafka::SetPartitionLeaderEpoch(batch.data(), LeaderEpoch(epoch));
    EXPECT_TRUE(original_->AppendReplicated(batch, 0).ok());
    return batch;
  }
  // Writes `batches` to one segment, and `later` to the next one. It then uploads the first segment.
  void AddChunk(std::vector<std::string> batches, std::vector<std::string> later = {}) {
    config_.remote_storage_enable = config_.has_object_storage = true;
    const Offset base = original_->log_end_offset();
    for (std::string& batch : batches) Write(std::move(batch));
    ASSERT_TRUE(original_->Roll(0).ok());
    for (std::string& batch : later) Write(std::move(batch));
    archive_.Add(kId, storage::ExportSegmentFrom(*original_, base).value());
  }
  // Adds an extent, and returns the key of its pack.
  std::string AddExtent(std::string batch, int32_t epoch = 3) {
    const Offset base = original_->log_end_offset();
    batch = Write(std::move(batch), epoch);
    const PackRange range{{1, backup_.extents.size()}, 0, static_cast<uint32_t>(batch.size()), Crc32c(batch)};
    backup_.extents.push_back({base, original_->log_end_offset(), range});
    backup_.end_offset = original_->log_end_offset();
    backup_.epochs = original_->epochs().entries();
    archive_.bucket.objects()[PackKey(range.pack)] = batch;
    return PackKey(range.pack);
  }
  // Returns the replica of an elected leader whose log has `batches`.
  std::shared_ptr<replica::Partition> Elect(const std::vector<std::string>& batches = {}) {
    storage::LoadedLog loaded = LoadLog(1);
    for (const std::string& batch : batches) EXPECT_TRUE(loaded.log->AppendReplicated(batch, 0).ok());
    loaded.topic_id = kId.topic_id;
    const auto partition = std::make_shared<replica::Partition>(NodeId(1), std::move(loaded), Offset(0),
                                                                node_.env().blocking_pool,
                                                                storage::FlushTimes{}, nullptr, &context_);
    Lead(*partition, {1}, replica::kArchiveLeader.value(), kElectedEpoch);
    progress_ = {};
    return partition;
  }
  env::Task<Status> RecordSkip(Offset first) {
    if (skip_error_.ok()) reported_skips_.push_back(first);
    co_return skip_error_;
  }
  Status Refill(replica::Partition& partition) {
    Catalog catalog = **Run(archive_.Refresh());
    catalog.sequence = 0;
    RefillOptions options{LeaderEpoch(kElectedEpoch)};
    options.on_skip = [this](Offset first, Offset) { return RecordSkip(first); };
    Catalog::BackupPartitions partitions;
    partitions.Set(kId.index, std::make_shared<const BackupLog>(backup_));
    catalog.backups.Set(kId.topic_id, partitions);
    options.uses_backup = true;
    return Run(RefillPartition(partition, catalog, downloads_, options, progress_));
  }
  // Retries for longer than the refill waits for an object.
  Status RefillPatiently(replica::Partition& partition) {
    for (int i = 0; i < 30 && !Refill(partition).ok(); ++i) world_.RunFor(absl::Seconds(5));
    return Refill(partition);
  }
  // Describes each local batch by its offsets and its number of records, or by the kind of its marker.
  static std::string Describe(replica::Partition& partition) {
    storage::Log& log = partition.local_log().log();
    std::string text;
    for (Offset next = log.local_start_offset(); next < log.log_end_offset();) {
      const std::string bytes =
          *storage::ReadIntoMemory(log.Read({next, 1 << 20, log.log_end_offset()})->records);
      const storage::BatchHeader batch = storage::DecodeBatchHeader(bytes.data());
      const auto marker = storage::MarkerOf(batch, bytes);
      next = batch.next_offset();
      text += marker
                  ? fmt::format("{}{} ", marker->abort ? "abort" : "commit", batch.producer_id.value())
                  : fmt::format("{}-{}:{} ", batch.base_offset.value(), next.value() - 1, batch.record_count);
    }
    return text;
  }
  bool HasSetAside() { return node_.env().file_system.List("/data-1")->size() > 1; }

  TestArchive archive_{world_};
  const std::unique_ptr<storage::Log> original_ = LoadLog(9).log;
  env::RunningTasks running_;
  DownloadContext downloads_{*archive_.store, *node_.env().executors.front(), node_.env().blocking_pool,
                             running_, std::make_shared<DownloadBudget>(DownloadBudget{128 << 20})};
  BackupLog backup_;
  RefillProgress progress_;
  std::vector<Offset> reported_skips_;
  Status skip_error_;
};

TEST_F(RefillTest, ServesNobodyUntilItContinuesAtTheEndOfTheArchive) {
  AddChunk({SimpleBatch(5)});
  const auto partition = Elect();
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(AppendTo(partition, 1, false)).status()));
  EXPECT_EQ(replica::ErrorCodeOf(Fetch(*partition, 2, 0, kElectedEpoch).status),
            ErrorCode::kNotLeaderOrFollower);
  EXPECT_FALSE(Run(partition->CheckEpochAndBounds(kNoLeaderEpoch, /*only_from_leader=*/false)).ok());
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(progress_.recovered_end, Offset(5));
  EXPECT_EQ(Lead(*partition, {1}, 1, kElectedEpoch, 1).kind, replica::LeadershipChange::Kind::kLeader);
  EXPECT_EQ(Run(AppendTo(partition, 1, false))->first_offset, Offset(5));
  EXPECT_EQ(partition->local_log().log().log_start_offset(), Offset(0));
  EXPECT_EQ(partition->local_log().log().EpochForOffset(Offset(4)), LeaderEpoch(3));
}

TEST_F(RefillTest, KeepsRecordsThatHaveReusedTheOffsetsAndTheEpochOfTheArchive) {
  AddChunk({SimpleBatch(5, /*timestamp_ms=*/1000)});
  std::string newer = SimpleBatch(2, node_.env().clock.WallTimeMs() + 60'000);
  kafka::SetPartitionLeaderEpoch(newer.data(), LeaderEpoch(3));
  const auto partition = Elect({newer});
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-1:2 ");
}

TEST_F(RefillTest, AppendsNoOldRecordsOfTheBackupBehindReusedOffsets) {
  const std::string common = SimpleBatch(1, 1000);
  AddExtent(common, 2);
  AddExtent(SimpleBatch(1, 1000));
  AddExtent(SimpleBatch(1, 1000));
  std::vector<std::string> own = {common, SimpleBatch(1, 999)};
  for (int32_t i = 0; i < 2; ++i) {
    kafka::SetBaseOffset(own[static_cast<size_t>(i)].data(), Offset(i));
    kafka::SetPartitionLeaderEpoch(own[static_cast<size_t>(i)].data(), LeaderEpoch(2 + i));
  }
  const auto partition = Elect(own);
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 1-1:1 ");
}

TEST_F(RefillTest, EndsTheTransactionsOfTheLastChunkAsTheyEnded) {
  AddChunk(
      {ProducerBatchOf(7, 0, 0, 1, true), ProducerBatchOf(8, 0, 0, 1, true), ProducerBatchOf(9, 0, 0, 1)},
      {MarkerBatch(7, 0, /*abort=*/true), MarkerBatch(8, 0, /*abort=*/false)});
  const auto partition = Elect();
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "abort7 commit8 ");
  EXPECT_EQ(partition->local_log().log().latest_epoch(), LeaderEpoch(kElectedEpoch));
  EXPECT_FALSE(partition->local_log().log().KnowsProducer(ProducerId(9)));
}

TEST_F(RefillTest, EndsTransactionsAfterACrashButNotInACompleteLog) {
  AddChunk({ProducerBatchOf(7, 0, 0, 1, true)}, {MarkerBatch(7, 0, /*abort=*/true)});
  const std::string first =
      *storage::ReadIntoMemory(original_->Read({Offset(0), 1 << 20, Offset(1)})->records);
  auto partition = Elect({first});
  archive_.bucket.faults().outage = UnavailableError("down");
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 ");
  archive_.bucket.faults().outage = OkStatus();
  ASSERT_TRUE(node_.env().file_system.WriteFileAtomically("/data-1/t-0/dohle-refill", "1").ok());
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 abort7 ");
  EXPECT_FALSE(node_.env().file_system.Exists("/data-1/t-0/dohle-refill"));
}

TEST_F(RefillTest, SetsItsRecordsAsideIfTheirChunkIsMissing) {
  AddChunk({SimpleBatch(2)});
  const std::string first =
      *storage::ReadIntoMemory(original_->Read({Offset(0), 1 << 20, Offset(2)})->records);
  AddChunk({SimpleBatch(2)});
  archive_.bucket.objects().erase(ChunkKey(kId, archive_.logs[kId].chunks[0]));
  const auto partition = Elect({first});
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(progress_.recovered_end, Offset(4));
  EXPECT_TRUE(HasSetAside());
}

TEST_F(RefillTest, GivesUpNothingWithoutTheEncryptionKeys) {
  AddChunk({SimpleBatch(5)});
  archive_.bucket.faults().outage = absl::UnauthenticatedError("no key");
  const Status refused = RefillPatiently(*Elect());
  EXPECT_TRUE(absl::IsUnauthenticated(refused) && UnusableObjectOf(refused).has_value()) << refused;
  EXPECT_TRUE(progress_.lost_objects.empty());
}

TEST_F(RefillTest, ALostChunkBlocksForAMinuteButAWrongBucketForEver) {
  AddChunk({SimpleBatch(5)});
  const auto partition = Elect();
  archive_.bucket.objects().clear();
  EXPECT_FALSE(RefillPatiently(*partition).ok());
  archive_.bucket.objects()[JournalKey(kCommitPrefix, 0)] = FirstCommit();
  EXPECT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(progress_.recovered_end, Offset(5));
}

TEST_F(RefillTest, CopiesTheBackupAfterTheLastChunk) {
  AddChunk({SimpleBatch(5)});
  backup_.chunks_end = Offset(5);
  AddExtent(SimpleBatch(2));
  AddExtent(ProducerBatchOf(7, 0, 0, 1, true), 4);
  const auto partition = Elect();
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "5-6:2 7-7:1 abort7 ");
  EXPECT_EQ(progress_.recovered_end, Offset(8));
}

TEST_F(RefillTest, CommitsWhatWasDecidedAtTheLastCut) {
  AddExtent(ProducerBatchOf(7, 0, 0, 1, true));
  AddExtent(ProducerBatchOf(8, 0, 0, 1, true));
  JournalCommit commit;
  commit.header.sequence = backup_.sequence = 4;
  commit.point = RestorePoint{.sequence = 4, .committing = {ProducerId(8)}};
  archive_.bucket.objects()[JournalKey(kCommitPrefix, 4)] = EncodeCommit(commit);
  const auto partition = Elect();
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 1-1:1 abort7 commit8 ");
}

TEST_F(RefillTest, SetsAsideWhatALaterLeaderHasReplaced) {
  const std::string common = archive_.bucket.objects()[AddExtent(SimpleBatch(2))];
  std::string replaced = common;
  kafka::SetBaseOffset(replaced.data(), Offset(2));
  AddExtent(SimpleBatch(1), 4);
  const auto partition = Elect({common, replaced});
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-1:2 2-2:1 ");
  EXPECT_TRUE(HasSetAside());
}

TEST_F(RefillTest, ACompactedBackupReplacesTheWholeLog) {
  const std::string deleted_value = Write(SimpleBatch(1));
  Write(SimpleBatch(1));
  AddExtent(SimpleBatch(1));
  backup_.extents[0].base_offset = Offset(0);
  backup_.extents[0].dense = false;
  const auto partition = Elect({deleted_value});
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-1:0 2-2:1 ");
  EXPECT_FALSE(HasSetAside());
  EXPECT_EQ(partition->local_log().log().compaction().removed_end, Offset(3));

  // The log of this follower ends within the empty batch.
  const auto follower = Open(2);
  Lead(*follower, {1}, 1, kElectedEpoch);
  const LeaderEpoch epoch(kElectedEpoch);
  ASSERT_TRUE(Run(follower->follower().Append(epoch, deleted_value, Offset(1), Offset(0), 0)).ok());
  const std::string fetched =
      *storage::ReadIntoMemory(partition->local_log().log().Read({Offset(1), 1 << 20, Offset(3)})->records);
  ASSERT_EQ(Run(replica::RestartAtFirstBatch(follower->follower(), epoch, fetched, Offset(0))), OkStatus());
  ASSERT_EQ(Run(follower->follower().Append(epoch, fetched, Offset(3), Offset(0), 0)), OkStatus());
  EXPECT_EQ(Describe(*follower), Describe(*partition));
}

TEST_F(RefillTest, AnOutdatedReplicaWithholdsNothingAfterItsRefill) {
  const std::string deleted_value = Write(SimpleBatch(1));
  Write(SimpleBatch(1));
  AddExtent(SimpleBatch(1));
  backup_.extents[0].base_offset = Offset(0);
  backup_.extents[0].dense = false;
  const auto partition = Elect({deleted_value});
  storage::Log& log = partition->local_log().log();
  ASSERT_EQ(log.StoreCompaction({.compacted = true, .removed_end = Offset(2), .needs_rebuild = true}),
            OkStatus());
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-1:0 2-2:1 ");
  EXPECT_FALSE(log.compaction().needs_rebuild);
  EXPECT_FALSE(partition->local_log().needs_rebuild());
}

TEST_F(RefillTest, OneUndecryptableObjectCostsOnlyItsRecords) {
  AddExtent(SimpleBatch(1));
  const std::string undecryptable = AddExtent(SimpleBatch(2));
  AddExtent(SimpleBatch(1));
  archive_.bucket.faults().decide = [&](object_store::SimOperation, const std::string& key) {
    archive_.bucket.faults().outage =
        key == undecryptable ? absl::UnauthenticatedError("another key") : OkStatus();
    return object_store::SimOutcome::kSuccess;
  };
  const auto partition = Elect();
  EXPECT_TRUE(absl::IsUnauthenticated(Refill(*partition)));
  EXPECT_EQ(RefillPatiently(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 1-2:0 3-3:1 ");
  EXPECT_EQ(reported_skips_, std::vector{Offset(1)});
  archive_.bucket.faults().decide = nullptr;
}

TEST_F(RefillTest, SkipsNothingUntilTheLossIsDurable) {
  AddExtent(SimpleBatch(1));
  archive_.bucket.objects().erase(AddExtent(SimpleBatch(2)));
  const auto partition = Elect();
  skip_error_ = absl::ResourceExhaustedError("full");
  EXPECT_EQ(RefillPatiently(*partition), skip_error_);
  EXPECT_EQ(Describe(*partition), "0-0:1 ");
  skip_error_ = OkStatus();
  ASSERT_EQ(Refill(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 1-2:0 ");
}

TEST_F(RefillTest, ALostPackCostsItsRecordsAndExposesNoAbortedOnes) {
  AddExtent(ProducerBatchOf(7, 0, 0, 1, true));
  archive_.bucket.objects().erase(AddExtent(MarkerBatch(7, 0, /*abort=*/true)));
  archive_.bucket.objects()[AddExtent(SimpleBatch(3))][70] ^= 1;
  AddExtent(ProducerBatchOf(7, 0, 1, 1, true));
  AddExtent(MarkerBatch(7, 0, /*abort=*/false));
  const auto partition = Elect();
  EXPECT_TRUE(absl::IsDataLoss(Refill(*partition)));
  ASSERT_EQ(RefillPatiently(*partition), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 abort7 2-4:0 5-5:1 commit7 ");
  EXPECT_EQ(reported_skips_, (std::vector{Offset(1), Offset(2)}));
}

class UploadBoundsTest : public RefillTest {
 protected:
  static UploadBound Bound(int32_t epoch, int64_t end) {
    return {kId, LeaderEpoch(epoch), Offset(0), Offset(end)};
  }
  // Returns whether a new process would trust a log with these offsets.
  bool Covers(int32_t epoch, int64_t start, int64_t end) {
    const replica::ObservedLog log{
        .leader_epoch = LeaderEpoch(epoch), .log_start = Offset(start), .log_end = Offset(end)};
    return UploadBounds(node_.env(), "/bounds").Covers(kId, log);
  }

  const Status created_ = node_.env().file_system.CreateDirectories("/bounds");
  UploadBounds bounds_{node_.env(), "/bounds"};
};

TEST_F(UploadBoundsTest, CoverOnlyALogThatHasEverythingThatWasUploaded) {
  bounds_.Raise(Bound(3, 7));
  ASSERT_EQ(Run(bounds_.Store()), OkStatus());
  EXPECT_FALSE(Covers(5, 0, 9)) << "an earlier leader may have uploaded more";
  bounds_.Begin(Bound(3, 5));
  ASSERT_EQ(Run(bounds_.Store()), OkStatus());
  EXPECT_TRUE(Covers(5, 0, 7));
  EXPECT_FALSE(Covers(5, 0, 6)) << "the log has lost an uploaded record";
  EXPECT_FALSE(Covers(5, 7, 7)) << "the log may have lost its segments";
  EXPECT_FALSE(Covers(6, 0, 7)) << "another leader may have uploaded more";
  EXPECT_FALSE(Covers(3, 0, 7)) << "the metadata is older than the file";
  bounds_.Prune(metadata::MetadataImage());
  ASSERT_EQ(Run(bounds_.Store()), OkStatus());
  EXPECT_FALSE(Covers(5, 0, 7));
}

TEST_F(UploadBoundsTest, ProveNothingAfterDamageOrAFailedWrite) {
  const std::string path = env::JoinPath("/bounds", kUploadBoundsFile);
  bounds_.Begin(Bound(3, 5));
  ASSERT_EQ(Run(bounds_.Store()), OkStatus());
  std::string bytes = node_.env().file_system.ReadFileToString(path).value();
  bytes.back() ^= 2;
  ASSERT_EQ(node_.env().file_system.WriteFileAtomically(path, bytes), OkStatus());
  EXPECT_FALSE(Covers(5, 0, 9));

  bounds_.Raise(Bound(3, 6));
  ASSERT_EQ(Run(bounds_.Store()), OkStatus());
  ASSERT_TRUE(Covers(5, 0, 6));
  node_.disk().AddFault({.pattern = "/bounds/*", .op = env::DiskOp::kWrite});
  bounds_.Raise(Bound(3, 8));
  EXPECT_EQ(Run(bounds_.Store()), OkStatus());
  EXPECT_FALSE(Covers(5, 0, 6));
}

TEST_F(RefillTest, WaitsForTheCatalogAndSaysWhyUntilTheArchiveIsGivenUp) {
  AddChunk({SimpleBatch(5)});
  archive_.refresh_failure = UnavailableError("down");
  updates_.error = ErrorCode::kNone;
  replica::PartitionRegistry partitions;
  partitions.Add({Elect()});
  std::optional<TieringProblem> problem;
  RefillerOptions options{.node_id = NodeId(1)};
  options.report = [&](std::optional<TieringProblem> reported) { problem = std::move(reported); };
  Refiller refiller(options, node_.env(), partitions, archive_, *archive_.store, updates_);
  refiller.Start();

  const auto publish = [&](const std::string& archive_id) {
    metadata::MetadataUpdate update;
    update.before = update.after =
        std::make_shared<const metadata::MetadataImage>(ImageOfElection(archive_id));
    update.changes.everything = true;
    env::RunInWorld(world_, downloads_.executor, refiller.Publish(update));
    world_.RunFor(absl::Seconds(10));
  };
  publish("an archive");
  EXPECT_TRUE(updates_.proposals.empty());
  EXPECT_THAT(problem.value_or(TieringProblem()).message, HasSubstr("t-0 is unavailable"));
  EXPECT_EQ(problem.value_or(TieringProblem()).kind, ProblemKind::kRefillPending);
  publish("");
  EXPECT_FALSE(updates_.proposals.empty());
  EXPECT_FALSE(problem.has_value());
  env::RunInWorld(world_, downloads_.executor, refiller.Stop());
  world_.RunFor(absl::Seconds(10));
}

// An earlier job has copied the first two offsets of a compacted backup, and the broker has then crashed. If that job
// has skipped an object, the followers must keep their copies, so the log must not make them rebuild.
class InterruptedRefillTest : public RefillTest, public CatalogClient, public replica::LossRecorder {
 protected:
  std::shared_ptr<const Catalog> Current() const override {
    Catalog catalog{.sequence = 0};
    Catalog::BackupPartitions partitions;
    partitions.Set(kId.index, std::make_shared<const BackupLog>(backup_));
    catalog.backups.Set(kId.topic_id, partitions);
    return std::make_shared<const Catalog>(catalog);
  }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override { co_return Current(); }
  env::Task<Status> Commit(LogChange) override { co_return OkStatus(); }
  void SetRecordsMissing(bool) override {}
  ArchiveHealth Health() const override { return {}; }
  env::Task<Status> Record(kafka::Loss) override {
    if (++record_calls_ <= failing_calls_) co_return absl::ResourceExhaustedError("the disk is full");
    co_return OkStatus();
  }
  std::vector<kafka::Loss> PendingLosses(const TopicId&, PartitionIndex) const override { return pending_; }
  env::Task<StatusOr<bool>> JudgesLostEnd(TopicId, PartitionIndex) override { co_return false; }

  // Completes the refill, and returns the offset below which the followers must rebuild their logs.
  Offset Continue() {
    const std::string copied = archive_.bucket.objects()[AddExtent(SimpleBatch(2))];
    backup_.extents[0].dense = false;
    AddExtent(SimpleBatch(1));
    const auto partition = Elect({copied});
    replica::PartitionRegistry partitions;
    partitions.Add({partition});
    updates_.error = ErrorCode::kNone;
    RefillerOptions options{
        .node_id = NodeId(1), .report = [](std::optional<TieringProblem>) {}, .losses = this};
    options.archive.backup_enabled = true;
    options.archive.stored_losses = [this](const TopicId&, PartitionIndex) { return stored_; };
    options.archive.report_loss = [](kafka::Loss) {};
    Refiller refiller(options, node_.env(), partitions, *this, *archive_.store, updates_);
    refiller.Start();
    metadata::MetadataUpdate update;
    update.before = update.after =
        std::make_shared<const metadata::MetadataImage>(ImageOfElection("an archive"));
    update.changes.everything = true;
    env::RunInWorld(world_, downloads_.executor, refiller.Publish(update));
    world_.RunFor(absl::Seconds(10));
    env::RunInWorld(world_, downloads_.executor, refiller.Stop());
    world_.RunFor(absl::Seconds(10));
    EXPECT_EQ(Describe(*partition), "0-1:2 2-2:1 ");
    return partition->local_log().log().compaction().removed_end;
  }

  const kafka::Loss skip_{"t", kId.topic_id, 0, kafka::LossCause::kNoIntactCopy, 0, 1};
  std::vector<kafka::Loss> stored_;
  std::vector<kafka::Loss> pending_;
  int record_calls_ = 0;
  int failing_calls_ = 0;
};

TEST_F(InterruptedRefillTest, EndsOnlyWhenItsLossIsDurable) {
  failing_calls_ = 2;
  EXPECT_EQ(Continue(), Offset(2));
  EXPECT_EQ(record_calls_, 3);
}

TEST_F(InterruptedRefillTest, MakesTheFollowersRebuildIfNothingWasSkipped) {
  EXPECT_EQ(Continue(), Offset(2));
}

TEST_F(InterruptedRefillTest, RecallsASkipFromTheMetadata) {
  stored_ = {skip_};
  EXPECT_EQ(Continue(), Offset(0));
}

TEST_F(InterruptedRefillTest, RecallsASkipThatOnlyTheLogDirectoriesHave) {
  pending_ = {skip_};
  EXPECT_EQ(Continue(), Offset(0));
}

}  // namespace
}  // namespace dohle::archive
