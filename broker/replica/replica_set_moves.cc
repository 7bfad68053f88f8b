// Replicas that move between the log directories of this broker (KIP-113).
//
// The controller hears of it with a heartbeat (UnknownDirectories), and only then the logs change places
// (KIP-858): who starts without a directory must know that the replica lay there, or would begin it anew.
#include <utility>

#include "broker/replica/replica_set.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// Of FutureLog::kPieceBytes: one that is written as fast as it is copied keeps the others from moving for no
// longer.
constexpr int kMostPiecesOfOne = 256;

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
      co_return MakeStatus(StatusCode::kUnavailable, "there is no such replica here yet");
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
    // In one of them there may be a log of the partition that nobody sees now.
    if (!logs_.offline_paths().empty())
      co_return MakeStatus(StatusCode::kDataLoss, "a log directory is offline");
    auto begun = logs_.BeginFuture(name, partition->topic_id(), partition->config(), env_.clock.WallTimeMs(),
                                   directory);
    if (!begun.ok()) co_return begun.status();
    log = *std::move(begun);
  }
  // At once: a start finds the directory, and goes on with the move.
  auto create = [&log] { return log->CreateFiles(); };
  const Status created = co_await env::RunBlocking<Status>(env_.blocking_pool, create);
  if (!created.ok()) {
    if (env::IsDeviceFailure(created)) DirectoryFailed(directory, name, created);
    co_return created;
  }
  log::LimitedInfo("replica", "{} is being moved to {}", ToString(name), env::ParentPath(log->directory()));
  auto future = std::make_unique<storage::FutureLog>(std::move(log), directory);
  std::unique_ptr<storage::FutureLog> refused = co_await partition->BeginMove(std::move(future));
  if (refused == nullptr) {
    // Who takes a failed directory offline may have passed this partition before.
    const bool lost = co_await HasLost(std::move(partition), directory);
    co_return lost ? MakeStatus(StatusCode::kDataLoss, "the log directory has just failed") : OkStatus();
  }
  co_await RemoveFuture(std::move(refused));
  co_return MakeStatus(StatusCode::kUnavailable, "{} has just gone, or is moved elsewhere", ToString(name));
}

env::Task<bool> ReplicaSet::HasLost(std::shared_ptr<Partition> partition, DirectoryId to) {
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    if (!logs_.FindDirectory(to)->offline()) co_return false;
  }
  const std::unique_ptr<storage::FutureLog> future = co_await partition->EndMove(to);
  co_return true;
}

env::Task<void> ReplicaSet::RemoveFuture(std::unique_ptr<storage::FutureLog> future) {
  // What they say of it would be believed of the next log of its name there.
  (void)co_await WriteCheckpoints(future->directory_id());
  env::LaneGuard in_lane = co_await registry_lane_.Enter();
  auto remove = [&] { return logs_.RemoveFuture(future->log()); };
  const auto removed = co_await env::RunBlocking<StatusOr<std::string>>(env_.blocking_pool, remove);
  if (removed.ok()) {
    removals_.Add(*removed, env_.clock.WallTimeMs());
  } else {
    log::Error("replica", "{} can't be removed: {}", future->log().directory(), Message(removed.status()));
  }
}

env::Task<void> ReplicaSet::ResumeMoves(std::vector<storage::InterruptedMove> moves) {
  for (const storage::InterruptedMove& move : moves) {
    auto partition = partitions_.Find(move.partition.topic, move.partition.partition);
    if (partition == nullptr) continue;
    const Status begun = co_await BeginMove(std::move(partition), move.to);
    if (!begun.ok())
      log::Warning("replica", "{} isn't moved on: {}", ToString(move.partition), Message(begun));
  }
}

env::Task<MoveStep> ReplicaSet::CopyPieces(std::shared_ptr<Partition> partition, bool throttled) {
  MoveStep step{MoveStep::Next::kCopy, 0, {}};
  for (int piece = 0; piece < kMostPiecesOfOne && step.next == MoveStep::Next::kCopy; ++piece) {
    if (moves_stopped_ || (throttled && moves_quota_.free_at_ms() > MonotonicMs())) break;
    step = co_await partition->CopyToFuture(env_.clock.WallTimeMs());
    moves_quota_.Record(step.bytes, MonotonicMs());
  }
  co_return step;
}

env::Task<void> ReplicaSet::MoveReplicas() {
  const auto moving = [](const Partition& partition) { return partition.moving(); };
  for (const auto& partition : partitions_.Some(moving)) {
    const MoveStep step = co_await CopyPieces(partition, /*throttled=*/true);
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
  // Where the process ends between the two renames, the next one finds the log with what belongs to it.
  const Status written = co_await WriteCheckpoints(to);
  if (!written.ok()) co_return;  // said there; later again
  // What has come meanwhile, so that little is left to be copied while everybody waits. Under a throttle that
  // is used up it would never end.
  const MoveStep step = co_await CopyPieces(partition, /*throttled=*/false);
  if (step.next != MoveStep::Next::kReplace) co_return;
  const bool over = co_await HasLost(partition, to);
  if (over) co_return;
  const Uuid unique = env_.random.NextUuid();
  const std::unique_ptr<storage::Log> old = co_await partition->ReplaceLog(unique, env_.clock.WallTimeMs());
  if (old == nullptr) co_return;
  bool failed = false;
  {
    env::LaneGuard in_lane = co_await registry_lane_.Enter();
    failed = logs_.FindDirectory(to)->offline();
    logs_.NoteMoved(partition->name(), to);
    if (failed) {
      auto restore = [&] { return logs_.Restore(*old); };
      const Status restored = co_await env::RunBlocking<Status>(env_.blocking_pool, restore);
      if (!restored.ok()) log::Error("replica", "{} is lost: {}", old->directory(), Message(restored));
    } else {
      removals_.Add(old->directory(), env_.clock.WallTimeMs() + old->config().file_delete_delay_ms);
      log::LimitedInfo("replica", "{} lies in {} now", ToString(partition->name()),
                       logs_.FindDirectory(to)->path());
    }
  }
  // It failed while the log came: who took its partitions offline hasn't seen this one there.
  if (failed) {
    Status why = env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "the log directory is offline"));
    const std::unique_ptr<storage::Log> lost = co_await partition->GoOffline(to, std::move(why));
  }
  (void)co_await WriteCheckpoints(to);
  (void)co_await WriteCheckpoints(from);
}

}  // namespace dohle::replica
