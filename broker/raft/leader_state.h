// LeaderState holds the state that exists only while a node leads an epoch. It decides which records are
// committed, which voters must be notified of the leader again, and when the voter set may change.
//
// The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <optional>
#include <vector>

#include "broker/raft/replica_tracker.h"
#include "broker/raft/voter_changes.h"

namespace dohle::raft {

class LeaderState {
 public:
  // Begins an epoch at the current end of the log. `config` and `membership` must outlive this object.
  LeaderState(const RaftConfig& config, const Membership& membership, int64_t now_ms);

  // Returns the end of the records that a majority has stored, or nullopt if they do not include a record of
  // this epoch yet. The leader's own log is on disk below `flushed`. The result can be lower than an earlier
  // one, for example after a voter was added.
  std::optional<Offset> Commit(Offset flushed);
  // Returns the voters that need BeginQuorumEpoch again because they have not fetched recently. The list is
  // empty if the previous check was less than half a fetch timeout ago.
  std::vector<NodeId> TakeSilentVoters(int64_t now_ms);
  // Starts `change` if it is valid and the previous change is known to be committed. Returns
  // kRequestTimedOut while a change is in progress or no record of this epoch is committed.
  VoterChangeDecision ChangeVoters(const VoterChange& change, Offset high_watermark, int64_t now_ms);

  // Replaces the fetch timeout from which the time for check-quorum is derived.
  void SetFetchTimeout(int64_t timeout_ms) { replicas_.SetTimeout(CheckQuorumMs(timeout_ms)); }

  // Returns the next time at which the leader must check its majority, the silent voters or the voter change.
  int64_t deadline_ms() const;
  // Returns the offset of the first record of this epoch.
  Offset epoch_start() const { return epoch_start_; }
  // Returns whether a record of this epoch is committed, which also commits all earlier records. Until then
  // the high watermark must not be reported, because an earlier leader may have reported a larger one.
  bool established() const { return established_; }
  ReplicaTracker& replicas() { return replicas_; }
  const ReplicaTracker& replicas() const { return replicas_; }
  VoterChanges& changes() { return changes_; }

 private:
  // Like Kafka, the leader allows 1.5 times the fetch timeout for slow networks and disks.
  static int64_t CheckQuorumMs(int64_t fetch_timeout_ms) { return fetch_timeout_ms * 3 / 2; }
  int64_t silence_ms() const { return config_.timeouts.fetch_timeout_ms / 2; }

  const RaftConfig& config_;
  const Membership& membership_;
  const Offset epoch_start_;
  ReplicaTracker replicas_;
  VoterChanges changes_;
  int64_t next_silence_check_ms_;
  bool established_ = false;
};

}  // namespace dohle::raft
