// Raft implements one replica of the KRaft quorum as a pure state machine (KIP-595, with voter changes from
// KIP-853 and pre-votes from KIP-996). It uses no clock, disk or network, and its randomness comes from a
// seed. The caller, called the driver, passes in inputs and requests. Each call updates the state and returns
// a list of effects, such as persist, send, append and truncate, which the driver must perform.
//
// Voters and observers have the same roles as in Kafka's QuorumState:
//   unattached   The node knows the epoch and may have voted, but does not follow a leader.
//   prospective  The voter is asking whether the others would vote for it (pre-vote).
//   candidate    The voter has started a new epoch and is asking for votes.
//   leader       The node leads until it resigns, loses its majority or learns of a newer epoch.
//   resigned     The node was the leader of this epoch, and is telling the voters that it has resigned.
//   follower     The node fetches from a known leader.
//
// Safety depends on the driver following these rules:
//   - It performs effects in order, and syncs a PersistElection to disk before it performs the next effect.
//   - It sends a response only after it has performed the effects that were returned with that response.
//   - On a follower, it flushes the fetched records before the next fetch, because the fetch offset
//     acknowledges them. An observer that cannot become a voter acknowledges nothing and need not wait.
//
// The class is not thread-safe. It must be used on the lane of the metadata log. All times are milliseconds
// on a monotonic clock.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "broker/raft/election.h"
#include "broker/raft/log_view.h"
#include "broker/raft/messages.h"
#include "broker/raft/replica_tracker.h"
#include "broker/raft/rules.h"
#include "broker/raft/types.h"

namespace dohle::raft {

// ---- Inputs, which the driver passes to Raft::Step()

// The log has been recovered. This must be the first input, and it must be passed only once.
struct Started {};
// The time that deadline_ms() returned has been reached.
struct TimerExpired {};
// Records were appended to the local log, either as the leader or as a follower. They may not be on disk yet.
struct Appended {
  OffsetAndEpoch log_end;
};
// All records below `offset` are on disk.
struct Flushed {
  Offset offset;
};
// The log was truncated as TruncateTo requested, or was replaced by a fetched snapshot.
struct Truncated {
  OffsetAndEpoch log_end;
};
// The latest voter set in the log has changed, because a voters record was appended or truncated, or because
// a snapshot was installed.
struct VotersChanged {
  VoterSet voters;
  // The offset of the voters record, or kNoOffset if the voters come from a snapshot or from the
  // configuration.
  Offset offset = kNoOffset;
  int16_t kraft_version = 1;
};
// A voter has responded to `request`, which was sent for a SendVote effect. The error kUnsupportedVersion
// means that the voter does not support pre-votes (KIP-996).
struct VoteResponseReceived {
  ReplicaKey from;
  VoteRequest request;
  VoteResponse response;
};
struct BeginQuorumEpochResponseReceived {
  ReplicaKey from;
  QuorumEpochResponse response;
};
struct EndQuorumEpochResponseReceived {
  ReplicaKey from;
  QuorumEpochResponse response;
};
// A fetch response has arrived. The driver may append its records only after an AcceptRecords effect. `from`
// is kNoNode if the response came from a bootstrap server with an unknown id. The driver must discard the
// response instead if the log no longer ends at the fetch offset.
struct FetchResponseReceived {
  NodeId from;
  FetchResponse response;
};
// A chunk of the snapshot that FetchSnapshot requested has arrived, or an error instead of it. Each chunk
// shows that the leader is alive and resets the fetch timeout.
struct FetchSnapshotResponseReceived {
  NodeId from;
  RaftError error = RaftError::kNone;
  KnownLeader leader;
};
// A request to the node `to` failed or timed out. The state machine may send it again after a backoff.
struct RequestFailed {
  NodeId to;
};
// The process of node `id` is known to be dead, because its connections were reset and new ones are refused.
// If that node was the leader, a follower starts an election without waiting for the fetch timeout.
struct PeerDied {
  NodeId id;
};
// This node is shutting down. A leader resigns with EndQuorumEpoch, and the node starts no further elections.
struct Resign {};
// The leader currently cannot append to its log. It resigns, and may run again after an election timeout.
struct StepDown {};

using Input =
    std::variant<Started, TimerExpired, Appended, Flushed, Truncated, VotersChanged, VoteResponseReceived,
                 BeginQuorumEpochResponseReceived, EndQuorumEpochResponseReceived, FetchResponseReceived,
                 FetchSnapshotResponseReceived, RequestFailed, PeerDied, Resign, StepDown>;

// ---- Effects, which the driver must perform

// Write `state` to the file `quorum-state`, and sync it before performing any later effect.
struct PersistElection {
  ElectionState state;
};
// This node is now the leader of `epoch`. An AppendLeaderChange effect follows.
struct BecomeLeader {
  LeaderEpoch epoch;
};
// This node is not the leader of `epoch`. `leader` is the new leader, or kNoNode if none is known. The driver
// must notify callers that wait for an uncommitted write that its outcome is unknown.
struct LeaderChanged {
  NodeId leader;
  LeaderEpoch epoch;
};
// Append a control batch with a LeaderChange record in `epoch`. If `with_voters` is true, add KRaftVersion
// and KRaftVoters records for voters(). That is needed for the first leader of a newly formatted cluster, and
// for a leader whose endpoints have changed (KIP-853).
//
// Afterwards, pass VotersChanged (only if `with_voters` is true), Appended and Flushed. If the append fails,
// pass StepDown, and VotersChanged with the voter set that the log contains.
struct AppendLeaderChange {
  LeaderEpoch epoch;
  std::vector<NodeId> voters;
  std::vector<NodeId> granting_voters;
  bool with_voters = false;
};
// Append a control batch with a KRaftVoters record, then pass VotersChanged, Appended and Flushed.
struct AppendVoters {
  VoterSet voters;
  std::optional<int16_t> kraft_version;  // If set, a KRaftVersion record precedes the voters record.
};
// All records below `offset` are committed.
struct AdvanceHighWatermark {
  Offset offset;
};
// The next three effects send `request` to the voter `to`, whose endpoints are in voters(). Report the
// outcome with the matching response input or with RequestFailed.
struct SendVote {
  ReplicaKey to;
  VoteRequest request;
};
struct SendBeginQuorumEpoch {
  ReplicaKey to;
  BeginQuorumEpochRequest request;
};
struct SendEndQuorumEpoch {
  ReplicaKey to;
  EndQuorumEpochRequest request;
};
// Append the records of the fetch response that was just passed in, then pass Appended and Flushed.
struct AcceptRecords {};
// Truncate the log to `offset`, which is never below the high watermark. Then pass Truncated, and also
// VotersChanged if a voters record was removed.
struct TruncateTo {
  Offset offset;
};
// Fetch the snapshot `id` from the leader, and replace the log with an empty one that starts at the end of
// the snapshot. Then pass Truncated and VotersChanged.
struct FetchSnapshot {
  OffsetAndEpoch id;
};
// The change that AddVoter(), RemoveVoter(), UpdateVoter() or RaiseKraftVersion() started has ended. `error`
// is kNone on success, kNotLeaderOrFollower if this node lost its leadership, and kRequestTimedOut if the
// change was not committed within the request timeout. After an error, the change may still be committed.
struct VoterChangeDone {
  RaftError error = RaftError::kNone;
};
using Effect = std::variant<PersistElection, BecomeLeader, LeaderChanged, AppendLeaderChange, AppendVoters,
                            AdvanceHighWatermark, SendVote, SendBeginQuorumEpoch, SendEndQuorumEpoch,
                            AcceptRecords, TruncateTo, FetchSnapshot, VoterChangeDone>;
using Effects = std::vector<Effect>;

// The result of handling a request.
template <typename Response>
struct ResponseWithEffects {
  Response response;
  Effects effects;  // The driver must perform these before it sends the response.
};

struct RaftConfig {
  // The identity of this node.
  ReplicaKey local;
  VoterSet voters;
  // False if `voters` comes from the bootstrap snapshot that `storage format` wrote.
  bool voters_in_log = true;
  // With kraft.version 0, the voter set is static and cannot change until the version is raised.
  int16_t kraft_version = 1;
  ElectionState persisted;  // The content of the file `quorum-state`.
  // The controller endpoints of this node. The list is empty for a node that cannot become a voter.
  std::vector<VoterEndpoint> local_endpoints;
  bool auto_join = false;        // controller.quorum.auto.join.enable
  const LogView* log = nullptr;  // The log must outlive the Raft object.
  uint64_t random_seed = 0;
  int64_t election_timeout_ms = 1000;      // controller.quorum.election.timeout.ms
  int64_t election_backoff_max_ms = 1000;  // controller.quorum.election.backoff.max.ms
  int64_t fetch_timeout_ms = 2000;         // controller.quorum.fetch.timeout.ms
  int64_t request_timeout_ms = 2000;       // controller.quorum.request.timeout.ms
  int64_t retry_backoff_ms = 20;           // controller.quorum.retry.backoff.ms
  RaftRules rules;                         // Only tests change the rules.
};

class Raft {
 public:
  // Creates the state machine. Returns kFailedPrecondition if the persisted epoch is older than the last
  // epoch in the log.
  static StatusOr<Raft> Create(RaftConfig config);
  Raft(Raft&& other) noexcept;
  Raft& operator=(Raft&& other) noexcept;
  ~Raft();

  // Applies `input` and returns the effects that the driver must perform.
  Effects Step(const Input& input, int64_t now_ms);

  // ---- Handlers for requests from other nodes. The leader also uses fetches to verify that it still has a
  // majority (check-quorum).
  ResponseWithEffects<VoteResponse> Vote(const VoteRequest& request, int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                            int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                          int64_t now_ms);
  ResponseWithEffects<FetchDecision> Fetch(const FetchRequest& request, int64_t now_ms);
  // Returns a decision without an error if this node may serve the FetchSnapshot request. It does not check
  // that the snapshot exists. The request counts as contact with the replica for check-quorum.
  FetchDecision ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms);

  // ---- Changes of the voter set (KIP-853). Only the leader accepts them, and only one at a time. If the
  // response is kNone, the change has started, and a VoterChangeDone effect reports its outcome. Otherwise
  // nothing was changed. Before AddVoter(), the driver must check that the new voter is reachable.
  ResponseWithEffects<RaftError> AddVoter(const Voter& voter, int64_t now_ms);
  ResponseWithEffects<RaftError> RemoveVoter(const ReplicaKey& voter, int64_t now_ms);
  // Updates the endpoints and supported versions of a voter. With kraft.version 0 nothing is written to the
  // log, and the leader only remembers the details for RaiseKraftVersion().
  ResponseWithEffects<RaftError> UpdateVoter(const Voter& voter, int64_t now_ms);
  // Upgrades from kraft.version 0 (static voters) to 1 (voters stored in the log). Every other voter must
  // first have reported to this leader through UpdateVoter(), or the response is kVoterNotFound. The response
  // is kUnsupportedVersion if a voter does not support `level`, or if `level` is not a valid upgrade. If
  // `validate_only` is true, only the checks are performed.
  ResponseWithEffects<RaftError> RaiseKraftVersion(int16_t level, bool validate_only, int64_t now_ms);

  // A request that a follower sends to the leader to change its own entry in the voter set (KIP-853):
  //   - kUpdate: The voter's endpoints or supported versions differ from the stored ones. With kraft.version
  //     0, a voter sends this to every new leader.
  //   - kAdd: An observer with `auto_join` asks to become a voter.
  //   - kRemove: An observer with `auto_join` first removes a voter that has the same node id but another
  //     directory id, because that directory is lost.
  struct SelfVoterChange {
    enum class Kind : uint8_t { kUpdate, kAdd, kRemove };
    Kind kind = Kind::kUpdate;
    Voter voter;
  };
  // Returns the request that the driver should send to the leader now, if any. The request is returned again
  // after each fetch timeout for as long as it is still needed.
  std::optional<SelfVoterChange> TakeSelfVoterChange(int64_t now_ms);
  // Reports that the leader of `epoch` has accepted this node's kUpdate request or does not need it.
  void OnSelfUpdateAccepted(LeaderEpoch epoch);

  // Returns the time at which the driver must pass TimerExpired, or INT64_MAX if no timer is pending.
  int64_t deadline_ms() const;
  // The node from which the driver should currently fetch.
  struct FetchTarget {
    // A fetch from a bootstrap server only serves to discover the leader.
    enum class Kind : uint8_t { kNoTarget, kLeader, kBootstrapServer };
    Kind kind = Kind::kNoTarget;
    NodeId leader = kNoNode;
    LeaderEpoch epoch{0};
    std::vector<VoterEndpoint> endpoints;  // The endpoints of the leader.

    friend bool operator==(const FetchTarget&, const FetchTarget&) = default;
  };
  FetchTarget fetch_target() const;

  Role role() const;
  bool is_leader() const { return role() == Role::kLeader; }
  bool is_voter() const;
  LeaderEpoch epoch() const;
  // Returns the current leader, or kNoNode if none is known.
  NodeId leader_id() const;
  // Returns the first offset of the current epoch if this node is the leader, and kNoOffset otherwise.
  Offset epoch_start_offset() const;
  // Returns the high watermark, or kNoOffset until one is known.
  Offset high_watermark() const;
  const VoterSet& voters() const;
  const ElectionState& election() const;
  // Return the replication progress of the voters and of the observers. The lists are empty unless this node
  // is the leader.
  std::vector<ReplicaProgress> Voters(int64_t now_ms) const;
  std::vector<ReplicaProgress> Observers(int64_t now_ms) const;

 private:
  class Machine;
  explicit Raft(std::unique_ptr<Machine> machine);
  std::unique_ptr<Machine> machine_;
};

}  // namespace dohle::raft
