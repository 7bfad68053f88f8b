// Tests how the only copy of a log gives up corrupt batches.
#include "broker/storage/repair/lost_batches.h"

#include <gtest/gtest.h>

#include "broker/storage/repair/segment_repair.h"
#include "broker/storage/repair/segment_verifier.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

using testing::MarkerBatch;
using testing::ProducerBatchOf;

class LostBatchesTest : public ::testing::Test {
 protected:
  static constexpr const char* kFirstSegment = "/log/t-0/00000000000000000000.log";

  std::unique_ptr<Log> Open(const std::string& directory, Offset recovery_point) {
    EXPECT_TRUE(file_system_.CreateDirectories(directory).ok());
    LogOpenOptions options{&file_system_, directory, {"t", PartitionIndex(0)}, std::make_shared<LogConfig>()};
    options.recovery_point = recovery_point;
    options.has_checkpoints = true;
    return Log::Open(options).value();
  }
  void Fill(std::vector<std::string> batches) {
    ASSERT_TRUE(file_system_.RemoveRecursively("/log").ok());
    log_ = Open("/log/t-0", Offset(0));
    positions_ = {0};
    for (std::string& batch : batches) {
      ASSERT_TRUE(log_->Append(batch, AppendOrigin::kCoordinator, LeaderEpoch(1), 1).ok());
      positions_.push_back(positions_.back() + batch.size());
    }
    ASSERT_TRUE(log_->Flush(1).ok());
  }
  void Corrupt(size_t batch, size_t position, uint8_t mask = 1) {
    ASSERT_TRUE(disk_.Corrupt(kFirstSegment, positions_[batch] + position, mask));
  }
  // The restart rebuilds the producer state and the transaction index from the damaged batches.
  void Crash() { log_ = Open("/log/t-0", log_->log_end_offset()); }

  std::optional<Damage> Verify() {
    const auto verifier = SegmentVerifier::Start(*log_, {}).value();
    while (!verifier->done()) EXPECT_TRUE(verifier->Step(1000).ok());
    return verifier->Finish(*log_).value();
  }
  // Gives up all damage, and returns the number of lost offsets.
  int64_t GiveUp(bool committed = true) {
    const std::optional<Damage> damage = Verify();
    if (!damage) return 0;
    const auto repair = SegmentRepair::Start(*log_, damage->first_offset, false, 1).value();
    while (!repair->done()) {
      DOHLE_CHECK(repair->Step(1000).ok());
      if (repair->needed_offset()) DOHLE_CHECK(repair->GiveUp(*log_, repair->needed_end(), committed).ok());
    }
    int64_t lost = 0;
    for (const SegmentRepair::GivenUp& range : repair->given_up()) {
      set_aside_ = repair->SetAside(*log_, range).value();
      lost += range.end_offset - range.first_offset;
    }
    EXPECT_TRUE(repair->Install(*log_).ok());
    EXPECT_EQ(Verify(), std::nullopt);
    return lost;
  }
  std::string Bytes() { return file_system_.ReadFileToString(kFirstSegment).value(); }
  std::unique_ptr<Log> Replicate() {
    EXPECT_TRUE(file_system_.RemoveRecursively("/follower").ok());
    std::unique_ptr<Log> follower = Open("/follower", Offset(0));
    const std::string bytes = Bytes();
    EXPECT_TRUE(follower->AppendReplicated(bytes, 1).ok());
    return follower;
  }
  // Returns the offsets of the records that a read_committed consumer receives.
  static std::vector<int64_t> ReadCommitted(Log& log) {
    log.OnHighWatermark(log.log_end_offset());
    const Offset stable = log.first_unstable_offset().value_or(log.log_end_offset());
    const ReadResult read =
        log.Read({.max_bytes = 1 << 20, .upper_bound = stable, .aborted_transactions = true}).value();
    const std::string bytes = testing::ReadSlice(read.records);
    std::vector<AbortedTransaction> aborted = read.aborted;
    std::vector<int64_t> offsets;
    kafka::BatchCursor cursor(bytes);
    while (const auto batch = cursor.Next()) {
      const auto hides = [&](const AbortedTransaction& one) {
        return one.producer_id == batch->producer_id() && one.first_offset <= batch->base_offset();
      };
      if (batch->is_control()) {
        if (ParseEndTransactionMarker(batch->bytes())->abort) std::erase_if(aborted, hides);
      } else if (batch->record_count() > 0 && std::ranges::none_of(aborted, hides)) {
        offsets.push_back(batch->base_offset().value());
      }
    }
    return offsets;
  }
  // Producer 7 ends one transaction at offset 2, and ends the next one differently. Producer 8 commits in
  // between.
  void FillWithTransactions(bool abort_first) {
    Fill({ProducerBatchOf(7, 0, 0, 1, true), ProducerBatchOf(8, 0, 0, 1, true),
          MarkerBatch(7, 0, abort_first), ProducerBatchOf(7, 0, 1, 1, true), MarkerBatch(8, 0, false),
          MarkerBatch(7, 0, !abort_first)});
  }

  env::SimDisk disk_{1};
  testing::StoppedClock clock_;
  env::SimFileSystem file_system_{disk_, clock_};
  std::unique_ptr<Log> log_;
  std::vector<size_t> positions_;
  std::string set_aside_;
};

TEST_F(LostBatchesTest, AFlippedBitCostsAtMostItsBatch) {
  const std::string batch = testing::SimpleBatch(2);
  for (size_t position = 0; position < batch.size(); ++position) {
    SCOPED_TRACE(position);
    Fill({batch, batch, batch});
    const std::string original = Bytes();
    Corrupt(1, position);
    const std::string damaged = Bytes().substr(batch.size(), batch.size());
    // The CRC covers neither the offset, nor the length, the epoch and the magic byte.
    if (position < 17) {
      EXPECT_EQ(GiveUp(), 0);
      EXPECT_EQ(Bytes(), original);
      continue;
    }
    EXPECT_EQ(GiveUp(), 2);
    EXPECT_EQ(ReadCommitted(*Replicate()), (std::vector<int64_t>{0, 4}));
    EXPECT_EQ(file_system_.ReadFileToString(set_aside_ + "/00000000000000000002.log").value(), damaged);
  }
}

TEST(RestoreBatchPrefixTest, TheIntactBytesOfABaseOffsetLocateTheBatchInAGap) {
  std::string original = testing::SimpleBatch(1);
  kafka::SetBaseOffset(original.data(), Offset(6));
  const BatchRules rules{.end_offset = Offset(20), .gaps_allowed = true};
  for (size_t position = 0; position < sizeof(int64_t); ++position) {
    std::string damaged = original;
    damaged[position] ^= 0x40;
    const std::string restored = RestoreBatchPrefix(damaged, Offset(2), Offset(10), rules).value();
    // The last byte could have had any value of the gap.
    EXPECT_EQ(DecodeBatchHeader(restored.data()).base_offset, Offset(position == 7 ? 9 : 6)) << position;
  }
}

TEST_F(LostBatchesTest, ACorruptMarkerChangesNoOutcome) {
  for (const bool abort_first : {false, true}) {
    const std::vector<int64_t> committed =
        abort_first ? std::vector<int64_t>{1, 3} : std::vector<int64_t>{0, 1};
    for (const bool crash : {false, true}) {
      for (size_t position = 0; position < MarkerBatch(7, 0, false).size(); ++position) {
        SCOPED_TRACE(::testing::Message() << position << ", " << abort_first << ", " << crash);
        FillWithTransactions(abort_first);
        Corrupt(2, position);
        if (crash) Crash();
        GiveUp();
        ASSERT_EQ(ReadCommitted(*log_), committed);
        ASSERT_EQ(ReadCommitted(*Replicate()), committed);
      }
    }
  }
}

TEST_F(LostBatchesTest, TheIndexDecidesTheTransactionsOfSeveralDestroyedBatches) {
  for (const bool abort_first : {false, true}) {
    FillWithTransactions(abort_first);
    for (size_t position = 0; position < positions_[4] - positions_[2]; ++position)
      Corrupt(2, position, 0xa5);
    EXPECT_EQ(GiveUp(), 2);
    const std::vector<int64_t> committed = abort_first ? std::vector<int64_t>{1} : std::vector<int64_t>{0, 1};
    EXPECT_EQ(ReadCommitted(*log_), committed);
    EXPECT_EQ(ReadCommitted(*Replicate()), committed);
  }
}

TEST_F(LostBatchesTest, ACorruptBatchWithinATransactionDoesNotEndIt) {
  Fill({ProducerBatchOf(7, 0, 0, 1, true), ProducerBatchOf(7, 0, 1, 1, true),
        ProducerBatchOf(7, 0, 2, 1, true), MarkerBatch(7, 0, false)});
  Corrupt(1, 65);
  Crash();
  EXPECT_EQ(GiveUp(), 1);
  EXPECT_EQ(ReadCommitted(*log_), (std::vector<int64_t>{0, 2}));
}

TEST_F(LostBatchesTest, AProducerContinuesAfterACommittedBatchAndRepeatsAnUncommittedOne) {
  for (const bool committed : {true, false}) {
    Fill({ProducerBatchOf(7, 0, 0, 2), ProducerBatchOf(7, 0, 2, 2)});
    Corrupt(1, 65);
    EXPECT_EQ(GiveUp(committed), 2);
    const std::unique_ptr<Log> follower = Replicate();
    for (Log* log : {log_.get(), follower.get()}) {
      std::string next = ProducerBatchOf(7, 0, committed ? 4 : 2, 2);
      EXPECT_EQ(log->Append(next, AppendOrigin::kClient, LeaderEpoch(1), 1).value().first_offset, Offset(4));
    }
  }
}

TEST_F(LostBatchesTest, ABatchInsideALostValueIsNotServed) {
  std::string inner = testing::SimpleBatch(1);
  kafka::SetBaseOffset(inner.data(), Offset(1));
  testing::TestBatch outer;
  outer.records = {{.value = inner}, {.value = "v"}};
  Fill({testing::Encode(outer), testing::SimpleBatch(1)});
  Corrupt(0, 18);
  EXPECT_EQ(GiveUp(), 2);
  EXPECT_EQ(ReadCommitted(*log_), std::vector<int64_t>{2});
}

}  // namespace
}  // namespace dohle::storage
