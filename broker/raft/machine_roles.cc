// The part of Raft::Machine that performs the transitions between roles. Each transition clears the state of
// the previous role.
#include <algorithm>

#include "broker/raft/machine.h"
#include "lib/base/check.h"

namespace dohle::raft {
namespace {

constexpr int64_t kStaggersInElectionTimeout = 50;
constexpr int64_t kProbesInElectionTimeout = 5;
constexpr int kMaxBackoffDoublings = 10;

}  // namespace

int64_t Raft::Machine::RandomElectionTimeoutMs() {
  return config_.election_timeout_ms + chance_.Below(config_.election_timeout_ms);
}

// Returns the approximate duration of one network round trip and one disk write.
int64_t Raft::Machine::stagger_ms() const {
  return std::max<int64_t>(config_.election_timeout_ms / kStaggersInElectionTimeout, 1);
}

// Returns the delay before an election when the leader is known to have resigned or died. All voters learn
// this at about the same time. Each voter therefore gets its own time slot, so that the first can win before
// the next starts.
int64_t Raft::Machine::FastElectionDelayMs() {
  int64_t turn = 0;
  for (const Voter& voter : voters_.voters) {
    const NodeId id = voter.key.id;
    if (id < config_.local.id && id != election_.leader_id && !dead_nodes_.contains(id)) ++turn;
  }
  return turn * stagger_ms() + chance_.Below(stagger_ms());
}

int64_t Raft::Machine::BackoffMs() {
  const int64_t range = stagger_ms() << std::min(attempts_, kMaxBackoffDoublings);
  return stagger_ms() / 2 +
         chance_.Below(std::min(range, std::max<int64_t>(config_.election_backoff_max_ms, 1)));
}

void Raft::Machine::AdoptElection(ElectionState election) {
  if (election == election_) return;
  election_ = std::move(election);
  effects_.push_back(PersistElection{election_});
}

void Raft::Machine::ReportLeader() {
  const std::pair<NodeId, LeaderEpoch> now{leader_id(), election_.epoch};
  const bool nobody_either_way = now.first == kNoNode && reported_.first == kNoNode;
  if (now != reported_ && !nobody_either_way) effects_.push_back(LeaderChanged{now.first, now.second});
  reported_ = now;
}

// Clears all state that belongs to the current role, whether or not that role is the leader.
void Raft::Machine::ClearRoleState() {
  pending_requests_.clear();
  snapshot_end_ = kNoOffset;
  leader_high_watermark_ = kNoOffset;
  fetched_from_leader_ = false;
  use_bootstrap_servers_ = false;
  if (!leads()) return;
  leader_contact_ms_ = now_ms_;
  EndChange(RaftError::kNotLeaderOrFollower);
  leading_.reset();
}

void Raft::Machine::BecomeUnattached(LeaderEpoch epoch, NodeId leader) {
  const bool had_election_timer =
      role_ == Role::kUnattached || role_ == Role::kProspective || role_ == Role::kCandidate;
  const bool keeps_timer = had_election_timer || leader_lost_;
  int64_t deadline = now_ms_ + RandomElectionTimeoutMs();
  if (keeps_timer && role_deadline_ms_ > now_ms_) deadline = std::min(deadline, role_deadline_ms_);
  ClearRoleState();
  const bool same_epoch = epoch == election_.epoch;
  role_ = Role::kUnattached;
  leader_endpoints_.clear();
  role_deadline_ms_ = may_elect() ? deadline : INT64_MAX;
  AdoptElection({epoch, leader, same_epoch ? election_.voted : std::nullopt});
  ReportLeader();
}

void Raft::Machine::BecomeFollower(const KnownLeader& leader) {
  const std::vector<VoterEndpoint> endpoints =
      leader.endpoints.empty() ? EndpointsOf(leader.id) : leader.endpoints;
  // A node cannot follow a leader without its address. It stays unattached and asks the bootstrap servers.
  if (endpoints.empty()) return BecomeUnattached(leader.epoch, leader.id);
  const bool same_epoch = leader.epoch == election_.epoch;
  // A new leader rejects voter changes until a majority has fetched from it, so delay the first request.
  if (!same_epoch || election_.leader_id == kNoNode) own_change_ms_ = now_ms_ + config_.fetch_timeout_ms;
  ClearRoleState();
  role_ = Role::kFollower;
  leader_endpoints_ = endpoints;
  leader_lost_ = false;
  addressed_as_voter_ = false;
  role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + config_.fetch_timeout_ms;
  AdoptElection({leader.epoch, leader.id, same_epoch ? election_.voted : std::nullopt});
  ReportLeader();
  if (!same_epoch) {
    dead_nodes_.erase(leader.id);  // The node was elected in a newer epoch, so it has restarted.
  } else if (dead_nodes_.contains(leader.id)) {
    LeaderLost();  // The sender has not yet noticed that this leader is dead.
  }
}

// Handles a follower's discovery that its leader has resigned or died, by bringing the next election forward.
void Raft::Machine::LeaderLost() {
  leader_lost_ = true;
  fetched_from_leader_ = false;
  use_bootstrap_servers_ = true;
  if (!may_elect()) return;
  const int64_t delay_ms = attempts_ == 0 ? FastElectionDelayMs() : BackoffMs();
  role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + delay_ms);
}

void Raft::Machine::BecomeProspective() {
  DOHLE_CHECK(may_elect() && !leads());
  ClearRoleState();
  // A pre-vote is not binding, so the epoch and the persisted state do not change.
  role_ = Role::kProspective;
  vote_tally_.Begin(config_.local.id);
  // A prospective node does not fetch. If there is no leader, use a short timeout so that it retries soon.
  role_deadline_ms_ = now_ms_ + (leader_lost_ || !knows_leader()
                                     ? config_.election_timeout_ms / kProbesInElectionTimeout + stagger_ms()
                                     : RandomElectionTimeoutMs());
  SendToAll();
  AdvanceElectionIfDecided();
}

void Raft::Machine::LosePreVote() {
  ++attempts_;
  addressed_as_voter_ = false;
  pending_requests_.clear();
  if (!knows_leader() || leader_endpoints_.empty() || election_.leader_id == config_.local.id) {
    role_ = Role::kUnattached;
    role_deadline_ms_ = now_ms_ + (leader_lost_ || !knows_leader() ? BackoffMs() : RandomElectionTimeoutMs());
    return;
  }
  role_ = Role::kFollower;
  fetched_from_leader_ = false;
  role_deadline_ms_ = now_ms_ + config_.fetch_timeout_ms;
  if (leader_lost_) LeaderLost();
}

void Raft::Machine::BecomeCandidate() {
  if (election_.epoch == kLastEpoch) return LosePreVote();
  role_ = Role::kCandidate;
  leader_endpoints_.clear();
  vote_tally_.Begin(config_.local.id);
  role_deadline_ms_ = now_ms_ + RandomElectionTimeoutMs();
  const ElectionState election{election_.epoch + 1, kNoNode, config_.local};
  AdoptElection(election);
  ReportLeader();
  SendToAll();
  AdvanceElectionIfDecided();
}

void Raft::Machine::AdvanceElectionIfDecided() {
  if (vote_tally_.IsWon(voters_, needed())) {
    return role_ == Role::kProspective ? BecomeCandidate() : BecomeLeader();
  }
  if (!vote_tally_.IsLost(voters_, needed())) return;
  if (role_ == Role::kProspective) return LosePreVote();
  ++attempts_;
  role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + BackoffMs());
}

// Returns the initial view that a new leader has of a static voter set. It knows only its own directory id.
VoterSet Raft::Machine::InitialReportedVoters() const {
  VoterSet reported_voters = voters_;
  for (Voter& voter : reported_voters.voters) {
    voter.key.directory_id = {};
    if (voter.key.id != config_.local.id) continue;
    voter = {config_.local, config_.local_endpoints.empty() ? voter.endpoints : config_.local_endpoints};
  }
  return reported_voters;
}

void Raft::Machine::BecomeLeader() {
  ClearRoleState();
  role_ = Role::kLeader;
  attempts_ = 0;
  leader_lost_ = false;
  role_deadline_ms_ = INT64_MAX;
  AdoptElection({election_.epoch, config_.local.id, std::nullopt});
  reported_ = {config_.local.id, election_.epoch};
  effects_.push_back(raft::BecomeLeader{election_.epoch});
  // Like Kafka, use 1.5 times the fetch timeout to allow for slow networks and disks.
  const int64_t majority_timeout_ms = config_.fetch_timeout_ms + config_.fetch_timeout_ms / 2;
  leading_.emplace(LeaderState{log_end().offset,
                               ReplicaTracker(config_.local, majority_timeout_ms, now_ms_),
                               now_ms_ + config_.fetch_timeout_ms / 2,
                               false,
                               {}});

  AppendLeaderChange change{election_.epoch, {}, vote_tally_.granting(), false};
  for (Voter& voter : voters_.voters) {
    change.voters.push_back(voter.key.id);
    if (voter.key.id != config_.local.id || config_.local_endpoints.empty()) continue;
    if (voter.endpoints == config_.local_endpoints || config_.kraft_version == 0) continue;
    voter.endpoints = config_.local_endpoints;
    change.with_voters = true;
  }
  if (config_.kraft_version == 0) leading_->reported_voters = InitialReportedVoters();
  if (!voters_in_log_ && config_.kraft_version > 0) change.with_voters = true;
  effects_.push_back(std::move(change));
  SendToAll();
  if (stopping_) BecomeResigned(leading_->replicas.Successors(voters_));
}

void Raft::Machine::BecomeResigned(std::vector<ReplicaKey> successors) {
  ClearRoleState();
  role_ = Role::kResigned;
  leader_endpoints_.clear();
  successors_ = std::move(successors);
  role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + RandomElectionTimeoutMs();
  ReportLeader();
  SendToAll();
}

void Raft::Machine::AdvanceTo(Offset offset) {
  if (offset <= high_watermark_) return;
  high_watermark_ = offset;
  effects_.push_back(AdvanceHighWatermark{offset});
}

void Raft::Machine::UpdateFollowerHighWatermark() {
  if (role_ != Role::kFollower || leader_high_watermark_ == kNoOffset) return;
  AdvanceTo(std::min(leader_high_watermark_, log_end().offset));
}

void Raft::Machine::UpdateLeaderHighWatermark() {
  LeaderState& leading = *leading_;
  const Offset end = log_end().offset;
  const Offset own = config_.rules.count_own_flushed_only ? std::min(flushed_, end) : end;
  const Offset replicated = leading.replicas.ReplicatedTo(voters_, needed(), own);
  // Only a record of the leader's own epoch may be committed by counting replicas (Raft, section 5.4.2). A
  // record of an older epoch can still be overwritten by a later leader, even if a majority has stored it.
  if (replicated <= leading.epoch_start && config_.rules.commit_own_epoch) return;
  if (replicated <= Offset(0)) return;
  leading.established = true;
  AdvanceTo(std::min(replicated, end));
  OnCommitted();
}

}  // namespace dohle::raft
