// Tests how a backup is read, copied into a log, and turned into the offsets of groups.
#include "broker/archive/history/history.h"
#include "broker/archive/reader/testing/test_archive.h"
#include "broker/archive/restore/offset_import.h"
#include "broker/archive/restore/partition_fill.h"
#include "broker/coordinator/share_state/share_state_records.h"
#include "broker/coordinator/state/group_records.h"
#include "broker/replica/testing/test_lead.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/group_partition.h"

namespace dohle::archive {
namespace {

using kafka::ErrorCode;
using storage::testing::MarkerBatch;
using storage::testing::ProducerBatchOf;
using storage::testing::SimpleBatch;

const PartitionId kSource{TopicId(1, 1), PartitionIndex(0)};
constexpr int32_t kArchivedEpoch = 3;
constexpr int32_t kFillEpoch = kArchivedEpoch + storage::kRestoreEpochGap;

class RestoreTest : public replica::LeadTest {
 protected:
  RestoreTest() { config_.dohle_restore_source = "{}"; }
  ~RestoreTest() override { world_.RunFor(absl::Minutes(1)); }

  // Gives `batch` the next offsets of the backup, after a gap of `skipped` offsets.
  std::string Place(std::string batch, int64_t skipped = 0) {
    kafka::SetBaseOffset(batch.data(), backup_.end_offset + skipped);
    kafka::SetPartitionLeaderEpoch(batch.data(), LeaderEpoch(kArchivedEpoch));
    backup_.end_offset = kafka::RecordBatchView(batch).next_offset();
    all_ += batch;
    return batch;
  }
  // Adds an extent, and returns the key of its pack.
  std::string AddExtent(std::string batch, int64_t skipped = 0) {
    const Offset base = backup_.end_offset;
    batch = Place(std::move(batch), skipped);
    const PackRange range{{1, backup_.extents.size()}, 5, static_cast<uint32_t>(batch.size()), Crc32c(batch)};
    backup_.extents.push_back({base, backup_.end_offset, range});
    archive_.bucket.objects()[PackKey(range.pack)] = "other" + batch + "other";
    return PackKey(range.pack);
  }
  // Adds a chunk whose batches have one record each.
  void AddChunk(int batches, size_t bytes) {
    const auto log = LoadLog(9).log;
    for (int i = 0; i < batches; ++i)
      ASSERT_TRUE(log->AppendReplicated(Place(SimpleBatch(1, 1000, bytes)), 0).ok());
    archive_.Add(kSource, *log, std::exchange(backup_.chunks_end, backup_.end_offset), backup_.end_offset,
                 kChunkBlockBytes);
  }
  Catalog AtPoint() {
    Catalog catalog = **Run(archive_.Refresh());
    Catalog::BackupPartitions partitions;
    partitions.Set(kSource.index, std::make_shared<const BackupLog>(backup_));
    catalog.backups.Set(kSource.topic_id, partitions);
    catalog.point = std::make_shared<const RestorePoint>(point_);
    return catalog;
  }

  env::Task<StatusOr<std::string>> ReadAll(PartitionBackup source, Offset from) {
    return ReadAllWith(downloads_, std::move(source), from);
  }
  env::Task<StatusOr<std::string>> ReadAllWith(DownloadContext context, PartitionBackup source, Offset from) {
    BackupReader reader(context, source, from);
    for (std::string bytes;;) {
      const StatusOr<std::string_view> batches = co_await reader.Next();
      if (!batches.ok()) co_return batches.status();
      if (batches->empty()) co_return bytes;
      peak_bytes_ = std::max(peak_bytes_, context.budget->used_bytes);
      bytes += *batches;
    }
  }
  StatusOr<std::string> Read(int64_t from = 0) { return Run(ReadAll({AtPoint(), kSource}, Offset(from))); }

  env::Task<Status> Fill(replica::Partition& partition, int32_t epoch = kFillEpoch, bool adopts = false) {
    source_.emplace(AtPoint(), kSource);
    FillOptions options{LeaderEpoch(epoch), adopts, omissions_};
    if (allow_partial_) options.omit = [this](backup::Omission omission) { return Omit(omission); };
    return FillPartition(partition, *source_, downloads_, options, stop_, log_end_);
  }
  env::Task<Status> Omit(backup::Omission omission) {
    omissions_.push_back(omission);
    co_return omit_result_;
  }
  // Adds an extent whose pack is missing.
  void AddLostExtent(std::string batch) { archive_.bucket.objects().erase(AddExtent(std::move(batch))); }
  void LeadAlone(replica::Partition& partition, int32_t epoch = kFillEpoch) {
    ASSERT_TRUE(
        Run(partition.SetLeadership({NodeId(1), LeaderEpoch(epoch), PartitionEpoch(0), {NodeId(1)}})).ok());
  }
  std::shared_ptr<replica::Partition> Filled(bool adopts = false) {
    const auto partition = Open(1);
    LeadAlone(*partition);
    EXPECT_EQ(Run(Fill(*partition, kFillEpoch, adopts)), OkStatus());
    return partition;
  }
  // Applies the end of the restore in the same order as a broker.
  void Complete(replica::Partition& partition) {
    LeadAlone(partition, kFillEpoch + 1);
    config_.dohle_restore_source.clear();
    env::RunInWorld(world_, downloads_.executor, partition.SetConfig(OptionsOf(1).config));
  }
  // Describes each local batch by its offsets and its number of records, or by the kind of its marker.
  static std::string Describe(replica::Partition& partition) {
    storage::Log& log = partition.local_log().log();
    std::string text;
    for (Offset next = log.local_start_offset(); next < log.log_end_offset();) {
      const std::string bytes =
          *storage::ReadIntoMemory(log.Read({next, 1 << 20, log.log_end_offset()})->records);
      const storage::BatchHeader batch = storage::DecodeBatchHeader(bytes.data());
      EXPECT_EQ(batch.leader_epoch.value(), kArchivedEpoch);
      const auto marker = storage::MarkerOf(batch, bytes);
      next = batch.next_offset();
      text += marker
                  ? fmt::format("{}{} ", marker->abort ? "abort" : "commit", batch.producer_id.value())
                  : fmt::format("{}-{}:{} ", batch.base_offset.value(), next.value() - 1, batch.record_count);
    }
    return text;
  }

  TestArchive archive_{world_};
  env::RunningTasks running_;
  DownloadContext downloads_{*archive_.store, *node_.env().executors.front(), node_.env().blocking_pool,
                             running_, std::make_shared<DownloadBudget>(DownloadBudget{128 << 20})};
  BackupLog backup_;
  RestorePoint point_;
  std::string all_;
  uint64_t peak_bytes_ = 0;
  std::optional<PartitionBackup> source_;
  env::StopSignal stop_;
  Offset log_end_{0};
  bool allow_partial_ = false;
  std::vector<backup::Omission> omissions_;
  Status omit_result_;
};

using Omissions = std::vector<backup::Omission>;

TEST_F(RestoreTest, ReadsChunksAndExtentsFromAnyOffset) {
  AddChunk(30, 300'000);
  AddChunk(2, 300'000);
  AddExtent(SimpleBatch(1, 1000, 300'000));
  for (const size_t from : {0u, 1u, 14u, 29u, 30u, 32u, 33u})
    EXPECT_TRUE(Read(static_cast<int64_t>(from)).value() == all_.substr(all_.size() / 33 * from)) << from;
}

TEST_F(RestoreTest, SkipsTheRecordsThatATruncationHasRemovedFromAChunk) {
  AddChunk(4, 10);
  archive_.logs[kSource].chunks[0].end_offset = backup_.chunks_end = backup_.end_offset = Offset(2);
  all_.resize(all_.size() / 2);
  AddExtent(SimpleBatch(5));
  EXPECT_EQ(Read().value(), all_);
}

TEST_F(RestoreTest, DownloadsSmallExtentsInParallel) {
  for (int i = 0; i < 640; ++i) AddExtent(SimpleBatch(1));
  const env::MonotonicTime began = node_.env().clock.Now();
  EXPECT_EQ(Read().value(), all_);
  // A plain download with 64 connections takes ten requests of 30 ms.
  EXPECT_LT(node_.env().clock.Now() - began, absl::Milliseconds(300) / 0.7);
}

TEST_F(RestoreTest, ReadersShareTheirMemory) {
  downloads_.budget = std::make_shared<DownloadBudget>(DownloadBudget{2500});
  for (int i = 0; i < 20; ++i) AddExtent(SimpleBatch(1, 1000, 1000));
  std::vector<Result<StatusOr<std::string>>> reads;
  for (int i = 0; i < 8; ++i) reads.push_back(Begin(ReadAll({AtPoint(), kSource}, Offset(0))));
  world_.RunFor(absl::Seconds(10));
  for (const auto& read : reads) EXPECT_EQ(read->value().value(), all_);
  EXPECT_LE(peak_bytes_, 2500 + all_.size() / 20);
  EXPECT_EQ(downloads_.budget->used_bytes, 0u);
}

// Counts the downloads whose buffer has never been used.
struct BufferCountingStore final : object_store::ObjectStore {
  explicit BufferCountingStore(object_store::ObjectStore& wrapped) : inner(wrapped) {}

  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string buffer) override {
    if (buffer.empty()) ++new_buffers;
    return inner.GetInto(std::move(key), position, max_bytes, std::move(buffer));
  }
  env::Task<Status> Create(std::string key, object_store::ObjectContent content) override {
    return inner.Create(std::move(key), std::move(content));
  }
  env::Task<StatusOr<object_store::ObjectPage>> List(std::string prefix, std::string token) override {
    return inner.List(std::move(prefix), std::move(token));
  }
  env::Task<Status> Delete(std::string key) override { return inner.Delete(std::move(key)); }
  void Stop() override { inner.Stop(); }

  object_store::ObjectStore& inner;
  int new_buffers = 0;
};

TEST_F(RestoreTest, ReadersPassTheirBuffersToEachOther) {
  for (int i = 0; i < 20; ++i) AddExtent(SimpleBatch(1, 1000, 1000));
  BufferCountingStore counting(*archive_.store);
  const DownloadContext context{counting, downloads_.executor, downloads_.pool, running_,
                                std::make_shared<DownloadBudget>(DownloadBudget{all_.size() / 20 * 4})};
  const PartitionBackup source(AtPoint(), kSource);
  std::vector<Result<StatusOr<std::string>>> reads;
  for (int i = 0; i < 8; ++i) reads.push_back(Begin(ReadAllWith(context, source, Offset(0))));
  world_.RunFor(absl::Seconds(10));
  for (const auto& read : reads) EXPECT_EQ(read->value().value(), all_);
  EXPECT_EQ(counting.new_buffers, 4);
  EXPECT_TRUE(context.budget->spare_buffers.expired());
}

TEST_F(RestoreTest, ReportsDamagedObjectsAndHolesInTheCatalog) {
  AddChunk(2, 10);
  AddExtent(SimpleBatch(1));
  for (auto& [key, object] : archive_.bucket.objects()) {
    for (const size_t position : {size_t{20}, object.size() - 6}) {
      object[position] ^= 1;
      EXPECT_EQ(UnusableObjectOf(Read().status()), key);
      object[position] ^= 1;
    }
  }
  backup_.extents.clear();
  EXPECT_TRUE(absl::IsDataLoss(Read().status()));
}

TEST_F(RestoreTest, StartsWithinABatchAndFillsGaps) {
  backup_.end_offset = Offset(100);
  backup_.start_offset = Offset(102);
  AddExtent(SimpleBatch(5));
  AddExtent(SimpleBatch(1), 5);
  AddExtent(SimpleBatch(1), 3'000'000'000);
  backup_.extents.back().end_offset = backup_.end_offset = backup_.end_offset + 8;
  const auto partition = Filled();
  EXPECT_EQ(partition->local_log().log().log_start_offset(), Offset(102));
  EXPECT_EQ(Describe(*partition),
            "100-104:5 105-109:0 110-110:1 111-2147483757:0 2147483758-3000000110:0 "
            "3000000111-3000000111:1 3000000112-3000000119:0 ");
  const auto recovered = LoadLog(1).log;
  EXPECT_EQ(recovered->log_end_offset(), backup_.end_offset);
  EXPECT_EQ(recovered->load_findings(), nullptr);
}

TEST_F(RestoreTest, AnEmptyLogIsCompleteOnlyWhenTheFollowersHaveItsOffset) {
  backup_.start_offset = backup_.end_offset = Offset(500);
  const auto leader = Open(1);
  Lead(*leader, {1, 2}, 1, kFillEpoch);
  const auto filled = Begin(Fill(*leader));
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(replica::ErrorCodeOf(Fetch(*leader, 2, 0, kFillEpoch).status), ErrorCode::kOffsetOutOfRange);
  EXPECT_FALSE(filled->has_value());
  Fetch(*leader, 2, 500, kFillEpoch);
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(*filled, OkStatus());
}

TEST_F(RestoreTest, WaitsForItsFollowers) {
  for (int i = 0; i < 12; ++i) AddExtent(SimpleBatch(1, 1000, 1 << 20));
  const auto leader = Open(1), follower = Open(2);
  for (const auto& partition : {leader, follower}) Lead(*partition, {1, 2}, 1, kFillEpoch);
  const auto filled = Begin(Fill(*leader));
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(log_end_, Offset(8));
  for (int i = 0; i < 100 && !filled->has_value(); ++i, Settle()) Follow(*leader, *follower, 2);
  EXPECT_EQ(*filled, OkStatus());
  EXPECT_EQ(follower->local_log().log().log_end_offset(), Offset(12));
}

TEST_F(RestoreTest, ContinuesInANewEpochWhenAMissingObjectIsBack) {
  AddExtent(ProducerBatchOf(8, 0, 0, 1, true));
  auto lost = archive_.bucket.objects().extract(AddExtent(ProducerBatchOf(7, 0, 0, 1, true)));
  point_.committing = {ProducerId(8)};
  auto partition = Open(1);
  LeadAlone(*partition);
  EXPECT_EQ(UnusableObjectOf(Run(Fill(*partition))), lost.key());
  archive_.bucket.objects().insert(std::move(lost));
  for (const int32_t epoch : {kFillEpoch + 1, kFillEpoch + 2}) {
    partition = Open(1);
    LeadAlone(*partition, epoch);
    EXPECT_TRUE(absl::IsFailedPrecondition(Run(Fill(*partition))));
    EXPECT_EQ(Run(Fill(*partition, epoch)), OkStatus());
    EXPECT_EQ(Describe(*partition), "0-0:1 1-1:1 abort7 commit8 ");
  }
}

TEST_F(RestoreTest, CommitsNothingInABackupThatEndsBeforeTheCut) {
  AddExtent(ProducerBatchOf(8, 0, 0, 1, true));
  point_.committing = {ProducerId(8)};
  point_.stale = {{kSource, StaleCause::kUploading}};
  EXPECT_EQ(Describe(*Filled()), "0-0:1 abort8 ");
}

TEST_F(RestoreTest, LeavesOutOnlyTheUnreadableObjectsAndBlocks) {
  allow_partial_ = true;
  auto& objects = archive_.bucket.objects();
  AddChunk(4, 300'000);  // Each batch is a block.
  objects.begin()->second[400'000] ^= 1;
  AddExtent(SimpleBatch(1));
  AddLostExtent(SimpleBatch(2));
  objects[AddExtent(SimpleBatch(3))].resize(20);
  AddExtent(SimpleBatch(1));
  objects[AddExtent(SimpleBatch(2))][30] ^= 1;
  EXPECT_EQ(Describe(*Filled()), "0-0:1 1-1:0 2-2:1 3-3:1 4-4:1 5-9:0 10-10:1 11-12:0 ");
  EXPECT_EQ(omissions_, (Omissions{{0, 1, 2}, {0, 5, 10}, {0, 11, 13}}));
}

TEST_F(RestoreTest, LeavesOutTheStartOfALog) {
  allow_partial_ = true;
  backup_.start_offset = backup_.end_offset = Offset(100);
  backup_.epochs = {{LeaderEpoch(kArchivedEpoch), Offset(100)}};
  AddLostExtent(SimpleBatch(5));
  AddExtent(SimpleBatch(1));
  EXPECT_EQ(Describe(*Filled()), "100-104:0 105-105:1 ");
}

TEST_F(RestoreTest, ALaterCommitDoesNotReviveATransactionWhoseMarkerIsLost) {
  allow_partial_ = true;
  for (const int64_t producer : {7, 8, 9}) AddExtent(ProducerBatchOf(producer, 0, 0, 1, true));
  AddLostExtent(MarkerBatch(8, 0, /*abort=*/true));
  for (const int64_t producer : {7, 8}) {
    AddExtent(ProducerBatchOf(producer, 0, 1, 1, true));
    AddExtent(MarkerBatch(producer, 0, /*abort=*/false));
  }
  AddExtent(ProducerBatchOf(8, 0, 2, 1, true));
  point_.committing = {ProducerId(8), ProducerId(9)};
  // The lost offset has room for only one of the three markers.
  EXPECT_EQ(Describe(*Filled()), "0-0:1 1-1:1 2-2:1 abort7 4-4:1 commit7 6-6:1 abort8 8-8:1 commit8 abort9 ");
  EXPECT_EQ(omissions_, (Omissions{{0, 3, 4, 3, 0}}));
}

TEST_F(RestoreTest, TheNextLeaderAppliesARecordedOmissionAlthoughTheObjectIsBack) {
  allow_partial_ = true;
  AddExtent(ProducerBatchOf(7, 0, 0, 1, true));
  auto lost = archive_.bucket.objects().extract(AddExtent(SimpleBatch(3)));
  AddExtent(SimpleBatch(1));
  const auto partition = Open(1);
  LeadAlone(*partition);
  omit_result_ = absl::CancelledError("The leader has changed.");
  EXPECT_EQ(Run(Fill(*partition)), omit_result_);
  EXPECT_EQ(log_end_, Offset(1));
  archive_.bucket.objects().insert(std::move(lost));
  LeadAlone(*partition, kFillEpoch + 1);
  EXPECT_EQ(Run(Fill(*partition, kFillEpoch + 1)), OkStatus());
  EXPECT_EQ(Describe(*partition), "0-0:1 abort7 2-3:0 4-4:1 ");
}

TEST_F(RestoreTest, DamagedDownloadsOfIntactObjectsCauseNoOmission) {
  allow_partial_ = true;
  AddChunk(3, 10);
  for (int i = 0; i < 50; ++i) AddExtent(SimpleBatch(1));
  archive_.bucket.faults().corrupt_read = archive_.bucket.faults().short_read = 0.2;
  const auto partition = Open(1);
  LeadAlone(*partition);
  for (int attempt = 0; !Run(Fill(*partition)).ok(); ++attempt) ASSERT_LT(attempt, 1000);
  EXPECT_EQ(omissions_, Omissions());
}

TEST_F(RestoreTest, OnlyEqualDownloadsProveDamage) {
  AddChunk(1, 1000);
  const std::string key = AddExtent(SimpleBatch(1, 1000, 1000));
  const PackRange range = backup_.extents.back().range;
  const PartitionBackup source(AtPoint(), kSource);
  archive_.bucket.faults().corrupt_read = 1;
  for (const int64_t from : {0, 1}) {
    EXPECT_TRUE(absl::IsUnavailable(Read(from).status()));
    EXPECT_TRUE(
        absl::IsUnavailable(Run(FindEndOfDamage(downloads_, source, Offset(from), Offset(2))).status()));
  }
  EXPECT_TRUE(absl::IsUnavailable(Run(ReadPackRange(*archive_.store, range)).status()));
  archive_.bucket.faults().corrupt_read = 0;
  archive_.bucket.objects().at(key)[30] ^= 1;
  EXPECT_EQ(Run(FindEndOfDamage(downloads_, source, Offset(1), Offset(2))).value(), Offset(2));
  EXPECT_TRUE(absl::IsDataLoss(Run(ReadPackRange(*archive_.store, range)).status()));
}

env::Task<Status> NoAccess() { co_return absl::UnauthenticatedError("The keys are not mounted."); }

TEST_F(RestoreTest, LeavesOutNothingWhileTheWholeStoreIsUnreadable) {
  allow_partial_ = true;
  downloads_.check_access = NoAccess;
  AddLostExtent(SimpleBatch(1));
  const auto partition = Open(1);
  LeadAlone(*partition);
  EXPECT_TRUE(absl::IsUnauthenticated(Run(Fill(*partition))));
  EXPECT_EQ(omissions_, Omissions());
}

TEST_F(RestoreTest, AdoptsChunksWithoutDownloadingThem) {
  config_.remote_storage_enable = config_.has_object_storage = true;
  AddChunk(4, 10'000);
  AddExtent(SimpleBatch(2));
  const auto partition = Filled(/*adopts=*/true);
  EXPECT_EQ(Describe(*partition), "4-5:2 ");
  EXPECT_EQ(partition->local_log().log().log_start_offset(), Offset(0));
  EXPECT_LT(archive_.bucket.counts().downloaded_bytes, 1000u);
}

TEST_F(RestoreTest, RefusesClientsAndHoldsRetention) {
  config_.retention_ms = 1;
  AddExtent(SimpleBatch(2));
  const auto partition = Filled();
  storage::Log& log = partition->local_log().log();
  const auto expect_clients_get = [&](ErrorCode error) {
    for (const Status& status : {Run(Produce(partition, 1)), Run(partition->Fetch({}, nullptr)).status,
                                 Run(partition->CheckEpochAndBounds(kNoLeaderEpoch)).status(),
                                 Run(partition->DeleteRecordsBefore(Offset(0), absl::Seconds(1))).status()})
      EXPECT_EQ(replica::ErrorCodeOf(status), error);
  };
  expect_clients_get(ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(log.ApplyRetention(8000, Offset(2)).value(), 0);
  config_.dohle_retention_hold_until_ms = 9000;
  Complete(*partition);
  EXPECT_EQ(log.latest_epoch().value(), kFillEpoch + 1);
  EXPECT_EQ(log.EndOffsetForEpoch(LeaderEpoch(kArchivedEpoch)).end_offset, Offset(2));
  expect_clients_get(ErrorCode::kNone);
  EXPECT_EQ(log.ApplyRetention(8999, Offset(3)).value(), 0);
  EXPECT_EQ(log.ApplyRetention(9000, Offset(3)).value(), 1);
}

TEST_F(RestoreTest, EveryReplicaForgetsTheRestoredProducers) {
  AddExtent(ProducerBatchOf(7, 0, 0, 1));
  AddExtent(ProducerBatchOf(8, 0, 0, 1));
  const auto leader = Filled();
  Complete(*leader);
  EXPECT_EQ(leader->local_log().log().producer_count(), 0u);
  std::string fresh = ProducerBatchOf(7, 0, 0, 1);
  EXPECT_EQ(Run(leader->Append(fresh, {})).value().first_offset, Offset(2));

  // One follower copies everything at once, and the other restarts from a snapshot at the boundary.
  const auto at_once = LoadLog(2).log;
  ASSERT_TRUE(at_once->AppendReplicated(all_ + fresh, 0).ok());
  auto restarted = LoadLog(3).log;
  ASSERT_TRUE(restarted->AppendReplicated(all_, 0).ok() && restarted->Close().ok());
  storage::LogOpenOptions flushed = OptionsOf(3);
  flushed.recovery_point = Offset(2);
  restarted = *storage::Log::Open(flushed);
  ASSERT_TRUE(restarted->KnowsProducer(ProducerId(8)) && restarted->AppendReplicated(fresh, 0).ok());
  const auto replayed = LoadLog(2).log, from_snapshot = *storage::Log::Open(flushed);
  for (const storage::Log* log : {at_once.get(), restarted.get(), replayed.get(), from_snapshot.get()}) {
    EXPECT_FALSE(log->KnowsProducer(ProducerId(8)));
    EXPECT_EQ(log->producers().producers().at(ProducerId(7)).batch_count, 1);
  }
}

TEST_F(RestoreTest, FoldsAndClampsTheOffsetsOfGroups) {
  const auto commit = [&](std::string_view group, int64_t offset, int64_t producer = -1,
                          TopicId id = kSource.topic_id) {
    const auto record = coordinator::OffsetRecord(group, "old", 0, {.offset = offset, .topic_id = id});
    AddExtent(storage::testing::Encode(
        {.attributes = static_cast<int16_t>(producer < 0 ? 0 : kafka::kTransactionalBit),
         .producer_id = ProducerId(producer),
         .producer_epoch = ProducerEpoch(producer < 0 ? -1 : 0),
         .records = {{record.key, *record.value, /*null_value=*/offset < 0}}}));
  };
  commit("aborted", 1);
  commit("aborted", 2, 10);
  AddExtent(MarkerBatch(10, 0, /*abort=*/true));
  for (const char* group : {"committed", "overtaken", "deleted"}) commit(group, 3, 11);
  commit("overtaken", 4);
  commit("deleted", -1);
  AddExtent(MarkerBatch(11, 0, /*abort=*/false));
  commit("decided", 5, 12);
  commit("open", 6, 13);
  commit("ahead", 1000);
  commit("without-id", 7, -1, TopicId());
  commit("other-id", 8, -1, TopicId(9, 9));
  point_.committing = {ProducerId(12)};

  // The same backup serves as the topic, which therefore ends at offset 14.
  const RestoredTopic topic{
      "new",
      TopicId(2, 2),
      1,
      {.source_topic = "old", .source_topic_id = kSource.topic_id, .offsets_topic_id = kSource.topic_id}};
  const Catalog catalog = AtPoint();
  ArchivedOffsets offsets;
  ASSERT_EQ(Run(ReadArchivedOffsets(downloads_, catalog, topic.origin, offsets)), OkStatus());
  std::map<std::string_view, int64_t> imported;
  for (PartitionIndex shard(0); shard.value() < 3; ++shard) {
    for (const auto& request : PlanImport(offsets, catalog, topic, shard, 3)) {
      EXPECT_EQ(kafka::PartitionForGroup(request.group_id, 3), shard);
      EXPECT_TRUE(request.topics.at(0).name.view() == "new" && request.topics[0].topic_id == topic.id);
      imported[request.group_id.view()] = request.topics[0].partitions.at(0).committed_offset;
    }
  }
  const decltype(imported) expected{{"aborted", 1}, {"committed", 3},  {"overtaken", 4},
                                    {"decided", 5}, {"without-id", 7}, {"ahead", 14}};
  EXPECT_EQ(imported, expected);

  // Without the abort marker, the next commit marker of its producer must not commit the offset.
  archive_.bucket.objects().erase(PackKey(backup_.extents[2].range.pack));
  AddExtent(MarkerBatch(10, 0, /*abort=*/false));
  backup::TopicRestore origin = topic.origin;
  EXPECT_TRUE(absl::IsDataLoss(Run(ReadArchivedOffsets(downloads_, AtPoint(), origin, offsets))));
  origin.allow_partial = true;
  ArchivedOffsets partial;
  ASSERT_EQ(Run(ReadArchivedOffsets(downloads_, AtPoint(), origin, partial)), OkStatus());
  EXPECT_TRUE(partial.damaged);
  EXPECT_EQ(partial.committed["old"]["aborted"][0].offset, 1);
  EXPECT_EQ(partial.committed["old"]["committed"][0].offset, 3);
}

TEST_F(RestoreTest, ShareGroupsStartAtTheirLastStartOffsetsWithinTheRestoredLog) {
  using Type = coordinator::ShareStateRecord::Type;
  const auto store = [&](const char* group, Type type, int64_t start, TopicId topic = kSource.topic_id) {
    const coordinator::Record record = coordinator::EncodeShareRecord(
        {group, topic, PartitionIndex(0)}, {type, 0, {.start_offset = Offset(start)}});
    AddExtent(
        storage::testing::Encode({.records = {{record.key, record.value.value_or(""), !record.value}}}));
  };
  for (const char* group : {"updated", "deleted"}) store(group, Type::kSnapshot, 1);
  store("updated", Type::kUpdate, 2);
  store("deleted", Type::kTombstone, 0);
  store("ahead", Type::kSnapshot, 1000);
  store("other-topic", Type::kSnapshot, 3, TopicId(9, 9));

  // The same backup serves as the topic's first partition, which therefore ends at offset 6.
  RestoredTopic topic{"new", TopicId(2, 2), 2, {.source_topic = "old", .source_topic_id = kSource.topic_id}};
  topic.origin.share_state_topic_id = kSource.topic_id;
  const Catalog catalog = AtPoint();
  ArchivedOffsets offsets;
  ASSERT_EQ(Run(ReadArchivedOffsets(downloads_, catalog, topic.origin, offsets)), OkStatus());
  std::map<std::string_view, std::vector<int64_t>> imported;
  for (const auto& request : PlanShareImport(offsets, catalog, topic, PartitionIndex(0), 1)) {
    for (const auto& partition : request.topics.at(0).partitions)
      imported[request.group_id.view()].push_back(partition.start_offset);
  }
  const decltype(imported) expected{{"updated", {2, 0}}, {"ahead", {6, 0}}};
  EXPECT_EQ(imported, expected);

  // A group must not get its old progress because the backup lacks its deletion.
  const auto start_of = [&](const char* group) {
    ArchivedOffsets partial;
    EXPECT_EQ(Run(ReadArchivedOffsets(downloads_, AtPoint(), topic.origin, partial)), OkStatus());
    return partial.shared[kSource.topic_id][group].at(0).value();
  };
  topic.origin.allow_partial = true;
  archive_.bucket.objects().erase(PackKey(backup_.extents[3].range.pack));
  store("updated", Type::kUpdate, 4);
  EXPECT_EQ(start_of("deleted"), 0);
  EXPECT_EQ(start_of("updated"), 4);
  point_.stale = {{kSource, StaleCause::kOffline}};
  EXPECT_EQ(start_of("updated"), 0);
}

}  // namespace
}  // namespace dohle::archive
