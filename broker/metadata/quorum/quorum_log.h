// QuorumLog is this node's copy of the replicated log. It keeps the stored records and the history of the
// voter set consistent with each other through appends, truncations and fetched snapshots. It knows nothing
// about roles or elections, and it does not interpret metadata records.
//
// The class is not thread-safe. The caller must hold the lane of the metadata log, unless a method documents
// otherwise. If an append fails with an error that IsTransientDiskError() accepts, the log is unchanged.
#pragma once

#include <algorithm>
#include <atomic>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum/control_history.h"
#include "broker/metadata/quorum/log_repair.h"
#include "broker/metadata/quorum/metadata_store.h"
#include "lib/recovery/messages.h"

namespace dohle::metadata {

class QuorumLog {
 public:
  // Describes a sync of the log, and the state that the progress file records once the sync has succeeded.
  struct SyncPlan {
    storage::FlushPlan flush;
    LogProgress progress;
    uint64_t number = 0;  // Plans can finish in any order, and an older one must not overwrite a newer one.
  };

  // `options` must outlive this object.
  explicit QuorumLog(const MetadataLogOptions& options);

  // Verifies and opens the files. It must run on an I/O thread. The caller then reads the log and reports its
  // control state with ResetControl() and RestoreControl().
  Status Open();
  // Restarts the control history with the state of a snapshot.
  void ResetControl(ControlState state) { control_.Reset(WithStaticVoters(std::move(state))); }
  // Records that `state` is in effect after the stored control batch at `offset`.
  void RestoreControl(Offset offset, ControlState state);

  // Calls `work`, which appends to the log or changes its files, and returns its result. If a sync or such work was
  // recently slow, `work` runs on an I/O thread while the caller keeps the lane. Otherwise it runs at once, because
  // every request of the quorum would wait for the two changes of thread. `work` must outlive the task.
  env::Task<Status> RunWrite(absl::FunctionRef<Status()> work);

  // These methods append one batch as the leader. AppendRecords() returns the size of the batch in bytes.
  StatusOr<uint64_t> AppendRecords(const EncodedRecords& records, LeaderEpoch epoch, int64_t now_ms);
  Status AppendLeaderChange(const raft::AppendLeaderChange& change, const raft::VoterSet& voters);
  Status AppendVoters(const raft::AppendVoters& change, LeaderEpoch epoch);
  // Appends the `records` of a Fetch response from the leader of `epoch`, and returns the voter sets among
  // them in order. Returns kInvalidArgument if the records are malformed or do not continue the log.
  StatusOr<std::vector<raft::VotersChanged>> AppendFetched(std::string_view records, LeaderEpoch epoch);
  // Removes the batch that contains `offset` and all later ones. These records must not be known
  // to be committed. The records may have been removed even if a disk error is returned. In every case,
  // control() describes the records that remain.
  env::Task<Status> TruncateTo(Offset offset);

  // Records that all records below `offset` are committed. A lower offset than before is ignored.
  void MarkCommitted(Offset offset) { committed_ = std::max(committed_, offset); }
  // Returns kDataLoss, with instructions for the administrator, if the leader's `response` to a fetch asks this
  // node to give up records that it knows to be committed, also from before its last restart.
  Status CheckKeepsCommitted(const raft::FetchResponse& response);
  // Returns the same error if `snapshot`, which was fetched to replace the log, contradicts its committed records.
  Status CheckSameHistory(const MetadataImage& snapshot);
  // Returns the error with which the node stops if the leader's log does not continue its own. `evidence`
  // completes a sentence whose subject is the leader.
  Status OtherHistoryError(std::string_view evidence) const;

  // Plans to sync all records. They may be acknowledged only after Sync() has executed the plan.
  env::Task<StatusOr<SyncPlan>> PlanSync();
  // Plans to store only the progress, for a log that is already on disk.
  SyncPlan PlanProgress() { return PlanProgressAt(store_.end_offset()); }
  // Executes `plan` on an I/O thread. The caller need not hold the lane.
  env::Task<Status> Sync(SyncPlan plan);

  // These methods read and write the election state, which is both in quorum-state and in the progress file. They
  // block on the disk. ReadElection() needs the restored control state, and repairs the file that is out of date.
  StatusOr<raft::ElectionState> ReadElection();
  Status WriteElection(const raft::ElectionState& state);

  // Registers the snapshot `id`, which this node has written, and deletes the files that are now obsolete.
  // `snapshots` lists all snapshot files, oldest first.
  Status AddOwnSnapshot(const raft::OffsetAndEpoch& id, const std::vector<SnapshotFile>& snapshots,
                        Offset high_watermark);

  // Returns the latest voter set as an input for the state machine. While this node abstains, the set
  // excludes it, so that it only observes.
  raft::VotersChanged LatestVoters() const;
  // Returns the kraft.version that is in effect on this node, whether or not it is committed.
  int16_t KraftVersion() const;
  // Describes this log for a recovery of the quorum. The caller must set `leads`.
  recovery::Report Report();
  const ControlHistory& control() const { return control_; }
  MetadataStore& store() { return store_; }
  LogRepair& repair() { return repair_; }
  const std::string& progress_path() const { return progress_.path(); }

 private:
  SyncPlan PlanProgressAt(Offset end);
  Status StoreProgress(const SyncPlan& plan);
  // Records that an access to the disk, which began at `began`, has ended. This method is thread-safe.
  void ObserveLatency(env::MonotonicTime began);
  bool IsDiskSlow() const;
  raft::ReplicaKey local() const { return {options_.node_id, options_.directory_id}; }

  // Returns `state`, with the configured static voters filled in if its kraft.version is 0.
  ControlState WithStaticVoters(ControlState state) const;
  kafka::RecordBatchBuilder NewBatch(LeaderEpoch epoch, bool control) const;
  StatusOr<uint64_t> AppendAsLeader(kafka::RecordBatchBuilder& batch, LeaderEpoch epoch);
  int64_t WallTimeMs() const { return options_.clock->WallTimeMs(); }

  const MetadataLogOptions& options_;
  MetadataStore store_;
  ProgressFile progress_;
  LogRepair repair_;
  ControlHistory control_;
  Offset committed_{0};
  std::atomic<env::MonotonicTime> slow_until_{env::MonotonicTime()};
  std::atomic<int> slow_syncs_{0};  // Counts the syncs in progress that began while the disk was slow.
  uint64_t last_planned_ = 0;
  uint64_t last_stored_ = 0;  // It is accessed only inside ProgressFile::Update().
};

}  // namespace dohle::metadata
