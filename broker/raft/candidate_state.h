// CandidateState counts the votes of one election, or of the pre-vote round that precedes it (KIP-996). It
// exists while a node is prospective or a candidate. The class is not thread-safe.
#pragma once

#include <map>
#include <vector>

#include "broker/raft/membership.h"

namespace dohle::raft {

class CandidateState {
 public:
  // Starts a round in which this node votes for itself. `membership` must outlive this object.
  CandidateState(const Membership& membership, bool pre_vote)
      : membership_(membership), pre_vote_(pre_vote), votes_{{membership.local().id, true}} {}

  // Records the response of `voter`. Only the first response of each voter counts. The caller records a voter
  // that will never respond as a rejection.
  void Record(NodeId voter, bool granted) { votes_.try_emplace(voter, granted); }
  // Records that `voter` has no vote, because it has lost its log. That counts as a rejection for the majority.
  void RecordAbstention(NodeId voter) { abstentions_ += votes_.try_emplace(voter, false).second ? 1 : 0; }

  bool pre_vote() const { return pre_vote_; }
  // Returns whether a majority of the current voters has granted its vote.
  bool IsWon() const { return Count(true) >= membership_.needed(); }
  // Returns whether a majority is out of reach, even if all remaining voters grant their vote.
  bool IsLost() const { return membership_.voters().voters.size() - Count(false) < membership_.needed(); }
  // Returns whether every voter has granted its vote or has abstained.
  bool IsUnanimous() const { return Count(true) + abstentions_ >= membership_.voters().voters.size(); }
  // Returns whether a voter that has not abstained was recorded as a rejection.
  bool HasObjection() const { return Count(false) > abstentions_; }
  // Returns the nodes that have granted their vote, in ascending order.
  std::vector<NodeId> GrantingVoters() const;

 private:
  size_t Count(bool granted) const;

  const Membership& membership_;
  bool pre_vote_;
  size_t abstentions_ = 0;
  std::map<NodeId, bool> votes_;  // The value is true if the node granted its vote.
};

}  // namespace dohle::raft
