// QuorumLog is this node's copy of the replicated log. It keeps the stored records and the history of the
// voter set consistent with each other through appends, truncations and fetched snapshots. It knows nothing
// about roles or elections, and it does not interpret metadata records.
//
// The class is not thread-safe. The caller must hold the lane of the metadata log, unless a method documents
// otherwise. If an append fails with an error that IsTransientDiskError() accepts, the log is unchanged.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum/control_history.h"
#include "broker/metadata/quorum/log_repair.h"
#include "broker/metadata/quorum/metadata_store.h"

namespace dohle::metadata {

class QuorumLog {
 public:
  // `options` must outlive this object.
  explicit QuorumLog(const MetadataLogOptions& options);

  // Verifies and opens the files. It must run on an I/O thread. The caller then reads the log and reports its
  // control state with ResetControl() and RestoreControl().
  Status Open();
  // Restarts the control history with the state of a snapshot.
  void ResetControl(ControlState state) { control_.Reset(WithStaticVoters(std::move(state))); }
  // Records that `state` is in effect after the stored control batch at `offset`.
  void RestoreControl(Offset offset, ControlState state);

  // These methods append one batch as the leader. AppendRecords() returns the size of the batch in bytes.
  StatusOr<uint64_t> AppendRecords(const EncodedRecords& records, LeaderEpoch epoch, int64_t now_ms);
  Status AppendLeaderChange(const raft::AppendLeaderChange& change, const raft::VoterSet& voters);
  Status AppendVoters(const raft::AppendVoters& change, LeaderEpoch epoch);
  // Appends the `records` of a Fetch response from the leader of `epoch`, and returns the voter sets among
  // them in order. Returns kInvalidArgument if the records are malformed or do not continue the log.
  StatusOr<std::vector<raft::VotersChanged>> AppendFetched(std::string_view records, LeaderEpoch epoch);
  // Removes the batch that contains `offset` and all later ones. Returns kDataLoss if these records are known
  // to be committed. The records may have been removed even if a disk error is returned. In every case,
  // control() describes the records that remain.
  env::Task<Status> TruncateTo(Offset offset);

  // Executes `plan` on an I/O thread. The caller need not hold the lane.
  env::Task<Status> Sync(storage::FlushPlan plan) const;
  // Stores how much of the log is committed and synced, so that the next start can recognize damage. The call
  // itself needs the lane and only captures the offset. The returned task writes the file. The caller may leave
  // the lane before it awaits the task, and must await it before the next call.
  env::Task<void> RecordCommittedOffset(const raft::Raft& raft);
  // Registers the snapshot `id`, which this node has written, and deletes the files that are now obsolete.
  // `snapshots` lists all snapshot files, oldest first.
  Status AddOwnSnapshot(const raft::OffsetAndEpoch& id, const std::vector<SnapshotFile>& snapshots,
                        Offset high_watermark);

  // Returns the latest voter set as an input for the state machine. During a repair it excludes this node,
  // which then only observes.
  raft::VotersChanged LatestVoters() const;
  // Returns the kraft.version that is in effect on this node, whether or not it is committed.
  int16_t KraftVersion() const;
  const ControlHistory& control() const { return control_; }
  MetadataStore& store() { return store_; }
  LogRepair& repair() { return repair_; }

 private:
  env::Task<void> WriteCheckpoint(std::optional<LogRepair::Checkpoint> checkpoint);

  // Returns `state`, with the configured static voters filled in if its kraft.version is 0.
  ControlState WithStaticVoters(ControlState state) const;
  kafka::RecordBatchBuilder NewBatch(LeaderEpoch epoch, bool control) const;
  StatusOr<uint64_t> AppendAsLeader(kafka::RecordBatchBuilder& batch, LeaderEpoch epoch);
  int64_t WallTimeMs() const { return options_.clock->WallTimeMs(); }

  const MetadataLogOptions& options_;
  MetadataStore store_;
  LogRepair repair_;
  ControlHistory control_;
};

}  // namespace dohle::metadata
