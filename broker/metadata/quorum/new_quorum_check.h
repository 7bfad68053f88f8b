// NewQuorumCheck decides whether a controller without any history belongs to a new quorum, or may have lost its
// disk. Its input is the outcome of the fetches with which the node looks for a leader, so it also works if the
// other nodes run Apache Kafka.
//
// A quorum is new if every other voter has reported epoch 0, because such a voter has never seen an election. A
// majority is not enough, since two of three voters can lose their disks together. The check cannot block a new
// quorum: the epoch only rises after a majority has passed the check and has granted a pre-vote (KIP-996).
//
// The only initial voter has no other voter to wait for. Its quorum may have grown since it was first formatted,
// so it tries each bootstrap server once.
//
// The class is not thread-safe.
#pragma once

#include <cstddef>
#include <set>
#include <vector>

#include "broker/raft/messages.h"

namespace dohle::metadata {

class NewQuorumCheck {
 public:
  NewQuorumCheck(raft::ReplicaKey local, size_t bootstrap_servers)
      : local_(local), bootstrap_servers_(bootstrap_servers) {}

  // Records that a fetch has ended, with or without a response.
  void RecordAttempt() { ++attempts_; }
  void RecordResponse(NodeId from, const raft::FetchResponse& response) {
    if (response.error == raft::RaftError::kNotLeaderOrFollower && response.leader.epoch == LeaderEpoch(0))
      without_history_.insert(from);
  }

  // Returns the ids of the other voters that have not yet shown that they have no history.
  std::vector<int32_t> Missing(const raft::VoterSet& voters) const {
    std::vector<int32_t> missing;
    for (const raft::Voter& voter : voters.voters) {
      if (voter.id() != local_.id && !without_history_.contains(voter.id()))
        missing.push_back(voter.id().value());
    }
    return missing;
  }
  // `epoch` is the highest epoch that this node has seen.
  bool IsNew(const raft::VoterSet& voters, LeaderEpoch epoch) const {
    if (epoch > LeaderEpoch(0) || !voters.Contains(local_)) return false;
    return voters.IsOnlyVoter(local_) ? attempts_ >= bootstrap_servers_ : Missing(voters).empty();
  }

 private:
  const raft::ReplicaKey local_;
  const size_t bootstrap_servers_;
  size_t attempts_ = 0;
  std::set<NodeId> without_history_;
};

}  // namespace dohle::metadata
