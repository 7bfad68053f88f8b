// The rules of a quorum election (KIP-595, and KIP-996 for pre-votes): when a replica grants a vote. The
// functions are pure.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/raft/messages.h"
#include "broker/raft/types.h"

namespace dohle::raft {

// The roles of a replica. raft.h describes each of them.
enum class Role : uint8_t { kUnattached, kProspective, kCandidate, kLeader, kResigned, kFollower };

// The state of the replica that is asked for its vote, in the epoch of the request.
struct VotingState {
  Role role = Role::kUnattached;
  bool leader_known = false;
  // True if this replica is a follower that has fetched from its leader, and has no sign that the leader has
  // resigned or died since.
  bool fetched_from_leader = false;
  std::optional<ReplicaKey> voted;  // The candidate that it already voted for in this epoch.
  OffsetAndEpoch log_end;
};

// Returns whether a replica in the state `voting_state` grants the vote or pre-vote in `request`.
bool GrantsVote(const VotingState& voting_state, const VoteRequest& request);

// Returns whether a log that ends at `log_end` is at least as up to date as a log that ends at `other`.
// Epochs are compared first, then offsets (Raft, section 5.4.1).
bool IsUpToDate(const OffsetAndEpoch& log_end, const OffsetAndEpoch& other);

}  // namespace dohle::raft
