#include "broker/replica/log_maintenance.h"

#include "broker/replica/producer_shares.h"
#include "broker/replica/tiered/local_copies.h"
#include "broker/storage/flush_schedule.h"
#include "broker/storage/local_retention.h"
#include "broker/storage/producers/producer_eviction.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"

namespace dohle::replica {
namespace {

constexpr int64_t kCheckpointWhileFlushingMs = 5000;
constexpr size_t kFewFlushes = 16;
constexpr int kMaxFlushChecks = 10;
// The state of one producer takes 250 to 500 bytes of memory, depending on the load of its hash table.
constexpr size_t kBaseProducerLimit = 300'000;
constexpr size_t kProducerLimitPerLog = 100;

struct UploadedSegment {
  Partition* partition;
  Offset end_offset;
  uint64_t bytes;
  int64_t arrival_ms;  // The time at which the last record arrived.
};

env::Task<void> ListUploadedSegments(Partition& partition, std::vector<UploadedSegment>& uploaded) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return;
  storage::Log& log = local.log();
  const storage::SegmentList& segments = log.segments();
  const size_t kept = segments.IndexOf(storage::DroppableEnd(log, local.LastStableOffset()));
  int64_t arrival_ms = 0;
  for (size_t i = segments.IndexOf(log.local_start_offset()); i < kept; ++i) {
    const Offset end = segments.at(i + 1).base_offset();
    if (const auto arrival = log.history().arrivals.Of(end.value() - 1))
      arrival_ms = std::max(arrival_ms, arrival->time_ms);
    uploaded.push_back({&partition, end, segments.at(i).size(), arrival_ms});
  }
}

// Deletes local copies of uploaded segments ahead of local retention. It drops the oldest ones from each
// volume that is filling up, and all that are damaged.
env::Task<void> DropUrgentCopies(const LogDirectories& directories, const PartitionRegistry& partitions,
                                 int64_t now_ms) {
  const bool filling = directories.IsFilling();
  const auto tiered = partitions.Filter([filling](const Partition& partition) {
    return (filling || partition.local_log().damaged()) && partition.config()->remote_storage_enable;
  });
  std::map<DirectoryId, std::vector<UploadedSegment>> by_directory;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& partition : tiered) {
    if (slice.IsOver()) co_await slice.Pause();
    std::vector<UploadedSegment>& uploaded = by_directory[partition->directory_id()];
    co_await ListUploadedSegments(*partition, uploaded);
  }
  std::map<TopicPartition, Offset> ends;
  for (auto& [directory, uploaded] : by_directory) {
    int64_t droppable = 0;
    for (const UploadedSegment& segment : uploaded) droppable += static_cast<int64_t>(segment.bytes);
    int64_t wanted = directories.reserve(directory).BytesToDrop(droppable);
    std::ranges::stable_sort(uploaded, {}, &UploadedSegment::arrival_ms);
    for (auto segment = uploaded.begin(); wanted > 0; ++segment) {
      ends[segment->partition->name()] = segment->end_offset;
      wanted -= static_cast<int64_t>(segment->bytes);
    }
  }
  for (const auto& partition : tiered) {
    const std::optional<Offset> end = storage::OffsetOf(ends, partition->name());
    if (!end && !partition->local_log().damaged()) continue;
    const Status dropped = co_await DropLocalCopies(*partition, end.value_or(Offset(0)), now_ms);
    if (!dropped.ok() && !absl::IsFailedPrecondition(dropped))
      log::LimitedError("replica", "Cannot drop the uploaded segments of {}: {}", ToString(partition->name()),
                        Message(dropped));
  }
}

// Returns how long the log may have unflushed records. With flush.messages=1, each append flushes the log.
// The log can still have unflushed records from before that setting, and those are flushed within a second.
int64_t MaxUnflushedMs(const storage::LogConfig& config) {
  constexpr int64_t kEarlierRecordsMs = 1000;
  return config.flush_messages == 1 ? std::min(config.flush_ms, kEarlierRecordsMs) : config.flush_ms;
}

}  // namespace

env::Task<StatusOr<std::vector<std::string>>> RollAndApplyRetention(Partition& partition, int64_t now_ms,
                                                                    bool space_is_low) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  storage::Log& log = local.log();
  // This runs on an I/O thread, because it reads timestamps from files that may not be cached.
  auto maintain = [&]() -> Status {
    const bool all_deleted = log.local_start_offset() == log.log_end_offset();
    // If all local records are deleted, a tiered log is rolled even if the disk has space. Its followers
    // delete segments only by the log start offset, which never removes the active segment.
    Status rolled = log.MaybeRoll(now_ms, /*force=*/(space_is_low || log.tiered()) && all_deleted);
    if (env::IsDeviceFailure(rolled)) return rolled;
    // Retention stops before damage that may still be repaired. The timestamps of the damaged records are
    // unknown, and if they were deleted by mistake, the followers would adopt the new log start offset and
    // delete their intact copies.
    const Offset limit = std::min(local.high_watermark(), local.damage().FirstRepairableOffset());
    // Retention runs even if the roll has failed, because a roll on a full disk fails until old segments have
    // been deleted.
    Status retained = log.ApplyRetention(now_ms, limit, partition.role().leads()).status();
    if (retained.ok() && log.tiered()) {
      DOHLE_ASSIGN_OR_RETURN(const bool active_expired, DropLocalCopiesInLane(local, Offset(0), now_ms));
      if (active_expired) rolled = log.Roll(now_ms);
    }
    return retained.ok() ? rolled : retained;
  };
  const Offset old_start = log.local_start_offset();
  const size_t old_segments = log.segment_count();
  const Status maintained = co_await OnIoThread(local.pool(), maintain);
  if (log.local_start_offset() != old_start) local.MarkChanged();
  local.RequestVerificationAfter(maintained);
  local.OnRetention();
  local.PublishProducerCount();
  if (env::IsDeviceFailure(maintained)) {
    local.ReportFailure("retention", maintained);
    co_return maintained;
  }
  std::vector<std::string> deleted = log.TakeDeletedFiles();
  // A log keeps its written files open until they are synced. They are synced right away, because thousands
  // of partitions can roll in one pass and would hold too many file descriptors.
  const bool changed = log.segment_count() != old_segments || log.local_start_offset() != old_start;
  std::optional<storage::FlushPlan> plan;
  if (changed) plan = co_await partition.flusher().PlanSyncOfOpenFiles();
  in_lane.Leave();
  if (plan) co_await partition.flusher().SyncOpenFiles(*std::move(plan), now_ms);
  if (maintained.ok()) co_return deleted;
  if (deleted.empty()) co_return maintained;
  log::Warning("replica", "Retention did not complete for {}: {}", ToString(local.name()),
               Message(maintained));
  co_return deleted;
}

env::Task<void> LogMaintenance::ApplyRetention() {
  for (const auto& partition : partitions_.All()) {
    const int64_t now_ms = env_.clock.WallTimeMs();
    auto deleted = co_await RollAndApplyRetention(*partition, now_ms, directories_.IsSpaceLow());
    if (!deleted.ok()) {
      if (absl::IsFailedPrecondition(deleted.status())) continue;  // The partition was deleted.
      log::Error("replica", "Cannot apply retention to {}: {}", ToString(partition->name()),
                 Message(deleted.status()));
      continue;
    }
    if (deleted->empty()) continue;
    const int64_t due_ms = now_ms + partition->config()->file_delete_delay_ms;
    env::LaneGuard in_lane = co_await directories_.EnterLane();
    for (std::string& path : *deleted) directories_.RemoveLater(std::move(path), due_ms);
  }
}

env::Task<void> LogMaintenance::ManageSpace() {
  co_await directories_.MeasureSpace();
  co_await DropUrgentCopies(directories_, partitions_, env_.clock.WallTimeMs());
}

env::Task<void> LogMaintenance::ExpireProducers() {
  for (const auto& partition : partitions_.All()) {
    const int64_t now_ms = env_.clock.WallTimeMs();
    LocalLog& local = partition->local_log();
    env::LaneGuard in_lane = co_await local.EnterLane();
    if (!local.usable()) continue;
    local.log().ExpireProducers(now_ms);
    local.PublishProducerCount();
  }
}

env::Task<void> LogMaintenance::LimitProducers(size_t limit) {
  const Partitions all = partitions_.Filter(
      [](const Partition& partition) { return partition.local_log().producer_count() > 0; });
  limit = std::min(limit, kBaseProducerLimit + kProducerLimitPerLog * all.size());
  size_t total = 0;
  for (const auto& partition : all) total += partition->local_log().producer_count();
  if (total <= limit) co_return;
  log::LimitedWarning(
      "replica",
      "This broker remembers {} producer ids, but its limit is {}. It forgets some of them, and "
      "prefers those that have written only once. Reuse producers, or lower producer.id.expiration.ms.",
      total, limit);
  std::vector<ProducerCounts> counts(all.size());
  env::TimeSlice slice;
  for (size_t i = 0; i < all.size(); ++i) {
    if (slice.IsOver()) co_await slice.Pause();
    LocalLog& local = all[i]->local_log();
    env::LaneGuard in_lane = co_await local.EnterLane();
    if (local.usable())
      counts[i] = {local.log().producer_count(), storage::CountEstablishedProducers(local.log().producers())};
  }
  const std::vector<size_t> shares = ProducerShares(counts, limit / 5 * 4);
  for (size_t i = 0; i < all.size(); ++i) {
    const size_t share = shares[i];
    if (counts[i].all <= share) continue;
    LocalLog& local = all[i]->local_log();
    env::LaneGuard in_lane = co_await local.EnterLane();
    if (!local.usable()) continue;
    co_await OnIoThread(local.pool(), [&] { local.log().EvictIdleProducers(share); });
    local.PublishProducerCount();
  }
}

env::Task<void> LogMaintenance::CloseIdleFiles() {
  for (const auto& partition : partitions_.All()) {
    const int64_t now_ms = env_.clock.WallTimeMs();
    LocalLog& local = partition->local_log();
    env::LaneGuard in_lane = co_await local.EnterLane();
    if (local.has_log()) local.log().CloseIdleFiles();
    // A log without unflushed records can still have unsynced files from a roll or a truncation. They are
    // synced here, because the background flush skips such logs.
    if (!local.usable() || local.log().unflushed_bytes() > 0) continue;
    auto plan = co_await partition->flusher().PlanSyncOfOpenFiles();
    in_lane.Leave();
    if (plan) co_await partition->flusher().SyncOpenFiles(*std::move(plan), now_ms);
  }
}

env::Task<void> LogMaintenance::CreateFiles() {
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  Partitions due = std::exchange(without_files_, std::exchange(new_partitions_, {}));
  in_lane.Leave();
  for (const auto& partition : due) {
    LocalLog& local = partition->local_log();
    env::LaneGuard in_partition_lane = co_await local.EnterLane();
    if (!local.usable() || local.log().has_files()) continue;
    const Status created = co_await local.CreateFiles();
    if (absl::IsResourceExhausted(created)) without_files_.push_back(partition);
  }
}

void LogMaintenance::FlushForFenced(const std::vector<NodeId>& brokers,
                                    const std::vector<NodeId>& still_fenced) {
  auto fenced = std::make_shared<std::map<NodeId, uint64_t>>(*fenced_.load());
  std::erase_if(*fenced,
                [&](const auto& entry) { return std::ranges::count(still_fenced, entry.first) == 0; });
  if (!brokers.empty()) ++requested_flush_;
  for (const NodeId broker : brokers) (*fenced)[broker] = requested_flush_;
  fenced_.store(std::move(fenced));
}

std::vector<NodeId> LogMaintenance::FlushedForFenced() const {
  std::vector<NodeId> brokers;
  const auto fenced = fenced_.load();
  for (const auto& [broker, flush] : *fenced) {
    if (flush <= completed_flush_) brokers.push_back(broker);
  }
  return brokers;
}

env::Task<void> LogMaintenance::FlushTails() {
  if (const uint64_t requested = requested_flush_; requested > completed_flush_) {
    const Partitions unflushed = partitions_.Filter(
        [](const Partition& partition) { return partition.local_log().unflushed_bytes() > 0; });
    const bool flushed = co_await FlushNow(unflushed);
    if (flushed) completed_flush_ = requested;
    if (!unflushed.empty()) co_await directories_.TryWriteCheckpoints();
  }
  for (int round = 0; round < kMaxFlushChecks; ++round) {
    const bool more = co_await FlushDueLogs();
    if (!more) co_return;
  }
}

env::Task<void> LogMaintenance::FlushIfMany(Partitions partitions) {
  std::map<DirectoryId, Partitions> by_directory;
  for (const auto& partition : partitions) by_directory[partition->directory_id()].push_back(partition);
  for (const auto& [directory, together] : by_directory) {
    if (together.size() >= kFewFlushes) co_await FlushTogether(directory, together);
  }
}

env::Task<bool> LogMaintenance::FlushNow(Partitions partitions) {
  co_await FlushIfMany(partitions);
  co_return co_await FlushOneByOne(partitions);
}

env::Task<bool> LogMaintenance::FlushDueLogs() {
  const Partitions all = partitions_.Filter(
      [](const Partition& partition) { return partition.local_log().unflushed_bytes() > 0; });
  std::vector<storage::UnflushedLog> unflushed;
  const int64_t now_ms = env_.clock.WallTimeMs();
  for (size_t i = 0; i < all.size(); ++i) {
    const LocalLog& local = all[i]->local_log();
    if (const uint64_t bytes = local.unflushed_bytes(); bytes > 0)
      unflushed.push_back({i, bytes, now_ms - local.unflushed_since_ms(), MaxUnflushedMs(*all[i]->config())});
  }
  std::map<DirectoryId, Partitions> due;
  for (const size_t i : storage::PlanBackgroundFlush(unflushed, storage::FlushLimits()))
    due[all[i]->directory_id()].push_back(all[i]);
  bool many = false;
  for (const auto& [directory, partitions] : due) {
    // Many logs are flushed with one sync of the file system. Each fsync commits the file system's journal,
    // so thousands of them could not keep up with the producers.
    bool together = false;
    if (partitions.size() >= kFewFlushes) together = co_await FlushTogether(directory, partitions);
    if (!together) co_await FlushOneByOne(partitions);
    many = many || together;
  }
  if (due.empty()) co_return false;
  // A flush shortens recovery only after the new recovery point is in the checkpoint.
  const bool written = co_await directories_.TryWriteCheckpoints();
  co_return written&& many;
}

env::Task<bool> LogMaintenance::FlushTogether(DirectoryId id, const Partitions& partitions) {
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  const storage::LogDirectory* directory = directories_.registry().FindDirectory(id);
  if (directory == nullptr || directory->offline()) co_return false;
  const std::shared_ptr<env::FileSystemSyncer> whole = directory->whole_file_system();
  in_lane.Leave();
  if (whole == nullptr) co_return false;
  std::vector<std::pair<std::shared_ptr<Partition>, storage::FlushPlan>> begun;
  for (const auto& partition : partitions) {
    auto plan = co_await partition->flusher().BeginFlush(id);
    if (plan) begun.emplace_back(partition, *std::move(plan));
  }
  auto sync = [this, &whole] {
    return flush_times_.Measure([&whole] { return storage::FlushPlan::ClassifySyncResult(whole->Sync()); });
  };
  const Status synced = co_await OnIoThread(env_.blocking_pool, sync);
  const int64_t now_ms = env_.clock.WallTimeMs();
  for (auto& [partition, plan] : begun)
    co_await partition->flusher().EndFlush(std::move(plan), synced, now_ms);
  co_return true;
}

env::Task<bool> LogMaintenance::FlushOneByOne(const Partitions& partitions) {
  bool complete = true;
  int64_t written_ms = env_.clock.WallTimeMs();
  for (const auto& partition : partitions) {
    Status flushed = co_await partition->flusher().Flush(env_.clock.WallTimeMs());
    // The flush does not count as failed if the replica was removed or its disk has failed. Such a replica is
    // offline, so the metadata will soon stop counting it as in sync.
    if (!flushed.ok() && !absl::IsFailedPrecondition(flushed) && !env::IsDeviceFailure(flushed)) {
      complete = false;
      log::Error("replica", "Cannot flush {}: {}", ToString(partition->name()), Message(flushed));
    }
    // On a slow disk, the loop can take long, so the completed flushes are checkpointed in between.
    if (env_.clock.WallTimeMs() - written_ms <= kCheckpointWhileFlushingMs) continue;
    co_await directories_.TryWriteCheckpoints();
    written_ms = env_.clock.WallTimeMs();
  }
  co_return complete;
}

}  // namespace dohle::replica
