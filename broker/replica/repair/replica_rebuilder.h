// Rebuilds the compacted replicas that may have missed a tombstone or a transaction marker, which are those with
// CompactionState::needs_rebuild.
//
// A follower replaces its segments one after the other with the batches that its leader has for the same
// offsets, and then derives its producer state again. All batches must come from one version of the leader's
// log, so the rebuild starts again if the leader changes or removes a tombstone. The leader postpones such
// removals during a rebuild.
//
// If the replica that needs a rebuild is the leader, it first tries once to hand over the leadership. If it
// still leads afterwards, it copies the batches from an in-sync follower.
//
// A replica that needs a rebuild never serves as the source of another rebuild. If the partition has no other
// source, the leader cannot distinguish deleted records from live ones. It then serves none of the affected
// offsets, unless unclean.leader.election.enable allows it to keep its log as it is.
//
// A rebuild never truncates the log, and needs free space for one segment. Each old segment stays until its
// replacement is verified and synced, so a damaged leader can still be repaired from it. After an interruption,
// the log lacks only records that the leader had removed too.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/repair/peer_reader.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::storage {
class SegmentRepair;
}

namespace dohle::replica {

// One coroutine at a time calls StartRebuilds(), always on the same executor. Stop() may be called from any thread.
class ReplicaRebuilder {
 public:
  using PeerReaderFactory = std::function<std::unique_ptr<PeerReader>()>;
  using CheckpointWriter = std::function<env::Task<Status>(DirectoryId)>;

  // `env` and `partitions` must outlive the object. `write_checkpoints` calls LogDirectories::WriteCheckpoints().
  ReplicaRebuilder(env::Env& env, const PartitionRegistry& partitions, PeerReaderFactory make_reader,
                   CheckpointWriter write_checkpoints)
      : env_(env),
        partitions_(partitions),
        make_reader_(std::move(make_reader)),
        write_checkpoints_(std::move(write_checkpoints)) {}

  // Starts or resumes the rebuild of each replica that needs one. A rebuild runs in the background until it
  // is complete or fails, and a later call retries a failed one after a backoff. The replicas in the ISR all
  // start at once, because readers may be waiting for them. The other replicas are rebuilt one at a time.
  env::Task<void> StartRebuilds();
  // Waits until no rebuild is in progress. The object may then be destroyed.
  env::Task<void> WaitUntilIdle() { return tasks_.WaitUntilIdle(); }
  // Makes the rebuilds end soon, and prevents further ones.
  void Stop() { stop_.Stop(); }
  // Returns the number of partitions that this broker leads although they need a rebuild. It is thread-safe.
  size_t withholding_leaders() const { return withholding_leaders_; }

 private:
  // One pass over the segments of a log.
  struct Pass {
    NodeId peer = kNoNode;  // The source of the batches.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    Offset next{0};  // The segments below this offset have been replaced.
    Offset end{0};
    // The state of the local log that the pass expects. The pass starts again if one of these three fields no
    // longer matches, because the log was moved, truncated or repaired, or has lost a tombstone or marker.
    DirectoryId directory;
    uint64_t log_generation = 0;
    int64_t compaction_generation = 0;
    Offset reached = kNoOffset;  // The highest offset that has been requested from the peer.
    bool checkpointed = false;
    std::optional<storage::CompactionState> source = {};  // The peer's state at the first read.
  };
  struct Progress {
    std::optional<Pass> pass;
    bool running = false;
    LeaderEpoch seen_epoch = kNoLeaderEpoch;  // A new leader epoch ends the backoff.
    int failures = 0;
    env::MonotonicTime retry_at;
    // The last leader epoch in which this replica has rebuilt its producer state as the leader.
    LeaderEpoch replayed_in = kNoLeaderEpoch;
    // True once this replica has tried to hand over its leadership. A second attempt could move the
    // leadership back and forth.
    bool handed_over = false;
  };

  // Rebuilds `partitions` one after the other. `is_queue` is true if they are the replicas outside the ISR,
  // for which only one call runs at a time.
  env::Task<void> RebuildInTurn(std::vector<std::shared_ptr<Partition>> partitions, bool is_queue,
                                env::RunningTasks::Hold);
  env::Task<Status> Rebuild(Partition& partition, Progress& progress);
  // Sets `progress.pass` to a new pass over the segments, unless the current pass can continue. Leaves it
  // empty if the partition has no leader, or if this leader does not rebuild its log.
  Status Plan(Partition& partition, Progress& progress);
  // Chooses the source for a replica that needs a rebuild while it leads. Returns an in-sync follower, or
  // this broker if no affected records remain. Returns kNoNode if the leader keeps its log without a rebuild,
  // or has been deposed.
  StatusOr<NodeId> PlanAsLeader(Partition& partition, Progress& progress);
  env::Task<void> HandOver(Partition& partition, Progress& progress);
  env::Task<Status> ReplaceSegment(Partition& partition, Pass& pass, PeerReader& reader);
  // Fetches the peer's batches at the offset that `copy` needs next, and passes them to `copy`.
  env::Task<Status> Download(Partition& partition, Pass& pass, PeerReader& reader,
                             storage::SegmentRepair& copy);
  // Returns kAborted if `pass` must start again. These methods run in the lane, and Finish() blocks.
  static Status CheckUnchanged(Partition& partition, const Pass& pass);
  Status Finish(Partition& partition, const Pass& pass);

  env::Env& env_;
  const PartitionRegistry& partitions_;
  const PeerReaderFactory make_reader_;
  const CheckpointWriter write_checkpoints_;
  env::StopSignal stop_;
  env::RunningTasks tasks_;
  bool queue_running_ = false;
  std::atomic<size_t> withholding_leaders_{0};
  std::map<std::weak_ptr<Partition>, Progress, std::owner_less<>> progress_;
};

}  // namespace dohle::replica
