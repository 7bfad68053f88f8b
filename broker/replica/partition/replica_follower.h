// Applies the responses of a partition's leader to the local log. It appends fetched records, and truncates
// records that the leader does not have. Records that may be committed are set aside first (storage/set_aside.h).
//
// Methods that return a Task enter the partition's lane, and the others are thread-safe.
#pragma once

#include <span>

#include "broker/replica/partition/catch_up_sync.h"
#include "broker/replica/partition/copy_source.h"
#include "broker/replica/partition/future_replica.h"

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
  bool being_added = false;  // True if a reassignment is adding this replica.
  // True if the log is empty, and should ask its leader where to start before it copies committed records
  // (KIP-1023).
  bool may_skip = false;
  // True if the fetcher must call ReplicaFollower::SyncCopiedRecords() before it fetches from this position.
  // That includes a position that would confirm records before the flush that flush.messages requires.
  bool must_sync = false;
  // The time for which the caller of the last Append() must not append again, because the disk is behind.
  absl::Duration pause;
  // It is set while the checkpoints hold a lower offset than `log_start_offset`. The fetch must then report this offset
  // instead, because the leader takes the report for the confirmation of a DeleteRecords request.
  std::optional<Offset> stored_log_start = {};
};

// Identifies one assignment of a partition to a fetcher (see ReplicaFollower::ChangeOwner()). kUnchecked is for
// callers that do not compete with a fetcher, such as a refill from the archive.
enum class FetchOwner : uint64_t { kUnchecked = 0 };

class ReplicaFollower {
 public:
  // The last four arguments must outlive the object.
  ReplicaFollower(const TopicId& topic_id, LocalLog& local, const ReplicaRole& role, LogFlusher& flusher,
                  FutureReplica& future_replica)
      : topic_id_(topic_id),
        local_(local),
        role_(role),
        flusher_(flusher),
        future_replica_(future_replica),
        unconfirmed_end_(local.log().log_end_offset()) {}

  // Returns the token for the partition's next fetcher, and invalidates all earlier tokens. It does not wait. A change
  // of the log that is in progress holds the lane, so it finishes before the next fetcher can read its Position().
  //
  // Comparing positions would not be enough. The next fetcher confirms records to the leader merely by fetching, so a
  // late reset could find the position unchanged and still remove confirmed records.
  FetchOwner ChangeOwner() { return static_cast<FetchOwner>(++owner_); }
  // Returns the position from which this replica should fetch next.
  env::Task<FetchPosition> Position();
  // Makes the log durable, so that this replica may join the ISR (see CatchUpSync). It may also set
  // pending_checkpoint_token(). Returns kFailedPrecondition unless the replica follows in `leader_epoch`.
  env::Task<Status> SyncCopiedRecords(LeaderEpoch leader_epoch, int64_t now_ms);

  // The next four methods apply the leader's responses on a follower. `leader_epoch` is the epoch of the
  // fetch. If the replica is not a follower in that epoch, they return kFailedPrecondition and do nothing. A
  // truncation to a negative offset fails with kInvalidArgument and keeps the log. The exception is the end
  // offset -1 in TruncateToDiverging(), which truncates the log to its high watermark.
  //
  // `owner` is the token that the fetcher had when it sent the request. If that token is no longer valid, the
  // methods also return kFailedPrecondition and do nothing.

  // Appends `batches` exactly as the leader stored them, and adopts the leader's high watermark as far as the
  // log reaches. It adopts the leader's log start offset only if that offset is not beyond the log end.
  // `batches` may be empty. It returns when the records are as durable as flush.messages requires.
  //
  // Returns kInvalidArgument if the batches overlap the log end. Returns kDataLoss if they are corrupt, or if
  // the log directory has failed, which takes the partition offline. After any other error, the caller may
  // pass the same batches again, even if they were appended and only the flush failed.
  //
  // `leader_compaction` is the state that came with the batches. Returns kAborted and appends nothing while the
  // log must be rebuilt first.
  env::Task<Status> Append(LeaderEpoch leader_epoch, std::span<const char> batches,
                           Offset leader_high_watermark, Offset leader_log_start_offset, int64_t now_ms,
                           std::optional<storage::CompactionState> leader_compaction = std::nullopt,
                           FetchOwner owner = FetchOwner::kUnchecked);
  // Truncates the records that the leader does not have. `leader_epoch_end` is the diverging epoch of a Fetch
  // response (KIP-595) or the result of OffsetForLeaderEpoch. If this log does not contain that epoch, the
  // truncation may be incomplete. The caller then fetches again, and the leader returns the next older epoch.
  // Returns kOutOfRange and keeps the log if it diverges within its remote records, which requires
  // StartAfter().
  env::Task<Status> TruncateToDiverging(LeaderEpoch leader_epoch, storage::EpochEnd leader_epoch_end,
                                        FetchOwner owner = FetchOwner::kUnchecked);
  // Discards the whole log and restarts it at `offset`. A follower calls this with the leader's log start
  // offset after OFFSET_OUT_OF_RANGE. If the follower is beyond the leader's log end, it uses
  // TruncateToDiverging() instead.
  env::Task<Status> RestartAt(LeaderEpoch leader_epoch, Offset offset,
                              FetchOwner owner = FetchOwner::kUnchecked);
  // Replaces the log with the leader's starting state (see tiered/starting_state.h). Unless the log has
  // `diverged`, nothing changes if it already reaches the end of `prefix`. Returns kUnavailable if this
  // broker does not know yet that the topic is tiered. `prefix` must outlive the task.
  env::Task<Status> StartAfter(LeaderEpoch leader_epoch, const storage::RemotePrefix& prefix, bool diverged,
                               FetchOwner owner = FetchOwner::kUnchecked);
  // Returns a nonzero token if a truncation has lowered the recovery point or the log start offset, and the
  // checkpoints do not reflect that yet. The fetcher must then call LogDirectories::WriteCheckpoints() before
  // it appends again. Otherwise, a recovery would treat the new records as flushed or as deleted.
  uint64_t pending_checkpoint_token() const { return pending_checkpoint_token_.load(); }
  // Records that the checkpoints were written. `token` is the value that pending_checkpoint_token() returned
  // before the write. The call has no effect if another truncation has changed the token since then.
  void MarkCheckpointWritten(uint64_t token) { pending_checkpoint_token_.compare_exchange_strong(token, 0); }
  // The result must be used in the lane.
  CopySource& copy_source() { return copy_source_; }

 private:
  Status NotFollowerError(LeaderEpoch leader_epoch) const;
  // Returns OK if a response that `owner` has requested in `leader_epoch` may change the log. It runs in the lane.
  Status CheckResponse(LeaderEpoch leader_epoch, FetchOwner owner) const;
  // Tells `catch_up_` about `batches`, which were appended at `old_end`, unless this replica is in sync.
  void RecordCopy(std::span<const char> batches, Offset old_end, Offset leader_high_watermark);
  // Carries out a decision of `copy_source_`, and returns OK if the batches may be appended. It runs in the lane.
  env::Task<Status> PrepareCopy(CopySource::Decision decision, int64_t now_ms);
  // Runs the blocking function `truncate` in the lane, and updates the state that depends on the log end.
  env::Task<Status> Truncate(LeaderEpoch leader_epoch, FetchOwner owner,
                             absl::FunctionRef<Status(storage::Log&)> truncate);
  // Calls `remove`, which removes the records from the offset `from` on, after it has set aside those that may be
  // committed. It runs within Truncate().
  Status RemoveRecords(Offset from, absl::FunctionRef<Status()> remove);

  const TopicId topic_id_;
  LocalLog& local_;
  const ReplicaRole& role_;
  LogFlusher& flusher_;
  FutureReplica& future_replica_;
  CopySource copy_source_;
  absl::Duration pause_;  // It becomes FetchPosition::pause.
  // The end of the records that the previous process left behind. They may all be committed, because the checkpoint of
  // the high watermark can be outdated or damaged.
  Offset unconfirmed_end_;
  CatchUpSync catch_up_{unconfirmed_end_};
  LeaderEpoch started_in_ = kNoLeaderEpoch;  // The epoch in which StartAfter() has last succeeded.
  std::atomic<uint64_t> owner_{0};           // The latest result of ChangeOwner().
  std::atomic<uint64_t> pending_checkpoint_token_{0};
  uint64_t sync_token_ = UINT64_MAX;  // The last token that SyncCopiedRecords() has set.
};

}  // namespace dohle::replica
