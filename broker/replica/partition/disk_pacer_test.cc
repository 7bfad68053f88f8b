#include "broker/replica/partition/disk_pacer.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::replica {
namespace {

TEST(PacingLimitsTest, OnlyWritersWithALargeBacklogPause) {
  const PacingLimits limits(PacingLimits::kDefaultDirtyBytes);
  const uint64_t batch = 1 << 20, mib = 1 << 20;
  EXPECT_EQ(limits.Pause(batch, 15 * mib, 120 * mib, 8), absl::ZeroDuration());
  EXPECT_GT(limits.Pause(batch, 17 * mib, 17 * mib, 1), absl::ZeroDuration());
  EXPECT_GT(limits.Pause(batch, 24 * mib, 24 * mib, 1), 16 * limits.Pause(batch, 17 * mib, 17 * mib, 1));
  // Many writers exceed the limit of the directory together.
  EXPECT_GT(limits.Pause(batch, 2 * mib, 200 * mib, 100), absl::ZeroDuration());
  EXPECT_EQ(limits.Pause(batch, mib / 2, 200 * mib, 100), absl::ZeroDuration());
  // A small record in a busy partition costs nothing, and no pause is endless.
  EXPECT_EQ(limits.Pause(200, 24 * mib, 24 * mib, 1), absl::ZeroDuration());
  EXPECT_EQ(limits.Pause(200, UINT64_MAX, UINT64_MAX, 1), absl::Seconds(1));
}

TEST(PacingLimitsTest, ABurstMustFitInMemory) {
  const uint64_t mib = 1 << 20, gib = 1 << 30;
  const auto absorbed = [](uint64_t memory_bytes) {
    return PacingLimits(PacingLimits::kDefaultDirtyBytes, memory_bytes)
        .AbsorbedBytes(100 * gib, absl::Seconds(1));
  };
  EXPECT_EQ(absorbed(2 * gib), 0U);
  EXPECT_EQ(absorbed(8 * gib), 384 * mib);
  EXPECT_EQ(absorbed(INT64_MAX), gib);
}

// Records the operations on directories that do not run on this pool.
class AuditedDisk : public env::SimFileSystem, public env::BlockingPool {
 public:
  explicit AuditedDisk(env::SimNode& node)
      : env::SimFileSystem(node.disk(), node.env().clock), pool_(node.env().blocking_pool) {}

  void Submit(absl::AnyInvocable<void()> work) override {
    ++jobs;
    pool_.Submit([this, work = std::move(work)]() mutable {
      on_pool_ = true;
      work();
      on_pool_ = false;
    });
  }
  StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
    Note(path);
    return env::SimFileSystem::Open(path, mode);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    Note(from);
    return env::SimFileSystem::Rename(from, to);
  }
  Status Remove(const std::string& path) override {
    Note(path);
    return env::SimFileSystem::Remove(path);
  }

  std::vector<std::string> on_event_loop;
  int jobs = 0;

 private:
  void Note(const std::string& path) {
    if (!on_pool_) on_event_loop.push_back(path);
  }

  env::BlockingPool& pool_;
  bool on_pool_ = false;
};

class DiskPacerTest : public LeadTest, public StorageListener {
 protected:
  static constexpr uint64_t kDirtyBytes = 1 << 20;

  DiskPacerTest() { node_.SetBlockingDelay(absl::Milliseconds(2), absl::Milliseconds(2)); }
  void DirectoryFailed(const DirectoryId&, const TopicPartition&, const Status&) override {}
  void RequestFailed(const TopicPartition&, std::string_view, const Status&) override {}
  std::shared_ptr<DiskPacer> PacerOf(const DirectoryId&) override { return pacer_; }

  // Returns a new leader without followers.
  std::shared_ptr<Partition> NewLeader(int32_t number) {
    storage::LogOpenOptions options = OptionsOf(number);
    options.file_system = &disk_;
    EXPECT_TRUE(disk_.CreateDirectories(options.directory).ok());
    storage::LoadedLog loaded{.partition = options.partition, .log = *storage::Log::Open(options)};
    disk_.on_event_loop.clear();
    auto partition = std::make_shared<Partition>(NodeId(1), std::move(loaded), Offset(0), disk_,
                                                 storage::FlushTimes{}, this, &context_);
    Lead(*partition, {1});
    return partition;
  }
  static env::Task<Status> AppendBytes(std::shared_ptr<Partition> partition, size_t bytes, int times = 1) {
    storage::testing::TestBatch one;
    one.records.push_back({.key = "k", .value = std::string(bytes, 'v')});
    std::string batch = storage::testing::Encode(one);
    const std::span<char> span(batch.data(), batch.size());
    const AppendOptions options;
    for (int i = 0; i < times; ++i) {
      const StatusOr<Appended> appended = co_await partition->Append(span, options);
      if (!appended.ok()) co_return appended.status();
    }
    co_return OkStatus();
  }

  AuditedDisk disk_{node_};
  Status failure_;
  const PacingLimits limits_{kDirtyBytes};
  std::shared_ptr<DiskPacer> pacer_ = std::make_shared<DiskPacer>(
      "/", limits_, disk_, node_.env().clock, [this](Status failure) { failure_ = std::move(failure); });
};

TEST_F(DiskPacerTest, AHeavyWriterRunsAtTheSpeedOfTheDiskAndDelaysNoSmallWriter) {
  const auto heavy = NewLeader(1), small = NewLeader(2);
  const env::MonotonicTime began = world_.now();
  // The writer offers four turns in the time that the disk needs for one.
  constexpr int kBatches = 100;
  const auto written = Begin(AppendBytes(heavy, 4 * limits_.turn_bytes, kBatches));
  while (!written->has_value()) {
    const env::MonotonicTime sent = world_.now();
    ASSERT_TRUE(Run(AppendBytes(small, 20)).ok());
    EXPECT_LE(world_.now() - sent, absl::Milliseconds(3));
    EXPECT_LE(pacer_->backlog_bytes(), 2 * limits_.writer_bytes);
    world_.RunFor(absl::Milliseconds(5));
  }
  EXPECT_TRUE((*written)->ok());
  EXPECT_LE(world_.now() - began, kBatches * 4 * absl::Milliseconds(2) * 1.1);
  EXPECT_GE(pacer_->busy_time(), (world_.now() - began) * 0.95);
  world_.RunFor(absl::Seconds(1));
  ASSERT_TRUE(Run(heavy->flusher().Flush(0)).ok());
  ASSERT_TRUE(Run(small->flusher().Flush(0)).ok());
  EXPECT_EQ(pacer_->backlog_bytes(), 0U);
}

TEST_F(DiskPacerTest, ABurstIsAbsorbedButALastingOverloadIsNot) {
  const PacingLimits limits(kDirtyBytes, /*memory_bytes=*/1 << 30);
  pacer_ = std::make_shared<DiskPacer>("/", limits, disk_, node_.env().clock, [](Status) {});
  const auto heavy = NewLeader(1), small = NewLeader(2);
  // The disk writes one turn in 2 ms, so it needs a second for the burst.
  const auto write_for = [&](int disk_seconds) {
    return AppendBytes(heavy, 4 * limits.turn_bytes, 125 * disk_seconds);
  };
  env::MonotonicTime began = world_.now();
  ASSERT_TRUE(Run(write_for(1)).ok());
  EXPECT_LT(world_.now() - began, absl::Milliseconds(600));

  began = world_.now();
  const auto written = Begin(write_for(11));
  while (!written->has_value()) {
    const env::MonotonicTime sent = world_.now();
    ASSERT_TRUE(Run(AppendBytes(small, 20)).ok());
    EXPECT_LE(world_.now() - sent, absl::Milliseconds(3));
    EXPECT_LE(pacer_->backlog_bytes(), 1.6 * 500 * limits.turn_bytes);
    if (world_.now() - began > absl::Seconds(10)) EXPECT_LE(pacer_->backlog_bytes(), 2 * limits.writer_bytes);
    world_.RunFor(absl::Milliseconds(50));
  }
  EXPECT_GT(world_.now() - began, absl::Seconds(11));
}

TEST_F(DiskPacerTest, ALargeAppendPausesOnlyIfTheDiskIsBehind) {
  const auto leader = NewLeader(1);
  const env::MonotonicTime began = world_.now();
  ASSERT_TRUE(Run(AppendBytes(leader, 3 * limits_.writer_bytes)).ok());
  EXPECT_LT(world_.now() - began, absl::Milliseconds(10));
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(Run(AppendBytes(leader, 3 * limits_.writer_bytes)).ok());
    EXPECT_LE(pacer_->backlog_bytes(), 2 * limits_.directory_bytes);
  }
}

TEST_F(DiskPacerTest, ManyWritersShareTheLimitOfTheDirectory) {
  std::vector<Result<Status>> writers;
  for (int32_t i = 0; i < 40; ++i) writers.push_back(Begin(AppendBytes(NewLeader(i), 4096, 40)));
  uint64_t peak = 0;
  ASSERT_TRUE(world_.RunUntil([&] {
    peak = std::max(peak, pacer_->backlog_bytes());
    return std::ranges::all_of(writers, [](const auto& writer) { return writer->has_value(); });
  }));
  EXPECT_GT(peak, kDirtyBytes);
  EXPECT_LT(peak, 5 * kDirtyBytes / 2);
  // The partitions no longer exist, and must leave no backlog behind.
  world_.RunFor(absl::Seconds(2));
  EXPECT_EQ(pacer_->backlog_bytes(), 0U);
}

TEST_F(DiskPacerTest, ManyBackgroundWritersDoNotStallALeader) {
  std::vector<std::shared_ptr<Partition>> copies;
  for (int32_t i = 1; i <= 300; ++i) {
    copies.push_back(NewLeader(i));
    ASSERT_TRUE(Run(AppendBytes(copies.back(), 20)).ok());
  }
  const auto leader = NewLeader(0);
  ASSERT_TRUE(Run(AppendBytes(leader, 20)).ok());
  storage::testing::TestBatch one;
  one.records.push_back({.key = "k", .value = std::string(2 * limits_.turn_bytes, 'v')});
  for (const auto& copy : copies) {
    std::string batch = storage::testing::Encode(one);
    LocalLog& local = copy->local_log();
    ASSERT_TRUE(
        local.log()
            .Append(std::span(batch), storage::AppendOrigin::kCoordinator, local.log().latest_epoch(), 0)
            .ok());
    (void)local.PaceAppend(WritePriority::kBackground);
  }
  const uint64_t backlog = pacer_->backlog_bytes();
  ASSERT_GT(backlog, 4 * kDirtyBytes);
  const env::MonotonicTime began = world_.now();
  ASSERT_TRUE(Run(AppendBytes(leader, limits_.turn_bytes, 60)).ok());
  EXPECT_LE(world_.now() - began, 60 * absl::Milliseconds(3));
  EXPECT_LT(pacer_->backlog_bytes(), backlog);
  // The disk now works only for the background writers.
  world_.RunFor(absl::Milliseconds(100));
  const absl::Duration busy = pacer_->busy_time();
  world_.RunFor(absl::Milliseconds(100));
  ASSERT_GT(pacer_->backlog_bytes(), kDirtyBytes);
  EXPECT_EQ(pacer_->busy_time(), busy);
}

TEST_F(DiskPacerTest, SmallAppendsToACalmDiskStayOnTheEventLoop) {
  const auto partition = NewLeader(1);
  ASSERT_TRUE(Run(AppendBytes(partition, 20)).ok());
  const int jobs = disk_.jobs;
  ASSERT_TRUE(Run(AppendBytes(partition, 20, 50)).ok());
  EXPECT_EQ(disk_.jobs, jobs);
}

TEST_F(DiskPacerTest, NoEventLoopOpensCreatesOrRemovesAFile) {
  config_.segment_bytes = 8000;
  config_.index_interval_bytes = 1;
  const auto partition = NewLeader(1);
  const auto close_files = [](storage::Log& log, Offset) {
    for (int i = 0; i < 2; ++i) log.CloseIdleFiles();
    return OkStatus();
  };
  for (int32_t round = 1; round <= 6; ++round) {
    ASSERT_TRUE(Run(AppendBytes(partition, 20, 70)).ok());
    ASSERT_TRUE(Run(partition->flusher().Flush(0)).ok());
    ASSERT_TRUE(Run(partition->WithLog(close_files)).ok());
    const FetchedPartition fetched =
        Run(partition->Fetch({.offset = Offset(round * 50), .max_bytes = 1000}, nullptr));
    EXPECT_GT(fetched.records.length, 0U) << fetched.status;
    (void)Run(partition->DeleteRecordsBefore(Offset(round * 40), absl::ZeroDuration()));
    Lead(*partition, {1}, 1, round, round);
  }
  EXPECT_GT(Run(partition->Summarize()).segment_count, 3U);
  EXPECT_EQ(disk_.on_event_loop, std::vector<std::string>());
}

TEST_F(DiskPacerTest, AFailedWriteBackIsReportedAndFailsTheNextFlush) {
  const auto partition = NewLeader(1);
  const auto whole = disk_.OpenSyncer("/").value();
  node_.disk().AddFault({.pattern = "*.log", .op = env::DiskOp::kSync, .times = 1});
  ASSERT_TRUE(Run(AppendBytes(partition, 2 * limits_.turn_bytes)).ok());
  Settle();
  EXPECT_TRUE(env::IsDeviceFailure(failure_)) << failure_;
  EXPECT_TRUE(env::IsDeviceFailure(Run(partition->flusher().Flush(0))));
  EXPECT_FALSE(whole->Sync().ok());
}

}  // namespace
}  // namespace dohle::replica
