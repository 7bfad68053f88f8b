// Compares a log with a simple model under random operations, process crashes and power failures.
#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <random>

#include "broker/storage/log.h"
#include "broker/storage/producers/producer_state.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"
#include "tests/support/test_scale.h"

namespace dohle::storage {
namespace {

using testing::StoppedClock;

struct ModelBatch {
  std::string bytes;
  int64_t next_offset = 0;
  int64_t producer = -1;
  int32_t last_sequence = -1;
};

class Simulation {
 public:
  explicit Simulation(uint64_t seed) : random_(seed), disk_(seed) {
    config_.segment_bytes = 3000;
    config_.index_interval_bytes = 300;
    config_.retention_ms = -1;
    file_system_ = std::make_unique<env::SimFileSystem>(disk_, clock_);
    EXPECT_TRUE(file_system_->CreateDirectories("/d/t-0").ok());
    disk_.SyncAll();
    Open(false);
  }

  void Run(int steps) {
    for (int i = 0; i < steps && !::testing::Test::HasFailure(); ++i) Step();
    Restart(Crash::kProcess);
  }

 private:
  enum class Crash { kClean, kProcess, kPower };

  uint64_t Below(uint64_t bound) { return random_() % bound; }

  void Step() {
    const uint64_t dice = Below(100);
    if (dice < 70) {
      AppendOne();
    } else if (dice < 80) {
      Flush();
    } else if (dice < 83) {
      Truncate();
    } else if (dice < 86) {
      AdvanceStart();
    } else if (dice < 88) {
      EXPECT_TRUE(log_->ApplyRetention(1'000'000, Offset(end_)).ok());
      start_ = std::max(start_, log_->log_start_offset().value());
    } else if (dice < 90) {
      EXPECT_TRUE(log_->MaybeRoll(1'000'000, true).ok());
    } else if (dice < 93) {
      log_->CloseIdleFiles();
      log_->CloseIdleFiles();
    } else if (dice < 95) {
      Restart(Crash::kClean);
    } else if (dice < 98) {
      Restart(Crash::kProcess);
    } else {
      Restart(Crash::kPower);
    }
    ReadSome();
  }

  void AppendOne() {
    const int count = 1 + static_cast<int>(Below(4));
    std::string batch;
    ModelBatch model;
    if (Below(2) == 0) {
      model.producer = static_cast<int64_t>(Below(3));
      const int32_t sequence = sequences_.contains(model.producer) ? sequences_[model.producer] + 1 : 0;
      batch = testing::ProducerBatchOf(model.producer, 0, sequence, count);
      model.last_sequence = sequence + count - 1;
    } else {
      batch = testing::SimpleBatch(count, 1000 + end_, 1 + Below(200));
    }
    auto result =
        log_->Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(epoch_), 1'000'000);
    ASSERT_TRUE(result.ok()) << result.status();
    ASSERT_EQ(result->rejection, kafka::ErrorCode::kNone) << result->rejection_reason;
    ASSERT_EQ(result->first_offset, Offset(end_));
    model.next_offset = end_ + count;
    model.bytes = batch;
    if (model.producer >= 0) sequences_[model.producer] = model.last_sequence;
    batches_[end_] = std::move(model);
    end_ += count;
  }

  void Flush() {
    auto plan = log_->PlanFlush();
    ASSERT_TRUE(plan.ok()) << plan.status();
    ASSERT_TRUE(plan->Execute().ok());
    log_->MarkFlushed(*plan, 0);
    checkpointed_ = log_->recovery_point().value();
    EXPECT_EQ(checkpointed_, end_);
    durable_ = end_;
  }

  void Truncate() {
    if (batches_.empty() || Below(3) != 0) return;
    auto batch = batches_.end();
    for (uint64_t back = 1 + Below(15); back > 0 && batch != batches_.begin(); --back) --batch;
    const int64_t to = batch->first;
    if (to < start_) return;
    const auto within = static_cast<int64_t>(Below(static_cast<uint64_t>(batch->second.next_offset - to)));
    ASSERT_TRUE(log_->TruncateTo(Offset(to + within)).ok());
    ASSERT_EQ(log_->log_end_offset(), Offset(to));
    DropFrom(to);
    checkpointed_ = std::min(checkpointed_, log_->recovery_point().value());
    ++epoch_;
  }

  void DropFrom(int64_t offset) {
    batches_.erase(batches_.lower_bound(offset), batches_.end());
    end_ = offset;
    durable_ = std::min(durable_, end_);
    sequences_.clear();
    for (const auto& [base, batch] : batches_) {
      if (batch.producer >= 0) sequences_[batch.producer] = batch.last_sequence;
    }
  }

  void AdvanceStart() {
    if (end_ == start_) return;
    start_ += static_cast<int64_t>(Below(static_cast<uint64_t>(end_ - start_)));
    ASSERT_TRUE(log_->AdvanceLogStartOffset(Offset(start_)).ok());
  }

  void Open(bool clean) {
    LogOpenOptions options;
    options.file_system = file_system_.get();
    options.directory = "/d/t-0";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<LogConfig>(config_);
    options.recovery_point = Offset(checkpointed_);
    options.log_start_offset = Offset(start_);
    options.clean_shutdown = clean;
    options.now_ms = 1'000'000;
    auto opened = Log::Open(options);
    ASSERT_TRUE(opened.ok()) << opened.status();
    log_ = *std::move(opened);
  }

  void Restart(Crash crash) {
    if (crash == Crash::kClean) {
      ASSERT_TRUE(log_->Close().ok());
      durable_ = end_;
      checkpointed_ = end_;
    }
    log_.reset();
    if (crash == Crash::kPower) {
      file_system_->Kill();
      disk_.LoseUnsynced();
      file_system_ = std::make_unique<env::SimFileSystem>(disk_, clock_);
    }
    Open(crash == Crash::kClean);
    if (log_ == nullptr) return;
    const int64_t end = log_->log_end_offset().value();
    if (crash == Crash::kPower) {
      ASSERT_GE(end, durable_) << "synced records were lost";
      ASSERT_LE(end, end_);
      // If the recovered log ended below its start offset, it was emptied and now ends at that offset.
      ASSERT_TRUE(end == end_ || batches_.contains(end) || end == start_) << end;
      DropFrom(end);
    }
    ASSERT_EQ(end, end_);
    ASSERT_EQ(log_->log_start_offset(), Offset(start_));
    CheckAll();
  }

  void ReadSome() {
    if (log_ == nullptr || start_ == end_) return;
    const int64_t offset = start_ + static_cast<int64_t>(Below(static_cast<uint64_t>(end_ - start_)));
    auto batch = std::prev(batches_.upper_bound(offset));
    ReadOptions options{.offset = Offset(offset), .max_bytes = Below(1000), .upper_bound = Offset(end_)};
    auto read = log_->Read(options);
    ASSERT_TRUE(read.ok()) << read.status();
    const std::string bytes = testing::ReadSlice(read->records);
    ASSERT_GE(bytes.size(), batch->second.bytes.size());
    ASSERT_EQ(bytes.substr(0, batch->second.bytes.size()), batch->second.bytes);
  }

  void CheckAll() {
    auto batch = batches_.upper_bound(start_);
    if (batch != batches_.begin()) --batch;
    for (int64_t offset = start_; offset < end_;) {
      auto read = log_->Read({.offset = Offset(offset), .max_bytes = 1 << 20, .upper_bound = Offset(end_)});
      ASSERT_TRUE(read.ok()) << read.status();
      std::string bytes = testing::ReadSlice(read->records);
      ASSERT_FALSE(bytes.empty()) << "nothing at " << offset;
      while (!bytes.empty()) {
        ASSERT_NE(batch, batches_.end());
        ASSERT_EQ(bytes.substr(0, batch->second.bytes.size()), batch->second.bytes) << "at " << offset;
        bytes.erase(0, batch->second.bytes.size());
        offset = batch->second.next_offset;
        ++batch;
      }
    }
    CheckProducers();
  }

  void CheckProducers() {
    std::map<int64_t, int32_t> expected;
    for (const auto& [base, batch] : batches_) {
      if (batch.producer >= 0 && base >= start_) expected[batch.producer] = batch.last_sequence;
    }
    std::map<int64_t, int32_t> found;
    for (const ProducerDescription& producer : log_->DescribeProducers())
      found[producer.producer_id.value()] = producer.last_sequence;
    for (const auto& [producer, sequence] : expected) EXPECT_EQ(found[producer], sequence) << producer;
    sequences_.clear();
    for (const auto& [producer, sequence] : found) sequences_[producer] = sequence;
  }

  std::mt19937_64 random_;
  env::SimDisk disk_;
  StoppedClock clock_;
  LogConfig config_;
  std::unique_ptr<env::SimFileSystem> file_system_;
  std::unique_ptr<Log> log_;
  std::map<int64_t, ModelBatch> batches_;  // The key is the base offset.
  std::map<int64_t, int32_t> sequences_;
  int64_t start_ = 0;
  int64_t end_ = 0;
  int64_t durable_ = 0;
  int64_t checkpointed_ = 0;
  int32_t epoch_ = 0;
};

TEST(LogModelTest, BehavesAsTheModel) {
  const uint64_t seed = env::TestSeed();
  const int rounds = NumberFromEnvironment("DOHLE_SEED") ? 1 : Scaled(20, 60);
  for (int round = 0; round < rounds && !::testing::Test::HasFailure(); ++round) {
    SCOPED_TRACE("DOHLE_SEED=" + std::to_string(seed + static_cast<uint64_t>(round)));
    Simulation(seed + static_cast<uint64_t>(round)).Run(400);
  }
}

// With this seed, recovery removed a producer snapshot beyond the log end, and the next power failure
// restored it.
TEST(LogModelTest, BehavesAsTheModelWithRegressionSeeds) {
  for (const uint64_t seed : {uint64_t{2075476037}}) Simulation(seed).Run(400);
}

}  // namespace
}  // namespace dohle::storage
