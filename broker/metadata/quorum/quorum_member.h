// QuorumMember is the driver of the Raft state machine (raft::Raft) on a voter or an observer. It performs the
// state machine's effects in order and runs its timers. QuorumLog does the work on the disk, and a
// QuorumHandler interprets the metadata records.
//
// All state is guarded by lane(), and methods must be called inside that lane unless documented
// otherwise. Requests and timers run on the log's executor.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "broker/metadata/quorum/quorum_log.h"
#include "broker/metadata/quorum/quorum_peers.h"
#include "broker/metadata/quorum/waiting_fetches.h"
#include "broker/metadata/quorum/wire_format.h"
#include "broker/raft/raft.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/lane.h"
#include "lib/env/running_tasks.h"

namespace dohle::metadata {

// Receives the events of a QuorumMember. All methods are called inside the member's lane.
class QuorumHandler {
 public:
  virtual ~QuorumHandler() = default;
  // Called when this node has become the leader and has appended its LeaderChange record. The handler adds
  // the effects of any records that it appends to `effects`.
  virtual Status OnBecomeLeader(raft::Effects* effects) = 0;
  // Called when another node is the leader, or when no leader is known. `led` is true if this node was the
  // leader until now.
  virtual void OnLeaderChange(raft::KnownLeader leader, bool led) = 0;
  // Called when the high watermark has advanced.
  virtual void OnHighWatermark() = 0;
  // Called when this node, as the leader, has appended a control batch that changes the voters.
  virtual void OnControlAppended() = 0;
  // Called when the log has been restarted at the end of a fetched snapshot. `replay` holds the snapshot's
  // state.
  virtual void OnSnapshotFetched(LogReplay replay) = 0;
  // Called at the end of every Perform(), because the QuorumDescription may have changed. One Perform() can
  // include several steps of the state machine.
  virtual void OnStepped() = 0;
  // Called once when the member fails permanently.
  virtual void OnFailure(const Status& status) = 0;
};

// Passes the records of a Fetch response to Perform(), and returns the outcome to the caller.
struct FetchedRecords {
  std::string_view records;
  std::optional<raft::OffsetAndEpoch> snapshot;  // Output: a snapshot that must be fetched first.
  bool append_failed = false;  // Output: true if the log could not be appended to or truncated.
};

class QuorumMember {
 public:
  using Signal = std::shared_ptr<env::OneShot<bool>>;
  using VoterChangeResult = std::shared_ptr<env::OneShot<raft::RaftError>>;

  // All arguments must outlive this object.
  QuorumMember(const MetadataLogOptions& options, QuorumLog& log, QuorumHandler& handler);

  // ---- Methods that may be called outside the lane
  env::Lane& lane() { return lane_; }
  env::RunningTasks& tasks() { return tasks_; }
  const QuorumNames& names() const { return names_; }
  const MetadataLogOptions& options() const { return options_; }
  // Returns null if the options have no transport.
  QuorumPeers* peers() { return peers_.get(); }
  raft::ReplicaKey local() const { return {options_.node_id, options_.directory_id}; }
  // Returns the time on the monotonic clock.
  int64_t NowMs() const { return options_.clock->Now().nanoseconds() / 1'000'000; }
  // This event is signalled when the fetch target changes, and when the member stops or fails.
  env::AutoResetEvent& fetch_event() { return fetch_event_; }

  // ---- Methods that must be called outside the lane, in this order
  // Creates the state machine. The log must be open, and its control state must be restored.
  Status CreateRaft();
  // Starts the task that delivers timeouts to the state machine until Stop() is called.
  void StartTimers() { env::Spawn(*options_.executor, TimerLoop(tasks_.Take())); }
  // Resigns if this node leads a quorum of several voters, and signals all background tasks to end. It waits
  // only briefly for the other voters. It may be called only once.
  env::Task<void> Stop();

  // ---- Driving the state machine
  raft::Raft& raft() { return *raft_; }
  QuorumLog& log() { return log_; }
  // Performs `effects` in order. Returns an error if the member has failed, and the handler has then already
  // been notified. `fetched` is required for the effects of a Fetch response. A full disk is not an error,
  // but the effects that need the disk are skipped. Storing the election state, appending fetched records and
  // truncating the log are retried later. A new leader that cannot write steps down, and a voter change that
  // cannot be appended times out.
  env::Task<Status> Perform(raft::Effects effects, FetchedRecords* fetched = nullptr);
  // Passes `input` to the state machine immediately, and returns the task that performs the effects.
  env::Task<Status> Step(const raft::Input& input) { return Perform(raft_->Step(input, NowMs())); }
  // Writes the election state to `quorum-state` if the file is out of date, and returns whether the file is
  // now current. A vote must not be sent before it is stored, because the node could otherwise vote for
  // another candidate in the same epoch after a restart.
  env::Task<bool> StoreElection();
  // Returns the current leader with its endpoints.
  raft::KnownLeader Leader() const;
  // Returns the high watermark of the current leader, or nullopt if it is unknown. It may be beyond the end
  // of the local log.
  std::optional<Offset> LeaderHighWatermark() const;

  // ---- Methods for the leader
  // Appends `records` as one batch, adds the resulting effects to `effects`, and returns the number of bytes
  // appended. `idle` is true for a batch that contains only a NoOp record. The commit of such a batch does
  // not end the fetches that are waiting, which saves a round trip while the cluster is idle. The fetching
  // nodes learn the new high watermark from their next response instead.
  StatusOr<uint64_t> AppendRecords(const EncodedRecords& records, int64_t wall_time_ms, bool idle,
                                   raft::Effects* effects);
  WaitingFetches& waiting_fetches() { return waiting_fetches_; }
  // Returns a signal that receives the result of the voter change that Raft::ChangeVoters() has just accepted.
  // It must be called before the effects of that call are performed, because they may contain the result.
  // Stop() sets a pending signal to kBrokerNotAvailable. Fail() does not set the signal, so the caller must
  // wait with a timeout.
  VoterChangeResult AwaitVoterChange();

  // ---- Methods for followers
  // Registers the fetch that is in progress. `fetch` is set to false if the fetch target changes or the
  // member stops.
  void set_fetch_in_progress(Signal fetch) { fetch_in_progress_ = std::move(fetch); }
  // Passes a Fetch response from the node `from` to the state machine, and performs the effects.
  env::Task<Status> OnFetchResponse(NodeId from, raft::FetchResponse response, FetchedRecords* fetched);
  // Resets the control state and the state machine after the log has been restarted at the end of a snapshot.
  // `replay` holds the snapshot's state.
  env::Task<Status> OnSnapshotInstalled(LogReplay replay);
  // Returns whether the leader has accepted this node's log, and the log has all committed records.
  bool IsCaughtUp() const;
  // Lets a node that abstains take part in elections again. See LogRepair::Finish() for the precondition.
  env::Task<void> EndAbstention();

  // ---- Failures
  // Marks the member as permanently failed and notifies the handler. Only the first call has an effect.
  void Fail(const Status& status);
  // Returns the argument of that call, or OK.
  const Status& failure() const { return failure_; }
  bool failed() const { return !failure_.ok(); }
  // Returns whether the member has stopped or failed.
  bool ended() const { return stopping_ || failed(); }
  // Logs that a write failed because the disk is full or read-only. The message is rate-limited.
  void LogDiskFull(const Status& status);

 private:
  using Hold = env::RunningTasks::Hold;

  // Passes `input` to the state machine, and adds the resulting effects to `queue`.
  void Enqueue(const raft::Input& input, raft::Effects* queue);
  Status PerformWithoutWaiting(const raft::Effect& effect, FetchedRecords* fetched, raft::Effects* queue);
  void OnLeaderChanged(const raft::LeaderChanged& changed);
  Status BeginToLead(const raft::AppendLeaderChange& change, raft::Effects* queue);
  Status AppendVoters(const raft::AppendVoters& change, raft::Effects* queue);
  void OnAppendedAsLeader(Offset offset, bool idle, raft::Effects* queue);
  Status AppendFetched(FetchedRecords* fetched, raft::Effects* queue);
  env::Task<Status> Truncate(Offset offset, FetchedRecords* fetched, raft::Effects* queue);
  void HandleDiskError(const Status& status);
  void WakeFetches();
  env::Task<void> TimerLoop(Hold);
  template <typename Send>
  void SpawnRequest(const Send& send);
  template <typename Send>
  env::Task<void> SendRequest(Send send, env::Endpoint to, Hold);

  const MetadataLogOptions& options_;
  QuorumLog& log_;
  QuorumHandler& handler_;
  const QuorumNames names_;
  std::unique_ptr<QuorumPeers> peers_;
  env::RunningTasks tasks_;
  env::AutoResetEvent timer_event_;
  env::AutoResetEvent fetch_event_;
  env::Lane lane_;

  // The members below are guarded by the lane.
  std::optional<raft::Raft> raft_;
  std::optional<raft::ElectionState> unstored_;  // The newest election state, if it is not on disk yet.
  Status failure_;
  bool stopping_ = false;
  bool leading_ = false;  // True from the effect BecomeLeader until the next LeaderChanged.
  int64_t disk_full_logged_ms_ = INT64_MIN / 2;
  int64_t timer_due_ms_ = INT64_MAX;
  WaitingFetches waiting_fetches_;
  VoterChangeResult voter_change_;
  int resignations_in_flight_ = 0;  // The number of EndQuorumEpoch requests without an outcome.
  Signal resignations_sent_;
  raft::FetchTarget fetch_target_;
  Signal fetch_in_progress_;
  // The last Fetch response that had a high watermark. It is only valid for its leader and epoch.
  std::optional<raft::FetchResponse> last_response_;
};

}  // namespace dohle::metadata
