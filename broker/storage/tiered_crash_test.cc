// Generates histories of drops, recalls and restarts, interrupts them at random disk operations, and damages
// single files. A complete log stands for both the leader and the archive. The replica is always loaded with
// the settings of a topic that is not tiered, as it can be while a broker replays old metadata.
#include <gtest/gtest.h>

#include <random>

#include "broker/storage/producers/producer_snapshot_format.h"
#include "broker/storage/registry/future_log.h"
#include "broker/storage/segment_transfer.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_replica.h"
#include "broker/storage/tiered/archived_range.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/log.h"
#include "tests/support/test_scale.h"

namespace dohle::storage {
namespace {

class TieredCrashTest : public ::testing::Test {
 protected:
  TieredCrashTest() { log::SetLevel(log::Level::kError); }
  ~TieredCrashTest() override { log::SetLevel(level_); }

  int64_t Draw(int64_t limit) { return static_cast<int64_t>(random_() % static_cast<uint64_t>(limit)); }
  Log& whole() { return *whole_->log; }
  Offset WholeBase(Offset offset) {
    return whole().segments().at(whole().segments().IndexOf(offset)).base_offset();
  }

  void Begin(uint64_t seed) {
    random_.seed(seed);
    deletes_ = seed % 2 == 0;
    start_ = Offset(0);
    whole_ = std::make_unique<TestReplica>(DiskImage(), false);
    replica_ = std::make_unique<TestReplica>(DiskImage(), false, seed);
    LeaderEpoch epoch(0);
    for (int left = 90; left >= 0; --left) {
      if (Draw(10) == 0) epoch = epoch + 1;
      // The last batches end all transactions.
      const int64_t producer = left < 3 ? left : Draw(3);
      std::string batch = left < 3 || Draw(4) == 0 ? testing::MarkerBatch(producer, 0, Draw(3) > 0)
                                                   : testing::ProducerBatchOf(producer, 0, 0, 2, true);
      ASSERT_TRUE(whole().Append(batch, AppendOrigin::kCoordinator, epoch, 0).ok());
    }
    ASSERT_TRUE(whole().Roll(0).ok());
  }

  Status Replicate(Log& log, int64_t batches) {
    for (; batches > 0 && log.log_end_offset() < whole_->end(); --batches) {
      const std::string batch = whole_->ReadCommitted(log.log_end_offset()).first;
      // A follower does the same if its log is empty and starts within a batch.
      const Offset base = DecodeBatchHeader(batch.data()).base_offset;
      if (base < log.log_end_offset()) DOHLE_RETURN_IF_ERROR(log.TruncateFullyAndStartAt(base));
      DOHLE_RETURN_IF_ERROR(log.AppendReplicated(batch, 0).status());
    }
    return OkStatus();
  }

  Status Recall(Log& log) {
    if (!log.has_remote_prefix()) return OkStatus();
    const Offset base = WholeBase(log.local_start_offset() - 1);
    const SegmentExport chunk = ExportSegmentFrom(whole(), std::max(base, log.log_start_offset())).value();
    const std::string bytes = testing::ReadSlice(chunk.records);
    SegmentImport segment(log, chunk.base_offset, false, 0);
    for (size_t at = 0; at < bytes.size(); at += 250)
      DOHLE_RETURN_IF_ERROR(segment.Append(bytes.substr(at, 250)));
    DOHLE_RETURN_IF_ERROR(
        segment.Seal(chunk.aborted, deletes_ ? "" : whole().PrefixBelow(base)->producer_snapshot));
    return segment.Install(log);
  }

  // The fetcher writes the checkpoints after a truncation, before it appends again.
  Status ThenCheckpoint(Status done) {
    DOHLE_RETURN_IF_ERROR(done);
    if (faulty_) return UnavailableError("the broker crashes before the checkpoint");
    replica_->Checkpoint();
    return done;
  }

  Status Step() {
    Log& log = *replica_->log;
    const Offset local = log.local_start_offset() + Draw(log.log_end_offset() - log.local_start_offset() + 1);
    const int64_t choice = Draw(16);
    history_ += fmt::format("\nstep {} at {}: start {}, recovery point {}, end {}, segments", choice,
                            local.value(), log.log_start_offset().value(), log.recovery_point().value(),
                            log.log_end_offset().value());
    for (const SegmentInventory& segment : log.Inventory().segments)
      history_ += fmt::format(" {}", segment.base_offset.value());
    if (choice < 5) return Replicate(log, Draw(12));
    if (choice < 8) return log.DropSegmentsBelow(local);
    if (choice < 10) return Recall(log);
    if (choice == 10) return log.MaybeRoll(0, /*force=*/true);
    if (choice == 11) return ThenCheckpoint(log.Flush(0));
    if (choice == 12) return ThenCheckpoint(log.TruncateTo(local));
    if (choice == 13) {
      RemotePrefix prefix = whole().PrefixBelow(WholeBase(Offset(Draw(whole_->end().value())))).value();
      prefix.start_offset = start_;
      prefix.epochs = EpochsBetween(prefix.epochs, start_, prefix.end_offset);
      return prefix.empty() ? OkStatus() : ThenCheckpoint(log.RestartAfter(prefix));
    }
    if (!deletes_ || log.log_end_offset() < start_ + 9) return OkStatus();
    start_ = start_ + Draw(8);
    DOHLE_RETURN_IF_ERROR(log.AdvanceLogStartOffset(start_));
    return log.ApplyRetention(0, log.log_end_offset()).status();
  }

  // Lets `replica` catch up, recalls its remote records, and compares it with the complete log.
  void CheckComplete(TestReplica& replica) {
    ASSERT_TRUE(replica.status.ok()) << replica.status;
    Log& log = *replica.log;
    ASSERT_LE(log.log_start_offset(), start_);
    ASSERT_TRUE(replica.missing.empty()) << Describe(replica.missing[0]);
    ASSERT_EQ(EpochsBetween(log.epochs().entries(), start_, replica.end()),
              EpochsBetween(whole().epochs().entries(), start_, replica.end()));
    while (replica.end() < whole_->end()) {
      ASSERT_EQ(Replicate(log, 1), OkStatus());
      if (deletes_ || WholeBase(replica.end()) != replica.end()) continue;
      ASSERT_EQ(EncodeProducerSnapshot(log.producers()).value(),
                whole().PrefixBelow(replica.end())->producer_snapshot);
    }
    while (log.has_remote_prefix()) ASSERT_EQ(Recall(log), OkStatus());
    for (Offset offset = start_; offset < whole_->end(); offset = offset + 1)
      ASSERT_EQ(replica.ReadCommitted(offset), whole_->ReadCommitted(offset)) << offset.value();
  }

  // Loads `image` once without each file, and once with a changed byte in it.
  void CheckDamage(const DiskImage& image, bool has_checkpoint) {
    for (const auto& [path, content] : image) {
      if (path.ends_with(kDeletedSuffix) || path.ends_with("index")) continue;
      for (const bool removes : {true, false}) {
        const bool is_segment = path.ends_with(kLogSuffix);
        if (!removes && (content.empty() || is_segment)) continue;
        SCOPED_TRACE(path + (removes ? " is missing" : " is corrupt"));
        DiskImage damaged = image;
        if (removes) damaged.erase(path);
        if (!removes) damaged[path][static_cast<size_t>(Draw(std::ssize(content)))] ^= 4;
        TestReplica loaded(damaged, false);
        ASSERT_TRUE(loaded.status.ok()) << loaded.status;
        ASSERT_LE(loaded.log->log_start_offset(), start_);
        if (!has_checkpoint) continue;
        ASSERT_EQ(loaded.log->local_start_offset(), replica_->log->local_start_offset());
        if (!is_segment) {
          ASSERT_NO_FATAL_FAILURE(CheckComplete(loaded));
        } else if (!content.empty()) {
          ASSERT_FALSE(loaded.claims_clean);
        }
      }
    }
  }

  const log::Level level_ = log::CurrentLevel();
  std::mt19937_64 random_;
  std::unique_ptr<TestReplica> whole_;
  std::unique_ptr<TestReplica> replica_;
  Offset start_{0};      // The highest log start offset that the replica may claim.
  std::string history_;  // It describes the steps for a failure.
  bool deletes_ = false;
  bool faulty_ = false;
};

TEST_F(TieredCrashTest, CrashAtAnyOperationKeepsTheStartAndTheState) {
  for (const uint64_t seed : SimulationSeeds(12, 400)) {
    Begin(seed);
    for (int round = 0; round < 12; ++round) {
      SCOPED_TRACE(fmt::format("DOHLE_SEED={}, round {}", seed, round));
      faulty_ = false;
      history_.clear();
      for (int64_t i = Draw(8); i > 0; --i) ASSERT_EQ(Step(), OkStatus());
      faulty_ = true;
      replica_->disk.AddFault({.skip = Draw(70)});
      while (Step().ok()) continue;
      replica_->disk.ClearFaults();
      const DiskImage image = replica_->Stop(Draw(2) == 0 ? StopKind::kKill : StopKind::kPowerLoss);
      for (const auto& [path, content] : image)
        history_ += fmt::format("\n{}: {} bytes", path, content.size());
      SCOPED_TRACE(history_);
      TestReplica loaded(image, false);
      ASSERT_NO_FATAL_FAILURE(CheckComplete(loaded));
      if (round % 4 == 1) {
        ASSERT_NO_FATAL_FAILURE(CheckDamage(image, /*has_checkpoint=*/false));
      }
      replica_ = std::make_unique<TestReplica>(image, false, random_());
      replica_->Checkpoint();
    }
  }
}

TEST_F(TieredCrashTest, OneDamagedFileNeverConfusesDroppedAndLostSegments) {
  for (const uint64_t seed : SimulationSeeds(4, 100)) {
    SCOPED_TRACE(fmt::format("DOHLE_SEED={}", seed));
    Begin(seed);
    for (int i = 0; i < 25 || !replica_->log->has_remote_prefix(); ++i) ASSERT_EQ(Step(), OkStatus());
    ASSERT_NO_FATAL_FAILURE(CheckDamage(replica_->Stop(StopKind::kClean), /*has_checkpoint=*/true));
  }
}

TEST_F(TieredCrashTest, MoveKeepsTheRemoteRecordsAndTheirTransactions) {
  for (const uint64_t seed : SimulationSeeds(6, 100)) {
    SCOPED_TRACE(fmt::format("DOHLE_SEED={}", seed));
    Begin(seed);
    Log& log = *replica_->log;
    ASSERT_EQ(Replicate(log, 70), OkStatus());
    TestReplica target(DiskImage(), false);
    FutureLog future(
        Log::Begin({&target.file_system, "/d/future", target.partition, target.config}, kDamagedTopic),
        DirectoryId(0, 2));
    for (int i = 0; i < 3; ++i) {
      const FutureLog::Chunk chunk = future.Next(log, /*may_block=*/true).value();
      future.FinishCopy(chunk, future.Copy(chunk, 0));
      ASSERT_EQ(log.DropSegmentsBelow(log.local_start_offset() + Draw(50)), OkStatus());
    }
    target.log = std::move(replica_->log);
    ASSERT_TRUE(future.Replace(target.log, Uuid(1, 1), 0).ok());
    TestReplica loaded(target.Stop(StopKind::kPowerLoss), false);
    ASSERT_NO_FATAL_FAILURE(CheckComplete(loaded));
    ASSERT_NO_FATAL_FAILURE(CheckComplete(target));
  }
}

}  // namespace
}  // namespace dohle::storage
