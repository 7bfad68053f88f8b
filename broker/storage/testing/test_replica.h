// Defines a log directory that a test can stop, damage and load again.
#pragma once

#include <map>

#include "broker/storage/compaction/log_cleaner.h"
#include "broker/storage/registry/stored_log.h"
#include "broker/storage/testing/test_clock.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::storage {

inline constexpr TopicId kDamagedTopic(7, 7);

using DiskImage = std::map<std::string, std::string>;  // Maps the path of each file to its content.
enum class StopKind { kClean, kKill, kPowerLoss };

// A log directory with the partition t-0 on a disk of its own.
struct TestReplica {
  // Loads `image` as a starting broker does.
  TestReplica(const DiskImage& image, bool compacted, uint64_t seed = 1) : disk(seed) {
    config->segment_bytes = 700;
    config->index_interval_bytes = 100;
    config->cleanup_compact = compacted;
    DOHLE_CHECK(FormatLogDirectory(file_system, "/d", {"cluster", NodeId(1), Uuid(1000, 0)}, 0).ok());
    for (const auto& [path, content] : image) {
      DOHLE_CHECK(file_system.CreateDirectories(env::ParentPath(path)).ok());
      DOHLE_CHECK(file_system.Open(path, env::OpenMode::kCreate).value()->WriteAt(0, content).ok());
    }
    disk.SyncAll();
    directories.push_back(LogDirectory::Open(file_system, "/d").value());
    std::vector<StoredLog> logs;
    std::vector<std::string> removed;
    DOHLE_CHECK(ListStoredLogs(*directories[0], logs, removed).ok());
    const IsAssigned belongs = [this](const TopicPartition& name, const TopicId& id) {
      return name == partition && (id.is_zero() || id == kDamagedTopic);
    };
    for (StoredLog& stored : logs) OpenStoredLog(file_system, config, belongs, 0, stored);
    claims_clean = directories[0]->clean_shutdown() && !DetectLostRecords(directories, logs, belongs);
    high_watermark = OffsetOf(*directories[0]->ReadHighWatermarks(), partition).value_or(Offset(0));
    if (logs.empty()) {
      log = Log::Begin({&file_system, "/d/t-0", partition, config}, kDamagedTopic);
      return;
    }
    status = logs[0].status;
    stray = !belongs(partition, logs[0].topic_id);
    cleaned_to = logs[0].cleaned_to;
    log = std::move(logs[0].log);
    if (log != nullptr && log->load_findings() != nullptr) missing = log->load_findings()->missing;
  }

  DiskImage Image(const std::string& directory = "/d") {
    DiskImage image;
    const auto entries = file_system.List(directory).value();
    for (const env::DirectoryEntry& entry : entries) {
      const std::string path = env::JoinPath(directory, entry.name);
      if (entry.is_directory) {
        image.merge(Image(path));
      } else if (entry.name != "meta.properties" && entry.name != kLockFile) {
        image[path] = file_system.ReadFileToString(path).value();
      }
    }
    return image;
  }
  void Checkpoint() {
    const auto start =
        log->needs_log_start_checkpoint() ? std::optional(log->log_start_offset()) : std::nullopt;
    DOHLE_CHECK(directories[0]
                    ->WriteCheckpoints({{partition, directories[0]->id(), log->recovery_point(), start, end(),
                                         cleaned_to, kDamagedTopic, log->Inventory()}})
                    .ok());
  }
  DiskImage Stop(StopKind kind) {
    if (kind == StopKind::kClean) {
      DOHLE_CHECK(log->Close().ok());
      Checkpoint();
      DOHLE_CHECK(directories[0]->MarkCleanShutdown(BrokerEpoch(5)).ok());
    }
    if (kind == StopKind::kPowerLoss) disk.LoseUnsynced();
    return Image();
  }
  void Compact() {
    DOHLE_CHECK(log->Flush(0).ok());
    Checkpoint();
    log->OnHighWatermark(end());
    const Cleanliness dirty = LogCleaner::MeasureCleanliness(*log, cleaned_to, end(), 0).value();
    if (dirty.cleanable_bytes == 0) return;
    const auto round = LogCleaner::Plan(*log, dirty, {1 << 16}, {1, 2}, 0).value();
    const std::atomic<bool> stop{false};
    DOHLE_CHECK(round->BuildOffsetMap(stop, 1 << 20).ok());
    while (!round->done()) DOHLE_CHECK(round->CleanGroup(stop, 1 << 20).ok() && round->Install(*log).ok());
    cleaned_to = round->cleaned_to();
    Checkpoint();
  }
  Offset end() const { return log->log_end_offset(); }
  Offset StableEnd() const {
    log->OnHighWatermark(end());
    return log->first_unstable_offset().value_or(end());
  }
  std::string Read(Offset offset) const {
    return testing::ReadSlice(
        log->Read({.offset = offset, .max_bytes = 1 << 20, .upper_bound = end()})->records);
  }
  // Returns the batch at `offset` and whether it is aborted. The batch is empty if the log refuses the read.
  std::pair<std::string, bool> ReadCommitted(Offset offset) const {
    const auto read = log->Read(
        {.offset = offset, .max_bytes = 1, .upper_bound = StableEnd(), .aborted_transactions = true});
    if (!read.ok() || read->records.length < kBatchHeaderBytes) return {};
    const std::string batch = testing::ReadSlice(read->records);
    const BatchHeader header = DecodeBatchHeader(batch.data());
    const auto aborts = [&](const AbortedTransaction& one) {
      return one.producer_id == header.producer_id && one.first_offset <= header.last_offset();
    };
    return {batch,
            !header.control() && header.record_count > 0 && std::ranges::any_of(read->aborted, aborts)};
  }

  const TopicPartition partition{"t", PartitionIndex(0)};
  const std::shared_ptr<LogConfig> config = std::make_shared<LogConfig>();
  env::SimDisk disk;
  testing::StoppedClock clock;
  env::SimFileSystem file_system{disk, clock};
  std::vector<std::unique_ptr<LogDirectory>> directories;
  std::unique_ptr<Log> log;
  Status status;
  bool claims_clean = false;
  bool stray = false;
  Offset high_watermark{0};
  std::optional<Offset> cleaned_to;
  std::vector<Damage> missing;
};

}  // namespace dohle::storage
