// Moves replicas between the log directories of this broker (KIP-113). It starts, continues and completes the
// FutureReplica of each partition.
//
// The logs are swapped only after the controller has recorded the new directory (KIP-858, see
// ReplicaSet::UnknownDirectories()). If that directory is missing at a later start, the broker must know that
// the replica was in it. The broker would otherwise create an empty log.
//
// Unless documented otherwise, the methods may be called from any executor, but not from inside a lane.
#pragma once

#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/fetcher/replication_quota.h"
#include "broker/replica/log_directories.h"
#include "lib/base/atomic_shared_ptr.h"

namespace dohle::replica {

class MoveScheduler {
 public:
  // `node_id` is this broker. The other arguments must outlive this object.
  MoveScheduler(NodeId node_id, env::Env& env, LogDirectories& directories,
                const PartitionRegistry& partitions)
      : node_id_(node_id), env_(env), directories_(directories), partitions_(partitions) {}

  // Starts moving a replica to `directory`, and cancels any move to another directory. Returns OK if the
  // replica is already there or the move has started. Returns kUnavailable if this broker has no such replica
  // yet, and remembers the directory in case it is assigned later. Returns kDataLoss if any log directory is
  // offline and a new move would be needed. Other errors come from the file system.
  env::Task<Status> MoveTo(TopicIdPartition name, DirectoryId directory);
  // Continues all moves, one replica after the other and as fast as the quota allows. Only one call may run
  // at a time.
  env::Task<void> MoveReplicas();
  // Makes the current call of MoveReplicas() return soon, and later calls immediately. It is thread-safe.
  void Stop() { stopped_ = true; }

  // Only the metadata publisher calls the remaining methods.

  // Returns the quota that limits all moves together.
  ReplicationQuota& quota() { return quota_; }
  // Sets the metadata that shows which directories the controller has recorded.
  void set_image(metadata::ImagePtr image) { image_.store(std::move(image)); }
  // Restarts the moves that the previous process did not complete, from the beginning.
  env::Task<void> Resume(std::vector<storage::InterruptedMove> moves);
  // Cancels the move of `partition`, if there is one, and removes its copy.
  env::Task<void> Abandon(Partition& partition);
  // MoveTo() remembers the requested directory of a replica that does not exist yet. These methods forget
  // that entry for one replica, or all entries of a deleted topic. The first one also returns the directory.
  // They must be called in the lane of the LogDirectories.
  std::optional<DirectoryId> TakePreferredDirectory(const TopicIdPartition& name);
  void ForgetPreferredDirectories(const TopicId& topic_id);

 private:
  env::Task<Status> BeginMove(Partition& partition, DirectoryId directory);
  // Returns true if the metadata places the replica in `directory`, or records no directories (before
  // KIP-858).
  bool IsKnownIn(const Partition& partition, const DirectoryId& directory) const;
  // Copies the next chunks of a move. If `throttled` is true, it stops when the quota is exhausted.
  env::Task<MoveStep> CopyChunks(Partition& partition, bool throttled);
  // Completes a move whose copy has caught up. If the controller has not recorded the destination `to` yet,
  // the method only arranges for it to be reported. Otherwise, it swaps the logs. If either step is
  // impossible now, a later call retries it.
  env::Task<void> FinishMove(Partition& partition, DirectoryId to);
  // Returns true, and cancels the move, if its destination `to` is offline.
  env::Task<bool> CancelMoveIfOffline(Partition& partition, DirectoryId to);
  env::Task<void> RemoveFuture(std::unique_ptr<storage::FutureLog> future);
  int64_t MonotonicMs() const { return env_.clock.Now().nanoseconds() / 1'000'000; }

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  ReplicationQuota quota_{ReplicationQuota::Side::kDirectories, node_id_};
  AtomicSharedPtr<const metadata::MetadataImage> image_;
  std::atomic<bool> stopped_{false};
  std::map<TopicIdPartition, DirectoryId> preferred_directories_;
};

}  // namespace dohle::replica
