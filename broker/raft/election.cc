#include "broker/raft/election.h"

namespace dohle::raft {
namespace {

bool IsVoteFor(const ReplicaKey& voted, const ReplicaKey& candidate) {
  return voted.id == candidate.id &&
         (voted.directory_id.is_zero() || voted.directory_id == candidate.directory_id);
}

bool GrantsPreVote(const VotingState& voting_state, bool up_to_date) {
  switch (voting_state.role) {
    case Role::kLeader:
      return false;
    case Role::kFollower:
      return !voting_state.fetched_from_leader && up_to_date;
    case Role::kUnattached:
    case Role::kProspective:
    case Role::kCandidate:
    case Role::kResigned:
      return up_to_date;
  }
  return false;
}

}  // namespace

bool IsUpToDate(const OffsetAndEpoch& log_end, const OffsetAndEpoch& other) {
  if (log_end.epoch != other.epoch) return log_end.epoch > other.epoch;
  return log_end.offset >= other.offset;
}

bool GrantsVote(const VotingState& voting_state, const VoteRequest& request, const RaftRules& rules) {
  const bool up_to_date = !rules.log_up_to_date || IsUpToDate(request.log_end, voting_state.log_end);
  if (request.pre_vote) return GrantsPreVote(voting_state, up_to_date);
  const bool may_vote = voting_state.role == Role::kUnattached || voting_state.role == Role::kProspective;
  if (!rules.one_vote_per_epoch) {
    return up_to_date && voting_state.role != Role::kLeader && voting_state.role != Role::kResigned;
  }
  if (!may_vote) return false;
  // A vote is granted again to the same candidate, but only if the candidate's log is still up to date. The
  // candidate may have crashed since its first request and lost the end of its log.
  if (voting_state.voted.has_value()) return up_to_date && IsVoteFor(*voting_state.voted, request.candidate);
  return !voting_state.leader_known && up_to_date;
}

void VoteTally::Begin(NodeId self) {
  granted_ = {self};
  rejected_.clear();
}

void VoteTally::Record(NodeId voter, bool granted) {
  if (granted_.contains(voter) || rejected_.contains(voter)) return;
  (granted ? granted_ : rejected_).insert(voter);
}

bool VoteTally::IsWon(const VoterSet& voters, size_t needed) const {
  size_t votes = 0;
  for (const Voter& voter : voters.voters) votes += granted_.contains(voter.key.id) ? 1 : 0;
  return votes >= needed;
}

bool VoteTally::IsLost(const VoterSet& voters, size_t needed) const {
  size_t possible = 0;
  for (const Voter& voter : voters.voters) {
    possible += rejected_.contains(voter.key.id) ? 0 : 1;
  }
  return possible < needed;
}

}  // namespace dohle::raft
