#include "broker/storage/registry/future_log.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/storage/registry/log_registry.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::storage {
namespace {

using testing::ProducerBatchOf;
using testing::SimpleBatch;
using Outcome = FutureLog::Outcome;

constexpr DirectoryId kFrom{1000, 1}, kTo{1000, 2};

// Simulates a broker's storage with the two log directories /a and /b. The log of t-0 starts in /a.
class Moves {
 public:
  explicit Moves(uint64_t seed = 7) : world_(seed), node_(world_.AddNode("node-1")) {
    config_.segment_bytes = 2000;
    config_.index_interval_bytes = 300;
    for (const auto& [path, id] : {std::pair("/a", kFrom), std::pair("/b", kTo)}) {
      EXPECT_TRUE(node_.env().file_system.CreateDirectories(path).ok());
      EXPECT_TRUE(FormatLogDirectory(node_.env().file_system, path, {"cluster", NodeId(1), id}, 0).ok());
    }
    node_.disk().SyncAll();
    Start();
    auto begun = registry_->Begin({"t", PartitionIndex(0)}, TopicId(0, 7),
                                  std::make_shared<const LogConfig>(config_), 0, kFrom);
    EXPECT_TRUE(begun.ok()) << begun.status();
    log_ = std::move(begun->log);
    EXPECT_TRUE(log_->CreateFiles().ok());
  }
  ~Moves() { node_.Crash(env::SimNode::CrashKind::kProcess); }

  void Start() {
    auto opened = LogRegistry::Open(node_.env().file_system, node_.env().random, {"/a", "/b"});
    ASSERT_TRUE(opened.ok()) << opened.status();
    registry_ = *std::move(opened);
    std::optional<LoadReport> report;
    env::Spawn(*node_.env().executors.front(), LoadInto(report));
    ASSERT_TRUE(world_.RunUntil([&] { return report.has_value(); }));
    report_ = *std::move(report);
  }
  void Crash(env::SimNode::CrashKind death) {
    node_.disk().ClearFaults();
    node_.Crash(death);
    log_.reset();
    registry_.reset();
    node_.Restart();
    Start();
  }

  void Append(std::string batch, int32_t epoch = 0) {
    auto appended = log_->Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(epoch), 1);
    ASSERT_TRUE(appended.ok()) << appended.status();
    ASSERT_EQ(appended->rejection, kafka::ErrorCode::kNone) << appended->rejection_reason;
  }
  void Fill(int batches, int32_t epoch = 0) {
    for (int i = 0; i < batches; ++i)
      Append(SimpleBatch(3, 1000 + i, 50, static_cast<char>('a' + i % 26)), epoch);
  }
  void Flush() {
    auto plan = log_->PlanFlush();
    ASSERT_TRUE(plan.ok() && plan->Execute().ok());
    log_->MarkFlushed(*plan, 1);
  }
  PartitionCheckpoint Checkpoint() const {
    return {log_->partition(), kFrom, log_->recovery_point(), log_->log_start_offset(), Offset(1)};
  }

  Status Begin() {
    auto begun = registry_->CreateFutureLog(log_->partition(), TopicId(0, 7), log_->shared_config(), 0, kTo);
    if (!begun.ok()) return begun.status();
    DOHLE_RETURN_IF_ERROR((*begun)->CreateFiles());
    future_ = std::make_unique<FutureLog>(*std::move(begun), kTo);
    return OkStatus();
  }
  // Copies one piece, and sets `more` to true if further pieces remain.
  Outcome CopyChunk(bool* more) {
    const auto chunk = future_->Next(*log_, true);
    if (!chunk.ok()) return {chunk.status(), OkStatus()};
    Outcome copied = future_->Copy(*chunk, 1);
    future_->FinishCopy(*chunk, copied);
    *more = !chunk->last;
    return copied;
  }
  // Fills the log, starts a move, and copies only the first piece.
  void StartWithOneChunk() {
    Fill(60);
    ASSERT_TRUE(Begin().ok());
    bool more = false;
    ASSERT_TRUE(CopyChunk(&more).ok());
  }
  // Completes the move with the same steps as the replica layer.
  Outcome Finish() {
    for (bool more = true; more;) {
      Outcome copied = CopyChunk(&more);
      if (!copied.ok()) return copied;
    }
    PartitionCheckpoint future = Checkpoint();
    future.directory_id = kTo;
    future.recovery_point = future_->progress().recovery_point;
    const auto failures = registry_->WriteCheckpoints({Checkpoint(), future}, ++turn_);
    if (!failures.empty()) {
      const bool of_current = failures.begin()->first == kFrom;
      const Status& why = failures.begin()->second;
      return of_current ? Outcome{why, OkStatus()} : Outcome{OkStatus(), why};
    }
    return future_->Replace(log_, Uuid(9, 9), 1);
  }
  Outcome Move() {
    const Status begun = Begin();
    return begun.ok() ? Finish() : Outcome{OkStatus(), begun};
  }

  // Returns everything that a reader can observe about the log.
  static std::string Describe(Log& log) {
    std::string text = fmt::format("{} to {}", log.log_start_offset().value(), log.log_end_offset().value());
    for (int32_t epoch = 0; epoch <= log.latest_epoch().value(); ++epoch) {
      const EpochEnd end = log.EndOffsetForEpoch(LeaderEpoch(epoch));
      text += fmt::format(", {} ends at {}", end.epoch.value(), end.end_offset.value());
    }
    text += ": ";
    for (Offset offset = log.log_start_offset(); offset < log.log_end_offset();) {
      auto read = log.Read({.offset = offset, .max_bytes = 1, .upper_bound = log.log_end_offset()});
      EXPECT_TRUE(read.ok()) << read.status();
      if (!read.ok() || read->records.length == 0) break;
      const std::string batch = testing::ReadSlice(read->records);
      offset = DecodeBatchHeader(batch.data()).next_offset();
      text += batch;
    }
    return text;
  }
  std::string Describe() { return Describe(*log_); }
  // Describes the log that the last start has loaded. There must be exactly one.
  std::string Found() {
    if (report_.logs.size() != 1 || !report_.failures.empty()) {
      ADD_FAILURE() << report_.logs.size() << " logs, " << report_.failures.size() << " failures";
      return "";
    }
    return Describe(*report_.logs[0].log);
  }
  void ExpectMoved(const std::string& before) {
    const Outcome moved = Finish();
    ASSERT_TRUE(moved.ok()) << moved.current << " " << moved.future;
    EXPECT_EQ(log_->directory(), "/b/t-0");
    EXPECT_EQ(Describe(), before);
    Crash(env::SimNode::CrashKind::kPower);
    EXPECT_EQ(Found(), before);
    EXPECT_EQ(report_.logs[0].directory_id, kTo);
  }

  env::SimWorld world_;
  env::SimNode& node_;
  LogConfig config_;
  std::unique_ptr<LogRegistry> registry_;
  LoadReport report_;
  std::unique_ptr<Log> log_;
  std::unique_ptr<FutureLog> future_;
  uint64_t turn_ = 0;

 private:
  env::Task<void> LoadInto(std::optional<LoadReport>& report) {
    LogRegistry::ConfigOf config_of = [this](const std::string&) {
      return std::make_shared<const LogConfig>(config_);
    };
    LogRegistry::IsAssigned belongs = [](const TopicPartition&, const TopicId&) { return true; };
    report = co_await registry_->Load(node_.env().blocking_pool, config_of, belongs, 1, 1);
  }
};

TEST(FutureLogTest, ReplacesLogThatGrowsDuringCopy) {
  Moves moves;
  moves.Fill(60);
  ASSERT_TRUE(moves.Begin().ok());
  for (int i = 0; i < 4; ++i) {
    bool more = false;
    ASSERT_TRUE(moves.CopyChunk(&more).ok());
    EXPECT_TRUE(more);
    moves.Fill(5, i);
  }
  moves.ExpectMoved(moves.Describe());
  EXPECT_TRUE(moves.report_.moves.empty());
}

TEST(FutureLogTest, RestoresOldLogWhenDestinationFailsRightAfterMove) {
  Moves moves;
  moves.Fill(60);
  ASSERT_TRUE(moves.Move().ok());
  const std::unique_ptr<Log> old = moves.future_->TakeLog();
  EXPECT_TRUE(moves.registry_->MarkOffline(kTo));
  moves.registry_->RecordMove(old->partition(), kTo);
  EXPECT_FALSE(moves.registry_->DirectoryOf(old->partition()))
      << "the partition can be deleted and recreated";
  ASSERT_TRUE(moves.registry_->Restore(*old).ok());
  EXPECT_EQ(old->directory(), "/a/t-0");
}

TEST(FutureLogTest, AnEmptyLogMoves) {
  Moves moves;
  ASSERT_TRUE(moves.Begin().ok());
  moves.ExpectMoved(moves.Describe());
}

TEST(FutureLogTest, PreservesLogStartOffset) {
  Moves moves;
  moves.Fill(60);
  ASSERT_TRUE(moves.log_->AdvanceLogStartOffset(Offset(100)).ok());  // This is in the middle of a batch.
  ASSERT_TRUE(moves.log_->ApplyRetention(1, Offset(180)).ok());
  ASSERT_TRUE(moves.Begin().ok());
  moves.ExpectMoved(moves.Describe());
}

TEST(FutureLogTest, HandlesRetentionThatOvertakesCopy) {
  Moves moves;
  ASSERT_NO_FATAL_FAILURE(moves.StartWithOneChunk());
  ASSERT_TRUE(moves.log_->AdvanceLogStartOffset(Offset(150)).ok());
  ASSERT_TRUE(moves.log_->ApplyRetention(1, Offset(180)).ok());
  moves.ExpectMoved(moves.Describe());
}

TEST(FutureLogTest, HandlesRemovalOfAllRecords) {
  Moves moves;
  ASSERT_NO_FATAL_FAILURE(moves.StartWithOneChunk());
  ASSERT_TRUE(moves.log_->TruncateFullyAndStartAt(Offset(500)).ok());
  moves.future_->OnTruncation(Offset(500));
  moves.ExpectMoved(moves.Describe());
}

// A new leader has different records after the truncation point.
TEST(FutureLogTest, TruncatesCopyWhenCurrentLogIsTruncated) {
  Moves moves;
  moves.Fill(60);
  ASSERT_TRUE(moves.Begin().ok());
  for (bool more = true; more;) ASSERT_TRUE(moves.CopyChunk(&more).ok());
  moves.Fill(5);
  const auto stale = moves.future_->Next(*moves.log_, true);
  ASSERT_TRUE(stale.ok()) << stale.status();
  ASSERT_TRUE(moves.log_->TruncateTo(Offset(31)).ok());
  moves.future_->OnTruncation(moves.log_->log_end_offset());
  moves.Fill(60, 3);
  // The piece was selected before the truncation and is copied after it.
  EXPECT_TRUE(moves.future_->truncated_since());
  moves.future_->FinishCopy(*stale, moves.future_->Copy(*stale, 1));
  moves.ExpectMoved(moves.Describe());
}

TEST(FutureLogTest, KeepsStateOfProducersWhoseRecordsWereDeleted) {
  Moves moves;
  moves.Append(ProducerBatchOf(5, 0, 0, 2));
  moves.Fill(60);
  ASSERT_TRUE(moves.log_->AdvanceLogStartOffset(Offset(150)).ok());
  ASSERT_TRUE(moves.log_->ApplyRetention(1, Offset(182)).ok());
  ASSERT_TRUE(moves.Begin().ok());
  const Outcome moved = moves.Finish();
  ASSERT_TRUE(moved.ok()) << moved.current << " " << moved.future;
  std::string again = ProducerBatchOf(5, 0, 0, 2);
  auto repeated = moves.log_->Append({again.data(), again.size()}, AppendOrigin::kClient, LeaderEpoch(0), 1);
  ASSERT_TRUE(repeated.ok()) << repeated.status();
  EXPECT_TRUE(repeated->duplicate);
}

TEST(FutureLogTest, DiscardsInterruptedCopyAtStartup) {
  Moves moves;
  moves.Fill(60);
  moves.Flush();
  const std::string before = moves.Describe();
  ASSERT_TRUE(moves.Begin().ok());
  bool more = false;
  ASSERT_TRUE(moves.CopyChunk(&more).ok());
  moves.Crash(env::SimNode::CrashKind::kProcess);
  EXPECT_EQ(moves.Found(), before);
  ASSERT_EQ(moves.report_.moves.size(), 1U);
  EXPECT_EQ(moves.report_.moves[0].to, kTo);
  ASSERT_EQ(moves.report_.to_be_removed.size(), 1U);
  EXPECT_TRUE(moves.report_.to_be_removed[0].ends_with("-delete"));
}

// The current log may be in the offline directory, in which case the copy is incomplete.
TEST(FutureLogTest, DoesNotPromoteCopyWhileDirectoryIsOffline) {
  Moves moves;
  moves.Fill(60);
  moves.Flush();
  const std::string before = moves.Describe();
  ASSERT_TRUE(moves.Begin().ok());
  bool more = false;
  ASSERT_TRUE(moves.CopyChunk(&more).ok());
  moves.node_.Crash(env::SimNode::CrashKind::kProcess);
  moves.log_.reset();
  moves.registry_.reset();
  moves.node_.Restart();
  moves.node_.disk().AddFault({.pattern = "/a*"});
  moves.Start();
  EXPECT_TRUE(moves.report_.logs.empty());
  EXPECT_EQ(moves.report_.failures.size(), 1U);
  moves.Crash(env::SimNode::CrashKind::kProcess);
  EXPECT_EQ(moves.Found(), before);
}

struct Fault {
  const char* pattern;
  int64_t times;
  env::SimNode::CrashKind death;
};

// Makes the n-th disk operation fail, either once or permanently, in one or both directories.
class EveryStepOfAMove : public ::testing::TestWithParam<Fault> {
 protected:
  static bool Done(int64_t operation) {
    const Fault& fault = GetParam();
    Moves moves(static_cast<uint64_t>(operation) + 1);
    moves.Fill(40);
    EXPECT_TRUE(moves.log_->AdvanceLogStartOffset(Offset(7)).ok());
    moves.Flush();
    EXPECT_TRUE(moves.registry_->WriteCheckpoints({moves.Checkpoint()}, ++moves.turn_).empty());
    std::string expected = moves.Describe();
    moves.node_.disk().AddFault({.pattern = fault.pattern, .skip = operation, .times = fault.times});
    const Outcome moved = moves.Move();
    moves.node_.disk().ClearFaults();
    const bool only_there = std::string_view(fault.pattern) == "/b*";
    EXPECT_TRUE(!only_there || moved.current.ok()) << moved.current;
    // Unless the current log has failed, it must remain usable.
    if (moved.current.ok()) {
      EXPECT_EQ(moves.Describe(), expected);
      moves.Fill(5, 2);
      moves.Flush();
      expected = moves.Describe();
    }
    moves.Crash(fault.death);
    EXPECT_EQ(moves.Found(), expected);
    return moved.ok();
  }
};

TEST_P(EveryStepOfAMove, LosesNothing) {
  bool done = false;
  for (int64_t operation = 0; !done && !HasFailure(); ++operation) {
    SCOPED_TRACE(fmt::format("operation {}", operation));
    done = Done(operation);
    ASSERT_LT(operation, 5000);
  }
}

INSTANTIATE_TEST_SUITE_P(Crash, EveryStepOfAMove,
                         ::testing::Values(Fault{"*", INT64_MAX, env::SimNode::CrashKind::kProcess},
                                           Fault{"*", INT64_MAX, env::SimNode::CrashKind::kPower},
                                           Fault{"*", 1, env::SimNode::CrashKind::kPower},
                                           Fault{"/b*", INT64_MAX, env::SimNode::CrashKind::kProcess},
                                           Fault{"/b*", INT64_MAX, env::SimNode::CrashKind::kPower}));

}  // namespace
}  // namespace dohle::storage
