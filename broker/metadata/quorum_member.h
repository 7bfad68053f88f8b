// QuorumMember connects the Raft state machine (raft::Raft) to the disk, the network and the clock, for a
// voter or an observer. It executes the state machine's effects, runs its timers and sends its requests. A
// QuorumHandler interprets the metadata records.
//
// All state is guarded by lane(). Methods whose names end in `InLane`, and those in the section marked below,
// must be called inside that lane. Requests and timers run on the log's executor.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/control_history.h"
#include "broker/metadata/log_repair.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/metadata_store.h"
#include "broker/metadata/quorum_messages.h"
#include "broker/metadata/quorum_peers.h"
#include "lib/env/doorbell.h"
#include "lib/env/lane.h"
#include "lib/env/one_shot.h"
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
  // Called after every step of the state machine, because the QuorumDescription may have changed.
  virtual void OnStepped() = 0;
  // Called once when the member fails permanently.
  virtual void OnFailure(const Status& status) = 0;
};

// Passes the records of a Fetch response to Perform(), and returns the outcome to the caller.
struct Fetched {
  std::string_view records;
  std::optional<raft::OffsetAndEpoch> snapshot;  // Output: a snapshot that must be fetched first.
  bool append_failed = false;  // Output: true if the log could not be appended to or truncated.
};

class QuorumMember {
 public:
  // `options` and `handler` must outlive this object.
  QuorumMember(const MetadataLogOptions& options, QuorumHandler& handler);
  ~QuorumMember();

  env::Lane& lane() { return lane_; }
  env::RunningTasks& tasks() { return tasks_; }
  MetadataStore& store() { return store_; }
  LogRepair& repair() { return repair_; }
  ControlHistory& control() { return control_; }
  raft::Raft& raft() { return *raft_; }
  const QuorumNames& names() const { return names_; }
  const MetadataLogOptions& options() const { return options_; }
  // Returns null if the options have no transport.
  QuorumPeers* peers() { return peers_.get(); }
  raft::ReplicaKey local() const { return {options_.node_id, options_.directory_id}; }
  // Returns the time on the monotonic clock.
  int64_t NowMs() const { return options_.clock->Now().nanoseconds() / 1'000'000; }
  // Returns the address of the controller listener among a voter's `endpoints`. It falls back to the first
  // endpoint, and returns nullopt if there is none.
  std::optional<env::Endpoint> EndpointOf(const std::vector<raft::VoterEndpoint>& endpoints) const;
  raft::KnownLeader LeaderInLane() const;
  // Returns the high watermark of the current leader, or nullopt if it is unknown. It may be beyond the end
  // of the local log.
  std::optional<Offset> CommittedInLane() const;
  // Remembers the leader's high watermark. Call it before `response` is passed to the state machine.
  void RecordCommittedInLane(const raft::FetchResponse& response);

  // Creates the state machine. The store must be open, and control() must reflect the contents of the log.
  Status MakeRaft();

  // ---- Methods that must be called inside the lane
  env::Task<Status> Start();
  // Executes `effects` in order. Returns an error if the member has failed, and the handler has then already
  // been notified. A full disk is not an error: effects that need the disk are skipped, and the state machine
  // retries them later.
  env::Task<Status> Perform(raft::Effects effects, Fetched* fetched = nullptr);
  // Writes the election state to `quorum-state` if the file is out of date, and returns whether the file is
  // now current. A vote must not be sent before it is stored, because the node could otherwise vote for
  // another candidate in the same epoch after a restart.
  env::Task<bool> StoreElection();
  // Appends the encoded `batch` as the leader, which fills in its offset and epoch. Adds the resulting
  // effects to `effects`, and returns the number of bytes appended. `idle` is true for a batch that contains
  // only a NoOp record.
  StatusOr<uint64_t> AppendAsLeader(std::string batch, raft::Effects* effects, bool idle = false);
  // Returns whether a fetcher that knows the high watermark `reported` must be informed of `high_watermark`
  // immediately (KIP-1166). If only NoOp batches were committed, the next response reports them.
  bool MustReportHighWatermark(Offset high_watermark, Offset reported) const {
    return std::min(high_watermark, idle_from_) > reported;
  }
  // Resets the control state and the state machine after the log has been restarted at the end of a snapshot.
  // `replay` holds the snapshot's state.
  env::Task<Status> OnSnapshotInstalled(LogReplay replay);
  // Lets this node take part in elections again if a repair has restored all committed records. The log of a
  // controller must be synced.
  env::Task<void> FinishRepairIfCaughtUp();
  // Records how much of the log is committed and synced, so that the next start can recognize damage.
  env::Task<void> RecordCommittedOffset();
  // Returns the kraft.version that is in effect on this node, whether or not it is committed.
  int16_t KraftVersion() const;
  // Returns `state`, with the configured static voters filled in if its kraft.version is 0.
  ControlState WithStaticVoters(ControlState state) const;
  raft::Effects Step(const raft::Input& input) { return raft_->Step(input, NowMs()); }
  bool failed() const { return failed_; }
  bool stopping() const { return stopping_; }
  // Marks the member as permanently failed and notifies the handler.
  void Fail(const Status& status);
  // Logs that a write failed because the disk is full or read-only. The message is rate-limited.
  void LogDiskFull(const Status& status);
  // Wakes the waiting fetches that can now be answered.
  void WakeFetchers();

  // ---- Long polling and lifecycle
  //
  // The state that a waiting fetch already knows. The fetch is woken when either offset is exceeded.
  struct AwaitedPosition {
    Offset log_end;
    Offset high_watermark;
  };
  using Wake = std::shared_ptr<env::OneShot<bool>>;
  // Registers a waiting fetch. The caller waits on the result after it has left the lane.
  Wake AwaitInLane(const AwaitedPosition& awaited);

  // Starts the task that delivers timeouts to the state machine until Stop() is called.
  void StartTimers();
  // Resigns if this node leads a quorum of several voters, and signals all background tasks to end. It waits
  // only briefly for the other voters. It must be called outside the lane.
  env::Task<void> Stop();

  // ---- Methods for the fetch loop
  env::Doorbell& fetch_bell() { return fetch_bell_; }
  // Registers the fetch that is in progress. `fetch` is set to false if the fetch target changes or the
  // member stops.
  void set_fetch_in_progress(Wake fetch) { fetch_in_progress_ = std::move(fetch); }

  // ---- Voter changes
  using VoterChange = std::shared_ptr<env::OneShot<raft::RaftError>>;
  // Returns a signal that receives the result of the voter change in progress (raft::VoterChangeDone).
  VoterChange AwaitVoterChangeInLane();

 private:
  static constexpr std::string_view kModule = "metadata";

  struct Poll {
    AwaitedPosition awaited;
    Wake wake;
  };
  // The high watermark that a leader last reported. It is only valid for that leader and epoch.
  struct ReportedHighWatermark {
    NodeId leader;
    LeaderEpoch epoch;
    Offset committed;
    bool position_accepted = false;  // The leader asked for neither a truncation nor a snapshot.
  };

  static void Append(raft::Effects more, raft::Effects* effects);
  Status PerformAtOnce(const raft::Effect& effect, Fetched* fetched, raft::Effects* more);
  Status BeginToLead(const raft::AppendLeaderChange& change, raft::Effects* more);
  Status AppendLeaderChangeBatch(const raft::AppendLeaderChange& change, raft::Effects* more);
  Status AppendVotersBatch(const raft::AppendVoters& change, raft::Effects* more);
  // Returns the voters for the state machine. During a repair they exclude this node, which then only
  // observes.
  raft::VoterSet EffectiveVoters() const;
  raft::VotersChanged VotersSince(Offset offset) const;
  Status AppendFetched(Fetched* fetched, raft::Effects* more);
  env::Task<Status> Truncate(Offset offset, Fetched* fetched, raft::Effects* more);
  Status TrackControlRecords(const kafka::RecordBatchView& batch, raft::Effects* more);
  void AfterSteps();

  using Hold = env::RunningTasks::Hold;
  env::Task<void> TimerLoop(Hold);
  env::Task<void> SendRequest(raft::SendVote send, env::Endpoint to, Hold);
  env::Task<void> SendRequest(raft::SendBeginQuorumEpoch send, env::Endpoint to, Hold);
  env::Task<void> SendRequest(raft::SendEndQuorumEpoch send, env::Endpoint to, Hold);
  env::Task<void> CloseConnections(Hold);
  // Passes the response of a peer to the state machine. If `input` is empty, the request failed with
  // `status`.
  env::Task<void> OnResponse(NodeId from, std::optional<raft::Input> input, Status status);
  template <typename Send>
  void SpawnRequest(const Send& send);

  const MetadataLogOptions& options_;
  QuorumHandler& handler_;
  QuorumNames names_;
  std::unique_ptr<QuorumPeers> peers_;
  env::RunningTasks tasks_;
  env::Lane lane_;

  // The members below are guarded by the lane.
  MetadataStore store_;
  LogRepair repair_;
  ControlHistory control_;
  std::optional<raft::Raft> raft_;
  std::optional<raft::ElectionState> unstored_;  // The newest election state, if it is not on disk yet.
  int64_t disk_full_logged_ms_ = INT64_MIN / 2;
  bool failed_ = false;
  bool stopping_ = false;
  bool leading_ = false;
  std::optional<ReportedHighWatermark> reported_high_watermark_;
  std::vector<Poll> polls_;
  // On the leader, the offset from which the log contains only NoOp batches.
  Offset idle_from_{INT64_MAX};
  raft::Raft::FetchTarget fetch_target_;
  Wake fetch_in_progress_;
  int64_t timer_due_ms_ = INT64_MAX;
  int end_epochs_in_flight_ = 0;
  Wake end_epochs_done_;
  VoterChange voter_change_;

  env::Doorbell timer_bell_;
  env::Doorbell fetch_bell_;
};

}  // namespace dohle::metadata
