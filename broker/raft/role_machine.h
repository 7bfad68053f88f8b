// RoleMachine is the part of Raft that owns the state. It performs the transitions between the roles, runs their
// timers, handles the local inputs and collects the effects. raft.h describes the roles and the rules for a driver.
//
// The class is not thread-safe. All times are milliseconds on a monotonic clock.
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
#include "broker/raft/steps.h"
#include "broker/raft/voter_delays.h"

namespace dohle::raft {

class RoleMachine {
 public:
  RoleMachine(const RoleMachine&) = delete;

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

 protected:
  explicit RoleMachine(RaftConfig config);
  ~RoleMachine() = default;

  // Each call that returns effects begins with this method, and ends with FinishStep().
  void BeginStep(int64_t now_ms) { now_ms_ = now_ms; }
  int64_t step_time_ms() const { return now_ms_; }
  void Emit(Effect effect) { effects_.push_back(std::move(effect)); }

  const RaftConfig& config() const { return config_; }
  const Membership& membership() const { return membership_; }
  MessageValidator& validator() { return validator_; }
  VoterDelays& voter_delays() { return voter_delays_; }
  PendingRequests& requests() { return requests_; }

  // Each of these returns the state of a role, or null in other roles. A transition invalidates the pointer.
  LeaderState* leading() { return std::get_if<LeaderState>(&state_); }
  const LeaderState* leading() const { return std::get_if<LeaderState>(&state_); }
  FollowerState* following() { return std::get_if<FollowerState>(&state_); }
  const FollowerState* following() const { return std::get_if<FollowerState>(&state_); }
  CandidateState* campaigning() { return std::get_if<CandidateState>(&state_); }

  bool knows_leader() const { return election_.leader_id != kNoNode; }
  bool knows_leader_address() const { return !leader_endpoints_.empty(); }
  bool leader_lost() const { return leader_lost_; }
  bool leaderless() const { return leader_lost_ || !knows_leader(); }
  bool has_fetched() const { return following() != nullptr && following()->has_fetched(); }
  bool may_elect() const { return (is_voter() || addressed_as_voter_) && !stopping_; }
  OffsetAndEpoch log_end() const { return config_.log->End(); }
  // Returns the leader and epoch that this node reports to other nodes.
  KnownLeader AdvertisedLeader() const;

  // ---- Transitions between roles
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

  // ---- Local inputs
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

  // ---- Consequences of messages
  // Records that the node `from` is alive.
  void OnMessageFrom(NodeId from, int64_t now_ms);
  // Handles any response of the leader to a fetch.
  void OnFetched();
  // Handles a fetch response that the follower has accepted, which ends all doubts about the leader.
  void OnFetchAccepted();
  // Schedules an election according to this node's rank among the `successors` of a resigned leader.
  void ScheduleElectionAsSuccessor(const std::vector<ReplicaKey>& successors);
  // Schedules an election if this node is not a voter, but has rejected a candidate with an older log that
  // regards it as one. See `addressed_as_voter_`.
  void ScheduleElectionAsRemovedVoter(const VoteRequest& refused);
  // Starts an election at once if this node has rejected an older log while the voters wait for each other.
  void ScheduleElectionAfterRestart(const VoteRequest& refused);

 private:
  struct Unattached {};
  struct Resigned {
    std::vector<ReplicaKey> successors;  // The preferred next leaders.
  };

  int64_t StaggeredDelayMs() { return delays_.StaggeredDelayMs(voters(), election_.leader_id); }
  int64_t ElectionTimeoutMs() { return voter_delays_.StretchMs(delays_.RandomTimeoutMs(), now_ms_); }
  int64_t FetchTimeoutMs() const {
    return voter_delays_.StretchMs(config_.timeouts.fetch_timeout_ms, now_ms_);
  }
  void BringDeadlineForward(int64_t delay_ms) {
    role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + delay_ms);
  }
  void RestartFetchTimer() { role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + FetchTimeoutMs(); }

  // Discards the state and the requests of the current role, and creates the state of the next one.
  template <typename State, typename... Args>
  void Enter(Args&&... args);

  const RaftConfig config_;
  Membership membership_{config_};
  MessageValidator validator_{config_, membership_};
  OwnVoterEntry own_entry_{config_, membership_};
  ElectionDelays delays_{config_.local.id, config_.timeouts, config_.random_seed};
  VoterDelays voter_delays_{config_.timeouts};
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
