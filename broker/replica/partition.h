// Represents a partition that has a replica on this broker. It owns the log, the leadership state, the high
// watermark, and the requests that wait for the partition.
//
// Every method that returns a Task enters the partition's lane while it accesses the state. It may be called
// from a coroutine on any executor, provided that the caller is not in a lane. The other methods may be
// called from any thread. Requests hold the partition by shared_ptr, so it can outlive its deletion. It then
// returns kFailedPrecondition.
//
// The methods use the following error codes:
// - kFailedPrecondition means that this broker is not the leader, or that the replica was removed.
// - kUnavailable means that fewer replicas than min.insync.replicas are in sync. Nothing was appended.
// - kResourceExhausted means that the disk is full or no file descriptor is available, and kPermissionDenied
//   means that the disk is read-only. Reads continue to work, and later writes may succeed.
// - kDataLoss means that stored records are corrupt or that the log directory has failed. In the second case,
//   env::IsDeviceFailure() is true, and the partition stays offline even if the disk recovers.
#pragma once

#include <atomic>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/replica/commit_waiter.h"
#include "broker/replica/damage_tracker.h"
#include "broker/replica/fetch_waiter.h"
#include "broker/replica/first_batch_tracker.h"
#include "broker/replica/io_throttle.h"
#include "broker/replica/leadership.h"
#include "broker/replica/rejected_producers.h"
#include "broker/replica/replication_context.h"
#include "broker/replica/uncommitted_appends.h"
#include "broker/storage/flush_times.h"
#include "broker/storage/future_log.h"
#include "broker/storage/log.h"
#include "broker/storage/log_cleaner.h"
#include "broker/storage/log_registry.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/lane.h"
#include "lib/env/task.h"

namespace dohle::replica {

// The state from which a follower builds its next Fetch request for a partition.
struct FetchPosition {
  // The broker to fetch from. It is kNoNode if there is no leader, if this broker leads, or if the log was
  // removed or is offline.
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset fetch_offset{0};                           // The log end offset.
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;  // The latest leader epoch in the log.
  Offset log_start_offset{0};
  Offset high_watermark{0};
  bool being_added = false;  // True if a reassignment is adding this replica.
};

struct Truncation {
  bool truncated = false;
  Offset log_end_offset{0};
};

struct AppendOptions {
  storage::AppendOrigin origin = storage::AppendOrigin::kClient;
  int64_t now_ms = 0;
  // If true, the append is rejected unless at least min.insync.replicas replicas are in sync.
  bool acks_all = false;
};

struct Appended : storage::AppendResult {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The leader epoch of the append.
  // True if the records are already committed. Otherwise, the caller can use Partition::WaitUntilCommitted().
  bool committed = false;
};

// Describes the follower that sent a Fetch request.
struct FetchingFollower {
  FollowerFetch fetch;  // Its fetch offset is ignored, because FetchOptions::offset is used.
  // True if the leader should update the follower's state. It is false when a long poll reads again, because
  // the follower's offset was already recorded.
  bool update_follower_state = true;
  // True if the replication quota is exhausted (see ReplicationQuota). A follower that is outside the ISR
  // then receives neither records nor notifications.
  bool throttled = false;
};

struct FetchOptions {
  Offset offset{0};
  uint64_t max_bytes = 0;
  bool min_one_batch = false;
  bool read_committed = false;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;  // -1 if the client does not know it (KIP-320).
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;    // It is used to detect divergence (KIP-595).
  bool only_from_leader = true;                       // If false, a follower may serve the fetch (KIP-392).
  // This is set if the fetch comes from a follower, which reads up to the log end and not only up to the high
  // watermark.
  std::optional<FetchingFollower> follower;
  // True if the request has Kafka's debugging replica id, which other brokers use to fetch batches for a
  // repair (see PeerReader). Such a caller needs to know what this replica contains right now, so the fetch
  // differs from a consumer's in three ways:
  // - It is never asked to retry while a repair is pending. A corrupt batch fails immediately with kStorage,
  //   and a gap or a batch with an unexpected leader epoch is served as it is stored.
  // - An offset outside the log fails with kOffsetOutOfRange even on a follower, and not with kNotLeader.
  // - Repeating it does not trigger a verification of the log.
  bool from_debugging_replica = false;
};

enum class FetchError : uint8_t {
  kNone,
  kNotLeader,
  kFencedLeaderEpoch,   // The client's leader epoch is older than this replica's.
  kUnknownLeaderEpoch,  // The client's leader epoch is newer than this replica's.
  kOffsetOutOfRange,
  kStorage,  // The log could not be read. See FetchedPartition::storage_status.
};

struct FetchedPartition {
  FetchError problem = FetchError::kNone;
  Status storage_status;
  env::FileSlice records;
  bool has_more = false;  // True if more readable records follow `records`.
  bool at_end = false;    // True if nothing is readable at or after the fetch offset.
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  std::vector<storage::AbortedTransaction> aborted;
  std::optional<storage::EpochEnd> diverging_epoch;
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool reassigning = false;  // True if a reassignment of the partition is in progress.
  bool catching_up = false;  // True if the fetch comes from a follower that is outside the ISR.
  bool withheld_by_quota =
      false;             // True if that follower is also throttled, so that no records were returned.
  uint64_t changes = 0;  // The value of Partition::changes() at the time of the read.
};

// The result of the leader epoch check (KIP-320) that Fetch, ListOffsets and OffsetForLeaderEpoch share. The
// offsets are set only if there is no problem.
struct EpochCheck {
  FetchError problem = FetchError::kNone;
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  Offset log_end_offset{-1};
  // True if this broker has just become the leader and its high watermark has not reached the start of its
  // epoch. The previous leader may have reported a higher one.
  bool high_watermark_lags = false;
};

// The progress of a replica's copy in the log directory to which it is being moved (KIP-113).
struct FutureSummary {
  DirectoryId directory_id;
  uint64_t size_bytes = 0;
  int64_t offset_lag = 0;  // The number of offsets by which the copy is behind the current log.
};

// A consistent snapshot of a partition, for metrics and the Describe APIs.
struct PartitionSummary {
  TopicPartition partition;
  TopicId topic_id;
  DirectoryId directory_id;
  std::optional<FutureSummary> future;
  bool leader = false;
  bool offline = false;  // True if the log directory has failed. The following fields are then not set.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset log_start_offset{0};
  Offset log_end_offset{0};
  Offset high_watermark{0};
  Offset last_stable_offset{0};
  uint64_t size_bytes = 0;
  size_t segment_count = 0;
  size_t producer_ids = 0;  // The number of producers for which the log keeps state.
};

// The result of one step of a move to another log directory.
struct MoveStep {
  enum class Next : uint8_t {
    kCopy,     // More records remain to be copied.
    kReplace,  // The future log has caught up and can replace the current log.
    kPause,    // The step failed or has to wait, or the move has ended.
  };
  Next next = Next::kPause;
  uint64_t bytes = 0;  // The number of bytes that the step has copied.
  DirectoryId to;
};

// Receives the storage failures of partitions. The methods are called on any thread and within the
// partition's lane, so they must not block or call the partition.
class StorageListener {
 public:
  virtual ~StorageListener() = default;
  // Reports that `directory` has failed. The listener must take all its partitions offline.
  virtual void DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                               const Status& failure) = 0;
  // Reports any other storage failure. `what` names the operation that failed, such as "append".
  virtual void RequestFailed(const TopicPartition& partition, std::string_view what,
                             const Status& failure) = 0;
};

// The parts of a replica that verification and repair work with. The references are valid only during
// Partition::Inspect().
struct ReplicaAccess {
  storage::Log& log;
  DamageTracker& damage;
  const Leadership& leadership;
  Offset high_watermark;
  bool gaps_expected = false;  // True if the topic is or was compacted.
};

// The base class for data that a user of partitions, such as the topic metrics, stores in a Partition to
// avoid a lookup.
class Attachment {
 public:
  virtual ~Attachment() = default;
};

class Partition : public std::enable_shared_from_this<Partition> {
 public:
  // Creates the partition for the log `loaded`. `node_id` is this broker. `high_watermark` is the
  // checkpointed value, which is clamped to the log's offsets. The object must be owned by a shared_ptr.
  //
  // `pool` and `replication` must outlive the partition, and `listener` must outlive all calls to it.
  // `listener` may be null. `replication` may be null if the cluster has no other brokers.
  Partition(NodeId node_id, storage::LoadedLog loaded, Offset high_watermark, env::BlockingPool& pool,
            storage::FlushTimes flush_times = {}, StorageListener* listener = nullptr,
            const ReplicationContext* replication = nullptr);
  ~Partition();

  const TopicPartition& name() const { return name_; }
  TopicId topic_id() const { return topic_id_; }
  // Returns the log directory that contains the log.
  DirectoryId directory_id() const { return *directory_id_.load(std::memory_order_acquire); }
  // Returns the log directory to report to the controller. It is the destination of a move after
  // AnnounceMove(), and directory_id() otherwise.
  DirectoryId announced_directory_id() const { return *announced_id_.load(std::memory_order_acquire); }
  // Returns the topic's configuration, so that records can be validated before the lane is entered.
  std::shared_ptr<const storage::LogConfig> config() const { return config_.load(); }
  // Returns a counter that increases with every change that can affect the result of Fetch(). A caller does
  // not have to repeat a fetch while the value is unchanged.
  uint64_t changes() const { return changes_->load(std::memory_order_acquire); }
  // Returns the counter behind changes(), for callers that poll thousands of partitions. It may outlive the
  // partition.
  std::shared_ptr<const std::atomic<uint64_t>> change_counter() const { return changes_; }

  // Applies the partition's state from the metadata, and returns the effect on this replica. A new leader
  // starts its epoch in the log. An update that is older than the current state, by leader epoch and then by
  // partition epoch, is ignored.
  env::Task<StatusOr<LeadershipChange>> SetLeadership(Leadership leadership);
  env::Task<void> SetConfig(std::shared_ptr<const storage::LogConfig> config);

  // Appends validated batches on the leader, and assigns their offsets in place. It returns when the records
  // are as durable on this broker as flush.messages requires. It does not wait for the followers (see
  // WaitUntilCommitted()). A batch that is out of order only because the producer's previous batch was
  // rejected fails with the same error as that batch (see RejectedProducers).
  env::Task<StatusOr<Appended>> Append(std::span<char> batches, AppendOptions options);
  // Waits until the high watermark reaches `end`, which is the exclusive end of an append in the leader epoch
  // `appended_under`. It can fail with the following codes:
  // - kDeadlineExceeded means that `timeout` has elapsed. The records may still be committed later.
  // - kAborted means that the records are committed, but fewer replicas than min.insync.replicas are in sync.
  // - kFailedPrecondition means that this broker has lost the leadership since the append.
  env::Task<Status> WaitUntilCommitted(Offset end, LeaderEpoch appended_under, absl::Duration timeout);

  // Proposes to remove lagging followers from the ISR, and completes the requests that were waiting only for
  // fenced brokers. It should be called every replica.lag.time.max.ms / 2, and whenever a broker is fenced.
  // It returns immediately unless this broker leads the partition and has followers.
  env::Task<void> CheckFollowers();
  // Proposes to add `broker` to the ISR if it has caught up. It should be called when that broker is
  // unfenced, so that the replica can join before its next fetch.
  env::Task<void> OnBrokerUnfenced(NodeId broker);
  bool has_followers() const { return has_followers_.load(std::memory_order_relaxed); }
  // Returns the in-sync replicas from which a consumer can read `offset` (KIP-392), with the leader first.
  // The result is empty if this broker is not the leader or has no followers.
  env::Task<std::vector<ReadReplica>> ReadReplicas(Offset offset);

  // Returns the position from which this replica should fetch next.
  env::Task<FetchPosition> FollowPosition();

  // The next three methods apply the leader's responses on a follower. `leader_epoch` is the epoch of the
  // fetch. If the replica is not a follower in that epoch, they return kFailedPrecondition and do nothing.

  // Appends `batches` exactly as the leader stored them, and adopts the leader's high watermark and log start
  // offset as far as the log reaches. `batches` may be empty. It returns when the records are as durable as
  // flush.messages requires.
  //
  // Returns kInvalidArgument if the batches overlap the log end. Returns kDataLoss if they are corrupt, or if
  // the log directory has failed, which takes the partition offline. After any other error, the caller may
  // pass the same batches again, even if they were appended and only the flush failed.
  env::Task<Status> AppendFetched(LeaderEpoch leader_epoch, std::span<const char> batches,
                                  Offset leader_high_watermark, Offset leader_log_start_offset,
                                  int64_t now_ms);
  // Truncates the records that the leader does not have. `leader_epoch_end` is the diverging epoch of a Fetch
  // response (KIP-595) or the result of OffsetForLeaderEpoch. If this log does not contain that epoch, the
  // truncation may be incomplete. The caller then fetches again, and the leader returns the next older epoch.
  env::Task<StatusOr<Truncation>> TruncateToDiverging(LeaderEpoch leader_epoch,
                                                      storage::EpochEnd leader_epoch_end);
  // Discards the whole log and restarts it at `offset`. A follower calls this with the leader's log start
  // offset after OFFSET_OUT_OF_RANGE. If the follower is beyond the leader's log end, it uses
  // TruncateToDiverging() instead.
  env::Task<StatusOr<Truncation>> RestartAt(LeaderEpoch leader_epoch, Offset offset);
  // Returns a nonzero token if a truncation has lowered the recovery point or the log start offset, and the
  // checkpoints do not reflect that yet. The fetcher must then call ReplicaSet::WriteCheckpoints() before it
  // appends again. Otherwise, a recovery would treat the new records as flushed or as deleted.
  uint64_t pending_checkpoint_token() const {
    return pending_checkpoint_token_.load(std::memory_order_acquire);
  }
  // Records that the checkpoints were written. `token` is the value that pending_checkpoint_token() returned before the
  // write. The call has no effect if another truncation has changed the token since then.
  void MarkCheckpointWritten(uint64_t token) { pending_checkpoint_token_.compare_exchange_strong(token, 0); }

  // Reads records for a consumer or a follower. If `listener` is not null and the fetch succeeds, the
  // listener is notified of everything that becomes readable afterwards.
  env::Task<FetchedPartition> Fetch(FetchOptions options, std::shared_ptr<FetchListener> listener);
  // Unregisters `listener`, because its fetch session no longer contains this partition.
  env::Task<void> RemoveListener(std::shared_ptr<FetchListener> listener);

  env::Task<EpochCheck> CheckEpochAndBounds(LeaderEpoch current_leader_epoch, bool only_from_leader = true);

  // Runs `look` in the lane with access to the log and the high watermark, and returns its result. It fails
  // unless this broker is the leader. `look` must not keep references or read files.
  using Look = absl::FunctionRef<Status(storage::Log& log, Offset high_watermark)>;
  env::Task<Status> WithLog(Look look);
  // Does the same as WithLog(), but runs `look` on an I/O thread, so that it may read files.
  env::Task<Status> SearchLog(Look look);
  env::Task<PartitionSummary> Summarize();

  // Runs `inspect` in the lane on an I/O thread, whether this replica leads or not, and returns its result. A
  // device failure in the result takes the log directory offline.
  env::Task<Status> Inspect(absl::FunctionRef<Status(const ReplicaAccess&)> inspect);
  // These three methods summarize the DamageTracker. They return whether it knows any damage, whether it has
  // work for ReplicaRepairer, and how many repairs it has recorded.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }
  bool needs_repair() const { return needs_repair_.load(std::memory_order_relaxed); }
  uint32_t repair_count() const { return repair_count_.load(std::memory_order_relaxed); }
  // Makes one attempt to hand the leadership to another replica, because this replica is damaged. It does not
  // wait for the handover.
  //
  // After a call has returned true, the partition rejects appends with kFailedPrecondition, so that the
  // followers can catch up. Once every in-sync follower has reached `required_end` or the log end, whichever
  // is lower, the next call proposes an ISR without this broker. The controller then elects a new leader.
  //
  // Returns true while the handover is in progress, and the caller should then call again after a short
  // delay. Returns false if there is nothing left to wait for. Either this broker no longer leads in
  // `leader_epoch`, which is the normal end of a handover, or a handover is impossible (see
  // Replication::CanHandOver()). The caller must call EndHandover() when it stops polling, whatever the
  // result was.
  env::Task<bool> TryHandOver(LeaderEpoch leader_epoch, Offset required_end);
  // Makes the partition accept appends again after TryHandOver(). A new leader epoch has the same effect.
  env::Task<void> EndHandover();

  // Returns the attachment, or null before the first Attach(). It lives as long as the partition.
  const Attachment* attachment() const { return attachment_.load(std::memory_order_acquire); }
  // Stores `attachment` unless the partition already has one, and returns the stored attachment.
  const Attachment& Attach(std::unique_ptr<const Attachment> attachment);

  // Implements DeleteRecords. It raises the log start offset to `offset`, or to the high watermark if
  // `offset` is -1. It then waits until the low watermark, which is the lowest log start offset of all live
  // replicas, has reached that offset, and returns the low watermark. Returns kOutOfRange if `offset` is
  // above the high watermark, and kDeadlineExceeded after `timeout`.
  env::Task<StatusOr<Offset>> DeleteRecordsBefore(Offset offset, absl::Duration timeout);

  // Rolls the active segment if it is too old, and applies retention. Returns the files that the caller
  // should remove after file.delete.delay.ms.
  env::Task<StatusOr<std::vector<std::string>>> Maintain(int64_t now_ms);
  // Forgets the producers that have been idle for producer.id.expiration.ms.
  env::Task<void> ExpireProducers(int64_t now_ms);
  // Makes all records that have been appended so far durable. Concurrent calls share their syncs.
  env::Task<Status> Flush(int64_t now_ms);
  // These methods split Flush() into two steps, so that the caller can sync the file system once for many
  // partitions. BeginFlush() returns nothing if another flush is in progress, if the log cannot be flushed,
  // or if it is not in `directory`. Every plan that it returns must be passed to EndFlush() with the result
  // of the sync.
  env::Task<std::optional<storage::FlushPlan>> BeginFlush(DirectoryId directory);
  env::Task<void> EndFlush(storage::FlushPlan plan, Status synced, int64_t now_ms);

  // Determines how much of the log can be compacted. This method and Clean() return kFailedPrecondition while
  // the replica is being repaired or moved.
  env::Task<StatusOr<storage::Cleanliness>> ComputeCleanliness(int64_t now_ms);
  // Runs one round of compaction. The lane is free while records are read and written. `stop` ends the round
  // early, and `throttle` limits its disk traffic. The errors are those of storage::LogCleaner.
  //
  // Only records below `checkpointed` are compacted. It must not exceed the recovery point in the checkpoint
  // file.
  env::Task<StatusOr<storage::CleaningResult>> Clean(Offset checkpointed, storage::CleaningLimits limits,
                                                     storage::HashKey hash_key, int64_t now_ms,
                                                     const std::atomic<bool>& stop, IoThrottle& throttle);

  // Starts moving the log to the directory of `future` (KIP-113). The partition stays in service during a
  // move, but is not compacted. Returns null on success. Returns `future` to the caller if another move is in
  // progress, if the log is already in that directory, or if the log was removed or is offline.
  env::Task<std::unique_ptr<storage::FutureLog>> BeginMove(std::unique_ptr<storage::FutureLog> future);
  // Copies the next piece of the log. Only one coroutine may call this method and ReplaceLog().
  env::Task<MoveStep> CopyToFuture(int64_t now_ms);
  // Makes announced_directory_id() return the destination. The caller calls this when the copy has caught up,
  // because the controller must know the new directory before the logs are swapped (KIP-858).
  env::Task<void> AnnounceMove();
  // Replaces the current log with the future log. Returns the old log, whose directory now has a "-delete"
  // name that contains `unique`. Returns null if the replacement failed or has to wait, or if the move has
  // ended.
  env::Task<std::unique_ptr<storage::Log>> ReplaceLog(Uuid unique, int64_t now_ms);
  // Cancels the move and returns its future log, after waiting for a copy step that is in progress. If `to`
  // is set, only a move to that directory is cancelled. Returns null if there is no such move. It also works
  // after Release() and GoOffline().
  env::Task<std::unique_ptr<storage::FutureLog>> EndMove(std::optional<DirectoryId> to = std::nullopt);
  bool moving() const { return moving_.load(std::memory_order_relaxed); }

  // Returns the checkpoint entries of the current log, followed by those of the future log during a move. The
  // result is empty if the log was removed or is offline.
  env::Task<std::vector<storage::PartitionCheckpoint>> Checkpoints();
  // These methods return the size of the unflushed data and the wall time since which it has been unflushed.
  // The values may be slightly out of date.
  uint64_t unflushed_bytes() const { return unflushed_bytes_.load(std::memory_order_relaxed); }
  int64_t unflushed_since_ms() const { return unflushed_since_ms_.load(std::memory_order_relaxed); }
  // Closes the files that were not used since the last call. It also syncs written files that the background
  // flush would skip, so that a later call can close them.
  env::Task<void> CloseIdleFiles(int64_t now_ms);
  // Creates the files of a new log, which otherwise happens with its first record. Returns OK if the files
  // already exist, or if the log was removed or is offline.
  env::Task<Status> CreateFiles();

  // Takes the partition offline because `directory` has failed. All waiting requests are woken, and later
  // requests fail with `cause`, or with an earlier device failure. Returns the log, so that the caller can
  // destroy it outside the lane. Does nothing and returns null if the log is no longer in `directory`.
  env::Task<std::unique_ptr<storage::Log>> GoOffline(DirectoryId directory, Status cause);
  // Removes the log from the partition and returns it, for a deletion or a shutdown. All waiting requests are
  // woken, and later requests fail with kFailedPrecondition.
  env::Task<std::unique_ptr<storage::Log>> Release();

 private:
  bool gone() const { return log_ == nullptr || !offline_.ok(); }
  bool leads() const { return !gone() && leadership_.leader == node_id_; }
  bool follows(LeaderEpoch leader_epoch) const {
    return !gone() && !leads() && leadership_.leader != kNoNode && leadership_.leader_epoch == leader_epoch;
  }
  // Returns true if this broker has been the leader without interruption since `epoch`.
  bool led_since(LeaderEpoch epoch) const { return leads() && leading_since_ <= epoch; }
  // Returns the error for a request that needs the leader.
  Status NotLeaderError() const;
  Status UnavailablePartitionError() const;
  // Reports that the operation `what` has failed. A device failure takes the partition offline.
  void ReportFailure(std::string_view what, const Status& failure);
  // Returns OK if the partition accepts an append now, and otherwise the reason. It runs in the lane.
  Status CheckAppend(const AppendOptions& options) const;
  // Returns the final result of an append, and updates `refused_`. It remembers a failure for the producer's
  // next batches, and replaces an out-of-order rejection with the remembered failure.
  StatusOr<storage::AppendResult> ApplyProducerErrors(std::span<const char> batches,
                                                      StatusOr<storage::AppendResult> appended);
  // Returns an error if the batch comes from an unknown producer whose earlier batch may still arrive. The
  // log itself would accept such a batch. It runs in the lane.
  Status CheckOrder(std::span<const char> batches);
  bool MayOvertakeEarlierBatch(const ProducerSequence& batch);
  // Returns true if the controller has reported a newer leader epoch, although the local metadata still names
  // this broker as the leader.
  bool deposed() const { return replicating_ != nullptr && replicating_->machine.deposed(); }
  // Returns true if another replica may have been the leader before, and may have received batches that this
  // one lacks.
  bool took_over() const { return replicating_ != nullptr && leadership_.leader_epoch > LeaderEpoch(0); }
  FetchError CheckEpoch(LeaderEpoch current, bool only_from_leader = true) const;
  // Reads the log into `fetched`. Returns false if the read would block and `may_block` is false.
  bool ReadInto(const FetchOptions& options, bool may_block, FetchedPartition* fetched);
  // Reads the log as far as known damage allows, and reports new damage. Returns kAborted if the reader
  // should retry after a repair.
  StatusOr<storage::ReadResult> ReadUndamaged(storage::ReadOptions read, bool from_debugging_replica);
  bool GapsExpected() const {
    return log_->config().cleanup_compact || cleaned_to_ || damage_.gaps_confirmed();
  }
  // Requests a verification of the whole log if `failure` indicates damage.
  void RequestVerificationAfter(const Status& failure);
  // Updates the atomic summary after a change of `damage_`.
  void PublishDamage();
  Offset LastStableOffset() const;
  // The notifications and the ISR proposal that a method collects in the lane, and that Notify() delivers after
  // it has left the lane.
  struct Notifications {
    std::vector<std::shared_ptr<FetchListener>> consumers;
    int64_t bytes = 0;  // The number of bytes that have become readable for `consumers`.
    std::vector<std::shared_ptr<FetchListener>> followers;  // The followers that wait for new records.
    int64_t appended_bytes = 0;
    std::vector<std::shared_ptr<FetchListener>> to_wake;  // The listeners to wake immediately.
    std::vector<CommitWaiter> committed;
    CommitOutcome outcome = CommitOutcome::kCommitted;  // The result for the waiters in `committed`.
    std::vector<CommitWaiter> lost;
    std::vector<CommitWaiter> deleted;  // The DeleteRecords requests that all live replicas have applied.
    std::optional<Replication::Proposal> proposal;
  };
  // Raises the high watermark to `offset`, and adds the affected waiters to `notifications`.
  void AdvanceHighWatermark(Offset offset, Notifications& notifications);
  // Records that the records below `end` are as durable on this broker as the topic requires, and recomputes
  // the high watermark. Callers pass 0 to only recompute it.
  void UpdateDurableEnd(Offset end, Notifications& notifications);
  void OnLeaderAppend(const AppendOptions& options, Appended& result, Notifications& notifications);
  void OnAppended(const storage::AppendResult& result, Notifications& notifications);
  // Returns a proposal to hand over the leadership if `refused` shows that the disk is full or read-only.
  std::optional<Replication::Proposal> HandOverFor(const Status& refused);
  void FailAllWaiters(Notifications& notifications);
  void MarkChanged() { changes_->fetch_add(1); }
  // Delivers `notifications`. It must be called outside the lane.
  void Notify(Notifications notifications);

  // The state that exists only while this broker leads a partition that has followers.
  struct Replicating {
    Replicating(NodeId self, int64_t max_lag_ms, int64_t now_ms)
        : machine(self, max_lag_ms), began_ms(now_ms) {}
    Replication machine;
    const int64_t began_ms;
    FirstBatchTracker first_batches;
    CommitWaiters commits;
    CommitWaiters deletions;  // The DeleteRecords requests that wait for the low watermark.
    FetchListeners followers;
  };
  LeaderView View() const;
  BrokerState StateOf(NodeId broker) const;
  // Returns true if this replica has to copy the whole log and has not joined the ISR yet. It runs in the
  // lane.
  bool IsCopying(const Leadership& leadership) const;
  void TakeLeadership(Leadership leadership, bool new_epoch, Notifications& notifications);
  void CountIsrChange(Replication::Outcome outcome, const IsrUpdateResult* verdict) const;
  FetchError CheckFollower(const FetchOptions& options) const;
  FetchError UpdateFollowerState(const FetchOptions& options, bool gets_records,
                                 Notifications& notifications);
  void CompleteDeletions(Notifications& notifications);
  static env::Task<void> Propose(std::shared_ptr<Partition> partition, Replication::Proposal proposal);
  env::Task<std::optional<Replication::Proposal>> HandleIsrUpdateResult(uint64_t id,
                                                                        const IsrUpdateResult& verdict);
  // Runs the blocking truncation `cut` in the lane, and updates the state that depends on the log end.
  env::Task<StatusOr<Truncation>> Truncate(LeaderEpoch leader_epoch, absl::FunctionRef<Status()> cut);
  // Creates the files of a new log on an I/O thread. The caller holds the lane.
  env::Task<Status> CreateFilesOf(storage::Log& log);
  env::Task<Status> FlushTo(Offset offset, int64_t now_ms);
  void TrackUnflushed(int64_t now_ms, bool flushed);
  // Returns OK if the log may be compacted now, and otherwise the reason. It runs in the lane.
  Status CheckCleaning() const;
  void ReportFutureLogFailure(const Status& failure);
  env::Task<std::unique_ptr<storage::Log>> ReplaceNow(Uuid unique, int64_t now_ms,
                                                      Notifications& notifications);
  // Adjusts the high watermark and the other derived state after the log was loaded, truncated or replaced.
  void SyncStateWithLog();

  const NodeId node_id_;
  const TopicId topic_id_;
  const TopicPartition name_;
  env::BlockingPool& pool_;
  const storage::FlushTimes flush_times_;
  StorageListener* const listener_;
  const ReplicationContext* const replication_;
  std::atomic<std::shared_ptr<const storage::LogConfig>> config_;
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<const Attachment*> attachment_{nullptr};  // The partition owns it.
  std::atomic<int64_t> unflushed_since_ms_{0};
  std::atomic<uint64_t> pending_checkpoint_token_{0};
  std::atomic<bool> has_followers_{false};  // True if replicating_ is set.
  std::atomic<bool> moving_{false};         // True if future_ is set.
  std::atomic<bool> damaged_{false};
  std::atomic<bool> needs_repair_{false};
  std::atomic<uint32_t> repair_count_{0};
  // This pointer and the next one refer to elements of `directories_`.
  std::atomic<const DirectoryId*> directory_id_;
  std::atomic<const DirectoryId*> announced_id_;
  const std::shared_ptr<std::atomic<uint64_t>> changes_ = std::make_shared<std::atomic<uint64_t>>(0);

  // The lane guards all members below.
  env::Lane lane_;
  std::unique_ptr<storage::Log> log_;
  Status offline_;  // The failure that took the partition offline, or OK.
  Leadership leadership_;
  // The epoch in which the current leadership of this broker began. It is valid while this broker leads.
  LeaderEpoch leading_since_ = kNoLeaderEpoch;
  Offset epoch_start_{0};  // The log end offset when this broker became the leader.
  Offset high_watermark_{0};
  std::unique_ptr<Replicating> replicating_;
  std::unique_ptr<RejectedProducers> refused_;  // It is null if no producer is tracked.
  std::optional<Offset> cleaned_to_;            // The offset below which the log is compacted.
  UncommittedAppends unreadable_;
  FetchListeners consumers_;
  bool copying_ = false;  // The result of IsCopying() at the start of the current leader epoch.
  bool flushing_ = false;
  bool resigning_ = false;
  DamageTracker damage_;
  std::vector<std::shared_ptr<env::OneShot<bool>>> flush_waiters_;
  // Every directory id that the partition has had. Old ids are kept, because other threads may still read
  // them through the atomic pointers.
  std::forward_list<DirectoryId> directories_;
  struct Future {
    std::unique_ptr<storage::FutureLog> log;
    bool copying = false;
    // The calls of EndMove() that wait for the copy step.
    std::vector<std::shared_ptr<env::OneShot<bool>>> waiters;
  };
  std::unique_ptr<Future> future_;  // It is null unless the log is being moved.
};

}  // namespace dohle::replica
