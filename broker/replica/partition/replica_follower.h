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
  // True if the log is empty and may skip the records that are already in tiered storage (KIP-1023). The
  // follower should then ask its leader where to start before it copies committed records.
  bool may_skip = false;
  // True if the fetcher must call ReplicaFollower::SyncCopiedRecords() before it fetches from this position.
  // A fetch confirms the earlier records to the leader, so this is also true while flush.messages requires a
  // flush of those records.
  bool must_sync = false;
  // How long the fetcher must wait after the last Append() before it appends again, so that the disk can
  // catch up.
  absl::Duration pause;
  // The log start offset in the checkpoint files, if it is still lower than `log_start_offset`. The fetch
  // must then report this lower offset. The leader treats the reported offset as the confirmation of a
  // DeleteRecords request, so that offset must survive a crash.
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

  // Call this when the partition is assigned to another fetcher. Returns the token for that fetcher, and
  // invalidates all earlier tokens, so that the old fetcher can no longer change the log. The call does not
  // wait. A change that is already in progress holds the lane, so it finishes before the new fetcher can read
  // its Position().
  //
  // It would not be enough to check that the log is still at the position of the old fetcher's request. The
  // new fetcher confirms records to the leader merely by fetching, without changing the log. A late
  // truncation by the old fetcher would pass that check and remove confirmed records.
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
  // `leader_compaction` is the leader's compaction state from the same response. If it shows that this
  // replica may have missed tombstones or transaction markers, the method appends nothing and returns
  // kAborted until the log has been rebuilt (see CopySource).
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
  //
  // The leader also returns that error if the epoch of the last batch is damaged. If only that batch has an epoch above
  // `leader_epoch`, the method sets it aside and keeps the rest of the log. That is not reported as a loss.
  env::Task<Status> RestartAt(LeaderEpoch leader_epoch, Offset offset,
                              FetchOwner owner = FetchOwner::kUnchecked);
  // Empties the local log of a tiered partition and restarts it at the end of `prefix`, which is the starting
  // state from the leader (see tiered/starting_state.h). Does nothing if the log already reaches that offset,
  // unless `diverged` is true because the log differs from the leader's. Returns kUnavailable if this broker
  // does not know yet that the topic is tiered. `prefix` must outlive the task.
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
  // Returns OK if a fetch response may change the log. That requires that this replica still follows in
  // `leader_epoch`, and that the token `owner` is still valid. It runs in the lane.
  Status CheckResponse(LeaderEpoch leader_epoch, FetchOwner owner) const;
  // Tells `catch_up_` about `batches`, which were appended at `old_end`, unless this replica is in sync.
  void RecordCopy(std::span<const char> batches, Offset old_end, Offset leader_high_watermark);
  // Stores the compaction state from `decision` on disk. Returns OK if the fetched batches may be appended,
  // and kAborted if the log must be rebuilt first. It runs in the lane.
  env::Task<Status> PrepareCopy(CopySource::Decision decision, int64_t now_ms);
  // Runs the blocking function `truncate` in the lane, and updates the state that depends on the log end.
  env::Task<Status> Truncate(LeaderEpoch leader_epoch, FetchOwner owner,
                             absl::FunctionRef<Status(storage::Log&)> truncate);
  // Sets aside the records from the offset `from` on if some of them may be committed, and then calls
  // `remove`, which must remove them from the log. It runs within Truncate().
  Status RemoveRecords(Offset from, absl::FunctionRef<Status()> remove);

  const TopicId topic_id_;
  LocalLog& local_;
  const ReplicaRole& role_;
  LogFlusher& flusher_;
  FutureReplica& future_replica_;
  CopySource copy_source_;
  absl::Duration pause_;  // It becomes FetchPosition::pause.
  // The log end offset at startup, lowered by later truncations. All records below it may be committed,
  // because the checkpoint of the high watermark can be outdated or damaged.
  Offset unconfirmed_end_;
  CatchUpSync catch_up_{unconfirmed_end_};
  LeaderEpoch started_in_ = kNoLeaderEpoch;  // The epoch in which StartAfter() has last succeeded.
  std::atomic<uint64_t> owner_{0};           // The latest result of ChangeOwner().
  std::atomic<uint64_t> pending_checkpoint_token_{0};
  uint64_t sync_token_ = UINT64_MAX;  // The last token that SyncCopiedRecords() has set.
};

}  // namespace dohle::replica
