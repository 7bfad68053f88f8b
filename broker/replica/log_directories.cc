#include "broker/replica/log_directories.h"

#include <fmt/format.h>

#include "broker/replica/closing_logs.h"
#include "broker/storage/registry/disk_diagnosis.h"
#include "broker/storage/set_aside_content.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"

namespace dohle::replica {
namespace {

// While disk space is low, deleted files are removed this much earlier. The value is the default of
// file.delete.delay.ms. Reads in progress keep their files open, so they still finish.
constexpr int64_t kEarlyRemovalMs = 60'000;

// Describes an offline log directory. The summary includes the sizes only if the disk works but is full or
// write-protected. If the sizes are missing, the operator concludes that the disk has failed, and replaces
// it.
DirectorySummary DescribeOfflineDirectory(env::FileSystem& file_system, const storage::LogRegistry& logs,
                                          const std::string& path) {
  // A read-only disk counts as working only if the directory could never be opened. A file system that turns
  // read-only while it is in use does so because of an I/O error.
  const bool was_opened = std::ranges::any_of(
      logs.directories(), [&](const auto& directory) { return directory->path() == path; });
  const bool disk_works =
      storage::IsDiskFull(file_system, path) || (!was_opened && storage::IsWriteProtected(file_system, path));
  if (!disk_works) return {path, true};
  const env::SpaceInfo space = file_system.Space(path).value_or(env::SpaceInfo());
  return {path, true, static_cast<int64_t>(space.total_bytes), static_cast<int64_t>(space.free_bytes)};
}

Status RepairAdvice(const std::vector<std::string>& paths) {
  return env::MarkDeviceFailure(DataLossError("repair or replace the disk of {}", fmt::join(paths, " and ")));
}

}  // namespace

LogDirectories::LogDirectories(env::Env& env, storage::LogRegistry& logs, const PartitionRegistry& partitions,
                               int threads, PacingLimits pacing)
    : env_(env), logs_(logs), partitions_(partitions), threads_(threads) {
  for (const auto& directory : logs_.directories()) {
    reserves_.try_emplace(directory->id(), env_.file_system, directory->path());
    set_aside_bytes_[directory->id()] = 0;
    const auto on_failure = [this, id = directory->id()](Status failure) {
      ++storage_errors_;
      env::Spawn(*env_.executors.front(), TakeOffline(id, std::move(failure)));
    };
    pacers_[directory->id()] =
        std::make_shared<DiskPacer>(directory->path(), pacing, env_.blocking_pool, env_.clock, on_failure);
  }
}

LogDirectories::~LogDirectories() {
  for (const auto& [id, pacer] : pacers_) pacer->Stop();
}

std::shared_ptr<DiskPacer> LogDirectories::PacerOf(const DirectoryId& directory) {
  const auto pacer = pacers_.find(directory);
  return pacer == pacers_.end() ? nullptr : pacer->second;
}

std::vector<absl::Duration> LogDirectories::BusyTimes() const {
  std::vector<absl::Duration> times;
  for (const auto& [id, pacer] : pacers_) times.push_back(pacer->busy_time());
  return times;
}

bool LogDirectories::IsOffline(const DirectoryId& directory) const {
  return std::ranges::count(offline()->ids, directory) > 0;
}

Status LogDirectories::ClaimSpace(const DirectoryId& directory, storage::SpaceUse use, uint64_t bytes) {
  const auto reserve = reserves_.find(directory);
  DOHLE_CHECK(reserve != reserves_.end());
  return reserve->second.Claim(use, bytes);
}

env::Task<void> LogDirectories::MeasureSpace() {
  auto measure = [this] {
    for (auto& [id, reserve] : reserves_) {
      if (!IsOffline(id)) reserve.Measure();
    }
  };
  co_await OnIoThread(env_.blocking_pool, measure);
}

env::Task<void> LogDirectories::MeasureSetAside() {
  auto measure = [this] {
    // The list of directories does not change after the start, so it needs no lane.
    for (const auto& directory : logs_.directories()) {
      if (IsOffline(directory->id())) continue;
      set_aside_bytes_.at(directory->id()) =
          storage::MeasureStrayDirectories(env_.file_system, directory->path());
    }
  };
  co_await OnIoThread(env_.blocking_pool, measure);
}

bool LogDirectories::IsSpaceLow() const {
  return std::ranges::any_of(
      reserves_, [this](const auto& entry) { return entry.second.low() && !IsOffline(entry.first); });
}

bool LogDirectories::IsFilling() const {
  return std::ranges::any_of(
      reserves_, [this](const auto& entry) { return entry.second.filling() && !IsOffline(entry.first); });
}

env::Task<StatusOr<DirectoryId>> LogDirectories::Find(std::string path) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  co_return logs_.FindOnline(path);
}

env::Task<std::vector<DirectorySummary>> LogDirectories::Describe() {
  std::map<DirectoryId, DirectorySummary> by_directory;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& partition : partitions_.All()) {
    if (slice.IsOver()) co_await slice.Pause();
    PartitionSummary own = co_await partition->Summarize();
    if (own.future) by_directory[own.future->directory_id].futures.emplace_back(own.partition, *own.future);
    by_directory[own.directory_id].partitions.push_back(std::move(own));
  }
  std::vector<DirectorySummary> summaries;
  env::LaneGuard in_lane = co_await lane_.Enter();
  auto describe = [&] {
    for (const auto& directory : logs_.directories()) {
      if (directory->offline()) continue;  // The next loop lists it.
      DirectorySummary summary = std::move(by_directory[directory->properties().directory_id]);
      summary.path = directory->path();
      summary.set_aside_bytes = set_aside_bytes_.at(directory->id());
      // Measuring here also refreshes the estimate by which the broker refuses records. The operator infers
      // from the reported sizes whether records are being refused, so the two must agree.
      if (const auto space = reserves_.at(directory->id()).Measure()) {
        summary.total_bytes = static_cast<int64_t>(space->total_bytes);
        summary.usable_bytes = static_cast<int64_t>(space->free_bytes);
      }
      summaries.push_back(std::move(summary));
    }
    for (const std::string& path : logs_.offline_paths()) {
      // A path must not be listed twice. A directory that failed while it was in use appears in both lists.
      if (std::ranges::count(summaries, path, &DirectorySummary::path) == 0)
        summaries.push_back(DescribeOfflineDirectory(env_.file_system, logs_, path));
    }
  };
  co_await OnIoThread(env_.blocking_pool, describe);
  co_return summaries;
}

env::Task<Status> LogDirectories::WriteCheckpoints(std::optional<DirectoryId> only) {
  const uint64_t turn = ++checkpoint_turns_;
  std::vector<storage::PartitionCheckpoint> checkpoints;
  const auto concerned = [&only](const Partition& partition) {
    return !only || *only == partition.directory_id() || partition.future_replica().active();
  };
  // Each entry is a partition and the index of its current log in `checkpoints`.
  std::vector<std::pair<std::shared_ptr<Partition>, size_t>> collected;
  for (const auto& partition : partitions_.Filter(concerned)) {
    std::vector<storage::PartitionCheckpoint> own = co_await partition->Checkpoints();
    if (!own.empty()) collected.emplace_back(partition, checkpoints.size());
    std::ranges::move(own, std::back_inserter(checkpoints));
  }
  env::LaneGuard in_lane = co_await lane_.Enter();
  const auto failures = co_await OnIoThread(env_.blocking_pool,
                                            [&] { return logs_.WriteCheckpoints(checkpoints, turn, only); });
  for (const auto& [partition, index] : collected) {
    const storage::PartitionCheckpoint& entry = checkpoints[index];
    const DirectoryId& id = entry.directory_id;
    if (only.value_or(id) != id || failures.contains(id) || IsOffline(id)) continue;
    DOHLE_CHECK(!entry.inventory.segments.empty());
    const Offset log_start = entry.log_start_offset.value_or(entry.inventory.segments.front().base_offset);
    partition->local_log().OnCheckpointWritten(turn, log_start);
  }
  for (const auto& [directory, failure] : failures) {
    if (env::IsDeviceFailure(failure)) env::Spawn(*env_.executors.front(), TakeOffline(directory, failure));
  }
  co_return failures.empty() ? OkStatus() : failures.begin()->second;
}

env::Task<bool> LogDirectories::TryWriteCheckpoints() {
  const Status written = co_await WriteCheckpoints();
  if (!written.ok()) log::Error("replica", "Cannot write the checkpoint files: {}", Message(written));
  co_return written.ok();
}

env::Task<void> LogDirectories::WriteRequestedCheckpoints() {
  // Retention constantly raises the start offset of some log, and each checkpoint write visits every log. The
  // pause between two such writes therefore grows with the number of logs.
  constexpr absl::Duration kPauseForEachLog = absl::Milliseconds(4);
  // The pause is limited, because a partition's leader may be waiting for this write before it responds to a
  // DeleteRecords request.
  constexpr absl::Duration kMaxPause = absl::Seconds(5);
  const env::MonotonicTime now = env_.clock.Now();
  const bool new_starts = now >= next_write_of_starts_ && has_new_starts_.exchange(false);
  if (new_starts) next_write_of_starts_ = now + std::min(kPauseForEachLog * partitions_.size(), kMaxPause);
  // The periodic checkpoint repeats a write that fails.
  if (has_first_records_.exchange(false) || new_starts) co_await TryWriteCheckpoints();
}

env::Task<void> LogDirectories::DropCheckpointsOfRemovedLogs(std::optional<DirectoryId> only) {
  const Status written = co_await WriteCheckpoints(only);
  if (!written.ok())
    log::Error("replica", "Cannot remove deleted logs from the checkpoint files: {}", Message(written));
}

env::Task<void> LogDirectories::RemoveDueFiles() {
  std::vector<std::string> due;
  env::LaneGuard in_lane = co_await lane_.Enter();
  const int64_t until_ms = env_.clock.WallTimeMs() + (IsSpaceLow() ? kEarlyRemovalMs : 0);
  while (!removals_.empty() && removals_.begin()->first <= until_ms)
    due.push_back(std::move(removals_.extract(removals_.begin()).mapped()));
  in_lane.Leave();
  if (due.empty()) co_return;
  auto remove = [&] {
    std::erase_if(due, [this](const std::string& path) {
      const Status removed = logs_.RemovePath(path);
      if (!removed.ok()) log::Error("replica", "Cannot remove {}: {}", path, Message(removed));
      return !absl::IsResourceExhausted(removed);
    });
  };
  co_await OnIoThread(env_.blocking_pool, remove);
  if (due.empty()) co_return;
  // Removals that have failed for lack of resources, such as file descriptors, are retried later. The files
  // would otherwise stay until the broker restarts.
  constexpr int64_t kRetryDelayMs = 2 * kEarlyRemovalMs;
  const env::LaneGuard in_lane_again = co_await lane_.Enter();
  for (std::string& path : due) removals_.emplace(env_.clock.WallTimeMs() + kRetryDelayMs, std::move(path));
}

void LogDirectories::PublishOffline() {
  auto offline = std::make_shared<OfflineDirectories>();
  offline->paths = logs_.offline_paths();
  for (const auto& directory : logs_.directories()) {
    if (directory->offline()) offline->ids.push_back(directory->properties().directory_id);
  }
  offline_.store(std::move(offline));
}

void LogDirectories::DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                                     const Status& failure) {
  // Only a device failure justifies taking all partitions of a directory offline.
  DOHLE_CHECK(env::IsDeviceFailure(failure));
  ++storage_errors_;
  Status cause = DataLossError("{}: {}", ToString(partition), Message(failure));
  env::Spawn(*env_.executors.front(), TakeOffline(directory, std::move(cause)));
}

env::Task<std::unique_ptr<storage::Log>> LogDirectories::TakeReplicaOffline(Partition& partition,
                                                                            DirectoryId id, Status cause) {
  std::unique_ptr<storage::Log> log = co_await partition.GoOffline(id, std::move(cause));
  if (log != nullptr && on_offline_) co_await on_offline_(partition.shared_from_this());
  co_return log;
}

env::Task<void> LogDirectories::TakeOffline(DirectoryId id, Status cause) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!logs_.MarkOffline(id)) co_return;
  const std::string path = logs_.FindDirectory(id)->path();
  PublishOffline();
  in_lane.Leave();
  log::Error("replica",
             "The log directory {} has failed, so it is offline with all of its partitions: {}. Other log "
             "directories are not affected. Repair or replace the disk, then restart the broker.",
             path, Message(cause));
  const Status offline = env::MarkDeviceFailure(DataLossError("the log directory {} is offline", path));
  std::vector<std::unique_ptr<storage::Log>> logs;
  for (const auto& partition : partitions_.All()) {
    if (partition->directory_id() != id) continue;
    std::unique_ptr<storage::Log> log = co_await TakeReplicaOffline(*partition, id, offline);
    logs.push_back(std::move(log));
  }
  // The moves are cancelled last, because Cancel() waits for a copy step, which may hang on the failed disk.
  for (const auto& partition :
       partitions_.Filter([](const Partition& one) { return one.future_replica().active(); })) {
    // If the source has failed, the partial copy is left on the destination disk.
    const std::optional<DirectoryId> to = partition->directory_id() == id ? std::nullopt : std::optional(id);
    const std::unique_ptr<storage::FutureLog> future = co_await partition->future_replica().Cancel(to);
  }
  co_await OnIoThread(env_.blocking_pool, [&logs] { logs.clear(); });
  ReportIfAllFailed();
  // The metadata log would notice only a lasting failure, and the operator waits for such a broker to stop.
  if (on_fatal_ && path == metadata_path_) on_fatal_("metadata directory", RepairAdvice({path}));
}

void LogDirectories::ReportIfAllFailed(const Status& other_cause) const {
  const std::shared_ptr<const OfflineDirectories> failed = offline();
  DOHLE_CHECK(failed->ids.size() <= reserves_.size());
  if (!on_fatal_ || failed->ids.empty() || failed->ids.size() < reserves_.size()) return;
  on_fatal_("last log directory", other_cause.ok() ? RepairAdvice(failed->paths) : other_cause);
}

void LogDirectories::RequestFailed(const TopicPartition& partition, std::string_view what,
                                   const Status& failure) {
  ++storage_errors_;
  // The two cases use separate log statements, because each statement has its own rate limit. Messages about
  // a full disk then cannot suppress those about corruption.
  if (absl::IsResourceExhausted(failure) || absl::IsPermissionDenied(failure)) {
    log::LimitedError(
        "replica",
        "The {} failed for partition {}: {}. Check that the volume is writable and has free space.", what,
        ToString(partition), Message(failure));
  } else {
    log::LimitedError("replica", "The {} failed for partition {}: {}", what, ToString(partition),
                      Message(failure));
  }
}

env::Task<Status> LogDirectories::ShutDown(BrokerEpoch broker_epoch, Uuid unacknowledged_incarnation) {
  // Stopping the pacers hides no disk error. If a write-back that is in progress fails, the syncs below fail
  // too.
  for (const auto& [id, pacer] : pacers_) pacer->Stop();
  std::vector<storage::PartitionCheckpoint> checkpoints;
  std::vector<ClosingLog> logs;
  for (const auto& partition : partitions_.All()) {
    std::vector<storage::PartitionCheckpoint> own = co_await partition->Checkpoints();
    auto log = co_await partition->Release();
    if (log == nullptr || own.empty()) continue;
    own.front().recovery_point = log->log_end_offset();
    checkpoints.push_back(std::move(own.front()));
    logs.push_back({std::move(log), nullptr});
  }
  env::LaneGuard in_lane = co_await lane_.Enter();
  for (size_t i = 0; i < logs.size(); ++i)
    logs[i].directory = logs_.FindDirectory(checkpoints[i].directory_id);
  (void)co_await CloseLogs(env_.blocking_pool, logs, threads_);
  storage::LogRegistry::DirectoryFailures unclosed;
  for (size_t i = 0; i < logs.size(); ++i) {
    checkpoints[i].inventory = logs[i].log->Inventory();
    if (!logs[i].closed.ok()) unclosed.emplace(checkpoints[i].directory_id, logs[i].closed);
  }
  auto mark = [&] { return logs_.ShutDown(checkpoints, broker_epoch, unacknowledged_incarnation, unclosed); };
  co_return co_await OnIoThread(env_.blocking_pool, mark);
}

}  // namespace dohle::replica
