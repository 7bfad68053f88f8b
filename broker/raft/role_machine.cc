#include "broker/raft/role_machine.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {

RoleMachine::RoleMachine(RaftConfig config) : config_(std::move(config)) {
  DOHLE_CHECK(config_.log != nullptr && election_.epoch >= log_end().epoch);
}

// ---- Queries

Role RoleMachine::role() const {
  if (const auto* candidate = std::get_if<CandidateState>(&state_)) {
    return candidate->pre_vote() ? Role::kProspective : Role::kCandidate;
  }
  if (is_leader()) return Role::kLeader;
  if (following() != nullptr) return Role::kFollower;
  return std::holds_alternative<Resigned>(state_) ? Role::kResigned : Role::kUnattached;
}

int64_t RoleMachine::deadline_ms() const {
  return std::min(is_leader() ? leading()->deadline_ms() : role_deadline_ms_, requests_.deadline_ms());
}

FetchTarget RoleMachine::fetch_target() const {
  using Kind = FetchTarget::Kind;
  if (following() != nullptr && !following()->doubts_leader()) {
    return {Kind::kLeader, election_.leader_id, epoch(), leader_endpoints_};
  }
  const bool fetches = role() == Role::kUnattached || role() == Role::kFollower;
  return {fetches ? Kind::kBootstrapServer : Kind::kNoTarget, kNoNode, epoch(), {}};
}

RaftError RoleMachine::CheckLeadership(LeaderEpoch expected) const {
  if (expected < epoch()) return RaftError::kFencedLeaderEpoch;
  if (expected > epoch()) return RaftError::kUnknownLeaderEpoch;
  return is_leader() ? RaftError::kNone : RaftError::kNotLeaderOrFollower;
}

KnownLeader RoleMachine::AdvertisedLeader() const {
  // Do not direct other nodes to a leader that is known to have resigned or died.
  if (leader_id() == kNoNode || leader_lost_) return {kNoNode, epoch(), {}};
  const std::vector<VoterEndpoint>& known = is_leader() ? config_.local_endpoints : leader_endpoints_;
  return {leader_id(), epoch(), known.empty() ? membership_.EndpointsOf(leader_id()) : known};
}

std::vector<ReplicaProgress> RoleMachine::Voters(int64_t now_ms) const {
  if (!is_leader()) return {};
  return leading()->replicas().DescribeVoters(log_end().offset, now_ms);
}

std::vector<ReplicaProgress> RoleMachine::Observers(int64_t now_ms) const {
  if (!is_leader()) return {};
  return leading()->replicas().DescribeObservers(now_ms);
}

// ---- Transitions between roles

template <typename State, typename... Args>
void RoleMachine::Enter(Args&&... args) {
  requests_.Clear();
  if (is_leader()) {
    validator_.RecordLeaderContact(now_ms_);
    EndVoterChange(RaftError::kNotLeaderOrFollower);
  }
  state_.emplace<State>(std::forward<Args>(args)...);
}

void RoleMachine::BecomeUnattached(LeaderEpoch new_epoch, NodeId leader) {
  const bool had_election_timer = role() == Role::kUnattached || campaigning() != nullptr;
  int64_t deadline = now_ms_ + ElectionTimeoutMs();
  if ((had_election_timer || leader_lost_) && role_deadline_ms_ > now_ms_) {
    deadline = std::min(deadline, role_deadline_ms_);
  }
  Enter<Unattached>();
  leader_endpoints_.clear();
  role_deadline_ms_ = may_elect() ? deadline : INT64_MAX;
  AdoptElection({new_epoch, leader, new_epoch == epoch() ? election_.voted : std::nullopt});
  ReportLeader();
}

void RoleMachine::BecomeFollower(KnownLeader leader) {
  DOHLE_CHECK(leader.id != kNoNode);
  DOHLE_CHECK(!is_leader() || leader.epoch > epoch());  // An epoch has at most one leader.
  if (leader.endpoints.empty()) leader.endpoints = membership_.EndpointsOf(leader.id);
  // A node cannot follow a leader without its address. It stays unattached and asks the bootstrap servers.
  if (leader.endpoints.empty()) return BecomeUnattached(leader.epoch, leader.id);
  const bool same_epoch = leader.epoch == epoch();
  // A new leader rejects voter changes until a majority has fetched from it.
  if (!same_epoch || !knows_leader()) own_entry_.Delay(now_ms_);
  Enter<FollowerState>(*config_.log);
  leader_endpoints_ = std::move(leader.endpoints);
  leader_lost_ = false;
  addressed_as_voter_ = false;
  RestartFetchTimer();
  voter_delays_.Expect(leader.id, now_ms_);
  AdoptElection({leader.epoch, leader.id, same_epoch ? election_.voted : std::nullopt});
  ReportLeader();
  const auto& recorded = membership_.EndpointsOf(leader.id);
  const bool moved = membership_.kraft_version() > 0 && !recorded.empty() &&
                     std::ranges::find_first_of(recorded, leader_endpoints_) == recorded.end();
  if (!same_epoch || moved) {
    delays_.MarkAlive(leader.id);  // The node has a newer epoch or another address, so it has restarted.
  } else if (delays_.IsDead(leader.id)) {
    OnLeaderLost();  // The sender has not yet noticed that this leader is dead.
  }
}

// A pre-vote is not binding, so the epoch and the persisted state do not change.
void RoleMachine::BecomeProspective() {
  DOHLE_CHECK(may_elect() && !is_leader());
  Enter<CandidateState>(membership_, /*pre_vote=*/true);
  role_deadline_ms_ = now_ms_ + (leaderless() ? delays_.ShortPreVoteTimeoutMs() : ElectionTimeoutMs());
  SendToAll();
  AdvanceElectionIfDecided();
}

void RoleMachine::LosePreVote() {
  DOHLE_CHECK(role() == Role::kProspective);
  delays_.RecordLostElection();
  addressed_as_voter_ = false;
  if (!knows_leader() || leader_endpoints_.empty() || election_.leader_id == config_.local.id) {
    Enter<Unattached>();
    role_deadline_ms_ = now_ms_ + (leaderless() ? delays_.BackoffMs() : ElectionTimeoutMs());
    return;
  }
  Enter<FollowerState>(*config_.log);
  RestartFetchTimer();
  if (leader_lost_) OnLeaderLost();
}

void RoleMachine::BecomeCandidate() {
  DOHLE_CHECK(role() == Role::kProspective);
  if (epoch() == kLastEpoch) return LosePreVote();
  Enter<CandidateState>(membership_, /*pre_vote=*/false);
  leader_endpoints_.clear();
  role_deadline_ms_ = now_ms_ + ElectionTimeoutMs();
  AdoptElection({epoch() + 1, kNoNode, config_.local});
  ReportLeader();
  SendToAll();
  AdvanceElectionIfDecided();
}

void RoleMachine::AdvanceElectionIfDecided() {
  const CandidateState* candidate = campaigning();
  DOHLE_CHECK(candidate != nullptr);
  if (candidate->pre_vote() && candidate->IsWon() && !candidate->IsUnanimous()) {
    restart_wait_.OnMajority(now_ms_);
    if (restart_wait_.IsActive(now_ms_)) {
      if (candidate->HasObjection()) LosePreVote();
      return;
    }
  }
  if (candidate->IsWon()) return candidate->pre_vote() ? BecomeCandidate() : BecomeLeader();
  if (!candidate->IsLost()) return;
  if (candidate->pre_vote()) return LosePreVote();
  delays_.RecordLostElection();
  BringDeadlineForward(delays_.BackoffMs());
}

void RoleMachine::BecomeLeader() {
  DOHLE_CHECK(role() == Role::kCandidate && election_.voted == config_.local);
  AppendLeaderChange change{epoch(), {}, campaigning()->GrantingVoters(), membership_.UpdateOwnEndpoints()};
  for (const Voter& voter : voters().voters) change.voters.push_back(voter.key.id);
  Enter<LeaderState>(config_, membership_, now_ms_);
  validator_.RecordOwnLeadership();
  restart_wait_.End();
  delays_.ResetBackoff();
  leader_lost_ = false;
  role_deadline_ms_ = INT64_MAX;
  AdoptElection({epoch(), config_.local.id, std::nullopt});
  reported_ = {config_.local.id, epoch()};
  effects_.push_back(raft::BecomeLeader{epoch()});
  effects_.push_back(std::move(change));
  SendToAll();
  if (stopping_) BecomeResigned();
}

void RoleMachine::BecomeResigned() {
  Resigned resigned;
  if (is_leader()) resigned.successors = leading()->replicas().Successors();
  Enter<Resigned>(std::move(resigned));
  leader_endpoints_.clear();
  role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + ElectionTimeoutMs();
  ReportLeader();
  SendToAll();
}

void RoleMachine::VoteFor(const ReplicaKey& candidate) {
  // The same candidate may ask again, and its directory id may then become known.
  const bool repeats = !election_.voted.has_value() || election_.voted->id == candidate.id;
  DOHLE_CHECK(!is_leader());
  if (DOHLE_RULE(one_vote_per_epoch)) DOHLE_CHECK(repeats);
  Enter<Unattached>();
  // Restart the election timer, so that this node does not compete with the candidate that it supports.
  role_deadline_ms_ = may_elect() ? now_ms_ + ElectionTimeoutMs() : INT64_MAX;
  election_.voted = candidate;
  if (!DOHLE_RULE(persist_votes)) return;
  // If the epoch is also new, persist the epoch and the vote in one write. Disk syncs dominate the duration
  // of an election.
  for (Effect& effect : effects_) {
    if (auto* persist = std::get_if<PersistElection>(&effect)) {
      persist->state = election_;
      return;
    }
  }
  effects_.push_back(PersistElection{election_});
}

bool RoleMachine::LearnLeader(const KnownLeader& leader) {
  DOHLE_CHECK(leader.epoch >= epoch());
  const bool newer = leader.epoch > epoch();
  if (leader.id == config_.local.id) {
    if (!newer) return is_leader();
    // This node led that epoch but has lost its record of it. It must neither lead nor vote in it again.
    BecomeUnattached(leader.epoch, kNoNode);
    AdoptElection({leader.epoch, kNoNode, config_.local});
  } else if (leader.id == kNoNode) {
    if (newer) BecomeUnattached(leader.epoch, kNoNode);
  } else if (newer || !knows_leader()) {
    BecomeFollower(leader);
  } else if (leader.id != election_.leader_id) {
    return false;
  } else if (leader.endpoints.size() > leader_endpoints_.size()) {
    BecomeFollower(leader);
  }
  return true;
}

void RoleMachine::OnLeaderLost() {
  DOHLE_CHECK(following() != nullptr);
  leader_lost_ = true;
  following()->set_has_fetched(false);
  following()->set_doubts_leader(true);
  if (may_elect())
    BringDeadlineForward(delays_.has_lost_election() ? delays_.BackoffMs() : StaggeredDelayMs());
}

void RoleMachine::OnLeaderAlive() {
  if (role() == Role::kProspective && knows_leader()) {
    BecomeFollower({election_.leader_id, epoch(), leader_endpoints_});
  } else if (following() != nullptr && leader_lost_) {
    leader_lost_ = false;
    following()->set_doubts_leader(false);
    RestartFetchTimer();
  }
}

// ---- Effects

void RoleMachine::AdoptElection(ElectionState election) {
  DOHLE_CHECK(election.epoch >= epoch());
  // A vote never changes within an epoch. Only the winner drops its vote, as Kafka does.
  const bool keeps_vote = !election_.voted.has_value() || election.voted == election_.voted;
  DOHLE_CHECK(election.epoch > epoch() || keeps_vote || is_leader());
  if (election == election_) return;
  election_ = std::move(election);
  effects_.push_back(PersistElection{election_});
}

void RoleMachine::ReportLeader() {
  const std::pair<NodeId, LeaderEpoch> current{leader_id(), epoch()};
  const bool still_no_leader = current.first == kNoNode && reported_.first == kNoNode;
  if (current != reported_ && !still_no_leader) effects_.push_back(LeaderChanged{leader_id(), epoch()});
  reported_ = current;
}

void RoleMachine::RaiseHighWatermark(Offset offset) {
  if (offset <= high_watermark_) return;
  DOHLE_CHECK(offset <= log_end().offset);
  high_watermark_ = offset;
  effects_.push_back(AdvanceHighWatermark{offset});
}

void RoleMachine::CommitAsLeader() {
  const std::optional<Offset> committed = leading()->Commit(flushed_);
  if (!committed.has_value()) return;
  RaiseHighWatermark(*committed);
  if (DOHLE_RULE(commit_own_epoch)) DOHLE_CHECK(high_watermark_ > epoch_start_offset());
  if (leading()->changes().IsCommitted(high_watermark_)) EndVoterChange(RaftError::kNone);
  // A leader that removed itself resigns once the new voter set has committed the removal.
  if (!is_voter() && membership_.IsCommitted(high_watermark_)) BecomeResigned();
}

void RoleMachine::EndVoterChange(RaftError error) {
  if (leading()->changes().End()) effects_.push_back(VoterChangeDone{error});
}

void RoleMachine::SendToAll() {
  DOHLE_CHECK(requests_.empty());
  for (const Voter& voter : voters().voters) {
    if (voter.key.id != config_.local.id) requests_.Add(voter.key.id, now_ms_);
  }
}

Effects RoleMachine::FinishStep() {
  const bool elected = election_.leader_id == config_.local.id;
  DOHLE_CHECK(!is_leader() || (elected && !leader_lost_));
  DOHLE_CHECK(role() != Role::kResigned || elected);
  DOHLE_CHECK(role() != Role::kCandidate || (election_.voted == config_.local && !knows_leader()));
  DOHLE_CHECK(role() != Role::kFollower || (knows_leader() && !leader_endpoints_.empty()));
  DOHLE_CHECK((role() != Role::kFollower && role() != Role::kUnattached) || requests_.empty());
  if (is_leader()) leading()->SetFetchTimeout(FetchTimeoutMs());
  for (const NodeId id : requests_.TakeDue(now_ms_)) {
    const Voter* voter = voters().Find(id);
    if (voter == nullptr) continue;
    const ReplicaKey& to = voter->key;
    voter_delays_.Expect(id, now_ms_);
    if (const CandidateState* candidate = campaigning()) {
      effects_.push_back(SendVote{to, {config_.local, epoch(), log_end(), candidate->pre_vote(), to}});
    } else if (const auto* resigned = std::get_if<Resigned>(&state_)) {
      effects_.push_back(
          SendEndQuorumEpoch{to, {config_.local.id, epoch(), resigned->successors, config_.local_endpoints}});
    } else {
      effects_.push_back(SendBeginQuorumEpoch{to, {AdvertisedLeader(), to}});
    }
  }
  return std::exchange(effects_, {});
}

// ---- Local inputs

// Restores the role from the persisted election state, like Kafka's QuorumState.initialize().
void RoleMachine::On(const Started& started) {
  restart_wait_ = RestartWait(started.wait_for_all_voters_ms);
  reported_.second = epoch();
  if (membership_.is_only_voter()) return BecomeProspective();
  role_deadline_ms_ = now_ms_ + StaggeredDelayMs();
  // The restart may have lost records of this epoch, so this node must not lead the same epoch again.
  if (election_.leader_id == config_.local.id) return BecomeResigned();
  // A node without a leader stays unattached. That includes a former candidate, which may have lost records
  // that it advertised in its vote requests. The node soon starts a pre-vote round, which is also the fastest
  // way to discover the leader.
  if (!knows_leader() || membership_.EndpointsOf(election_.leader_id).empty()) return;
  if (following() == nullptr) Enter<FollowerState>(*config_.log);
  leader_endpoints_ = membership_.EndpointsOf(election_.leader_id);
  RestartFetchTimer();
  own_entry_.Delay(now_ms_);
  ReportLeader();
}

void RoleMachine::On(const TimerExpired&) {
  if (LeaderState* leader = leading()) {
    if (now_ms_ >= leader->replicas().majority_deadline_ms()) return BecomeResigned();
    if (now_ms_ >= leader->changes().deadline_ms()) EndVoterChange(RaftError::kRequestTimedOut);
    for (const NodeId id : leader->TakeSilentVoters(now_ms_)) requests_.Add(id, now_ms_);
    return;
  }
  if (now_ms_ < role_deadline_ms_) return;
  if (role() == Role::kProspective) return LosePreVote();
  if (role() == Role::kResigned) {
    // Move to the next epoch, so that other nodes stop regarding this node as their leader.
    if (epoch() < kLastEpoch) return BecomeUnattached(epoch() + 1, kNoNode);
    role_deadline_ms_ = INT64_MAX;
    return;
  }
  if (may_elect() && now_ms_ >= next_election_allowed_ms_) return BecomeProspective();
  role_deadline_ms_ = may_elect() ? next_election_allowed_ms_ : INT64_MAX;
  if (following() == nullptr) return;
  following()->set_doubts_leader(true);
  if (!may_elect()) RestartFetchTimer();
}

void RoleMachine::On(const Appended&) {
  if (following() != nullptr) RaiseHighWatermark(following()->CommittedEnd());
}

void RoleMachine::On(const Flushed& flushed) {
  flushed_ = std::max(flushed_, flushed.offset);
  if (is_leader()) CommitAsLeader();
}

void RoleMachine::On(const Truncated&) {
  DOHLE_CHECK(!is_leader());
  flushed_ = std::min(flushed_, log_end().offset);
  if (following() == nullptr) return;
  // A snapshot contains only committed records.
  if (const std::optional<Offset> snapshot_end = following()->TakeInstalledSnapshot()) {
    flushed_ = std::max(flushed_, *snapshot_end);
    RaiseHighWatermark(*snapshot_end);
  }
}

void RoleMachine::On(const VotersChanged& changed) {
  const bool was_only_voter = membership_.is_only_voter();
  membership_.Update(changed.voters, changed.offset, changed.kraft_version);
  if (LeaderState* leader = leading()) {
    if (was_only_voter) leader->replicas().ResetCheckQuorumTimer(now_ms_);
    leader->replicas().AssignDirectoryIds();
    leader->changes().OnAppended(changed.offset);
    requests_.RemoveNonVoters(voters());
    return CommitAsLeader();
  }
  if (campaigning() != nullptr && !may_elect()) Enter<Unattached>();
  if (role() == Role::kUnattached && is_voter() && role_deadline_ms_ == INT64_MAX) {
    // A new quorum has no leader that an early election could disturb.
    role_deadline_ms_ = now_ms_ + (epoch() == LeaderEpoch(0) ? StaggeredDelayMs() : ElectionTimeoutMs());
  }
}

void RoleMachine::On(const RequestFailed& failed) {
  requests_.OnFailure(failed.to, now_ms_);
  if (following() != nullptr && failed.to == election_.leader_id) following()->set_doubts_leader(true);
}

void RoleMachine::On(const PeerDied& peer) {
  if (peer.id == config_.local.id) return;
  delays_.MarkDead(peer.id);
  voter_delays_.Forget(peer.id);
  if (is_leader()) return;
  requests_.Remove(peer.id);
  const bool was_leader = election_.leader_id == peer.id;
  const bool got_vote = election_.voted.has_value() && election_.voted->id == peer.id;
  if (following() != nullptr && was_leader) {
    OnLeaderLost();
  } else if (role() == Role::kUnattached && (was_leader || got_vote)) {
    // Waiting for a dead leader or a dead candidate is pointless.
    leader_lost_ = true;
    if (may_elect()) BringDeadlineForward(StaggeredDelayMs());
  } else if (CandidateState* candidate = campaigning()) {
    if (was_leader) leader_lost_ = true;
    candidate->Record(peer.id, false);
    AdvanceElectionIfDecided();
  }
}

void RoleMachine::On(const Resign&) {
  if (std::exchange(stopping_, true)) return;
  if (is_leader()) BecomeResigned();
  if (role() == Role::kProspective) LosePreVote();
  role_deadline_ms_ = INT64_MAX;
}

void RoleMachine::On(const StepDown&) {
  if (!is_leader()) return;
  // If no voter can write, leadership would rotate as fast as the network allows without this delay.
  next_election_allowed_ms_ = now_ms_ + config_.timeouts.election_timeout_ms;
  BecomeResigned();
}

// ---- Consequences of messages

void RoleMachine::OnMessageFrom(NodeId from, int64_t now_ms) {
  delays_.MarkAlive(from);
  voter_delays_.OnMessage(from, now_ms);
}

void RoleMachine::OnFetched() {
  voter_delays_.Expect(election_.leader_id, now_ms_);
  following()->set_has_fetched(true);
  restart_wait_.End();
  validator_.RecordLeaderContact(now_ms_);
  RestartFetchTimer();
}

void RoleMachine::OnFetchAccepted() {
  following()->set_doubts_leader(false);
  leader_lost_ = false;
  delays_.ResetBackoff();
  OnFetched();
}

void RoleMachine::ScheduleElectionAsSuccessor(const std::vector<ReplicaKey>& successors) {
  const auto self = std::ranges::find_if(
      successors, [this](const ReplicaKey& key) { return membership_.IsAddressedToSelf(key); });
  const auto position = static_cast<size_t>(self - successors.begin());
  const int64_t delay_ms =
      successors.empty() ? StaggeredDelayMs() : delays_.SuccessorDelayMs(position, successors.size());
  if (may_elect()) role_deadline_ms_ = now_ms_ + delay_ms;
}

void RoleMachine::ScheduleElectionAsRemovedVoter(const VoteRequest& refused) {
  if (is_voter() || stopping_ || !refused.voter.has_value() || IsUpToDate(refused.log_end, log_end())) return;
  if (role() != Role::kUnattached && (role() != Role::kFollower || has_fetched())) return;
  addressed_as_voter_ = true;
  BringDeadlineForward(StaggeredDelayMs());
}

void RoleMachine::ScheduleElectionAfterRestart(const VoteRequest& refused) {
  if (!restart_wait_.IsActive(now_ms_) || !may_elect() || campaigning() != nullptr) return;
  if (!refused.pre_vote || IsUpToDate(refused.log_end, log_end())) return;
  if (role() == Role::kResigned && epoch() < kLastEpoch) BecomeUnattached(epoch() + 1, kNoNode);
  BringDeadlineForward(StaggeredDelayMs());
}

// ---- Changes of the voter set

ResponseWithEffects<RaftError> RoleMachine::ChangeVoters(const VoterChange& change, int64_t now_ms) {
  if (!is_leader()) return {RaftError::kNotLeaderOrFollower, {}};
  // Only the timer ends an expired change. Otherwise, this call could return the outcomes of two changes, and
  // the driver would report the first one to the wrong caller.
  VoterChangeDecision decision = leading()->ChangeVoters(change, high_watermark_, now_ms);
  if (decision.voters.has_value()) {
    effects_.push_back(AppendVoters{*std::move(decision.voters), decision.kraft_version});
  } else if (decision.error == RaftError::kNone) {
    effects_.push_back(VoterChangeDone{RaftError::kNone});
  }
  return {decision.error, std::exchange(effects_, {})};
}

std::optional<VoterChange> RoleMachine::TakeOwnVoterChange(int64_t now_ms) {
  if (following() == nullptr || following()->doubts_leader() || stopping_) return std::nullopt;
  return own_entry_.TakeRequest(epoch(), now_ms);
}

void RoleMachine::OnOwnUpdateAccepted(LeaderEpoch leader_epoch) {
  if (leader_epoch == epoch()) own_entry_.OnUpdateAccepted(leader_epoch);
}

}  // namespace dohle::raft
