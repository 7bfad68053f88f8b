// Tests that read_committed sees exactly the committed records, also after crashes, failed writes and repairs.
#include "broker/storage/segment/transaction_index.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "broker/storage/repair/segment_repair.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

class TransactionIndexTest : public ::testing::Test {
 protected:
  static constexpr const char* kFirstIndex = "/log/00000000000000000000.txnindex";
  static constexpr const char* kFirstSegment = "/log/00000000000000000000.log";

  TransactionIndexTest() {
    config_.index_interval_bytes = 200;
    EXPECT_TRUE(file_system_.CreateDirectories("/log").ok());
    Reopen();
  }
  void Reopen(int64_t recovery_point = 0) {
    log_.reset();
    LogOpenOptions options;
    options.file_system = &file_system_;
    options.directory = "/log";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<LogConfig>(config_);
    options.recovery_point = Offset(recovery_point);
    options.has_checkpoints = true;
    log_ = Log::Open(options).value();
  }
  int64_t Append(std::string batch) {
    return log_->Append(batch, AppendOrigin::kCoordinator, LeaderEpoch(0), 1).value().first_offset.value();
  }
  int64_t Write(int64_t producer) { return Append(testing::ProducerBatchOf(producer, 0, 0, 1, true)); }
  int64_t End(int64_t producer, bool abort) { return Append(testing::MarkerBatch(producer, 0, abort)); }

  // Returns the offsets of the records that a consumer with read_committed receives from `from` on.
  std::set<int64_t> Consume(int64_t from = 0, uint64_t max_bytes = 1 << 20) {
    log_->OnHighWatermark(log_->log_end_offset());
    const Offset stable = log_->first_unstable_offset().value_or(log_->log_end_offset());
    std::set<int64_t> consumed;
    for (Offset next(from); next < stable;) {
      const ReadResult read = log_->Read({.offset = next,
                                          .max_bytes = max_bytes,
                                          .upper_bound = stable,
                                          .aborted_transactions = true})
                                  .value();
      longest_list_ = std::max(longest_list_, read.aborted.size());
      std::multimap<Offset, ProducerId> later;
      for (const AbortedTransaction& aborted : read.aborted)
        later.emplace(aborted.first_offset, aborted.producer_id);
      std::set<ProducerId> aborting;
      const std::string bytes = testing::ReadSlice(read.records);
      for (kafka::BatchCursor cursor(bytes); const auto batch = cursor.Next(); next = batch->next_offset()) {
        for (; !later.empty() && later.begin()->first <= batch->last_offset(); later.erase(later.begin()))
          aborting.insert(later.begin()->second);
        if (batch->is_control()) {
          aborting.erase(batch->producer_id());
        } else if (!aborting.contains(batch->producer_id())) {
          consumed.insert(batch->base_offset().value());
        }
      }
    }
    return consumed;
  }

  env::SimDisk disk_{1};
  testing::StoppedClock clock_;
  env::SimFileSystem file_system_{disk_, clock_};
  LogConfig config_;
  std::unique_ptr<Log> log_;
  size_t longest_list_ = 0;
};

TEST_F(TransactionIndexTest, OnlyAnAbortMarkerMustBeFlushed) {
  for (const bool abort : {false, true}) {
    Write(7);
    std::string marker = testing::MarkerBatch(7, 0, abort);
    EXPECT_EQ(log_->Append(marker, AppendOrigin::kCoordinator, LeaderEpoch(0), 1)->flush_due, abort);
  }
}

TEST_F(TransactionIndexTest, ReadCommittedIsExactFromAnyOffset) {
  const uint64_t seed = env::TestSeed();
  SCOPED_TRACE(::testing::Message() << "DOHLE_SEED=" << seed);
  std::mt19937_64 random(seed);
  config_.segment_bytes = 4000;
  Reopen();
  std::map<int64_t, std::vector<int64_t>> open;
  std::set<int64_t> committed;
  const auto end = [&](int64_t producer, bool abort) {
    End(producer, abort);
    if (!abort) committed.insert(open[producer].begin(), open[producer].end());
    open.erase(producer);
  };
  for (int step = 0; step < 600; ++step) {
    const auto producer = static_cast<int64_t>(random() % 5);
    if (random() % 3 == 0) {
      end(producer, random() % 2 == 0);
    } else {
      open[producer].push_back(Write(producer));
    }
    if (random() % 100 == 0) Reopen();
    if (random() % 100 != 0) continue;
    // A follower drops a diverging abort, and the transaction may then commit.
    ASSERT_TRUE(log_->TruncateTo(Offset(End(producer, true))).ok());
  }
  for (int64_t producer = 0; producer < 5; ++producer) end(producer, false);
  for (int i = 0; i < 100; ++i) {
    const auto from = static_cast<int64_t>(random() % 600);
    ASSERT_EQ(Consume(from, 1 + random() % 1500), std::set(committed.lower_bound(from), committed.end()))
        << from;
  }
}

TEST_F(TransactionIndexTest, SmallReadListsOnlyNearbyAborts) {
  for (int i = 0; i < 300; ++i) {
    Write(1);
    End(1, true);
  }
  EXPECT_TRUE(Consume(0, 300).empty());
  EXPECT_LE(longest_list_, 4u);
}

TEST_F(TransactionIndexTest, AbortStaysHiddenWhileTheIndexCannotBeWritten) {
  disk_.AddFault({.pattern = "*.txnindex", .op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  Write(1);
  End(1, true);
  EXPECT_TRUE(Consume().empty());
  EXPECT_FALSE(log_->Flush(1).ok()) << "the recovery point must not pass the missing entry";
  disk_.ClearFaults();
  ASSERT_TRUE(log_->Close().ok());
  Reopen(2);
  EXPECT_TRUE(Consume().empty());
}

TEST_F(TransactionIndexTest, RecoveryRebuildsEntriesBelowAnUnsyncedSnapshot) {
  Write(1);
  End(1, true);
  ASSERT_TRUE(log_->Roll(1).ok());
  ASSERT_TRUE(file_system_.Remove(kFirstIndex).ok());
  Reopen();
  EXPECT_TRUE(Consume().empty());
}

TEST_F(TransactionIndexTest, RecoveryDropsTheEntryOfALostMarker) {
  Write(1);
  ASSERT_TRUE(log_->Close().ok());
  Reopen(1);
  const std::string synced = file_system_.ReadFileToString(kFirstSegment).value();
  End(1, true);
  ASSERT_TRUE(file_system_.WriteFileAtomically(kFirstSegment, synced).ok());
  Reopen(1);
  End(1, false);
  EXPECT_EQ(Consume(), std::set<int64_t>{0});
}

TEST_F(TransactionIndexTest, RepairRebuildsTheIndexOfALostSegment) {
  Write(1);
  End(1, true);
  ASSERT_TRUE(log_->Roll(1).ok());
  Write(1);
  End(1, false);
  ASSERT_TRUE(log_->Close().ok());
  const std::string lost = file_system_.ReadFileToString(kFirstSegment).value();
  ASSERT_TRUE(file_system_.Remove(kFirstSegment).ok() && file_system_.Remove(kFirstIndex).ok());
  Reopen(4);
  const auto repair = SegmentRepair::Start(*log_, Offset(0), false, 1).value();
  while (!repair->done()) {
    ASSERT_TRUE(repair->Step(1000).ok());
    ASSERT_TRUE(!repair->needed_offset() || repair->Offer(lost).value());
  }
  ASSERT_TRUE(repair->Install(*log_).ok());
  EXPECT_EQ(Consume(), std::set<int64_t>{2});
}

}  // namespace
}  // namespace dohle::storage
