#include "broker/raft/election.h"

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {
namespace {

bool IsVoteFor(const ReplicaKey& voted, const ReplicaKey& candidate) {
  return voted.id == candidate.id &&
         (voted.directory_id.is_zero() || voted.directory_id == candidate.directory_id);
}

}  // namespace

bool IsUpToDate(const OffsetAndEpoch& log_end, const OffsetAndEpoch& other) {
  if (log_end.epoch != other.epoch) return log_end.epoch > other.epoch;
  return log_end.offset >= other.offset;
}

bool GrantsVote(const VotingState& voting_state, const VoteRequest& request) {
  const bool up_to_date = !DOHLE_RULE(log_up_to_date) || IsUpToDate(request.log_end, voting_state.log_end);
  DOHLE_CHECK(!voting_state.fetched_from_leader || voting_state.role == Role::kFollower);
  // A pre-vote is rejected as long as this replica knows that a leader is alive.
  if (request.pre_vote)
    return up_to_date && voting_state.role != Role::kLeader && !voting_state.fetched_from_leader;
  const bool may_vote = voting_state.role == Role::kUnattached || voting_state.role == Role::kProspective;
  if (!DOHLE_RULE(one_vote_per_epoch)) {
    return up_to_date && voting_state.role != Role::kLeader && voting_state.role != Role::kResigned;
  }
  if (!may_vote) return false;
  // A vote is granted again to the same candidate, but only if the candidate's log is still up to date. The
  // candidate may have crashed since its first request and lost the end of its log.
  if (voting_state.voted.has_value()) return up_to_date && IsVoteFor(*voting_state.voted, request.candidate);
  return !voting_state.leader_known && up_to_date;
}

}  // namespace dohle::raft
