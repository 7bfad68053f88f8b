// The part of Raft::Machine that handles requests from other nodes.
#include <algorithm>

#include "broker/raft/divergence.h"
#include "broker/raft/machine.h"

namespace dohle::raft {

void Raft::Machine::MarkAlive(NodeId id) { dead_nodes_.erase(id); }

bool Raft::Machine::IsAddressedToSelf(const std::optional<ReplicaKey>& voter) const {
  if (!voter.has_value()) return true;
  if (voter->id != config_.local.id) return false;
  return voter->directory_id.is_zero() || voter->directory_id == config_.local.directory_id;
}

bool Raft::Machine::HasRecentLeader() const {
  return leads() ||
         (leader_contact_ms_.has_value() && now_ms_ - *leader_contact_ms_ < config_.fetch_timeout_ms);
}

bool Raft::Machine::NamesOwnDirectory(const std::optional<ReplicaKey>& voter) const {
  return voter == config_.local && !voter->directory_id.is_zero();
}

bool Raft::Machine::AcceptsSender(const ReplicaKey& sender, const std::optional<ReplicaKey>& voter) const {
  if (sender.id < NodeId(0) || sender.id == config_.local.id) return false;
  const bool sender_is_voter = voters_.Contains(sender);
  if (sender_is_voter && is_voter()) return true;
  // Either node may have become a voter through a record that this node has not fetched yet (KIP-853). As
  // long as there is a leader, that record will arrive, and so there is no need to believe the sender.
  if (HasRecentLeader()) return false;
  return sender_is_voter || NamesOwnDirectory(voter);
}

RaftError Raft::Machine::LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& voter) {
  if (leader.epoch < election_.epoch) return RaftError::kFencedLeaderEpoch;
  if (leader.id < NodeId(0) || leader.id == config_.local.id) return RaftError::kInvalidRequest;
  // The current leader need not be a voter, because it may have removed itself.
  const bool is_current = leader.epoch == election_.epoch && leader.id == election_.leader_id;
  if (!is_current && !AcceptsSender({leader.id, DirectoryId()}, voter)) return RaftError::kInvalidRequest;
  if (!epoch_limit_.AdmitRequest(election_.epoch, leader.epoch, now_ms_)) return RaftError::kInvalidRequest;
  // A request must not redirect fetches away from a configured address or from an address that works.
  const bool is_configured = config_.kraft_version == 0 && voters_.Find(leader.id) != nullptr;
  if (is_configured || (is_current && HasRecentLeader())) leader.endpoints.clear();
  MarkAlive(leader.id);
  return UpdateLeaderAndEpoch(leader) ? RaftError::kNone : RaftError::kInvalidRequest;
}

// Updates the epoch and role from the leader that another node reported. Returns false if the report
// contradicts what this node knows, because an epoch has at most one leader.
bool Raft::Machine::UpdateLeaderAndEpoch(const KnownLeader& leader) {
  if (leader.epoch < election_.epoch) return true;
  if (leader.id == config_.local.id) {
    if (leader.epoch == election_.epoch) return leads();
    // This node led that epoch but has lost its record of it. It must neither lead nor vote in it again.
    BecomeUnattached(leader.epoch, kNoNode);
    AdoptElection({leader.epoch, kNoNode, config_.local});
    return true;
  }
  if (leader.epoch > election_.epoch) {
    if (leader.id == kNoNode) {
      BecomeUnattached(leader.epoch, kNoNode);
    } else {
      BecomeFollower(leader);
    }
    return true;
  }
  if (leader.id == kNoNode) return true;
  if (knows_leader() && election_.leader_id != leader.id) return false;
  const bool found = role_ == Role::kUnattached && !leader.endpoints.empty() && leader_endpoints_.empty();
  const bool more = !leads() && leader.endpoints.size() > leader_endpoints_.size();
  if (!knows_leader() || found || more) BecomeFollower(leader);
  return true;
}

ResponseWithEffects<VoteResponse> Raft::Machine::Vote(const VoteRequest& request, int64_t now_ms) {
  now_ms_ = now_ms;
  VoteResponse response = DecideVote(request);
  response.leader = Known();
  SendDue();
  return {std::move(response), Take()};
}

VoteResponse Raft::Machine::DecideVote(const VoteRequest& request) {
  VoteResponse response;
  const auto refuse = [&response](RaftError error) {
    response.error = error;
    return response;
  };
  const bool epochs_fit =
      request.pre_vote ? request.log_end.epoch <= request.epoch : request.log_end.epoch < request.epoch;
  if (request.log_end.offset < Offset(0) || request.log_end.epoch < LeaderEpoch(0) || !epochs_fit) {
    return refuse(RaftError::kInvalidRequest);
  }
  if (request.epoch < election_.epoch) return refuse(RaftError::kFencedLeaderEpoch);
  if (request.candidate.id < NodeId(0)) return refuse(RaftError::kInvalidRequest);
  const bool accepted = AcceptsSender(request.candidate, request.voter);
  // A removed voter whose epoch is ahead cannot fetch the record of its removal until the quorum catches up.
  const bool may_be_former_voter =
      request.pre_vote && is_voter() && config_.kraft_version > 0 && NamesOwnDirectory(request.voter);
  if (!accepted && !may_be_former_voter) return response;
  if (!epoch_limit_.AdmitRequest(election_.epoch, request.epoch, now_ms_)) {
    return refuse(RaftError::kInvalidRequest);
  }
  MarkAlive(request.candidate.id);
  const bool newer = request.epoch > election_.epoch;
  const bool leaves = config_.rules.leave_older_epoch;
  if (newer && leaves) BecomeUnattached(request.epoch, kNoNode);
  if (!IsAddressedToSelf(request.voter)) return refuse(RaftError::kInvalidVoterKey);

  VotingState voting_state{role_, knows_leader(), fetched_from_leader_, election_.voted, log_end()};
  if (newer && !leaves) voting_state = {Role::kUnattached, false, false, std::nullopt, log_end()};
  // A voter that this node does not know can only have been added by a record that this node lacks.
  const bool may_be_voter = voters_.Contains(request.candidate) || !IsUpToDate(log_end(), request.log_end);
  response.granted = accepted && may_be_voter && GrantsVote(voting_state, request, config_.rules);
  if (!response.granted) ScheduleElectionAsRemovedVoter(request);
  if (!response.granted || request.pre_vote || (newer && !leaves)) return response;
  if (election_.voted != request.candidate) VoteFor(request.candidate);
  return response;
}

void Raft::Machine::ScheduleElectionAsRemovedVoter(const VoteRequest& refused) {
  if (is_voter() || stopping_ || !refused.voter.has_value()) return;
  if (IsUpToDate(refused.log_end, log_end())) return;
  const bool leaderless = role_ == Role::kUnattached || (role_ == Role::kFollower && !fetched_from_leader_);
  if (!leaderless) return;
  addressed_as_voter_ = true;
  role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + FastElectionDelayMs());
}

void Raft::Machine::VoteFor(const ReplicaKey& candidate) {
  // Restart the election timer, so that this node does not compete with the candidate that it supports.
  role_ = Role::kUnattached;
  pending_requests_.clear();
  role_deadline_ms_ = may_elect() ? now_ms_ + RandomElectionTimeoutMs() : INT64_MAX;
  election_.voted = candidate;
  if (!config_.rules.persist_votes) return;
  // If the epoch is also new, persist the epoch and the vote in one write. Disk syncs dominate the duration
  // of an election.
  for (Effect& effect : effects_) {
    if (auto* persist = std::get_if<PersistElection>(&effect); persist != nullptr) {
      persist->state = election_;
      return;
    }
  }
  effects_.push_back(PersistElection{election_});
}

ResponseWithEffects<QuorumEpochResponse> Raft::Machine::BeginQuorumEpoch(
    const BeginQuorumEpochRequest& request, int64_t now_ms) {
  now_ms_ = now_ms;
  RaftError error = LearnFromRequest(request.leader, request.voter);
  if (error == RaftError::kNone) {
    LeaderAlive();
    if (!IsAddressedToSelf(request.voter)) error = RaftError::kInvalidVoterKey;
  }
  QuorumEpochResponse response{error, Known()};
  SendDue();
  return {std::move(response), Take()};
}

// Handles a message from the leader of this epoch, which disproves any earlier sign that the leader had
// failed.
void Raft::Machine::LeaderAlive() {
  if (role_ == Role::kProspective && knows_leader()) {
    return BecomeFollower({election_.leader_id, election_.epoch, leader_endpoints_});
  }
  if (role_ != Role::kFollower || !leader_lost_) return;
  leader_lost_ = false;
  use_bootstrap_servers_ = false;
  if (!stopping_) role_deadline_ms_ = now_ms_ + config_.fetch_timeout_ms;
}

ResponseWithEffects<QuorumEpochResponse> Raft::Machine::EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                                       int64_t now_ms) {
  now_ms_ = now_ms;
  KnownLeader resigning{request.leader, request.epoch, request.leader_endpoints};
  // A node that could not follow this leader has no use for its address now.
  const bool is_current = request.epoch == election_.epoch && request.leader == election_.leader_id;
  if (is_current && leader_endpoints_.empty()) resigning.endpoints.clear();
  const RaftError error = LearnFromRequest(std::move(resigning), std::nullopt);
  if (error == RaftError::kNone && role_ == Role::kFollower && election_.leader_id == request.leader) {
    size_t position = 0;
    while (position < request.preferred_successors.size() &&
           !IsAddressedToSelf(request.preferred_successors[position])) {
      ++position;
    }
    LeaderLost();
    // The preferred successor starts an election immediately. The others wait longer the further down the
    // list they are, as with Kafka's strict exponential backoff.
    const size_t count = request.preferred_successors.size();
    int64_t delay_ms = 0;
    if (position > 0) {
      const int64_t longest_ms = config_.election_backoff_max_ms;
      const size_t halvings = std::min<size_t>(count - std::min(position, count), 20);
      delay_ms = std::min(longest_ms >> halvings, static_cast<int64_t>(position) * 5 * stagger_ms());
    } else if (count == 0) {
      delay_ms = FastElectionDelayMs();
    }
    if (may_elect()) role_deadline_ms_ = now_ms_ + delay_ms;
  }
  QuorumEpochResponse response{error, Known()};
  SendDue();
  return {std::move(response), Take()};
}

RaftError Raft::Machine::CheckLeaderOnly(LeaderEpoch current_leader_epoch) const {
  if (current_leader_epoch < election_.epoch) return RaftError::kFencedLeaderEpoch;
  if (current_leader_epoch > election_.epoch) return RaftError::kUnknownLeaderEpoch;
  if (!leads()) return RaftError::kNotLeaderOrFollower;
  return RaftError::kNone;
}

ResponseWithEffects<FetchDecision> Raft::Machine::Fetch(const FetchRequest& request, int64_t now_ms) {
  now_ms_ = now_ms;
  FetchDecision decision;
  MarkAlive(request.replica.id);
  const bool epoch_fits = request.current_leader_epoch == kNoLeaderEpoch ||
                          request.last_fetched_epoch <= request.current_leader_epoch;
  if (request.fetch_offset < Offset(0) || request.last_fetched_epoch < LeaderEpoch(0) || !epoch_fits ||
      request.replica.id == config_.local.id) {
    decision.error = RaftError::kInvalidRequest;
  } else {
    decision.error = CheckLeaderOnly(request.current_leader_epoch);
  }
  if (decision.error == RaftError::kNone) {
    FetchPosition position =
        CheckFetchPosition(*config_.log, request.fetch_offset, request.last_fetched_epoch);
    if (!position.diverging.has_value() && !position.snapshot.has_value()) {
      leading_->replicas.Fetched(voters_, request.replica, request.fetch_offset, log_end().offset, now_ms);
      CorrectStaticDirectory(request.replica);
      pending_requests_.erase(
          request.replica.id);  // The replica knows its leader and needs no BeginQuorumEpoch.
      UpdateLeaderHighWatermark();
    }
    decision.diverging = position.diverging;
    decision.snapshot = position.snapshot;
    // This fetch may have committed the leader's own removal from the voter set, which makes it resign.
    if (leads() && leading_->established) decision.high_watermark = high_watermark_;
    if (!leads()) decision = {RaftError::kNotLeaderOrFollower, {}, kNoOffset, {}, {}};
  }
  decision.leader = Known();
  SendDue();
  return {std::move(decision), Take()};
}

FetchDecision Raft::Machine::ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms) {
  FetchDecision decision;
  MarkAlive(request.replica.id);
  decision.error = CheckLeaderOnly(request.current_leader_epoch);
  if (decision.error == RaftError::kNone) {
    leading_->replicas.RecordContact(voters_, request.replica, now_ms);
    if (leading_->established) decision.high_watermark = high_watermark_;
  }
  decision.leader = Known();
  return decision;
}

}  // namespace dohle::raft
