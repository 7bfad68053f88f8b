// Implements the methods of ReplicaSet that move replicas between the log directories of this broker
// (KIP-113).
//
// The logs are swapped only after the controller has recorded the new directory (KIP-858, see
// UnknownDirectories()). A broker that starts without that directory must know that the replica was there,
// because it would otherwise create an empty log.
#include <utility>

#include "broker/replica/replica_set.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// The maximum number of pieces (FutureLog::kPieceBytes) that one replica copies before the next replica is
// served. A log that grows as fast as it is copied would otherwise block all other moves.
constexpr int kMaxChunksPerPartition = 256;

}  // namespace

env::Task<StatusOr<DirectoryId>> ReplicaSet::FindDirectory(std::string path) {
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  co_return logs_.FindOnline(path);
}

env::Task<Status> ReplicaSet::MoveTo(TopicIdPartition name, DirectoryId directory) {
  std::shared_ptr<Partition> partition;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    partition = partitions_.Find(name.topic_id, name.partition);
    if (partition == nullptr) {
      preferred_directories_[name] = directory;
      co_return MakeStatus(StatusCode::kUnavailable, "the replica does not exist on this broker yet");
    }
  }
  const PartitionSummary now = co_await partition->Summarize();
  if (now.offline) co_return MakeStatus(StatusCode::kDataLoss, "{} is offline", ToString(partition->name()));
  if (now.future && now.future->directory_id == directory) co_return OkStatus();
  if (now.future) {
    std::unique_ptr<storage::FutureLog> other = co_await partition->EndMove();
    if (other != nullptr) co_await RemoveFuture(std::move(other));
  }
  if (partition->directory_id() == directory) co_return OkStatus();
  co_return co_await BeginMove(partition, directory);
}

env::Task<Status> ReplicaSet::BeginMove(std::shared_ptr<Partition> partition, DirectoryId directory) {
  const TopicPartition& name = partition->name();
  std::unique_ptr<storage::Log> log;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    // An offline directory may contain another log of this partition, which cannot be seen now.
    if (!logs_.offline_paths().empty())
      co_return MakeStatus(StatusCode::kDataLoss, "a log directory is offline");
    auto begun = logs_.CreateFutureLog(name, partition->topic_id(), partition->config(),
                                       env_.clock.WallTimeMs(), directory);
    if (!begun.ok()) co_return begun.status();
    log = *std::move(begun);
  }
  // The files are created immediately, so that the next start finds the directory and resumes the move.
  auto create = [&log] { return log->CreateFiles(); };
  const Status created = co_await env::RunBlocking<Status>(env_.blocking_pool, create);
  if (!created.ok()) {
    if (env::IsDeviceFailure(created)) DirectoryFailed(directory, name, created);
    co_return created;
  }
  log::LimitedInfo("replica", "Moving the replica of {} to {}.", ToString(name),
                   env::ParentPath(log->directory()));
  auto future = std::make_unique<storage::FutureLog>(std::move(log), directory);
  std::unique_ptr<storage::FutureLog> refused = co_await partition->BeginMove(std::move(future));
  if (refused == nullptr) {
    // The destination may have failed, and TakeOffline() may have checked this partition before the move
    // began.
    const bool lost = co_await CancelMoveIfOffline(std::move(partition), directory);
    co_return lost ? MakeStatus(StatusCode::kDataLoss, "the log directory has just failed") : OkStatus();
  }
  co_await RemoveFuture(std::move(refused));
  co_return MakeStatus(StatusCode::kUnavailable,
                       "{} has just been removed, or is being moved to a different log directory",
                       ToString(name));
}

env::Task<bool> ReplicaSet::CancelMoveIfOffline(std::shared_ptr<Partition> partition, DirectoryId to) {
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    if (!logs_.FindDirectory(to)->offline()) co_return false;
  }
  const std::unique_ptr<storage::FutureLog> future = co_await partition->EndMove(to);
  co_return true;
}

env::Task<void> ReplicaSet::RemoveFuture(std::unique_ptr<storage::FutureLog> future) {
  // The checkpoint entries of the copy are removed first, because they would otherwise apply to the next log
  // with this name in that directory.
  (void)co_await WriteCheckpoints(future->directory_id());
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  auto remove = [&] { return logs_.RemoveFuture(future->log()); };
  const auto removed = co_await env::RunBlocking<StatusOr<std::string>>(env_.blocking_pool, remove);
  if (removed.ok()) {
    removals_.Add(*removed, env_.clock.WallTimeMs());
  } else {
    log::Error("replica", "Cannot remove {}: {}", future->log().directory(), Message(removed.status()));
  }
}

env::Task<void> ReplicaSet::ResumeMoves(std::vector<storage::InterruptedMove> moves) {
  for (const storage::InterruptedMove& move : moves) {
    auto partition = partitions_.Find(move.partition.topic, move.partition.partition);
    if (partition == nullptr) continue;
    const Status begun = co_await BeginMove(std::move(partition), move.to);
    if (!begun.ok())
      log::Warning("replica", "Cannot resume the move of {} to another log directory: {}",
                   ToString(move.partition), Message(begun));
  }
}

env::Task<MoveStep> ReplicaSet::CopyChunks(std::shared_ptr<Partition> partition, bool throttled) {
  MoveStep step{MoveStep::Next::kCopy, 0, {}};
  for (int piece = 0; piece < kMaxChunksPerPartition && step.next == MoveStep::Next::kCopy; ++piece) {
    if (moves_stopped_ || (throttled && moves_quota_.free_at_ms() > MonotonicMs())) break;
    step = co_await partition->CopyToFuture(env_.clock.WallTimeMs());
    moves_quota_.Record(step.bytes, MonotonicMs());
  }
  co_return step;
}

env::Task<void> ReplicaSet::MoveReplicas() {
  const auto moving = [](const Partition& partition) { return partition.moving(); };
  for (const auto& partition : partitions_.Filter(moving)) {
    const MoveStep step = co_await CopyChunks(partition, /*throttled=*/true);
    if (step.next == MoveStep::Next::kReplace) co_await FinishMove(partition, step.to);
  }
}

bool ReplicaSet::IsKnownIn(const Partition& partition, const DirectoryId& directory) const {
  const ImagePtr image = published_.load();
  const auto* registration =
      image == nullptr ? nullptr
                       : image->topics.Partition(partition.name().topic, partition.name().partition);
  return registration == nullptr || registration->directories.empty() ||
         registration->DirectoryOf(options_.node_id) == directory;
}

env::Task<void> ReplicaSet::FinishMove(std::shared_ptr<Partition> partition, DirectoryId to) {
  if (!IsKnownIn(*partition, to)) {
    co_await partition->AnnounceMove();
    co_return;
  }
  const DirectoryId from = partition->directory_id();
  // If the process dies between the two renames, the next start promotes the copy and needs its checkpoint
  // entries.
  const Status written = co_await WriteCheckpoints(to);
  if (!written.ok()) co_return;  // The error is already logged. The next call retries.
  // The newest records are copied first, so that ReplaceLog() holds the lane only briefly. This ignores the
  // throttle, because the move could never finish while the quota is exhausted.
  const MoveStep step = co_await CopyChunks(partition, /*throttled=*/false);
  if (step.next != MoveStep::Next::kReplace) co_return;
  const bool over = co_await CancelMoveIfOffline(partition, to);
  if (over) co_return;
  const Uuid unique = env_.random.NextUuid();
  const std::unique_ptr<storage::Log> old = co_await partition->ReplaceLog(unique, env_.clock.WallTimeMs());
  if (old == nullptr) co_return;
  bool failed = false;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    failed = logs_.FindDirectory(to)->offline();
    logs_.RecordMove(partition->name(), to);
    if (failed) {
      auto restore = [&] { return logs_.Restore(*old); };
      const Status restored = co_await env::RunBlocking<Status>(env_.blocking_pool, restore);
      if (!restored.ok())
        log::Error("replica",
                   "Cannot restore the original log in {} after the destination of its move failed: {}",
                   old->directory(), Message(restored));
    } else {
      removals_.Add(old->directory(), env_.clock.WallTimeMs() + old->config().file_delete_delay_ms);
      log::LimitedInfo("replica", "Moved the replica of {} to {}.", ToString(partition->name()),
                       logs_.FindDirectory(to)->path());
    }
  }
  // The destination failed during the swap, so TakeOffline() did not see this partition in it.
  if (failed) {
    Status cause = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the log directory is offline"));
    const std::unique_ptr<storage::Log> lost = co_await partition->GoOffline(to, std::move(cause));
  }
  (void)co_await WriteCheckpoints(to);
  (void)co_await WriteCheckpoints(from);
}

}  // namespace dohle::replica
