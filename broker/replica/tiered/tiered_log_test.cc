#include "broker/replica/tiered/tiered_log.h"

#include "broker/replica/log_maintenance.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/replica/tiered/local_copies.h"
#include "broker/replica/tiered/starting_state.h"
#include "broker/storage/testing/test_directory.h"

namespace dohle::replica {
namespace {

struct CountingUploadListener : storage::UploadListener {
  void SegmentClosed() override { ++closed; }
  bool FollowerWaits() override { return works; }

  int closed = 0;
  bool works = true;
};

// The leader starts with the offsets 0 to 3, each in a segment of its own and with the timestamp 1000.
class TieredLogTest : public LeadTest {
 protected:
  TieredLogTest() {
    config_.remote_storage_enable = true;
    config_.tiered_segment_bytes = 100;
    config_.retention_ms = -1;
    partition_ = Open(1);
    Lead(*partition_, {1});
    EXPECT_TRUE(Run(AttachRemoteLog(*partition_, nullptr, listener_)).ok());
    for (int i = 0; i < 4; ++i) Write(storage::testing::SimpleBatch(1));
  }

  storage::Log& log() { return partition_->local_log().log(); }
  void Await(env::Task<void> task) {
    EXPECT_TRUE(env::RunInWorld(world_, *node_.env().executors.front(), std::move(task), absl::Minutes(1)));
  }
  void Write(std::string batch) { EXPECT_TRUE(Run(partition_->Append(batch, {})).ok()); }
  void Configure(bool is_current = true) {
    Await(partition_->SetConfig(std::make_shared<storage::LogConfig>(config_), is_current));
  }
  void Archive(int64_t end, int64_t timestamp_ms = 1000) {
    const storage::ArchivedRange range{Offset(0), Offset(end), {{LeaderEpoch(0), Offset(0)}}, timestamp_ms};
    EXPECT_EQ(Run(RecordArchivedRange(*partition_, range)).value(), Offset(end));
  }
  // Applies the settings and retention, and returns the log start offset and the local start offset.
  std::pair<int, int> Retain(int64_t now_ms = 5000) {
    Configure();
    EXPECT_EQ(Run(RollAndApplyRetention(*partition_, now_ms)).status(), OkStatus());
    return {static_cast<int>(log().log_start_offset().value()),
            static_cast<int>(log().local_start_offset().value())};
  }
  StatusOr<storage::SegmentExport> Export(int64_t from) {
    return Run(ExportSegment(*partition_, LeaderEpoch(0), Offset(from)));
  }
  // Returns the offset at which a new follower starts, or -1 if it must wait.
  int64_t FollowerStart() { return Run(ProvideStartingState(*partition_, {.timestamp = -1}, 0)).offset; }

  const std::shared_ptr<CountingUploadListener> listener_ = std::make_shared<CountingUploadListener>();
  std::shared_ptr<Partition> partition_;
};

TEST_F(TieredLogTest, LocalRetentionDropsOnlyArchivedSegmentsAndRollsTheLastOne) {
  config_.local_retention_bytes = 0;
  EXPECT_EQ(Retain(), std::pair(0, 0));
  Archive(2);
  EXPECT_EQ(Retain(), std::pair(0, 2));
  EXPECT_EQ(listener_->closed, 3);
  Archive(3);
  for (bool* setting : {&config_.remote_log_copy_disable, &config_.dohle_remote_log_recall}) {
    *setting = true;
    EXPECT_EQ(Retain(), std::pair(0, 2));
    *setting = false;
  }
  EXPECT_EQ(Retain(), std::pair(0, 3));
  EXPECT_EQ(listener_->closed, 4);
}

TEST_F(TieredLogTest, FutureTimestampDoesNotKeepASegment) {
  config_.local_retention_ms = 1000;
  const int64_t now_ms = node_.env().clock.WallTimeMs();
  Write(storage::testing::SimpleBatch(1, now_ms + 1'000'000));
  Write(storage::testing::SimpleBatch(1));
  Archive(5);
  EXPECT_LT(Retain(now_ms).second, 5);
  EXPECT_EQ(Retain(now_ms + 5000), std::pair(0, 5));
}

TEST_F(TieredLogTest, TotalRetentionNeedsTheLeaderAndExpiredRemoteRecords) {
  config_.retention_ms = 1000;
  Archive(2, /*timestamp_ms=*/9000);
  ASSERT_TRUE(Run(DropLocalCopies(*partition_, Offset(9), 0)).ok());
  EXPECT_EQ(Retain(), std::pair(0, 2));
  EXPECT_EQ(Run(partition_->Summarize()).retention.expiry_time_seconds, std::nullopt);
  partition_ = Open(1, Offset(4));  // The restarted broker has no catalog.
  EXPECT_EQ(Retain(20'000), std::pair(0, 2));
  Lead(*partition_, {1});
  EXPECT_EQ(Retain(20'000), std::pair(4, 4));
}

TEST_F(TieredLogTest, OnlyCurrentSettingsGiveUpTheRemoteRecords) {
  Archive(3);
  ASSERT_TRUE(log().DropSegmentsBelow(Offset(1)).ok() && log().TruncateTo(Offset(2)).ok());
  partition_->local_log().OnTruncation();
  Lead(*partition_, {2}, 2, 1);
  EXPECT_EQ(log().archived_end(), Offset(2));
  config_.remote_storage_enable = false;
  Configure();
  config_.remote_log_delete_on_disable = true;
  Configure(/*is_current=*/false);
  EXPECT_EQ(log().archived_end(), kNoOffset);
  EXPECT_EQ(log().log_start_offset(), Offset(0));
  EXPECT_EQ(Retain(), std::pair(1, 1));
}

TEST_F(TieredLogTest, ExportWaitsForTheOutcomeOfATransaction) {
  Write(storage::testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true));
  EXPECT_TRUE(absl::IsOutOfRange(Export(4).status()));
  Write(storage::testing::SimpleBatch(1));
  EXPECT_TRUE(absl::IsUnavailable(Export(4).status()));
  std::string marker = storage::testing::MarkerBatch(7, 0, /*abort=*/true);
  ASSERT_TRUE(Run(partition_->Append(marker, {.origin = storage::AppendOrigin::kCoordinator})).ok());
  EXPECT_EQ(Export(4).value().aborted.at(0).last_offset, Offset(6));
  Lead(*partition_, {1}, 1, 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Export(4).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Run(RaiseLogStart(*partition_, LeaderEpoch(0), Offset(1)))));
}

TEST_F(TieredLogTest, DamagedSegmentIsNeverExportedButDroppedIfItIsArchived) {
  partition_->local_log().damage().Add({storage::Damage::Kind::kUnreadable, Offset(1), Offset(2)});
  EXPECT_TRUE(absl::IsDataLoss(Export(1).status()));
  Archive(3);
  EXPECT_EQ(Retain(), std::pair(0, 2));
  EXPECT_FALSE(partition_->local_log().damaged());
}

TEST_F(TieredLogTest, ConsumerWaitsForTheUploadedCopyOfACorruptBatchWhileUploadsAreDisabled) {
  config_.remote_log_copy_disable = true;
  Configure();
  const storage::Damage corrupt{storage::Damage::Kind::kUnreadable, Offset(1), Offset(2)};
  DamageTracker& tracker = partition_->local_log().damage();
  ASSERT_TRUE(tracker.Add(corrupt));
  ASSERT_TRUE(tracker.RecordFailure(corrupt, DamageTracker::Failure::kImpossible, 0));
  FetchOptions options;
  options.offset = Offset(1);
  options.max_bytes = 1 << 20;
  const auto consume = [&] { return Run(partition_->Fetch(options, nullptr)).status; };
  EXPECT_EQ(ErrorCodeOf(consume()), kafka::ErrorCode::kNotLeaderOrFollower);  // The archive is unknown.
  Archive(1);
  EXPECT_TRUE(absl::IsDataLoss(consume()));
  Archive(3);
  EXPECT_EQ(ErrorCodeOf(consume()), kafka::ErrorCode::kNotLeaderOrFollower);
  EXPECT_EQ(Retain(), std::pair(0, 2));
}

TEST_F(TieredLogTest, RecallAcceptsOnlyTheWholeIntactSegment) {
  const std::string intact = storage::testing::ReadSlice(Export(1).value().records);
  ASSERT_TRUE(log().DropSegmentsBelow(Offset(2)).ok());
  const auto prepend = [&](std::string bytes) {
    const auto read = [&]() -> env::Task<StatusOr<std::string>> { co_return std::exchange(bytes, ""); };
    return Run(PrependSegment(*partition_, {Offset(1), Offset(2), read}, 0));
  };
  const std::string shortened = intact.substr(0, intact.size() - 1);
  EXPECT_TRUE(absl::IsDataLoss(prepend(shortened)));
  EXPECT_TRUE(absl::IsDataLoss(prepend(shortened + "x")));
  EXPECT_EQ(prepend(intact), OkStatus());
  EXPECT_TRUE(absl::IsAborted(prepend(intact)));
  EXPECT_EQ(storage::testing::ReadSlice(Export(1).value().records), intact);
}

TEST_F(TieredLogTest, FollowerWaitsOnlyForALargeTailThatCanBeUploaded) {
  Archive(2);
  EXPECT_EQ(FollowerStart(), 2);
  Write(storage::testing::SimpleBatch(1, 1000, kMaxCopiedTailBytes));
  EXPECT_EQ(FollowerStart(), -1);
  listener_->works = false;
  EXPECT_EQ(FollowerStart(), 2);
  listener_->works = true;
  Archive(5);
  Write(storage::testing::SimpleBatch(1, 1000, kMaxCopiedTailBytes));
  EXPECT_EQ(FollowerStart(), 5);

  world_.RunFor(absl::Minutes(1));
  int seconds = 0;
  for (; FollowerStart() == -1 && seconds < 100; ++seconds) world_.RunFor(absl::Seconds(1));
  EXPECT_NEAR(seconds, 30, 1);
  world_.RunFor(absl::Minutes(1));
  config_.min_insync_replicas = 2;
  Configure();
  EXPECT_EQ(FollowerStart(), 5);
}

TEST_F(TieredLogTest, FillingVolumeDropsJustEnoughOfTheOldestSegments) {
  env::Env& env = node_.env();
  const DirectoryId id(1000, 0);
  ASSERT_TRUE(storage::FormatLogDirectory(env.file_system, "/d", {"cluster", NodeId(1), id}, 0).ok());
  const auto logs = storage::LogRegistry::Open(env.file_system, env.random, {"/d"}).value();
  PartitionRegistry partitions;
  LogDirectories directories(env, *logs, partitions, 1);
  LogMaintenance maintenance(env, directories, partitions, {});
  config_.has_object_storage = true;
  // Partition 1 has the older records.
  for (const int32_t index : {1, 0}) {
    auto loaded = logs->Begin({"t", PartitionIndex(index)}, TopicId(0, 7), OptionsOf(1).config, 0, id, {});
    partition_ =
        std::make_shared<Partition>(NodeId(1), std::move(loaded).value(), Offset(0), env.blocking_pool);
    partitions.Add({partition_});
    Lead(*partition_, {1});
    std::string batch = storage::testing::SimpleBatch(1, 1000, 100'000);
    for (int i = 0; i < 4; ++i)
      ASSERT_TRUE(Run(partition_->Append(batch, {.now_ms = 9000 - 5000 * index})).ok());
    Archive(3);
  }
  // A quarter is reserved, and 70% of the rest are 630,000 bytes.
  node_.disk().set_capacity(1'200'000);
  for (int i = 0; i < 2; ++i) Await(maintenance.ManageSpace());
  EXPECT_EQ(Run(partitions.All()[0]->Summarize()).local_start_offset, Offset(0));
  EXPECT_EQ(Run(partitions.All()[1]->Summarize()).local_start_offset, Offset(2));
}

}  // namespace
}  // namespace dohle::replica
