// Tests how a log detects damage, survives it at start-up, and is repaired from another replica.
#include "broker/storage/repair/segment_repair.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "broker/storage/repair/segment_verifier.h"
#include "broker/storage/segment/sparse_index.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

// Each log has three segments with four batches of two records.
constexpr int kBatchesPerSegment = 4;
constexpr int kBatches = 3 * kBatchesPerSegment;
constexpr Offset kEnd{2 * kBatches};

class SegmentRepairTest : public ::testing::Test {
 protected:
  SegmentRepairTest() {
    config_.segment_bytes = static_cast<int32_t>(kBatchesPerSegment * batch_bytes_);
    config_.index_interval_bytes = 100;
    peer_ = Fill("/peer");
    Reset();
  }

  std::unique_ptr<Log> Open(const std::string& directory, Offset recovery_point, bool clean) {
    LogOpenOptions options;
    options.file_system = &file_system_;
    options.directory = directory;
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<LogConfig>(config_);
    options.recovery_point = recovery_point;
    options.clean_shutdown = clean;
    options.has_checkpoints = true;
    auto opened = Log::Open(options);
    EXPECT_TRUE(opened.ok()) << opened.status();
    return opened.ok() ? *std::move(opened) : nullptr;
  }
  std::unique_ptr<Log> Fill(const std::string& directory) {
    EXPECT_TRUE(file_system_.RemoveRecursively(directory).ok());
    EXPECT_TRUE(file_system_.CreateDirectories(directory).ok());
    std::unique_ptr<Log> log = Open(directory, Offset(0), false);
    for (int i = 0; i < kBatches; ++i) {
      std::string batch = testing::SimpleBatch(2, 1000 + 10 * i);
      EXPECT_TRUE(log->Append(batch, AppendOrigin::kClient, LeaderEpoch(i / 3), 1).ok());
    }
    EXPECT_TRUE(log->Close().ok());
    return Open(directory, kEnd, true);
  }
  void Reset() { log_ = Fill("/log"); }
  void Restart(bool clean = true) { log_ = Open("/log", kEnd, clean); }

  static std::string Path(int64_t base, std::string_view suffix = kLogSuffix) {
    return "/log/" + SegmentFileName(Offset(base), suffix);
  }
  static std::string ReadAt(Log& log, Offset offset) {
    auto read = log.Read({.offset = offset, .max_bytes = 1 << 20, .upper_bound = log.log_end_offset()});
    return read.ok() ? testing::ReadSlice(read->records) : "";
  }
  static std::string ReadAll(Log& log) {
    std::string all;
    for (Offset next = log.log_start_offset(); next < kEnd;) {
      const std::string batches = ReadAt(log, next);
      if (batches.empty()) break;
      all += batches;
      kafka::BatchCursor cursor(batches);
      while (const auto batch = cursor.Next()) next = batch->next_offset();
    }
    return all;
  }

  std::optional<Damage> Verify(bool gaps_allowed = false) {
    for (Offset from(0); from < log_->log_end_offset();) {
      const auto verifier = SegmentVerifier::Start(*log_, {from, gaps_allowed, true}).value();
      while (!verifier->done()) EXPECT_TRUE(verifier->Step(150).ok());
      if (const std::optional<Damage> damage = verifier->Finish(*log_).value()) return damage;
      from = verifier->end_offset();
    }
    return std::nullopt;
  }
  // Returns null if the peer cannot provide a batch.
  std::unique_ptr<SegmentRepair> Copy(Offset offset, bool gaps_allowed = false) {
    std::unique_ptr<SegmentRepair> repair = SegmentRepair::Start(*log_, offset, gaps_allowed, 1).value();
    while (!repair->done()) {
      EXPECT_TRUE(repair->Step(150).ok());
      const std::optional<Offset> needed = repair->needed_offset();
      if (needed && !repair->Offer(ReadAt(*peer_, *needed)).value()) return nullptr;
    }
    return repair;
  }
  void ExpectRepairable(bool gaps_allowed = false) {
    const std::optional<Damage> damage = Verify(gaps_allowed);
    ASSERT_TRUE(damage.has_value());
    const auto repair = Copy(damage->first_offset, gaps_allowed);
    ASSERT_NE(repair, nullptr);
    ASSERT_TRUE(repair->Install(*log_).ok());
    EXPECT_TRUE(repair->changed());
    EXPECT_FALSE(Verify().has_value());
  }

  // Removes a batch from the closed segment at `base` as compaction would, and reopens both logs.
  void RemoveBatch(const std::string& directory, int64_t base, size_t index) {
    const std::string path = directory + "/" + SegmentFileName(Offset(base), "");
    std::string bytes = file_system_.ReadFileToString(path + ".log").value();
    ASSERT_TRUE(
        file_system_.WriteFileAtomically(path + ".log", bytes.erase(index * batch_bytes_, batch_bytes_))
            .ok());
    ASSERT_TRUE(file_system_.Remove(path + ".index").ok());
    peer_ = Open("/peer", kEnd, true);
    Restart();
  }
  // Repairs the segment of a compacted log that is damaged at `offset`, and returns its new content.
  std::string RepairCompacted(int64_t offset) {
    const auto repair = Copy(Offset(offset), /*gaps_allowed=*/true);
    if (repair == nullptr || !repair->Install(*log_).ok()) return "The repair has failed.";
    return SegmentBytes(repair->base_offset().value());
  }
  std::string SegmentBytes(int64_t base) { return file_system_.ReadFileToString(Path(base)).value(); }

  const size_t batch_bytes_ = testing::SimpleBatch(2).size();
  env::SimDisk disk_{1};
  testing::StoppedClock clock_;
  env::SimFileSystem file_system_{disk_, clock_};
  LogConfig config_;
  std::unique_ptr<Log> peer_;
  std::unique_ptr<Log> log_;
};

TEST_F(SegmentRepairTest, AnIntactLogHasNoDamage) {
  EXPECT_FALSE(Verify().has_value());
  EXPECT_EQ(log_->load_findings(), nullptr);
}

TEST_F(SegmentRepairTest, AFlippedBitInAnyByteIsFoundAndRepaired) {
  for (const bool compacted : {false, true}) {
    for (const int64_t base : {8, 16}) {
      for (size_t position = 0; position < kBatchesPerSegment * batch_bytes_; ++position) {
        SCOPED_TRACE(::testing::Message()
                     << "segment " << base << ", position " << position << ", " << compacted);
        Reset();
        ASSERT_TRUE(disk_.Corrupt(Path(base), position, static_cast<uint8_t>(1 << position % 3)));
        ASSERT_NO_FATAL_FAILURE(ExpectRepairable(compacted));
        ASSERT_EQ(ReadAll(*log_), ReadAll(*peer_));
      }
    }
  }
}

TEST_F(SegmentRepairTest, ReplicasThatAreDamagedInDifferentBatchesLoseNothing) {
  const std::string original = ReadAll(*log_);
  ASSERT_TRUE(disk_.Corrupt(Path(0), 70));
  ASSERT_TRUE(disk_.Corrupt(Path(0), 2 * batch_bytes_ + 9));
  ASSERT_TRUE(disk_.Corrupt("/peer/" + SegmentFileName(Offset(0), kLogSuffix), batch_bytes_ + 70));
  ExpectRepairable();
  EXPECT_EQ(ReadAll(*log_), original);
}

TEST_F(SegmentRepairTest, KeepsIntactBatchesWhenPeerHasLostSegment) {
  std::string expected = SegmentBytes(8);
  ASSERT_TRUE(file_system_.Remove("/peer/" + SegmentFileName(Offset(8), kLogSuffix)).ok());
  peer_ = Open("/peer", kEnd, true);
  ASSERT_TRUE(disk_.Corrupt(Path(8), batch_bytes_ + 70));
  EXPECT_EQ(Copy(Offset(10)), nullptr) << "A topic that is not compacted has no gaps.";
  EXPECT_EQ(RepairCompacted(10), expected.erase(batch_bytes_, batch_bytes_));
}

TEST_F(SegmentRepairTest, BatchesThatOnlyThePeerHasCompactedAreKept) {
  std::string expected = SegmentBytes(8);
  RemoveBatch("/peer", 8, 2);
  RemoveBatch("/peer", 8, 0);
  ASSERT_TRUE(disk_.Corrupt(Path(8), 70));
  EXPECT_EQ(RepairCompacted(8), expected.erase(0, batch_bytes_));
}

TEST_F(SegmentRepairTest, BatchesThatOnlyThisReplicaHasCompactedAreNotRestored) {
  RemoveBatch("/log", 8, 3);
  const std::string expected = SegmentBytes(8);
  ASSERT_TRUE(disk_.Corrupt(Path(8), 70));
  EXPECT_EQ(RepairCompacted(8), expected);
}

TEST_F(SegmentRepairTest, AGapThatBothReplicasHaveIsConfirmed) {
  RemoveBatch("/log", 8, 1);
  RemoveBatch("/peer", 8, 1);
  const auto repair = Copy(Offset(10));
  ASSERT_NE(repair, nullptr);
  EXPECT_FALSE(repair->changed());
}

TEST_F(SegmentRepairTest, ABatchInsideAValueIsNotMistakenForABatchOfTheLog) {
  std::string inner = testing::SimpleBatch(1);
  kafka::SetBaseOffset(inner.data(), kEnd + 1);
  testing::TestBatch outer;
  outer.records.emplace_back().value = inner;
  for (Log* log : {log_.get(), peer_.get()}) {
    for (std::string batch : {testing::Encode(outer), testing::SimpleBatch(1, 2000)})
      ASSERT_TRUE(log->Append(batch, AppendOrigin::kClient, LeaderEpoch(3), 1).ok());
  }
  const std::string expected = SegmentBytes(kEnd.value());
  ASSERT_TRUE(disk_.Corrupt(Path(kEnd.value()), 18));
  EXPECT_EQ(RepairCompacted(kEnd.value()), expected);
}

TEST_F(SegmentRepairTest, RebuiltIndexesCoverTheBatchesBehindADamagedHeader) {
  // The first position holds the magic byte, and the second one the low byte of the length.
  for (const size_t position : {size_t{16}, size_t{11}}) {
    SCOPED_TRACE(position);
    Reset();
    ASSERT_TRUE(disk_.Corrupt(Path(8), batch_bytes_ + position, 0x80));
    ASSERT_TRUE(file_system_.Remove(Path(8, kIndexSuffix)).ok());
    Restart();
    EXPECT_EQ(ReadAt(*log_, Offset(14)), ReadAt(*peer_, Offset(14)));
    EXPECT_TRUE(
        file_system_.ReadFileToString(Path(8, kTimeIndexSuffix))
            .value()
            .ends_with(file_system_.ReadFileToString("/peer/" + SegmentFileName(Offset(8), kTimeIndexSuffix))
                           .value()
                           .substr(TimestampOffset::kBytes)));
  }
}

TEST_F(SegmentRepairTest, TheCopyOfARepairDoesNotCancelAFinishedCompaction) {
  const std::string expected = SegmentBytes(8);
  for (const std::string_view suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
    ASSERT_TRUE(file_system_.Rename(Path(8, suffix), Path(8, suffix) + ".swap").ok());
  ASSERT_TRUE(file_system_.WriteFileAtomically(Path(0) + ".repair.cleaned", "unfinished").ok());
  Restart(/*clean=*/false);
  EXPECT_EQ(ReadAt(*log_, Offset(8)), expected);
  EXPECT_FALSE(file_system_.Exists(Path(0) + ".repair.cleaned"));
}

TEST_F(SegmentRepairTest, ALostSegmentIsRememberedAfterACrashDuringStartUp) {
  ASSERT_TRUE(file_system_.Remove(Path(8)).ok());
  Restart();
  Restart(/*clean=*/false);
  ASSERT_NE(log_->load_findings(), nullptr);
  const std::vector<Damage> expected = {{Damage::Kind::kMissing, Offset(8), Offset(16)}};
  EXPECT_EQ(log_->load_findings()->missing, expected);
}

TEST_F(SegmentRepairTest, NothingChangesIfThePeerIsDamagedInTheSameBatch) {
  ASSERT_TRUE(disk_.Corrupt(Path(0), 70));
  ASSERT_TRUE(disk_.Corrupt("/peer/" + SegmentFileName(Offset(0), kLogSuffix), 71));
  const std::string before = ReadAll(*log_);
  const size_t files = file_system_.List("/log")->size();
  EXPECT_EQ(Copy(Offset(0)), nullptr);
  EXPECT_EQ(ReadAll(*log_), before);
  EXPECT_EQ(file_system_.List("/log")->size(), files);
}

TEST_F(SegmentRepairTest, AFailureAtAnyStepOfTheInstallationKeepsTheIntactRecords) {
  for (int skip = 0; skip < 12; ++skip) {
    SCOPED_TRACE(skip);
    Reset();
    ASSERT_TRUE(disk_.Corrupt(Path(8), 70));
    auto repair = Copy(Offset(8));
    disk_.AddFault({.skip = skip});
    (void)repair->Install(*log_);
    repair.reset();
    disk_.ClearFaults();
    Restart(/*clean=*/false);
    EXPECT_EQ(ReadAt(*log_, Offset(10)), ReadAt(*peer_, Offset(10)));
    if (Verify().has_value()) ExpectRepairable();
    EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
  }
}

TEST_F(SegmentRepairTest, ATruncationCancelsTheRepair) {
  ASSERT_TRUE(disk_.Corrupt(Path(8), batch_bytes_ + 16));
  const auto repair = Copy(Offset(10));
  ASSERT_TRUE(log_->TruncateTo(Offset(10)).ok()) << "A log can be truncated at a damaged batch.";
  EXPECT_EQ(repair->Install(*log_).code(), StatusCode::kAborted);
  EXPECT_EQ(log_->log_end_offset(), Offset(10));
}

TEST_F(SegmentRepairTest, ATruncatedSegmentIsCompleted) {
  for (const bool compacted : {false, true}) {
    for (const size_t size : {size_t{0}, batch_bytes_, batch_bytes_ + 30}) {
      SCOPED_TRACE(size);
      Reset();
      ASSERT_TRUE(file_system_.Open(Path(8), env::OpenMode::kReadWrite).value()->Truncate(size).ok());
      Restart();
      ExpectRepairable(compacted);
      EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
    }
  }
}

TEST_F(SegmentRepairTest, AMissingSegmentIsRestoredAndDoesNotMoveTheLogStart) {
  for (const int64_t base : {0, 8}) {
    for (const bool with_indexes : {false, true}) {
      SCOPED_TRACE(::testing::Message() << base << ", " << with_indexes);
      Reset();
      ASSERT_TRUE(file_system_.Remove(Path(base)).ok());
      if (with_indexes) {
        ASSERT_TRUE(file_system_.Remove(Path(base, kIndexSuffix)).ok());
        ASSERT_TRUE(file_system_.Remove(Path(base, kTimeIndexSuffix)).ok());
      }
      Restart();
      EXPECT_EQ(log_->log_start_offset(), Offset(0));
      const auto read = log_->Read({.offset = Offset(base), .max_bytes = 100, .upper_bound = kEnd});
      EXPECT_EQ(read->irregularity, (Damage{Damage::Kind::kMissing, Offset(base), Offset(base + 8)}));
      ExpectRepairable();
      EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
    }
  }
}

TEST_F(SegmentRepairTest, TheScrubberRebuildsIndexesWithAFlippedBit) {
  for (const std::string_view suffix : {kIndexSuffix, kTimeIndexSuffix}) {
    const std::string original = file_system_.ReadFileToString(Path(8, suffix)).value();
    // The last byte of an entry is the low byte of its position or offset.
    ASSERT_TRUE(disk_.Corrupt(Path(8, suffix), original.size() - 1, 0x10));
    const std::string damaged = file_system_.ReadFileToString(Path(8, suffix)).value();
    EXPECT_FALSE(Verify().has_value());
    EXPECT_NE(file_system_.ReadFileToString(Path(8, suffix)).value(), damaged);
    EXPECT_EQ(log_->OffsetForTimestamp(1070, kEnd).value()->offset, Offset(14));
    Reset();
  }
}

TEST_F(SegmentRepairTest, AWrongEpochCheckpointIsRebuilt) {
  ASSERT_TRUE(
      file_system_.WriteFileAtomically("/log/leader-epoch-checkpoint", "0\n4\n0 0\n1 4\n2 12\n3 18\n").ok());
  Restart();
  EXPECT_FALSE(Verify().has_value());
  EXPECT_EQ(log_->EndOffsetForEpoch(LeaderEpoch(0)).end_offset, Offset(6));
}

TEST_F(SegmentRepairTest, ADamagedEpochOfTheFirstBatchIsFoundAfterTheEpochsWereRebuilt) {
  constexpr size_t kSecondByteOfEpoch = 13;
  ASSERT_TRUE(disk_.Corrupt(Path(0), kSecondByteOfEpoch, 0xff));
  ASSERT_TRUE(file_system_.Remove("/log/leader-epoch-checkpoint").ok());
  Restart();
  ASSERT_EQ(log_->epochs().EpochFor(Offset(0)), kNoLeaderEpoch);
  ASSERT_NO_FATAL_FAILURE(ExpectRepairable());
  EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
  EXPECT_EQ(log_->epochs().EpochFor(Offset(0)), LeaderEpoch(0));
}

TEST_F(SegmentRepairTest, ADeletedBatchWithADamagedEpochNeedsNoCopy) {
  constexpr size_t kSecondByteOfEpoch = 13;
  RemoveBatch("/log", 0, 3);
  RemoveBatch("/peer", 0, 3);
  ASSERT_TRUE(disk_.Corrupt(Path(0), 2 * batch_bytes_ + kSecondByteOfEpoch, 0xff));
  for (Log* log : {log_.get(), peer_.get()}) ASSERT_TRUE(log->AdvanceLogStartOffset(Offset(6)).ok());
  EXPECT_EQ(RepairCompacted(6).size(), 2 * batch_bytes_);
  EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
}

TEST_F(SegmentRepairTest, AMissingEpochCheckpointIsRebuilt) {
  ASSERT_TRUE(file_system_.Remove("/log/leader-epoch-checkpoint").ok());
  Restart();
  EXPECT_EQ(log_->EndOffsetForEpoch(LeaderEpoch(0)).end_offset, Offset(6));
}

TEST_F(SegmentRepairTest, RecoveryKeepsTheSyncedRecordsBehindDamage) {
  for (const bool clean : {false, true}) {
    for (size_t position = 0; position < (kBatchesPerSegment - 1) * batch_bytes_; ++position) {
      SCOPED_TRACE(::testing::Message() << "position " << position << ", " << clean);
      Reset();
      ASSERT_TRUE(disk_.Corrupt(Path(16), position, static_cast<uint8_t>(1 << position % 3)));
      Restart(clean);
      ASSERT_NE(log_, nullptr);
      ASSERT_EQ(log_->log_end_offset(), kEnd);
      ASSERT_EQ(log_->latest_epoch(), LeaderEpoch(3));
    }
  }
}

TEST_F(SegmentRepairTest, ADamagedBaseOffsetDoesNotMoveTheLogEnd) {
  ASSERT_TRUE(disk_.Corrupt(Path(16), 3 * batch_bytes_ + 6, 1));
  Restart();
  EXPECT_EQ(log_->log_end_offset(), kEnd);
  EXPECT_EQ(ReadAll(*log_), ReadAll(*peer_));
}

TEST_F(SegmentRepairTest, TheLossOfFlushedRecordsIsReported) {
  ASSERT_TRUE(file_system_.Open(Path(16), env::OpenMode::kReadWrite).value()->Truncate(batch_bytes_).ok());
  Restart();
  EXPECT_EQ(log_->log_end_offset(), Offset(18));
  ASSERT_NE(log_->load_findings(), nullptr);
  EXPECT_TRUE(log_->load_findings()->lost_flushed_records);
}

TEST_F(SegmentRepairTest, KnownDamageSurvivesARestart) {
  const std::vector<Damage> damage = {{Damage::Kind::kUnreadable, Offset(4), Offset(6)}};
  ASSERT_TRUE(log_->SaveDamage(damage).ok());
  Restart();
  ASSERT_NE(log_->load_findings(), nullptr);
  EXPECT_EQ(log_->load_findings()->suspects, std::vector<Offset>{Offset(4)});
  ASSERT_TRUE(log_->SaveDamage({}).ok());
  Restart();
  EXPECT_EQ(log_->load_findings(), nullptr);
}

}  // namespace
}  // namespace dohle::storage
