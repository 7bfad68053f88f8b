// The part of Raft::Machine that handles inputs and timers, and sends the requests that they trigger.
#include "broker/raft/machine.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::raft {
namespace {

constexpr int kMaxResendDoublings = 5;

const std::vector<VoterEndpoint>& NoEndpoints() {
  static const std::vector<VoterEndpoint> none;
  return none;
}

}  // namespace

Raft::Machine::Machine(RaftConfig config)
    : config_(std::move(config)),
      voters_(config_.voters),
      voters_in_log_(config_.voters_in_log),
      election_(config_.persisted),
      chance_(config_.random_seed) {}

size_t Raft::Machine::needed() const {
  if (config_.rules.majority) return voters_.majority();
  return std::max<size_t>(voters_.voters.size() / 2, 1);
}

const std::vector<VoterEndpoint>& Raft::Machine::EndpointsOf(NodeId id) const {
  const Voter* voter = voters_.Find(id);
  return voter == nullptr ? NoEndpoints() : voter->endpoints;
}

KnownLeader Raft::Machine::Known() const {
  if (leads() && !config_.local_endpoints.empty()) {
    return {leader_id(), election_.epoch, config_.local_endpoints};
  }
  // Do not direct other nodes to a leader that is known to have resigned or died.
  if (leader_id() == kNoNode || (leader_lost_ && !leads())) return {kNoNode, election_.epoch, {}};
  if (!leads() && !leader_endpoints_.empty()) return {leader_id(), election_.epoch, leader_endpoints_};
  return {leader_id(), election_.epoch, EndpointsOf(leader_id())};
}

Effects Raft::Machine::Step(const Input& input, int64_t now_ms) {
  now_ms_ = now_ms;
  std::visit(
      [this](const auto& in) {
        using T = std::decay_t<decltype(in)>;
        if constexpr (std::is_same_v<T, Started>) {
          Start();
        } else if constexpr (std::is_same_v<T, TimerExpired>) {
          OnTimerExpired();
        } else if constexpr (std::is_same_v<T, Resign>) {
          OnResign();
        } else {
          On(in);
        }
      },
      input);
  SendDue();
  return Take();
}

// Restores the role from the persisted election state, like Kafka's QuorumState.initialize(). A former leader
// restarts as resigned.
void Raft::Machine::Start() {
  reported_.second = election_.epoch;
  if (voters_.IsOnlyVoter(config_.local)) {
    BecomeProspective();
    return;
  }
  role_deadline_ms_ = now_ms_ + FastElectionDelayMs();
  if (election_.leader_id == config_.local.id) {
    // The restart may have lost records of this epoch, so this node must not lead the same epoch again.
    BecomeResigned({});
  } else if (knows_leader() && !EndpointsOf(election_.leader_id).empty()) {
    role_ = Role::kFollower;
    leader_endpoints_ = EndpointsOf(election_.leader_id);
    role_deadline_ms_ = now_ms_ + config_.fetch_timeout_ms;
    own_change_ms_ = role_deadline_ms_;
    ReportLeader();
  }
  // In all other cases the node stays unattached. That includes a former candidate, which may have lost
  // records that it advertised in its vote requests. The node soon starts a pre-vote round, which is also the
  // fastest way to discover the leader.
}

void Raft::Machine::OnTimerExpired() {
  if (leads()) return OnLeaderTime();
  if (now_ms_ < role_deadline_ms_) return;
  switch (role_) {
    case Role::kProspective:
      return LosePreVote();
    case Role::kResigned:
      // Move to the next epoch, so that other nodes stop regarding this node as their leader.
      if (election_.epoch < kLastEpoch) return BecomeUnattached(election_.epoch + 1, kNoNode);
      role_deadline_ms_ = INT64_MAX;
      return;
    case Role::kUnattached:
    case Role::kFollower:
    case Role::kCandidate:
    case Role::kLeader:
      break;
  }
  if (may_elect()) {
    if (now_ms_ >= next_election_allowed_ms_) return BecomeProspective();
    role_deadline_ms_ = next_election_allowed_ms_;
  } else {
    role_deadline_ms_ = role_ == Role::kFollower ? now_ms_ + config_.fetch_timeout_ms : INT64_MAX;
  }
  use_bootstrap_servers_ = true;
}

void Raft::Machine::OnLeaderTime() {
  LeaderState& leading = *leading_;
  if (now_ms_ >= leading.replicas.majority_deadline_ms(voters_)) {
    return BecomeResigned(leading.replicas.Successors(voters_));
  }
  if (change_.has_value() && now_ms_ >= change_->deadline_ms) EndChange(RaftError::kRequestTimedOut);
  if (now_ms_ < leading.begin_quorum_ms) return;
  const int64_t silent_since = now_ms_ - config_.fetch_timeout_ms / 2;
  for (const Voter& voter : voters_.voters) {
    if (voter.key.id == config_.local.id || pending_requests_.contains(voter.key.id)) continue;
    const int64_t last_fetch_ms = leading.replicas.LastFetchMs(voters_, voter.key);
    if (last_fetch_ms < 0 || last_fetch_ms <= silent_since) pending_requests_[voter.key.id].due_ms = now_ms_;
  }
  leading.replicas.RemoveInactiveObservers(voters_, now_ms_);
  leading.begin_quorum_ms = now_ms_ + config_.fetch_timeout_ms / 2;
}

void Raft::Machine::On(const Appended& /*appended*/) {
  if (!leads()) UpdateFollowerHighWatermark();
}

void Raft::Machine::On(const Flushed& flushed) {
  flushed_ = std::max(flushed_, flushed.offset);
  if (leads()) UpdateLeaderHighWatermark();
}

void Raft::Machine::On(const Truncated& truncated) {
  const Offset end = truncated.log_end.offset;
  flushed_ = std::min(flushed_, end);
  if (snapshot_end_ == kNoOffset || end < snapshot_end_) return;
  // A snapshot contains only committed records.
  flushed_ = std::max(flushed_, snapshot_end_);
  AdvanceTo(snapshot_end_);
  snapshot_end_ = kNoOffset;
}

void Raft::Machine::On(const VotersChanged& changed) {
  const bool was_alone = voters_.IsOnlyVoter(config_.local);
  voters_ = changed.voters;
  voters_offset_ = changed.offset;
  config_.kraft_version = changed.kraft_version;
  if (changed.offset != kNoOffset) voters_in_log_ = true;
  if (leads()) {
    if (was_alone) leading_->replicas.ResetCheckQuorumTimer(now_ms_);
    leading_->replicas.AssignDirectoryIds(voters_);
    if (change_.has_value() && change_->offset == kNoOffset) change_->offset = changed.offset;
    std::erase_if(pending_requests_,
                  [this](const auto& entry) { return voters_.Find(entry.first) == nullptr; });
    UpdateLeaderHighWatermark();
    return;
  }
  const bool electing = role_ == Role::kProspective || role_ == Role::kCandidate;
  if (electing && !may_elect()) {
    role_ = Role::kUnattached;
    pending_requests_.clear();
  }
  if (role_ == Role::kUnattached && is_voter() && role_deadline_ms_ == INT64_MAX) {
    role_deadline_ms_ = now_ms_ + RandomElectionTimeoutMs();
  }
}

void Raft::Machine::On(const RequestFailed& failed) {
  const auto found = pending_requests_.find(failed.to);
  if (found != pending_requests_.end() && found->second.due_ms == INT64_MAX) {
    const int doublings = std::min(found->second.failures++, kMaxResendDoublings);
    found->second.due_ms = now_ms_ + (config_.retry_backoff_ms << doublings);
  }
  if (role_ == Role::kFollower && failed.to == election_.leader_id) use_bootstrap_servers_ = true;
}

void Raft::Machine::On(const PeerDied& gone) {
  if (gone.id == config_.local.id) return;
  dead_nodes_.insert(gone.id);
  switch (role_) {
    case Role::kFollower:
      if (election_.leader_id == gone.id) LeaderLost();
      return;
    case Role::kUnattached:
      // If the leader or the candidate that this node voted for is dead, waiting for it is pointless.
      if (election_.leader_id == gone.id || (election_.voted.has_value() && election_.voted->id == gone.id)) {
        leader_lost_ = true;
        if (may_elect()) role_deadline_ms_ = std::min(role_deadline_ms_, now_ms_ + FastElectionDelayMs());
      }
      return;
    case Role::kProspective:
    case Role::kCandidate:
      if (election_.leader_id == gone.id) leader_lost_ = true;
      pending_requests_.erase(gone.id);
      vote_tally_.Record(gone.id, false);
      return AdvanceElectionIfDecided();
    case Role::kResigned:
      pending_requests_.erase(gone.id);
      return;
    case Role::kLeader:
      return;
  }
}

void Raft::Machine::On(const StepDown& /*step_down*/) {
  if (!leads()) return;
  // If no voter can write, leadership would rotate as fast as the network allows without this delay.
  next_election_allowed_ms_ = now_ms_ + config_.election_timeout_ms;
  BecomeResigned(leading_->replicas.Successors(voters_));
}

void Raft::Machine::OnResign() {
  if (stopping_) return;
  stopping_ = true;
  if (leads()) {
    BecomeResigned(leading_->replicas.Successors(voters_));
  } else if (role_ == Role::kProspective) {
    LosePreVote();
  }
  if (!leads()) role_deadline_ms_ = INT64_MAX;
}

void Raft::Machine::SendToAll() {
  pending_requests_.clear();
  for (const Voter& voter : voters_.voters) {
    if (voter.key.id != config_.local.id) pending_requests_[voter.key.id].due_ms = now_ms_;
  }
}

void Raft::Machine::SendDue() {
  for (auto& [id, pending] : pending_requests_) {
    if (pending.due_ms > now_ms_) continue;
    pending.due_ms = INT64_MAX;
    if (const Voter* voter = voters_.Find(id); voter != nullptr) Send(voter->key);
  }
}

void Raft::Machine::Send(const ReplicaKey& to) {
  switch (role_) {
    case Role::kProspective:
    case Role::kCandidate:
      effects_.push_back(
          SendVote{to, {config_.local, election_.epoch, log_end(), role_ == Role::kProspective, to}});
      return;
    case Role::kLeader:
      effects_.push_back(SendBeginQuorumEpoch{to, {Known(), to}});
      return;
    case Role::kResigned:
      effects_.push_back(
          SendEndQuorumEpoch{to, {config_.local.id, election_.epoch, successors_, config_.local_endpoints}});
      return;
    case Role::kUnattached:
    case Role::kFollower:
      return;
  }
}

int64_t Raft::Machine::deadline_ms() const {
  int64_t deadline = leads() ? INT64_MAX : role_deadline_ms_;
  if (leads()) {
    deadline = leading_->replicas.majority_deadline_ms(voters_);
    if (!voters_.IsOnlyVoter(config_.local)) deadline = std::min(deadline, leading_->begin_quorum_ms);
    if (change_.has_value()) deadline = std::min(deadline, change_->deadline_ms);
  }
  for (const auto& [id, pending] : pending_requests_) deadline = std::min(deadline, pending.due_ms);
  return deadline;
}

Raft::FetchTarget Raft::Machine::fetch_target() const {
  using Kind = FetchTarget::Kind;
  if (role_ == Role::kUnattached || (role_ == Role::kFollower && use_bootstrap_servers_)) {
    return {Kind::kBootstrapServer, kNoNode, election_.epoch, {}};
  }
  if (role_ != Role::kFollower) return {Kind::kNoTarget, kNoNode, election_.epoch, {}};
  return {Kind::kLeader, election_.leader_id, election_.epoch, leader_endpoints_};
}

std::vector<ReplicaProgress> Raft::Machine::DescribeVoters(int64_t now_ms) const {
  if (!leads()) return {};
  return leading_->replicas.DescribeVoters(voters_, log_end().offset, now_ms);
}

std::vector<ReplicaProgress> Raft::Machine::DescribeObservers(int64_t now_ms) const {
  if (!leads()) return {};
  return leading_->replicas.DescribeObservers(voters_, now_ms);
}

}  // namespace dohle::raft
