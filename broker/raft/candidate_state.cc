#include "broker/raft/candidate_state.h"

#include <algorithm>

namespace dohle::raft {

size_t CandidateState::Count(bool granted) const {
  return static_cast<size_t>(std::ranges::count_if(membership_.voters().voters, [&](const Voter& voter) {
    const auto vote = votes_.find(voter.key.id);
    return vote != votes_.end() && vote->second == granted;
  }));
}

std::vector<NodeId> CandidateState::GrantingVoters() const {
  std::vector<NodeId> granting;
  for (const auto& [id, granted] : votes_) {
    if (granted) granting.push_back(id);
  }
  return granting;
}

}  // namespace dohle::raft
