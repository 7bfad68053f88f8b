#include "broker/raft/raft.h"

#include <variant>

#include "broker/raft/divergence.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {

Effects Raft::Step(const Input& input, int64_t now_ms) {
  BeginStep(now_ms);
  std::visit([this](const auto& alternative) { On(alternative); }, input);
  return FinishStep();
}

// ---- Responses from other nodes

bool Raft::ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader) {
  OnMessageFrom(from, step_time_ms());
  if (!validator().AdmitResponse(error, leader, epoch(), step_time_ms())) return false;
  const bool same_epoch = leader.epoch == epoch();
  // A forged request may have named the wrong leader for this epoch. The real leader's response corrects it.
  const bool contradicts =
      same_epoch && knows_leader() && leader.id != kNoNode && leader.id != election().leader_id;
  const bool concerns_others = leader.id != config().local.id && election().leader_id != config().local.id;
  if (contradicts && concerns_others && from == leader.id && !has_fetched()) BecomeFollower(leader);
  const bool from_own_leader = following() != nullptr && same_epoch && from == election().leader_id;
  if (from_own_leader && error == RaftError::kNotLeaderOrFollower) {
    // The leader of this epoch denies being the leader, so it has resigned or restarted.
    if (!leader_lost()) OnLeaderLost();
    return false;
  }
  if (!LearnLeader(leader)) return false;
  if (following() != nullptr && leader.id != kNoNode && !leader_lost()) following()->set_doubts_leader(false);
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
    OnMessageFrom(from, step_time_ms());
    if (request.pre_vote && round_in_progress()) BecomeCandidate();
    return;
  }
  const bool valid = ApplyResponseHeader(from, response.error, response.leader);
  // An active leader rejects the vote. A resigned Kafka leader also names itself, but grants the vote.
  if (valid && !response.granted && from == response.leader.id) OnLeaderAlive();
  if (!round_in_progress()) return;
  // The response is neither a vote nor a rejection, so the request is retried.
  if (!valid && response.error != RaftError::kInvalidVoterKey)
    return requests().OnFailure(from, step_time_ms());
  requests().Remove(from);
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
    requests().Remove(received.from.id);
  } else {
    requests().OnFailure(received.from.id, step_time_ms());
  }
}

void Raft::On(const EndQuorumEpochResponseReceived& received) {
  ApplyResponseHeader(received.from.id, received.response.error, received.response.leader);
  // Any response shows that the voter received the request, so there is no need to retry.
  if (role() == Role::kResigned) requests().Remove(received.from.id);
}

void Raft::On(const FetchResponseReceived& received) {
  const FetchResponse& response = received.response;
  if (!ApplyResponseHeader(received.from, response.error, response.leader)) return;
  // Only the leader responds without an error, but the header may have left this node in another role.
  FollowerState* follower = following();
  if (follower == nullptr || response.leader.id != election().leader_id) return;
  // A response that is refused does not reset the fetch timeout, so such a leader is soon abandoned.
  if (response.snapshot.has_value()) {
    if (!follower->BeginSnapshot(*response.snapshot, epoch(), high_watermark())) return;
    Emit(FetchSnapshot{*response.snapshot});
  } else if (response.diverging.has_value()) {
    const std::optional<Offset> offset = follower->BeginTruncation(*response.diverging, high_watermark());
    if (!offset.has_value()) return;
    DOHLE_CHECK(*offset >= high_watermark() && *offset <= log_end().offset);
    Emit(TruncateTo{*offset});
  } else {
    Emit(AcceptRecords{});
    follower->RecordLeaderHighWatermark(response.high_watermark);
    RaiseHighWatermark(follower->CommittedEnd());
  }
  OnFetchAccepted();
}

void Raft::On(const FetchSnapshotResponseReceived& received) {
  const bool valid = ApplyResponseHeader(received.from, received.error, received.leader);
  if (!valid && received.error != RaftError::kSnapshotNotFound) return;
  if (following() == nullptr || received.from != election().leader_id) return;
  if (!valid) following()->AbandonSnapshot();
  OnFetched();
}

// ---- Requests from other nodes

ResponseWithEffects<VoteResponse> Raft::Vote(const VoteRequest& request, int64_t now_ms) {
  BeginStep(now_ms);
  VoteResponse response = DecideVote(request);
  DOHLE_CHECK(!response.granted || response.error == RaftError::kNone);
  response.leader = AdvertisedLeader();
  return {std::move(response), FinishStep()};
}

VoteResponse Raft::DecideVote(const VoteRequest& request) {
  const MessageValidator::VoteCheck check = validator().CheckVote(request, epoch(), step_time_ms());
  if (!check.valid) return {check.error, {}, false};
  OnMessageFrom(request.candidate.id, step_time_ms());
  if (request.epoch > epoch() && DOHLE_RULE(leave_older_epoch)) BecomeUnattached(request.epoch, kNoNode);
  if (!membership().IsAddressedToSelf(request.voter)) return {RaftError::kInvalidVoterKey, {}, false};

  // The epochs differ only if a test has disabled the rule above.
  const bool same_epoch = request.epoch == epoch();
  VotingState voter{.log_end = log_end()};
  if (same_epoch) voter = {role(), knows_leader(), has_fetched(), election().voted, log_end()};
  const bool granted = check.eligible && GrantsVote(voter, request);
  if (!granted) {
    ScheduleElectionAsRemovedVoter(request);
    ScheduleElectionAfterRestart(request);
  } else if (!request.pre_vote && same_epoch && election().voted != request.candidate) {
    VoteFor(request.candidate);
  }
  return {RaftError::kNone, {}, granted};
}

RaftError Raft::LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& recipient) {
  const RaftError error = validator().CheckLeader(&leader, recipient, election(), step_time_ms());
  if (error != RaftError::kNone) return error;
  OnMessageFrom(leader.id, step_time_ms());
  return LearnLeader(leader) ? RaftError::kNone : RaftError::kInvalidRequest;
}

ResponseWithEffects<QuorumEpochResponse> Raft::BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                                int64_t now_ms) {
  BeginStep(now_ms);
  RaftError error = LearnFromRequest(request.leader, request.voter);
  if (error == RaftError::kNone) {
    DOHLE_CHECK(epoch() == request.leader.epoch && election().leader_id == request.leader.id);
    OnLeaderAlive();
    if (!membership().IsAddressedToSelf(request.voter)) error = RaftError::kInvalidVoterKey;
  }
  return {{error, AdvertisedLeader()}, FinishStep()};
}

ResponseWithEffects<QuorumEpochResponse> Raft::EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                              int64_t now_ms) {
  BeginStep(now_ms);
  KnownLeader resigning{request.leader, request.epoch, request.leader_endpoints};
  // A node that could not follow this leader has no use for its address now.
  const bool is_current = request.epoch == epoch() && request.leader == election().leader_id;
  if (is_current && !knows_leader_address()) resigning.endpoints.clear();
  const RaftError error = LearnFromRequest(std::move(resigning), std::nullopt);
  if (error == RaftError::kNone && following() != nullptr) {
    DOHLE_CHECK(epoch() == request.epoch && election().leader_id == request.leader);
    OnLeaderLost();
    ScheduleElectionAsSuccessor(request.preferred_successors);
  }
  return {{error, AdvertisedLeader()}, FinishStep()};
}

FetchResponse Raft::LeaderResponse(RaftError error) const {
  FetchResponse response{.error = error, .leader = AdvertisedLeader()};
  if (error == RaftError::kNone && leading()->established()) response.high_watermark = high_watermark();
  return response;
}

ResponseWithEffects<FetchResponse> Raft::Fetch(const FetchRequest& request, int64_t now_ms) {
  BeginStep(now_ms);
  OnMessageFrom(request.replica.id, now_ms);
  const RaftError error = validator().IsWellFormed(request) ? CheckLeadership(request.current_leader_epoch)
                                                            : RaftError::kInvalidRequest;
  if (error != RaftError::kNone) return {LeaderResponse(error), FinishStep()};
  const FetchPosition position =
      CheckFetchPosition(*config().log, request.fetch_offset, request.last_fetched_epoch);
  DOHLE_CHECK(!position.diverging.has_value() || !position.snapshot.has_value());
  if (!position.diverging.has_value() && !position.snapshot.has_value()) {
    leading()->replicas().RecordFetch(request.replica, request.fetch_offset, log_end().offset, now_ms);
    leading()->changes().OnFetch(request.replica);
    if (voters().Find(request.replica.id) != nullptr) voter_delays().Expect(request.replica.id, now_ms);
    requests().Remove(request.replica.id);  // The replica knows its leader and needs no BeginQuorumEpoch.
    CommitAsLeader();
  }
  // This fetch may have committed the leader's own removal from the voter set, which makes it resign.
  FetchResponse response = LeaderResponse(CheckLeadership(request.current_leader_epoch));
  response.diverging = position.diverging;
  response.snapshot = position.snapshot;
  return {std::move(response), FinishStep()};
}

FetchResponse Raft::ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms) {
  OnMessageFrom(request.replica.id, now_ms);
  const RaftError error = CheckLeadership(request.current_leader_epoch);
  if (error == RaftError::kNone) leading()->replicas().RecordContact(request.replica, now_ms);
  return LeaderResponse(error);
}

}  // namespace dohle::raft
