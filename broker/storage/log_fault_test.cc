// Tests a log on a disk that is full, read-only or failing, and without available file descriptors.
#include <gtest/gtest.h>

#include <map>

#include "broker/storage/files/segment_place.h"
#include "broker/storage/log.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

using testing::SimpleBatch;
using testing::StoppedClock;

class LogFaultTest : public ::testing::Test {
 protected:
  LogFaultTest() : file_system_(disk_, clock_) {
    EXPECT_TRUE(file_system_.CreateDirectories("/d/t-0").ok());
    config_.segment_bytes = 3000;
    config_.index_interval_bytes = 300;
    EXPECT_TRUE(Open().ok());
  }
  LogOpenOptions Options(env::FileSystem& file_system, int64_t recovery_point, bool clean) {
    LogOpenOptions options;
    options.file_system = &file_system;
    options.directory = "/d/t-0";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<LogConfig>(config_);
    options.recovery_point = Offset(recovery_point);
    options.clean_shutdown = clean;
    return options;
  }
  Status Open(int64_t recovery_point = 0, bool clean = false) {
    log_.reset();
    auto opened = Log::Open(Options(file_system_, recovery_point, clean));
    if (!opened.ok()) return opened.status();
    log_ = *std::move(opened);
    return OkStatus();
  }
  // Reopens the log and appends one batch. The next append gets the first index entry since then, for which
  // it has to read the time index.
  void RestartAndAppend() {
    const Offset end = log_->log_end_offset();
    ASSERT_TRUE(log_->Close().ok());
    ASSERT_TRUE(Open(end.value(), /*clean=*/true).ok());
    ASSERT_TRUE(Append().ok());
  }
  Status Append(int count = 5, int64_t timestamp_ms = 1000) {
    std::string batch = SimpleBatch(count, timestamp_ms, 50);
    return log_->Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(0), 1).status();
  }
  StatusOr<ReadResult> Read(int64_t offset) {
    return log_->Read({.offset = Offset(offset), .max_bytes = 1 << 20, .upper_bound = Offset(INT64_MAX)});
  }
  void Flush() {
    auto plan = log_->PlanFlush();
    ASSERT_TRUE(plan.ok()) << plan.status();
    ASSERT_TRUE(plan->Execute().ok());
    log_->MarkFlushed(*plan, 1);
  }
  uint64_t FileSize(const std::string& path) { return file_system_.ReadFileToString(path)->size(); }
  // Checks that every entry of both indexes refers to the last offset of a batch, and that the offset index
  // also has the batch's position.
  void CheckIndexes(const std::string& segment) {
    const std::string log = *file_system_.ReadFileToString(segment + ".log");
    std::map<int64_t, BatchHeader> by_position;
    std::map<int64_t, BatchHeader> by_last_offset;
    for (size_t at = 0; at < log.size();) {
      const BatchHeader header = DecodeBatchHeader(log.data() + at);
      by_position[static_cast<int64_t>(at)] = by_last_offset[header.last_offset().value()] = header;
      at += static_cast<size_t>(header.size());
    }
    const std::string offsets = *file_system_.ReadFileToString(segment + ".index");
    ASSERT_GE(offsets.size(), 16u);
    for (size_t at = 0; at + 8 <= offsets.size(); at += 8) {
      const auto found = by_position.find(kafka::LoadBigEndian<int32_t>(offsets.data() + at + 4));
      ASSERT_NE(found, by_position.end());
      EXPECT_EQ(found->second.last_offset(), Offset(kafka::LoadBigEndian<int32_t>(offsets.data() + at)));
    }
    const std::string times = *file_system_.ReadFileToString(segment + ".timeindex");
    ASSERT_GE(times.size(), 24u);
    for (size_t at = 0; at + 12 <= times.size(); at += 12) {
      const auto found = by_last_offset.find(kafka::LoadBigEndian<int32_t>(times.data() + at + 8));
      ASSERT_NE(found, by_last_offset.end());
      EXPECT_EQ(found->second.max_timestamp, kafka::LoadBigEndian<int64_t>(times.data() + at));
    }
  }

  env::SimDisk disk_{7};
  StoppedClock clock_;
  env::SimFileSystem file_system_;
  LogConfig config_;
  std::unique_ptr<Log> log_;
};

TEST_F(LogFaultTest, FullDiskRejectsAppendsAndLosesNothing) {
  int appended = 0;
  disk_.set_capacity(disk_.used_bytes() + 10'000);
  Status status;
  while ((status = Append()).ok()) ++appended;
  EXPECT_EQ(status.code(), StatusCode::kResourceExhausted) << status;
  EXPECT_GT(appended, 10);
  EXPECT_EQ(Append().code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(log_->log_end_offset(), Offset(appended * 5));
  EXPECT_TRUE(Read(0).ok());
  disk_.set_capacity(uint64_t{1} << 40);
  EXPECT_TRUE(Append().ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(appended * 5 + 5));
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(appended * 5 + 5));
}

TEST_F(LogFaultTest, RecoveryNeedsNoSpaceForTheIndexes) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Append().ok());
  disk_.set_capacity(disk_.used_bytes());
  ASSERT_EQ(Open(), OkStatus());
  EXPECT_TRUE(Read(20).ok());
  disk_.set_capacity(uint64_t{1} << 40);
  RestartAndAppend();
  EXPECT_EQ(log_->log_end_offset(), Offset(30));
}

TEST_F(LogFaultTest, AnIoErrorIsDataLoss) {
  ASSERT_TRUE(Append().ok());
  disk_.AddFault({.pattern = "*.log", .op = env::DiskOp::kWrite});
  EXPECT_EQ(Append().code(), StatusCode::kDataLoss);
  disk_.ClearFaults();
  disk_.AddFault({.pattern = "*.log", .op = env::DiskOp::kSync});
  ASSERT_TRUE(Append().ok());
  auto plan = log_->PlanFlush();
  ASSERT_TRUE(plan.ok());
  EXPECT_EQ(plan->Execute().code(), StatusCode::kDataLoss);
}

TEST_F(LogFaultTest, ReadOnlyDiskReturnsPermissionDenied) {
  ASSERT_TRUE(Append().ok());
  disk_.AddFault({.op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kReadOnly});
  EXPECT_EQ(Append().code(), StatusCode::kPermissionDenied);
  EXPECT_TRUE(Read(0).ok());
}

TEST_F(LogFaultTest, AReadOnlyDiskIsReadAfterItsFilesWereClosed) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append().ok());
  ASSERT_GT(log_->segment_count(), 2u);
  const int fault = disk_.AddFault({.kind = env::DiskFaultKind::kReadOnly});
  log_->CloseIdleFiles();
  log_->CloseIdleFiles();
  for (const int64_t offset : {0, 13, 199}) {
    const auto read = Read(offset);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(DecodeBatchHeader(testing::ReadSlice(read->records).data()).base_offset,
              Offset(offset / 5 * 5));
  }
  EXPECT_EQ(Append().code(), StatusCode::kPermissionDenied);
  EXPECT_EQ(log_->PlanFlush().status().code(), StatusCode::kPermissionDenied);
  disk_.RemoveFault(fault);
  EXPECT_TRUE(Append().ok()) << "a file that was opened for reading is not used for writing";
  Flush();
}

TEST_F(LogFaultTest, RetentionFreesAFullDisk) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append().ok());
  const auto segments = static_cast<int>(log_->segment_count());
  ASSERT_GT(segments, 2);
  disk_.set_capacity(disk_.used_bytes());
  const int64_t late_ms = 1000 + config_.retention_ms + 1'000'000;
  const auto removed = log_->ApplyRetention(late_ms, Offset(200));
  ASSERT_TRUE(removed.ok()) << removed.status();
  EXPECT_EQ(*removed, segments);
  EXPECT_EQ(log_->log_start_offset(), Offset(200));
  EXPECT_EQ(log_->size_bytes(), 0u);
  for (const std::string& path : log_->TakeDeletedFiles()) ASSERT_TRUE(file_system_.Remove(path).ok());
  EXPECT_TRUE(Append().ok());
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(log_->log_start_offset(), Offset(200));
  EXPECT_EQ(log_->log_end_offset(), Offset(205));
}

TEST_F(LogFaultTest, RetentionDeletesAllButActiveSegmentWhenRollFails) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append().ok());
  const auto segments = log_->segment_count();
  disk_.AddFault({.pattern = "*/" + SegmentFileName(Offset(200), kLogSuffix),
                  .op = env::DiskOp::kOpen,
                  .kind = env::DiskFaultKind::kNoSpace});
  const int64_t late_ms = 1000 + config_.retention_ms + 1'000'000;
  EXPECT_EQ(log_->ApplyRetention(late_ms, Offset(200)).status().code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(log_->segment_count(), 1u);
  EXPECT_GE(log_->TakeDeletedFiles().size(), 3 * (segments - 1));
  const Offset start = log_->log_start_offset();
  EXPECT_GT(start, Offset(0));
  EXPECT_TRUE(Read(start.value()).ok());
  disk_.ClearFaults();
  EXPECT_EQ(*log_->ApplyRetention(late_ms, Offset(200)), 1);
}

TEST_F(LogFaultTest, RecoversFromTooManyOpenFiles) {
  ASSERT_TRUE(Append().ok());
  Flush();  // Only synced files are closed.
  log_->CloseIdleFiles();
  log_->CloseIdleFiles();
  const int fault = disk_.AddFault({.op = env::DiskOp::kOpen, .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_EQ(Append().code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(Read(0).status().code(), StatusCode::kResourceExhausted);
  disk_.RemoveFault(fault);
  EXPECT_TRUE(Append().ok());
  EXPECT_TRUE(Read(0).ok());
}

TEST_F(LogFaultTest, CorruptSealedSegmentAffectsOnlyItsReaders) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append().ok());
  ASSERT_GT(log_->segment_count(), 2u);
  ASSERT_TRUE(log_->Close().ok());
  // Position 16 is the magic byte of the first batch.
  ASSERT_TRUE(disk_.Corrupt("/d/t-0/00000000000000000000.log", 16));
  ASSERT_TRUE(Open(200, true).ok());
  EXPECT_EQ(Read(0).status().code(), StatusCode::kDataLoss);
  EXPECT_TRUE(Read(199).ok());
  EXPECT_TRUE(Append().ok());
}

TEST_F(LogFaultTest, ATornTailAfterACleanShutdownIsRecoveredAnyway) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Append().ok());
  ASSERT_TRUE(log_->Close().ok());
  auto file = file_system_.Open("/d/t-0/00000000000000000000.log", env::OpenMode::kReadWrite);
  ASSERT_TRUE((*file)->WriteAt((*file)->Size().value(), "garbage").ok());
  ASSERT_TRUE(Open(25, true).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(25));
  EXPECT_TRUE(Append().ok());
}

TEST_F(LogFaultTest, NonBlockingReadReturnsUnavailableWhenNotCached) {
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append().ok());
  disk_.set_cold_read_chance(1);
  ReadOptions options{.offset = Offset(7), .max_bytes = 100, .upper_bound = Offset(200)};
  options.may_block = false;
  EXPECT_EQ(log_->Read(options).status().code(), StatusCode::kUnavailable);
  options.may_block = true;
  EXPECT_TRUE(log_->Read(options).ok());
}

TEST_F(LogFaultTest, AnAppendWhoseIndexEntryFailsLeavesNoTrace) {
  for (int64_t i = 0; i < 3; ++i) ASSERT_TRUE(Append(5, 1000 + i * 10).ok());
  RestartAndAppend();
  const Offset end = log_->log_end_offset();
  const auto newest = log_->MaxTimestamp();
  ASSERT_TRUE(newest.ok() && newest->has_value());
  disk_.AddFault(
      {.pattern = "*.timeindex", .op = env::DiskOp::kRead, .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_EQ(Append(3, 900'000).code(), StatusCode::kResourceExhausted);
  disk_.ClearFaults();
  EXPECT_EQ(log_->log_end_offset(), end);
  const auto after = log_->MaxTimestamp();
  ASSERT_TRUE(after.ok() && after->has_value());
  EXPECT_EQ(**after, **newest) << "the timestamp belongs to records that were not appended";
  const auto later = log_->OffsetForTimestamp(500'000, Offset(INT64_MAX));
  ASSERT_TRUE(later.ok()) << later.status();
  EXPECT_FALSE(later->has_value());
  // Other batches now occupy the position of the failed one, with different offsets.
  for (int64_t i = 0; i < 4; ++i) ASSERT_TRUE(Append(7, 2000 + i * 10).ok());
  ASSERT_TRUE(log_->Close().ok());
  CheckIndexes("/d/t-0/00000000000000000000");
}

TEST_F(LogFaultTest, RemovesRemainsOfFailedAppendBeforeNextAppend) {
  ASSERT_TRUE(Append(5).ok());
  const uint64_t size = FileSize("/d/t-0/00000000000000000000.log");
  // The batch is written, its indexing fails, and the truncation that should remove it fails as well.
  for (int64_t i = 0; i < 2; ++i) ASSERT_TRUE(Append(5, 1000 + i * 10).ok());
  RestartAndAppend();
  disk_.AddFault(
      {.pattern = "*.timeindex", .op = env::DiskOp::kRead, .kind = env::DiskFaultKind::kTooManyFiles});
  const int uncut = disk_.AddFault({.pattern = "*.log", .op = env::DiskOp::kTruncate});
  const Offset end = log_->log_end_offset();
  EXPECT_FALSE(Append(20, 900'000).ok());
  ASSERT_GT(FileSize("/d/t-0/00000000000000000000.log"), 4 * size);
  disk_.ClearFaults();
  disk_.RemoveFault(uncut);
  ASSERT_TRUE(Append(1).ok());
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->log_end_offset(), end + 1) << "recovery found records that were rejected";
}

TEST_F(LogFaultTest, ASegmentIsNotSealedOverTheRemainsOfAFailedAppend) {
  for (int64_t i = 0; i < 3; ++i) ASSERT_TRUE(Append(5, 1000 + i * 10).ok());
  RestartAndAppend();
  disk_.AddFault(
      {.pattern = "*.timeindex", .op = env::DiskOp::kRead, .kind = env::DiskFaultKind::kTooManyFiles});
  disk_.AddFault({.pattern = "*.log", .op = env::DiskOp::kTruncate});
  EXPECT_FALSE(Append(5, 900'000).ok());
  EXPECT_FALSE(log_->MaybeRoll(0, true).ok());
  disk_.ClearFaults();
  ASSERT_TRUE(log_->MaybeRoll(0, true).ok());
  ASSERT_TRUE(Append(1).ok());
  // If the remains had stayed, the next segment would overlap them, and recovery would drop it.
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(21));
}

TEST_F(LogFaultTest, NextFlushCoversDataOfFailedFlush) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    env::SimDisk disk(seed);
    env::SimFileSystem file_system(disk, clock_);
    ASSERT_TRUE(file_system.CreateDirectories("/d").ok());
    disk.SyncAll();
    ASSERT_TRUE(file_system.CreateDirectories("/d/t-0").ok());
    LogOpenOptions options = Options(file_system, 0, false);
    std::unique_ptr<Log> log = *Log::Open(options);
    std::string batch = SimpleBatch(5);
    ASSERT_TRUE(log->Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(3), 1).ok());
    const auto first = log->PlanFlush();
    ASSERT_TRUE(first.ok());
    disk.AddFault({.pattern = seed % 2 == 0 ? "/d/t-0" : "/d", .op = env::DiskOp::kSync});
    EXPECT_FALSE(first->Execute().ok());
    disk.ClearFaults();
    const auto second = log->PlanFlush();
    ASSERT_TRUE(second.ok());
    ASSERT_TRUE(second->Execute().ok());
    log->MarkFlushed(*second, 1);
    EXPECT_TRUE(log->PlanFlush()->directories.empty()) << "the directories are synced only once";
    log.reset();
    disk.LoseUnsynced();
    options = Options(file_system, 5, false);
    auto opened = Log::Open(options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    EXPECT_EQ((*opened)->log_end_offset(), Offset(5));
    EXPECT_EQ((*opened)->latest_epoch(), LeaderEpoch(3));
  }
}

TEST_F(LogFaultTest, ChangesDuringSyncAreNotMarkedAsFlushed) {
  ASSERT_TRUE(Append().ok());
  const auto plan = log_->PlanFlush();
  ASSERT_TRUE(plan.ok() && plan->Execute().ok());
  ASSERT_TRUE(log_->MaybeRoll(0, true).ok());
  log_->MarkFlushed(*plan, 1);
  EXPECT_FALSE(log_->PlanFlush()->directories.empty())
      << "the directory entry of the new segment is not synced";
}

TEST_F(LogFaultTest, RecordsAppendedAfterTruncationAreNotMarkedAsFlushed) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append().ok());
  const auto plan = log_->PlanFlush();
  ASSERT_TRUE(plan.ok() && plan->Execute().ok());
  ASSERT_TRUE(log_->TruncateTo(Offset(5)).ok());
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append().ok());
  log_->MarkFlushed(*plan, 1);
  EXPECT_EQ(log_->recovery_point(), Offset(0));
  Flush();
  EXPECT_EQ(log_->recovery_point(), Offset(20));
}

TEST_F(LogFaultTest, SyncThatFailsOnFullDiskIsDataLoss) {
  ASSERT_TRUE(Append().ok());
  disk_.AddFault({.pattern = "*.log", .op = env::DiskOp::kSync, .kind = env::DiskFaultKind::kNoSpace});
  // The kernel may have dropped the pages that it could not write, so a later successful sync proves nothing.
  EXPECT_EQ(log_->PlanFlush()->Execute().code(), StatusCode::kDataLoss);
}

TEST_F(LogFaultTest, FlushSucceedsOnFullDisk) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(Append().ok());
  Flush();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append().ok());
  disk_.set_capacity(disk_.used_bytes());
  Flush();
  EXPECT_EQ(log_->recovery_point(), log_->log_end_offset());
}

TEST_F(LogFaultTest, AFullDiskWhileRollingLosesNothing) {
  // The log must remain usable whichever write fails first, during a roll or not.
  for (int skip = 0; skip < 60; ++skip) {
    const Offset before = log_->log_end_offset();
    disk_.AddFault(
        {.op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace, .skip = skip, .times = 1});
    disk_.AddFault(
        {.op = env::DiskOp::kOpen, .kind = env::DiskFaultKind::kTooManyFiles, .skip = skip, .times = 1});
    int64_t appended = 0;
    for (int i = 0; i < 20; ++i) appended += Append().ok() ? 5 : 0;
    disk_.ClearFaults();
    ASSERT_EQ(log_->log_end_offset(), before + appended);
    ASSERT_TRUE(Append().ok());
    ASSERT_TRUE(Open(skip % 2 == 0 ? 0 : log_->recovery_point().value()).ok());
    ASSERT_EQ(log_->log_end_offset(), before + appended + 5);
  }
  int64_t offset = 0;
  while (offset < log_->log_end_offset().value()) {
    auto read = Read(offset);
    ASSERT_TRUE(read.ok()) << read.status();
    const std::string bytes = testing::ReadSlice(read->records);
    for (size_t at = 0; at < bytes.size();) {
      const BatchHeader header = DecodeBatchHeader(bytes.data() + at);
      ASSERT_EQ(header.base_offset, Offset(offset));
      offset = header.next_offset().value();
      at += static_cast<size_t>(header.size());
    }
  }
}

// The roll creates the new log file but fails on an index. Smaller batches then still fit into the previous
// segment.
TEST_F(LogFaultTest, ARollThatFailsHalfwayLeavesNoSegment) {
  while (log_->size_bytes() + SimpleBatch(5, 1000, 50).size() <= 3000) ASSERT_TRUE(Append(5).ok());
  const Offset base = log_->log_end_offset();
  disk_.AddFault({.pattern = "*/" + SegmentFileName(base, kTimeIndexSuffix),
                  .op = env::DiskOp::kOpen,
                  .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_EQ(Append(5).code(), StatusCode::kResourceExhausted);
  ASSERT_TRUE(Append(1).ok());
  EXPECT_EQ(log_->segment_count(), 1U);
  disk_.ClearFaults();
  ASSERT_TRUE(Append(5).ok());
  EXPECT_EQ(log_->segment_count(), 2U);
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->segment_count(), 2U);
  EXPECT_EQ(log_->log_end_offset(), base + 6);
  const auto read = Read(base.value());
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(DecodeBatchHeader(testing::ReadSlice(read->records).data()).base_offset, base);
}

TEST_F(LogFaultTest, FullTruncationLeavesEmptyLogWhenFilesCannotBeCreated) {
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(Append().ok());
  disk_.AddFault({.pattern = "*/00000000000000000500.*",
                  .op = env::DiskOp::kOpen,
                  .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_EQ(log_->TruncateFullyAndStartAt(Offset(500)).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(log_->log_start_offset(), Offset(500));
  EXPECT_EQ(log_->log_end_offset(), Offset(500));
  EXPECT_FALSE(log_->needs_log_start_checkpoint());
  EXPECT_TRUE(log_->MaybeRoll(1, true).ok());
  EXPECT_TRUE(log_->ApplyRetention(1, Offset(500)).ok());
  Flush();
  EXPECT_EQ(Append().code(), StatusCode::kResourceExhausted);
  disk_.ClearFaults();
  ASSERT_TRUE(Append().ok());
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->log_start_offset(), Offset(500));
  EXPECT_EQ(log_->log_end_offset(), Offset(505));
}

TEST_F(LogFaultTest, AFailedTruncationEndsTheLogAtTheLastDeletedSegment) {
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(Append().ok());
    ASSERT_TRUE(log_->Roll(1).ok());
  }
  disk_.AddFault({.pattern = "*/" + SegmentFileName(Offset(5), kIndexSuffix),
                  .op = env::DiskOp::kRename,
                  .kind = env::DiskFaultKind::kNoSpace});
  EXPECT_EQ(log_->TruncateTo(Offset(0)).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(log_->log_end_offset(), Offset(10));
  EXPECT_EQ(log_->producers().end_offset(), Offset(10));
  Flush();
  ASSERT_TRUE(Append().ok());
  EXPECT_EQ(log_->TruncateFullyAndStartAt(Offset(500)).code(), StatusCode::kResourceExhausted);
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(15));
}

TEST_F(LogFaultTest, AnAppendFinishesAFailedTruncation) {
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(Append().ok());
  disk_.AddFault({.pattern = "*.index", .op = env::DiskOp::kOpen, .kind = env::DiskFaultKind::kTooManyFiles});
  EXPECT_EQ(log_->TruncateTo(Offset(5)).code(), StatusCode::kResourceExhausted);
  EXPECT_EQ(log_->log_end_offset(), Offset(5));
  EXPECT_EQ(Append().code(), StatusCode::kResourceExhausted);
  disk_.ClearFaults();
  ASSERT_TRUE(Append().ok());
  ASSERT_TRUE(Open(0).ok());
  EXPECT_EQ(log_->log_end_offset(), Offset(10));
}

TEST_F(LogFaultTest, RefusesToStartASegmentOutOfOrder) {
  ASSERT_TRUE(Append().ok());
  std::string far = SimpleBatch(1);
  const Offset far_offset(int64_t{1} << 32);
  kafka::SetBaseOffset(far.data(), far_offset);
  disk_.AddFault({.pattern = "*/" + SegmentFileName(far_offset, kLogSuffix), .op = env::DiskOp::kWrite});
  ASSERT_FALSE(log_->AppendReplicated(far, 1).ok());
  ASSERT_EQ(log_->segment_count(), 2u);
  EXPECT_EQ(Append().code(), StatusCode::kDataLoss);
  EXPECT_EQ(log_->segment_count(), 2u);
}

}  // namespace
}  // namespace dohle::storage
