// Tests that a log never closes a written file before it has synced it.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "broker/storage/producers/producer_snapshot_files.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

// Adds its path to `violations` if it is closed with unsynced writes.
class WatchedFile : public env::File {
 public:
  WatchedFile(std::unique_ptr<env::File> file, std::string path, std::set<std::string>& violations)
      : file_(std::move(file)), path_(std::move(path)), violations_(violations) {}
  ~WatchedFile() override {
    if (unsynced_) violations_.insert(path_);
  }

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    return file_->ReadAt(position, buffer, n);
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    return file_->ReadAtIfCached(position, buffer, n);
  }
  Status WriteAt(uint64_t position, std::span<const std::string_view> parts) override {
    unsynced_ = true;
    return file_->WriteAt(position, parts);
  }
  Status Truncate(uint64_t size) override { return file_->Truncate(size); }
  StatusOr<uint64_t> Size() const override { return file_->Size(); }
  Status Sync() override {
    unsynced_ = false;
    return file_->Sync();
  }

 private:
  const std::unique_ptr<env::File> file_;
  const std::string path_;
  std::set<std::string>& violations_;
  bool unsynced_ = false;
};

class WatchedFileSystem : public env::SimFileSystem {
 public:
  using env::SimFileSystem::SimFileSystem;
  StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
    DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<env::File> file, env::SimFileSystem::Open(path, mode));
    return std::unique_ptr<env::File>(std::make_unique<WatchedFile>(std::move(file), path, violations));
  }

  std::set<std::string> violations;
};

class UnsyncedFilesTest : public testing::LogFixture {
 protected:
  UnsyncedFilesTest() {
    EXPECT_TRUE(watched_.CreateDirectories(LogPath()).ok());
    file_system_ = &watched_;
    config_.segment_bytes = 1000;
    config_.index_interval_bytes = 100;
    Open();
  }
  ~UnsyncedFilesTest() override { log_.reset(); }

  env::SimDisk disk_{1};
  testing::StoppedClock clock_;
  WatchedFileSystem watched_{disk_, clock_};
};

TEST_F(UnsyncedFilesTest, RollsIdlenessAndShutdownCloseOnlySyncedFiles) {
  for (int i = 0; i < 60; ++i) {
    epoch_ = i / 10;
    Append(testing::ProducerBatchOf(7, 0, 2 * i, 2, /*transactional=*/true));
    Append(testing::MarkerBatch(7, 0, /*abort=*/true), AppendOrigin::kCoordinator);
    if (i % 25 == 24) Flush();
    log_->CloseIdleFiles();
    log_->CloseIdleFiles();
  }
  ASSERT_GT(log_->segment_count(), 5u);
  ASSERT_TRUE(log_->AdvanceLogStartOffset(Offset(40)).ok());
  EXPECT_TRUE(log_->has_unsynced_files());
  ASSERT_TRUE(log_->Close().ok());
  EXPECT_FALSE(log_->has_unsynced_files());
  log_.reset();
  EXPECT_EQ(watched_.violations, std::set<std::string>());
}

TEST_F(UnsyncedFilesTest, TheRollsOfOtherLogsForceAFlush) {
  ASSERT_TRUE(watched_.CreateDirectories("/other").ok());
  const PartitionDirectory directory(watched_, {"other", PartitionIndex(0)}, "/other");
  ProducerSnapshotFiles other(directory);
  ProducerStates states;
  for (int i = 1; i <= 256; ++i) {
    states.set_end_offset(Offset(i));
    ASSERT_TRUE(other.Take(states).ok());
  }
  EXPECT_FALSE(Append(testing::SimpleBatch(1, 1000, 800)).flush_due);
  EXPECT_TRUE(Append(testing::SimpleBatch(1, 1000, 800)).flush_due);
  other.TakeUnsynced();
  EXPECT_FALSE(Append(testing::SimpleBatch(1, 1000, 800)).flush_due);
}

TEST_F(UnsyncedFilesTest, ManyRollsForceAFlush) {
  int rolls = 0;
  while (!Append(testing::SimpleBatch(1, 1000, 800)).flush_due && rolls < 100) ++rolls;
  EXPECT_EQ(rolls, 16);
  Flush();
  EXPECT_FALSE(log_->has_unsynced_files());
}

}  // namespace
}  // namespace dohle::storage
