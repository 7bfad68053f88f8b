// The implementation of Raft: the state of one replica of the quorum, and the transitions between its roles.
// This header is private to this directory. raft.h documents the public methods.
//
// The methods are spread over these files:
//   machine.cc           inputs and timers
//   machine_roles.cc     transitions between roles
//   machine_requests.cc  requests from other nodes
//   machine_responses.cc   responses from other nodes
//   machine_voters.cc    changes of the voter set
#pragma once

#include <map>
#include <optional>
#include <set>

#include "broker/raft/chance.h"
#include "broker/raft/epoch_limit.h"
#include "broker/raft/raft.h"

namespace dohle::raft {

class Raft::Machine {
 public:
  explicit Machine(RaftConfig config);

  Effects Step(const Input& input, int64_t now_ms);
  ResponseWithEffects<VoteResponse> Vote(const VoteRequest& request, int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                            int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                          int64_t now_ms);
  ResponseWithEffects<FetchDecision> Fetch(const FetchRequest& request, int64_t now_ms);
  FetchDecision ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms);
  ResponseWithEffects<RaftError> AddVoter(const Voter& voter, int64_t now_ms);
  ResponseWithEffects<RaftError> RemoveVoter(const ReplicaKey& voter, int64_t now_ms);
  ResponseWithEffects<RaftError> UpdateVoter(const Voter& voter, int64_t now_ms);
  ResponseWithEffects<RaftError> RaiseKraftVersion(int16_t level, bool validate_only, int64_t now_ms);
  std::optional<SelfVoterChange> TakeSelfVoterChange(int64_t now_ms);
  void OnSelfUpdateAccepted(LeaderEpoch epoch);

  int64_t deadline_ms() const;
  FetchTarget fetch_target() const;
  Role role() const { return role_; }
  bool is_voter() const { return voters_.Contains(config_.local); }
  LeaderEpoch epoch() const { return election_.epoch; }
  NodeId leader_id() const { return role_ == Role::kResigned ? kNoNode : election_.leader_id; }
  Offset epoch_start_offset() const { return leading_.has_value() ? leading_->epoch_start : kNoOffset; }
  Offset high_watermark() const { return high_watermark_; }
  const VoterSet& voters() const { return voters_; }
  const ElectionState& election() const { return election_; }
  std::vector<ReplicaProgress> DescribeVoters(int64_t now_ms) const;
  std::vector<ReplicaProgress> DescribeObservers(int64_t now_ms) const;

 private:
  // The state that exists only while this node is the leader.
  struct LeaderState {
    Offset epoch_start;
    ReplicaTracker replicas;
    // The next time at which BeginQuorumEpoch is resent to voters that have not fetched recently.
    int64_t begin_quorum_ms = 0;
    // True once a record of this epoch is committed, which also commits all earlier records. Until then the
    // high watermark is not reported, because an earlier leader may have reported a larger one.
    bool established = false;
    // With kraft.version 0, the details that each voter has reported with UpdateRaftVoter. A voter's
    // directory id is zero until the voter has reported.
    VoterSet reported_voters;
  };
  // The retry state of a request that must reach a voter. The current role determines whether the request is
  // Vote, BeginQuorumEpoch or EndQuorumEpoch.
  struct PendingRequest {
    int failures = 0;
    int64_t due_ms = 0;  // The time of the next attempt, or INT64_MAX while the request is in flight.
  };
  // A change of the voter set that is not committed yet.
  struct PendingChange {
    Offset offset = kNoOffset;  // The offset of the record. It is unknown until the driver appends it.
    int64_t deadline_ms = 0;
  };

  // Returns the effects that have accumulated, and clears them.
  Effects Take() { return std::exchange(effects_, {}); }
  bool leads() const { return role_ == Role::kLeader; }
  bool knows_leader() const { return election_.leader_id != kNoNode; }
  bool may_elect() const { return (is_voter() || addressed_as_voter_) && !stopping_; }
  // Returns the number of voters that must agree to elect a leader or to commit a record.
  size_t needed() const;
  OffsetAndEpoch log_end() const { return config_.log->End(); }
  // Returns the leader and epoch that this node reports to other nodes.
  KnownLeader Known() const;
  const std::vector<VoterEndpoint>& EndpointsOf(NodeId id) const;

  // ---- Inputs and timers (machine.cc)
  void Start();
  void OnTimerExpired();
  void OnLeaderTime();
  void On(const Appended& appended);
  void On(const Flushed& flushed);
  void On(const Truncated& truncated);
  void On(const VotersChanged& changed);
  void On(const RequestFailed& failed);
  void On(const PeerDied& gone);
  void On(const StepDown& step_down);
  void OnResign();
  void SendDue();
  void Send(const ReplicaKey& to);
  void SendToAll();

  // ---- Transitions between roles (machine_roles.cc)
  void BecomeUnattached(LeaderEpoch epoch, NodeId leader);
  void BecomeFollower(const KnownLeader& leader);
  void BecomeProspective();
  void BecomeCandidate();
  void BecomeLeader();
  void BecomeResigned(std::vector<ReplicaKey> successors);
  VoterSet InitialReportedVoters() const;
  void ClearRoleState();
  // Moves on to the next role if the current election or pre-vote round is won or lost.
  void AdvanceElectionIfDecided();
  void LosePreVote();
  void LeaderLost();
  // Replaces the election state, and emits PersistElection if it changed.
  void AdoptElection(ElectionState election);
  void ReportLeader();
  // Raises the high watermark to `offset`. A lower offset is ignored.
  void AdvanceTo(Offset offset);
  void UpdateLeaderHighWatermark();
  void UpdateFollowerHighWatermark();
  int64_t RandomElectionTimeoutMs();
  int64_t stagger_ms() const;
  int64_t FastElectionDelayMs();
  int64_t BackoffMs();

  // ---- Requests from other nodes (machine_requests.cc)
  RaftError CheckLeaderOnly(LeaderEpoch current_leader_epoch) const;
  bool IsAddressedToSelf(const std::optional<ReplicaKey>& voter) const;
  void MarkAlive(NodeId id);
  bool UpdateLeaderAndEpoch(const KnownLeader& leader);
  // Returns whether this node is the leader, or was the leader or fetched from one within the fetch timeout.
  bool HasRecentLeader() const;
  // Returns whether a request names this node with its directory id, which senders learn from a voter set.
  bool NamesOwnDirectory(const std::optional<ReplicaKey>& voter) const;
  // Returns whether `sender` may take part in an election with a request that is addressed to `voter`.
  bool AcceptsSender(const ReplicaKey& sender, const std::optional<ReplicaKey>& voter) const;
  // Validates the claim of a BeginQuorumEpoch or EndQuorumEpoch request, and follows `leader` if it is valid.
  RaftError LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& voter);
  VoteResponse DecideVote(const VoteRequest& request);
  void VoteFor(const ReplicaKey& candidate);
  // Schedules an election if this node is not a voter, but has rejected a candidate with an older log that
  // regards it as one. See `addressed_as_voter_`.
  void ScheduleElectionAsRemovedVoter(const VoteRequest& refused);

  // ---- Responses from other nodes (machine_responses.cc)
  // Applies the leader and epoch that every response carries, and returns whether the caller should process
  // the rest of the response. Returns false if the response is an error or belongs to another epoch.
  bool ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader);
  void On(const VoteResponseReceived& answered);
  void On(const BeginQuorumEpochResponseReceived& answered);
  void On(const EndQuorumEpochResponseReceived& answered);
  void On(const FetchResponseReceived& answered);
  void On(const FetchSnapshotResponseReceived& answered);
  void LeaderAlive();

  // ---- Changes of the voter set (machine_voters.cc)
  RaftError CheckVoterChange();
  bool Supports(const Voter& voter) const;
  ResponseWithEffects<RaftError> RecordStaticVoter(const Voter& voter);
  void CorrectStaticDirectory(const ReplicaKey& fetching);
  ResponseWithEffects<RaftError> Change(VoterSet voters);
  void EndChange(RaftError error);
  void OnCommitted();

  RaftConfig config_;
  VoterSet voters_;
  bool voters_in_log_;
  // The offset of the record that holds `voters_`, or kNoOffset if that record is certainly committed.
  Offset voters_offset_ = kNoOffset;

  Role role_ = Role::kUnattached;
  ElectionState election_;
  std::vector<VoterEndpoint> leader_endpoints_;
  // The time at which the election timeout or fetch timeout of the current role expires.
  int64_t role_deadline_ms_ = INT64_MAX;
  int attempts_ = 0;  // The number of elections lost since this node last had a leader.
  // True if the last leader is known to have resigned or died, so that an election need not wait for a
  // timeout.
  bool leader_lost_ = false;
  // True if this node is a follower and a fetch from its leader has succeeded.
  bool fetched_from_leader_ = false;
  // True if this follower should fetch from a bootstrap server to discover the current leader.
  bool use_bootstrap_servers_ = false;
  // The earliest time at which TakeSelfVoterChange() returns the next request.
  int64_t own_change_ms_ = 0;
  LeaderEpoch self_update_accepted_epoch_ =
      kNoLeaderEpoch;  // The epoch whose leader accepted this node's UpdateRaftVoter.
  bool stopping_ = false;
  // After a StepDown, this node starts no election before this time. That gives voters that can still write a
  // chance to become the leader.
  int64_t next_election_allowed_ms_ = 0;
  // True if this node must run for election although its own log has removed it from the voter set. Voters
  // that lack the removal record need this node's vote, but cannot get it, because its log is ahead of theirs
  // (Ongaro's dissertation, section 4.2.2).
  bool addressed_as_voter_ = false;
  // The last time that this node was the leader or fetched from one.
  std::optional<int64_t> leader_contact_ms_;
  EpochLimit epoch_limit_;
  std::set<NodeId> dead_nodes_;  // The nodes whose processes are known to be dead.
  VoteTally vote_tally_;
  std::map<NodeId, PendingRequest> pending_requests_;
  std::vector<ReplicaKey> successors_;  // The preferred next leaders, after this node has resigned.
  std::optional<LeaderState> leading_;
  std::optional<PendingChange> change_;

  Offset flushed_{0};
  Offset high_watermark_ = kNoOffset;
  // The high watermark that the current leader has reported to this follower.
  Offset leader_high_watermark_ = kNoOffset;
  Offset snapshot_end_ = kNoOffset;  // The end offset of the snapshot that is being fetched.
  // The leader and epoch that the driver was last notified of.
  std::pair<NodeId, LeaderEpoch> reported_{kNoNode, LeaderEpoch(0)};

  Chance chance_;
  int64_t now_ms_ = 0;
  Effects effects_;
};

}  // namespace dohle::raft
