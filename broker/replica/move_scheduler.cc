#include "broker/replica/move_scheduler.h"

#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// The maximum number of chunks (FutureLog::kChunkBytes) that one replica copies before the next replica is
// served. A log that grows as fast as it is copied would otherwise block all other moves.
constexpr int kMaxChunksPerPartition = 256;

}  // namespace

std::optional<DirectoryId> MoveScheduler::TakePreferredDirectory(const TopicIdPartition& name) {
  const auto preferred = preferred_directories_.extract(name);
  return preferred.empty() ? std::nullopt : std::optional(preferred.mapped());
}

void MoveScheduler::ForgetPreferredDirectories(const TopicId& topic_id) {
  std::erase_if(preferred_directories_, [&](const auto& entry) { return entry.first.topic_id == topic_id; });
}

env::Task<Status> MoveScheduler::MoveTo(TopicIdPartition name, DirectoryId directory) {
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  const std::shared_ptr<Partition> partition = partitions_.Find(name.topic_id, name.partition);
  if (partition == nullptr) {
    preferred_directories_[name] = directory;
    co_return UnavailableError("the replica does not exist on this broker yet");
  }
  in_lane.Leave();
  const PartitionSummary now = co_await partition->Summarize();
  if (now.offline) co_return DataLossError("{} is offline", ToString(partition->name()));
  if (now.future && now.future->directory_id == directory) co_return OkStatus();
  if (now.future) co_await Abandon(*partition);
  if (partition->directory_id() == directory) co_return OkStatus();
  co_return co_await BeginMove(*partition, directory);
}

env::Task<void> MoveScheduler::Abandon(Partition& partition) {
  std::unique_ptr<storage::FutureLog> future = co_await partition.future_replica().Cancel();
  if (future != nullptr) co_await RemoveFuture(std::move(future));
}

env::Task<Status> MoveScheduler::BeginMove(Partition& partition, DirectoryId directory) {
  const TopicPartition& name = partition.name();
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  storage::LogRegistry& logs = directories_.registry();
  // No move starts while a log directory is offline, because that directory may contain another log of this
  // partition, which cannot be seen now.
  if (!logs.offline_paths().empty()) co_return DataLossError("a log directory is offline");
  DOHLE_CO_ASSIGN_OR_RETURN(std::unique_ptr<storage::Log> log,
                            logs.CreateFutureLog(name, partition.topic_id(), partition.config(),
                                                 env_.clock.WallTimeMs(), directory));
  in_lane.Leave();
  // The files are created immediately, so that the next start finds the directory and resumes the move.
  const Status created = co_await OnIoThread(env_.blocking_pool, [&log] { return log->CreateFiles(); });
  if (env::IsDeviceFailure(created)) directories_.DirectoryFailed(directory, name, created);
  if (!created.ok()) co_return created;
  log::LimitedInfo("replica", "Moving the replica of {} to {}.", ToString(name),
                   env::ParentPath(log->directory()));
  auto future = std::make_unique<storage::FutureLog>(std::move(log), directory);
  std::unique_ptr<storage::FutureLog> refused = co_await partition.future_replica().Begin(std::move(future));
  if (refused == nullptr) {
    // The destination may have failed just before the move began. LogDirectories would then have found no
    // move to cancel, so the destination is checked again here.
    const bool lost = co_await CancelMoveIfOffline(partition, directory);
    co_return lost ? DataLossError("the log directory has just failed") : OkStatus();
  }
  co_await RemoveFuture(std::move(refused));
  co_return UnavailableError("{} has just been removed, or is being moved to a different log directory",
                             ToString(name));
}

env::Task<bool> MoveScheduler::CancelMoveIfOffline(Partition& partition, DirectoryId to) {
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  if (!directories_.registry().FindDirectory(to)->offline()) co_return false;
  in_lane.Leave();
  const std::unique_ptr<storage::FutureLog> future = co_await partition.future_replica().Cancel(to);
  co_return true;
}

env::Task<void> MoveScheduler::RemoveFuture(std::unique_ptr<storage::FutureLog> future) {
  // The checkpoint entries of the copy are removed first, because they would otherwise apply to the next log
  // with this name in that directory.
  (void)co_await directories_.WriteCheckpoints(future->directory_id());
  env::LaneGuard in_lane = co_await directories_.EnterLane();
  auto remove = [&] { return directories_.registry().RemoveFuture(future->log()); };
  const auto removed = co_await OnIoThread(env_.blocking_pool, remove);
  if (removed.ok()) {
    directories_.RemoveLater(*removed, env_.clock.WallTimeMs());
  } else {
    log::Error("replica", "Cannot remove {}: {}", future->log().directory(), Message(removed.status()));
  }
}

env::Task<void> MoveScheduler::Resume(std::vector<storage::InterruptedMove> moves) {
  for (const storage::InterruptedMove& move : moves) {
    auto partition = partitions_.Find(move.partition.topic, move.partition.partition);
    if (partition == nullptr) continue;
    const Status begun = co_await BeginMove(*partition, move.to);
    if (!begun.ok())
      log::Warning("replica", "Cannot resume the move of {} to another log directory: {}",
                   ToString(move.partition), Message(begun));
  }
}

env::Task<MoveStep> MoveScheduler::CopyChunks(Partition& partition, bool throttled) {
  MoveStep step{MoveStep::Next::kCopy, 0, {}};
  for (int chunk = 0; chunk < kMaxChunksPerPartition && step.next == MoveStep::Next::kCopy; ++chunk) {
    if (stopped_ || (throttled && quota_.free_at_ms() > MonotonicMs())) break;
    step = co_await partition.future_replica().CopyChunk(env_.clock.WallTimeMs());
    quota_.Record(step.bytes, MonotonicMs());
  }
  co_return step;
}

env::Task<void> MoveScheduler::MoveReplicas() {
  const auto moving = [](const Partition& partition) { return partition.future_replica().active(); };
  for (const auto& partition : partitions_.Filter(moving)) {
    const MoveStep step = co_await CopyChunks(*partition, /*throttled=*/true);
    if (step.next == MoveStep::Next::kReplace) co_await FinishMove(*partition, step.to);
  }
}

bool MoveScheduler::IsKnownIn(const Partition& partition, const DirectoryId& directory) const {
  const metadata::ImagePtr image = image_.load();
  const auto* registration =
      image == nullptr ? nullptr
                       : image->topics.Partition(partition.name().topic, partition.name().partition);
  return registration == nullptr || registration->directories.empty() ||
         registration->DirectoryOf(node_id_) == directory;
}

env::Task<void> MoveScheduler::FinishMove(Partition& partition, DirectoryId to) {
  if (!IsKnownIn(partition, to)) co_return co_await partition.future_replica().Announce(to);
  const DirectoryId from = partition.directory_id();
  // The destination's checkpoints are written before the swap, which renames both directories. If the process
  // dies between the two renames, the next start makes the copy the current log and needs its checkpoint
  // entries.
  const Status written = co_await directories_.WriteCheckpoints(to);
  if (!written.ok()) co_return;  // The error is already logged. The next call retries.
  // The newest records are copied first, so that ReplaceLog() holds the lane only briefly. This ignores the
  // throttle, because the move could never finish while the quota is exhausted.
  const MoveStep step = co_await CopyChunks(partition, /*throttled=*/false);
  if (step.next != MoveStep::Next::kReplace) co_return;
  const bool over = co_await CancelMoveIfOffline(partition, to);
  if (over) co_return;
  const Uuid unique = env_.random.NextUuid();
  // MoveTo() may have redirected the move at any suspension point above. ReplaceLog() then does nothing.
  const std::unique_ptr<storage::Log> old =
      co_await partition.future_replica().ReplaceLog(to, unique, env_.clock.WallTimeMs());
  if (old == nullptr) co_return;
  DOHLE_CHECK(partition.directory_id() == to && from != to);

  env::LaneGuard in_lane = co_await directories_.EnterLane();
  storage::LogRegistry& logs = directories_.registry();
  const storage::LogDirectory& destination = *logs.FindDirectory(to);
  logs.RecordMove(partition.name(), to);
  if (destination.offline()) {
    const Status restored = co_await OnIoThread(env_.blocking_pool, [&] { return logs.Restore(*old); });
    if (!restored.ok())
      log::Error("replica",
                 "Cannot restore the original log in {} after the destination of its move failed: {}",
                 old->directory(), Message(restored));
    in_lane.Leave();
    // The destination failed during the swap, so LogDirectories did not see this partition in it.
    Status cause = env::MarkDeviceFailure(DataLossError("the log directory is offline"));
    const std::unique_ptr<storage::Log> lost =
        co_await directories_.TakeReplicaOffline(partition, to, std::move(cause));
  } else {
    directories_.RemoveLater(old->directory(), env_.clock.WallTimeMs() + old->config().file_delete_delay_ms);
    log::LimitedInfo("replica", "Moved the replica of {} to {}.", ToString(partition.name()),
                     destination.path());
    in_lane.Leave();
  }
  (void)co_await directories_.WriteCheckpoints(to);
  (void)co_await directories_.WriteCheckpoints(from);
}

}  // namespace dohle::replica
