#include "broker/storage/registry/log_registry.h"

#include <gtest/gtest.h>

#include <future>

#include "broker/storage/flush_schedule.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {
namespace {

using testing::SimpleBatch;
using testing::TestDirectory;

constexpr TopicId kTopicId(7, 7);

class LogRegistryTest : public ::testing::Test {
 protected:
  LogRegistryTest() : posix_({.event_loops = 1, .io_threads = 2, .own_process = false}) { posix_.Start(); }
  ~LogRegistryTest() override { posix_.Stop(); }

  std::string Path(int i) const { return directory_.path() + "/d" + std::to_string(i); }
  void Format(int directories) {
    for (int i = 0; i < directories; ++i) {
      const MetaProperties properties{"cluster", NodeId(1), Uuid(1000, static_cast<uint64_t>(i))};
      ASSERT_TRUE(FormatLogDirectory(directory_.file_system(), Path(i), properties, 0).ok());
      paths_.push_back(Path(i));
    }
  }
  Status TryOpen() {
    registry_.reset();
    auto opened = LogRegistry::Open(directory_.file_system(), posix_.env().random, paths_);
    if (!opened.ok()) return opened.status();
    registry_ = *std::move(opened);
    return OkStatus();
  }
  static std::shared_ptr<const LogConfig> ConfigOf(const std::string& topic) {
    LogConfig config;
    if (topic == "flushed") config.flush_messages = 1;
    return std::make_shared<LogConfig>(config);
  }
  static env::Task<void> LoadInto(LogRegistry* registry, env::BlockingPool* pool,
                                  std::promise<LoadReport>* into) {
    LogRegistry::ConfigOf config_of = &ConfigOf;
    LogRegistry::IsAssigned belongs = [](const TopicPartition&, const TopicId& id) { return id == kTopicId; };
    LoadReport report = co_await registry->Load(*pool, config_of, belongs, 0, 3);
    into->set_value(std::move(report));
  }
  LoadReport Load() {
    std::promise<LoadReport> loaded;
    env::Executor& executor = *posix_.env().executors.front();
    env::Spawn(executor, LoadInto(registry_.get(), &posix_.env().blocking_pool, &loaded));
    return loaded.get_future().get();
  }
  LoadedLog Create(const std::string& topic, int partition, const std::vector<std::string>& avoided = {},
                   const TopicId& id = kTopicId) {
    auto created = registry_->Begin({topic, PartitionIndex(partition)}, id, std::make_shared<LogConfig>(), 0,
                                    std::nullopt, avoided);
    EXPECT_TRUE(created.ok()) << created.status();
    return *std::move(created);
  }
  static void Append(Log& log) {
    std::string batch = SimpleBatch(3);
    ASSERT_TRUE(log.Append({batch.data(), batch.size()}, AppendOrigin::kClient, LeaderEpoch(0), 0).ok());
  }

  TestDirectory directory_;
  env::PosixEnv posix_;
  std::vector<std::string> paths_;
  std::unique_ptr<LogRegistry> registry_;
};

// Cordoned directories (KIP-1066) are avoided, but a replica that is assigned to the broker anyway needs a
// directory.
TEST_F(LogRegistryTest, AvoidedDirectoriesAreTheLastChoice) {
  Format(2);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(Load().logs.empty());
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Create("t", i, {paths_[0]}).directory_id, Uuid(1000, 1));
  EXPECT_EQ(Create("t", 3, paths_).directory_id, Uuid(1000, 0));
}

TEST_F(LogRegistryTest, SpreadsPartitionsAndFindsThemAgain) {
  Format(2);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(Load().logs.empty());
  std::vector<LoadedLog> logs;
  for (int i = 0; i < 6; ++i) logs.push_back(Create("t", i));
  EXPECT_EQ(
      registry_->Begin({"t", PartitionIndex(0)}, Uuid(), std::make_shared<LogConfig>(), 0).status().code(),
      StatusCode::kAlreadyExists);
  int in_first = 0;
  std::vector<PartitionCheckpoint> checkpoints;
  for (LoadedLog& loaded : logs) {
    in_first += loaded.directory_id == Uuid(1000, 0) ? 1 : 0;
    Append(*loaded.log);
    ASSERT_TRUE(loaded.log->Close().ok());
    checkpoints.push_back(
        {loaded.partition, loaded.directory_id, loaded.log->recovery_point(), std::nullopt, Offset(2)});
  }
  EXPECT_EQ(in_first, 3);
  ASSERT_TRUE(registry_->ShutDown(checkpoints, BrokerEpoch(42)).ok());
  logs.clear();

  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(registry_->previous_broker_epoch(), BrokerEpoch(42));
  EXPECT_TRUE(registry_->directories()[0]->clean_shutdown());
  EXPECT_EQ(registry_->ReadHighWatermarks().size(), 6u);
  LoadReport report = Load();
  ASSERT_EQ(report.logs.size(), 6u);
  for (LoadedLog& loaded : report.logs) {
    EXPECT_EQ(loaded.log->log_end_offset(), Offset(3));
    EXPECT_EQ(loaded.topic_id, Uuid(7, 7));
    EXPECT_EQ(registry_->DirectoryOf(loaded.partition), loaded.directory_id);
  }
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_FALSE(registry_->directories()[0]->clean_shutdown()) << "the marker is valid for one start only";
}

// A disk fails, the topic is deleted and recreated on another disk, and the first disk returns.
TEST_F(LogRegistryTest, LogOfDeletedTopicDoesNotReplaceCurrentLog) {
  Format(2);
  const std::vector<std::string> both = paths_;
  for (const bool earlier : {true, false}) {
    paths_ = {both[earlier ? 0 : 1]};
    ASSERT_TRUE(TryOpen().ok());
    EXPECT_TRUE(Load().logs.empty());
    const LoadedLog created = Create("t", 0, {}, earlier ? Uuid(6, 6) : kTopicId);
    for (int i = 0; i < (earlier ? 2 : 1); ++i) Append(*created.log);
    ASSERT_TRUE(created.log->Close().ok());
  }
  paths_ = both;
  ASSERT_TRUE(TryOpen().ok());
  const LoadReport report = Load();
  ASSERT_EQ(report.logs.size(), 1U);
  EXPECT_EQ(report.logs.front().topic_id, kTopicId);
  EXPECT_EQ(report.logs.front().log->log_end_offset(), Offset(3));
  EXPECT_EQ(registry_->DirectoryOf({"t", PartitionIndex(0)}), Uuid(1000, 1));
  EXPECT_FALSE(directory_.file_system().Exists(both[0] + "/t-0")) << "the log is renamed as a stray log";
}

TEST_F(LogRegistryTest, PreservesIncarnationIdOfUnacknowledgedRegistration) {
  Format(2);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(registry_->unacknowledged_incarnation().is_zero());
  ASSERT_TRUE(registry_->ShutDown({}, BrokerEpoch(42), Uuid(3, 4)).ok());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(registry_->previous_broker_epoch(), BrokerEpoch(42));
  EXPECT_EQ(registry_->unacknowledged_incarnation(), Uuid(3, 4));
  ASSERT_TRUE(registry_->ShutDown({}, BrokerEpoch(43)).ok());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(registry_->previous_broker_epoch(), BrokerEpoch(43));
  EXPECT_TRUE(registry_->unacknowledged_incarnation().is_zero());
}

TEST_F(LogRegistryTest, UnwritableDirectoryDoesNotAffectOthers) {
  Format(3);
  ASSERT_TRUE(TryOpen().ok());
  // This directory blocks the checkpoint file that is written first.
  ASSERT_TRUE(
      directory_.file_system().CreateDirectories(Path(0) + "/recovery-point-offset-checkpoint.tmp").ok());
  std::vector<PartitionCheckpoint> checkpoints;
  for (int i = 0; i < 3; ++i) {
    checkpoints.push_back(
        {{"t", PartitionIndex(i)}, Uuid(1000, static_cast<uint64_t>(i)), Offset(5), {}, {}});
  }
  const auto failures = registry_->WriteCheckpoints(checkpoints, 1);
  ASSERT_EQ(failures.size(), 1U);
  EXPECT_EQ(failures.begin()->first, Uuid(1000, 0));
  EXPECT_TRUE(registry_->WriteCheckpoints(checkpoints, 2, Uuid(1000, 1)).empty());
  const LogRegistry::DirectoryFailures unclosed{
      {Uuid(1000, 2), MakeStatus(StatusCode::kResourceExhausted, "no space")}};
  EXPECT_FALSE(registry_->ShutDown(checkpoints, BrokerEpoch(42), Uuid(), unclosed).ok());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_FALSE(registry_->directories()[0]->clean_shutdown());
  EXPECT_TRUE(registry_->directories()[1]->clean_shutdown());
  EXPECT_FALSE(registry_->directories()[2]->clean_shutdown());
  EXPECT_EQ(registry_->previous_broker_epoch(), BrokerEpoch(-1));
}

TEST_F(LogRegistryTest, RewritesOnlyHighWatermarkCheckpointWhenIdle) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  PartitionCheckpoint checkpoint{{"t", PartitionIndex(0)}, Uuid(1000, 0), Offset(5), Offset(1), Offset(5)};
  EXPECT_TRUE(registry_->WriteCheckpoints({checkpoint}, 1).empty());
  const auto untouched = [&](const std::string& file) {
    // This directory makes every write of the checkpoint fail.
    EXPECT_TRUE(directory_.file_system().CreateDirectories(Path(0) + "/" + file + ".tmp").ok());
    const bool not_in_the_way = registry_->WriteCheckpoints({checkpoint}, 2).empty();
    EXPECT_TRUE(directory_.file_system().RemoveRecursively(Path(0) + "/" + file + ".tmp").ok());
    return not_in_the_way;
  };
  EXPECT_TRUE(untouched("recovery-point-offset-checkpoint"));
  EXPECT_TRUE(untouched("log-start-offset-checkpoint"));
  EXPECT_FALSE(untouched("replication-offset-checkpoint"));
  checkpoint.recovery_point = Offset(6);
  EXPECT_FALSE(untouched("recovery-point-offset-checkpoint"));
  EXPECT_TRUE(registry_->WriteCheckpoints({checkpoint}, 3).empty());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(registry_->directories()[0]->recovery_points().at(checkpoint.partition), Offset(6));
}

// One caller collects the checkpoints before a truncation or deletion, but writes them after a later caller.
TEST_F(LogRegistryTest, AnOlderCheckpointDoesNotUndoALaterOne) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  const TopicPartition name{"t", PartitionIndex(0)};
  PartitionCheckpoint checkpoint{name, Uuid(1000, 0), Offset(5), {}, {}};
  EXPECT_TRUE(registry_->WriteCheckpoints({checkpoint}, 2).empty());
  checkpoint.recovery_point = Offset(9);
  EXPECT_TRUE(registry_->WriteCheckpoints({checkpoint}, 1).empty());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(registry_->directories()[0]->recovery_points().at(name), Offset(5));
}

TEST_F(LogRegistryTest, FlushesRecoveredTailWhenFlushMessagesRequiresIt) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(Load().logs.empty());
  for (const std::string topic : {"flushed", "other"}) Append(*Create(topic, 0).log);
  ASSERT_TRUE(TryOpen().ok());
  const LoadReport report = Load();
  ASSERT_EQ(report.logs.size(), 2U);
  for (const LoadedLog& loaded : report.logs) {
    EXPECT_EQ(loaded.log->log_end_offset(), Offset(3));
    EXPECT_EQ(loaded.log->recovery_point(), Offset(loaded.partition.topic == "flushed" ? 3 : 0));
  }
}

// A log can fail to load for a temporary reason such as a full disk. If the next start skipped its recovery,
// bytes that a power failure has destroyed would count as records.
TEST_F(LogRegistryTest, CleanShutdownSkipsRecoveryOnlyForClosedLogs) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(Load().logs.empty());
  Append(*Create("t", 0).log);
  const std::string log = Path(0) + "/t-0/00000000000000000000.log", index = log.substr(0, log.size() - 3);
  ASSERT_TRUE(directory_.file_system().Remove(index + "timeindex").ok());
  ASSERT_TRUE(directory_.file_system().CreateDirectories(index + "timeindex/in the way").ok());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_EQ(Load().failures.size(), 1U);
  EXPECT_TRUE(registry_->ShutDown({}, BrokerEpoch(1)).ok());

  ASSERT_TRUE(directory_.file_system().RemoveRecursively(index + "timeindex").ok());
  auto file = directory_.file_system().Open(log, env::OpenMode::kReadWrite);
  ASSERT_TRUE(file.ok() && (*file)->WriteAt(kBatchHeaderBytes + 2, "lost").ok());
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(registry_->directories().front()->clean_shutdown());
  const LoadReport report = Load();
  ASSERT_EQ(report.logs.size(), 1U);
  EXPECT_EQ(report.logs.front().log->log_end_offset(), Offset(0));
}

// Without its cleaner checkpoint, the gaps of a compacted log would look like lost tails, and recovery would
// remove all later segments.
TEST_F(LogRegistryTest, PreservesCheckpointsOfLogThatFailedToLoad) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  EXPECT_TRUE(Load().logs.empty());
  LoadedLog loaded = Create("t", 0);
  Append(*loaded.log);
  const PartitionCheckpoint known{loaded.partition, loaded.directory_id, Offset(3),
                                  Offset(1),        Offset(2),           Offset(3)};
  EXPECT_TRUE(registry_->WriteCheckpoints({known}, 1).empty());
  const std::string in_the_way = Path(0) + "/t-0/00000000000000000000.timeindex";
  ASSERT_TRUE(directory_.file_system().Remove(in_the_way).ok());
  ASSERT_TRUE(directory_.file_system().CreateDirectories(in_the_way + "/x").ok());
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(TryOpen().ok());
    EXPECT_EQ(Load().failures.size(), 1U);
    EXPECT_TRUE(registry_->WriteCheckpoints({}, 1).empty());
    EXPECT_TRUE(registry_->ShutDown({}, BrokerEpoch(1)).ok());
  }
  ASSERT_TRUE(directory_.file_system().RemoveRecursively(in_the_way).ok());
  ASSERT_TRUE(TryOpen().ok());
  const LoadReport report = Load();
  ASSERT_EQ(report.logs.size(), 1U);
  EXPECT_EQ(report.logs.front().cleaned_to, Offset(3));
  EXPECT_EQ(report.logs.front().log->log_start_offset(), Offset(1));
  EXPECT_EQ(registry_->ReadHighWatermarks(), (OffsetCheckpoint{{loaded.partition, Offset(2)}}));
}

TEST_F(LogRegistryTest, RemovedLogsAreGoneAfterTheNextStart) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  LoadedLog loaded = Create("t", 0);
  Append(*loaded.log);
  auto read = loaded.log->Read({.offset = Offset(0), .max_bytes = 1000, .upper_bound = Offset(3)});
  auto path = registry_->Remove(*loaded.log);
  ASSERT_TRUE(path.ok()) << path.status();
  EXPECT_EQ(testing::ReadSlice(read->records).size(), SimpleBatch(3).size())
      << "a fetch in progress can still read the file";
  EXPECT_EQ(registry_->DirectoryOf(loaded.partition), std::nullopt);
  LoadedLog again = Create("t", 0);
  EXPECT_EQ(again.log->log_end_offset(), Offset(0));
  ASSERT_TRUE(again.log->CreateFiles().ok());
  ASSERT_TRUE(TryOpen().ok());
  LoadReport report = Load();
  EXPECT_EQ(report.logs.size(), 1u);
  EXPECT_EQ(report.to_be_removed, std::vector<std::string>{*path});
  EXPECT_TRUE(registry_->RemovePath(*path).ok());
  EXPECT_FALSE(directory_.file_system().Exists(*path));
}

TEST_F(LogRegistryTest, RefusesForeignOrUnformattedDirectories) {
  Format(1);
  paths_.push_back(directory_.path() + "/none");
  EXPECT_EQ(TryOpen().code(), StatusCode::kNotFound);
  paths_.pop_back();
  ASSERT_TRUE(
      FormatLogDirectory(directory_.file_system(), Path(1), {"other", NodeId(1), Uuid(1, 1)}, 0).ok());
  paths_.push_back(Path(1));
  EXPECT_EQ(TryOpen().code(), StatusCode::kFailedPrecondition);
}

TEST_F(LogRegistryTest, ABadPartitionDoesNotStopTheOthers) {
  Format(1);
  ASSERT_TRUE(TryOpen().ok());
  {
    LoadedLog good = Create("good", 0);
    ASSERT_TRUE(good.log->CreateFiles().ok());
  }
  ASSERT_TRUE(directory_.file_system().CreateDirectories(Path(0) + "/bad-0/00000000000000000000.log").ok());
  ASSERT_TRUE(TryOpen().ok());
  LoadReport report = Load();
  EXPECT_EQ(report.logs.size(), 1u) << "a directory with a segment's name is not a segment";
}

TEST(BackgroundFlushTest, LogsOfASimilarAgeShareOnePass) {
  std::vector<UnflushedLog> logs{{0, 3, 59'000}, {1, 2, 46'000}, {2, 1, 44'000}};
  EXPECT_TRUE(PlanBackgroundFlush(logs, {}).empty());
  logs[0].age_ms = 60'000;
  EXPECT_EQ(PlanBackgroundFlush(logs, {}), (std::vector<size_t>{0, 1}));
}

TEST(FlushScheduleTest, LimitsUnflushedBytesPerLogInTotalAndByAge) {
  const FlushLimits limits{.log_bytes = 100, .total_bytes = 150, .age_ms = 1000};
  EXPECT_TRUE(PlanBackgroundFlush(std::vector<UnflushedLog>{{1, 50, 10}, {2, 0, 5000}}, limits).empty());
  EXPECT_EQ(PlanBackgroundFlush(std::vector<UnflushedLog>{{1, 50, 10}, {2, 100, 10}}, limits),
            std::vector<size_t>{2});
  EXPECT_EQ(PlanBackgroundFlush(std::vector<UnflushedLog>{{1, 50, 10}, {2, 5, 1000}}, limits),
            std::vector<size_t>{2});
  EXPECT_EQ(PlanBackgroundFlush(std::vector<UnflushedLog>{{1, 5, 400, 500}, {2, 5, 400, 300}}, limits),
            (std::vector<size_t>{2}))
      << "flush.ms";
  EXPECT_EQ(PlanBackgroundFlush(std::vector<UnflushedLog>{{1, 90, 1}, {2, 80, 1}, {3, 60, 1}}, limits),
            (std::vector<size_t>{1}));
}

// A corrupt copy of each of these files is ignored, but an I/O error means that the disk has failed.
TEST_F(LogRegistryTest, IoErrorIsNotMistakenForACorruptFile) {
  for (const std::string name :
       {"recovery-point-offset-checkpoint", "log-start-offset-checkpoint", "cleaner-offset-checkpoint",
        "partition.metadata", "leader-epoch-checkpoint"}) {
    SCOPED_TRACE(name);
    env::SimDisk disk(1);
    testing::StoppedClock clock;
    env::SimFileSystem file_system(disk, clock);
    const MetaProperties properties{"cluster", NodeId(1), Uuid(1000, 0)};
    ASSERT_TRUE(FormatLogDirectory(file_system, "/d", properties, 0).ok());
    ASSERT_TRUE(file_system.CreateDirectories("/d/t-0").ok());
    disk.AddFault({.pattern = "*/" + name, .op = env::DiskOp::kOpen});
    auto opened = LogRegistry::Open(file_system, posix_.env().random, {"/d"});
    if (!opened.ok()) {
      EXPECT_TRUE(env::IsDeviceFailure(opened.status())) << opened.status();
      continue;
    }
    registry_ = *std::move(opened);
    EXPECT_TRUE(Load().logs.empty());
    EXPECT_TRUE(registry_->directories().front()->offline());
    registry_.reset();
  }
}

}  // namespace
}  // namespace dohle::storage
