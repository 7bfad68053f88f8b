#include "broker/raft/raft.h"

#include <algorithm>

#include "broker/raft/divergence.h"
#include "lib/base/check.h"

namespace dohle::raft {

Raft::Raft(RaftConfig config) : config_(std::move(config)) {
  DOHLE_CHECK(config_.log != nullptr && election_.epoch >= log_end().epoch);
}

// ---- Queries

Role Raft::role() const {
  if (const auto* candidate = std::get_if<CandidateState>(&state_)) {
    return candidate->pre_vote() ? Role::kProspective : Role::kCandidate;
  }
  if (is_leader()) return Role::kLeader;
  if (following() != nullptr) return Role::kFollower;
  return std::holds_alternative<Resigned>(state_) ? Role::kResigned : Role::kUnattached;
}

int64_t Raft::deadline_ms() const {
  return std::min(is_leader() ? leading()->deadline_ms() : role_deadline_ms_, requests_.deadline_ms());
}

FetchTarget Raft::fetch_target() const {
  using Kind = FetchTarget::Kind;
  if (following() != nullptr && !following()->doubts_leader()) {
    return {Kind::kLeader, election_.leader_id, epoch(), leader_endpoints_};
  }
  const bool fetches = role() == Role::kUnattached || role() == Role::kFollower;
  return {fetches ? Kind::kBootstrapServer : Kind::kNoTarget, kNoNode, epoch(), {}};
}

RaftError Raft::CheckLeadership(LeaderEpoch expected) const {
  if (expected < epoch()) return RaftError::kFencedLeaderEpoch;
  if (expected > epoch()) return RaftError::kUnknownLeaderEpoch;
  return is_leader() ? RaftError::kNone : RaftError::kNotLeaderOrFollower;
}

KnownLeader Raft::AdvertisedLeader() const {
  // Do not direct other nodes to a leader that is known to have resigned or died.
  if (leader_id() == kNoNode || leader_lost_) return {kNoNode, epoch(), {}};
  const std::vector<VoterEndpoint>& known = is_leader() ? config_.local_endpoints : leader_endpoints_;
  return {leader_id(), epoch(), known.empty() ? membership_.EndpointsOf(leader_id()) : known};
}

std::vector<ReplicaProgress> Raft::Voters(int64_t now_ms) const {
  if (!is_leader()) return {};
  return leading()->replicas().DescribeVoters(log_end().offset, now_ms);
}

std::vector<ReplicaProgress> Raft::Observers(int64_t now_ms) const {
  if (!is_leader()) return {};
  return leading()->replicas().DescribeObservers(now_ms);
}

// ---- Transitions between roles

template <typename State, typename... Args>
void Raft::Enter(Args&&... args) {
  requests_.Clear();
  if (is_leader()) {
    validator_.RecordLeaderContact(now_ms_);
    EndVoterChange(RaftError::kNotLeaderOrFollower);
  }
  state_.emplace<State>(std::forward<Args>(args)...);
}

void Raft::BecomeUnattached(LeaderEpoch new_epoch, NodeId leader) {
  const bool had_election_timer = role() == Role::kUnattached || campaigning() != nullptr;
  int64_t deadline = now_ms_ + delays_.RandomTimeoutMs();
  if ((had_election_timer || leader_lost_) && role_deadline_ms_ > now_ms_) {
    deadline = std::min(deadline, role_deadline_ms_);
  }
  Enter<Unattached>();
  leader_endpoints_.clear();
  role_deadline_ms_ = may_elect() ? deadline : INT64_MAX;
  AdoptElection({new_epoch, leader, new_epoch == epoch() ? election_.voted : std::nullopt});
  ReportLeader();
}

void Raft::BecomeFollower(KnownLeader leader) {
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
void Raft::BecomeProspective() {
  DOHLE_CHECK(may_elect() && !is_leader());
  Enter<CandidateState>(membership_, /*pre_vote=*/true);
  role_deadline_ms_ = now_ms_ + (leaderless() ? delays_.ShortPreVoteTimeoutMs() : delays_.RandomTimeoutMs());
  SendToAll();
  AdvanceElectionIfDecided();
}

void Raft::LosePreVote() {
  DOHLE_CHECK(role() == Role::kProspective);
  delays_.RecordLostElection();
  addressed_as_voter_ = false;
  if (!knows_leader() || leader_endpoints_.empty() || election_.leader_id == config_.local.id) {
    Enter<Unattached>();
    role_deadline_ms_ = now_ms_ + (leaderless() ? delays_.BackoffMs() : delays_.RandomTimeoutMs());
    return;
  }
  Enter<FollowerState>(*config_.log);
  RestartFetchTimer();
  if (leader_lost_) OnLeaderLost();
}

void Raft::BecomeCandidate() {
  DOHLE_CHECK(role() == Role::kProspective);
  if (epoch() == kLastEpoch) return LosePreVote();
  Enter<CandidateState>(membership_, /*pre_vote=*/false);
  leader_endpoints_.clear();
  role_deadline_ms_ = now_ms_ + delays_.RandomTimeoutMs();
  AdoptElection({epoch() + 1, kNoNode, config_.local});
  ReportLeader();
  SendToAll();
  AdvanceElectionIfDecided();
}

void Raft::AdvanceElectionIfDecided() {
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

void Raft::BecomeLeader() {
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

void Raft::BecomeResigned() {
  Resigned resigned;
  if (is_leader()) resigned.successors = leading()->replicas().Successors();
  Enter<Resigned>(std::move(resigned));
  leader_endpoints_.clear();
  role_deadline_ms_ = stopping_ ? INT64_MAX : now_ms_ + delays_.RandomTimeoutMs();
  ReportLeader();
  SendToAll();
}

void Raft::VoteFor(const ReplicaKey& candidate) {
  // The same candidate may ask again, and its directory id may then become known.
  const bool repeats = !election_.voted.has_value() || election_.voted->id == candidate.id;
  DOHLE_CHECK(!is_leader() && (repeats || !config_.rules.one_vote_per_epoch));
  Enter<Unattached>();
  // Restart the election timer, so that this node does not compete with the candidate that it supports.
  role_deadline_ms_ = may_elect() ? now_ms_ + delays_.RandomTimeoutMs() : INT64_MAX;
  election_.voted = candidate;
  if (!config_.rules.persist_votes) return;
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

bool Raft::LearnLeader(const KnownLeader& leader) {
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

void Raft::OnLeaderLost() {
  DOHLE_CHECK(following() != nullptr);
  leader_lost_ = true;
  following()->set_has_fetched(false);
  following()->set_doubts_leader(true);
  if (may_elect())
    BringDeadlineForward(delays_.has_lost_election() ? delays_.BackoffMs() : StaggeredDelayMs());
}

void Raft::OnLeaderAlive() {
  if (role() == Role::kProspective && knows_leader()) {
    BecomeFollower({election_.leader_id, epoch(), leader_endpoints_});
  } else if (following() != nullptr && leader_lost_) {
    leader_lost_ = false;
    following()->set_doubts_leader(false);
    RestartFetchTimer();
  }
}

// ---- Effects

void Raft::AdoptElection(ElectionState election) {
  DOHLE_CHECK(election.epoch >= epoch());
  // A vote never changes within an epoch. Only the winner drops its vote, as Kafka does.
  const bool keeps_vote = !election_.voted.has_value() || election.voted == election_.voted;
  DOHLE_CHECK(election.epoch > epoch() || keeps_vote || is_leader());
  if (election == election_) return;
  election_ = std::move(election);
  effects_.push_back(PersistElection{election_});
}

void Raft::ReportLeader() {
  const std::pair<NodeId, LeaderEpoch> current{leader_id(), epoch()};
  const bool still_no_leader = current.first == kNoNode && reported_.first == kNoNode;
  if (current != reported_ && !still_no_leader) effects_.push_back(LeaderChanged{leader_id(), epoch()});
  reported_ = current;
}

void Raft::RaiseHighWatermark(Offset offset) {
  if (offset <= high_watermark_) return;
  DOHLE_CHECK(offset <= log_end().offset);
  high_watermark_ = offset;
  effects_.push_back(AdvanceHighWatermark{offset});
}

void Raft::CommitAsLeader() {
  const std::optional<Offset> committed = leading()->Commit(flushed_);
  if (!committed.has_value()) return;
  RaiseHighWatermark(*committed);
  DOHLE_CHECK(high_watermark_ > epoch_start_offset() || !config_.rules.commit_own_epoch);
  if (leading()->changes().IsCommitted(high_watermark_)) EndVoterChange(RaftError::kNone);
  // A leader that removed itself resigns once the new voter set has committed the removal.
  if (!is_voter() && membership_.IsCommitted(high_watermark_)) BecomeResigned();
}

void Raft::EndVoterChange(RaftError error) {
  if (leading()->changes().End()) effects_.push_back(VoterChangeDone{error});
}

void Raft::SendToAll() {
  DOHLE_CHECK(requests_.empty());
  for (const Voter& voter : voters().voters) {
    if (voter.key.id != config_.local.id) requests_.Add(voter.key.id, now_ms_);
  }
}

Effects Raft::FinishStep() {
  const bool elected = election_.leader_id == config_.local.id;
  DOHLE_CHECK(!is_leader() || (elected && !leader_lost_));
  DOHLE_CHECK(role() != Role::kResigned || elected);
  DOHLE_CHECK(role() != Role::kCandidate || (election_.voted == config_.local && !knows_leader()));
  DOHLE_CHECK(role() != Role::kFollower || (knows_leader() && !leader_endpoints_.empty()));
  DOHLE_CHECK((role() != Role::kFollower && role() != Role::kUnattached) || requests_.empty());
  for (const NodeId id : requests_.TakeDue(now_ms_)) {
    const Voter* voter = voters().Find(id);
    if (voter == nullptr) continue;
    const ReplicaKey& to = voter->key;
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

Effects Raft::Step(const Input& input, int64_t now_ms) {
  now_ms_ = now_ms;
  std::visit([this](const auto& alternative) { On(alternative); }, input);
  return FinishStep();
}

// Restores the role from the persisted election state, like Kafka's QuorumState.initialize().
void Raft::On(const Started& started) {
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

void Raft::On(const TimerExpired&) {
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

void Raft::On(const Appended&) {
  if (following() != nullptr) RaiseHighWatermark(following()->CommittedEnd());
}

void Raft::On(const Flushed& flushed) {
  flushed_ = std::max(flushed_, flushed.offset);
  if (is_leader()) CommitAsLeader();
}

void Raft::On(const Truncated&) {
  DOHLE_CHECK(!is_leader());
  flushed_ = std::min(flushed_, log_end().offset);
  if (following() == nullptr) return;
  // A snapshot contains only committed records.
  if (const std::optional<Offset> snapshot_end = following()->TakeInstalledSnapshot()) {
    flushed_ = std::max(flushed_, *snapshot_end);
    RaiseHighWatermark(*snapshot_end);
  }
}

void Raft::On(const VotersChanged& changed) {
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
    role_deadline_ms_ =
        now_ms_ + (epoch() == LeaderEpoch(0) ? StaggeredDelayMs() : delays_.RandomTimeoutMs());
  }
}

void Raft::On(const RequestFailed& failed) {
  requests_.OnFailure(failed.to, now_ms_);
  if (following() != nullptr && failed.to == election_.leader_id) following()->set_doubts_leader(true);
}

void Raft::On(const PeerDied& peer) {
  if (peer.id == config_.local.id) return;
  delays_.MarkDead(peer.id);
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

void Raft::On(const Resign&) {
  if (std::exchange(stopping_, true)) return;
  if (is_leader()) BecomeResigned();
  if (role() == Role::kProspective) LosePreVote();
  role_deadline_ms_ = INT64_MAX;
}

void Raft::On(const StepDown&) {
  if (!is_leader()) return;
  // If no voter can write, leadership would rotate as fast as the network allows without this delay.
  next_election_allowed_ms_ = now_ms_ + config_.timeouts.election_timeout_ms;
  BecomeResigned();
}

// ---- Responses from other nodes

bool Raft::ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader) {
  delays_.MarkAlive(from);
  if (!validator_.AdmitResponse(error, leader, epoch(), now_ms_)) return false;
  const bool same_epoch = leader.epoch == epoch();
  // A forged request may have named the wrong leader for this epoch. The real leader's response corrects it.
  const bool contradicts =
      same_epoch && knows_leader() && leader.id != kNoNode && leader.id != election_.leader_id;
  const bool concerns_others = leader.id != config_.local.id && election_.leader_id != config_.local.id;
  if (contradicts && concerns_others && from == leader.id && !has_fetched()) BecomeFollower(leader);
  const bool from_own_leader = following() != nullptr && same_epoch && from == election_.leader_id;
  if (from_own_leader && error == RaftError::kNotLeaderOrFollower) {
    // The leader of this epoch denies being the leader, so it has resigned or restarted.
    if (!leader_lost_) OnLeaderLost();
    return false;
  }
  if (!LearnLeader(leader)) return false;
  if (following() != nullptr && leader.id != kNoNode && !leader_lost_) following()->set_doubts_leader(false);
  return same_epoch && error == RaftError::kNone;
}

void Raft::On(const VoteResponseReceived& received) {
  const NodeId from = received.from.id;
  const VoteRequest& request = received.request;
  const VoteResponse& response = received.response;
  const auto round_in_progress = [&] {
    return request.epoch == epoch() && role() == (request.pre_vote ? Role::kProspective : Role::kCandidate);
  };
  if (response.error == RaftError::kUnsupportedVersion) {
    // The voter does not support pre-votes (KIP-996). Like Kafka, skip them and start the real election.
    delays_.MarkAlive(from);
    if (request.pre_vote && round_in_progress()) BecomeCandidate();
    return;
  }
  const bool valid = ApplyResponseHeader(from, response.error, response.leader);
  // An active leader rejects the vote. A resigned Kafka leader also names itself, but grants the vote.
  if (valid && !response.granted && from == response.leader.id) OnLeaderAlive();
  if (!round_in_progress()) return;
  // The response is neither a vote nor a rejection, so the request is retried.
  if (!valid && response.error != RaftError::kInvalidVoterKey) return requests_.OnFailure(from, now_ms_);
  requests_.Remove(from);
  if (valid) {
    campaigning()->Record(from, response.granted);
  } else {
    campaigning()->RecordAbstention(from);
  }
  AdvanceElectionIfDecided();
}

void Raft::On(const BeginQuorumEpochResponseReceived& received) {
  const RaftError error = received.response.error;
  const bool valid = ApplyResponseHeader(received.from.id, error, received.response.leader);
  if (!is_leader()) return;
  // An immediate retry cannot fix a wrong directory id or version. The voter is contacted again when it has
  // been silent for a while.
  if (valid || error == RaftError::kInvalidVoterKey || error == RaftError::kUnsupportedVersion) {
    requests_.Remove(received.from.id);
  } else {
    requests_.OnFailure(received.from.id, now_ms_);
  }
}

void Raft::On(const EndQuorumEpochResponseReceived& received) {
  ApplyResponseHeader(received.from.id, received.response.error, received.response.leader);
  // Any response shows that the voter received the request, so there is no need to retry.
  if (role() == Role::kResigned) requests_.Remove(received.from.id);
}

void Raft::On(const FetchResponseReceived& received) {
  const FetchResponse& response = received.response;
  if (!ApplyResponseHeader(received.from, response.error, response.leader)) return;
  // Only the leader responds without an error, but the header may have left this node in another role.
  FollowerState* follower = following();
  if (follower == nullptr || response.leader.id != election_.leader_id) return;
  // A response that is refused does not reset the fetch timeout, so such a leader is soon abandoned.
  if (response.snapshot.has_value()) {
    if (!follower->BeginSnapshot(*response.snapshot, epoch(), high_watermark_)) return;
    effects_.push_back(FetchSnapshot{*response.snapshot});
  } else if (response.diverging.has_value()) {
    const std::optional<Offset> offset = follower->BeginTruncation(*response.diverging, high_watermark_);
    if (!offset.has_value()) return;
    DOHLE_CHECK(*offset >= high_watermark_ && *offset <= log_end().offset);
    effects_.push_back(TruncateTo{*offset});
  } else {
    effects_.push_back(AcceptRecords{});
    follower->RecordLeaderHighWatermark(response.high_watermark);
    RaiseHighWatermark(follower->CommittedEnd());
  }
  follower->set_doubts_leader(false);
  leader_lost_ = false;
  delays_.ResetBackoff();
  OnFetched();
}

void Raft::On(const FetchSnapshotResponseReceived& received) {
  const bool valid = ApplyResponseHeader(received.from, received.error, received.leader);
  if (!valid && received.error != RaftError::kSnapshotNotFound) return;
  if (following() == nullptr || received.from != election_.leader_id) return;
  if (!valid) following()->AbandonSnapshot();
  OnFetched();
}

void Raft::OnFetched() {
  following()->set_has_fetched(true);
  restart_wait_.End();
  validator_.RecordLeaderContact(now_ms_);
  RestartFetchTimer();
}

// ---- Requests from other nodes

ResponseWithEffects<VoteResponse> Raft::Vote(const VoteRequest& request, int64_t now_ms) {
  now_ms_ = now_ms;
  VoteResponse response = DecideVote(request);
  DOHLE_CHECK(!response.granted || response.error == RaftError::kNone);
  response.leader = AdvertisedLeader();
  return {std::move(response), FinishStep()};
}

VoteResponse Raft::DecideVote(const VoteRequest& request) {
  const MessageValidator::VoteCheck check = validator_.CheckVote(request, epoch(), now_ms_);
  if (!check.valid) return {check.error, {}, false};
  delays_.MarkAlive(request.candidate.id);
  if (request.epoch > epoch() && config_.rules.leave_older_epoch) BecomeUnattached(request.epoch, kNoNode);
  if (!membership_.IsAddressedToSelf(request.voter)) return {RaftError::kInvalidVoterKey, {}, false};

  // The epochs differ only if a test has disabled the rule above.
  const bool same_epoch = request.epoch == epoch();
  VotingState voter{.log_end = log_end()};
  if (same_epoch) voter = {role(), knows_leader(), has_fetched(), election_.voted, log_end()};
  const bool granted = check.eligible && GrantsVote(voter, request, config_.rules);
  if (!granted) {
    ScheduleElectionAsRemovedVoter(request);
    ScheduleElectionAfterRestart(request);
  } else if (!request.pre_vote && same_epoch && election_.voted != request.candidate) {
    VoteFor(request.candidate);
  }
  return {RaftError::kNone, {}, granted};
}

void Raft::ScheduleElectionAsRemovedVoter(const VoteRequest& refused) {
  if (is_voter() || stopping_ || !refused.voter.has_value() || IsUpToDate(refused.log_end, log_end())) return;
  if (role() != Role::kUnattached && (role() != Role::kFollower || has_fetched())) return;
  addressed_as_voter_ = true;
  BringDeadlineForward(StaggeredDelayMs());
}

void Raft::ScheduleElectionAfterRestart(const VoteRequest& refused) {
  if (!restart_wait_.IsActive(now_ms_) || !may_elect() || campaigning() != nullptr) return;
  if (!refused.pre_vote || IsUpToDate(refused.log_end, log_end())) return;
  if (role() == Role::kResigned && epoch() < kLastEpoch) BecomeUnattached(epoch() + 1, kNoNode);
  BringDeadlineForward(StaggeredDelayMs());
}

RaftError Raft::LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& recipient) {
  const RaftError error = validator_.CheckLeader(&leader, recipient, election_, now_ms_);
  if (error != RaftError::kNone) return error;
  delays_.MarkAlive(leader.id);
  return LearnLeader(leader) ? RaftError::kNone : RaftError::kInvalidRequest;
}

ResponseWithEffects<QuorumEpochResponse> Raft::BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                                int64_t now_ms) {
  now_ms_ = now_ms;
  RaftError error = LearnFromRequest(request.leader, request.voter);
  if (error == RaftError::kNone) {
    DOHLE_CHECK(epoch() == request.leader.epoch && election_.leader_id == request.leader.id);
    OnLeaderAlive();
    if (!membership_.IsAddressedToSelf(request.voter)) error = RaftError::kInvalidVoterKey;
  }
  return {{error, AdvertisedLeader()}, FinishStep()};
}

ResponseWithEffects<QuorumEpochResponse> Raft::EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                              int64_t now_ms) {
  now_ms_ = now_ms;
  KnownLeader resigning{request.leader, request.epoch, request.leader_endpoints};
  // A node that could not follow this leader has no use for its address now.
  const bool is_current = request.epoch == epoch() && request.leader == election_.leader_id;
  if (is_current && leader_endpoints_.empty()) resigning.endpoints.clear();
  const RaftError error = LearnFromRequest(std::move(resigning), std::nullopt);
  if (error == RaftError::kNone && following() != nullptr) {
    DOHLE_CHECK(epoch() == request.epoch && election_.leader_id == request.leader);
    OnLeaderLost();
    const std::vector<ReplicaKey>& successors = request.preferred_successors;
    const auto self = std::ranges::find_if(
        successors, [this](const ReplicaKey& key) { return membership_.IsAddressedToSelf(key); });
    const auto position = static_cast<size_t>(self - successors.begin());
    const int64_t delay_ms =
        successors.empty() ? StaggeredDelayMs() : delays_.SuccessorDelayMs(position, successors.size());
    if (may_elect()) role_deadline_ms_ = now_ms_ + delay_ms;
  }
  return {{error, AdvertisedLeader()}, FinishStep()};
}

FetchResponse Raft::LeaderResponse(RaftError error) const {
  FetchResponse response{.error = error, .leader = AdvertisedLeader()};
  if (error == RaftError::kNone && leading()->established()) response.high_watermark = high_watermark_;
  return response;
}

ResponseWithEffects<FetchResponse> Raft::Fetch(const FetchRequest& request, int64_t now_ms) {
  now_ms_ = now_ms;
  delays_.MarkAlive(request.replica.id);
  const RaftError error = validator_.IsWellFormed(request) ? CheckLeadership(request.current_leader_epoch)
                                                           : RaftError::kInvalidRequest;
  if (error != RaftError::kNone) return {LeaderResponse(error), FinishStep()};
  const FetchPosition position =
      CheckFetchPosition(*config_.log, request.fetch_offset, request.last_fetched_epoch);
  DOHLE_CHECK(!position.diverging.has_value() || !position.snapshot.has_value());
  if (!position.diverging.has_value() && !position.snapshot.has_value()) {
    leading()->replicas().RecordFetch(request.replica, request.fetch_offset, log_end().offset, now_ms);
    leading()->changes().OnFetch(request.replica);
    requests_.Remove(request.replica.id);  // The replica knows its leader and needs no BeginQuorumEpoch.
    CommitAsLeader();
  }
  // This fetch may have committed the leader's own removal from the voter set, which makes it resign.
  FetchResponse response = LeaderResponse(CheckLeadership(request.current_leader_epoch));
  response.diverging = position.diverging;
  response.snapshot = position.snapshot;
  return {std::move(response), FinishStep()};
}

FetchResponse Raft::ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms) {
  delays_.MarkAlive(request.replica.id);
  const RaftError error = CheckLeadership(request.current_leader_epoch);
  if (error == RaftError::kNone) leading()->replicas().RecordContact(request.replica, now_ms);
  return LeaderResponse(error);
}

// ---- Changes of the voter set

ResponseWithEffects<RaftError> Raft::ChangeVoters(const VoterChange& change, int64_t now_ms) {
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

std::optional<VoterChange> Raft::TakeOwnVoterChange(int64_t now_ms) {
  if (following() == nullptr || following()->doubts_leader() || stopping_) return std::nullopt;
  return own_entry_.TakeRequest(epoch(), now_ms);
}

void Raft::OnOwnUpdateAccepted(LeaderEpoch leader_epoch) {
  if (leader_epoch == epoch()) own_entry_.OnUpdateAccepted(leader_epoch);
}

}  // namespace dohle::raft
