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
// Raft itself performs the transitions between roles and emits all effects. Its members hold the state of
// each role and make the decisions that need no transition. The scenarios in testdata/ show the protocol at
// work.
//
// The class is not thread-safe. It must be used on the lane of the metadata log. All times are milliseconds
// on a monotonic clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "broker/raft/candidate_state.h"
#include "broker/raft/config.h"
#include "broker/raft/election.h"
#include "broker/raft/election_delays.h"
#include "broker/raft/follower_state.h"
#include "broker/raft/leader_state.h"
#include "broker/raft/message_validator.h"
#include "broker/raft/messages.h"
#include "broker/raft/own_voter_entry.h"
#include "broker/raft/pending_requests.h"
#include "broker/raft/restart_wait.h"

namespace dohle::raft {

// ---- Inputs, which the driver passes to Raft::Step()

// The log has been recovered. This must be the first input, and it must be passed only once.
struct Started {
  int64_t wait_for_all_voters_ms = 0;  // See restart_wait.h.
};
// The time that deadline_ms() returned has been reached.
struct TimerExpired {};
// Records were appended to the local log, either as the leader or as a follower. They may not be on disk yet.
struct Appended {};
// All records below `offset` are on disk.
struct Flushed {
  Offset offset;
};
// The log was truncated as TruncateTo requested, or was replaced by a fetched snapshot.
struct Truncated {};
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
// Node `id` has failed: it refuses connections, or its pings have stopped. If that node was the leader, a
// follower starts an election without waiting for the fetch timeout. A false report does not affect safety.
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
// Append the records of the fetch response that was just passed in, then pass VotersChanged for each voter
// set among them, Appended and Flushed.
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
// The change that ChangeVoters() started has ended. `error` is kNone on success, kNotLeaderOrFollower if this
// node lost its leadership, and kRequestTimedOut if the change was not committed within the request timeout.
// After an error, the change may still be committed.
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

class Raft {
 public:
  explicit Raft(RaftConfig config);
  Raft(const Raft&) = delete;

  // Applies `input` and returns the effects that the driver must perform.
  Effects Step(const Input& input, int64_t now_ms);

  // ---- Handlers for requests from other nodes. The leader also uses fetches to verify that it still has a
  // majority (check-quorum).
  ResponseWithEffects<VoteResponse> Vote(const VoteRequest& request, int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                            int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                          int64_t now_ms);
  ResponseWithEffects<FetchResponse> Fetch(const FetchRequest& request, int64_t now_ms);
  // Returns a response without an error if this node may serve the FetchSnapshot request. It does not check
  // that the snapshot exists. The request counts as contact with the replica for check-quorum.
  FetchResponse ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms);
  // Changes the voter set (KIP-853). Only the leader accepts changes, and only one at a time. If the response
  // is kNone, the change has started, and a VoterChangeDone effect reports its outcome. Otherwise nothing was
  // changed. The next change is refused until that effect has been returned.
  ResponseWithEffects<RaftError> ChangeVoters(const VoterChange& change, int64_t now_ms);

  // Returns the request with which this follower should now ask the leader to change its own entry in the
  // voter set, if any. See own_voter_entry.h.
  std::optional<VoterChange> TakeOwnVoterChange(int64_t now_ms);
  // Reports that the leader of `leader_epoch` has accepted this node's UpdateVoterRequest or does not need
  // it.
  void OnOwnUpdateAccepted(LeaderEpoch leader_epoch);

  // Returns the time at which the driver must pass TimerExpired, or INT64_MAX if no timer is pending.
  int64_t deadline_ms() const;
  FetchTarget fetch_target() const;
  Role role() const;
  bool is_leader() const { return leading() != nullptr; }
  bool is_voter() const { return membership_.is_voter(); }
  LeaderEpoch epoch() const { return election_.epoch; }
  // Returns the current leader, or kNoNode if none is known.
  NodeId leader_id() const { return role() == Role::kResigned ? kNoNode : election_.leader_id; }
  // Returns kNone if this node is the leader of the epoch `expected`, and otherwise the reason why it is not.
  RaftError CheckLeadership(LeaderEpoch expected) const;
  // Returns the first offset of the current epoch if this node is the leader, and kNoOffset otherwise.
  Offset epoch_start_offset() const { return is_leader() ? leading()->epoch_start() : kNoOffset; }
  // Returns the high watermark, or kNoOffset until one is known. It never decreases.
  Offset high_watermark() const { return high_watermark_; }
  const VoterSet& voters() const { return membership_.voters(); }
  const ElectionState& election() const { return election_; }
  // These methods return the replication progress of the voters and of the observers. The lists are empty
  // unless this node is the leader.
  std::vector<ReplicaProgress> Voters(int64_t now_ms) const;
  std::vector<ReplicaProgress> Observers(int64_t now_ms) const;

 private:
  struct Unattached {};
  struct Resigned {
    std::vector<ReplicaKey> successors;  // The preferred next leaders.
  };

  // Each of these returns the state of a role, or null in other roles. A transition invalidates the pointer.
  LeaderState* leading() { return std::get_if<LeaderState>(&state_); }
  const LeaderState* leading() const { return std::get_if<LeaderState>(&state_); }
  FollowerState* following() { return std::get_if<FollowerState>(&state_); }
  const FollowerState* following() const { return std::get_if<FollowerState>(&state_); }
  CandidateState* campaigning() { return std::get_if<CandidateState>(&state_); }

  bool knows_leader() const { return election_.leader_id != kNoNode; }
  bool leaderless() const { return leader_lost_ || !knows_leader(); }
  bool has_fetched() const { return following() != nullptr && following()->has_fetched(); }
  bool may_elect() const { return (is_voter() || addressed_as_voter_) && !stopping_; }
  OffsetAndEpoch log_end() const { return config_.log->End(); }
  // Returns the leader and epoch that this node reports to other nodes.
  KnownLeader AdvertisedLeader() const;

  int64_t StaggeredDelayMs() { return delays_.StaggeredDelayMs(voters(), election_.leader_id); }
  void BringDeadlineForward(int64_t delay_ms) {
    role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + delay_ms);
  }
  void RestartFetchTimer() {
    role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + config_.timeouts.fetch_timeout_ms;
  }

  // ---- Transitions between roles
  // Discards the state and the requests of the current role, and creates the state of the next one.
  template <typename State, typename... Args>
  void Enter(Args&&... args);
  void BecomeUnattached(LeaderEpoch new_epoch, NodeId leader);
  void BecomeFollower(KnownLeader leader);
  void BecomeProspective();
  void LosePreVote();
  void BecomeCandidate();
  // Moves on to the next role if the current election or pre-vote round is won or lost.
  void AdvanceElectionIfDecided();
  void BecomeLeader();
  void BecomeResigned();
  void VoteFor(const ReplicaKey& candidate);
  // Updates the epoch and the role from the leader that another node reported. Returns false if the report
  // contradicts what this node knows, because an epoch has at most one leader.
  bool LearnLeader(const KnownLeader& leader);
  // Brings the next election forward, because this follower's leader has resigned or died.
  void OnLeaderLost();
  // Handles a message from the leader of this epoch, which disproves any earlier sign that it had failed.
  void OnLeaderAlive();

  // ---- Effects
  // Replaces the election state, and emits PersistElection if it changed.
  void AdoptElection(ElectionState election);
  void ReportLeader();
  void RaiseHighWatermark(Offset offset);  // A lower offset is ignored.
  // Commits what a majority has stored. The leader resigns if that includes its own removal.
  void CommitAsLeader();
  void EndVoterChange(RaftError error);
  void SendToAll();
  // Checks the invariants of the current role, sends the requests that are due, and returns all effects.
  Effects FinishStep();

  // ---- Inputs
  void On(const Started& started);
  void On(const TimerExpired&);
  void On(const Appended&);
  void On(const Flushed& flushed);
  void On(const Truncated&);
  void On(const VotersChanged& changed);
  void On(const RequestFailed& failed);
  void On(const PeerDied& peer);
  void On(const Resign&);
  void On(const StepDown&);
  void On(const VoteResponseReceived& received);
  void On(const BeginQuorumEpochResponseReceived& received);
  void On(const EndQuorumEpochResponseReceived& received);
  void On(const FetchResponseReceived& received);
  void On(const FetchSnapshotResponseReceived& received);
  // Applies the leader and epoch that every response carries. Returns false if the response is an error or
  // belongs to another epoch, so that the rest of it must be ignored.
  bool ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader);
  void OnFetched();

  // ---- Requests
  VoteResponse DecideVote(const VoteRequest& request);
  // Schedules an election if this node is not a voter, but has rejected a candidate with an older log that
  // regards it as one. See `addressed_as_voter_`.
  void ScheduleElectionAsRemovedVoter(const VoteRequest& refused);
  // Starts an election at once if this node has rejected an older log while the voters wait for each other.
  void ScheduleElectionAfterRestart(const VoteRequest& refused);
  // Validates the claim of a BeginQuorumEpoch or EndQuorumEpoch request, and follows `leader` if it is valid.
  RaftError LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& recipient);
  // Returns the fields that the responses to Fetch and FetchSnapshot have in common.
  FetchResponse LeaderResponse(RaftError error) const;

  const RaftConfig config_;
  Membership membership_{config_};
  MessageValidator validator_{config_, membership_};
  OwnVoterEntry own_entry_{config_, membership_};
  ElectionDelays delays_{config_.local.id, config_.timeouts, config_.random_seed};
  PendingRequests requests_{config_.timeouts.retry_backoff_ms};
  RestartWait restart_wait_;
  std::variant<Unattached, CandidateState, LeaderState, Resigned, FollowerState> state_;

  ElectionState election_ = config_.persisted;
  std::vector<VoterEndpoint> leader_endpoints_;
  // The leader and epoch that the driver was last notified of.
  std::pair<NodeId, LeaderEpoch> reported_{kNoNode, LeaderEpoch(0)};
  // True if the last leader is known to have resigned or died, so that an election need not wait for a
  // timeout.
  bool leader_lost_ = false;
  // True if this node must run for election although its own log has removed it from the voter set. Voters
  // that lack the removal record need this node's vote, but cannot get it, because its log is ahead of theirs
  // (Ongaro's dissertation, section 4.2.2).
  bool addressed_as_voter_ = false;
  bool stopping_ = false;
  // The time at which the election timeout or fetch timeout of the current role expires.
  int64_t role_deadline_ms_ = INT64_MAX;
  // After a StepDown, this node starts no election before this time. That gives voters that can still write a
  // chance to become the leader.
  int64_t next_election_allowed_ms_ = 0;
  Offset flushed_{0};
  Offset high_watermark_ = kNoOffset;

  // The time of the current call, and the effects that it has produced so far.
  int64_t now_ms_ = 0;
  Effects effects_;
};

}  // namespace dohle::raft
