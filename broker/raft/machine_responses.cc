// The part of Raft::Machine that handles responses from other nodes.
#include <algorithm>

#include "broker/raft/divergence.h"
#include "broker/raft/machine.h"

namespace dohle::raft {
namespace {

// No log reaches this offset, and arithmetic on smaller offsets cannot overflow.
constexpr Offset kMaxSnapshotOffset{INT64_MAX / 2};

}  // namespace

bool Raft::Machine::ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader) {
  MarkAlive(from);
  if (leader.epoch < election_.epoch || error == RaftError::kUnknownLeaderEpoch) return false;
  if (!epoch_limit_.AdmitResponse(election_.epoch, leader.epoch, now_ms_)) return false;
  // A forged request may have named the wrong leader for this epoch. The real leader's response corrects it.
  const bool contradicts = leader.epoch == election_.epoch && knows_leader() && leader.id != kNoNode &&
                           leader.id != election_.leader_id;
  const bool concerns_others = leader.id != config_.local.id && election_.leader_id != config_.local.id;
  if (contradicts && concerns_others && from == leader.id && !fetched_from_leader_) BecomeFollower(leader);
  if (leader.epoch > election_.epoch || error == RaftError::kFencedLeaderEpoch ||
      error == RaftError::kNotLeaderOrFollower) {
    const bool followed = role_ == Role::kFollower && leader.epoch == election_.epoch &&
                          from == election_.leader_id && error == RaftError::kNotLeaderOrFollower;
    if (followed) {
      // The leader of this epoch denies being the leader, so it has resigned or restarted.
      if (!leader_lost_) LeaderLost();
    } else if (UpdateLeaderAndEpoch(leader) && leader.id != kNoNode && !leader_lost_) {
      use_bootstrap_servers_ = false;  // A bootstrap server has named the leader.
    }
    return false;
  }
  if (!UpdateLeaderAndEpoch(leader)) return false;
  if (leader.id != kNoNode && !leader_lost_) use_bootstrap_servers_ = false;
  return error == RaftError::kNone;
}

void Raft::Machine::On(const VoteResponseReceived& answered) {
  const VoteRequest& asked = answered.request;
  const auto still_asking = [&] {
    return asked.epoch == election_.epoch &&
           role_ == (asked.pre_vote ? Role::kProspective : Role::kCandidate);
  };
  const RaftError error = answered.response.error;
  if (error == RaftError::kUnsupportedVersion) {
    // The voter does not support pre-votes (KIP-996). Like Kafka, skip them and start the real election.
    MarkAlive(answered.from.id);
    if (asked.pre_vote && still_asking()) BecomeCandidate();
    return;
  }
  const bool fine = ApplyResponseHeader(answered.from.id, error, answered.response.leader);
  const bool granted = fine && answered.response.granted;
  // An active leader rejects the vote. A resigned Kafka leader also names itself, but grants the vote.
  if (fine && !granted && answered.from.id == answered.response.leader.id) LeaderAlive();
  if (!still_asking() || (!fine && error != RaftError::kInvalidVoterKey)) {
    // The response is neither a vote nor a rejection. Retry later if this round is still in progress.
    if (still_asking()) On(RequestFailed{answered.from.id});
    return;
  }
  pending_requests_.erase(answered.from.id);
  vote_tally_.Record(answered.from.id, granted);
  AdvanceElectionIfDecided();
}

void Raft::Machine::On(const BeginQuorumEpochResponseReceived& answered) {
  const RaftError error = answered.response.error;
  const bool fine = ApplyResponseHeader(answered.from.id, error, answered.response.leader);
  if (!leads()) return;
  // An immediate retry cannot fix a wrong directory id or version. OnLeaderTime() resends the request later.
  if (fine || error == RaftError::kInvalidVoterKey || error == RaftError::kUnsupportedVersion) {
    pending_requests_.erase(answered.from.id);
  } else {
    On(RequestFailed{answered.from.id});
  }
}

void Raft::Machine::On(const EndQuorumEpochResponseReceived& answered) {
  (void)ApplyResponseHeader(answered.from.id, answered.response.error, answered.response.leader);
  // Any response shows that the voter received the request, so there is no need to retry.
  if (role_ == Role::kResigned) pending_requests_.erase(answered.from.id);
}

void Raft::Machine::On(const FetchResponseReceived& answered) {
  const FetchResponse& response = answered.response;
  if (!ApplyResponseHeader(answered.from, response.error, response.leader)) return;
  // Only the leader responds without an error, but ApplyResponseHeader() may have left this node in another role.
  if (role_ != Role::kFollower || response.leader.id != election_.leader_id) return;
  const std::optional<OffsetAndEpoch> snapshot = config_.log->LatestSnapshot();
  const Offset committed = std::max(high_watermark_, snapshot.has_value() ? snapshot->offset : Offset(0));
  if (response.snapshot.has_value()) {
    // A snapshot replaces the whole log, so it must contain every committed record.
    if (response.snapshot->offset < committed || response.snapshot->offset > kMaxSnapshotOffset) return;
    if (response.snapshot->epoch < LeaderEpoch(0) || response.snapshot->epoch > election_.epoch) return;
    snapshot_end_ = response.snapshot->offset;
    effects_.push_back(raft::FetchSnapshot{*response.snapshot});
  } else if (response.diverging.has_value()) {
    const Offset offset = TruncationOffset(*config_.log, *response.diverging);
    // Truncation may also remove an empty epoch. This node can have one if it became the leader and then lost
    // the records of that epoch in a power failure.
    const OffsetAndEpoch end = log_end();
    const bool cuts = offset < end.offset || (offset == end.offset && response.diverging->epoch < end.epoch);
    // Never truncate committed records. The fetch timeout is not reset, so such a leader is soon abandoned.
    if (offset < committed || !cuts) return;
    leader_high_watermark_ = kNoOffset;
    effects_.push_back(TruncateTo{offset});
  } else {
    effects_.push_back(AcceptRecords{});
    leader_high_watermark_ = std::max(leader_high_watermark_, response.high_watermark);
    UpdateFollowerHighWatermark();
  }
  fetched_from_leader_ = true;
  leader_contact_ms_ = now_ms_;
  leader_lost_ = false;
  use_bootstrap_servers_ = false;
  attempts_ = 0;
  if (!stopping_) role_deadline_ms_ = now_ms_ + config_.fetch_timeout_ms;
}

void Raft::Machine::On(const FetchSnapshotResponseReceived& answered) {
  if (!ApplyResponseHeader(answered.from, answered.error, answered.leader) &&
      answered.error != RaftError::kSnapshotNotFound) {
    return;
  }
  if (role_ != Role::kFollower || answered.from != election_.leader_id) return;
  if (answered.error != RaftError::kNone) snapshot_end_ = kNoOffset;
  fetched_from_leader_ = true;
  leader_contact_ms_ = now_ms_;
  if (!stopping_) role_deadline_ms_ = now_ms_ + config_.fetch_timeout_ms;
}

}  // namespace dohle::raft
